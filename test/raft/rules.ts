/** The invariants of every run: the safety properties of the Raft paper, and persist-before-reply. */
import { keyOf, listMembers, sameMember } from '../../src/raft/member.js';
import { entriesBetween, type Raft } from '../../src/raft/raft.js';
import type { Entry, LogWrite, Member, Message, Position, Restored } from '../../src/raft/types.js';
import { configurationAt, lastIndex, termOf } from '../../src/raft/view.js';

/** Thrown when an invariant is violated. */
export class Violation extends Error {}

/** Throws {@link Violation} unless `condition` holds. */
export function check(condition: boolean, message: string): asserts condition {
  if (!condition) throw new Violation(message);
}

/** The part of a member's state that the checks read. */
export interface Watched {
  readonly self: Member;
  readonly raft: Raft | undefined;
  /** The synced state. */
  readonly disk: Restored;
  readonly applied: number;
}

/** Checks the invariants. It remembers every leader, vote and commit, across crashes. */
export class Rules {
  readonly #leaders = new Map<number, Member>();
  readonly #votes = new Map<string, Member>();
  /** Every committed entry, in order from index 1. */
  readonly #committed: Entry[] = [];

  /** The highest index ever committed. */
  get end(): number {
    return this.#committed.length;
  }

  /**
   * Returns the members of the latest committed configuration, and of any later configuration in any log. All other
   * nodes can be stopped permanently.
   */
  needed(all: readonly Watched[]): ReadonlySet<string> {
    const since = this.#committed.findLast((entry) => entry.configuration !== undefined)?.index ?? 0;
    const known = all.flatMap(({ raft, disk: { snapshot, entries } }) => [
      { index: snapshot.configurationIndex, configuration: snapshot.configuration },
      ...entries,
      ...(raft?.configurations ?? []),
    ]);
    const later = known.filter(({ index }) => index >= since);
    return new Set(
      later.flatMap(({ configuration }) =>
        configuration === undefined ? [] : listMembers(configuration).map(({ key }) => key),
      ),
    );
  }

  /** Checks that a message reports only durable state, and that no member votes twice in a term. */
  sent({ self, disk }: Watched, message: Message): void {
    if (message.type === 'voteReply' && message.granted) this.#checkVote(self, message.to, message.term);
    if (message.type === 'vote') this.#checkVote(self, self, message.term);
    if (['vote', 'voteReply', 'append', 'appendReply', 'heartbeat', 'heartbeatReply'].includes(message.type)) {
      check(
        disk.hard.term >= message.term,
        `${self.node} sends a message of term ${message.term}, which is not durable`,
      );
    }
    if (message.type === 'appendReply' && message.result.type === 'matched') {
      const end = disk.entries.at(-1)?.index ?? disk.compactionPoint.index;
      check(
        end >= message.result.index,
        `${self.node} acknowledges ${message.result.index}, but its disk ends at ${end}`,
      );
      check(end >= message.durable, `${self.node} reports ${message.durable} as durable, but its disk ends at ${end}`);
    }
  }

