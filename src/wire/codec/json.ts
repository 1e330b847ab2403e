/**
 * Converts public messages to and from protobuf's canonical JSON (https://protobuf.dev/programming-guides/json).
 * The converters of protobufjs 7 would wrap an integer that is out of range, and ignore an unknown field.
 */
import {
  decode,
  type EnumType,
  type Field,
  type Int64,
  mapOf,
  type MessageType,
  NO_BYTES,
  type Pair,
} from './message.js';

/** The lowest and the highest value of each integer type. */
const RANGES = {
  int32: [-(2 ** 31), 2 ** 31 - 1],
  uint32: [0, 2 ** 32 - 1],
  int64: [-(2n ** 63n), 2n ** 63n - 1n],
} as const;
const INT64_DIGITS = 19;

/** An error quotes at most this many characters of a value. */
const MAX_SHOWN = 100;

const emptyMessages = new Map<MessageType, object>();

/** Returns the message in which every field has its default value. */
function defaultsOf(type: MessageType): Readonly<Record<string, unknown>> {
  if (!emptyMessages.has(type)) emptyMessages.set(type, decode(type, NO_BYTES));
  return emptyMessages.get(type) as Record<string, unknown>;
}

/**
 * Returns the JSON value of a message. Scripts rely on the defaults of the fields of 0.3.0, so those are included. A
 * later field is omitted at its default, because a strict client rejects a field that it does not know. For the
 * same reason, every nested message of the type `hidden` is omitted.
 */
export function toJson(type: MessageType, message: object, hidden?: MessageType): unknown {
  if (type.name === 'google.protobuf.Duration') return durationToJson(message as { seconds: Int64; nanos: number });
  const json: Record<string, unknown> = {};
  for (const field of type.fields) {
    const value = (message as Record<string, unknown>)[field.name] ?? defaultsOf(type)[field.name];
    if (field.omitDefault && isDefault(type, field, value)) continue;
    if (field.kind === 'message' && field.type() === hidden) continue;
    if (field.many === 'map')
      json[field.name] = Object.fromEntries(
        (value as Pair<unknown>[]).map(([key, each]) => [key, valueToJson(field, each, hidden)]),
      );
    else if (field.many === 'list')
      json[field.name] = (value as unknown[]).map((each) => valueToJson(field, each, hidden));
    else if (value !== undefined) json[field.name] = valueToJson(field, value, hidden);
  }
  return json;
}

function isDefault(type: MessageType, field: Field, value: unknown): boolean {
  if (field.many !== undefined) return (value as unknown[]).length === 0;
  const zero = defaultsOf(type)[field.name];
  // A value can have two forms, such as 0 and 0n, but it has only one in JSON.
  return zero === undefined ? value === undefined : valueToJson(field, value) === valueToJson(field, zero);
}

function valueToJson(field: Field, value: unknown, hidden?: MessageType): unknown {
  if (field.kind === 'message') return toJson(field.type(), value as object, hidden);
  if (field.kind === 'enum') return field.type.names[field.type.labels.indexOf(value as string)] ?? value;
  if (field.kind === 'bytes') return Buffer.from(value as Uint8Array).toString('base64');
  return field.kind === 'int64' ? String(value) : value;
}

/** The fraction has 0, 3, 6 or 9 digits. No message has a negative duration. */
function durationToJson({ seconds, nanos }: { readonly seconds: Int64; readonly nanos: number }): string {
  return `${seconds}.${String(nanos).padStart(9, '0')}`.replace(/\.?(000)+$/, '') + 's';
}

/**
 * Returns the message that the binary decoder would. Throws a `RangeError` that names the first invalid field. An unknown
 * field is an error, because ignoring a misspelt option of a lease would give up a protection.
 */
export function fromJson(type: MessageType, json: unknown, path = ''): object {
  const message = { ...defaultsOf(type) };
  const keysSeen = new Map<string, string>();
  for (const [key, value] of entriesOf(json, path || 'the body')) {
    const at = path === '' ? key : `${path}.${key}`;
    const field = type.fields.find(({ name, protoName }) => key === name || key === protoName);
    if (field === undefined) throw new RangeError(`the key ${shown(at)} is unknown`);
    if (value === null) continue;
    const rival = keysSeen.get(field.oneof ?? field.name);
    if (rival !== undefined) throw new RangeError(`${rival} and ${at} are both set; set only one`);
    keysSeen.set(field.oneof ?? field.name, at);
    message[field.name] = fieldFromJson(field, value, at);
  }
  return message;
}

