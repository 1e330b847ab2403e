/** The subcommands that change all fences under a prefix. */
import { fullIssuer } from '../../base/issuer.js';
import { ResourceError } from '../admin/resource-error.js';
import type { FenceStore, IssuerRequest, PruneRequest } from '../admin/store.js';
import type { Input } from '../arguments/input.js';
import { EXIT, type Io } from '../io.js';
import { print } from '../output/print.js';

/** A floor is stored as the domain `floor of PREFIX`, of at most 255 bytes. */
const MAX_PREFIX_BYTES = 246;
const MAX_ISSUER_BYTES = 255;
const MAX_AGE_MS = 3_650 * 86_400_000;

export function readPrune(input: Input): PruneRequest {
  const prefix = readText(input, 'the prefix', MAX_PREFIX_BYTES);
  if (!input.has('older-than-ms') && !input.has('older-than'))
    input.addProblem('--older-than is missing: give an age that no lease under the prefix reaches, such as 30d');
  return { prefix, olderThanMs: input.integer('older-than-ms', 0, MAX_AGE_MS) ?? 0, note: input.note() };
}

export function readIssuer(input: Input): IssuerRequest {
  const prefix = readText(input, 'the prefix', MAX_PREFIX_BYTES);
  return { prefix, issuer: fullIssuer(readText(input, 'the issuer', MAX_ISSUER_BYTES)), note: input.note() };
}

function readText(input: Input, name: string, maxBytes: number): string {
  const text = input.optionalOperand() ?? '';
  if (text === '') input.addProblem(`${name} is missing`);
  else if (Buffer.byteLength(text) > maxBytes) input.addProblem(`${name} must be at most ${maxBytes} bytes long`);
  else if (text.endsWith('*')) input.addProblem(`${name} is plain text, not a pattern: leave out the *`);
  return text;
}

/** `fence prune <prefix> --older-than AGE --note TEXT`. */
export async function prune(store: FenceStore, request: PruneRequest, io: Io, json: boolean): Promise<number> {
  if (store.prune === undefined) throw unsupported(store, 'prune');
  const { pruned, floor } = await store.prune(request);
  print(io, json, { prefix: request.prefix, pruned, floor: floor?.toString() ?? null }, [
    ['prefix', request.prefix],
    ['pruned', String(pruned)],
    ['floor', floor?.toString() ?? 'none'],
  ]);
  return EXIT.ok;
}

/** `fence allow-issuer <prefix> <issuer> --note TEXT`. */
export async function allowIssuer(store: FenceStore, request: IssuerRequest, io: Io, json: boolean): Promise<number> {
  if (store.allowIssuer === undefined) throw unsupported(store, 'allow-issuer');
  const { prefix, issuer } = request;
  const changed = await store.allowIssuer(request);
  print(io, json, { prefix, issuer, changed }, [
    ['prefix', prefix],
    ['issuer', issuer],
    ['changed', String(changed)],
  ]);
  if (changed === 0 && !json)
    io.err('fence allow-issuer: no fence under this prefix has another issuer; fence show lists them');
  return EXIT.ok;
}

function unsupported({ name }: FenceStore, action: string): ResourceError {
  return new ResourceError('REFUSED', `${name} is unchanged: only PostgreSQL, MySQL and MariaDB have fence ${action}`);
}
