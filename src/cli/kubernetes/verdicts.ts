/** Reads the leader's verdicts from the HTTP ports of the pods. The updater has no credentials for the client port. */
import { z } from 'zod';
import type { Verdict } from '../../base/verdict.js';
import type { Pod } from './api.js';
import { fetchFromPod } from './http-port.js';

const PAGE = z.object({
  verdicts: z.array(z.object({ node: z.string(), condition: z.string(), reason: z.string() })),
});

/**
 * Returns the verdicts by node id. Warns and returns none if the leader may be a pod that gives no verdicts, because it
 * runs a release before 0.8.0 or a network policy blocks its port. Rejects if all pods respond and none of them leads.
 */
export async function fetchVerdicts(
  pods: readonly Pod[],
  warn: (warning: string) => void,
): Promise<ReadonlyMap<string, Verdict>> {
  const pages = await Promise.all(pods.map((pod) => fetchPage(pod).catch(() => undefined)));
  const verdicts = pages.find((page) => page !== undefined && page.verdicts.length > 0)?.verdicts;
  if (verdicts !== undefined) return new Map(verdicts.map(({ node, ...verdict }) => [node, verdict]));
  const unknown = pods.filter((_, at) => pages[at] === undefined).map(({ metadata }) => metadata.name);
  if (unknown.length === 0) throw new Error('no member leads');
  warn(
    `judging the members by readiness alone, because /verdicts cannot be read from ${unknown.join(', ')}; if they run 0.8.0 or later, let the updater reach their port http`,
  );
  return new Map();
}

async function fetchPage(pod: Pod): Promise<z.infer<typeof PAGE>> {
  const response = await fetchFromPod(pod, '/verdicts');
  return PAGE.parse(JSON.parse(await response.text()));
}
