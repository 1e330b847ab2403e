/** The manifest: one S3 object per domain that contains the fence and the keys of the data objects. */
import { leasedDomainProblem } from '../../base/domain.js';
import { serializable } from '../../base/json.js';
import { type Fence, isToken } from '../core/fence.js';

/** The only object of a domain that is ever overwritten. */
export interface Manifest {
  readonly fence: Fence;
  /**
   * Random ids of the last {@link KEPT_WRITES} writes, newest first. A writer whose response was lost looks for its id
   * here.
   */
  readonly writes: readonly string[];
  /** Maps the user's name for each object to its S3 key. */
  readonly objects: ReadonlyMap<string, string>;
}

/** Number of write ids in a manifest. After this many later writes, the result of a lost response is unknown. */
export const KEPT_WRITES = 16;

const FORMAT = 1;
/** A token and a random UUID. */
const DATA_KEY = /^([1-9]\d*)\/[\da-f]{8}-[\da-f]{4}-4[\da-f]{3}-[89ab][\da-f]{3}-[\da-f]{12}$/;

/** Serialises a manifest. The write ids make every version unique, so an ETag never recurs (no ABA problem). */
export function encodeManifest(domain: string, { fence, writes, objects }: Manifest): Uint8Array {
  const { token, issuer, incarnation } = fence;
  const text = { format: FORMAT, domain, token: token.toString(), issuer, incarnation, writes, objects: [...objects] };
  return new TextEncoder().encode(`${JSON.stringify(text, null, 1)}\n`);
}

/** Parses a manifest. Throws an error that lists every problem if it is invalid or belongs to another domain. */
export function decodeManifest(domain: string, key: string, bytes: Uint8Array): Manifest {
  const invalidManifest = (problems: readonly string[]): Error =>
    new Error(
      `the object ${key} is not a valid manifest of ${domain}: ${problems.join('; ')}. Nothing was changed. Restore ` +
        'its last good version. Every holder must then acquire a new lease before it writes again',
    );
  let read: unknown;
  try {
    read = JSON.parse(new TextDecoder('utf-8', { fatal: true }).decode(bytes));
  } catch {
    throw invalidManifest(['it is not JSON']);
  }
  if (typeof read !== 'object' || read === null) throw invalidManifest(['it is not a JSON object']);
  const fields = read as Readonly<Record<string, unknown>>;
  const { format, token, issuer, incarnation, writes, objects } = fields;
  if (format !== FORMAT)
    throw invalidManifest([`its format is ${JSON.stringify(format)}, and this guard supports only ${FORMAT}`]);

  const problems: string[] = [];
  if (fields['domain'] !== domain) problems.push(`its domain is ${JSON.stringify(fields['domain'])}`);
  if (!isToken(token)) problems.push('its token is not a decimal string from 1 to 2^63 - 1');
  if (!isString(issuer) || issuer === '') problems.push('it has no issuer');
  if (!isString(incarnation)) problems.push('it has no incarnation');
  if (!isList(writes, isString) || writes.length === 0) problems.push('it has no list of writes');
  if (!isList(objects, isEntry)) problems.push('it has no list of objects');
  else if (new Map(objects).size < objects.length) problems.push('it names an object twice');
  if (problems.length > 0) throw invalidManifest(problems);
  return {
    fence: serializable({
      token: BigInt(token as string),
      issuer: issuer as string,
      incarnation: incarnation as string,
    }),
    writes: writes as readonly string[],
    objects: new Map(objects as readonly [string, string][]),
  };
}

/**
 * Returns the key prefix of a domain. Slashes become exclamation marks, which no domain contains. Otherwise a proxy or
 * client could resolve a `..` segment to another folder. Throws a TypeError for an invalid domain.
 */
export function folderOf(prefix: string, domain: string): string {
  const problem = leasedDomainProblem(domain);
  if (problem !== undefined) throw new TypeError(`domain ${problem}`);
  return `${prefix}${domain.replaceAll('/', '!')}.fence/`;
}

/** Returns the token in the key of a data object of `folder`, or undefined if the guard creates no such key there. */
export function tokenOfKey(folder: string, key: string): bigint | undefined {
  const token = key.startsWith(folder) ? DATA_KEY.exec(key.slice(folder.length))?.[1] : undefined;
  return token === undefined ? undefined : BigInt(token);
}

function isString(value: unknown): value is string {
  return typeof value === 'string';
}

function isList<T>(value: unknown, isOne: (each: unknown) => each is T): value is readonly T[] {
  return Array.isArray(value) && value.every(isOne);
}

function isEntry(value: unknown): value is readonly [string, string] {
  return isList(value, isString) && value.length === 2;
}
