import type { Node } from '../deployment.js';

/** Where a stopped node gets its new data directory. The old one is set aside. `flags` are words, not yet quoted. */
export type Source =
  /** `onlyAfter` is a command that must succeed first. */
  | { readonly type: 'empty'; readonly onlyAfter?: string }
  /** The directory is emptied only once for each `floor`. */
  | { readonly type: 'bootstrap'; readonly floor: number }
  /** `file` is on the operator's machine. A recovery creates it. */
  | { readonly type: 'restore' | 'recover'; readonly file: string; readonly flags: readonly string[] }
  /** `from` is the node on the machine that has its data. */
  | { readonly type: 'move'; readonly from: Node; readonly flags: readonly string[] };

/** The steps for one way to run the nodes. No nodes yield no step. */
export interface Hosts {
  /** Gives running nodes their new files. With `starts`, a node that has exited on an expired certificate starts again. */
  update(nodes: readonly Node[], starts: boolean): string[];
  start(nodes: readonly Node[]): string[];
  startFrom(sources: readonly (readonly [Node, Source])[]): string[];
  /** `title` is a sentence that starts with "Stop". `onlyAfter` is a command that must succeed first. */
  stop(title: string, nodes: readonly Node[], onlyAfter?: string): string[];
  /** Finds an outdated directory before a task stops the cluster. A new host would accept any folder. */
  check(nodes: readonly Node[]): string[];
  /** Restarts one node at a time with its new files, and with this version of the program if `upgrades`. */
  restart(nodes: readonly Node[], upgrades: boolean): string[];
}
