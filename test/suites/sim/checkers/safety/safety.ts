/** Checks the safety invariants of Raft and of the disk after every step of every member. */
import { revisionAt } from '../../../../../src/base/revision.js';
import type { Command } from '../../../../../src/core/lease/commands.js';
import { finishedLease, leaseOf } from '../../../../../src/core/lease/lookup.js';
import type { State } from '../../../../../src/core/lease/state.js';
import { entriesBetween } from '../../../../../src/core/raft/raft.js';
import type { Entry, Member } from '../../../../../src/core/raft/types.js';
import type { Context } from '../../../../../src/core/replica/state.js';
import type { Loaded } from '../../../../../src/core/replica/types.js';
import { Invariants, keyOf, type NodeView } from '../../../scenario/harness/invariants.js';
import { viewOf } from '../../../scenario/harness/node-view.js';
import { hashState } from '../../../../support/hash-state.js';
import type { Observer, Process, Report, Step } from '../../observation.js';
import { forgottenCall } from './forgotten.js';
import { MembershipChecker } from './members.js';
import { ReplacementChecker } from './replacement.js';
import { ShadowDisk } from './shadow.js';

/** Callbacks for the client-side checkers. They run when the first member applies an entry. */
export interface LogListener {
  /** `command` is undefined for a no-op or a configuration. `revision` is that of the entry. */
  entry(entry: Entry, command: Command | undefined, revision: number): void;
  /** A lease expired. */
  expired(domain: string, token: number, at: number): void;
  /** A lease survived an Expire that named it, because its version had changed. */
  outlived(): void;
}

/** The fields of a Raft core that are compared to detect a change since the previous step. */
type Fingerprint = readonly (string | number)[];

/** Messages that change a leader's view of a follower's log. */
const PROGRESS_MESSAGES: ReadonlySet<string> = new Set(['appendReply']);
/** Messages that make a promise about the sender's disk. */
const DURABILITY_MESSAGES: ReadonlySet<string> = new Set(['vote', 'voteReply', 'appendReply']);

/** State hashes are compared after each step whose applied index is a multiple of this. */
const HASH_EVERY = 5;

/**
 * Checks the invariants that `test/suites/scenario` uses, under the same codes. It also checks that members have equal states
 * at equal indexes, and passes applied entries on to the client-side checkers. Each incarnation has its own instance.
 */
export class SafetyChecker implements Observer {
  readonly #report: Report;
  readonly #listener: LogListener;
  readonly #invariants = new Invariants();
  readonly #members: MembershipChecker;
  readonly #replacement: ReplacementChecker;
  readonly #shadows = new Map<string, ShadowDisk>();
  #disks: readonly ShadowDisk[] = [];
  /** Each process's fingerprint at its previous check. */
  readonly #fingerprints = new Map<number, Fingerprint>();
  readonly #applied = new Map<number, number>();
  readonly #hashes = new Map<number, string>();
  /** The number of revisions that were skipped up to the highest applied index. */
  #skipped = 0;
  /** The highest index that any member has applied. */
  #seen = 0;

  constructor(report: Report, listener: LogListener) {
    this.#report = report;
    this.#listener = listener;
    this.#members = new MembershipChecker(report);
    this.#replacement = new ReplacementChecker(report);
  }

  started(process: Process, loaded: Loaded, context: Readonly<Context>): void {
    const { member, run } = process;
    const key = keyOf(member);
    const shadow = this.#shadows.get(key);
    if (shadow === undefined) {
      this.#shadows.set(key, new ShadowDisk(member, loaded));
      this.#disks = [...this.#shadows.values()];
    } else {
      const violation = shadow.restarted(loaded);
      if (violation !== undefined) this.#report({ code: 'DUR', text: `${member.node} at restart: ${violation}` });
    }
    this.#invariants.restored(member, run, context.applied);
    this.#applied.set(run, context.applied);
    this.#seen = Math.max(this.#seen, context.applied);
    this.#compareState(process, context.lease, context.applied);
  }

