/** Tests what is specific to DynamoDB: user conditions, conflicts, retries, large numbers and the documented update. */
import { mkdtemp, rm } from 'node:fs/promises';
import { readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { outcomeOf } from '../../../src/guard/core/fenced.js';
import {
  dynamoFence,
  type DynamoFence,
  type FencedLease,
  type FencedWrites,
  type GuardEvent,
} from '../../../src/guard/dynamodb/index.js';
import { DYNAMODB, type DynamoDB, DynamoServer, type TransactWriteItem } from '../../support/third-party/dynamodb.js';
import { viaJson } from '../json.js';
import { FencedTables } from './tables.js';
import { checkFenced } from '../fenced-store.js';

const INCARNATION = 'a'.repeat(32);

function leaseOf(token: number | bigint, domain = 'a'): FencedLease {
  return { domain, token: BigInt(token), cluster: 'test', incarnation: INCARNATION };
}

describe.skipIf(!DYNAMODB.isHere)(DYNAMODB.name, () => {
  let server: DynamoServer;
  let tables: FencedTables;
  let fence: DynamoFence<TransactWriteItem>;
  let domains = 0;
  const put = (lease: FencedLease, item: string, value: string, by = fence) =>
    outcomeOf(
      by.fenced(lease, (data) => {
        data.write(tables.put(lease.domain, item, value));
      }),
    );
  /** Builds an update of the domain's item `one`. */
  const update = ({ domain }: FencedLease, expression: string, condition?: string): TransactWriteItem => ({
    Update: {
      TableName: tables.items,
      Key: { domain: { S: domain }, item: { S: 'one' } },
      UpdateExpression: expression,
      ...(condition === undefined ? {} : { ConditionExpression: condition }),
      ExpressionAttributeNames: { '#v': 'value' },
      ExpressionAttributeValues: { ':one': { N: '1' } },
    },
  });
  const numberOf = async ({ domain }: FencedLease) => {
    const key = { domain: { S: domain }, item: { S: 'one' } };
    return (await tables.db.getItem({ TableName: tables.items, Key: key })).Item?.['value']?.N;
  };
  /** Returns a guard that sends its transactions through `send`. */
  const sending = (send: (input: Parameters<DynamoDB['transactWriteItems']>[0]) => Promise<unknown>) =>
    tables.fence({
      getItem: tables.db.getItem.bind(tables.db),
      transactWriteItems: send,
    } as unknown as DynamoDB);
  /** Stores the lease's fence with the bare cluster name as its issuer. */
  const storeBare = ({ domain, token, cluster, incarnation }: FencedLease) =>
    tables.db.putItem({
      TableName: tables.fences,
      Item: {
        domain: { S: domain },
        token: { N: String(token) },
        issuer: { S: cluster },
        incarnation: { S: incarnation },
      },
    });
  const fresh = (token: number | bigint): FencedLease => leaseOf(token, `domain/${++domains}`);

  beforeAll(async () => {
    server = await DynamoServer.start();
    tables = await FencedTables.create(server.url);
    fence = tables.fence();
  }, 120_000);
  afterAll(async () => {
    tables.db.destroy();
    await server[Symbol.asyncDispose]();
  });

  it('reports a read as stale if a later writer got in during the work', async () => {
    const reader = fresh(5);
    await fence.fenced(reader, () => undefined);
    const read = await outcomeOf(
      fence.fenced(reader, async () => {
        await put({ ...reader, token: 6n }, 'one', 'later');
        return tables.read(reader.domain, 'one');
      }),
    );
    expect(read).toEqual({ status: 'stale', fence: 6n });
  });

  it('fenced keeps its promises', () =>
    checkFenced<FencedWrites<TransactWriteItem>>({
      guard: fence,
      lower: (to) => tables.fence().reset(to),
      write: (data, value) => {
        data.write(tables.put('orders/eu', 'x', value));
      },
      read: () => tables.read('orders/eu', 'x'),
    }));

  it("locks an earlier holder out before a token's first work", async () => {
    const former = fresh(5);
    const overtaken = await outcomeOf(
      fence.fenced({ ...former, token: 6n }, () => put(former, 'one', 'late', tables.fence())),
    );
    expect(overtaken).toMatchObject({ value: { status: 'stale' } });
  });

  it('returns missing when a condition of the work fails, and writes nothing', async () => {
    const lease = fresh(5);
    const both = (by: FencedLease) =>
      outcomeOf(
        fence.fenced(by, (data) => {
          data.write(update(by, 'ADD #v :one', '#v >= :one'));
          data.write(tables.put(by.domain, 'two', 'there'));
        }),
      );
    expect(await both(lease)).toEqual({ status: 'missing' });
    expect(await tables.read(lease.domain, 'two')).toBeUndefined();
    await fence.fenced(lease, () => undefined);
    expect(viaJson(await fence.fence(lease.domain))).toMatchObject({ token: '5' });
    expect(await both(lease)).toEqual({ status: 'missing' });
    // `stale` takes precedence over `missing`.
    expect(await both({ ...lease, token: 4n })).toEqual({ status: 'stale', fence: 5n });
    await fence.fenced(lease, (data) => {
      data.write(update(lease, 'SET #v = :one'));
    });
    expect(await both(lease)).toMatchObject({ status: 'applied' });
    expect([await numberOf(lease), await tables.read(lease.domain, 'two')]).toEqual(['2', 'there']);
  });

  it('applies a transaction once when the client sends it twice', async () => {
    const lease = fresh(5);
    const twice = sending(async (input) => {
      await tables.db.transactWriteItems(input);
      return tables.db.transactWriteItems(input);
    });
    const add = () =>
      outcomeOf(
        twice.fenced(lease, (data) => {
          data.write(update(lease, 'ADD #v :one'));
        }),
      );
    expect([(await add()).status, (await add()).status]).toEqual(['applied', 'applied']);
    expect(await numberOf(lease)).toBe('2');
  });

  it('retries a transaction conflict for at most five attempts, and throws other errors', async () => {
    const lease = fresh(5);
    await fence.fenced(lease, () => undefined);
    const cancelled = (...codes: string[]) =>
      Object.assign(new Error(codes.join()), {
        name: 'TransactionCanceledException',
        CancellationReasons: codes.map((code) => ({ Code: code })),
      });
    let left = 3;
    let sent = 0;
    const met = sending((input) => {
      sent++;
      if (left-- > 0) return Promise.reject(cancelled('None', 'TransactionConflict'));
      return tables.db.transactWriteItems(input);
    });
    expect(await put(lease, 'one', 'x', met)).toMatchObject({ status: 'applied' });
    expect(sent).toBe(4);
    left = Infinity;
    const cause = expect.objectContaining({ name: 'TransactionCanceledException' }) as unknown;
    expect(await put(lease, 'one', 'y', met)).toEqual({ status: 'retry', attempts: 5, cause });
    expect(await tables.read(lease.domain, 'one')).toBe('x');
    // In the third error the fence was not checked, so the guard cannot report `missing`.
    const unjudged = cancelled('ValidationError', 'ConditionalCheckFailed');
    for (const error of [cancelled('None', 'ValidationError'), new Error('read ECONNRESET'), unjudged])
      await expect(
        put(
          lease,
          'one',
          'z',
          sending(() => Promise.reject(error)),
        ),
      ).rejects.toBe(error);
  });

  it.each([undefined, 4n])('does not overwrite a fence that was raised after it saw %s', async (before) => {
    const lease = fresh(5);
    if (before !== undefined) await fence.fenced({ ...lease, token: before }, () => undefined);
    let sent = 0;
    const overtaken = sending(async (input) => {
      // The first transaction reveals the fence. The second would raise it.
      if (++sent === 2) await fence.fenced({ ...lease, token: 6n }, () => undefined);
      return tables.db.transactWriteItems(input);
    });
    expect(await put(lease, 'one', 'late', overtaken)).toEqual({ status: 'stale', fence: 6n });
    expect([sent, await tables.read(lease.domain, 'one')]).toEqual([2, undefined]);
  });

  it('raises no fence when one of several leases is stale, and all fences otherwise', async () => {
    const [a, b] = [fresh(5), fresh(7)];
    await fence.fenced(b, () => undefined);
    const both = (...leases: FencedLease[]) =>
      outcomeOf(
        fence.fenced(leases, (data) => {
          for (const { domain } of leases) data.write(tables.put(domain, 'one', 'moved'));
        }),
      );
    expect(await both(a, { ...b, token: 6n })).toEqual({ status: 'stale', fence: 7n });
    expect(await fence.fence(a.domain)).toBeUndefined();
    expect(await both(b, a)).toMatchObject({ status: 'applied' });
    expect((await fence.fence(a.domain))?.token).toBe(5n);
  });

  it('keeps tokens exact that have many zeros or need all 63 bits', async () => {
    for (const token of [10n ** 18n, 9_007_199_254_740_993n, 2n ** 63n - 1n]) {
      const lease = fresh(token);
      await put(lease, 'one', 'x');
      expect((await fence.fence(lease.domain))?.token).toBe(token);
      expect(await put({ ...lease, token: token - 1n }, 'one', 'y')).toEqual({ status: 'stale', fence: token });
    }
  });

  it('rejects writes to the fence table, writes after the run, and invalid arguments', async () => {
    const lease = fresh(5);
    for (const name of [tables.fences, `arn:aws:dynamodb:local:000000000000:table/${tables.fences}`]) {
      const attempt = outcomeOf(
        fence.fenced(lease, (data) => {
          data.write({ Delete: { TableName: name, Key: { domain: { S: lease.domain } } } });
        }),
      );
      await expect(attempt).rejects.toThrow('is the fence table: only the guard may write to it');
    }
    const out = await outcomeOf(fence.fenced(lease, (data) => ({ data })));
    if (out.status !== 'applied') throw new Error(out.status);
    const { data } = out.value;
    expect(() => {
      data.write(tables.put('a', 'b', 'c'));
    }).toThrow('has ended');
    expect(() => dynamoFence(tables.db, { table: '' })).toThrow('table must be the name of a table');
    await expect(fence.fenced({ ...lease, token: 0n }, () => undefined)).rejects.toThrow(
      'token must be a bigint from 1',
    );
    const nowhere = dynamoFence(tables.db, { table: 'nowhere' });
    await expect(nowhere.fenced(lease, () => undefined)).rejects.toMatchObject({ name: 'ResourceNotFoundException' });
  });

  it('recognizes the fence table by name when it was configured as an ARN', async () => {
    // DynamoDB Local does not accept an ARN.
    const client = { getItem: () => Promise.resolve({}), transactWriteItems: () => Promise.resolve() };
    const arn = dynamoFence<TransactWriteItem>(client, {
      table: `arn:aws:dynamodb:local:000000000000:table/${tables.fences}`,
    });
    const attempt = outcomeOf(
      arn.fenced(fresh(5), (data) => {
        data.write({ Delete: { TableName: tables.fences, Key: { domain: { S: 'other' } } } });
      }),
    );
    await expect(attempt).rejects.toThrow('is the fence table');
  });

  it('rejects a concurrently written item without a token, and leaves it unchanged', async () => {
    const lease = fresh(5);
    const item = { domain: { S: lease.domain }, issuer: { S: 'fencepost:other' } };
    let sent = 0;
    const damaged = sending(async (input) => {
      if (++sent === 1) await tables.db.putItem({ TableName: tables.fences, Item: item });
      return tables.db.transactWriteItems(input);
    });
    await expect(put(lease, 'one', 'x', damaged)).rejects.toThrow('token is not a number');
    const { Item: after } = await tables.db.getItem({ TableName: tables.fences, Key: { domain: item.domain } });
    expect([after, await tables.read(lease.domain, 'one')]).toEqual([item, undefined]);
  });

  it.each([
    [{ token: { S: '5' } }, 'token is not a number from 1 to 2^63 - 1'],
    [{ token: { N: '0.5' } }, 'token is not a number from 1 to 2^63 - 1'],
    [{ token: { N: '9223372036854775808' } }, 'token is not a number from 1 to 2^63 - 1'],
    [{ issuer: { S: '' }, incarnation: { N: '1' } }, 'issuer is not a non-empty string; incarnation is not a string'],
  ])('rejects an item that is not a valid fence, and leaves it unchanged: %j', async (damage, message) => {
    const lease = fresh(5);
    const domain = { S: lease.domain };
    const item = { domain, token: { N: '5' }, issuer: { S: 'fencepost:test' }, incarnation: { S: 'a' }, ...damage };
    await tables.db.putItem({ TableName: tables.fences, Item: item });
    await expect(put({ ...lease, token: 6n }, 'one', 'x')).rejects.toThrow(message);
    await expect(fence.fence(lease.domain)).rejects.toThrow(`the item ${lease.domain} of table ${tables.fences}`);
    const { Item: after } = await tables.db.getItem({ TableName: tables.fences, Key: { domain } });
    expect(after).toEqual(item);
  });

  it('lets an operator read a fence, allow another issuer and reset the fence', async () => {
    const lease = fresh(5);
    const { domain } = lease;
    expect([await fence.fence(domain), await fence.allowIssuer(domain, 'other')]).toEqual([undefined, false]);
    await fence.fenced(lease, () => undefined);
    expect(await fence.allowIssuer(domain, 'other')).toBe(true);
    expect(await fence.fence(domain)).toEqual({ token: 5n, issuer: 'fencepost:other', incarnation: INCARNATION });
    await fence.reset({ ...lease, token: 4n });
    expect(await fence.fence(domain)).toEqual({ token: 4n, issuer: 'fencepost:test', incarnation: INCARNATION });
  });

  it('treats a stored bare cluster name as the full issuer, in one transaction', async () => {
    const lease = fresh(5);
    await storeBare(lease);
    let sent = 0;
    const counted = sending((input) => {
      sent++;
      return tables.db.transactWriteItems(input);
    });
    expect([(await put(lease, 'one', 'x', counted)).status, sent]).toEqual(['applied', 1]);
    expect(await put({ ...lease, token: 4n }, 'one', 'y')).toEqual({ status: 'stale', fence: 5n });
    expect(await put({ ...lease, issuer: 'etcd:test' }, 'one', 'y')).toMatchObject({ reason: 'issuer' });
    expect(await put({ ...lease, token: 6n }, 'one', 'z')).toMatchObject({ status: 'applied' });
    expect(await fence.fence(lease.domain)).toMatchObject({ token: 6n, issuer: 'fencepost:test' });
  });

  it('accepts a lease of another issuer once it is allowed', async () => {
    const lease = fresh(5);
    const foreign = { ...lease, token: 6n, issuer: 'etcd:test' };
    await storeBare(lease);
    await fence.allowIssuer(lease.domain, 'etcd:test');
    for (const value of ['x', 'y']) expect(await put(foreign, 'one', value)).toMatchObject({ status: 'applied' });
    expect(await fence.fence(lease.domain)).toMatchObject({ token: 6n, issuer: 'etcd:test' });
    expect(await put({ ...lease, token: 6n }, 'one', 'z')).toMatchObject({ status: 'rejected', reason: 'issuer' });
  });

  it('reports each operation to the observer once, after its retries', async () => {
    const events: GuardEvent[] = [];
    const observed = dynamoFence(tables.db, { table: tables.fences, observer: (event) => events.push(event) });
    const lease = fresh(5);
    const next = { ...lease, token: 6n };
    await observed.fenced(lease, () => undefined);
    for (const each of [next, lease]) await put(each, 'one', 'x', observed);
    expect(events).toEqual([
      { leases: [lease], outcome: { status: 'applied' } },
      { leases: [next], outcome: { status: 'applied' } },
      { leases: [lease], outcome: { status: 'stale', fence: 6n } },
    ]);
  });

  it('decides like the update expression that is documented for other languages', async () => {
    const [, set = '', condition = ''] =
      /\n```text\n(SET #token[^\n]+)\n\n([^`]+)\n```/.exec(readFileSync('docs/guards/other-stores.md', 'utf8')) ?? [];
    const fenceOf = fresh(1_000_000_000_000_000n);
    const advance = async (token: bigint, cluster = 'test', incarnation = INCARNATION): Promise<string> => {
      const values = {
        ':token': { N: token.toString() },
        ':floor': { N: (token - 631_152_000_000_000n).toString() },
        ':issuer': { S: `fencepost:${cluster}` },
        ':cluster': { S: cluster },
        ':incarnation': { S: incarnation },
      };
      try {
        await tables.db.updateItem({
          TableName: tables.fences,
          Key: { domain: { S: fenceOf.domain } },
          UpdateExpression: set,
          ConditionExpression: condition,
          ExpressionAttributeNames: {
            '#domain': 'domain',
            '#token': 'token',
            '#issuer': 'issuer',
            '#incarnation': 'incarnation',
          },
          ExpressionAttributeValues: values,
          ReturnValuesOnConditionCheckFailure: 'ALL_OLD',
        });
        return 'applied';
      } catch (error) {
        return (error as { Item?: { token?: { N?: string } } }).Item?.token?.N ?? String(error);
      }
    };
    const { token } = fenceOf;
    expect(await advance(token)).toBe('applied');
    expect(await put(fenceOf, 'one', 'x')).toMatchObject({ status: 'applied' });
    const refused = token.toString();
    const given: [bigint, string?, string?][] = [[token], [token - 1n], [token + 1n, 'other'], [token, 'test', 'b']];
    const ends: string[] = [];
    for (const each of given) ends.push(await advance(...each));
    ends.push(await advance(token + 631_152_000_000_001n), await advance(token + 631_152_000_000_000n));
    expect(ends).toEqual(['applied', refused, refused, refused, refused, 'applied']);
    await storeBare(fenceOf);
    expect([await advance(token + 1n, 'other'), await advance(token + 1n)]).toEqual([refused, 'applied']);
  });

  it('keeps fence and data across a server restart', { timeout: 120_000 }, async () => {
    const folder = await mkdtemp(join(tmpdir(), 'fencepost-dynamodb-'));
    try {
      const lease = leaseOf(6);
      let made: FencedTables;
      {
        await using first = await DynamoServer.start(folder);
        made = await FencedTables.create(first.url);
        const raised = outcomeOf(
          made.fence().fenced(lease, (data) => {
            data.write(made.put('a', 'one', 'kept'));
          }),
        );
        expect(await raised).toMatchObject({ status: 'applied' });
        // DynamoDB Local replies while its commit is still queued, so a stop could lose it. A read waits in that queue.
        expect(await made.read('a', 'one')).toBe('kept');
        made.db.destroy();
      }
      await using second = await DynamoServer.start(folder);
      const again = made.at(second.url);
      const late = await outcomeOf(
        again.fence().fenced(leaseOf(5), (data) => {
          data.write(again.put('a', 'one', 'late'));
        }),
      );
      expect(late).toEqual({ status: 'stale', fence: 6n });
      expect(await again.read('a', 'one')).toBe('kept');
      again.db.destroy();
    } finally {
      await rm(folder, { recursive: true, force: true });
    }
  });
});
