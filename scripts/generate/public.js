/**
 * Generates the code of public messages. A decoder accepts any value and fills in defaults, because a request is
 * rejected with all of its problems at once. An encoder omits defaults.
 */
import protobuf from 'protobufjs';
import {
  append,
  fieldsOf,
  IMPORTS,
  labelsOf,
  nameOf,
  nested,
  oneofOf,
  readLoop,
  readValue,
  scalarOf,
  writeFunction,
} from './schema.js';

/**
 * Returns a module with a type and a `MessageType` for each message, and a table of methods for each service.
 * @param {import('./schema.js').Schema} schema
 * @returns {string}
 */
export function publicCodecs({ enums, messages, services }) {
  const types = messages.flatMap(messageCode);
  return [IMPORTS, ...enums.map(enumCode), ...types, ...services.map(serviceCode)].join('\n\n');
}

/**
 * Returns a module with the declarations that protobufjs needs to read the messages in JSON.
 * @param {readonly import('./schema.js').Schema[]} schemas
 * @returns {string}
 */
export function reflectionSchema(schemas) {
  const root = new protobuf.Root();
  for (const type of schemas.flatMap(({ enums, messages }) => [...enums, ...messages])) {
    // A nested declaration is part of its message.
    if (type.parent === null || type.parent instanceof protobuf.Type) continue;
    root.define(type.parent.fullName.slice(1)).addJSON({ [type.name]: type.toJSON() });
  }
  const declarations = JSON.stringify(root.toJSON());
  return `export const SCHEMA: string = ${JSON.stringify(declarations)};`;
}

/**
 * Returns a module with the type of each message in JSON.
 * @param {import('./schema.js').Schema} schema
 * @returns {string}
 */
export function jsonTypes({ enums, messages }) {
  return [
    ...enums.map(({ name, values }) => `export type ${name} = '${Object.keys(values).join("' | '")}';`),
    ...messages.map(
      ({ name, fieldsArray }) => `export interface ${name} { ${fieldsArray.map(jsonProperty).join('')} }`,
    ),
  ].join('\n\n');
}

/** @type {(field: protobuf.Field) => string} */
function jsonProperty(field) {
  const value = field.resolvedType?.name ?? (field.long || field.bytes ? 'string' : scalarOf(field).type);
  const type = field.map ? `Readonly<Record<string, ${value}>>` : field.repeated ? `readonly ${value}[]` : value;
  return `readonly ${nameOf(field)}?: ${type};`;
}

/** @type {(type: protobuf.Enum) => string} */
function enumCode(type) {
  const [labels, names] = [labelsOf(type), Object.keys(type.values)].map((list) => JSON.stringify(list));
  return `export const ${type.name} = { labels: ${labels}, names: ${names} } as const;
    export type ${type.name} = (typeof ${type.name}.labels)[number];`;
}

/** @type {(service: protobuf.Service) => string} */
function serviceCode({ name, fullName, methodsArray }) {
  const methods = methodsArray.map(
    (method) => `${protobuf.util.lcFirst(method.name)}: {
      path: '/${fullName.slice(1)}/${method.name}',
      request: ${method.requestType},
      requestStream: ${method.requestStream === true},
      response: ${method.responseType},
      responseStream: ${method.responseStream === true},
    }`,
  );
  return `export const ${name} = { ${methods.join()} } as const;`;
}

/** @type {(message: protobuf.Type) => string[]} */
function messageCode(message) {
  const { name, fullName } = message;
  const fields = fieldsOf(message);
  return [
    `export interface ${name} { ${fields.map((field) => `readonly ${nameOf(field)}: ${typeOf(field)};`).join('')} }`,
    `export const ${name}: runtime.MessageType<${name}> = {
      name: '${fullName.slice(1)}',
      fields: [${fields.map(describe).join()}],
      read: read${name},
      write: write${name},
    };`,
    `function read${name}(from: FieldReader, outer: number): ${name} {
      ${fields.map(declare).join('')}
      ${readLoop(message, readField)}
      return { ${fields.map((field) => `${nameOf(field)}: ${resultOf(field)}`).join()} };
    }`,
    writeFunction(name, `runtime.Init<${name}>`, fields.map(writeField)),
  ];
}

