// @module-tag extended
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { createRandom, nextInt } from '../../../src/base/random.js';
import { UnexpectedResponse } from '../../../src/wire/public/response-decode.js';
import { parseWatch, WATCH_METHOD } from '../../../src/wire/public/watch.js';
import { watchCall, watchMessage } from '../arbitrary-watches.js';
import { mutateBytes, mutateFields } from '../mutations.js';
import { encodeRequest, encodeResponse } from '../reference.js';

function carried(message: object): ReturnType<typeof parseWatch> {
  return parseWatch(WATCH_METHOD.requestDeserialize(encodeRequest('watch', message)));
}

describe('a watch request', () => {
  it('round-trips', async () => {
    await fc.assert(
      fc.property(watchCall, (call) => {
        expect(parseWatch(WATCH_METHOD.requestDeserialize(WATCH_METHOD.requestSerialize(call)))).toEqual({ ok: call });
      }),
    );
  });

  it('reports all of its errors at once', () => {
    expect(carried({ prefix: '\ufffd', startRevision: -1n })).toEqual({
      problems: [
        'prefix is not well-formed UTF-8, or contains U+FFFD',
        'start_revision is -1; it must be from 0 to 2^53 - 1',
      ],
    });
    expect(carried({ prefix: 'ö'.repeat(128), startRevision: 0n })).toEqual({
      problems: ['prefix has 256 bytes; at most 255 are allowed'],
    });
    expect(carried({ prefix: 'p'.repeat(255), startRevision: 0n })).toHaveProperty('ok');
    expect(carried({ prefix: '', startRevision: 2n ** 53n })).toHaveProperty('problems');
    expect(carried({ prefix: '', startRevision: 2n ** 53n - 1n })).toHaveProperty('ok');
    expect(parseWatch(WATCH_METHOD.requestDeserialize(Buffer.from([0xff])))).toEqual({
      problems: ['the bytes are not a valid watch request'],
    });
  });

  it('is rejected or parses to a watch within all limits when corrupted', async () => {
    const count = { problems: 0, read: 0 };
    await fc.assert(
      fc.property(watchCall, watchCall, fc.nat(), (call, other, seed) => {
        const random = createRandom(seed);
        const bytes = WATCH_METHOD.requestSerialize(call);
        const wrong =
          nextInt(random, 0, 1) === 0
            ? mutateBytes(bytes, WATCH_METHOD.requestSerialize(other), random)
            : mutateFields(bytes, random);
        const parsed = parseWatch(WATCH_METHOD.requestDeserialize(Buffer.from(wrong)));
        if ('problems' in parsed) {
          expect(parsed.problems.length).toBeGreaterThan(0);
          count.problems++;
          return;
        }
        count.read++;
        const { prefix, startRevision } = parsed.ok;
        expect(prefix.isWellFormed()).toBe(true);
        expect(Number.isSafeInteger(startRevision) && startRevision >= 0).toBe(true);
        expect(carried({ prefix, startRevision: BigInt(startRevision) })).toEqual(parsed);
      }),
      { numRuns: 500 },
    );
    expect(count.problems).toBeGreaterThan(50);
    expect(count.read).toBeGreaterThan(50);
  });
});

describe('a watch message', () => {
  const HEADER = { cluster: 'c', incarnation: '', revision: 7n, nodeId: 'n1', leaderId: '' };
  const read = (message: object, header: object | null = HEADER): unknown =>
    WATCH_METHOD.responseDeserialize(encodeResponse('watch', { header, ...message })).update;

  it('round-trips', async () => {
    await fc.assert(
      fc.property(watchMessage, (message) => {
        expect(WATCH_METHOD.responseDeserialize(WATCH_METHOD.responseSerialize(message))).toEqual(message);
      }),
    );
  });

  it('from a newer server is decoded without its unknown updates and events', () => {
    expect(read({})).toBeUndefined();
    const queueChanged = { domain: 'd', queueLength: 3 };
    expect(
      read({
        events: {
          events: [
            { revision: 5n, endedAtUnixMs: 0n },
            { revision: 6n, queueChanged, endedAtUnixMs: 0n },
          ],
        },
      }),
    ).toEqual({
      type: 'events',
      events: [{ revision: 6, type: 'queueChanged', domain: 'd', queueLength: 3 }],
    });
  });

  it('without a header or a lease, or with an invalid revision, is rejected', () => {
    expect(() => read({ progress: {} }, null)).toThrow(UnexpectedResponse);
    expect(() => read({ compacted: { oldestRevision: 0n } })).toThrow(UnexpectedResponse);
    expect(() => read({ compacted: { oldestRevision: 2n ** 53n } })).toThrow(UnexpectedResponse);
    const queueChanged = { domain: 'd', queueLength: 3 };
    expect(() => read({ events: { events: [{ revision: 0n, queueChanged, endedAtUnixMs: 0n }] } })).toThrow(
      UnexpectedResponse,
    );
    const ended = { lease: null, reason: 'END_REASON_EXPIRED', by: '', note: '', currentToken: 0n };
    expect(() => read({ events: { events: [{ revision: 5n, ended, endedAtUnixMs: 0n }] } })).toThrow(
      UnexpectedResponse,
    );
  });
});
