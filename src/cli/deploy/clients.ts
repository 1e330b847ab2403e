/** Plans the part of a request that creates, rotates and revokes credentials. */
import { newBearerToken } from '../../server/credentials/access/new-token.js';
import { ADMIN, BACKUP, type Client, type Deployment, isOperator, type Schedule } from './deployment.js';
import { findKnown } from './known.js';
import { isDialable } from './read.js';
import type { Problems, Request } from './request.js';

const MINUTE_MS = 60_000;
export const DEFAULT_SCHEDULE = { everyMs: 60 * MINUTE_MS, keep: 48 };

/** What one run does to the clients. */
export interface ClientChanges {
  readonly all: Client[];
  /** The names of the clients and operators that the request lists. */
  readonly given: readonly string[];
  readonly added: readonly Client[];
  readonly revoked: readonly Client[];
  /** The new tokens of added and rotated clients, by name. */
  readonly tokens: ReadonlyMap<string, ReturnType<typeof newBearerToken>>;
  /** The only hash that each client keeps whose old tokens are dropped, by name. */
  readonly kept: ReadonlyMap<string, string>;
  readonly backup: Schedule | undefined;
}

export function planClients(request: Request, problems: Problems, before: Deployment | undefined): ClientChanges {
  const known = before?.clients ?? [];
  const wanted: Client[] = [
    ...(request.clients ?? []),
    ...(request.operators ?? []).map((name): Client => ({ name, prefixes: [], role: 'operator' })),
    ...(request.backup?.host === undefined ? [] : [{ name: BACKUP, prefixes: [], role: 'backup' as const }]),
  ];
  const given = wanted.map(({ name }) => name);
  const added: Client[] = before === undefined ? [{ name: ADMIN, prefixes: [] }] : [];
  for (const client of wanted.filter(({ name }) => name !== ADMIN)) {
    const earlier = known.find(({ name }) => name === client.name);
    if (earlier === undefined) added.push(client);
    else if (rolesOf(earlier) !== rolesOf(client))
      problems.addProblem(
        `the client ${client.name} was created for ${rolesOf(earlier)}: to change its roles, edit access.yaml in each node's folder`,
      );
  }
  const revoked = findKnown(problems, known, request.revoked, { what: 'the name to revoke', deletes: true });
  for (const { name } of revoked)
    if (given.includes(name))
      problems.addProblem(`${name} is both revoked and added: for a new bearer token, run deploy rotate-token ${name}`);
  const staying = known.filter((client) => !revoked.includes(client));
  if (revoked.some(isOperator) && ![...staying, ...added].some(isOperator))
    problems.addProblem('no operator would be left: run deploy add-operator first, or deploy rotate-token instead');

  const tokens = new Map(
    [...added, ...findKnown(problems, staying, request.rotated, { what: 'the name' })].map(({ name }) => [
      name,
      newBearerToken(),
    ]),
  );
  const rotated = staying.map((client) => ({
    ...client,
    rotatedTo: tokens.get(client.name)?.hash ?? client.rotatedTo,
  }));
  const kept = new Map<string, string>();
  for (const client of findKnown(problems, rotated, request.droppedTokens, { what: 'the name' })) {
    if (client.rotatedTo === undefined)
      problems.addProblem(
        `${client.name} has no old token: to replace its bearer token at once, run deploy rotate-token ${client.name} --leaked`,
      );
    else kept.set(client.name, client.rotatedTo);
    client.rotatedTo = undefined;
  }
  const revokesBackup = revoked.some(({ role }) => role === 'backup');
  const backup = scheduleOf(request, problems, revokesBackup ? undefined : before?.backup);
  return { all: [...rotated, ...added], given, added, revoked, tokens, kept, backup };
}

function rolesOf({ role, prefixes }: Client): string {
  return role === undefined ? prefixes.toSorted().join() : `the ${role} role`;
}

function scheduleOf({ backup = {} }: Request, problems: Problems, before: Schedule | undefined): Schedule | undefined {
  const { host = before?.host, everyMs, keep } = backup;
  if (host === undefined) {
    if (everyMs !== undefined || keep !== undefined) problems.addProblem('the host that saves the backups is missing');
    return undefined;
  }
  if (!isDialable(host))
    problems.addProblem(`the host of the backups must be a name or an IP address, not ${JSON.stringify(host)}`);
  const otherwise = before ?? DEFAULT_SCHEDULE;
  return { host, everyMs: everyMs ?? otherwise.everyMs, keep: keep ?? otherwise.keep };
}
