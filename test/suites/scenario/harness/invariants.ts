/** The Raft invariants, shared by the scenarios and the simulator. test/suites/scenario/README.md explains their codes. */
import { isDeepStrictEqual } from 'node:util';
import type {
  Configuration,
  Entry,
  HardState,
  Member,
  Message,
  Position,
  SnapshotMeta,
} from '../../../../src/core/raft/types.js';
import { contentText, memberText } from './text.js';

/** A running member as seen from outside. `run` increases with every start of its process. */
export interface NodeView {
  readonly member: Member;
  readonly run: number;
  readonly role: 'follower' | 'candidate' | 'leader';
  readonly term: number;
  readonly commit: number;
  readonly applied: number;
  readonly stable: number;
  readonly last: number;
  /** The position just before the first retained entry. */
  readonly compactionPoint: Position;
  /** The index of the latest durable snapshot, or of the snapshot being installed. */
  readonly snapshotIndex: number;
  /** Returns the configurations that the member has used since its log ended at `index`, oldest first. */
  readonly configurationsSince: (index: number) => readonly Configuration[];
  /** Returns log entries. Both bounds must be at or above the compaction point. */
  readonly entries: (fromExclusive: number, toInclusive: number) => readonly Entry[];
  /** Returns the term of the entry or compaction point at `index`, or undefined outside the log. */
  readonly termAt: (index: number) => number | undefined;
  /** A leader's match index for each follower. */
  readonly matches: readonly { readonly member: Member; readonly match: number }[];
}

/** The durable contents of one data directory, whether or not its member is running. */
export interface DiskView {
  readonly member: Member;
  readonly hard: HardState;
  readonly last: number;
  /** The last index that the durable snapshot covers. */
  readonly snapshotIndex: number;
  /** Returns the term of the durable entry, or undefined if the entry is missing or compacted. */
  readonly termAt: (index: number) => number | undefined;
}

interface LastObservation {
  readonly run: number;
  readonly role: string;
  readonly term: number;
  readonly commit: number;
  readonly applied: number;
  readonly last: Position;
  readonly matches: NodeView['matches'];
}

/** Caches the latest key of each node. A node rarely has a second directory, and a reused string compares faster. */
const KEYS = new Map<string, { readonly directory: string; readonly key: string }>();

/** A member must not forget the term of these messages in a crash. */
const NEED_DURABLE_TERM: ReadonlySet<Message['type']> = new Set([
  'voteReply',
  'append',
  'appendReply',
  'heartbeat',
  'heartbeatReply',
]);

/** An entry and the term of the preceding entry. */
interface LinkedEntry {
  readonly entry: Entry;
  readonly previous: number;
}

/** Returns a member's node and directory as one string. */
export function keyOf({ node, directory }: Member): string {
  const known = KEYS.get(node);
  if (known?.directory === directory) return known.key;
  const made = `${node}/${directory}`;
  KEYS.set(node, { directory, key: made });
  return made;
}

function entryOf<T extends { readonly member: Member }>(all: readonly T[], { node, directory }: Member): T | undefined {
  return all.find(({ member }) => member.node === node && member.directory === directory);
}

/** Whether two entries have the same payload or configuration. */
function sameContent(left: Entry, right: Entry): boolean {
  if (left === right) return true;
  if (left.configuration !== undefined || right.configuration !== undefined) {
    return contentText(left) === contentText(right);
  }
  return Buffer.compare(left.payload, right.payload) === 0;
}

function holds(disk: DiskView | undefined, index: number, term: number | undefined): boolean {
  return disk !== undefined && (disk.termAt(index) === term || disk.snapshotIndex >= index);
}

/**
 * Checks the invariants that must hold after every step. The checks are independent of the Raft core: they call none
 * of its quorum, commit or comparison functions. They are incremental, and read each log only from the point up to
 * which it is unchanged, so the simulator can afford them.
 *
 * Violations collect in {@link Invariants.violations}. Each starts with its code.
 */
export class Invariants {
  readonly violations: string[] = [];
  readonly #leaders = new Map<number, { readonly key: string; readonly run: number; checked: number }>();
  /** The highest term in which a leader was observed. */
  #highestLeaderTerm = 0;
  readonly #seen = new Map<string, LastObservation>();
  /** By term, then by index. */
  readonly #entries = new Map<number, Map<number, LinkedEntry>>();
  readonly #committed = new Map<number, { readonly entry: Entry; readonly inTerm: number }>();
  #commit = 0;
  /** The applied index of each member's latest run. */
  readonly #applied = new Map<string, { readonly run: number; readonly index: number }>();
  readonly #votes = new Map<string, string>();
  readonly #acked: string[] = [];

