/** Runs one member of Debian's etcd (`apt-get install etcd-server`). */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePort } from '../support/ports.js';
import { until } from '../support/until.js';

/** The name for test titles, and whether the program is installed. */
export const ETCD =
  spawnSync('etcd', ['--version']).status === 0
    ? { name: 'etcd', isHere: true }
    : { name: 'etcd (missing: apt-get install etcd-server)', isHere: false };

/** A running server. Use with `await using`. */
export class EtcdServer implements AsyncDisposable {
  /** The base URL of the HTTP gateway. */
  readonly url: string;
  readonly #child: ChildProcess;
  readonly #home: string;

  private constructor(child: ChildProcess, home: string, url: string) {
    this.#child = child;
    this.#home = home;
    this.url = url;
  }

  static async start(): Promise<EtcdServer> {
    const home = await mkdtemp(join(tmpdir(), 'fencepost-etcd-'));
    const [url, peer] = [`http://127.0.0.1:${await freePort()}`, `http://127.0.0.1:${await freePort()}`];
    const flags = [
      `--data-dir=${home}`,
      `--listen-client-urls=${url}`,
      `--advertise-client-urls=${url}`,
      `--listen-peer-urls=${peer}`,
      `--initial-advertise-peer-urls=${peer}`,
      `--initial-cluster=default=${peer}`,
    ];
    const child = spawn('setpriv', ['--pdeathsig', 'KILL', '--', 'etcd', ...flags], { stdio: 'ignore' });
    const healthy = () =>
      fetch(`${url}/health`).then(
        ({ ok }) => ok,
        () => false,
      );
    await until('etcd to start', healthy, { limitMs: 60_000, everyMs: 100 });
    return new EtcdServer(child, home, url);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#child.exitCode === null && this.#child.kill('SIGKILL')) await once(this.#child, 'exit');
    await rm(this.#home, { recursive: true, force: true });
  }
}