function fieldFromJson(field: Field, json: unknown, path: string): unknown {
  if (field.many === undefined) return valueFromJson(field, json, path);
  if (field.many === 'list') {
    if (!Array.isArray(json)) reject(path, json, 'an array');
    return json.map((each, at) => valueFromJson(field, each, `${path}[${at}]`));
  }
  return mapOf(
    entriesOf(json, path).map(([key, each]) => [
      stringFromJson(key, `a key of ${path}`),
      valueFromJson(field, each, `${path}[${shown(key)}]`),
    ]),
  );
}

function valueFromJson(field: Field, json: unknown, path: string): unknown {
  switch (field.kind) {
    case 'message':
      return fromJson(field.type(), json, path);
    case 'enum':
      return enumFromJson(field.type, json, path);
    case 'bool':
      return typeof json === 'boolean' ? json : reject(path, json, 'true or false');
    case 'string':
      return stringFromJson(json, path);
    case 'bytes':
      return typeof json === 'string' && /^[\w+/-]*={0,2}$/.test(json)
        ? Buffer.from(json, 'base64')
        : reject(path, json, 'a string in base64');
    case 'int32':
    case 'uint32':
    case 'int64':
      return integerFromJson(field.kind, json, path);
  }
}

function enumFromJson({ labels, names }: EnumType, json: unknown, path: string): unknown {
  if (typeof json === 'number') return labels[json] ?? integerFromJson('int32', json, path);
  return labels[names.indexOf(json as string)] ?? reject(path, json, `one of ${names.join(', ')}`);
}

function stringFromJson(json: unknown, path: string): string {
  return typeof json === 'string' && json.isWellFormed() ? json : reject(path, json, 'a well-formed string');
}

/** An integer may be written as a number or as a string. */
function integerFromJson(kind: keyof typeof RANGES, json: unknown, path: string): Int64 {
  const [least, most] = RANGES[kind];
  const value = typeof json === 'string' && json.trim() !== '' ? parseInteger(kind, json) : json;
  if (typeof value !== 'bigint' && !(typeof value === 'number' && Number.isInteger(value)))
    reject(path, json, 'an integer');
  if (value < least || value > most)
    throw new RangeError(`${path} is ${shown(json)}, which is out of range; it must be from ${least} to ${most}`);
  // Adding 0 turns -0 into 0.
  return kind === 'int64' && (value < 0 || value > Number.MAX_SAFE_INTEGER) ? BigInt(value) : Number(value) + 0;
}

function parseInteger(kind: keyof typeof RANGES, text: string): Int64 | undefined {
  if (kind !== 'int64') return text.trim() === text ? Number(text) : undefined;
  try {
    // Unlike ProtoJSON, this accepts padding and prefixes such as 0x. Every release has, and their value is unambiguous.
    return BigInt(text);
  } catch {
    return parseDecimal(text);
  }
}

/** Parses an integer that has a fraction or an exponent, such as "1.5e3". `Number` could round it to another token. */
function parseDecimal(text: string): bigint | undefined {
  const [, whole, fraction = '', exponent = '0'] = /^(-?\d+)(?:\.(\d+))?(?:e([+-]?\d+))?$/i.exec(text) ?? [];
  if (whole === undefined) return undefined;
  const digits = BigInt(whole + fraction);
  const shift = Number(exponent) - fraction.length;
  // A huge power would stall the node. Beyond these bounds, every value but 0 is out of range or no integer anyway.
  if (shift >= 0) return digits * 10n ** BigInt(Math.min(shift, INT64_DIGITS));
  const divisor = 10n ** BigInt(Math.min(-shift, text.length));
  return digits % divisor === 0n ? digits / divisor : undefined;
}

function entriesOf(json: unknown, path: string): [string, unknown][] {
  return typeof json === 'object' && json !== null && !Array.isArray(json)
    ? Object.entries(json)
    : reject(path, json, 'an object');
}

function shown(json: unknown): string {
  if (typeof json === 'string')
    return JSON.stringify(json.length > MAX_SHOWN ? `${json.slice(0, MAX_SHOWN)}...` : json);
  if (typeof json !== 'object' || json === null) return String(json);
  return Array.isArray(json) ? 'an array' : 'an object';
}

function reject(path: string, json: unknown, expected: string): never {
  throw new RangeError(`${path} is ${shown(json)}; it must be ${expected}`);
}
