/** Controls the node processes of a chaos run. */
import type { ChildProcess } from 'node:child_process';
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ProcessNode } from '../../../src/testing/processes/nodes.js';
import type { ExitStatus } from '../../support/processes/child.js';
import type { ProcessCluster } from '../../support/processes/cluster.js';
import { REPAIRED } from '../../support/processes/repairs.js';
import { until } from '../../support/until.js';
import { now } from './clock.js';

/** The nodes of a chaos run. Tracks which exits and repairs the injected faults explain, and compares state hashes. */
export class Nodes {
  readonly cluster: ProcessCluster;
  /** Unexpected exits and repairs, reports of lost acknowledged entries, and differing state hashes. */
  readonly violations: string[] = [];
  readonly #home: string;
  /** The expected exit codes or signals of each process. */
  readonly #expectedExits = new WeakMap<ChildProcess, readonly ExitStatus[]>();
  readonly #paused = new Set<ProcessNode>();
  readonly #mayRepair = new Set<ProcessNode>();
  /** The first state hash that any node reported at each revision. */
  readonly #hashes = new Map<number, { readonly hash: string; readonly node: string }>();

  /** The nodes' logs are written to the directory `home`. */
  constructor(cluster: ProcessCluster, home: string) {
    this.cluster = cluster;
    this.#home = home;
  }

  get all(): readonly ProcessNode[] {
    return this.cluster.nodes;
  }

  start(node: ProcessNode): void {
    const child = this.cluster.start(node);
    child.stderr?.on('data', (text: string) => {
      appendFileSync(join(this.#home, `${node.name}.log`), text);
      // A run never rolls a disk back, so an acknowledged entry that is missing was never durable.
      const alarm = /"([^"]*although it acknowledged[^"]*)"/.exec(text)?.[1];
      if (alarm !== undefined) this.violations.push(`${node.name} logged: ${alarm}`);
      // A repair would otherwise hide a state that has diverged, or a store that a crash has damaged.
      const isUnexplained = text.includes(`"${REPAIRED}"`) && !this.#mayRepair.has(node);
      if (isUnexplained || text.includes('this member leaves the cluster'))
        this.violations.push(`${node.name} needed a repair that no injected fault explains: ${text}`);
    });
    child.once('exit', (code, signal) => {
      const end = code ?? String(signal);
      if (this.#expectedExits.get(child)?.includes(end) === true) return;
      this.violations.push(
        `${node.name} exited with ${end}, which no injected fault explains: ${node.log.slice(-1_000)}`,
      );
    });
  }

  /** Sets the exit codes or signals that are expected of the node's current process. Any other exit is a violation. */
  expectExit(node: ProcessNode, ...ends: readonly ExitStatus[]): void {
    if (node.child !== undefined) this.#expectedExits.set(node.child, ends);
  }

  /** Lets the node repair itself while `work` runs. Any other repair is a violation. */
  async allowRepair(node: ProcessNode, work: () => Promise<void>): Promise<void> {
    this.#mayRepair.add(node);
    await work().finally(() => this.#mayRepair.delete(node));
  }

  /** Kills the nodes and waits until they have exited. */
  async kill(nodes: readonly ProcessNode[]): Promise<void> {
    for (const node of nodes) {
      this.expectExit(node, 'SIGKILL');
      this.#paused.delete(node);
    }
    await this.cluster.kill(...nodes);
  }

  /** Pauses the node with SIGSTOP. */
  pause(node: ProcessNode): void {
    this.#paused.add(node);
    this.cluster.signal(node, 'SIGSTOP');
  }

  /** Resumes the node with SIGCONT. */
  resume(node: ProcessNode): void {
    this.#paused.delete(node);
    this.cluster.signal(node, 'SIGCONT');
  }

  /** Returns the nodes that are neither dead nor paused. */
  running(): ProcessNode[] {
    return this.all.filter((node) => node.child !== undefined && !this.#paused.has(node));
  }

  /** Returns the node that reports itself as leader in the highest term, or undefined if none does. */
  async leader(): Promise<ProcessNode | undefined> {
    const seen = await Promise.all(
      this.running().map(async (node) => ({ node, status: await this.cluster.status(node).catch(() => undefined) })),
    );
    const leaders = seen.flatMap(({ node, status }) =>
      status?.role === 'leader' ? [{ node, term: status.term }] : [],
    );
    return leaders.sort((a, b) => b.term - a.term)[0]?.node;
  }

  /** Resumes all paused nodes and restarts all dead ones. */
  heal(): void {
    for (const node of this.all) {
      if (this.#paused.has(node)) this.resume(node);
      if (node.child === undefined) this.start(node);
    }
  }

  /** Compares the state hash of each responding node with the hash seen earlier at the same revision. */
  async compareHashes(): Promise<void> {
    await Promise.all(
      this.running().map(async (node) => {
        const reply = await this.cluster.call(node, { type: 'getStateHash' }, 1_000).catch(() => undefined);
        if (reply === undefined) return;
        const { revision, hash } = reply.answer;
        const known = this.#hashes.get(revision);
        if (known === undefined) this.#hashes.set(revision, { hash, node: node.name });
        else if (known.hash !== hash)
          this.violations.push(
            `state hashes differ at ${revision}: ${known.hash} of ${known.node}, ${hash} of ${node.name}`,
          );
      }),
    );
  }

  /** Waits until all nodes report the same revision and state hash. Clients must have stopped writing. */
  async untilEqual(limitMs: number): Promise<void> {
    const from = now();
    let last = '';
    await until(
      'all nodes to have the same state',
      async () => {
        const replies = await Promise.all(
          this.all.map((node) => this.cluster.call(node, { type: 'getStateHash' }, 2_000).catch(() => undefined)),
        );
        const seen = replies.map((each) =>
          each === undefined ? 'none' : `${each.answer.revision} ${each.answer.hash}`,
        );
        last = seen.join(', ');
        return new Set(seen).size === 1 && seen[0] !== 'none';
      },
      { limitMs, more: () => `after ${Math.round(now() - from)} ms: ${last}` },
    );
    await this.compareHashes();
  }
}
