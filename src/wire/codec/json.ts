/**
 * Converts public messages to protobuf's canonical JSON (https://protobuf.dev/programming-guides/json). protobufjs cannot
 * write the default values, on which scripts rely.
 */
import { decode, type Field, type Int64, type MessageType, NO_BYTES, type Pair } from './message.js';

const emptyMessages = new Map<MessageType, object>();

/** Returns the message in which every field has its default value. */
function defaultsOf(type: MessageType): Readonly<Record<string, unknown>> {
  if (!emptyMessages.has(type)) emptyMessages.set(type, decode(type, NO_BYTES));
  return emptyMessages.get(type) as Record<string, unknown>;
}

/** Returns the JSON value of a message. Only an unset field with presence, such as a nested message, is omitted. */
export function toJson(type: MessageType, message: object): unknown {
  if (type.name === 'google.protobuf.Duration') return durationToJson(message as { seconds: Int64; nanos: number });
  const json: Record<string, unknown> = {};
  for (const field of type.fields) {
    const value = (message as Record<string, unknown>)[field.name] ?? defaultsOf(type)[field.name];
    if (field.many === 'map')
      json[field.name] = Object.fromEntries(
        (value as Pair<unknown>[]).map(([key, each]) => [key, valueToJson(field, each)]),
      );
    else if (field.many === 'list') json[field.name] = (value as unknown[]).map((each) => valueToJson(field, each));
    else if (value !== undefined) json[field.name] = valueToJson(field, value);
  }
  return json;
}

function valueToJson(field: Field, value: unknown): unknown {
  if (field.kind === 'message') return toJson(field.type(), value as object);
  if (field.kind === 'enum') return field.type.names[field.type.labels.indexOf(value as string)] ?? value;
  if (field.kind === 'bytes') return Buffer.from(value as Uint8Array).toString('base64');
  return field.kind === 'int64' ? String(value) : value;
}

/** The fraction has 0, 3, 6 or 9 digits. No message has a negative duration. */
function durationToJson({ seconds, nanos }: { readonly seconds: Int64; readonly nanos: number }): string {
  return `${seconds}.${String(nanos).padStart(9, '0')}`.replace(/\.?(000)+$/, '') + 's';
}
