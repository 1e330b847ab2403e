import { errorMessage } from '../../base/error-message.js';
import { openFailure } from '../admin/open-failure.js';
import type { FenceStore, OpenOptions, ResourceKind } from '../admin/store.js';
import { mysql } from '../admin/mysql/store.js';
import { postgres } from '../admin/postgres/store.js';
import { redis } from '../admin/redis/store.js';
import { sqlite } from '../admin/sqlite/store.js';
import { withoutDriverName } from '../arguments/database-address.js';
import type { Input } from '../arguments/input.js';
import type { Io } from '../io.js';

/** To support another kind of resource, implement `ResourceKind` and add it here. */
const KINDS: readonly ResourceKind[] = [postgres, sqlite, redis, mysql];

/** The address formats, for `--help` and usage errors. */
export const ADDRESS_FORMS = formsOf(KINDS);

/** A resource from the command line that has not been opened yet. */
export interface Resource {
  readonly kind: ResourceKind;
  readonly address: string;
  /** The flag or variable that gave the address, for error messages. */
  readonly source: string;
}

/** Reads `--at`, or else `DATABASE_URL`. Errors never quote the address, because it may contain a password. */
export function readResource(input: Input, environment: Io['environment'], kinds = KINDS): Resource | undefined {
  if (input.has('at')) {
    const address = input.text('at');
    return address === undefined ? undefined : parseResource(input, address, '--at', kinds);
  }
  const address = environment['DATABASE_URL'] ?? '';
  if (address !== '') return parseResource(input, address, 'DATABASE_URL', kinds);
  input.addProblem(`--at is missing: give the address of the resource, as ${formsOf(kinds)}, or set DATABASE_URL`);
  return undefined;
}

/** Reads the kind of resource for `--print`, which needs only a scheme. Without any address, the kind is PostgreSQL. */
export function readKind(input: Input, environment: Io['environment']): ResourceKind | undefined {
  const address = input.has('at') ? input.value('at') : (environment['DATABASE_URL'] ?? '');
  if (!input.has('at') && address === '') return postgres;
  const scheme = typeof address === 'string' ? address.replace(/:(?:\/\/)?$/, '') : undefined;
  return kindOf(scheme) ?? readResource(input, environment)?.kind;
}

/** Reads `--grant`. */
export function readGrantee(input: Input, kind: ResourceKind | undefined): string | undefined {
  const role = input.text('grant');
  if (role === undefined || kind === undefined) return undefined;
  try {
    if (kind.grant === undefined) input.addProblem('--grant applies only to PostgreSQL, MySQL and MariaDB');
    else kind.grant(role);
  } catch (error) {
    input.addProblem(`--grant ${errorMessage(error)}`);
  }
  return role;
}

function formsOf(kinds: readonly ResourceKind[]): string {
  return kinds.map(({ addressFormat }) => addressFormat).join(', ');
}

function kindOf(scheme: string | undefined): ResourceKind | undefined {
  return KINDS.find(({ schemes }) => schemes.some((each) => each === scheme));
}

function parseResource(
  input: Input,
  given: string,
  source: string,
  kinds: readonly ResourceKind[],
): Resource | undefined {
  const address = withoutDriverName(given);
  const scheme = /^([a-z][a-z0-9+.-]*):/.exec(address)?.[1];
  const kind = kindOf(scheme);
  if (kind !== undefined && kinds.includes(kind)) {
    const problem = kind.addressError(address);
    if (problem !== undefined) input.addProblem(`${source} ${problem}`);
    return { kind, address, source };
  }
  const what = scheme === undefined ? 'an address without a scheme' : `the scheme ${scheme}`;
  input.addProblem(`${source} must be one of ${formsOf(kinds)}, not ${what}`);
  return undefined;
}

/** Calls `use` with the opened resource, and always closes the resource. */
export async function withResource<T>(
  { kind, address, source }: Resource,
  options: OpenOptions,
  use: (store: FenceStore) => Promise<T>,
): Promise<T> {
  const store = await kind.open(address, options).catch((error: unknown) => {
    throw openFailure(address, source, error);
  });
  try {
    return await use(store);
  } finally {
    await store.close();
  }
}
