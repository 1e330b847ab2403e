// Generated from the .proto files by `npm run generate`. Do not edit.
import * as runtime from '../codec/message.js';
import type { FieldReader } from '../codec/reader.js';
import type { FieldWriter } from '../codec/writer.js';

export interface Duration {
  readonly seconds: runtime.Int64;
  readonly nanos: number;
}

export const Duration: runtime.MessageType<Duration> = {
  name: 'google.protobuf.Duration',
  fields: [
    { id: 1, name: 'seconds', protoName: 'seconds', kind: 'int64' },
    { id: 2, name: 'nanos', protoName: 'nanos', kind: 'int32' },
  ],
  read: readDuration,
  write: writeDuration,
};

function readDuration(from: FieldReader, outer: number): Duration {
  let $seconds: runtime.Int64 = 0;
  let $nanos: number = 0;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $seconds = from.exactInteger();
        break;
      case 2:
        $nanos = from.int32();
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { seconds: $seconds, nanos: $nanos };
}

function writeDuration(to: FieldWriter, message: runtime.Init<Duration>): void {
  if (message.seconds !== undefined && message.seconds !== 0) to.int64(1, message.seconds, 'seconds');
  if (message.nanos !== undefined && message.nanos !== 0) to.int32(2, message.nanos, 'nanos');
}

export interface Any {
  readonly typeUrl: string;
  readonly value: Uint8Array;
}

export const Any: runtime.MessageType<Any> = {
  name: 'google.protobuf.Any',
  fields: [
    { id: 1, name: 'typeUrl', protoName: 'type_url', kind: 'string' },
    { id: 2, name: 'value', protoName: 'value', kind: 'bytes' },
  ],
  read: readAny,
  write: writeAny,
};

function readAny(from: FieldReader, outer: number): Any {
  let $typeUrl: string = '';
  let $value: Uint8Array = runtime.NO_BYTES;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $typeUrl = from.string();
        break;
      case 2:
        $value = from.bytes();
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { typeUrl: $typeUrl, value: $value };
}

function writeAny(to: FieldWriter, message: runtime.Init<Any>): void {
  if (message.typeUrl !== undefined && message.typeUrl !== '') to.string(1, message.typeUrl);
  if (message.value !== undefined && message.value.length > 0) to.bytes(2, message.value);
}

export interface ErrorInfo {
  readonly reason: string;
  readonly domain: string;
  readonly metadata: readonly runtime.Pair<string>[];
}

export const ErrorInfo: runtime.MessageType<ErrorInfo> = {
  name: 'google.rpc.ErrorInfo',
  fields: [
    { id: 1, name: 'reason', protoName: 'reason', kind: 'string' },
    { id: 2, name: 'domain', protoName: 'domain', kind: 'string' },
    { id: 3, name: 'metadata', protoName: 'metadata', kind: 'string', many: 'map' },
  ],
  read: readErrorInfo,
  write: writeErrorInfo,
};

function readErrorInfo(from: FieldReader, outer: number): ErrorInfo {
  let $reason: string = '';
  let $domain: string = '';
  let $metadata: runtime.Pair<string>[] | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $reason = from.string();
        break;
      case 2:
        $domain = from.string();
        break;
      case 3:
        ($metadata ??= []).push(from.pair((from) => from.string()));
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { reason: $reason, domain: $domain, metadata: runtime.mapOf($metadata) };
}

function writeErrorInfo(to: FieldWriter, message: runtime.Init<ErrorInfo>): void {
  if (message.reason !== undefined && message.reason !== '') to.string(1, message.reason);
  if (message.domain !== undefined && message.domain !== '') to.string(2, message.domain);
  for (const [key, value] of message.metadata ?? runtime.EMPTY) {
    const begun = to.begin(3);
    to.string(1, key);
    to.string(2, value);
    to.end(begun);
  }
}

export interface RetryInfo {
  readonly retryDelay: Duration | undefined;
}

export const RetryInfo: runtime.MessageType<RetryInfo> = {
  name: 'google.rpc.RetryInfo',
  fields: [{ id: 1, name: 'retryDelay', protoName: 'retry_delay', kind: 'message', type: () => Duration }],
  read: readRetryInfo,
  write: writeRetryInfo,
};

function readRetryInfo(from: FieldReader, outer: number): RetryInfo {
  let $retryDelay: Duration | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $retryDelay = readDuration(from, from.enter());
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { retryDelay: $retryDelay };
}

function writeRetryInfo(to: FieldWriter, message: runtime.Init<RetryInfo>): void {
  if (message.retryDelay !== undefined) {
    const begun = to.begin(1);
    writeDuration(to, message.retryDelay);
    to.end(begun);
  }
}

export interface Status {
  readonly code: number;
  readonly message: string;
  readonly details: readonly Any[];
}

export const Status: runtime.MessageType<Status> = {
  name: 'google.rpc.Status',
  fields: [
    { id: 1, name: 'code', protoName: 'code', kind: 'int32' },
    { id: 2, name: 'message', protoName: 'message', kind: 'string' },
    { id: 3, name: 'details', protoName: 'details', kind: 'message', type: () => Any, many: 'list' },
  ],
  read: readStatus,
  write: writeStatus,
};

function readStatus(from: FieldReader, outer: number): Status {
  let $code: number = 0;
  let $message: string = '';
  let $details: Any[] | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $code = from.int32();
        break;
      case 2:
        $message = from.string();
        break;
      case 3:
        ($details ??= []).push(readAny(from, from.enter()));
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { code: $code, message: $message, details: $details ?? runtime.EMPTY };
}

function writeStatus(to: FieldWriter, message: runtime.Init<Status>): void {
  if (message.code !== undefined && message.code !== 0) to.int32(1, message.code, 'code');
  if (message.message !== undefined && message.message !== '') to.string(2, message.message);
  for (const value of message.details ?? runtime.EMPTY) {
    const begun = to.begin(3);
    writeAny(to, value);
    to.end(begun);
  }
}
