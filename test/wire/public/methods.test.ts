// @module-tag extended
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { Call } from '../../../src/base/api.js';
import { encodeCall, METHOD_OF, UNARY_METHODS } from '../../../src/wire/public/methods.js';
import { parseRequest } from '../../../src/wire/public/request-parse.js';
import { UnexpectedResponse } from '../../../src/wire/public/response-decode.js';
import { answer, call, header, LIMITS } from '../arbitrary-answers.js';
import { encodeRequest, encodeResponse } from '../reference.js';

const ID = '123e4567-e89b-42d3-a456-426614174000';

const ACQUIRE = {
  domain: 'orders/eu',
  requestId: ID,
  holder: 'worker-1',
  ttlMs: 15_000,
  waitMs: 0,
  metadata: {},
  coolDownMs: 0,
  minHoldMs: 0,
  slots: 0,
  seenRevision: 0n,
};

/** Returns the request after it has been serialised and deserialised. */
function carried({ type, message }: { type: Call['type']; message: object }) {
  return METHOD_OF[type].requestDeserialize(encodeRequest(type, message));
}

function problems(request: Parameters<typeof carried>[0]): readonly string[] {
  const parsed = parseRequest(carried(request), LIMITS);
  return 'problems' in parsed ? parsed.problems : [];
}

const acquireFaults = (fields: object): readonly string[] =>
  problems({ type: 'acquire', message: { ...ACQUIRE, ...fields } });