  stepped(step: Step): void {
    const { process, events, effects, context } = step;
    const { member, run } = process;
    const shadow = this.#shadows.get(keyOf(member));
    if (shadow === undefined) throw new Error(`${member.node} took a step before it started`);
    const before = this.#applied.get(run) ?? 0;
    if (effects.length === 0 && context.applied === before && events.every(({ type }) => type === 'tick')) return;
    for (const event of events) {
      if (event.type === 'written') shadow.written(event.seq);
      else if (event.type === 'snapshotWritten') shadow.snapshotWritten(event.index);
    }
    this.#observeApplied(step, before);
    let view: NodeView | undefined;
    const getView = (): NodeView => (view ??= viewOf(context.raft, { member, run, applied: context.applied }));
    if (this.#hasChanged(step)) {
      this.#invariants.observe([getView()], this.#disks);
      this.#replacement.stepped(step);
    }
    for (const effect of effects) {
      if (effect.type === 'send' && DURABILITY_MESSAGES.has(effect.message.type)) {
        this.#invariants.sent(effect.message, shadow, getView());
      } else if (effect.type === 'persist') shadow.submitted(effect.write);
      else if (effect.type === 'saveSnapshot') {
        shadow.snapshotSubmitted(effect.snapshot.meta.index, effect.snapshot.keepFrom);
        this.#invariants.saved(member, effect.snapshot.meta);
      }
    }
    this.#members.stepped(step, this.#shadows);
    const forgotten = forgottenCall(context);
    if (forgotten !== undefined) this.#report({ code: 'BOUND', text: `${member.node}: ${forgotten}` });
    for (const violation of this.#invariants.violations.splice(0)) {
      const [code = 'NOCRASH', ...text] = violation.split(': ');
      this.#report({ code, text: text.join(': ') });
    }
  }

  ended(): void {
    // The disk is checked at the next start.
  }

  /** Drops the expectations for a disk that was lost or rolled back to a copy. */
  forget(process: Pick<Process, 'member'>): void {
    this.#shadows.delete(keyOf(process.member));
    this.#disks = [...this.#shadows.values()];
  }

  /** Describes how `loaded` differs from what a restart of this member must find. Returns undefined if it matches. */
  restartMismatch(member: Member, loaded: Loaded): string | undefined {
    return this.#shadows.get(keyOf(member))?.mismatchOf(loaded);
  }

  /** Whether this member's disk has expectations to meet. */
  knows(member: Member): boolean {
    return this.#shadows.has(keyOf(member));
  }

  /** Compares the process's whole state with the state that other members had at the same index. */
  compareNow(process: Process, context: Readonly<Context>): void {
    this.#compareState(process, context.lease, context.applied);
  }

  /** Skips the many steps that only carry heartbeats. An append reply counts as a change to the leader's state. */
  #hasChanged({ process, events, context }: Step): boolean {
    const { raft, applied } = context;
    const { log, persistence, snapshot, commit, hard, role } = raft;
    const fingerprint: Fingerprint = [
      hard.term,
      role.type,
      commit,
      applied,
      persistence.stable,
      log.compactionPoint.index,
      log.entries.length,
      log.entries.at(-1)?.term ?? 0,
      snapshot.index,
    ];
    const before = this.#fingerprints.get(process.run);
    this.#fingerprints.set(process.run, fingerprint);
    if (before?.every((value, at) => value === fingerprint[at]) !== true) return true;
    return events.some((event) => event.type === 'message' && PROGRESS_MESSAGES.has(event.message.type));
  }

  #observeApplied({ process, context, at }: Step, before: number): void {
    const { applied, raft } = context;
    if (applied === before) return;
    const { member, run, genesis } = process;
    this.#applied.set(run, applied);
    // If the log now starts after the previously applied index, a snapshot was installed.
    const installed = before < raft.log.compactionPoint.index;
    if (installed || applied < before) this.#invariants.restored(member, run, Math.min(applied, raft.snapshot.index));
    const from = Math.max(installed ? raft.snapshot.index : before, raft.log.compactionPoint.index);
    for (const entry of applied > from ? entriesBetween(raft, from, applied) : []) {
      this.#invariants.applied(member, run, entry);
      if (entry.index <= this.#seen) continue;
      this.#seen = entry.index;
      this.#members.committed(entry);
      this.#replacement.committed(entry);
      const command = entry.kind === 'command' ? context.codec.decode(entry.payload) : undefined;
      const counted = revisionAt(genesis.numbering, entry.index, this.#skipped);
      const revision = command?.type === 'advance' && command.to > counted ? command.to : counted;
      this.#skipped += revision - counted;
      this.#listener.entry(entry, command, revision);
      if (command?.type !== 'expire') continue;
      for (const { domain, token } of command.leases) {
        // Another entry may have ended the lease earlier, so the state decides whether this Expire did.
        if (leaseOf(context.lease, domain)?.token === token) {
          if (command.term === entry.term) this.#listener.outlived();
          continue;
        }
        if (finishedLease(context.lease, { domain, token })?.finishedAt === revision)
          this.#listener.expired(domain, token, at);
      }
    }
    if (applied % HASH_EVERY === 0) this.#compareState(process, context.lease, applied);
  }

  #compareState({ member }: Process, state: State, index: number): void {
    const hash = hashState(state);
    const known = this.#hashes.get(index);
    if (known === undefined) this.#hashes.set(index, hash);
    else if (known !== hash) {
      this.#report({ code: 'SMS', text: `${member.node}'s state at index ${index} differs from another member's` });
    }
  }
}