  /** The index of the latest committed configuration entry, or 0 if there is none. */
  get committedConfigurationIndex(): number {
    return [...this.#committed.values()].findLast(({ entry }) => entry.configuration !== undefined)?.entry.index ?? 0;
  }

  #report(code: string, text: string): void {
    this.violations.push(`${code}: ${text}`);
  }

  /** Checks all running members and all disks. Call it after every step. */
  observe(views: readonly NodeView[], disks: readonly DiskView[]): void {
    for (const view of views) this.#observeLog(view);
    for (const view of views) this.#observeProgress(view, disks);
    for (const view of views) this.#observeCommit(view, disks);
    for (const view of views) if (view.role === 'leader') this.#observeLeader(view, disks);
    for (const view of views) {
      const matches = view.matches.map(({ member, match }) => ({ member, match }));
      const last = { index: view.last, term: view.termAt(view.last) ?? 0 };
      const { run, role, term, commit, applied } = view;
      this.#seen.set(keyOf(view.member), { run, role, term, commit, applied, last, matches });
    }
  }

  /** LM (log matching): index and term determine an entry and its predecessor, and by induction the whole prefix. */
  #observeLog(view: NodeView): void {
    const seen = this.#seen.get(keyOf(view.member));
    const same = seen?.run === view.run ? seen : undefined;
    const kept = same !== undefined && view.termAt(same.last.index) === same.last.term;
    if (!kept && same?.role === 'leader' && view.role === 'leader' && same.term === view.term) {
      this.#report('LM', `leader ${memberText(view.member)} truncated its own log in term ${view.term}`);
    }
    const from = kept ? Math.max(same.last.index, view.compactionPoint.index) : view.compactionPoint.index;
    if (from === view.last) return;
    let previous = view.termAt(from) ?? 0;
    for (const entry of view.entries(from, view.last)) {
      this.#observeEntry(view, entry, previous);
      if (entry.term < previous) {
        this.#report('LM', `${memberText(view.member)}: the term decreases at ${entry.index}@${entry.term}`);
      }
      previous = entry.term;
    }
  }

  #observeEntry(view: NodeView, entry: Entry, previous: number): void {
    const ofTerm = this.#entries.get(entry.term) ?? new Map<number, LinkedEntry>();
    this.#entries.set(entry.term, ofTerm);
    const known = ofTerm.get(entry.index);
    if (known === undefined) ofTerm.set(entry.index, { entry, previous });
    else if (known.previous !== previous || !sameContent(known.entry, entry)) {
      const own = `after ${previous}: ${contentText(entry)}`;
      const other = `after ${known.previous}: ${contentText(known.entry)}`;
      this.#report(
        'LM',
        `${memberText(view.member)} has ${entry.index}@${entry.term} "${own}", elsewhere it is "${other}"`,
      );
    }
  }

  /** Checks MONO and ORDER, and that the stable index is on disk (SYNC). */
  #observeProgress(view: NodeView, disks: readonly DiskView[]): void {
    const { compactionPoint, snapshotIndex, applied, commit, last, stable, term } = view;
    const report = (code: string, text: string): void => {
      this.#report(code, `${memberText(view.member)}${text}`);
    };
    const seen = this.#seen.get(keyOf(view.member));
    if (seen?.run === view.run) {
      if (term < seen.term) report('MONO', `: term ${seen.term} became ${term}`);
      if (commit < seen.commit) report('MONO', `: commit ${seen.commit} became ${commit}`);
      if (applied < seen.applied) report('MONO', `: applied ${seen.applied} became ${applied}`);
      if (seen.term === term && seen.role === 'leader' && view.role === 'leader') {
        for (const { member, match } of view.matches) {
          const before = entryOf(seen.matches, member)?.match ?? 0;
          if (match < before) report('MONO', `: match of ${memberText(member)} fell from ${before} to ${match}`);
        }
      }
    }
    if (compactionPoint.index > snapshotIndex || snapshotIndex > applied || applied > commit || commit > last) {
      const order = [compactionPoint.index, snapshotIndex, applied, commit, last];
      report('ORDER', `: compaction point ≤ snapshot ≤ applied ≤ commit ≤ last is ${order.join(' ≤ ')}`);
    }
    const disk = entryOf(disks, view.member);
    const stableTerm = view.termAt(stable);
    if (
      disk !== undefined &&
      stable > disk.snapshotIndex &&
      stable > compactionPoint.index &&
      disk.termAt(stable) !== stableTerm
    ) {
      report('SYNC', ` treats ${stable} as durable, but that entry is not on its disk`);
    }
    if (stable > last) report('ORDER', `: stable ${stable} > last ${last}`);
  }

  /** Checks SMS for committed entries. Checks CQ and LC when an index is first reported as committed. */
  #observeCommit(view: NodeView, disks: readonly DiskView[]): void {
    const seen = this.#seen.get(keyOf(view.member));
    const from = Math.max(seen?.run === view.run ? seen.commit : 0, view.compactionPoint.index);
    if (view.commit <= from) return;
    for (const entry of view.entries(from, view.commit)) {
      const known = this.#committed.get(entry.index);
      if (known === undefined) this.#committed.set(entry.index, { entry, inTerm: view.term });
      else if (known.entry.term !== entry.term || !sameContent(known.entry, entry)) {
        const { term } = known.entry;
        this.#report(
          'SMS',
          `${memberText(view.member)} commits ${entry.index}@${entry.term} "${contentText(entry)}"; the committed entry is term ${term} "${contentText(known.entry)}"`,
        );
      }
    }
    if (view.commit <= this.#commit) return;
    // A configuration entry needs the majorities of its own voter sets, whichever configuration follows it.
    for (const { index, configuration } of view.entries(Math.max(from, this.#commit), view.commit)) {
      if (configuration !== undefined) this.#checkQuorum(view, disks, index, [configuration]);
    }
    this.#commit = view.commit;
    // The quorum may have been counted before this step moved on to the next configuration.
    this.#checkQuorum(view, disks, view.commit, view.configurationsSince(seen?.run === view.run ? seen.last.index : 0));
    // A log that ends in a later term wins an election against one that ends with this entry (Raft paper, figure 8).
    const term = view.termAt(view.commit) ?? 0;
    const rival = disks.find((disk) => (disk.termAt(disk.last) ?? 0) > term && !holds(disk, view.commit, term));
    if (rival === undefined) return;
    this.#report(
      'LC',
      `${memberText(view.member)} commits ${view.commit}@${term}, which the later log of ${memberText(rival.member)} lacks`,
    );
  }

  /** CQ: the entry at `index` must be durable on a quorum of at least one of `configurations`. */
  #checkQuorum(
    view: NodeView,
    disks: readonly DiskView[],
    index: number,
    configurations: readonly Configuration[],
  ): void {
    const durable = (voter: Member): boolean => holds(entryOf(disks, voter), index, view.termAt(index));
    const lacking = configurations.map((configuration) =>
      [configuration.voters, configuration.outgoing].find(
        (voterSet) => 2 * voterSet.filter(durable).length <= voterSet.length && voterSet.length > 0,
      ),
    );
    const [voterSet] = lacking;
    if (voterSet === undefined || lacking.includes(undefined)) return;
    this.#report(
      'CQ',
      `${memberText(view.member)} commits ${index}, durable on ${voterSet.filter(durable).length} of ${voterSet.length} voters`,
    );
  }

  /** Checks ES and LC, and that every match index of the leader is durable at its follower (SYNC). */
  #observeLeader(view: NodeView, disks: readonly DiskView[]): void {
    const own = { key: keyOf(view.member), run: view.run, checked: 0 };
    const first = this.#leaders.get(view.term) ?? own;
    this.#leaders.set(view.term, first);
    this.#highestLeaderTerm = Math.max(this.#highestLeaderTerm, view.term);
    const leader = first.key === own.key && first.run === own.run ? first : own;
    if (leader !== first) {
      this.#report(
        'ES',
        `term ${view.term} has two leaders: ${first.key} run ${first.run} and ${own.key} run ${own.run}`,
      );
    }
    // Entries that were checked for this leader stay valid, because a leader never truncates its own log (LM).
    const { checked } = leader;
    leader.checked = this.#commit;
    for (let index = Math.max(view.compactionPoint.index, checked) + 1; index <= this.#commit; index++) {
      const known = this.#committed.get(index);
      if (known !== undefined && known.inTerm < view.term && view.termAt(index) !== known.entry.term) {
        this.#report(
          'LC',
          `leader ${memberText(view.member)} of term ${view.term} lacks committed ${index}@${known.entry.term} "${contentText(known.entry)}"`,
        );
      }
    }
    if (view.term < this.#highestLeaderTerm) return;
    for (const { member, match } of view.matches) {
      const disk = entryOf(disks, member);
      const term = view.termAt(match);
      // A wiped directory has no disk. Its acknowledged entries are gone, which is not the leader's error.
      if (disk !== undefined && term !== undefined && match > disk.snapshotIndex && disk.termAt(match) !== term) {
        this.#report(
          'SYNC',
          `leader ${memberText(view.member)} counts ${memberText(member)} up to ${match}, which is not durable there`,
        );
      }
    }
  }

  /** Checks that a term, vote or acknowledgement is durable before it is sent. `disk` and `view` are the sender's. */
  sent(message: Message, disk: DiskView, view: NodeView): void {
    if (message.type === 'vote' || (message.type === 'voteReply' && message.granted)) {
      const candidate = message.type === 'vote' ? message.from : message.to;
      const slot = `${keyOf(message.from)} t${message.term}`;
      const before = this.#votes.get(slot) ?? keyOf(candidate);
      this.#votes.set(slot, keyOf(candidate));
      if (before !== keyOf(candidate))
        this.#report('ES', `${memberText(message.from)} votes twice in term ${message.term}`);
      const { term, vote } = disk.hard;
      if (term < message.term || (term === message.term && (vote === undefined || keyOf(vote) !== keyOf(candidate)))) {
        this.#report('SYNC', `${memberText(message.from)} sends its vote in term ${message.term} before it is durable`);
      }
    }
    if (NEED_DURABLE_TERM.has(message.type) && disk.hard.term < message.term)
      this.#report('SYNC', `${memberText(message.from)} sends term ${message.term} before it is durable`);
    if (message.type === 'appendReply' && message.durable > disk.last)
      this.#report(
        'SYNC',
        `${memberText(message.from)} reports ${message.durable} as durable, but its disk ends at ${disk.last}`,
      );
    if (message.type === 'appendReply' && message.result.type === 'matched') {
      const { index } = message.result;
      const term = view.termAt(index);
      if (index > disk.snapshotIndex && term !== undefined && disk.termAt(index) !== term) {
        this.#report(
          'SYNC',
          `${memberText(message.from)} acknowledges ${index} in term ${message.term} before it is durable`,
        );
      }
    }
  }

  /** Checks SMS for an applied entry, and that one run neither skips nor repeats an entry. */
  applied(member: Member, run: number, entry: Entry): void {
    const before = this.#moveApplied(member, run, entry.index);
    if (before !== undefined && entry.index !== before + 1) {
      this.#report('SMS', `${memberText(member)} applies ${entry.index} after ${before}`);
    }
    const known = this.#committed.get(entry.index);
    if (known !== undefined && (known.entry.term !== entry.term || !sameContent(known.entry, entry))) {
      this.#report('SMS', `${memberText(member)} applies an entry at ${entry.index} that is not the committed one`);
    }
  }

  /** SMS: a snapshot must contain the committed configuration. */
  saved(member: Member, { index, configuration, configurationIndex }: SnapshotMeta): void {
    const known = this.#committed.get(configurationIndex)?.entry;
    if (known === undefined || isDeepStrictEqual(known.configuration, configuration)) return;
    this.#report(
      'SMS',
      `${memberText(member)} saves a snapshot at ${index} whose configuration is not "${contentText(known)}"`,
    );
  }

  /** Records that a whole state was loaded, at a start or from an installed snapshot. */
  restored(member: Member, run: number, index: number): void {
    const before = this.#moveApplied(member, run, index) ?? 0;
    if (index < before) this.#report('MONO', `${memberText(member)}: applied ${before} restored to ${index}`);
  }

  /** Records `index`, and returns the previous applied index of this run. */
  #moveApplied(member: Member, run: number, index: number): number | undefined {
    const before = this.#applied.get(keyOf(member));
    this.#applied.set(keyOf(member), { run, index });
    return before?.run === run ? before.index : undefined;
  }

  /** Records that a command was acknowledged to its client. */
  acknowledged(content: string): void {
    this.#acked.push(content);
  }

  /** Returns the commands that a read must see if it begins now. */
  acknowledgedSoFar(): readonly string[] {
    return [...this.#acked];
  }

  /** LIN: a read must return every command that was acknowledged before the read began. */
  checkRead(name: string, mustSee: readonly string[], state: readonly string[]): void {
    const missing = mustSee.filter((content) => !state.includes(content));
    if (missing.length > 0) this.#report('LIN', `read ${name} does not see ${missing.join(', ')}`);
  }
}
