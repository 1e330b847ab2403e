/** A Frame must match the messages of each stream in `peer.proto`. */
// @module-tag extended
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { CorruptBytes } from '../../../src/wire/codec/corrupt.js';
import {
  decodeSnapshotResponse,
  decodeFrame,
  doneFrame,
  helloFrame,
  numberFrame,
  partFrame,
} from '../../../src/wire/peer/frames.js';
import { encodeHello } from '../../../src/wire/peer/hello.js';
import { encodeMessage } from '../../../src/wire/peer/message.js';
import { chunkBytes } from '../../support/chunks.js';
import * as any from '../arbitraries.js';
import { fieldsIn, made } from '../reference.js';

describe('a frame', () => {
  it.each(['ControlRequest', 'AppendRequest'])('of parts decodes as a %s', async (name) => {
    await fc.assert(
      fc.property(any.hello, fc.array(any.message, { maxLength: 4 }), (hello, messages) => {
        const frames = [
          helloFrame(encodeHello(hello)),
          ...messages.map((message) => partFrame(encodeMessage(message))),
        ];
        expect(fieldsIn(name, Buffer.concat(frames))).toEqual({
          hello: fieldsIn('Hello', encodeHello(hello)),
          messages: messages.map((message) => fieldsIn('CoreMessage', encodeMessage(message))),
        });
      }),
      { numRuns: 30 },
    );
  });

  it('that protobufjs writes is decoded', () => {
    const frame = made('ForwardRequest', {
      calls: [{ id: 1 }, { id: 2 }],
      cancelled: [3, 2 ** 40],
    });
    const { hello, parts, numbers } = decodeFrame(frame, 'frame');
    expect(hello).toBeUndefined();
    expect(parts).toHaveLength(2);
    expect(numbers).toEqual([3, 2 ** 40]);
    expect(fieldsIn('ForwardRequest', numberFrame(7))['cancelled']).toHaveLength(1);
  });

  it('of a snapshot carries the chunk, and its response carries the request number', async () => {
    await fc.assert(
      fc.property(any.chunk, any.count, (chunk, request) => {
        const bytes = chunkBytes(chunk);
        const fields = fieldsIn('InstallSnapshotRequest', partFrame(bytes));
        expect(Buffer.from(fields['chunk'] as Uint8Array).equals(bytes)).toBe(true);
        expect(decodeSnapshotResponse(doneFrame(request)).doneRequest).toBe(request);
        expect(decodeSnapshotResponse(made('InstallSnapshotResponse', { doneRequest: request })).doneRequest).toBe(
          request,
        );
      }),
      { numRuns: 20 },
    );
  });

  it.each(['0000', '0800', '1000', '1d00'])('%s, with field 0 or a wrong wire type, is rejected', (hex) => {
    expect(() => decodeFrame(Buffer.from(hex, 'hex'), 'frame')).toThrow(CorruptBytes);
  });

  it('of random bytes is decoded or rejected as corrupt', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 60 }), (bytes) => {
        for (const decode of [decodeFrame, decodeSnapshotResponse]) {
          try {
            decode(bytes, 'frame');
          } catch (error) {
            expect(error).toBeInstanceOf(CorruptBytes);
          }
        }
      }),
      { numRuns: 500 },
    );
  });
});