describe('requests', () => {
  it('round-trip to the original call', async () => {
    await fc.assert(
      fc.property(call, (made: Call) => {
        expect(parseRequest(METHOD_OF[made.type].requestDeserialize(encodeCall(made)), LIMITS)).toEqual({ ok: made });
      }),
    );
  });

  it('of every kind are parsed from random bytes without an exception', async () => {
    const methods = UNARY_METHODS;
    await fc.assert(
      fc.property(fc.constantFrom(...methods), fc.uint8Array({ maxLength: 100 }), (method, bytes) => {
        const parsed = parseRequest(method.requestDeserialize(Buffer.from(bytes)), LIMITS);
        expect('ok' in parsed || parsed.problems.length > 0).toBe(true);
      }),
      { numRuns: 500 },
    );
  });

  it('that cannot be decoded have a single error', () => {
    expect(parseRequest(METHOD_OF.acquire.requestDeserialize(Buffer.from([0xff])), LIMITS)).toEqual({
      problems: ['the bytes are not a valid acquire request'],
    });
  });

  it('list every error at once, each with its field and limit', () => {
    expect(
      acquireFaults({
        domain: 'a//b',
        requestId: 'mine',
        holder: 'h'.repeat(256),
        ttlMs: 2_999,
        waitMs: 86_400_001,
        metadata: { key: 'v'.repeat(4_094) },
        coolDownMs: 600_001,
        slots: 1_001,
        seenRevision: -1n,
      }),
    ).toEqual([
      'domain must be segments of [A-Za-z0-9._~:@+=-] separated by single slashes',
      'request_id must be a UUID in text form, e.g. 123e4567-e89b-42d3-a456-426614174000',
      'holder has 256 bytes; it must have 1 to 255',
      'ttl_ms is 2999; it must be from 3000 to 86400000, or 0 for 15000',
      'metadata has 4097 bytes in keys and values; at most 4096 are allowed',
      'seen_revision is -1; it must be from 0 to 2^53 - 1',
      'wait_ms is 86400001; it must be from 0 to 86400000',
      'cool_down_ms is 600001; it must be from 0 to 600000',
      'slots is 1001; it must be from 0 to 1000',
    ]);
  });

  it('accept values at the limits and reject values beyond them', () => {
    const longest = 'h'.repeat(255);
    for (const fields of [
      { ttlMs: 3_000 },
      { ttlMs: 86_400_000 },
      { holder: longest },
      { domain: longest },
      { slots: 1 },
      { slots: 1_000 },
      { slots: 2, domain: 'h'.repeat(247) },
      { slots: 1, domain: 'h'.repeat(248) },
      { waitMs: 86_400_000 },
      { coolDownMs: 600_000 },
      { metadata: { key: 'v'.repeat(4_093) } },
      { seenRevision: 2n ** 53n - 1n },
    ]) {
      expect(acquireFaults(fields)).toEqual([]);
    }
    expect(acquireFaults({ ttlMs: 86_400_001 })).toHaveLength(1);
    expect(acquireFaults({ holder: '' })).toHaveLength(1);
    expect(acquireFaults({ domain: '' })).toEqual(['domain must not be empty']);
    expect(acquireFaults({ domain: 'gpu#2' })).toHaveLength(1);
    expect(acquireFaults({ slots: 2, domain: 'h'.repeat(248) })).toEqual([
      'domain has 248 bytes; a name with slots has at most 247',
    ]);
    for (const more of [{ slots: 2 }, { coolDownMs: 1 }, { minHoldMs: 1 }, { domain: 'h'.repeat(248) }])
      expect(acquireFaults({ shared: true, ...more })).toEqual([expect.stringContaining('shared')]);
    expect(acquireFaults({ seenRevision: 2n ** 53n })).toHaveLength(1);
    expect(acquireFaults({ holder: 'é'.repeat(128) })).toEqual(['holder has 256 bytes; it must have 1 to 255']);
  });

  it('fill in the default TTL and leave a missing id to the node', () => {
    const parsed = parseRequest(
      carried({ type: 'acquire', message: { ...ACQUIRE, requestId: '', ttlMs: 0, slots: 1 } }),
      LIMITS,
    );
    expect(parsed).toMatchObject({ ok: { ttlMs: 15_000, requestId: undefined, slots: 1 } });
    // An older client sends 0 for slots.
    const unsaid = parseRequest(carried({ type: 'acquire', message: ACQUIRE }), LIMITS);
    expect(unsaid).toMatchObject({ ok: { slots: 1, waitMs: 0, coolDownMs: 0 } });
  });

  it('get a lower-case id and metadata sorted by key', () => {
    const metadata = { b: '1', a: '2', B: '3', ['__proto__']: '4' };
    const message = { ...ACQUIRE, requestId: ID.toUpperCase(), metadata };
    const expected = [
      ['B', '3'],
      ['__proto__', '4'],
      ['a', '2'],
      ['b', '1'],
    ];
    expect(parseRequest(carried({ type: 'acquire', message }), LIMITS)).toMatchObject({
      ok: { requestId: ID, metadata: expected },
    });
  });

  it('reject strings that are not well-formed UTF-8 or contain U+FFFD', () => {
    expect(acquireFaults({ holder: 'a\ufffd' })).toEqual(['holder is not well-formed UTF-8, or contains U+FFFD']);
    expect(acquireFaults({ metadata: { '\ufffd': '' } })).toHaveLength(1);
    expect(acquireFaults({ metadata: { key: '\ufffd' } })).toHaveLength(1);
    // The byte 0xff is not UTF-8, and ED A0 80 is a lone surrogate. Field 3 is the holder.
    for (const bytes of [[0xff], [0xed, 0xa0, 0x80]]) {
      const good = encodeRequest('acquire', { ...ACQUIRE, holder: '' });
      const request = METHOD_OF.acquire.requestDeserialize(
        Buffer.concat([good, Buffer.from([0x1a, bytes.length, ...bytes])]),
      );
      expect(parseRequest(request, LIMITS)).toEqual({
        problems: ['holder is not well-formed UTF-8, or contains U+FFFD'],
      });
    }
  });

  it('name each invalid lease of a renewal, and limit the number of leases', () => {
    const good = { domain: 'a', token: 1n };
    const renew = (leases: readonly { domain: string; token: bigint }[]): readonly string[] =>
      problems({ type: 'renew', message: { leases } });
    expect(renew([good, { domain: '', token: 1n }, good, { domain: 'b', token: 0n }])).toEqual([
      'leases[1].domain must not be empty',
      'leases[3].token is 0; it must be from 1 to 2^53 - 1',
    ]);
    expect(renew([{ domain: 'a', token: 2n ** 53n }])).toHaveLength(1);
    expect(renew([])).toEqual(['leases has 0 elements; it must have 1 to 1000']);
    expect(renew(Array.from({ length: 1_000 }, () => good))).toEqual([]);
    expect(renew(Array.from({ length: 1_001 }, () => good))).toEqual([
      'leases has 1001 elements; it must have 1 to 1000',
    ]);
    const many = renew(Array.from({ length: 30 }, () => ({ domain: 'a', token: -1n })));
    expect(many).toHaveLength(21);
    expect(many.at(-1)).toBe('leases: 10 more errors');
  });

  it('of the other methods reject missing, unknown and invalid values', () => {
    expect(problems({ type: 'release', message: { lease: null } })).toEqual(['lease is missing']);
    expect(problems({ type: 'withdraw', message: { domain: 'a', requestId: '' } })).toHaveLength(1);
    expect(problems({ type: 'verify', message: { lease: { domain: '#', token: 0n }, freshness: 0 } })).toHaveLength(2);
    expect(problems({ type: 'get', message: { domain: 'a', freshness: 7 } })).toEqual([
      'freshness 7 is not known to this version; use LINEARIZABLE or LOCAL',
    ]);
    expect(problems({ type: 'forceRelease', message: { domain: 'a', token: 1n, note: '' } })).toEqual([
      'note has 0 bytes; it must have 1 to 500',
    ]);
    expect(problems({ type: 'forceRelease', message: { domain: 'a', token: 1n, note: 'n'.repeat(501) } })).toHaveLength(
      1,
    );
    // A change of limits must set at least one limit. Each value that is out of range is reported.
    const none = { prefixQuotas: null };
    expect(problems({ type: 'changeLimits', message: { ...none, queueLimit: 0 } })).toEqual([]);
    expect(problems({ type: 'changeLimits', message: { prefixQuotas: { quotas: [] } } })).toEqual([]);
    expect(problems({ type: 'changeLimits', message: none })).toEqual([
      'no limit is given: set at least one of queue_limit, leases_per_principal, waiters_per_principal, prefix_quotas',
    ]);
    expect(problems({ type: 'changeLimits', message: { removeQuota: '' } })).toEqual([]);
    const setQuota = { prefix: 'a', leases: 1_000_000_001, waiters: 0 };
    expect(problems({ type: 'changeLimits', message: { setQuota, removeQuota: '/a' } })).toEqual([
      expect.stringContaining('set_quota.leases is 1000000001'),
      expect.stringContaining('remove_quota must be the beginning of a domain'),
      expect.stringContaining('must be the only field'),
    ]);
    const quotas = [
      { prefix: '/a', leases: 1_000_000_001, waiters: 4_294_967_295 },
      { prefix: 'b', leases: 0, waiters: 1_000_000_000 },
      { prefix: 'b', leases: 1, waiters: 1 },
    ];
    const numbers = { queueLimit: 1_000_000_001, leasesPerPrincipal: 0, waitersPerPrincipal: 4_294_967_295 };
    expect(problems({ type: 'changeLimits', message: { ...numbers, prefixQuotas: { quotas } } })).toEqual([
      'queue_limit is 1000000001; it must be from 0 to 1000000000',
      'leases_per_principal is 0; it must be from 1 to 1000000000',
      'waiters_per_principal is 4294967295; it must be from 0 to 1000000000',
      expect.stringMatching(/^prefix_quotas\.quotas\[0\]\.prefix must be the beginning of a domain.*, not "\/a"$/),
      'prefix_quotas.quotas[0].leases is 1000000001; it must be from 0 to 1000000000',
      'prefix_quotas.quotas[0].waiters is 4294967295; it must be from 0 to 1000000000',
      'prefix_quotas.quotas names b twice',
    ]);
    // A change of members needs a node id, and an address if the change sets one.
    const force = false;
    expect(problems({ type: 'changeMembers', message: { force } })).toEqual([
      'no change is given: set one of add, promote, remove, replace, set_address',
    ]);
    expect(problems({ type: 'changeMembers', message: { remove: { nodeId: 'a b' }, force } })).toEqual([
      'remove.node_id must be 1 to 63 characters of [A-Za-z0-9._-]',
    ]);
    expect(problems({ type: 'changeMembers', message: { replace: { nodeId: 'n', peerAddress: '' }, force } })).toEqual(
      [],
    );
    for (const peerAddress of ['', 'host', 'host:0', '10.\ufffd.0.7:1', 'h\ud800:1', `${'h'.repeat(256)}:12345`]) {
      expect(problems({ type: 'changeMembers', message: { setAddress: { nodeId: '', peerAddress }, force } })).toEqual([
        'set_address.peer_address must be host:port, of at most 259 bytes',
        'set_address.node_id must be 1 to 63 characters of [A-Za-z0-9._-]',
      ]);
    }
    const many = (count: number) => Array.from({ length: count }, () => ({ prefix: '#', leases: 0, waiters: 0 }));
    expect(problems({ type: 'changeLimits', message: { prefixQuotas: { quotas: many(100) } } })).toHaveLength(21);
    expect(problems({ type: 'changeLimits', message: { prefixQuotas: { quotas: many(101) } } })).toEqual([
      'prefix_quotas.quotas must have at most 100 prefixes (every lease is checked against each), not 101',
    ]);
    // Release, get and force-release take the name of a slot. A slot number has one canonical form.
    for (const name of ['gpu#0', 'gpu#999']) {
      expect(problems({ type: 'release', message: { lease: { domain: name, token: 1n } } })).toEqual([]);
      expect(problems({ type: 'get', message: { domain: name, freshness: 0 } })).toEqual([]);
      expect(problems({ type: 'forceRelease', message: { domain: name, token: 1n, note: 'n' } })).toEqual([]);
      // Acquires and withdrawals take the name of the semaphore.
      expect(problems({ type: 'withdraw', message: { domain: name, requestId: ID } })).toHaveLength(1);
    }
    for (const name of ['gpu#', 'gpu#01', 'gpu#1000', 'gpu#-1', '#1', 'gpu#1#1', `${'h'.repeat(248)}#1`]) {
      expect(problems({ type: 'get', message: { domain: name, freshness: 0 } })).toHaveLength(1);
    }
    const list = { prefix: '', pageSize: 0, pageToken: '', freshness: 0 };
    expect(problems({ type: 'list', message: list })).toEqual([]);
    expect(problems({ type: 'list', message: { ...list, pageSize: 1_000, pageToken: 'gpu#3' } })).toEqual([]);
    expect(
      problems({ type: 'list', message: { prefix: '\ufffd', pageSize: 1_001, pageToken: '#', freshness: 9 } }),
    ).toEqual([
      'prefix is not well-formed UTF-8, or contains U+FFFD',
      'page_token is not valid; use the next_page_token of the previous page',
      'page_size is 1001; it must be from 0 to 1000',
      'freshness 9 is not known to this version; use LINEARIZABLE or LOCAL',
    ]);
    expect(problems({ type: 'transferLeadership', message: { toNodeId: 'no/such' } })).toHaveLength(1);
  });

  it('read an unspecified freshness as linearizable', () => {
    const message = { domain: 'a', freshness: 'FRESHNESS_UNSPECIFIED' };
    expect(parseRequest(carried({ type: 'get', message }), LIMITS)).toMatchObject({
      ok: { freshness: 'linearizable' },
    });
  });
});

