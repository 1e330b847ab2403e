/** Node processes on free loopback ports, with their data in a temporary folder. */
import type { ChildProcess } from 'node:child_process';
import { mkdtempSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { packageRoot } from '../package-root.cjs';
import { configText, type NodePlace, placeNodes, type Settings, withoutPreloads } from './config.js';
import { Launcher, spawnNode } from './launcher.js';

/** One node of {@link NodeProcesses}. */
export interface ProcessNode extends NodePlace {
  /** The root of the package that the node runs. A change takes effect at the next start. */
  package: string;
  /** The process, while it runs. */
  child: ChildProcess | undefined;
  /** Resolves with the exit code, or with the signal that killed the process. */
  exited: Promise<number | string>;
  /** The node's standard error since its last start. */
  log: string;
}

/** Whom a node follows. A leader names itself. */
export interface LeaderView {
  readonly leader?: string | undefined;
}

/** The nodes of one cluster. No process or file outlives the process that owns them. Use with `await using`. */
export abstract class NodeProcesses implements AsyncDisposable {
  nodes: readonly ProcessNode[] = [];
  readonly #folder = mkdtempSync(resolve(tmpdir(), 'fencepost-'));
  readonly #launcher = new Launcher({ stopSignal: 'SIGKILL', killAfterMs: 0, folder: this.#folder });
  readonly #settings: Settings;

  /** `settings` go into the configuration of every node, and must name the cluster. */
  constructor(settings: Settings) {
    this.#settings = settings;
  }

  /** Asks one node for its status, and rejects if it does not respond soon. */
  abstract status(node: ProcessNode): Promise<LeaderView>;

  /** The client address of each node. */
  get endpoints(): string[] {
    return this.nodes.map(({ clientAddress }) => clientAddress);
  }

  /** Chooses the ports and folders of `count` nodes. Each node then needs {@link configure} and {@link start}. */
  protected async place(count: number, root = packageRoot()): Promise<void> {
    const stopped = { package: root, child: undefined, exited: Promise.resolve('never started'), log: '' };
    this.nodes = (await placeNodes(this.#folder, count)).map((place) => ({ ...place, ...stopped }));
  }

  /** Writes a node's configuration file. `more` overrides the other settings. */
  async configure(node: ProcessNode, more: Settings = {}): Promise<void> {
    // A small temporary file system must not stop the grants.
    const settings = { diskFloorBytes: 0, ...this.#settings, ...more };
    await writeFile(this.#configFile(node), configText(node, this.nodes, settings));
  }

  /** Starts a node's process without waiting for it. */
  start(node: ProcessNode, ...flags: string[]): ChildProcess {
    if (node.child !== undefined) throw new Error(`${node.name} is already running`);
    const child = this.spawn(node, ['start', '--config', this.#configFile(node), ...flags]);
    node.child = child;
    node.log = '';
    child.stderr?.setEncoding('utf8').on('data', (text: string) => (node.log += text));
    child.on('error', ({ message }) => (node.log += `${message}\n`));
    child.once('close', () => (node.child = undefined));
    node.exited = this.#launcher.adopt(child);
    return child;
  }

  /** Runs the `fencepost` command of a node's package. */
  protected spawn(node: ProcessNode, words: readonly string[]): ChildProcess {
    return spawnNode(node.package, words, withoutPreloads(process.env));
  }

  /** Sends a signal without waiting for its effect. */
  signal(node: ProcessNode, signal: NodeJS.Signals): void {
    node.child?.kill(signal);
  }

  /** Kills the nodes and waits until their processes have exited. */
  async kill(...nodes: ProcessNode[]): Promise<void> {
    for (const node of nodes) this.signal(node, 'SIGKILL');
    await Promise.all(nodes.map((node) => node.exited));
  }

  /** The number of nodes that a leader needs. */
  get majority(): number {
    return Math.floor(this.nodes.length / 2) + 1;
  }

  /** Asks the running nodes in `among` once. Returns the leader, if `needed` of them name it, itself included. */
  async leader(among = this.nodes, needed = this.majority): Promise<ProcessNode | undefined> {
    const running = among.filter((node) => node.child !== undefined);
    const views = await Promise.all(running.map((node) => this.status(node).catch(() => undefined)));
    return running.find(
      ({ name }, at) => views[at]?.leader === name && views.filter((view) => view?.leader === name).length >= needed,
    );
  }

  /** Returns the end of every node's log, for an error message. */
  logs(): string {
    return this.nodes.map(({ name, log }) => `--- ${name}\n${log.slice(-2_000)}`).join('\n');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#launcher.close();
  }

  #configFile(node: ProcessNode): string {
    return join(this.#folder, `${node.name}.json`);
  }
}
