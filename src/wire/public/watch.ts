/** The wire form of `LeaseService.Watch`, for server and client. */
import type { Header } from '../../base/api.js';
import { MAX_DOMAIN_BYTES } from '../../base/domain.js';
import type { Revision } from '../../base/revision.js';
import { isCleanString, utf8Length } from '../../base/utf8.js';
import type { ChangeView, DecodedWatchMessage, WatchCall, WatchMessage, WatchUpdate } from '../../base/watch.js';
import { encode, fieldId, type Init, pooledEncoder } from '../codec/message.js';
import { FieldWriter } from '../codec/writer.js';
import { Event, LeaseService, WatchEvents, WatchRequest, WatchResponse } from '../generated/v1.js';
import { decodeRequest } from './elements.js';
import type { Unvalidated } from './messages.js';
import {
  decodeResponse,
  domain,
  integer,
  positive,
  readEnded,
  readHeader,
  readLease,
  required,
} from './response-decode.js';
import { wireHeader } from './response-encode.js';

const EVENTS_FIELD = fieldId(WatchResponse, 'events');
const EVENT_FIELD = fieldId(WatchEvents, 'events');

/** The replica gives all watchers the same events, and those at one position the same update. Each is encoded once. */
const encodedEvents = new WeakMap<ChangeView, Uint8Array>();
const encodedUpdates = new WeakMap<WatchUpdate, { readonly header: Header; readonly bytes: Buffer }>();
const encodePooled = pooledEncoder();
const writer = new FieldWriter();

/** A request that is not yet validated. */
export type UnvalidatedWatchRequest = Unvalidated<WatchRequest>;

/** The method definition for grpc-js servers and clients. */
export const WATCH_METHOD = {
  ...LeaseService.watch,
  requestSerialize: (call: WatchCall) => encode(WatchRequest, call),
  /** Never throws. A malformed request has no `message`, which {@link parseWatch} reports. */
  requestDeserialize: (bytes: Uint8Array) => decodeRequest(WatchRequest, bytes),
  /** Watchers that get the same message share the result, so it must not be modified. */
  responseSerialize: encodeMessage,
  /** Throws `UnexpectedResponse`. */
  responseDeserialize: (bytes: Uint8Array): DecodedWatchMessage => {
    const message = decodeResponse(WatchResponse, bytes);
    return { header: readHeader(required('header', message.header)), update: readPayload(message) };
  },
};

/** Validates a request. Returns the call, or all of its validation errors. */
export function parseWatch({
  message,
}: UnvalidatedWatchRequest): { readonly ok: WatchCall } | { readonly problems: readonly string[] } {
  if (message === undefined) return { problems: ['the bytes are not a valid watch request'] };
  const { prefix, startRevision } = message;
  const problems: string[] = [];
  // A longer prefix matches no domain, and would stay in memory for the life of the watch.
  if (utf8Length(prefix) > MAX_DOMAIN_BYTES) {
    problems.push(`prefix has ${utf8Length(prefix)} bytes; at most ${MAX_DOMAIN_BYTES} are allowed`);
  }
  if (!isCleanString(prefix)) problems.push('prefix is not well-formed UTF-8, or contains U+FFFD');
  if (startRevision < 0 || startRevision > Number.MAX_SAFE_INTEGER) {
    problems.push(`start_revision is ${startRevision.toString()}; it must be from 0 to 2^53 - 1`);
  }
  return problems.length > 0 ? { problems } : { ok: { prefix, startRevision: Number(startRevision) as Revision } };
}

function encodeMessage({ header, update }: WatchMessage): Buffer {
  const known = encodedUpdates.get(update);
  if (known?.header === header) return known.bytes;
  writer.clear();
  WatchResponse.write(writer, {
    header: wireHeader(header),
    progress: update.type === 'progress' ? {} : undefined,
    compacted: update.type === 'compacted' ? { oldestRevision: update.oldest } : undefined,
  });
  if (update.type === 'events') {
    const begun = writer.begin(EVENTS_FIELD);
    for (const event of update.events) writer.bytes(EVENT_FIELD, encodedEvents.get(event) ?? encodeEvent(event));
    writer.end(begun);
  }
  const bytes = writer.copy();
  encodedUpdates.set(update, { header, bytes });
  return bytes;
}

function encodeEvent(event: ChangeView): Uint8Array {
  const bytes = encodePooled<Init<Event>>(Event, wireEvent(event));
  encodedEvents.set(event, bytes);
  return bytes;
}

function wireEvent(change: ChangeView): Init<Event> {
  const { revision } = change;
  switch (change.type) {
    case 'granted':
      return { revision, granted: change.lease };
    case 'ended':
      return { revision, ended: change.ended, endedAtUnixMs: change.atUnixMs };
    case 'queueChanged':
      return { revision, queueChanged: change };
  }
}

function readPayload({ events, progress, compacted }: WatchResponse): WatchUpdate | undefined {
  if (events !== undefined) return { type: 'events', events: events.events.flatMap(readEvent) };
  if (progress !== undefined) return { type: 'progress' };
  return compacted && { type: 'compacted', oldest: positive('oldestRevision', compacted.oldestRevision) };
}

/** Skips an event of an unknown kind from a newer server. The known kinds are complete without it. */
function readEvent({ revision: at, granted, ended, queueChanged, endedAtUnixMs }: Event): ChangeView[] {
  const of = positive('revision', at);
  if (granted !== undefined) return [{ revision: of, type: 'granted', lease: readLease(granted) }];
  if (ended !== undefined) {
    const read = readEnded(ended);
    const lease = required('ended.lease', read.lease);
    return [
      { revision: of, type: 'ended', ended: { ...read, lease }, atUnixMs: integer('endedAtUnixMs', endedAtUnixMs) },
    ];
  }
  if (queueChanged === undefined) return [];
  const { domain: name, queueLength } = queueChanged;
  return [{ revision: of, type: 'queueChanged', domain: domain('domain', name), queueLength }];
}
