/**
 * Generates the code of internal messages. A decoder validates each field by the options of `options.proto`, and
 * returns the type that the core uses. An encoder writes defaults too, because stored records are summed by their bytes.
 */
import protobuf from 'protobufjs';
import {
  append,
  docOf,
  fieldsOf,
  IMPORTS,
  isVarint,
  labelsOf,
  nested,
  oneofOf,
  readLoop,
  readValue,
  scalarOf,
  writeFunction,
} from './schema.js';

/** The rules that narrow the type of their field. The type checker compares them with `src/wire/codec/rules.ts`. */
const RULE_TYPES = new Map([
  ['bootId', 'ids.BootId'],
  ['directoryId', 'ids.DirectoryId'],
  ['directoryIdOrEmpty', "ids.DirectoryId | ''"],
  ['domain', 'ids.Domain'],
  ['incarnation', 'ids.Incarnation'],
  ['incarnationOrEmpty', "ids.Incarnation | ''"],
  ['leasedDomain', 'ids.Domain'],
  ['metadata', '(readonly [key: string, value: string])'],
  ['nodeId', 'ids.NodeId'],
  ['requestId', 'ids.RequestId'],
  ['revision', 'Revision'],
  ['token', 'Revision'],
]);

/** Zeroed bytes would otherwise read as a message of unknown fields. */
const REJECT_ZEROS = "case 0: throw new RangeError('a field has the number 0');";

/**
 * Returns a module with the type of each message. It imports only `base`, so that the core may use it.
 * @param {import('./schema.js').Schema} schema
 * @returns {string}
 */
export function internalTypes({ enums, messages }) {
  return [
    `import type * as ids from '../ids.js'; import type { Revision } from '../revision.js';`,
    ...enums.map((type) => `${docOf(type)}export type ${type.name} = '${labelsOf(type).slice(1).join("' | '")}';`),
    ...messages.map((message) => interfaceOf(message, tagOf(message, messages))),
  ].join('\n\n');
}

/**
 * Returns a module with a `Codec` for each message.
 * @param {import('./schema.js').Schema} schema
 * @returns {string}
 */
export function internalCodecs({ enums, messages }) {
  return [
    `import { LATEST_CLUSTER_VERSION } from '../../base/cluster-version.js';
      import type * as types from '../../base/generated/internal.js';
      import { checkFormatVersion } from '../codec/corrupt.js';
      import * as rules from '../codec/rules.js';
      ${IMPORTS}`,
    ...enums.map(
      (type) => `export const ${type.name} = [undefined, '${labelsOf(type).slice(1).join("','")}'] as const;`,
    ),
    ...messages.flatMap((message) => {
      const { name } = message;
      return [
        `export const ${name}: runtime.Codec<types.${name}> = { read: read${name}, write: write${name} };`,
        readFunction(message, tagOf(message, messages)),
        writeFunction(
          name,
          `types.${name}`,
          fieldsOf(message).map((field) => writeField(message, field)),
        ),
        newestFormat(message) > 1 ? formatFunction(message) : '',
      ];
    }),
  ].join('\n\n');
}

/** @type {(field: protobuf.Field) => string | undefined} */
function ruleOf({ options, type }) {
  return options?.['(rule)'] ?? (type === 'string' ? 'text' : undefined);
}

/** @type {(field: protobuf.Field) => number} */
function sinceOf({ options }) {
  return options?.['(since_format)'] ?? 1;
}

/** @type {(field: protobuf.Field) => boolean} */
function isFormat(field) {
  return ruleOf(field) === 'format' || ruleOf(field) === 'clusterVersion';
}

/**
 * A oneof of messages becomes one property. Its type is a union that is tagged with the field names.
 * @type {(field: protobuf.Field) => protobuf.OneOf | undefined}
 */
function unionOf(field) {
  const oneof = oneofOf(field);
  return oneof?.fieldsArray.every(({ resolvedType }) => resolvedType instanceof protobuf.Type) ? oneof : undefined;
}

/** @type {(message: protobuf.Type, all: protobuf.Type[]) => string | undefined} */
function tagOf(message, all) {
  return all.flatMap(fieldsOf).find((field) => field.resolvedType === message && unionOf(field) !== undefined)?.name;
}

/**
 * Returns one field for each local variable of a decoder. The first field of a union stands for all of them.
 * @type {(message: protobuf.Type) => protobuf.Field[]}
 */
