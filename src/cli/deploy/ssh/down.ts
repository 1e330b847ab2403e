/**
 * Decides whether a host is down. A rebuild skips such a host, so a wrong yes can leave two clusters. Only the last leg of the
 * path gives evidence: an unknown name, a missing network on this machine and a dead jump host say nothing about the host, and
 * a refused connection shows that it is up.
 */
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Io } from '../../io.js';
import { NO_CONNECTION, type Outcome, startProgram } from './program.js';
import { asOptions, overridesOf, type SshSettings } from './settings.js';

/** A host that sends nothing for this long is down. A hung host counts too, although its kernel accepts the connection. */
export const SILENCE_S = 10;

/** ssh has one exit code for all its failures, so only its text tells. */
const NO_RESPONSE = '(No route to host|Host is down|(Connection|Operation) timed out)';
const DIRECT_FAILURE = new RegExp(
  `ssh: connect to host \\S+ port \\d+: ${NO_RESPONSE}|timed out during banner exchange`,
);
const FORWARDING_FAILURE = new RegExp(`open failed: connect failed: ${NO_RESPONSE}`);

const LOGGED_IN = 'fencepost-logged-in';
const PROBE_SETTINGS = [
  `ConnectTimeout=${SILENCE_S}`,
  // ssh runs this command on this machine once it has logged in, but not if it shares another connection.
  'PermitLocalCommand=yes',
  `LocalCommand=echo ${LOGGED_IN}`,
  'ControlPath=none',
  // A jump host that falls silent must end the probe before its silence counts against the host.
  'ServerAliveInterval=2',
  'ServerAliveCountMax=2',
];

/** `settings` are those of the host, and `failure` is the outcome of a login there. */
export async function isDown(io: Io, settings: SshSettings, failure: Outcome): Promise<boolean> {
  if (failure.code !== NO_CONNECTION) return false;
  // Nothing tells which leg of a proxy command has failed.
  if (settings.has('proxycommand')) return false;
  const jumpHosts = settings.get('proxyjump');
  if (jumpHosts === undefined) return DIRECT_FAILURE.test(failure.errors);
  return await isDownFromJumpHost(io, jumpHosts, settings);
}

/** The errors of a login are the same whichever leg has failed, so this logs in to the last jump host, and connects from there. */
async function isDownFromJumpHost(io: Io, jumpHosts: string, settings: SshSettings): Promise<boolean> {
  const target = `[${settings.get('hostname') ?? ''}]:${settings.get('port') ?? ''}`;
  const options = asOptions([...PROBE_SETTINGS, ...overridesOf(settings)]);
  const args = ['-W', target, ...options, ...destinationOf(jumpHosts)];
  const { child, output, outcome } = startProgram('ssh', args, io.folder, io.environment);
  const lines = createInterface({ input: output })[Symbol.asyncIterator]();
  const finished = new AbortController();
  try {
    if ((await lines.next()).value !== LOGGED_IN) return false;
    const hasGreeted = async (): Promise<boolean> => (await lines.next()).done !== true;
    const byResponse = async (): Promise<boolean> =>
      !(await hasGreeted()) && FORWARDING_FAILURE.test((await outcome).errors);
    return await Promise.race([byResponse(), sleep(SILENCE_S * 1_000, true, { signal: finished.signal })]);
  } finally {
    finished.abort();
    child.kill();
  }
}

/** Returns the arguments that log in to the last of `jumpHosts`, each of which is `[USER@]HOST[:PORT]`. */
function destinationOf(jumpHosts: string): string[] {
  const earlier = jumpHosts.split(',');
  const last = earlier.pop() ?? '';
  const [, user, host = '', port] = /^(?:(.*)@)?(\[.*\]|[^:]*)(?::(\d+))?$/.exec(last) ?? [];
  return [
    ...(earlier.length === 0 ? [] : ['-J', earlier.join()]),
    ...(user === undefined ? [] : ['-l', user]),
    ...(port === undefined ? [] : ['-p', port]),
    '--',
    host.replace(/^\[(.*)\]$/, '$1'),
  ];
}