/** @type {(field: protobuf.Field) => boolean} */
function hasPresence({ map, repeated, partOf, resolvedType }) {
  return !map && !repeated && (partOf !== null || resolvedType instanceof protobuf.Type);
}

/**
 * Returns the type of one value. An enum value from a newer version stays a number.
 * @type {(field: protobuf.Field) => string}
 */
function elementOf(field) {
  const { resolvedType } = field;
  const name = resolvedType?.name ?? scalarOf(field).type;
  const value = resolvedType instanceof protobuf.Enum ? `(${name} | number)` : name;
  return field.map ? `runtime.Pair<${value}>` : value;
}

/** @type {(field: protobuf.Field) => string} */
function typeOf(field) {
  if (field.map || field.repeated) return `readonly ${elementOf(field)}[]`;
  return hasPresence(field) ? `${elementOf(field)} | undefined` : elementOf(field);
}

/** @type {(field: protobuf.Field) => string} */
function zeroOf(field) {
  return field.resolvedType instanceof protobuf.Enum ? `'${labelsOf(field.resolvedType)[0]}'` : scalarOf(field).zero;
}

/** @type {(field: protobuf.Field) => string} */
function describe(field) {
  const { id, map, repeated, resolvedType } = field;
  const protoName = field.name.replace(/[A-Z]/g, '_$&').toLowerCase();
  const parts = [`id: ${id}`, `name: '${nameOf(field)}'`, `protoName: '${protoName}'`];
  if (resolvedType instanceof protobuf.Type) parts.push(`kind: 'message', type: () => ${resolvedType.name}`);
  else parts.push(resolvedType === null ? `kind: '${field.type}'` : `kind: 'enum', type: ${resolvedType.name}`);
  if (map || repeated) parts.push(`many: '${map ? 'map' : 'list'}'`);
  const oneof = oneofOf(field);
  if (oneof !== undefined) parts.push(`oneof: '${oneof.name}'`);
  return `{ ${parts.join()} }`;
}

/** @type {(field: protobuf.Field) => string} */
function declare(field) {
  if (field.map || field.repeated) return `let $${nameOf(field)}: ${elementOf(field)}[] | undefined;`;
  return `let $${nameOf(field)}: ${typeOf(field)}${hasPresence(field) ? '' : ` = ${zeroOf(field)}`};`;
}

/** @type {(field: protobuf.Field) => string} */
function readField(field) {
  const { resolvedType } = field;
  const value = resolvedType instanceof protobuf.Enum ? `from.label(${resolvedType.name}.labels)` : readValue(field);
  if (field.map) return append(field, `from.pair((from) => ${value})`);
  return field.repeated ? append(field, value) : `$${nameOf(field)} = ${value};`;
}

/** @type {(field: protobuf.Field) => string} */
function resultOf(field) {
  const local = `$${nameOf(field)}`;
  if (field.map) return `runtime.mapOf(${local})`;
  return field.repeated ? `${local} ?? runtime.EMPTY` : local;
}

/** @type {(field: protobuf.Field) => string} */
function writeField(field) {
  const value = `message.${nameOf(field)}`;
  if (field.map) {
    const pair = nested(field.id, `to.string(1, key); ${writeValue(field, 2, 'value')}`);
    return `for (const [key, value] of ${value} ?? runtime.EMPTY) ${pair}`;
  }
  if (field.repeated) return `for (const value of ${value} ?? runtime.EMPTY) ${writeValue(field, field.id, 'value')}`;
  const differs = hasPresence(field) ? '' : ` && ${value}${field.bytes ? '.length > 0' : ` !== ${zeroOf(field)}`}`;
  return `if (${value} !== undefined${differs}) ${writeValue(field, field.id, value)}`;
}

/** @type {(field: protobuf.Field, id: number, value: string) => string} */
function writeValue({ name, type, resolvedType }, id, value) {
  if (resolvedType instanceof protobuf.Type) return nested(id, `write${resolvedType.name}(to, ${value});`);
  if (resolvedType !== null) return `to.label(${id}, ${value}, ${resolvedType.name}.labels);`;
  return `to.${type}(${id}, ${value}${type.includes('int') ? `, '${name}'` : ''});`;
}
