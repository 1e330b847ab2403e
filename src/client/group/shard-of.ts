/** Maps a key to a shard. docs/internals/group-protocol.md specifies the mapping, which must never change. */
import { createHash } from 'node:crypto';
import { MAX_SLOTS } from '../../base/domain.js';
import { throwIfInvalid } from '../options.js';
import { rangeProblems } from './options.js';

/**
 * Returns the shard of `key`, from 0 to `shards` − 1. Every language gets the same result: the first four bytes of the
 * SHA-256 of the key's UTF-8, as an unsigned big-endian integer, modulo `shards`.
 *
 * Throws {@link InvalidOptionsError} unless `key` is a well-formed string and `shards` an integer from 1 to 1 000.
 */
export function shardOf(key: string, shards: number): number {
  const problems = rangeProblems('shards', shards, 1, MAX_SLOTS);
  if (typeof key !== 'string' || !key.isWellFormed()) problems.push('key must be a well-formed string');
  throwIfInvalid('shardOf', problems);
  return createHash('sha256').update(key).digest().readUInt32BE() % shards;
}
