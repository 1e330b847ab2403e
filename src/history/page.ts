/** Assembles a page from the live leases, this node's stretches, and those of its peers where its own have a gap. */
import { MAX_SLOTS } from '../base/domain.js';
import {
  type GetHistoryAnswer,
  type GetHistoryCall,
  type HistoryCursor,
  type HistoryGap,
  LIVE,
  pageTokenOf,
  type TenureView,
} from '../base/history.js';
import type { Domain } from '../base/ids.js';
import { leaseOf, listNames } from '../lease/lookup.js';
import type { State } from '../lease/state.js';
import { UnsupportedByPeer } from '../transport/monitor.js';
import { PAGE_WEIGHT, type Stretch } from './stretch.js';
import { matches, tenureOf, totalWeight, weightOf } from './tenure.js';

const MAX_LIVE_NAMES = 5_000;
const MAX_STRETCHES = 4;
/** No stretch starts after this time, so a page waits only once for a silent peer. */
const PAGE_MS = 1_000;

/** Reads a stretch of one member's history. */
export type Source = (call: GetHistoryCall, from: HistoryCursor, stopRevision: number) => Promise<Stretch>;

/** Reads the page at `from`. */
export async function readPage(
  state: State,
  own: Source,
  peers: readonly Source[],
  call: GetHistoryCall,
  from: HistoryCursor,
): Promise<GetHistoryAnswer> {
  const endAt = performance.now() + PAGE_MS;
  const { base } = state.numbering;
  const tenures: TenureView[] = [];
  const gaps: HistoryGap[] = [];
  let next = from.revision === LIVE ? addLive(state, call, from.after, tenures) : from;
  for (let count = 0; count < MAX_STRETCHES && next.revision !== LIVE && next.revision > base; count++) {
    const rest = { ...call, pageSize: call.pageSize - tenures.length };
    if (rest.pageSize === 0 || totalWeight(tenures) >= PAGE_WEIGHT || performance.now() > endAt) break;
    const ownStretch = await own(rest, next, base);
    const stretch = await improved(ownStretch, peers, rest, next);
    tenures.push(...stretch.tenures);
    if (stretch.gap !== undefined) gaps.push(stretch.gap);
    ({ next } = stretch);
  }
  return { type: 'getHistory', tenures, gaps, nextPageToken: next.revision > base ? pageTokenOf(next) : '' };
}

/** Appends the matching live leases to `tenures`, and returns the position after them. */
function addLive(state: State, call: GetHistoryCall, after: string, tenures: TenureView[]): HistoryCursor {
  const { domain, prefix } = call;
  const names =
    domain === ''
      ? listNames(state, prefix, after, MAX_LIVE_NAMES)
      : [...(domain > after ? [domain as Domain] : []), ...listNames(state, `${domain}#`, after, MAX_SLOTS)];
  let weight = 0;
  for (const [at, name] of names.entries()) {
    const lease = leaseOf(state, name);
    const tenure = lease && tenureOf(lease);
    if (tenure !== undefined && matches(call, tenure)) {
      tenures.push(tenure);
      weight += weightOf(tenure);
    }
    if (tenures.length === call.pageSize || weight >= PAGE_WEIGHT || at + 1 === MAX_LIVE_NAMES)
      return { revision: LIVE, after: name };
  }
  return { revision: state.revision, after: '' };
}

/** Returns the first complete stretch of any member, or else a pruned one, or else the gap that all members share. */
async function improved(
  own: Stretch,
  peers: readonly Source[],
  call: GetHistoryCall,
  from: HistoryCursor,
): Promise<Stretch> {
  if (own.gap === undefined) return own;
  const endsInsideRevision = own.next.after !== '';
  const stopRevision = endsInsideRevision ? own.next.revision - 1 : own.next.revision;
  const stretches = [own];
  let reason = 'not_recorded';
  const complete = await new Promise<Stretch | undefined>((resolve) => {
    const asked = peers.map(async (peer) => {
      try {
        const stretch = await peer(call, from, stopRevision);
        if (stretch.gap === undefined) resolve(stretch);
        else stretches.push(stretch);
      } catch (error) {
        if (!(error instanceof UnsupportedByPeer)) reason = 'unreachable';
      }
    });
    const done = (): void => {
      resolve(undefined);
    };
    Promise.all(asked).then(done, done);
  });
  const best = complete ?? stretches.find(({ gap }) => gap?.reason === 'pruned');
  if (best !== undefined) return best;
  const gaps = stretches.flatMap(({ gap }) => gap ?? []);
  const ends = gaps.map(({ toUnixMs }) => toUnixMs).filter((time) => time > 0);
  return {
    tenures: [],
    gap: {
      fromUnixMs: Math.max(...gaps.map(({ fromUnixMs }) => fromUnixMs)),
      toUnixMs: ends.length === 0 ? 0 : Math.min(...ends),
      reason,
    },
    next: { revision: Math.max(...stretches.map(({ next }) => next.revision)), after: '' },
  };
}
