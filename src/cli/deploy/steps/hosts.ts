import type { Node } from '../deployment.js';
import type { Command, Step, Stop } from './step.js';

/** Where a stopped node gets its new data directory. The old one is set aside. `flags` are words, not yet quoted. */
export type Source =
  /** `guard` must succeed first. */
  | { readonly type: 'empty'; readonly guard: Command }
  /** The directory is emptied only once for each `floor`. */
  | { readonly type: 'bootstrap'; readonly floor: number }
  /** `file` is on the operator's machine. A recovery creates it. */
  | { readonly type: 'restore' | 'recover'; readonly file: string; readonly flags: readonly string[] }
  /** `from` is the node on the machine that has its data. */
  | { readonly type: 'move'; readonly from: Node; readonly flags: readonly string[] };

/** The steps for one way to run the nodes. No nodes yield no step. */
export interface Hosts {
  /** Gives running nodes their new files. With `starts`, a node that has exited on an expired certificate starts again. */
  update(nodes: readonly Node[], starts: boolean): Step[];
  /** With `form`, the nodes may bootstrap a cluster. A restore, a recovery and a bootstrap allow that too. */
  start(nodes: readonly Node[], options?: { readonly form: boolean }): Step[];
  startFrom(sources: readonly (readonly [Node, Source])[]): Step[];
  /** `title` starts with "Stop", and lacks its last full stop. */
  stop(title: string, nodes: readonly Node[], conditions?: Pick<Stop, 'guard' | 'after'>): Step[];
  /** Finds an outdated directory before a task stops the cluster. A new host would accept any folder. */
  check(nodes: readonly Node[]): Step[];
  /** Restarts one node at a time with its new files, and with this version of the program if `upgrades`. */
  restart(nodes: readonly Node[], upgrades: boolean): Step[];
  /** Removes the nodes with their data. */
  uninstall(nodes: readonly Node[]): Step[];
}