  /**
   * Checks state machine safety, and that a newly committed entry is durable on a majority of every voter set. Returns
   * the number of newly committed entries.
   */
  committed(node: Watched, raft: Raft, index: number, all: readonly Watched[]): number {
    const before = this.end;
    check(index > node.applied, `${node.self.node} commits ${index} again`);
    for (const entry of entriesBetween(raft, node.applied, index)) {
      const known = this.#committed[entry.index - 1];
      if (known !== undefined) {
        const same = known.term === entry.term && known.payload.join() === entry.payload.join();
        check(same, `${node.self.node} commits a different entry at ${entry.index} (state machine safety)`);
        continue;
      }
      this.#committed.push(entry);
      check(this.#committed.length === entry.index, `${entry.index} is committed before an earlier entry`);
    }
    if (this.end === before) return 0;
    const isDurable = (voter: Member): boolean => {
      const disk = all.find(({ self }) => sameMember(self, voter))?.disk;
      const end = disk?.entries.at(-1)?.index ?? disk?.compactionPoint.index ?? 0;
      return disk !== undefined && end >= index && this.#diskTerm(disk, index) === this.#termAt(index);
    };
    const { voters, outgoing } = configurationAt(raft, lastIndex(raft)).configuration;
    for (const half of [voters, outgoing]) {
      const durable = half.filter(isDurable).length;
      const text = `${index} is committed, durable on ${durable} of ${half.length} voters only`;
      check(half.length === 0 || 2 * durable > half.length, text);
    }
    return this.end - before;
  }

  /** Checks election safety and leader completeness. Returns true for the first leader of a term. */
  leads(node: Watched, raft: Raft): boolean {
    const { term } = raft.hard;
    const known = this.#leaders.get(term);
    if (known !== undefined) {
      check(keyOf(known) === keyOf(node.self), `term ${term} has two leaders (election safety)`);
      return false;
    }
    this.#leaders.set(term, node.self);
    for (let index = raft.log.compactionPoint.index + 1; index <= this.#committed.length; index++) {
      check(
        termOf(raft, index) === this.#termAt(index),
        `the leader of ${term} lacks committed ${index} (leader completeness)`,
      );
    }
    return true;
  }

  /** Checks that an installed snapshot is at a committed position. */
  restored({ index, term }: Position): void {
    check(index <= this.end, `a snapshot at ${index} was never committed`);
    check(term === this.#termAt(index), `a snapshot at ${index} has the wrong term`);
  }

  #checkVote(self: Member, candidate: Member, term: number): void {
    const id = `${keyOf(self)} ${term}`;
    const earlier = this.#votes.get(id) ?? candidate;
    this.#votes.set(id, earlier);
    check(keyOf(earlier) === keyOf(candidate), `${self.node} votes twice in term ${term}`);
  }

  #termAt(index: number): number {
    return index === 0 ? 0 : (this.#committed[index - 1]?.term ?? -1);
  }

  #diskTerm(disk: Restored, index: number): number {
    if (index <= disk.compactionPoint.index) return this.#termAt(index);
    return disk.entries[index - disk.compactionPoint.index - 1]?.term ?? -1;
  }
}

/** Checks log matching: two logs with the same index and term agree on all earlier entries. */
export function checkLogs(nodes: readonly Watched[]): void {
  const logs = nodes.flatMap(({ raft }) => (raft === undefined ? [] : [raft.log]));
  for (const [at, left] of logs.entries()) {
    for (const right of logs.slice(at + 1)) {
      let same = false;
      const top = Math.min(
        left.compactionPoint.index + left.entries.length,
        right.compactionPoint.index + right.entries.length,
      );
      for (let index = top; index > Math.max(left.compactionPoint.index, right.compactionPoint.index); index--) {
        const one = left.entries[index - left.compactionPoint.index - 1];
        const other = right.entries[index - right.compactionPoint.index - 1];
        const equal = one?.term === other?.term;
        check(equal || !same, `logs differ at ${index} below an equal entry (log matching)`);
        if (equal)
          check(one?.payload.length === other?.payload.length, `logs have two entries at ${index} in one term`);
        same ||= equal;
      }
    }
  }
}

/** Returns the disk state after a synced write. */
export function afterWrite(disk: Restored, write: LogWrite): Restored {
  let { compactionPoint, snapshot } = disk;
  let kept = disk.entries;
  if (write.install !== undefined) {
    snapshot = write.install;
    compactionPoint = { index: snapshot.index, term: snapshot.term };
    kept = [];
  } else if (write.truncateFrom !== undefined) {
    const { truncateFrom } = write;
    kept = kept.filter(({ index }) => index < truncateFrom);
  }
  const end = kept.at(-1)?.index ?? compactionPoint.index;
  check((write.entries[0]?.index ?? end + 1) === end + 1, `a write at ${write.entries[0]?.index ?? 0} follows ${end}`);
  return { hard: write.hard, snapshot, compactionPoint, entries: [...kept, ...write.entries] };
}
