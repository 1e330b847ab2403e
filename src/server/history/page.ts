/** Assembles a page from the live leases, this node's stretches, and those of its peers where its own have a gap. */
import { MAX_SLOTS } from '../../base/domain.js';
import {
  type GetHistoryAnswer,
  type GetHistoryCall,
  type HistoryCursor,
  type HistoryGap,
  LIVE,
  pageTokenOf,
  type TenureView,
} from '../../base/history.js';
import type { Domain } from '../../base/ids.js';
import { leaseOf, listNames } from '../../core/lease/lookup.js';
import type { Context } from '../../core/replica/state.js';
import { stepsBack } from './block.js';
import { gapBetween, impossibleTimes, joinedSteps, reachesPeriod } from './gaps.js';
import { bootstrapRevision } from './recorder.js';
import { PAGE_WEIGHT, type Stretch } from './stretch.js';
import { matches, tenureOf, totalWeight, weightOf } from './tenure.js';

const MAX_LIVE_NAMES = 5_000;
const MAX_STRETCHES = 4;
/** No stretch starts after this time, so a page waits only once for a silent peer. */
const PAGE_MS = 1_000;

/** Reads a stretch of one member's history. */
export type Source = (call: GetHistoryCall, from: HistoryCursor, stopRevision: number) => Promise<Stretch>;

/** The parts of a replica that a page reads. */
type Replica = Readonly<Pick<Context, 'lease' | 'genesis' | 'time'>>;

/** Reads the page at `from`. */
export async function readPage(
  replica: Replica,
  own: Source,
  peers: readonly Source[],
  call: GetHistoryCall,
  from: HistoryCursor,
): Promise<GetHistoryAnswer> {
  const endAt = performance.now() + PAGE_MS;
  const bootstrap = bootstrapRevision(replica.genesis);
  // A member of a restored cluster may have the history from before the restore.
  const lowest = replica.genesis.stateDigest === '' ? bootstrap : 0;
  const live = from.revision === LIVE ? readLive(replica, call, from.after) : undefined;
  const tenures = [...(live?.tenures ?? [])];
  const clockGaps = [...(live?.clockGaps ?? [])];
  const gaps: HistoryGap[] = [];
  let next = live?.next ?? from;
  for (let count = 0; count < MAX_STRETCHES && next.revision !== LIVE && next.revision > lowest; count++) {
    const rest = { ...call, pageSize: call.pageSize - tenures.length };
    if (rest.pageSize === 0 || totalWeight(tenures) >= PAGE_WEIGHT || performance.now() > endAt) break;
    const isInherited = next.revision <= bootstrap;
    const ownStretch = await own(rest, next, isInherited ? lowest : bootstrap);
    const stretch = await improved(ownStretch, peers, rest, next, isInherited);
    tenures.push(...stretch.tenures);
    clockGaps.push(...stretch.clockGaps);
    if (stretch.gap !== undefined) gaps.push(stretch.gap);
    ({ next } = stretch);
  }
  const nextPageToken = next.revision > lowest ? pageTokenOf(next) : '';
  return { type: 'getHistory', tenures, gaps: [...joinedSteps(clockGaps), ...gaps], nextPageToken };
}

/** Reads the matching live leases whose names come after `after`. */
function readLive({ lease: state, time }: Replica, call: GetHistoryCall, after: string): Omit<Stretch, 'gap'> {
  const tenures: TenureView[] = [];
  const clockGaps: HistoryGap[] = [];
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
    // This node's clock may be the wrong one, so it can only add a gap.
    if (tenure !== undefined && stepsBack(tenure.grantedAtUnixMs, time.unixMs))
      clockGaps.push(...impossibleTimes(tenure, time.unixMs, call));
    if (tenures.length === call.pageSize || weight >= PAGE_WEIGHT || at + 1 === MAX_LIVE_NAMES)
      return { tenures, clockGaps, next: { revision: LIVE, after: name } };
  }
  return { tenures, clockGaps, next: { revision: state.revision, after: '' } };
}

/** Returns the first complete stretch of any member, or else a recorded one, or else the gap that all members share. */
async function improved(
  own: Stretch,
  peers: readonly Source[],
  call: GetHistoryCall,
  from: HistoryCursor,
  isInherited: boolean,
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
      } catch {
        reason = 'unreachable';
      }
    });
    const done = (): void => {
      resolve(undefined);
    };
    Promise.all(asked).then(done, done);
  });
  const best = complete ?? stretches.find(({ gap }) => gap?.reason !== 'not_recorded');
  if (best !== undefined) return best;
  const gaps = stretches.flatMap(({ gap }) => gap ?? []);
  const ends = gaps.map(({ toUnixMs }) => toUnixMs).filter((time) => time > 0);
  const fromUnixMs = Math.max(...gaps.map((gap) => gap.fromUnixMs));
  const toUnixMs = ends.length === 0 ? 0 : Math.min(...ends);
  const shared = gapBetween(fromUnixMs, toUnixMs, isInherited ? 'before_bootstrap' : reason);
  return {
    tenures: [],
    gap: reachesPeriod(shared, call) ? shared : undefined,
    clockGaps: own.clockGaps,
    next: { revision: Math.max(...stretches.map(({ next }) => next.revision)), after: '' },
  };
}
