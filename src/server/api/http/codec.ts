/** Reads requests and writes responses in protobuf's canonical JSON. */
import { gunzipSync } from 'node:zlib';
import { errorMessage } from '../../../base/error-message.js';
import { MAX_METADATA_BYTES, MAX_RENEW_LEASES } from '../../../base/limits.js';
import { bytesFromJson } from '../../../wire/codec/from-json.js';
import { toJson } from '../../../wire/codec/json.js';
import { decode, type MessageType } from '../../../wire/codec/message.js';
import { MAX_REQUEST_BYTES } from '../admission/account.js';
import type { Codec } from '../admission/call.js';

/** No valid request has this many JSON values. Parsing the 300 000 that fit into a request would stall the node. */
const MAX_VALUES = 8_192;
/** No valid string is this long, even if fully escaped. Parsing a token of a million digits would stall the node. */
const MAX_STRING_BYTES = 32 * 1024;

/** An error has at most this many characters of the parser's reason. */
const MAX_REASON_LENGTH = 200;

const [QUOTE, BACKSLASH, BRACKET, BRACE, COMMA] = Buffer.from('"\\[{,');

/** Rejects invalid UTF-8, and drops a byte order mark. */
const UTF8 = new TextDecoder('utf-8', { fatal: true });

/** Watchers share the binary form of a message, and so they share its JSON. */
const jsonOfBytes = new WeakMap<Buffer, Buffer>();

/** A request, or what is wrong with its body. */
export type Decoded = { readonly request: unknown } | { readonly problem: string };

/** Decodes a JSON request. An empty body is an empty message. */
export function requestFromJson(codec: Codec, body: Buffer): Decoded {
  const type = codec.request;
  const problem = sizeProblem(body);
  if (problem !== undefined) return { problem };
  let json: unknown;
  try {
    json = JSON.parse(UTF8.decode(body).trim() || '{}');
  } catch (error) {
    return { problem: `the body is not JSON in UTF-8: ${errorMessage(error)}` };
  }
  try {
    return { request: codec.requestDeserialize(Buffer.from(bytesFromJson(type, json))) };
  } catch (error) {
    const fields = type.fields.map(({ name }) => name).join(', ');
    const expected = fields === '' ? 'without fields' : `with the fields ${fields}`;
    // The library begins a full name with a dot, and quotes the whole value.
    const reason = errorMessage(error).replace(/^\./, '');
    const shown = reason.length > MAX_REASON_LENGTH ? `${reason.slice(0, MAX_REASON_LENGTH)}...` : reason;
    return { problem: `${shown}; ${type.name} is an object ${expected}` };
  }
}

/** Maps field names to their JSON form. */
export function jsonNames(type: MessageType, names = new Map<string, string>()): ReadonlyMap<string, string> {
  for (const field of type.fields) {
    if (field.protoName !== field.name) names.set(field.protoName, field.name);
    if (field.kind === 'message') jsonNames(field.type(), names);
  }
  return names;
}

/** Omits the names that `body` contains, which an error must quote unchanged. */
export function namesNotIn(names: ReadonlyMap<string, string>, body: Buffer): ReadonlyMap<string, string> {
  return body.includes('_') ? new Map([...names].filter(([protoName]) => !body.includes(protoName))) : names;
}

/** Decompresses a message, or returns what is wrong with it. The Connect protocol leaves an empty message as it is. */
export function gunzip(message: Buffer): Buffer | { readonly problem: string } {
  try {
    return message.length === 0 ? message : gunzipSync(message, { maxOutputLength: MAX_REQUEST_BYTES });
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'ERR_BUFFER_TOO_LARGE'
      ? {
          problem: `the body has more than ${MAX_REQUEST_BYTES} bytes after decompression; send fewer leases at a time`,
        }
      : { problem: `the body is not valid gzip: ${errorMessage(error)}` };
  }
}

/** Encodes a response as JSON. The result must not be modified. */
export function responseToJson(codec: Codec, response: unknown): Buffer {
  const stringify = (message: object): Buffer => Buffer.from(JSON.stringify(toJson(codec.response, message)));
  if (codec.toMessage !== undefined) return stringify(codec.toMessage(response));
  const bytes = codec.responseSerialize(response);
  const json = jsonOfBytes.get(bytes) ?? stringify(decode(codec.response, bytes));
  jsonOfBytes.set(bytes, json);
  return json;
}

/** Checks the body's values without building them. Each value follows a bracket, a brace or a comma. */
function sizeProblem(json: Buffer): string | undefined {
  const limits = `a request takes at most ${MAX_RENEW_LEASES} leases or ${MAX_METADATA_BYTES} bytes of metadata`;
  let values = 0;
  let stringStart: number | undefined;
  for (let at = 0; at < json.length; at++) {
    const byte = json[at];
    if (byte === QUOTE) stringStart = stringStart === undefined ? at : undefined;
    else if (stringStart !== undefined) {
      if (at - stringStart > MAX_STRING_BYTES) return `a string has more than ${MAX_STRING_BYTES} bytes; ${limits}`;
      if (byte === BACKSLASH) at++;
    } else if ((byte === BRACKET || byte === BRACE || byte === COMMA) && ++values > MAX_VALUES)
      return `the body has more than ${MAX_VALUES} JSON values; ${limits}`;
  }
  return undefined;
}
