// @module-tag extended
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { Call, ForwardableCall } from '../../../src/base/api.js';
import { CorruptBytes } from '../../../src/wire/codec/corrupt.js';
import {
  decodeForwardedCall,
  decodeForwardedResult,
  encodeForwardedCall,
  encodeForwardedResult,
} from '../../../src/wire/peer/forward.js';
import { encodeCall } from '../../../src/wire/public/methods.js';
import { forwardedCall, forwardedResult } from '../arbitrary-forwards.js';
import { fieldsIn, made } from '../reference.js';

describe('a forwarded call', () => {
  it('round-trips', async () => {
    await fc.assert(
      fc.property(forwardedCall, (forwarded) => {
        expect(decodeForwardedCall(encodeForwardedCall(forwarded))).toEqual(forwarded);
      }),
    );
  });

  it('rounds its remaining timeout up and its remaining hold time down', () => {
    const base = { id: 1, term: 3, principal: { name: 'addr:::1', authenticated: false } };
    const get = { type: 'get', domain: 'a', freshness: 'local' } as ForwardableCall;
    const carried = (timeoutMs: number, longPollMs: number): object =>
      decodeForwardedCall(encodeForwardedCall({ ...base, timeoutMs, longPollMs, call: get }));
    expect(carried(10.25, 7.75)).toMatchObject({ timeoutMs: 11, longPollMs: 7 });
    expect(carried(-3, -0.5)).toMatchObject({ timeoutMs: 0, longPollMs: 0 });
  });

  it('is rejected if the forwarding node should have rejected it', () => {
    const bytes = (fields: object): Uint8Array =>
      made('ForwardedCall', {
        id: 1,
        principal: 'addr:x',
        authenticated: false,
        timeoutMs: 5,
        longPollMs: 0,
        ...fields,
      });
    const method = 'FORWARDED_METHOD_GET';
    const request = encodeCall({ type: 'get', domain: 'a//b', freshness: 'local' } as Call);
    expect(() => decodeForwardedCall(bytes({ method, request }))).toThrow(/forwarded get: domain must be segments/);
    expect(() => decodeForwardedCall(bytes({ method: 0, request }))).toThrow(CorruptBytes);
    expect(() => decodeForwardedCall(bytes({ method: 99, request }))).toThrow(CorruptBytes);
    const acquire = encodeCall({
      type: 'acquire',
      domain: 'a',
      requestId: '',
      holder: 'h',
      ttlMs: 5_000,
      waitMs: 0,
      metadata: [],
      coolDownMs: 0,
      slots: 1,
      seenRevision: 0,
    } as unknown as Call);
    expect(() => decodeForwardedCall(bytes({ method: 1, request: acquire }))).toThrow(/request_id is missing/);
  });
});

describe('a forwarded result', () => {
  it('round-trips', async () => {
    await fc.assert(
      fc.property(forwardedResult, (forwarded) => {
        expect(decodeForwardedResult(encodeForwardedResult(forwarded))).toEqual(forwarded);
      }),
    );
  });
});

it.each(['UNAUTHENTICATED', 'PERMISSION_DENIED'] as const)(
  '%s is forwarded under a reason that every version knows',
  (reason) => {
    const forwarded = {
      id: 1,
      result: { type: 'failure', failure: { reason, message: 'a: b', outcome: 'unknown' } },
    } as const;
    const bytes = encodeForwardedResult(forwarded);
    expect(fieldsIn('ForwardedResult', bytes)).toMatchObject({
      failure: { reason: 'INVALID_REQUEST', message: `${reason}: a: b` },
    });
    expect(decodeForwardedResult(bytes)).toEqual(forwarded);
  },
);
