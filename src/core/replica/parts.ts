/** Lists the parts of the replica. Ticks and sleeps use this one list, so no part can tick without a due time. */
import * as access from './access/tick.js';
import * as expiry from './expiry/tick.js';
import * as health from './health/tick.js';
import * as holds from './holds/tick.js';
import * as leader from './leader/tick.js';
import * as lifelines from './lifelines/tick.js';
import * as membership from './membership/tick.js';
import * as memory from './memory/tick.js';
import * as peers from './peers/tick.js';
import * as reads from './reads/tick.js';
import * as repair from './repair/tick.js';
import * as revisions from './revisions/tick.js';
import * as routing from './routing/tick.js';
import * as schedules from './schedules/tick.js';
import * as snapshot from './snapshot/tick.js';
import type { Context, Leadership, PartLeaderStates, PartStates, RaftHandler } from './state.js';
import * as waiters from './waiters/tick.js';
import * as watch from './watch/tick.js';

/** The exports of a folder's `tick.ts`. */
interface Part {
  /** Does the work that is due. It follows the step's other events, so pending renewals come first. */
  readonly tick?: (context: Context, handle: RaftHandler) => void;
  /**
   * Returns the time at which the part next has work if no event arrives: `EVERY_TICK`, a time, or Infinity. The node
   * wakes up at `horizon` anyway, so the part need not look further.
   */
  readonly dueAt: (context: Context, horizon: number) => number;
}

/** A {@link Part} that has timed work only on a ready leader. */
interface LeaderPart {
  readonly tick: (context: Context, leadership: Leadership) => void;
  readonly dueAt: (context: Context, leadership: Leadership, horizon: number) => number;
}

/** The parts in the order of their ticks. `health` is first, so a stalled leader steps down before it proposes. */
export const PARTS: readonly Part[] = Object.values({
  health,
  leader,
  expiry: whileLeading(expiry),
  lifelines: whileLeading(lifelines),
  waiters: whileLeading(waiters),
  holds: whileLeading(holds),
  schedules: whileLeading(schedules),
  revisions: whileLeading(revisions),
  access: whileLeading(access),
  peers,
  routing,
  membership,
  repair,
  watch,
  memory,
  reads,
  snapshot,
} satisfies Record<keyof PartStates | keyof PartLeaderStates | 'leader', Part>);

function whileLeading({ tick, dueAt }: LeaderPart): Part {
  return {
    tick(context) {
      if (context.leadership?.ready !== undefined) tick(context, context.leadership);
    },
    dueAt: (context, horizon) =>
      context.leadership?.ready === undefined ? Infinity : dueAt(context, context.leadership, horizon),
  };
}
