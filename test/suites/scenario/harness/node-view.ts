/** Presents a running Raft core to the invariants. */
import { termAt } from '../../../../src/core/raft/log.js';
import { entriesBetween, type Raft } from '../../../../src/core/raft/raft.js';
import type { Configuration, Entry, Member, Position } from '../../../../src/core/raft/types.js';
import * as view from '../../../../src/core/raft/view.js';
import type { NodeView } from './invariants.js';

/** Returns a view of `raft`. The caller supplies the member, its run and its applied index. */
export function viewOf(raft: Raft, known: Pick<NodeView, 'member' | 'run' | 'applied'>): NodeView {
  return new CoreView(raft, known);
}

/** Reads the core lazily, because most checks need little of it. A view is valid until the core's next step. */
class CoreView implements NodeView {
  readonly member: Member;
  readonly run: number;
  readonly applied: number;
  readonly #raft: Raft;
  #matches: NodeView['matches'] | undefined;

  constructor(raft: Raft, { member, run, applied }: Pick<NodeView, 'member' | 'run' | 'applied'>) {
    this.#raft = raft;
    this.member = member;
    this.run = run;
    this.applied = applied;
  }

  get role(): NodeView['role'] {
    return view.roleName(this.#raft);
  }

  get term(): number {
    return this.#raft.hard.term;
  }

  get commit(): number {
    return view.commitIndex(this.#raft);
  }

  get stable(): number {
    return view.stableIndex(this.#raft);
  }

  get last(): number {
    return view.lastIndex(this.#raft);
  }

  get compactionPoint(): Position {
    return this.#raft.log.compactionPoint;
  }

  get snapshotIndex(): number {
    return this.#raft.snapshot.index;
  }

  configurationsSince(index: number): readonly Configuration[] {
    return this.#raft.configurations
      .filter((_each, at, all) => (all[at + 1]?.index ?? Infinity) > index)
      .map(({ configuration }) => configuration);
  }

  get matches(): NodeView['matches'] {
    return (this.#matches ??= view.isLeader(this.#raft) ? view.followers(this.#raft) : []);
  }

  termAt(index: number): number | undefined {
    return termAt(this.#raft.log, index);
  }

  entries(from: number, to: number): readonly Entry[] {
    return to > from ? entriesBetween(this.#raft, from, to) : [];
  }
}
