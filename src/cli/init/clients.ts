/** Validates the flags of `init` that create, rotate and revoke credentials. */
import { prefixProblem } from '../../base/domain.js';
import { newBearerToken } from '../../credentials/access/new-token.js';
import type { Input } from '../arguments/input.js';
import { MAX_KEPT } from '../backup/series.js';
import { CA_DIRECTORY, isHost } from '../cert/names.js';
import { ADMIN, BACKUP, type Client, type Deployment, isOperator, type Schedule } from './deployment.js';
import { readKnown } from './known.js';

const MINUTE_MS = 60_000;
export const DEFAULT_SCHEDULE = { everyMs: 60 * MINUTE_MS, keep: 48 };

/** What one run does to the clients. */
export interface ClientChanges {
  readonly all: Client[];
  /** The names in `--client` and `--operator`. */
  readonly given: readonly string[];
  readonly added: readonly Client[];
  readonly revoked: readonly Client[];
  /** The new tokens of added and rotated clients, by name. */
  readonly tokens: ReadonlyMap<string, ReturnType<typeof newBearerToken>>;
  /** The only hash that each client of `--drop-old` keeps, by name. */
  readonly kept: ReadonlyMap<string, string>;
  readonly backup: Schedule | undefined;
}

/** `addresses` are the values of `--drop-old` that concern the nodes. */
export function readClients(input: Input, before: Deployment | undefined, addresses: readonly string[]): ClientChanges {
  const known = before?.clients ?? [];
  const flags: Client[] = [
    ...input.texts('client').map((text) => readClient(input, text)),
    ...input.texts('operator').map((name): Client => ({ name, prefixes: [], role: 'operator' })),
    ...(input.has('backup') ? [{ name: BACKUP, prefixes: [], role: 'backup' as const }] : []),
  ];
  const given = flags.map(({ name }) => name);
  const added: Client[] = before === undefined ? [{ name: ADMIN, prefixes: [] }] : [];
  for (const client of flags.filter(({ name }) => name !== ADMIN)) {
    const earlier = known.find(({ name }) => name === client.name);
    if (earlier === undefined) added.push(client);
    else if (rolesOf(earlier) !== rolesOf(client))
      input.addProblem(
        `the client ${client.name} was created for ${rolesOf(earlier)}: to change its roles, edit access.yaml in each node's folder`,
      );
  }
  const revoked = readKnown(input, 'revoke', known);
  for (const { name } of revoked)
    if (given.includes(name))
      input.addProblem(`${name} is both revoked and added: for a new bearer token, give --rotate ${name}`);
  const staying = known.filter((client) => !revoked.includes(client));
  if (revoked.some(isOperator) && ![...staying, ...added].some(isOperator))
    input.addProblem('--revoke would leave no operator: add one with --operator NAME, or give --rotate instead');

  const tokens = new Map(
    [...added, ...readKnown(input, 'rotate', staying)].map(({ name }) => [name, newBearerToken()]),
  );
  const rotated = staying.map((client) => ({
    ...client,
    rotatedTo: tokens.get(client.name)?.hash ?? client.rotatedTo,
  }));
  const kept = new Map<string, string>();
  const dropping = input.texts('drop-old').filter((name) => name !== CA_DIRECTORY && !addresses.includes(name));
  for (const client of readKnown(input, 'drop-old', rotated, dropping)) {
    if (client.rotatedTo === undefined)
      input.addProblem(
        `${client.name} has no old token: to replace its bearer token at once, add --rotate ${client.name}`,
      );
    else kept.set(client.name, client.rotatedTo);
    client.rotatedTo = undefined;
  }
  const revokesBackup = revoked.some(({ role }) => role === 'backup');
  const backup = readSchedule(input, revokesBackup ? undefined : before?.backup);
  return { all: [...rotated, ...added], given, added, revoked, tokens, kept, backup };
}

function rolesOf({ role, prefixes }: Client): string {
  return role === undefined ? prefixes.toSorted().join() : `the ${role} role`;
}

function readClient(input: Input, text: string): Client {
  const [, name = text, list = ''] = /^(.*?)=(.*)$/.exec(text) ?? [];
  const prefixes = list.split(',').map((prefix) => prefix.trim());
  // An unset shell variable must not grant the empty prefix, which covers every domain.
  if (prefixes.includes(''))
    input.addProblem(`--client must be NAME=PREFIX,…, such as billing=billing/, not ${JSON.stringify(text)}`);
  for (const prefix of prefixes) {
    const problem = prefixProblem(prefix);
    if (problem !== undefined) input.addProblem(`--client ${name}: the prefix ${JSON.stringify(prefix)} ${problem}`);
  }
  return { name, prefixes };
}

function readSchedule(input: Input, before: Schedule | undefined): Schedule | undefined {
  const host = input.text('backup') ?? before?.host;
  const everyMs = input.integer('backup-every-ms', MINUTE_MS, 7 * 24 * 60 * MINUTE_MS);
  const keep = input.integer('backup-keep', 1, MAX_KEPT);
  if (host === undefined) {
    if (everyMs !== undefined || keep !== undefined)
      input.addProblem('--backup is missing: give the host that saves the backups');
    return undefined;
  }
  if (!isHost(host) || /^[*-]/.test(host))
    input.addProblem(`--backup must be the name or the IP address of a host, not ${JSON.stringify(host)}`);
  const otherwise = before ?? DEFAULT_SCHEDULE;
  return { host, everyMs: everyMs ?? otherwise.everyMs, keep: keep ?? otherwise.keep };
}
