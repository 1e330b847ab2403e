/**
 * The Raft core. It is created from the state on disk, driven by `step` and `flush`, and read through `view.ts`.
 * `docs/internals/raft.md` describes its rules.
 */
import { assert } from '../../base/assert.js';
import { crc32c } from '../../base/digest.js';
import { createRandom } from '../../base/random.js';
import { encodeUtf8 } from '../../base/utf8.js';
import { adopt, startConfigurations } from './configuration.js';
import { appendEntry, entriesIn, lastIndexOf, lastPosition, type Log, termAt } from './log.js';
import { keyOf } from './member.js';
import { createPersistence } from './persist.js';
import { drawTimeout } from './role.js';
import type { Raft } from './state.js';
import type { Entry, RaftOptions, Restored } from './types.js';

export { flush } from './flush.js';
export type { Raft } from './state.js';
export { step } from './step.js';

/**
 * Creates a follower from the state on disk. No other state survives a restart. A former leader never resumes its term,
 * because it may have sent entries that it has lost. The commit index starts at the snapshot until a leader raises it.
 */
export function createRaft(options: RaftOptions, restored: Restored): Raft {
  checkOptions(options);
  const { hard, snapshot } = restored;
  const configurations = startConfigurations(snapshot);
  const log: Log = { compactionPoint: restored.compactionPoint, entries: [] };
  for (const entry of restored.entries) {
    appendEntry(log, entry);
    if (entry.index > snapshot.index) adopt(configurations, entry);
  }
  const last = lastPosition(log);
  assert(hard.term >= last.term, () => `term ${hard.term} was restored with a log that ends in term ${last.term}`);
  assert(
    termAt(log, snapshot.index) === snapshot.term,
    () =>
      `the snapshot at ${snapshot.index}, term ${snapshot.term}, is not in the restored log from ${log.compactionPoint.index} to ${last.index}`,
  );
  const key = keyOf(options.self);
  // Members with the same seed must still draw different timeouts, or they would split the vote forever.
  const random = createRandom(options.seed ^ crc32c(encodeUtf8(key)));
  return {
    options,
    key,
    random,
    effects: [],
    ticks: 0,
    hard,
    role: { type: 'follower' },
    leader: undefined,
    log,
    configurations,
    commit: snapshot.index,
    applied: snapshot.index,
    snapshot,
    persistence: createPersistence(lastIndexOf(log), hard.term),
    timer: {
      elapsed: 0,
      terms: 0,
      electionAt: 0,
      timeout: drawTimeout(random, options),
      heardAt: undefined,
      pauseTicks: 0,
    },
    early: { dueAt: undefined, term: undefined, lastAt: undefined },
    challenge: {
      isLeaderStuck: false,
      heardAt: -Infinity,
      doubtedAt: undefined,
      dueAt: undefined,
      poll: undefined,
      ledAt: 0,
      doubted: undefined,
    },
    paths: new Map(),
    attempt: 0,
    removed: false,
    matched: false,
    stalled: false,
    diskLow: false,
  };
}

/** Returns the entries after `fromExclusive`, up to `toInclusive`, for applying. The range must not be compacted. */
export function entriesBetween(raft: Raft, fromExclusive: number, toInclusive: number): readonly Entry[] {
  assert(fromExclusive <= toInclusive, () => `invalid range: entries after ${fromExclusive} up to ${toInclusive}`);
  return entriesIn(raft.log, fromExclusive, toInclusive);
}

function checkOptions(options: RaftOptions): void {
  const { heartbeatTicks, electionMinTicks, electionMaxTicks } = options;
  assert(heartbeatTicks >= 1, () => `heartbeatTicks must be at least 1, not ${heartbeatTicks}`);
  assert(electionMinTicks > heartbeatTicks, () => `electionMinTicks ${electionMinTicks} must exceed ${heartbeatTicks}`);
  assert(
    electionMaxTicks >= electionMinTicks,
    () => `electionMaxTicks ${electionMaxTicks} must be at least ${electionMinTicks}`,
  );
  assert(options.maxInflightAppends >= 1 && options.maxInflightBytes >= 1, 'the windows must let one append through');
  assert(options.maxAppendBytes >= 1, 'an append must have room for an entry');
}
