/** Loads `.proto` files, and builds the pieces of code that the public and the internal codecs share. */
import { readdirSync } from 'node:fs';
import { isAbsolute, join } from 'node:path';
import protobuf from 'protobufjs';
import { root } from '../build/prepare.js';

/** @typedef {{ messages: protobuf.Type[], enums: protobuf.Enum[], services: protobuf.Service[] }} Schema */

/** The TypeScript type and the default value of each scalar type that the reader and the writer support. */
const SCALARS = new Map([
  ['bool', { type: 'boolean', zero: 'false' }],
  ['bytes', { type: 'Uint8Array', zero: 'runtime.NO_BYTES' }],
  ['int32', { type: 'number', zero: '0' }],
  ['int64', { type: 'runtime.Int64', zero: '0' }],
  ['string', { type: 'string', zero: "''" }],
  ['uint32', { type: 'number', zero: '0' }],
  ['uint64', { type: 'number', zero: '0' }],
]);

/** The imports of every file of codecs. */
export const IMPORTS = `import * as runtime from '../codec/message.js';
  import type { FieldReader } from '../codec/reader.js';
  import type { FieldWriter } from '../codec/writer.js';`;

/**
 * Loads the files below a folder of `proto`, and returns the declarations within one top-level package.
 * @param {string} folder
 * @param {string} namespace
 * @returns {Schema}
 */
export function load(folder, namespace) {
  const directory = join(root, 'proto', folder);
  const names = readdirSync(directory, { recursive: true, encoding: 'utf8' }).filter((name) => name.endsWith('.proto'));
  const loaded = new protobuf.Root();
  loaded.resolvePath = (_origin, target) =>
    isAbsolute(target)
      ? target
      : join(root, target.startsWith('google/') ? 'node_modules/protobufjs' : 'proto', target);
  loaded
    .loadSync(
      names.sort().map((name) => join(directory, name)),
      { alternateCommentMode: true },
    )
    .resolveAll();
  const all = declarations(loaded).filter(({ fullName }) => fullName.startsWith(`.${namespace}.`));
  return {
    messages: all.filter((each) => each instanceof protobuf.Type),
    enums: all.filter((each) => each instanceof protobuf.Enum),
    services: all.filter((each) => each instanceof protobuf.Service),
  };
}

/**
 * @param {protobuf.ReflectionObject} parent
 * @returns {protobuf.ReflectionObject[]}
 */
function declarations(parent) {
  return parent instanceof protobuf.Namespace ? [parent, ...parent.nestedArray.flatMap(declarations)] : [parent];
}

/**
 * Returns the fields in the order in which they are written.
 * @param {protobuf.Type} message
 * @returns {protobuf.Field[]}
 */
export function fieldsOf(message) {
  return message.fieldsArray.toSorted((left, right) => left.id - right.id);
}

/**
 * Returns the property name of a field. protobufjs leaves the names of its built-in types in snake case.
 * @param {protobuf.Field} field
 * @returns {string}
 */
export function nameOf(field) {
  return protobuf.util.camelCase(field.name);
}

/**
 * @param {protobuf.Field} field
 * @returns {{ type: string, zero: string }}
 */
export function scalarOf(field) {
  const scalar = SCALARS.get(field.type);
  if (scalar === undefined)
    throw new Error(`${field.fullName} has the type ${field.type}; use one of ${[...SCALARS.keys()].join(', ')}`);
  return scalar;
}

/**
 * Returns the oneof of a field. The oneof that protobufjs creates for an `optional` field does not count.
 * @param {protobuf.Field} field
 * @returns {protobuf.OneOf | undefined}
 */
export function oneofOf(field) {
  return field.options?.['proto3_optional'] === true ? undefined : (field.partOf ?? undefined);
}

/**
 * Returns the program's names for the values of an enum, by number: `END_REASON_LEFT_QUEUE` is `left_queue`.
 * @param {protobuf.Enum} type
 * @returns {string[]}
 */
export function labelsOf(type) {
  const prefix = `${type.name.replace(/(?<=.)[A-Z]/g, '_$&').toUpperCase()}_`;
  return Object.entries(type.values).map(([name, number], at) => {
    if (number !== at) throw new Error(`${type.fullName}.${name} is ${number}; number the values from 0, without gaps`);
    return type.valuesOptions?.[name]?.['(label)'] ?? name.replace(prefix, '').toLowerCase();
  });
}

/**
 * Returns a declaration's comment as a docstring.
 * @param {{ comment: string | null }} declaration
 * @returns {string}
 */
export function docOf({ comment }) {
  if (!comment) return '';
  const text = comment.replaceAll('*/', '*\\/');
  return text.includes('\n') ? `/**\n${text.replace(/^/gm, ' * ')}\n */\n` : `/** ${text} */\n`;
}

/**
 * Returns the expression that reads one value of a field. An enum value is read as its number.
 * @param {protobuf.Field} field
 * @returns {string}
 */
export function readValue({ name, type, resolvedType }) {
  if (resolvedType instanceof protobuf.Type) return `read${resolvedType.name}(from, from.enter())`;
  if (resolvedType !== null) return 'from.int32()';
  if (type === 'uint64') return `from.safeInteger('${name}')`;
  if (type === 'int64') return 'from.exactInteger()';
  // A request id would only displace the strings that recur from the cache.
  return name === 'requestId' ? 'from.uniqueString()' : `from.${type}()`;
}

/**
 * Whether a value of the field is a varint. Every other supported type is length-delimited.
 * @param {protobuf.Field} field
 * @returns {boolean}
 */
export function isVarint({ resolvedType, type }) {
  return resolvedType instanceof protobuf.Enum || type in protobuf.types.packed;
}

/**
 * Returns the statement that adds an element to the list of a repeated field.
 * @param {protobuf.Field} field
 * @param {string} element
 * @returns {string}
 */
export function append(field, element) {
  const push = `($${nameOf(field)} ??= []).push(${element})`;
  return isVarint(field) && !field.map ? `from.eachPacked(tag, () => ${push});` : `${push};`;
}

/**
 * Returns the loop over the fields of an encoded message. Like protobufjs, it reads a known field by its declared
 * type, keeps the last of several values, and skips unknown fields.
 * @param {protobuf.Type} message
 * @param {(field: protobuf.Field) => string} read the statements for one occurrence of a field
 * @param {string} [moreCases] cases for field numbers that the message does not have
 * @returns {string}
 */
export function readLoop(message, read, moreCases = '') {
  return `while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      ${fieldsOf(message)
        .map((field) => `case ${field.id}: ${read(field)} break;`)
        .join('\n')}
      ${moreCases}default: from.skipType(tag & 7);
    }
  }
  from.leave(outer);`;
}

/**
 * Returns the block that writes a nested message.
 * @param {number} id the field's number
 * @param {string} body the statements that write its fields
 * @returns {string}
 */
export function nested(id, body) {
  return `{ const begun = to.begin(${id}); ${body} to.end(begun); }`;
}

/**
 * Returns the function that writes a message.
 * @param {string} name the message's name
 * @param {string} type the type of the value to write
 * @param {string[]} statements
 * @returns {string}
 */
export function writeFunction(name, type, statements) {
  const unused = statements.length === 0 ? '_' : '';
  return `function write${name}(${unused}to: FieldWriter, ${unused}message: ${type}): void { ${statements.join('\n')} }`;
}
