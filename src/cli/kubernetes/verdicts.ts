/** Reads the leader's verdicts from the HTTP ports of the pods. The updater has no credentials for the client port. */
import { z } from 'zod';
import type { Verdict } from '../../base/verdict.js';
import type { Pod } from './api.js';
import { fetchFromPod, httpOriginOf } from './http-port.js';

const PAGE = z.object({
  verdicts: z.array(z.object({ node: z.string(), condition: z.string(), reason: z.string() })),
});

/**
 * Returns the verdicts by node id. Rejects if no pod gives any, because a ready member may still be unable to stand in for
 * another. Only if no pod has an address to ask does it warn and return none.
 */
export async function fetchVerdicts(
  pods: readonly Pod[],
  warn: (warning: string) => void,
): Promise<ReadonlyMap<string, Verdict>> {
  if (pods.every((pod) => httpOriginOf(pod) === undefined)) {
    warn('judging the members by readiness alone, because no pod has an address with a port named http');
    return new Map();
  }
  const pages = await Promise.all(pods.map((pod) => fetchPage(pod).catch(() => undefined)));
  const verdicts = pages.find((page) => page !== undefined && page.verdicts.length > 0)?.verdicts;
  if (verdicts !== undefined) return new Map(verdicts.map(({ node, ...verdict }) => [node, verdict]));
  const unknown = pods.filter((_, at) => pages[at] === undefined).map(({ metadata }) => metadata.name);
  if (unknown.length === 0) throw new Error('no member leads');
  throw new Error(
    `/verdicts cannot be read from ${unknown.join(', ')}; let the updater reach their port http, or delete the outdated pods yourself, each after fencepost member can-stop`,
  );
}

async function fetchPage(pod: Pod): Promise<z.infer<typeof PAGE>> {
  const response = await fetchFromPod(pod, '/verdicts');
  return PAGE.parse(JSON.parse(await response.text()));
}
