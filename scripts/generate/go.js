/** Generates the messages of the Go client, as `gofmt` would print them. */
import protobuf from 'protobufjs';
import { fieldsOf, isVarint, nameOf, oneofOf } from './schema.js';

/** The scalar types that `clients/go/internal/protobuf` supports. Go has the same names for them. */
const SCALARS = ['bool', 'int64', 'string', 'uint32'];

/**
 * Returns a Go file with a struct for each message of `LeaseService`, and binary codecs for those of `Pipeline`.
 * @param {import('./schema.js').Schema} schema
 * @returns {Buffer}
 */
export function goMessages({ enums, messages, services }) {
  const methods = services.filter(({ name }) => name === 'LeaseService').flatMap(({ methodsArray }) => methodsArray);
  const all = typesOf(methods);
  const binary = typesOf(methods.filter(({ name }) => name === 'Pipeline'));
  const parts = [
    '// Code generated from the .proto files by `npm run generate`. DO NOT EDIT.',
    '// Package generated has the messages of proto/fencepost/v1/lease.proto, which documents them.\npackage generated',
    'import "fencepost.invalid/fencepost/internal/protobuf"',
    ...enums.filter((type) => binary.has(type)).map(namesOf),
    ...messages
      .filter((message) => all.has(message))
      .flatMap((message) => [...structOf(message), ...(binary.has(message) ? codecOf(message) : [])]),
  ];
  return Buffer.from(`${parts.join('\n\n')}\n`);
}

/**
 * Returns the messages and enums that the methods use, directly or in a field.
 * @type {(methods: protobuf.Method[]) => Set<protobuf.ReflectionObject | null>}
 */
function typesOf(methods) {
  /** @type {Set<protobuf.ReflectionObject | null>} */
  const found = new Set(methods.flatMap((method) => [method.resolvedRequestType, method.resolvedResponseType]));
  for (const type of found)
    if (type instanceof protobuf.Type) for (const field of type.fieldsArray) found.add(field.resolvedType);
  return found;
}

/** @type {(type: protobuf.Enum) => string} */
function namesOf({ name, values }) {
  const lines = Object.keys(values).map((value) => `\t"${value}",\n`);
  return `var namesOf${name} = []protobuf.Enum{\n${lines.join('')}}`;
}

/** @type {(field: protobuf.Field) => string} */
function goName(field) {
  return protobuf.util.ucFirst(nameOf(field)).replace(/(Id|Ttl)(?![a-z])/g, (word) => word.toUpperCase());
}

/**
 * Whether a singular message field is a pointer. Go's JSON never omits a struct, and an empty message differs from an
 * unset one, so a request needs pointers. A response has them only in a oneof, so that no other omitted field can
 * cause a nil dereference.
 * @type {(field: protobuf.Field) => boolean}
 */
function isPointer(field) {
  return oneofOf(field) !== undefined || field.parent?.name.endsWith('Request') === true;
}

/** @type {(field: protobuf.Field) => string} */
function goType(field) {
  const { type, map, repeated, partOf, resolvedType } = field;
  if (map && type === 'string') return 'map[string]string';
  if (!map && resolvedType instanceof protobuf.Type)
    return repeated ? `[]${type}` : isPointer(field) ? `*${type}` : type;
  if (map || repeated || partOf !== null || (resolvedType === null && !SCALARS.includes(type)))
    throw new Error(`${field.fullName} has a type that the Go client lacks; add it to scripts/generate/go.js`);
  return resolvedType === null ? type : 'protobuf.Enum';
}

/** @type {(message: protobuf.Type) => string[]} */
function structOf(message) {
  const { name } = message;
  const fields = fieldsOf(message);
  if (fields.length === 0) return [`type ${name} struct{}`];
  /** @type {(column: typeof goName, field: protobuf.Field) => string} */
  const aligned = (column, field) => column(field).padEnd(Math.max(...fields.map((each) => column(each).length)));
  const lines = fields.map((field) => {
    const tag = `json:"${nameOf(field)},omitempty${field.long ? ',string' : ''}"`;
    return `\t${aligned(goName, field)} ${aligned(goType, field)} \`${tag}\`\n`;
  });
  const getter = `func (m ${name}) GetHeader() ResponseHeader {\n\treturn m.Header\n}`;
  return [`type ${name} struct {\n${lines.join('')}}`, ...('header' in message.fields ? [getter] : [])];
}

/** @type {(message: protobuf.Type) => string[]} */
function codecOf(message) {
  const fields = fieldsOf(message);
  const cases = fields.flatMap((field) => [
    `case ${field.id}<<3 | protobuf.${isVarint(field) ? 'Varint' : 'Delimited'}:`,
    ...indent(decodeField(field)),
  ]);
  const choice = ['switch tag := from.Tag(); tag {', ...cases, 'default:', '\tfrom.Skip(tag)', '}'];
  return [
    block(`func (m *${message.name}) Encode(to *protobuf.Writer)`, fields.flatMap(encodeField)),
    block(`func (m *${message.name}) Decode(from *protobuf.Reader, end int)`, block('for from.Before(end)', choice)),
  ].map((lines) => lines.join('\n'));
}

/** @type {(field: protobuf.Field) => string[]} */
function encodeField(field) {
  const { id, type, resolvedType } = field;
  const value = `m.${goName(field)}`;
  if (field.map) return [`to.Map(${id}, ${value})`];
  if (resolvedType === null) return [`to.${protobuf.util.ucFirst(type)}(${id}, ${value})`];
  if (resolvedType instanceof protobuf.Enum) return [`to.Enum(${id}, ${value}, namesOf${type})`];
  if (field.repeated) return block(`for at := range ${value}`, [`to.Message(${id}, ${value}[at].Encode)`]);
  const write = [`to.Message(${id}, ${value}.Encode)`];
  return isPointer(field) ? block(`if ${value} != nil`, write) : write;
}

/** @type {(field: protobuf.Field) => string[]} */
function decodeField(field) {
  const { type, resolvedType } = field;
  const value = `m.${goName(field)}`;
  if (field.map) return [`from.MapEntry(&${value})`];
  if (resolvedType === null) return [`${value} = from.${protobuf.util.ucFirst(type)}()`];
  if (resolvedType instanceof protobuf.Enum) return [`${value} = from.Enum(namesOf${type})`];
  const decode = '.Decode(from, from.End())';
  if (field.repeated) return [`${value} = append(${value}, ${type}{})`, `${value}[len(${value})-1]${decode}`];
  if (!isPointer(field)) return [value + decode];
  // The last member of a oneof wins, and repetitions of one member are merged.
  const members = field.partOf?.fieldsArray ?? [field];
  const targets = members.map((each) => `m.${goName(each)}`).join(', ');
  const values = members.map((each) => (each === field ? `new(${type})` : 'nil')).join(', ');
  return [...block(`if ${value} == nil`, [`${targets} = ${values}`]), value + decode];
}

/** @type {(head: string, body: string[]) => string[]} */
function block(head, body) {
  return [`${head} {`, ...indent(body), '}'];
}

/** @type {(lines: string[]) => string[]} */
function indent(lines) {
  return lines.map((line) => `\t${line}`);
}
