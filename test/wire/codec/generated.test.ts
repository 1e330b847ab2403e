/** Compares the codecs of every public message with Protobuf-ES, which passes protobuf's conformance suite. */
// @module-tag extended
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import * as es from '@bufbuild/protobuf';
import { FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { bytesFromJson } from '../../../src/wire/codec/from-json.js';
import { toJson } from '../../../src/wire/codec/json.js';
import { decode, encode, type MessageType } from '../../../src/wire/codec/message.js';
import { FieldReader } from '../../../src/wire/codec/reader.js';
import { Duration } from '../../../src/wire/generated/google.js';
import * as v1 from '../../../src/wire/generated/v1.js';
import { PROTO_DIRECTORY } from '../../support/proto-path.js';
import * as any from '../arbitraries.js';
import { sized } from '../../support/gate.js';

const schemaOf = (file: string) =>
  es.createFileRegistry(es.fromBinary(FileDescriptorSetSchema, readFileSync(join(PROTO_DIRECTORY, file))));
const messages = [...schemaOf('fencepost-v1.binpb').files].flatMap((file) => file.messages);

const SCALARS: Partial<Record<es.ScalarType, fc.Arbitrary<unknown>>> = {
  [es.ScalarType.BOOL]: fc.boolean(),
  [es.ScalarType.BYTES]: fc.base64String(),
  [es.ScalarType.INT64]: fc.oneof(any.count, fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n).map(String)),
  // Protobuf-ES drops a byte order mark.
  [es.ScalarType.STRING]: any.text.filter((text) => !text.startsWith('\ufeff')),
  [es.ScalarType.UINT32]: any.uint32,
};

function jsonOf({ members }: es.DescMessage, depth = 0): fc.Arbitrary<es.JsonObject> {
  const entryOf = (field: es.DescField) => {
    const value = field.message
      ? jsonOf(field.message, depth + 1)
      : field.enum
        ? fc.constantFrom<unknown>(99, -1, ...field.enum.values.map(({ name }) => name))
        : (SCALARS[field.scalar] ?? expect.fail(`no values for ${field.toString()}`));
    const many = {
      list: fc.array<unknown>(value, { maxLength: 2 }),
      map: fc.dictionary<string, unknown>(fc.string(), value),
    };
    const all = field.fieldKind === 'list' || field.fieldKind === 'map' ? many[field.fieldKind] : value;
    return fc.tuple(fc.constantFrom(field.name, field.jsonName), fc.option<unknown>(all));
  };
  const entries = (depth > 3 ? [] : members).map((each) =>
    each.kind === 'oneof' ? fc.oneof(...each.fields.map(entryOf)) : entryOf(each),
  );
  return fc.tuple(...entries).map((all) => Object.fromEntries(all) as es.JsonObject);
}

const ODD_VALUES = [
  ...[0, -0, -1, 1.5, 2 ** 31, 2 ** 32, 2 ** 53, 2 ** 63, 1e300, Infinity, true, [], [null], ['x'], [{}], {}, { x: 1 }],
  ...['', ' ', '1', ' 1', '-1', '1.0', '1e3', '0x10', '15s', 'true', '9223372036854775808', '\ud800', 'local'],
  ...[{ x: null }, { x: 'y' }, { '\ud800': '' }],
] as es.JsonValue[];

/** Protobuf-ES departs from ProtoJSON for some integers in strings, so those have tests of their own. */
function oddValuesOf(scalar: es.ScalarType | undefined): es.JsonValue[] {
  const skipped: es.JsonValue[] = scalar === es.ScalarType.INT64 ? [' ', ' 1', '0x10', '1.0', '1e3'] : ['0x10'];
  return ODD_VALUES.filter((value) => !skipped.includes(value));
}

function outcomeOf(convert: () => unknown): unknown {
  try {
    return JSON.parse(JSON.stringify(convert()));
  } catch {
    return 'rejected';
  }
}

