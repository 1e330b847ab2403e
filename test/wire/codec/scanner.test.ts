/** Fuzzes the hand-written decoders against those that use protobufjs. They may decline, but must never disagree. */
import { isDeepStrictEqual } from 'node:util';
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { MAX_RENEW_LEASES } from '../../../src/base/limits.js';
import { createRandom, nextInt } from '../../../src/base/random.js';
import type { Command } from '../../../src/lease/commands.js';
import type { Message } from '../../../src/raft/types.js';
import { scanMessage } from '../../../src/wire/peer/message-scan.js';
import { decodeAnyMessage, encodeMessage } from '../../../src/wire/peer/message.js';
import { readAnyOperations } from '../../../src/wire/public/read-operations.js';
import {
  MAX_MESSAGE_OPERATIONS,
  type PipelineAnswer,
  type PipelineCall,
} from '../../../src/wire/public/pipeline-messages.js';
import { scanOperations } from '../../../src/wire/public/pipeline-scan.js';
import { readAnyResults, readResults } from '../../../src/wire/public/read-results.js';
import { RequestBatch } from '../../../src/wire/public/request-batch.js';
import { ResponseBatch } from '../../../src/wire/public/response-batch.js';
import { scanResults } from '../../../src/wire/public/results-scan.js';
import { scanCommand } from '../../../src/wire/record/command-scan.js';
import { decodeAnyCommand, encodeCommand } from '../../../src/wire/record/command.js';
import * as any from '../arbitraries.js';
import { call, header, leaseView } from '../arbitrary-answers.js';
import { mutateBytes, mutateFields } from '../mutations.js';

const MUTATIONS = 20_000;
const ascii = fc.string({ minLength: 1, maxLength: 255, size: 'max' });

const plainCommand = fc
  .tuple(
    any.command.filter(({ type }) => type === 'acquire' || type === 'release'),
    ascii,
  )
  .map(([command, name]) => {
    const plain = command.type === 'acquire' ? { holder: name, principal: 'p', metadata: [] } : { detached: [] };
    return encodeCommand({ ...command, ...plain, owner: name.slice(250) } as Command);
  });

function encodeOperations(calls: readonly (readonly [id: number, timeoutMs: number, call: PipelineCall])[]): Buffer {
  const batch = new RequestBatch();
  for (const each of calls) batch.add(...each);
  return batch.finish();
}

const plainCall = fc
  .tuple(
    call.filter(({ type }) => type === 'acquire' || type === 'release' || type === 'renew'),
    ascii,
  )
  .map(([each, holder]) => (each.type === 'acquire' ? { ...each, holder, metadata: [] } : each) as PipelineCall);
const plainOperations = fc.array(fc.tuple(any.uint32, any.ttlMs, plainCall), { maxLength: 3 }).map(encodeOperations);

const plainAnswer = fc.oneof(
  fc.constant<PipelineAnswer>({ type: 'release', released: true, ended: undefined }),
  fc.tuple(any.requestId, leaseView, ascii).map(([requestId, lease, holder]): PipelineAnswer => {
    return { type: 'acquire', requestId, outcome: { type: 'granted', lease: { ...lease, holder, metadata: [] } } };
  }),
);
const plainResults = fc
  .tuple(fc.array(fc.tuple(any.uint32, plainAnswer), { maxLength: 3 }), header, ascii)
  .map(([results, each, cluster]) => {
    const batch = new ResponseBatch();
    for (const [id, answer] of results) batch.add(id, { type: 'answer', answer });
    return batch.finish({ ...each, cluster });
  });

/** Both decoders of a response validate it, so they must also agree on the error. */
function outcomeOf(read: typeof readResults, bytes: Uint8Array): unknown {
  try {
    return read(Buffer.from(bytes));
  } catch (error) {
    return String(error);
  }
}

function isPlain(message: Message): boolean {
  if (message.type === 'appendReply') return message.result.type === 'matched' && message.result.index > 0;
  return message.type === 'append' || message.type === 'heartbeat' || message.type === 'heartbeatReply';
}

const plainMessage = any.message.filter(isPlain).map((message) => {
  if (message.type !== 'append') return encodeMessage(message);
  return encodeMessage({ ...message, entries: message.entries.map((entry) => ({ ...entry, kind: 'command' })) });
});

describe.each([
  { what: 'Raft message', plain: plainMessage, scan: scanMessage, decode: decodeAnyMessage },
  { what: 'command', plain: plainCommand, scan: scanCommand, decode: decodeAnyCommand },
  { what: 'pipeline request', plain: plainOperations, scan: scanOperations, decode: readAnyOperations },
  {
    what: 'pipeline response',
    plain: plainResults,
    scan: (bytes: Uint8Array) => scanResults(bytes) && outcomeOf(readResults, bytes),
    decode: (bytes: Uint8Array) => outcomeOf(readAnyResults, bytes),
  },
])('the scanner of a $what', ({ plain, scan, decode }) => {
  it('reads every plain message as protobufjs does', () => {
    fc.assert(
      fc.property(plain, (bytes) => {
        expect(scan(bytes)).toEqual(decode(Buffer.from(bytes)));
      }),
    );
  });

  it('declines a mutated message, or reads it as protobufjs does', () => {
    const samples = fc.sample(plain, { numRuns: 200, seed: 1 });
    const random = createRandom(1);
    const pick = (): Uint8Array => samples[nextInt(random, 0, samples.length - 1)] ?? new Uint8Array();
    let accepted = 0;
    for (let n = 0; n < MUTATIONS; n++) {
      const bytes = Buffer.from(n % 2 === 0 ? mutateBytes(pick(), pick(), random) : mutateFields(pick(), random));
      const scanned = scan(bytes);
      if (scanned === undefined) continue;
      accepted++;
      const decoded = decode(bytes);
      if (!isDeepStrictEqual(scanned, decoded)) expect(scanned, bytes.toString('hex')).toEqual(decoded);
    }
    expect(accepted).toBeGreaterThan(MUTATIONS / 50);
    expect(accepted).toBeLessThan(MUTATIONS / 2);
  });
});

it('the scanner declines a Raft message of any other form, or reads it as protobufjs does', () => {
  fc.assert(
    fc.property(any.message.map(encodeMessage), (bytes) => {
      expect([undefined, decodeAnyMessage(bytes)]).toContainEqual(scanMessage(bytes));
    }),
  );
});

it('the scanner leaves oversized and empty lists to the decoder that limits them', () => {
  const renewal = (count: number, domain: string): readonly [number, number, PipelineCall] =>
    [1, 1, { type: 'renew', leases: Array.from({ length: count }, () => ({ domain, token: 1 })) }] as never;
  const scans = (count: number, leases: number, domain = 'd'): boolean =>
    scanOperations(encodeOperations(Array.from({ length: count }, () => renewal(leases, domain)))) !== undefined;
  expect([scans(MAX_MESSAGE_OPERATIONS, 1), scans(1, MAX_RENEW_LEASES)]).toEqual([true, true]);
  expect([scans(MAX_MESSAGE_OPERATIONS + 1, 1), scans(1, MAX_RENEW_LEASES + 1), scans(1, 1, '')]).toEqual([
    false,
    false,
    false,
  ]);
});
