/** Generates the OpenAPI description of the JSON API. It uses version 3.0, which the most generators can read. */
import protobuf from 'protobufjs';
import { fieldsOf, nameOf, oneofOf } from './schema.js';

/** @type {Readonly<Record<string, object>>} */
const SCALARS = {
  bool: { type: 'boolean' },
  bytes: { type: 'string', format: 'byte' },
  int64: { type: 'string', pattern: '^-?[0-9]+$' },
  string: { type: 'string' },
  uint32: { type: 'integer', format: 'int64', minimum: 0, maximum: 2 ** 32 - 1 },
};

/** @type {(name: string, kind?: string) => object} */
const ref = (name, kind = 'schemas') => ({ $ref: `#/components/${kind}/${name}` });
/** @type {(name: string) => object} */
const json = (name) => ({ 'application/json': { schema: ref(name) } });
/** @type {(description: string, schema?: object) => object} */
const described = (description, schema = { type: 'string' }) => ({ description, schema });

const ERROR_BODY = {
  type: 'object',
  description: 'An error of the Connect protocol.',
  required: ['code', 'message'],
  properties: {
    code: { type: 'string', description: 'The name of the gRPC status code, such as invalid_argument.' },
    message: { type: 'string' },
    details: { type: 'array', items: { type: 'object' } },
  },
};
const ERROR = {
  description: 'The call failed. A held domain, a queued request and an ended lease are not errors.',
  headers: {
    'fencepost-reason': described('A stable name from docs/errors.md, such as NO_LEADER.'),
    'fencepost-outcome': described('Whether the call may have taken effect.', {
      type: 'string',
      enum: ['not-done', 'unknown'],
    }),
    'retry-delay-ms': described('How long to wait before a retry. Absent if a retry cannot help.', { type: 'integer' }),
  },
  content: json('ConnectError'),
};
const PARAMETERS = {
  Timeout: {
    name: 'Connect-Timeout-Ms',
    in: 'header',
    ...described("The call's deadline, in milliseconds.", { type: 'integer', minimum: 0 }),
  },
  Wait: {
    name: 'wait',
    in: 'query',
    ...described('Waits for all of waitMs in this call, instead of returning `queued`.', { type: 'boolean' }),
  },
};

/**
 * Returns a module that exports the description.
 * @param {import('./schema.js').Schema} api
 * @returns {string}
 */
export function openApi({ services }) {
  // Backups and pipelines need gRPC.
  const served = services.filter(({ name }) => name !== 'BackupService');
  const methods = served.flatMap(({ methodsArray }) => methodsArray).filter(({ requestStream }) => !requestStream);
  /** @type {Set<protobuf.Type | protobuf.Enum | null>} */
  const types = new Set(methods.flatMap((method) => [method.resolvedRequestType, method.resolvedResponseType]));
  /** @type {Record<string, object>} */
  const schemas = { ConnectError: ERROR_BODY };
  for (const type of types) {
    if (type instanceof protobuf.Type) for (const field of fieldsOf(type)) types.add(field.resolvedType);
    if (type !== null) schemas[type.name] = { description: type.comment, ...schemaOf(type) };
  }
  const document = {
    openapi: '3.0.3',
    info: {
      title: 'Fencepost',
      version: 'v1',
      description: 'Leases with fencing tokens. A holder must follow the five rules in docs/other-languages.md.',
    },
    servers: [{ url: '/' }],
    security: [{}, { bearer: [] }],
    tags: served.map(({ name, comment }) => ({ name, description: comment })),
    paths: Object.fromEntries(
      methods.map((method) => [
        `/${method.parent?.fullName.slice(1) ?? ''}/${method.name}`,
        { post: operationOf(method) },
      ]),
    ),
    components: {
      schemas,
      parameters: PARAMETERS,
      responses: { Error: ERROR },
      securitySchemes: { bearer: { type: 'http', scheme: 'bearer' } },
    },
  };
  return `export const OPENAPI: object = ${JSON.stringify(document)};`;
}

/** @type {(method: protobuf.Method) => object} */
function operationOf({ name, parent, comment, requestType, responseType, responseStream }) {
  const success = responseStream
    ? {
        description: 'One message for each line. If the stream fails, its last line has an `error`.',
        content: { 'application/x-ndjson': { schema: ref(responseType) } },
      }
    : { description: 'The call succeeded.', content: json(responseType) };
  return {
    operationId: name,
    tags: [parent?.name],
    description: comment,
    parameters: (name === 'Acquire' ? ['Timeout', 'Wait'] : ['Timeout']).map((each) => ref(each, 'parameters')),
    requestBody: { required: true, content: json(requestType) },
    responses: { 200: success, '4XX': ref('Error', 'responses'), '5XX': ref('Error', 'responses') },
  };
}

/** @type {(type: protobuf.Type | protobuf.Enum) => object} */
function schemaOf(type) {
  if (type instanceof protobuf.Enum) {
    const names = Object.keys(type.values);
    return { type: 'string', enum: names, 'x-enum-descriptions': names.map((name) => type.comments[name]) };
  }
  const properties = Object.fromEntries(fieldsOf(type).map((field) => [nameOf(field), propertyOf(field)]));
  // A node rejects an unknown field of a request, but a later release may add fields to a response.
  return { type: 'object', properties, ...(type.name.endsWith('Request') && { additionalProperties: false }) };
}

/** @type {(field: protobuf.Field) => object} */
function propertyOf(field) {
  const value = field.resolvedType === null ? SCALARS[field.type] : ref(field.resolvedType.name);
  if (value === undefined) throw new Error(`${field.fullName} has the type ${field.type}; add it to SCALARS`);
  const rivals = oneofOf(field)?.fieldsArray.map(nameOf).join(', ');
  const description = `${field.comment ?? ''}${rivals === undefined ? '' : ` At most one of ${rivals} is set.`}`;
  if (field.map) return { description, type: 'object', additionalProperties: value };
  if (field.repeated) return { description, type: 'array', items: value };
  // OpenAPI 3.0 ignores the siblings of a reference.
  return field.resolvedType === null ? { description, ...value } : { description, allOf: [value] };
}
