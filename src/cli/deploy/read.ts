/** Parses the arguments that several tasks share. */
import { prefixProblem } from '../../base/domain.js';
import { MAX_TTL_MS } from '../../base/limits.js';
import type { Input } from '../arguments/input.js';
import { MAX_KEPT } from '../backup/series.js';
import { isHost } from '../cert/names.js';
import type { Request } from './request.js';

const MINUTE_MS = 60_000;

/** Parses `NAME=PREFIX,…`. */
export function readClient(input: Input, text: string): { name: string; prefixes: string[] } {
  const [, name = text, list = ''] = /^(.*?)=(.*)$/.exec(text) ?? [];
  const prefixes = list.split(',').map((prefix) => prefix.trim());
  // An unset shell variable must not grant the empty prefix, which covers every domain.
  if (prefixes.includes(''))
    input.addProblem(`a client must be NAME=PREFIX,…, such as billing=billing/, not ${JSON.stringify(text)}`);
  for (const prefix of prefixes) {
    const problem = prefixProblem(prefix);
    if (problem !== undefined) input.addProblem(`the client ${name}: the prefix ${JSON.stringify(prefix)} ${problem}`);
  }
  return { name, prefixes };
}

/** Parses the values of a flag that gives some nodes one host each. */
export function readHostOfEach(input: Input, flag: string): Record<string, string> {
  const pairs = input.texts(flag).flatMap((text) => {
    const [, name, host = ''] = /^(.+?)=(.*)$/.exec(text) ?? [];
    if (name !== undefined && isDialable(host)) return [[name, host] as const];
    input.addProblem(
      `--${flag} must be ID=HOST, with a name or an IP address and no port, not ${JSON.stringify(text)}`,
    );
    return [];
  });
  return Object.fromEntries(pairs);
}

/** ssh would take a leading dash for a flag. */
export function isDialable(host: string): boolean {
  return isHost(host) && !/^[*-]/.test(host);
}

/** Parses the flags of a schedule, which have these names. */
export function readSchedule(input: Input, everyFlag: string, keepFlag: string): Omit<Request['backup'] & {}, 'host'> {
  return {
    everyMs: input.integer(everyFlag, MINUTE_MS, 7 * 24 * 60 * MINUTE_MS),
    keep: input.integer(keepFlag, 1, MAX_KEPT),
  };
}

/** Parses the grant freeze and the token floor of a rebuild. */
export function readRebuildTerms(
  input: Input,
  lowestFreezeMs: number,
): { freezeMs: number; floor: number | undefined } {
  // A backup knows only the TTLs of its own moment, so only the operator can choose a safe freeze.
  if (!input.has('grant-freeze-ms'))
    input.addProblem(
      '--grant-freeze is missing: give the longest TTL plus cool-down of any client, plus 2 %, such as 62s',
    );
  // An unset shell variable must not silently remove the floor.
  if (input.value('floor') === '') input.addProblem('--floor needs a value');
  return {
    freezeMs: input.integer('grant-freeze-ms', lowestFreezeMs, MAX_TTL_MS) ?? 0,
    floor: input.revision('floor'),
  };
}

/** Parses `--ssh-user`. */
export function readSshUser(input: Input): string | undefined {
  const user = input.text('ssh-user');
  if (user !== undefined && !/^\w[\w.@-]*$/.test(user))
    input.addProblem(`--ssh-user must be a user's name of letters, digits and ._@-, not ${JSON.stringify(user)}`);
  return user;
}
