/** Runs `fencepost dev` or `npm start` as a child process, and writes node configurations for them. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { configText, placeNodes } from '../../../src/testing/processes/config.js';
import { Child, type ChildOptions, type Result } from './child.js';

/** A stall is a real problem that a busy test machine can cause at any time, so a node is right to report it. */
const STALL = /the process did not run for longer|a write to the disk has taken more than/;

/** An info line may quote a socket error as its reason. */
const INFO = /^n\d+ {2}info /;

/** The lines in which npm, Node or a Fencepost node reports a problem, except stalls of the machine. */
export function warningsIn(output: string): string[] {
  return output
    .split('\n')
    .filter((line) => /warn|error|deprecat/i.test(line) && !INFO.test(line) && !STALL.test(line));
}

/** Writes `node1.json` and so on into `configDir`, for a cluster on free ports with its data under `dataDir`. */
export async function writeNodeConfigs(configDir: string, dataDir: string, count: number): Promise<void> {
  const places = await placeNodes(dataDir, count);
  mkdirSync(configDir, { recursive: true });
  for (const [index, place] of places.entries())
    writeFileSync(join(configDir, `node${index + 1}.json`), configText(place, places, { cluster: 'dev' }));
}

/** A running local cluster, as a user at a terminal sees it. Use with `await using`. */
export class DevCluster extends Child {
  constructor(command: string, args: readonly string[], options: ChildOptions = {}) {
    // A process group of its own lets a signal reach npm and its children together, as Ctrl-C does.
    super(command, args, { ...options, detached: true });
  }

  /** Waits until the cluster is ready, and returns the endpoints that it printed. */
  async endpoints(): Promise<string> {
    const ready = /^clients {2,}(\S+)\n[^]*Try in another terminal/m;
    // `npm start` may install and build first, so only the test's own timeout applies.
    const [, endpoints = ''] = await this.untilOutput(ready, { limitMs: Infinity });
    return endpoints;
  }

  /** Signals the process group and waits until all output has arrived. */
  end(signal: NodeJS.Signals): Promise<Result> {
    this.signalGroup(signal);
    return this.result();
  }

  override async [Symbol.asyncDispose](): Promise<void> {
    await this.end('SIGTERM');
  }
}
