import { openFailure } from '../../guard/admin/open-failure.js';
import type { FenceStore, ResourceKind, OpenOptions } from '../../guard/admin/store.js';
import { mysql } from '../../guard/mysql/admin/store.js';
import { postgres } from '../../guard/postgres/admin/store.js';
import { redis } from '../../guard/redis/admin/store.js';
import { sqlite } from '../../guard/sqlite/admin.js';
import type { Input } from '../input.js';

/** To support another kind of resource, implement `ResourceKind` and add it here. */
const KINDS: readonly ResourceKind[] = [postgres, sqlite, redis, mysql];

/** The address formats, for `--help` and usage errors. */
export const ADDRESS_FORMS = KINDS.map(({ addressFormat }) => addressFormat).join(', ');

/** A resource from the command line that has not been opened yet. */
export interface Resource {
  readonly kind: ResourceKind;
  readonly address: string;
}

/** Reads `--at`. Errors never quote the address, because it may contain a password. */
export function readResource(input: Input): Resource | undefined {
  const address = input.text('at');
  if (address === undefined) {
    if (!input.has('at')) input.addProblem(`--at is missing: give the address of the resource, as ${ADDRESS_FORMS}`);
    return undefined;
  }
  const scheme = /^([a-z][a-z0-9+.-]*):/.exec(address)?.[1];
  const kind = KINDS.find(({ schemes }) => schemes.some((each) => each === scheme));
  if (kind !== undefined) {
    const problem = kind.addressError(address);
    if (problem !== undefined) input.addProblem(`--at ${problem}`);
    return { kind, address };
  }
  const what = scheme === undefined ? 'an address without a scheme' : `the scheme ${scheme}`;
  input.addProblem(`--at must be one of ${ADDRESS_FORMS}, not ${what}`);
  return undefined;
}

/** Calls `use` with the opened resource, and always closes the resource. */
export async function withResource<T>(
  { kind, address }: Resource,
  options: OpenOptions,
  use: (store: FenceStore) => Promise<T>,
): Promise<T> {
  const store = await kind.open(address, options).catch((error: unknown) => {
    throw openFailure(address, error);
  });
  try {
    return await use(store);
  } finally {
    await store.close();
  }
}
