/**
 * Runs MinIO for tests, from the folder in `FENCEPOST_MINIO_BIN` (conda-forge's `minio-server`). Each server has its
 * own folder and a free port on 127.0.0.1.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { until } from '../process/harness/cluster.js';
import { freePort } from '../support/ports.js';

const BIN = process.env['FENCEPOST_MINIO_BIN'];

/** What this machine lacks to run MinIO, if anything. */
export const MINIO_MISSING =
  BIN !== undefined && existsSync(join(BIN, 'minio')) ? undefined : 'FENCEPOST_MINIO_BIN, the folder of minio';

/** The credentials of every server's root user. */
export const MINIO_CREDENTIALS = { accessKeyId: 'fencepost', secretAccessKey: 'fencepost-test' };

/** A running server without buckets. Use with `await using`. */
export class MinioServer implements AsyncDisposable {
  readonly url: string;
  readonly #child: ChildProcess;
  readonly #home: string;

  private constructor(child: ChildProcess, home: string, url: string) {
    this.#child = child;
    this.#home = home;
    this.url = url;
  }

  static async start(): Promise<MinioServer> {
    if (MINIO_MISSING !== undefined) throw new Error(`MinIO is missing: ${MINIO_MISSING}`);
    const [home, port] = await Promise.all([mkdtemp(join(tmpdir(), 'fencepost-minio-')), freePort()]);
    const minio = [join(BIN ?? '', 'minio'), 'server', '--quiet', '--address', `127.0.0.1:${port}`, join(home, 'data')];
    // On Linux the server is killed when this process exits for any reason.
    const [program = '', ...args] =
      process.platform === 'linux' ? ['setpriv', '--pdeathsig', 'KILL', '--', ...minio] : minio;
    const env = {
      PATH: process.env['PATH'],
      HOME: home,
      MINIO_ROOT_USER: MINIO_CREDENTIALS.accessKeyId,
      MINIO_ROOT_PASSWORD: MINIO_CREDENTIALS.secretAccessKey,
      // The server must contact no other host. Its web console would listen on every interface.
      MINIO_UPDATE: 'off',
      MINIO_CALLHOME_ENABLE: 'off',
      MINIO_BROWSER: 'off',
      // This setting makes the server reserve less memory.
      MINIO_CI_CD: 'on',
    };
    const child = spawn(program, args, { env, stdio: ['ignore', 'pipe', 'pipe'] });
    let log = '';
    for (const stream of [child.stdout, child.stderr])
      stream.setEncoding('utf8').on('data', (text: string) => (log += text));
    const server = new MinioServer(child, home, `http://127.0.0.1:${port}`);
    try {
      const serves = async (): Promise<boolean> => {
        if (child.exitCode !== null) throw new Error(`MinIO exited: ${log}`);
        return fetch(`${server.url}/minio/health/cluster`).then(
          ({ ok }) => ok,
          () => false,
        );
      };
      await until('MinIO to serve', serves, undefined, () => log);
      return server;
    } catch (error) {
      await server[Symbol.asyncDispose]();
      throw error;
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const gone = new Promise((done) => this.#child.once('exit', done));
    if (this.#child.exitCode === null && this.#child.signalCode === null && this.#child.kill('SIGKILL')) await gone;
    await rm(this.#home, { recursive: true, force: true });
  }
}