function slotsOf(message) {
  return fieldsOf(message).filter((field) => (unionOf(field)?.fieldsArray[0] ?? field) === field);
}

/** @type {(field: protobuf.Field) => string} */
function propertyOf(field) {
  return (unionOf(field) ?? field).name;
}

/**
 * Says how an unset field is represented. A field that a later version added has no property, so that most records
 * keep their size in memory.
 * @type {(field: protobuf.Field) => 'never' | 'undefined' | 'absent'}
 */
function unsetOf(field) {
  if (field.options?.['(zero_is_unset)'] === true) return 'absent';
  if (field.partOf === null || unionOf(field) !== undefined) return 'never';
  return sinceOf(field) > 1 ? 'absent' : 'undefined';
}

/** @type {(message: protobuf.Type, tag: string | undefined) => string} */
function interfaceOf(message, tag) {
  const properties = slotsOf(message)
    .filter((field) => ruleOf(field) !== 'format')
    .map((field) => {
      const union = unionOf(field);
      const named = union?.fieldsArray.map(({ type }) => type).join('|') ?? field.resolvedType?.name;
      const value = RULE_TYPES.get(ruleOf(field) ?? '') ?? named ?? scalarOf(field).type;
      const type = { never: `: ${value}`, undefined: `: ${value} | undefined`, absent: `?: ${value} | undefined` }[
        unsetOf(field)
      ];
      return `${docOf(union ?? field)}readonly ${propertyOf(field)}${field.repeated ? `: readonly ${value}[]` : type};`;
    });
  if (tag !== undefined) properties.unshift(`readonly type: '${tag}';`);
  return `${docOf(message)}export interface ${message.name} {\n${properties.join('\n')}\n}`;
}

/** @type {(message: protobuf.Type, tag: string | undefined) => string} */
function readFunction(message, tag) {
  const type = `types.${message.name}`;
  const slots = slotsOf(message);
  const present = slots.filter((field) => unsetOf(field) !== 'absent' && ruleOf(field) !== 'format');
  const properties = present.map((field) => `${propertyOf(field)}: ${resultOf(field)}`);
  if (tag !== undefined) properties.unshift(`type: '${tag}'`);
  const additions = slots
    .filter((field) => unsetOf(field) === 'absent')
    .map(
      (field) =>
        `if ($${field.name} !== ${field.partOf === null ? 0 : 'undefined'}) message.${field.name} = ${resultOf(field)};`,
    );
  return `function read${message.name}(from: FieldReader, outer: number): ${type} {
    ${slots.map((field) => declare(field, type)).join('')}
    ${readLoop(message, (field) => checkTag(field) + readField(message, field), REJECT_ZEROS)}${slots
      .filter(isFormat)
      .map((field) => checkFormat(message, field))
      .join('')}
    const message: runtime.Mutable<${type}> = { ${properties.join()} };${additions.join('')}
    return message;
  }`;
}

/** @type {(field: protobuf.Field, owner: string) => string} */
function declare(field, owner) {
  const name = propertyOf(field);
  if (field.repeated) return `let $${name}: ${owner}['${name}'][number][] | undefined;`;
  if (field.resolvedType instanceof protobuf.Type) return `let $${name}: ${owner}['${name}'] | undefined;`;
  const { type, zero } = field.resolvedType === null ? scalarOf(field) : { type: 'number', zero: '0' };
  return field.partOf === null ? `let $${name} = ${zero};` : `let $${name}: ${type} | undefined;`;
}

/**
 * A list of numbers may be packed, so it has two wire types.
 * @type {(field: protobuf.Field) => string}
 */
function checkTag(field) {
  const expected = isVarint(field) ? (field.repeated ? '(tag & 7) === 2 ? 2 : 0' : 0) : 2;
  return `rules.wireType(tag, ${expected}, '${field.name}');`;
}

/** @type {(message: protobuf.Type, field: protobuf.Field) => string} */
function readField(message, field) {
  if (ruleOf(field) === 'metadata') return append(field, 'from.pair((from) => from.string())');
  if (field.repeated) return append(field, validated(field, readValue(field)));
  // The format is checked at once too, because the later fields of a newer record may break today's rules.
  return `$${propertyOf(field)} = ${readValue(field)};${isFormat(field) ? checkFormat(message, field) : ''}`;
}

/** @type {(message: protobuf.Type, field: protobuf.Field) => string} */
function checkFormat(message, field) {
  const newest = ruleOf(field) === 'format' ? newestFormat(message) : 'LATEST_CLUSTER_VERSION';
  return `checkFormatVersion(from.what, $${field.name}, ${newest});`;
}

