import fc from 'fast-check';
import protobuf from 'protobufjs';
import { describe, expect, it } from 'vitest';
import { FieldReader } from '../../../src/wire/codec/reader.js';

/** Reads strings until the reader throws, and returns them followed by the error. */
function texts(reader: protobuf.Reader): string[] {
  const read: string[] = [];
  try {
    for (;;) read.push(reader.string());
  } catch (error) {
    return [...read, String(error)];
  }
}

function bytesOf(all: readonly string[]): Uint8Array {
  return Uint8Array.from(all.reduce((writer, text) => writer.string(text), protobuf.Writer.create()).finish());
}

describe('the field reader', () => {
  it('returns and throws the same as protobufjs for strings, truncated strings and random bytes', () => {
    const whole = fc
      .array(fc.oneof(fc.string({ maxLength: 140, size: 'max' }), fc.string({ unit: 'binary' })))
      .map(bytesOf);
    const property = fc.property(
      fc.oneof(
        whole,
        whole.map((bytes) => bytes.subarray(0, -1)),
        fc.uint8Array({ maxLength: 300, size: 'max' }),
      ),
      (bytes) => {
        expect(texts(new FieldReader(bytes))).toEqual(texts(new protobuf.Reader(bytes)));
      },
    );
    fc.assert(property, { numRuns: 2_000 });
  });

  it('reads the correct strings when there are far more than its cache holds', () => {
    const all = Array.from({ length: 20_000 }, (_, at) => `orders/${at % 7_000}`);
    expect(texts(new FieldReader(bytesOf(all))).slice(0, -1)).toEqual(all);
  });
});
