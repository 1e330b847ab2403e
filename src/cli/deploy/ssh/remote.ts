/** Runs scripts as root on the hosts. The system's ssh brings the user's keys, known hosts and jump hosts. */
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { Readable } from 'node:stream';
import { shellWord } from '../../../base/shell-word.js';
import type { Io } from '../../io.js';
import { isDown, SILENCE_S } from './down.js';
import { type Outcome, type Running, startProgram } from './program.js';
import { asOptions, overridesOf, readSettings, type SshSettings } from './settings.js';

/** A terminal would corrupt the files that pass through. The time limits keep a dead host from hanging the task. */
const OPTIONS = [
  '-T',
  '-o',
  `ConnectTimeout=${SILENCE_S}`,
  '-o',
  'ServerAliveInterval=5',
  '-o',
  'ServerAliveCountMax=4',
];
/** Runs its argument as root. Without `-n`, sudo would take the files on standard input for a password. */
const AS_ROOT = 'if [ "$(id -u)" = 0 ]; then exec sh -c "$1"; else exec sudo -n sh -c "$1"; fi';

/** The standard input of a script, and the receivers of its lines. */
interface Streams {
  readonly input?: string;
  readonly onOutput?: (line: string) => void;
  readonly onError?: (line: string) => void;
}

/** Logs in to each host once, because a firewall may limit the rate of logins. Call {@link close} at the end of a task. */
export class Remote {
  readonly #io: Io;
  /** The arguments that name the user. */
  readonly #login: readonly string[];
  /** Holds the sockets through which later calls of ssh share the first one's connection. Their paths must be short. */
  readonly #sockets = makeSocketFolder();
  readonly #logins = new Map<string, { readonly socket: string; readonly session: Running }>();
  readonly #settings = new Map<string, SshSettings>();
  #loginCount = 0;

  constructor(io: Io, user: string | undefined) {
    this.#io = io;
    this.#login = user === undefined ? [] : ['-l', user];
  }

  /** Opens the connection to `host`, unless it is open. Resolves with the outcome of a failed attempt. */
  async logIn(host: string): Promise<Outcome | undefined> {
    if (!this.#settings.has(host)) this.#settings.set(host, await readSettings(this.#io, [...this.#login, '--', host]));
    if (this.#sockets === undefined || this.#logins.has(host) || (await this.#hasUsersConnection(host)))
      return undefined;
    const socket = join(this.#sockets, `${this.#loginCount++}`);
    // The session ends with its input, and thus with this process. ControlPersist would hide the errors of a jump host.
    const session = this.#ssh(host, 'echo; cat >/dev/null', [
      'ControlMaster=yes',
      'ControlPersist=no',
      `ControlPath=${socket}`,
    ]);
    this.#logins.set(host, { socket, session });
    const ended = session.outcome.then((outcome) => {
      this.#logins.delete(host);
      // A forced command in authorized_keys may succeed without running the script.
      return outcome.code === 0 ? { code: 1, errors: 'the login runs no commands' } : outcome;
    });
    return await Promise.race([once(session.output, 'data').then(() => undefined), ended]);
  }

  /** Starts a script of one line in root's home directory. Without an open connection, ssh makes a new one. */
  start(host: string, script: string): Running {
    const socket = this.#logins.get(host)?.socket;
    return this.#ssh(host, script, socket === undefined ? [] : ['ControlMaster=no', `ControlPath=${socket}`]);
  }

  /** Runs a script, and resolves when all its output has been passed on. */
  async run(
    host: string,
    script: string,
    { input = '', onOutput = () => undefined, onError }: Streams = {},
  ): Promise<Outcome> {
    const failure = await this.logIn(host);
    if (failure !== undefined) {
      onError?.(failure.errors);
      return failure;
    }
    const { child, output, outcome } = this.start(host, script);
    child.stdin.end(input);
    const lines = createInterface({ input: output }).on('line', onOutput);
    if (onError !== undefined) createInterface({ input: child.stderr }).on('line', onError);
    await once(lines, 'close');
    return await outcome;
  }

  /** Whether the host is down, given the outcome of a failed {@link run}. */
  async isDown(host: string, failure: Outcome): Promise<boolean> {
    return await isDown(this.#io, this.#settingsOf(host), failure);
  }

  /** Ends all connections. */
  close(): void {
    for (const { session } of this.#logins.values()) {
      session.child.stdin.end();
      session.child.kill();
    }
    if (this.#sockets !== undefined) rmSync(this.#sockets, { recursive: true, force: true });
  }

  /** The user may have opened a shared connection beforehand, because a login needs a second factor. */
  async #hasUsersConnection(host: string): Promise<boolean> {
    const args = ['-O', 'check', ...this.#login, '--', host];
    const { child, output, outcome } = startProgram('ssh', args, this.#io.folder, this.#io.environment);
    child.stdin.end();
    output.resume();
    return (await outcome).code === 0;
  }

  #settingsOf(host: string): SshSettings {
    return this.#settings.get(host) ?? new Map();
  }

  #ssh(host: string, script: string, settings: readonly string[]): Running {
    const overrides = overridesOf(this.#settingsOf(host));
    const options = [...OPTIONS, ...asOptions([...settings, ...overrides]), ...this.#login];
    const marker = `fencepost-${randomUUID()}`;
    const marked = `printf ${marker}; (cd ~root && { ${script}; }); code=$?; printf ${marker}; exit $code`;
    // ssh joins its arguments, and the user's shell on the host splits them again.
    const command = ['sh', '-c', AS_ROOT, 'sh', marked].map(shellWord).join(' ');
    const running = startProgram('ssh', [...options, '--', host, command], this.#io.folder, this.#io.environment);
    return {
      ...running,
      output: Readable.from(betweenMarkers(running.output, Buffer.from(marker)), { objectMode: false }),
    };
  }
}

/** Returns undefined if /tmp is not writable, as in some containers. Each script then logs in by itself. */
function makeSocketFolder(): string | undefined {
  try {
    return mkdtempSync('/tmp/fencepost-ssh-');
  } catch {
    return undefined;
  }
}

/** Yields the bytes between the first two markers. A shell's start-up files may print before and after them. */
async function* betweenMarkers(source: AsyncIterable<Buffer>, marker: Buffer): AsyncGenerator<Buffer> {
  let markers = 0;
  let rest = Buffer.alloc(0);
  for await (const chunk of source) {
    rest = Buffer.concat([rest, chunk]);
    for (let at = rest.indexOf(marker); at >= 0; at = rest.indexOf(marker)) {
      if (markers === 1 && at > 0) yield rest.subarray(0, at);
      markers++;
      rest = rest.subarray(at + marker.length);
    }
    // The end may be the beginning of a marker, which has no line break.
    const certain = Math.max(rest.length - marker.length, rest.lastIndexOf('\n') + 1);
    if (markers === 1 && certain > 0) yield rest.subarray(0, certain);
    rest = rest.subarray(certain);
  }
}
