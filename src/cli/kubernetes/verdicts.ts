/** Reads the leader's verdicts from the HTTP ports of the pods. The updater has no credentials for the client port. */
import { z } from 'zod';
import type { MemberView } from '../../base/api.js';
import type { Verdict } from '../../base/verdict.js';
import type { Pod } from './api.js';
import { fetchFromPod, httpOriginOf } from './http-port.js';

/** A node of 0.8.0 gives only the verdicts, without `evidenceAgeMs`. */
const PAGE = z.object({
  verdicts: z.array(
    z.object({ node: z.string(), condition: z.string(), reason: z.string(), evidenceAgeMs: z.number().optional() }),
  ),
  unreached: z.array(z.string()).default([]),
  stopping: z.boolean().default(false),
});

/** A verdict, with the age of the leader's evidence about the member's disk and link. */
export type DatedVerdict = Verdict &
  Pick<MemberView, 'evidenceAgeMs'> & {
    readonly leads?: boolean;
    /** The peers to which a follower's own path has failed. */
    readonly unreached?: readonly string[];
  };

/**
 * Returns the verdicts by node id. Rejects if no pod gives any, because a ready member may still be unable to stand in for
 * another. Also rejects while a member is shutting down, which its readiness shows only later. Only if no pod has an address
 * to ask does it warn and return none.
 */
export async function fetchVerdicts(
  pods: readonly Pod[],
  warn: (warning: string) => void,
): Promise<ReadonlyMap<string, DatedVerdict>> {
  if (pods.every((pod) => httpOriginOf(pod) === undefined)) {
    warn('judging the members by readiness alone, because no pod has an address with a port named http');
    return new Map();
  }
  const pages = await Promise.all(pods.map((pod) => fetchPage(pod).catch(() => undefined)));
  const stopping = pods.find((_, at) => pages[at]?.stopping === true);
  if (stopping !== undefined) throw new Error(`${stopping.metadata.name} is shutting down`);
  const pageOf = new Map(pods.map(({ metadata }, at) => [metadata.name, pages[at]]));
  const leaderPage = pages.find((page) => page !== undefined && page.verdicts.length > 0);
  if (leaderPage !== undefined)
    return new Map(
      leaderPage.verdicts.map(({ node, ...verdict }) => {
        const page = pageOf.get(node);
        return [node, { ...verdict, leads: page === leaderPage, unreached: page?.unreached ?? [] }];
      }),
    );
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