describe.each(messages.map((message) => [message.name, message] as const))('%s', (name, theirs) => {
  const ours = (v1 as Record<string, unknown>)[name] as MessageType;
  const canonical = (bytes: Uint8Array) => es.toJson(theirs, es.fromBinary(theirs, bytes));
  const theirBytes = (json: es.JsonValue) => es.toBinary(theirs, es.fromJson(theirs, json));

  it('is converted between JSON and bytes alike, and a request is rejected alike', async () => {
    const property = fc.property(jsonOf(theirs), (json) => {
      const expected = canonical(theirBytes(json));
      expect(canonical(bytesFromJson(ours, json))).toEqual(expected);
      const message = decode(ours, theirBytes(json));
      expect(canonical(encode(ours, message))).toEqual(expected);
      expect(toJson(ours, message)).toEqual(es.toJson(theirs, es.fromJson(theirs, json), { alwaysEmitImplicit: true }));
    });
    await fc.assert(property, { numRuns: sized(5, 25) });
    for (const { jsonName, scalar } of name.endsWith('Request') ? theirs.fields : [])
      for (const json of oddValuesOf(scalar).map((value) => ({ [jsonName]: value }))) {
        const got = outcomeOf(() => canonical(bytesFromJson(ours, json)));
        expect(got, JSON.stringify(json)).toEqual(outcomeOf(() => canonical(theirBytes(json))));
      }
  });
});

describe('an int64 string', () => {
  const parse = (token: string) => decode(v1.LeaseRef, bytesFromJson(v1.LeaseRef, { token })).token;

  it.each([
    ['1e2', 100],
    ['1.0', 1],
    ['1500e-2', 15],
    ['1.796000000000001E+15', 1_796_000_000_000_001],
    ['9223372036854775807', 2n ** 63n - 1n],
    ['-1e2', -100n],
    ['0e999999999999', 0],
  ])('%j is exactly %s', (text, value) => {
    expect(parse(text)).toBe(value);
  });

  it.each(['', ' ', ' 16', '0x10', '1e', 'e2', '1.5'])('%j is no integer', (text) => {
    expect(() => parse(text)).toThrow(/token: (invalid|not an) integer/);
  });

  it.each(['9223372036854775808', '-1e19'])('%j is out of range', (text) => {
    expect(() => parse(text)).toThrow('token: out of range');
  });
});

it('JSON may set a field or a oneof only once', () => {
  expect(() => bytesFromJson(v1.AcquireRequest, { ttlMs: 1, ttl_ms: 2 })).toThrow('duplicate field: "ttl_ms"');
  expect(() => bytesFromJson(v1.ChangeMembersRequest, { add: {}, remove: {} })).toThrow('multiple values');
});

it.each([
  [0, 0, '0s'],
  [1_000, 0, '1000s'],
  [0, 50_000_000, '0.050s'],
  [1, 100_000, '1.000100s'],
])('a duration of %i s and %i ns is %s in JSON', (seconds, nanos, text) => {
  expect(toJson(Duration, { seconds, nanos })).toBe(text);
});

it('the last value of a repeated map key wins, and an absent value is empty', () => {
  const bytes = encode(v1.Waiter, {
    metadata: [
      ['b', '1'],
      ['a', '2'],
      ['b', '3'],
    ],
  });
  const keyOnly = Buffer.from('12030a0163', 'hex');
  expect(decode(v1.Waiter, Buffer.concat([bytes, keyOnly])).metadata.join(' ')).toBe('a,2 b,3 c,');
});

it('a string may not extend past its message, nor a message nest without end', () => {
  expect(() => decode(v1.ReleaseRequest, Buffer.from('0a030a0361' + '1001', 'hex'))).toThrow('ends after its message');
  const nested = (depth: number): object => (depth === 0 ? {} : { peers: [{ status: nested(depth - 1) }] });
  expect(() => decode(v1.GetStatusResponse, encode(v1.GetStatusResponse, nested(51)))).toThrow('nested more than 100');
});

it('the reader returns the correct strings when there are far more than its cache holds', () => {
  const all = Array.from({ length: 20_000 }, (_, at) => `orders/${at % 7_000}`);
  const from = new FieldReader(Buffer.from(all.map((text) => String.fromCharCode(text.length) + text).join('')));
  expect(all.map(() => from.string())).toEqual(all);
});
