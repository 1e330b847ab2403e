/** The user's configuration of ssh. It says how to reach a host, but must not change what a session does. */
import { text } from 'node:stream/consumers';
import type { Io } from '../../io.js';
import { startProgram } from './program.js';

/** The settings that apply to one host, by their names in lower case. */
export type SshSettings = ReadonlyMap<string, string>;

/** At another log level, ssh hides the reason of a failure, or buries it. */
const OVERRIDES = ['LogLevel=INFO', 'RemoteCommand=none', 'ClearAllForwardings=yes', 'PermitLocalCommand=no'];
/** OpenSSH before 8.7 rejects these names. */
const NEWER_OVERRIDES = { sessiontype: 'default', stdinnull: 'no', forkafterauthentication: 'no' };

/** `destination` are the arguments that name the user and the host. If ssh fails, the login reports the same error. */
export async function readSettings(io: Io, destination: readonly string[]): Promise<SshSettings> {
  const { child, output } = startProgram('ssh', ['-G', ...destination], io.folder, io.environment);
  child.stdin.end();
  const lines = (await text(output)).matchAll(/^(\w+) (.*)$/gm);
  return new Map(lines.map(([, name = '', value = '']) => [name, value] as const));
}

/** Returns the settings that make ssh run just the given command, with its input and its errors. */
export function overridesOf(settings: SshSettings): string[] {
  const known = Object.entries(NEWER_OVERRIDES).filter(([name]) => settings.has(name));
  return [...OVERRIDES, ...known.map(([name, value]) => `${name}=${value}`)];
}

/** Returns arguments of ssh. Of two values for one setting, the first counts. */
export function asOptions(settings: readonly string[]): string[] {
  return settings.flatMap((setting) => ['-o', setting]);
}