describe('responses', () => {
  it('round-trip', async () => {
    await fc.assert(
      fc.property(answer, header, (given, around) => {
        const method = METHOD_OF[given.type];
        const version = given.type === 'getStatus' ? '1.2.3' : '';
        const got = method.responseDeserialize(method.responseSerialize({ header: around, answer: given, version }));
        expect(got.answer).toEqual(given);
        expect(got.version).toBe(version);
        if (given.type === 'getStatus') {
          expect(got.header).toEqual({
            ...around,
            node: given.node,
            leader: given.leader,
            revision: given.appliedRevision,
          });
        } else if (
          [
            'transferLeadership',
            'forceRelease',
            'changeLimits',
            'changeSemaphore',
            'listSemaphores',
            'changeMembers',
            'getStateHash',
          ].includes(given.type)
        ) {
          expect(got.header).toBeUndefined();
        } else expect(got.header).toEqual(around);
      }),
    );
  });

  const wireHeader = { cluster: 'c', incarnation: '', revision: 7n, nodeId: 'n1', leaderId: '' };
  const acquired = (more: object): unknown =>
    METHOD_OF.acquire.responseDeserialize(encodeResponse('acquire', { header: wireHeader, requestId: ID, ...more }))
      .answer;

  it('with an unknown acquire outcome count as not granted', () => {
    const held = {
      type: 'acquire',
      requestId: ID,
      outcome: { type: 'notGranted', reason: 'held', current: undefined, queueLength: 0, coolDownLeftMs: 0 },
    };
    expect(acquired({})).toEqual(held);
    const unknown = { reason: 99, current: null, queueLength: 0, coolDownLeftMs: 0 };
    expect(acquired({ notGranted: unknown })).toEqual(held);
  });

  it('with an unknown lease state or end reason count as ended', () => {
    const over = {
      type: 'ended',
      ended: { lease: undefined, reason: 'unspecified', by: '', note: '', currentToken: 0 },
    };
    const renewed = METHOD_OF.renew.responseDeserialize(encodeResponse('renew', { header: null, results: [{}] }));
    expect(renewed.answer).toEqual({ type: 'renew', results: [over] });
    const verified = METHOD_OF.verify.responseDeserialize(encodeResponse('verify', { header: null }));
    expect(verified.answer).toEqual({ type: 'verify', outcome: over });
    const ended = { lease: null, reason: 99, by: '', note: '', currentToken: 0n };
    expect(acquired({ ended })).toMatchObject({ outcome: { type: 'ended', ended: { reason: 'unspecified' } } });
  });

  it('with a token outside 1 to 2^53 - 1 are rejected', () => {
    const lease = { domain: 'a', token: 2n ** 53n, holder: 'h', metadata: {}, ttlMs: 1, grantedAtUnixMs: 1n };
    expect(() => acquired({ granted: lease })).toThrow(UnexpectedResponse);
    expect(() => acquired({ granted: { ...lease, token: 0n } })).toThrow(UnexpectedResponse);
    expect(acquired({ granted: { ...lease, token: 2n ** 53n - 1n } })).toMatchObject({
      outcome: { lease: { token: Number.MAX_SAFE_INTEGER } },
    });
  });
});
