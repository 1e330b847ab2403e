import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { shardOf } from '../../../src/client/index.js';

const VECTORS = JSON.parse(readFileSync('docs/shard-of.json', 'utf8')) as {
  key: string;
  shards: number;
  shard: number;
}[];

it('maps the published vectors', () => {
  expect(VECTORS.map(({ key, shards }) => ({ key, shards, shard: shardOf(key, shards) }))).toEqual(VECTORS);
});

it.each([7, '\ud800'])('rejects the key %j together with a bad count', (key) => {
  expect(() => shardOf(key as string, 0)).toThrow(
    'shardOf: shards must be an integer from 1 to 1000, not 0; key must be a well-formed string.',
  );
});
