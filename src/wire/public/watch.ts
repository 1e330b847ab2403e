/** The wire form of `LeaseService.Watch`, for server and client. */
import type { Header } from '../../base/api.js';
import { unreachable } from '../../base/assert.js';
import { MAX_DOMAIN_BYTES } from '../../base/domain.js';
import { type Revision, ZERO_REVISION } from '../../base/revision.js';
import { utf8Length } from '../../base/utf8.js';
import type { ChangeView, WatchCall, WatchUpdate } from '../../base/watch.js';
import { streamMessages } from './messages.js';
import { isCleanString } from './request-parse.js';
import { domain, integer, readEnded, readHeader, readLease, revision } from './response-decode.js';
import { wireEnded, wireHeader, wireLease } from './response-encode.js';
import type { WireEvent, WireWatchRequest, WireWatchResponse } from './types.js';
import { UnexpectedResponse } from './unexpected-response.js';

/** One message of a watch. */
export interface WatchMessage {
  readonly header: Header;
  readonly update: WatchUpdate;
}

/** A message as a client decodes it. Its payload is undefined if this version does not know the kind. */
export interface DecodedWatchMessage {
  readonly header: Header;
  readonly update: WatchUpdate | undefined;
}

/** The method definition for grpc-js servers and clients. */
export interface WatchMethod {
  readonly path: string;
  readonly requestStream: false;
  readonly responseStream: true;
  readonly requestSerialize: (call: WatchCall) => Buffer;
  /** Never throws. A malformed request has no `message`, which {@link parseWatch} reports. */
  readonly requestDeserialize: (bytes: Buffer) => UnvalidatedWatchRequest;
  readonly responseSerialize: (message: WatchMessage) => Buffer;
  /** Throws `UnexpectedResponse`. */
  readonly responseDeserialize: (bytes: Buffer) => DecodedWatchMessage;
}

/** A request that is not yet validated. */
export interface UnvalidatedWatchRequest {
  /** Undefined if the bytes were malformed. */
  readonly message: WireWatchRequest | undefined;
}

const messages = streamMessages<WireWatchRequest, WireWatchResponse>('LeaseService', 'Watch');

/** `fencepost.v1.LeaseService/Watch`. */
export const WATCH_METHOD: WatchMethod = {
  path: messages.path,
  requestStream: false,
  responseStream: true,
  requestSerialize: ({ prefix, startRevision }) =>
    messages.encodeRequest({ prefix, startRevision: BigInt(startRevision) }),
  requestDeserialize: (bytes) => {
    try {
      return { message: messages.decodeRequest(bytes) };
    } catch {
      return { message: undefined };
    }
  },
  responseSerialize: ({ header, update }) =>
    messages.encodeResponse({ header: wireHeader(header), ...wirePayload(update) }),
  responseDeserialize: (bytes) => {
    try {
      return readMessage(messages.decodeResponse(bytes));
    } catch (error) {
      if (error instanceof UnexpectedResponse) throw error;
      throw new UnexpectedResponse('the message', 'is not a valid WatchResponse', { cause: error });
    }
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
  if (startRevision < 0n || startRevision > Number.MAX_SAFE_INTEGER) {
    problems.push(`start_revision is ${startRevision.toString()}; it must be from 0 to 2^53 - 1`);
  }
  return problems.length > 0 ? { problems } : { ok: { prefix, startRevision: Number(startRevision) as Revision } };
}

function wirePayload(update: WatchUpdate): Omit<WireWatchResponse, 'header'> {
  switch (update.type) {
    case 'events':
      return { events: { events: update.events.map(wireEvent) } };
    case 'progress':
      return { progress: {} };
    case 'compacted':
      return { compacted: { oldestRevision: BigInt(update.oldest) } };
  }
  return unreachable(update);
}

function wireEvent(change: ChangeView): WireEvent {
  const at = BigInt(change.revision);
  switch (change.type) {
    case 'granted':
      return { revision: at, granted: wireLease(change.lease), endedAtUnixMs: 0n };
    case 'ended':
      return { revision: at, ended: wireEnded(change.ended), endedAtUnixMs: BigInt(change.atUnixMs) };
    case 'queueChanged': {
      const { domain: name, queueLength } = change;
      return { revision: at, queueChanged: { domain: name, queueLength }, endedAtUnixMs: 0n };
    }
  }
  return unreachable(change);
}

function readMessage({ header, events, progress, compacted }: WireWatchResponse): DecodedWatchMessage {
  if (header === null) throw new UnexpectedResponse('header', 'is missing');
  const readPayload = (): WatchUpdate | undefined => {
    if (events !== undefined) return { type: 'events', events: events.events.flatMap(readEvent) };
    if (progress !== undefined) return { type: 'progress' };
    if (compacted === undefined) return undefined;
    return { type: 'compacted', oldest: positive('oldestRevision', compacted.oldestRevision) };
  };
  return { header: readHeader(header), update: readPayload() };
}

/** Skips an event of an unknown kind from a newer server. The known kinds are complete without it. */
function readEvent({ revision: at, granted, ended, queueChanged, endedAtUnixMs }: WireEvent): ChangeView[] {
  const of = positive('revision', at);
  if (granted !== undefined) return [{ revision: of, type: 'granted', lease: readLease(granted) }];
  if (ended !== undefined) {
    const read = readEnded(ended);
    const { lease } = read;
    if (lease === undefined) throw new UnexpectedResponse('ended.lease', 'is missing');
    return [
      { revision: of, type: 'ended', ended: { ...read, lease }, atUnixMs: integer('endedAtUnixMs', endedAtUnixMs) },
    ];
  }
  if (queueChanged === undefined) return [];
  const { domain: name, queueLength } = queueChanged;
  return [{ revision: of, type: 'queueChanged', domain: domain('domain', name), queueLength }];
}

function positive(field: string, value: bigint): Revision {
  const of = revision(field, value);
  if (of === ZERO_REVISION) throw new UnexpectedResponse(field, 'is 0');
  return of;
}