/** @type {(field: protobuf.Field, value: string) => string} */
function validated(field, value) {
  if (field.resolvedType instanceof protobuf.Enum) return `rules.label(${field.type}, ${value}, '${field.name}')`;
  const rule = ruleOf(field);
  return rule === undefined || isFormat(field) ? value : `rules.${rule}(${value}, '${field.name}')`;
}

/** @type {(field: protobuf.Field) => string} */
function resultOf(field) {
  const name = propertyOf(field);
  if (ruleOf(field) === 'metadata') return validated(field, `$${name} ?? runtime.EMPTY`);
  if (field.repeated) return `$${name} ?? runtime.EMPTY`;
  if (field.resolvedType instanceof protobuf.Type && unsetOf(field) === 'never')
    return `$${name} ?? rules.${unionOf(field) === undefined ? 'missing' : 'unknownKind'}('${name}')`;
  const value = validated(field, `$${name}`);
  return unsetOf(field) === 'undefined' && value !== `$${name}`
    ? `$${name} === undefined ? undefined : ${value}`
    : value;
}

/**
 * Returns the code that runs `statement` for each value that the field has in `message`.
 * @type {(field: protobuf.Field, statement: (value: string) => string) => string}
 */
function forEachValue(field, statement) {
  const value = `message.${propertyOf(field)}`;
  if (field.repeated) return `for (const value of ${value}) ${statement('value')}`;
  if (unionOf(field) !== undefined) return `if (${value}.type === '${field.name}') ${statement(value)}`;
  if (unsetOf(field) === 'never') return statement(value);
  return field.partOf === null ? statement(`(${value} ?? 0)`) : `if (${value} !== undefined) ${statement(value)}`;
}

/** @type {(message: protobuf.Type, field: protobuf.Field) => string} */
function writeField(message, field) {
  const { id, name, type, resolvedType } = field;
  const rule = ruleOf(field);
  if (rule === 'format')
    return `to.uint32(${id}, ${newestFormat(message) > 1 ? `formatOf${message.name}(message)` : 1}, '${name}');`;
  return forEachValue(field, (value) => {
    if (rule === 'metadata')
      return nested(id, `to.cleanString(1, ${value}[0], '${name}'); to.cleanString(2, ${value}[1], '${name}');`);
    if (resolvedType instanceof protobuf.Type) return nested(id, `write${type}(to, ${value});`);
    if (resolvedType !== null) return `to.label(${id}, ${value}, ${type});`;
    if (type === 'string' && rule !== 'anyText') return `to.cleanString(${id}, ${value}, '${name}');`;
    return `to.${type}(${id}, ${value}${type.includes('int') ? `, '${name}'` : ''});`;
  });
}

/**
 * Returns the highest format that a message can need.
 * @type {(message: protobuf.Type) => number}
 */
function newestFormat(message) {
  return Math.max(1, ...message.fieldsArray.flatMap((field) => [sinceOf(field), inheritedFormat(field)]));
}

/**
 * A nested message raises the format of the enclosing one, unless it has a format of its own.
 * @type {(field: protobuf.Field) => number}
 */
function inheritedFormat({ resolvedType: type }) {
  return type instanceof protobuf.Type && !type.fieldsArray.some(isFormat) ? newestFormat(type) : 1;
}

/** @type {(message: protobuf.Type) => string} */
function formatFunction(message) {
  const steps = fieldsOf(message)
    .filter((field) => sinceOf(field) > 1 || inheritedFormat(field) > 1)
    .map((field) =>
      forEachValue(field, (value) => {
        const inner = inheritedFormat(field) > 1 ? `formatOf${field.type}(${value})` : '';
        const raise = `format = Math.max(format, ${sinceOf(field)}, ${inner});`;
        const implicit = field.partOf === null && !field.repeated && !(field.resolvedType instanceof protobuf.Type);
        return implicit ? `if (${value} !== ${scalarOf(field).zero}) ${raise}` : raise;
      }),
    );
  // A required field raises the format whatever its value.
  const parameter = steps.some((step) => step.includes('message.')) ? 'message' : '_message';
  return `/** Returns the lowest format that has all the fields that are set. */
    export function formatOf${message.name}(${parameter}: Omit<types.${message.name}, 'format'>): number {
      let format = 1;
      ${steps.join('\n')}
      return format;
    }`;
}
