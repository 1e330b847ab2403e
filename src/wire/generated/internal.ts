// Generated from the .proto files by `npm run generate`. Do not edit.
import { LATEST_CLUSTER_VERSION } from '../../base/cluster-version.js';
import type * as types from '../../base/generated/internal.js';
import { checkFormatVersion } from '../codec/corrupt.js';
import * as rules from '../codec/rules.js';
import * as runtime from '../codec/message.js';
import type { FieldReader } from '../codec/reader.js';
import type { FieldWriter } from '../codec/writer.js';

export const ForwardedMethod = [
  undefined,
  'acquire',
  'renew',
  'release',
  'withdraw',
  'verify',
  'get',
  'forceRelease',
  'transferLeadership',
  'list',
  'changeLimits',
  'changeMembers',
  'changeSemaphore',
  'listSemaphores',
  'lifeline',
  'changeSchedule',
  'listSchedules',
] as const;

export const LifelineStep = [undefined, 'opened', 'witness', 'closed'] as const;

export const FailureOutcome = [undefined, 'not-done', 'unknown'] as const;

export const EntryKind = [undefined, 'noop', 'command', 'configuration'] as const;

export const ScheduleChange = [undefined, 'trigger', 'skip', 'skip_all', 'delete'] as const;

export const FinishReason = [
  undefined,
  'expired',
  'released',
  'withdrawn',
  'force_released',
  'earlier_history',
  'left_queue',
] as const;

export const GetMemberStatusRequest: runtime.Codec<types.GetMemberStatusRequest> = {
  read: readGetMemberStatusRequest,
  write: writeGetMemberStatusRequest,
};

function readGetMemberStatusRequest(from: FieldReader, outer: number): types.GetMemberStatusRequest {
  let $hello: types.GetMemberStatusRequest['hello'] | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 2, 'hello');
        $hello = readHello(from, from.enter());
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.GetMemberStatusRequest> = { hello: $hello ?? rules.missing('hello') };
  return message;
}

function writeGetMemberStatusRequest(to: FieldWriter, message: types.GetMemberStatusRequest): void {
  {
    const begun = to.begin(1);
    writeHello(to, message.hello);
    to.end(begun);
  }
}

export const GetMemberStatusResponse: runtime.Codec<types.GetMemberStatusResponse> = {
  read: readGetMemberStatusResponse,
  write: writeGetMemberStatusResponse,
};

function readGetMemberStatusResponse(from: FieldReader, outer: number): types.GetMemberStatusResponse {
  let $hello: types.GetMemberStatusResponse['hello'] | undefined;
  let $status = runtime.NO_BYTES;
  let $hashScheme = '';
  let $committed: types.GetMemberStatusResponse['committed'] | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 2, 'hello');
        $hello = readHello(from, from.enter());
        break;
      case 2:
        rules.wireType(tag, 2, 'status');
        $status = from.bytes();
        break;
      case 3:
        rules.wireType(tag, 2, 'hashScheme');
        $hashScheme = from.string();
        break;
      case 4:
        rules.wireType(tag, 2, 'committed');
        $committed = readCommittedMembers(from, from.enter());
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.GetMemberStatusResponse> = {
    hello: $hello ?? rules.missing('hello'),
    status: $status,
    hashScheme: rules.name($hashScheme, 'hashScheme'),
    committed: $committed,
  };
  return message;
}

function writeGetMemberStatusResponse(to: FieldWriter, message: types.GetMemberStatusResponse): void {
  {
    const begun = to.begin(1);
    writeHello(to, message.hello);
    to.end(begun);
  }
  to.bytes(2, message.status);
  to.cleanString(3, message.hashScheme, 'hashScheme');
  if (message.committed !== undefined) {
    const begun = to.begin(4);
    writeCommittedMembers(to, message.committed);
    to.end(begun);
  }
}

export const CommittedMembers: runtime.Codec<types.CommittedMembers> = {
  read: readCommittedMembers,
  write: writeCommittedMembers,
};

function readCommittedMembers(from: FieldReader, outer: number): types.CommittedMembers {
  let $index = 0;
  let $members: types.CommittedMembers['members'][number][] | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 0, 'index');
        $index = from.safeInteger('index');
        break;
      case 2:
        rules.wireType(tag, 2, 'members');
        ($members ??= []).push(readMember(from, from.enter()));
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.CommittedMembers> = { index: $index, members: $members ?? runtime.EMPTY };
  return message;
}

function writeCommittedMembers(to: FieldWriter, message: types.CommittedMembers): void {
  to.uint64(1, message.index, 'index');
  for (const value of message.members) {
    const begun = to.begin(2);
    writeMember(to, value);
    to.end(begun);
  }
}

export const HashStateRequest: runtime.Codec<types.HashStateRequest> = {
  read: readHashStateRequest,
  write: writeHashStateRequest,
};

function readHashStateRequest(from: FieldReader, outer: number): types.HashStateRequest {
  let $hello: types.HashStateRequest['hello'] | undefined;
  let $index = 0;
  let $hashScheme = '';
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 2, 'hello');
        $hello = readHello(from, from.enter());
        break;
      case 2:
        rules.wireType(tag, 0, 'index');
        $index = from.safeInteger('index');
        break;
      case 3:
        rules.wireType(tag, 2, 'hashScheme');
        $hashScheme = from.string();
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.HashStateRequest> = {
    hello: $hello ?? rules.missing('hello'),
    index: $index,
    hashScheme: rules.name($hashScheme, 'hashScheme'),
  };
  return message;
}

function writeHashStateRequest(to: FieldWriter, message: types.HashStateRequest): void {
  {
    const begun = to.begin(1);
    writeHello(to, message.hello);
    to.end(begun);
  }
  to.uint64(2, message.index, 'index');
  to.cleanString(3, message.hashScheme, 'hashScheme');
}

export const HashStateResponse: runtime.Codec<types.HashStateResponse> = {
  read: readHashStateResponse,
  write: writeHashStateResponse,
};

function readHashStateResponse(from: FieldReader, outer: number): types.HashStateResponse {
  let $hello: types.HashStateResponse['hello'] | undefined;
  let $revision = 0;
  let $hash = '';
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 2, 'hello');
        $hello = readHello(from, from.enter());
        break;
      case 2:
        rules.wireType(tag, 0, 'revision');
        $revision = from.safeInteger('revision');
        break;
      case 3:
        rules.wireType(tag, 2, 'hash');
        $hash = from.string();
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.HashStateResponse> = {
    hello: $hello ?? rules.missing('hello'),
    revision: rules.revision($revision, 'revision'),
    hash: rules.name($hash, 'hash'),
  };
  return message;
}

function writeHashStateResponse(to: FieldWriter, message: types.HashStateResponse): void {
  {
    const begun = to.begin(1);
    writeHello(to, message.hello);
    to.end(begun);
  }
  to.uint64(2, message.revision, 'revision');
  to.cleanString(3, message.hash, 'hash');
}

export const MemberHash: runtime.Codec<types.MemberHash> = { read: readMemberHash, write: writeMemberHash };

function readMemberHash(from: FieldReader, outer: number): types.MemberHash {
  let $node = '';
  let $directory = '';
  let $hash = '';
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 2, 'node');
        $node = from.string();
        break;
      case 2:
        rules.wireType(tag, 2, 'directory');
        $directory = from.string();
        break;
      case 3:
        rules.wireType(tag, 2, 'hash');
        $hash = from.string();
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.MemberHash> = {
    node: rules.nodeId($node, 'node'),
    directory: rules.directoryId($directory, 'directory'),
    hash: rules.name($hash, 'hash'),
  };
  return message;
}

function writeMemberHash(to: FieldWriter, message: types.MemberHash): void {
  to.cleanString(1, message.node, 'node');
  to.cleanString(2, message.directory, 'directory');
  to.cleanString(3, message.hash, 'hash');
}

export const ReportDivergenceRequest: runtime.Codec<types.ReportDivergenceRequest> = {
  read: readReportDivergenceRequest,
  write: writeReportDivergenceRequest,
};

function readReportDivergenceRequest(from: FieldReader, outer: number): types.ReportDivergenceRequest {
  let $hello: types.ReportDivergenceRequest['hello'] | undefined;
  let $index = 0;
  let $hashes: types.ReportDivergenceRequest['hashes'][number][] | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 2, 'hello');
        $hello = readHello(from, from.enter());
        break;
      case 2:
        rules.wireType(tag, 0, 'index');
        $index = from.safeInteger('index');
        break;
      case 3:
        rules.wireType(tag, 2, 'hashes');
        ($hashes ??= []).push(readMemberHash(from, from.enter()));
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.ReportDivergenceRequest> = {
    hello: $hello ?? rules.missing('hello'),
    index: $index,
    hashes: $hashes ?? runtime.EMPTY,
  };
  return message;
}

function writeReportDivergenceRequest(to: FieldWriter, message: types.ReportDivergenceRequest): void {
  {
    const begun = to.begin(1);
    writeHello(to, message.hello);
    to.end(begun);
  }
  to.uint64(2, message.index, 'index');
  for (const value of message.hashes) {
    const begun = to.begin(3);
    writeMemberHash(to, value);
    to.end(begun);
  }
}

export const ReportDivergenceResponse: runtime.Codec<types.ReportDivergenceResponse> = {
  read: readReportDivergenceResponse,
  write: writeReportDivergenceResponse,
};

function readReportDivergenceResponse(from: FieldReader, outer: number): types.ReportDivergenceResponse {
  let $hello: types.ReportDivergenceResponse['hello'] | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 2, 'hello');
        $hello = readHello(from, from.enter());
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.ReportDivergenceResponse> = { hello: $hello ?? rules.missing('hello') };
  return message;
}

function writeReportDivergenceResponse(to: FieldWriter, message: types.ReportDivergenceResponse): void {
  {
    const begun = to.begin(1);
    writeHello(to, message.hello);
    to.end(begun);
  }
}

export const ReadHistoryRequest: runtime.Codec<types.ReadHistoryRequest> = {
  read: readReadHistoryRequest,
  write: writeReadHistoryRequest,
};

function readReadHistoryRequest(from: FieldReader, outer: number): types.ReadHistoryRequest {
  let $hello: types.ReadHistoryRequest['hello'] | undefined;
  let $query = runtime.NO_BYTES;
  let $floor = 0;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 2, 'hello');
        $hello = readHello(from, from.enter());
        break;
      case 2:
        rules.wireType(tag, 2, 'query');
        $query = from.bytes();
        break;
      case 3:
        rules.wireType(tag, 0, 'floor');
        $floor = from.safeInteger('floor');
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.ReadHistoryRequest> = {
    hello: $hello ?? rules.missing('hello'),
    query: $query,
    floor: $floor,
  };
  return message;
}

function writeReadHistoryRequest(to: FieldWriter, message: types.ReadHistoryRequest): void {
  {
    const begun = to.begin(1);
    writeHello(to, message.hello);
    to.end(begun);
  }
  to.bytes(2, message.query);
  to.uint64(3, message.floor, 'floor');
}

export const ReadHistoryResponse: runtime.Codec<types.ReadHistoryResponse> = {
  read: readReadHistoryResponse,
  write: writeReadHistoryResponse,
};

function readReadHistoryResponse(from: FieldReader, outer: number): types.ReadHistoryResponse {
  let $hello: types.ReadHistoryResponse['hello'] | undefined;
  let $page = runtime.NO_BYTES;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 2, 'hello');
        $hello = readHello(from, from.enter());
        break;
      case 2:
        rules.wireType(tag, 2, 'page');
        $page = from.bytes();
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.ReadHistoryResponse> = { hello: $hello ?? rules.missing('hello'), page: $page };
  return message;
}

function writeReadHistoryResponse(to: FieldWriter, message: types.ReadHistoryResponse): void {
  {
    const begun = to.begin(1);
    writeHello(to, message.hello);
    to.end(begun);
  }
  to.bytes(2, message.page);
}

export const ReadHistoryBlockRequest: runtime.Codec<types.ReadHistoryBlockRequest> = {
  read: readReadHistoryBlockRequest,
  write: writeReadHistoryBlockRequest,
};

function readReadHistoryBlockRequest(from: FieldReader, outer: number): types.ReadHistoryBlockRequest {
  let $hello: types.ReadHistoryBlockRequest['hello'] | undefined;
  let $revision = 0;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 2, 'hello');
        $hello = readHello(from, from.enter());
        break;
      case 2:
        rules.wireType(tag, 0, 'revision');
        $revision = from.safeInteger('revision');
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.ReadHistoryBlockRequest> = {
    hello: $hello ?? rules.missing('hello'),
    revision: $revision,
  };
  return message;
}

function writeReadHistoryBlockRequest(to: FieldWriter, message: types.ReadHistoryBlockRequest): void {
  {
    const begun = to.begin(1);
    writeHello(to, message.hello);
    to.end(begun);
  }
  to.uint64(2, message.revision, 'revision');
}

export const ReadHistoryBlockResponse: runtime.Codec<types.ReadHistoryBlockResponse> = {
  read: readReadHistoryBlockResponse,
  write: writeReadHistoryBlockResponse,
};

function readReadHistoryBlockResponse(from: FieldReader, outer: number): types.ReadHistoryBlockResponse {
  let $hello: types.ReadHistoryBlockResponse['hello'] | undefined;
  let $block = runtime.NO_BYTES;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 2, 'hello');
        $hello = readHello(from, from.enter());
        break;
      case 2:
        rules.wireType(tag, 2, 'block');
        $block = from.bytes();
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.ReadHistoryBlockResponse> = {
    hello: $hello ?? rules.missing('hello'),
    block: $block,
  };
  return message;
}

function writeReadHistoryBlockResponse(to: FieldWriter, message: types.ReadHistoryBlockResponse): void {
  {
    const begun = to.begin(1);
    writeHello(to, message.hello);
    to.end(begun);
  }
  to.bytes(2, message.block);
}

export const Hello: runtime.Codec<types.Hello> = { read: readHello, write: writeHello };

function readHello(from: FieldReader, outer: number): types.Hello {
  let $cluster = '';
  let $incarnation = '';
  let $node = '';
  let $directory = '';
  let $boot = '';
  let $format = 0;
  let $memoryQuotaBytes = 0;
  let $editsQuotas: boolean | undefined;
  let $last: types.Hello['last'] | undefined;
  let $echoes: boolean | undefined;
  let $repairs: boolean | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 2, 'cluster');
        $cluster = from.string();
        break;
      case 2:
        rules.wireType(tag, 2, 'incarnation');
        $incarnation = from.string();
        break;
      case 3:
        rules.wireType(tag, 2, 'node');
        $node = from.string();
        break;
      case 4:
        rules.wireType(tag, 2, 'directory');
        $directory = from.string();
        break;
      case 5:
        rules.wireType(tag, 2, 'boot');
        $boot = from.string();
        break;
      case 6:
        rules.wireType(tag, 0, 'format');
        $format = from.uint32();
        break;
      case 7:
        rules.wireType(tag, 0, 'memoryQuotaBytes');
        $memoryQuotaBytes = from.safeInteger('memoryQuotaBytes');
        break;
      case 8:
        rules.wireType(tag, 0, 'editsQuotas');
        $editsQuotas = from.bool();
        break;
      case 9:
        rules.wireType(tag, 2, 'last');
        $last = readPosition(from, from.enter());
        break;
      case 10:
        rules.wireType(tag, 0, 'echoes');
        $echoes = from.bool();
        break;
      case 11:
        rules.wireType(tag, 0, 'repairs');
        $repairs = from.bool();
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.Hello> = {
    cluster: rules.name($cluster, 'cluster'),
    incarnation: rules.incarnationOrEmpty($incarnation, 'incarnation'),
    node: rules.nodeId($node, 'node'),
    directory: rules.directoryId($directory, 'directory'),
    boot: rules.bootId($boot, 'boot'),
    format: rules.positive($format, 'format'),
  };
  if ($memoryQuotaBytes !== 0) message.memoryQuotaBytes = $memoryQuotaBytes;
  if ($editsQuotas !== undefined) message.editsQuotas = $editsQuotas;
  if ($last !== undefined) message.last = $last;
  if ($echoes !== undefined) message.echoes = $echoes;
  if ($repairs !== undefined) message.repairs = $repairs;
  return message;
}

function writeHello(to: FieldWriter, message: types.Hello): void {
  to.cleanString(1, message.cluster, 'cluster');
  to.cleanString(2, message.incarnation, 'incarnation');
  to.cleanString(3, message.node, 'node');
  to.cleanString(4, message.directory, 'directory');
  to.cleanString(5, message.boot, 'boot');
  to.uint32(6, message.format, 'format');
  to.uint64(7, message.memoryQuotaBytes ?? 0, 'memoryQuotaBytes');
  if (message.editsQuotas !== undefined) to.bool(8, message.editsQuotas);
  if (message.last !== undefined) {
    const begun = to.begin(9);
    writePosition(to, message.last);
    to.end(begun);
  }
  if (message.echoes !== undefined) to.bool(10, message.echoes);
  if (message.repairs !== undefined) to.bool(11, message.repairs);
}

export const Frame: runtime.Codec<types.Frame> = { read: readFrame, write: writeFrame };

function readFrame(from: FieldReader, outer: number): types.Frame {
  let $hello: Uint8Array | undefined;
  let $parts: types.Frame['parts'][number][] | undefined;
  let $numbers: types.Frame['numbers'][number][] | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 2, 'hello');
        $hello = from.bytes();
        break;
      case 2:
        rules.wireType(tag, 2, 'parts');
        ($parts ??= []).push(from.bytes());
        break;
      case 3:
        rules.wireType(tag, (tag & 7) === 2 ? 2 : 0, 'numbers');
        from.eachPacked(tag, () => ($numbers ??= []).push(from.safeInteger('numbers')));
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.Frame> = {
    hello: $hello,
    parts: $parts ?? runtime.EMPTY,
    numbers: $numbers ?? runtime.EMPTY,
  };
  return message;
}

function writeFrame(to: FieldWriter, message: types.Frame): void {
  if (message.hello !== undefined) to.bytes(1, message.hello);
  for (const value of message.parts) to.bytes(2, value);
  for (const value of message.numbers) to.uint64(3, value, 'numbers');
}

export const ControlRequest: runtime.Codec<types.ControlRequest> = {
  read: readControlRequest,
  write: writeControlRequest,
};

function readControlRequest(from: FieldReader, outer: number): types.ControlRequest {
  let $hello: types.ControlRequest['hello'] | undefined;
  let $messages: types.ControlRequest['messages'][number][] | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 2, 'hello');
        $hello = readHello(from, from.enter());
        break;
      case 2:
        rules.wireType(tag, 2, 'messages');
        ($messages ??= []).push(readCoreMessage(from, from.enter()));
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.ControlRequest> = { hello: $hello, messages: $messages ?? runtime.EMPTY };
  return message;
}

function writeControlRequest(to: FieldWriter, message: types.ControlRequest): void {
  if (message.hello !== undefined) {
    const begun = to.begin(1);
    writeHello(to, message.hello);
    to.end(begun);
  }
  for (const value of message.messages) {
    const begun = to.begin(2);
    writeCoreMessage(to, value);
    to.end(begun);
  }
}

export const ControlResponse: runtime.Codec<types.ControlResponse> = {
  read: readControlResponse,
  write: writeControlResponse,
};

function readControlResponse(from: FieldReader, outer: number): types.ControlResponse {
  let $hello: types.ControlResponse['hello'] | undefined;
  let $messages: types.ControlResponse['messages'][number][] | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 2, 'hello');
        $hello = readHello(from, from.enter());
        break;
      case 2:
        rules.wireType(tag, 2, 'messages');
        ($messages ??= []).push(readCoreMessage(from, from.enter()));
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.ControlResponse> = { hello: $hello, messages: $messages ?? runtime.EMPTY };
  return message;
}

function writeControlResponse(to: FieldWriter, message: types.ControlResponse): void {
  if (message.hello !== undefined) {
    const begun = to.begin(1);
    writeHello(to, message.hello);
    to.end(begun);
  }
  for (const value of message.messages) {
    const begun = to.begin(2);
    writeCoreMessage(to, value);
    to.end(begun);
  }
}

export const AppendRequest: runtime.Codec<types.AppendRequest> = { read: readAppendRequest, write: writeAppendRequest };

function readAppendRequest(from: FieldReader, outer: number): types.AppendRequest {
  let $hello: types.AppendRequest['hello'] | undefined;
  let $messages: types.AppendRequest['messages'][number][] | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 2, 'hello');
        $hello = readHello(from, from.enter());
        break;
      case 2:
        rules.wireType(tag, 2, 'messages');
        ($messages ??= []).push(readCoreMessage(from, from.enter()));
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.AppendRequest> = { hello: $hello, messages: $messages ?? runtime.EMPTY };
  return message;
}

function writeAppendRequest(to: FieldWriter, message: types.AppendRequest): void {
  if (message.hello !== undefined) {
    const begun = to.begin(1);
    writeHello(to, message.hello);
    to.end(begun);
  }
  for (const value of message.messages) {
    const begun = to.begin(2);
    writeCoreMessage(to, value);
    to.end(begun);
  }
}

export const AppendResponse: runtime.Codec<types.AppendResponse> = {
  read: readAppendResponse,
  write: writeAppendResponse,
};

function readAppendResponse(from: FieldReader, outer: number): types.AppendResponse {
  let $hello: types.AppendResponse['hello'] | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 2, 'hello');
        $hello = readHello(from, from.enter());
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.AppendResponse> = { hello: $hello };
  return message;
}

function writeAppendResponse(to: FieldWriter, message: types.AppendResponse): void {
  if (message.hello !== undefined) {
    const begun = to.begin(1);
    writeHello(to, message.hello);
    to.end(begun);
  }
}

export const EchoRequest: runtime.Codec<types.EchoRequest> = { read: readEchoRequest, write: writeEchoRequest };

function readEchoRequest(from: FieldReader, outer: number): types.EchoRequest {
  let $hello: types.EchoRequest['hello'] | undefined;
  let $padding: types.EchoRequest['padding'][number][] | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 2, 'hello');
        $hello = readHello(from, from.enter());
        break;
      case 2:
        rules.wireType(tag, 2, 'padding');
        ($padding ??= []).push(from.bytes());
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.EchoRequest> = { hello: $hello, padding: $padding ?? runtime.EMPTY };
  return message;
}

function writeEchoRequest(to: FieldWriter, message: types.EchoRequest): void {
  if (message.hello !== undefined) {
    const begun = to.begin(1);
    writeHello(to, message.hello);
    to.end(begun);
  }
  for (const value of message.padding) to.bytes(2, value);
}

export const EchoResponse: runtime.Codec<types.EchoResponse> = { read: readEchoResponse, write: writeEchoResponse };

function readEchoResponse(from: FieldReader, outer: number): types.EchoResponse {
  let $hello: types.EchoResponse['hello'] | undefined;
  let $padding: types.EchoResponse['padding'][number][] | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 2, 'hello');
        $hello = readHello(from, from.enter());
        break;
      case 2:
        rules.wireType(tag, 2, 'padding');
        ($padding ??= []).push(from.bytes());
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.EchoResponse> = { hello: $hello, padding: $padding ?? runtime.EMPTY };
  return message;
}

function writeEchoResponse(to: FieldWriter, message: types.EchoResponse): void {
  if (message.hello !== undefined) {
    const begun = to.begin(1);
    writeHello(to, message.hello);
    to.end(begun);
  }
  for (const value of message.padding) to.bytes(2, value);
}

export const InstallSnapshotRequest: runtime.Codec<types.InstallSnapshotRequest> = {
  read: readInstallSnapshotRequest,
  write: writeInstallSnapshotRequest,
};

function readInstallSnapshotRequest(from: FieldReader, outer: number): types.InstallSnapshotRequest {
  let $hello: types.InstallSnapshotRequest['hello'] | undefined;
  let $chunk = runtime.NO_BYTES;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 2, 'hello');
        $hello = readHello(from, from.enter());
        break;
      case 2:
        rules.wireType(tag, 2, 'chunk');
        $chunk = from.bytes();
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.InstallSnapshotRequest> = { hello: $hello, chunk: $chunk };
  return message;
}

function writeInstallSnapshotRequest(to: FieldWriter, message: types.InstallSnapshotRequest): void {
  if (message.hello !== undefined) {
    const begun = to.begin(1);
    writeHello(to, message.hello);
    to.end(begun);
  }
  to.bytes(2, message.chunk);
}

export const InstallSnapshotResponse: runtime.Codec<types.InstallSnapshotResponse> = {
  read: readInstallSnapshotResponse,
  write: writeInstallSnapshotResponse,
};

function readInstallSnapshotResponse(from: FieldReader, outer: number): types.InstallSnapshotResponse {
  let $hello: types.InstallSnapshotResponse['hello'] | undefined;
  let $doneRequest: number | undefined;
  let $hasChunk: boolean | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 2, 'hello');
        $hello = readHello(from, from.enter());
        break;
      case 2:
        rules.wireType(tag, 0, 'doneRequest');
        $doneRequest = from.safeInteger('doneRequest');
        break;
      case 3:
        rules.wireType(tag, 0, 'hasChunk');
        $hasChunk = from.bool();
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.InstallSnapshotResponse> = { hello: $hello, doneRequest: $doneRequest };
  if ($hasChunk !== undefined) message.hasChunk = $hasChunk;
  return message;
}

function writeInstallSnapshotResponse(to: FieldWriter, message: types.InstallSnapshotResponse): void {
  if (message.hello !== undefined) {
    const begun = to.begin(1);
    writeHello(to, message.hello);
    to.end(begun);
  }
  if (message.doneRequest !== undefined) to.uint64(2, message.doneRequest, 'doneRequest');
  if (message.hasChunk !== undefined) to.bool(3, message.hasChunk);
}

export const Position: runtime.Codec<types.Position> = { read: readPosition, write: writePosition };

function readPosition(from: FieldReader, outer: number): types.Position {
  let $index = 0;
  let $term = 0;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 0, 'index');
        $index = from.safeInteger('index');
        break;
      case 2:
        rules.wireType(tag, 0, 'term');
        $term = from.safeInteger('term');
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.Position> = { index: $index, term: $term };
  return message;
}

function writePosition(to: FieldWriter, message: types.Position): void {
  to.uint64(1, message.index, 'index');
  to.uint64(2, message.term, 'term');
}

export const SnapshotMeta: runtime.Codec<types.SnapshotMeta> = { read: readSnapshotMeta, write: writeSnapshotMeta };

function readSnapshotMeta(from: FieldReader, outer: number): types.SnapshotMeta {
  let $index = 0;
  let $term = 0;
  let $configuration: types.SnapshotMeta['configuration'] | undefined;
  let $configurationIndex = 0;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 0, 'index');
        $index = from.safeInteger('index');
        break;
      case 2:
        rules.wireType(tag, 0, 'term');
        $term = from.safeInteger('term');
        break;
      case 3:
        rules.wireType(tag, 2, 'configuration');
        $configuration = readConfiguration(from, from.enter());
        break;
      case 4:
        rules.wireType(tag, 0, 'configurationIndex');
        $configurationIndex = from.safeInteger('configurationIndex');
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.SnapshotMeta> = {
    index: $index,
    term: $term,
    configuration: $configuration ?? rules.missing('configuration'),
    configurationIndex: $configurationIndex,
  };
  return message;
}

function writeSnapshotMeta(to: FieldWriter, message: types.SnapshotMeta): void {
  to.uint64(1, message.index, 'index');
  to.uint64(2, message.term, 'term');
  {
    const begun = to.begin(3);
    writeConfiguration(to, message.configuration);
    to.end(begun);
  }
  to.uint64(4, message.configurationIndex, 'configurationIndex');
}

export const CoreMessage: runtime.Codec<types.CoreMessage> = { read: readCoreMessage, write: writeCoreMessage };

function readCoreMessage(from: FieldReader, outer: number): types.CoreMessage {
  let $from: types.CoreMessage['from'] | undefined;
  let $to: types.CoreMessage['to'] | undefined;
  let $term = 0;
  let $body: types.CoreMessage['body'] | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 2, 'from');
        $from = readMember(from, from.enter());
        break;
      case 2:
        rules.wireType(tag, 2, 'to');
        $to = readMember(from, from.enter());
        break;
      case 3:
        rules.wireType(tag, 0, 'term');
        $term = from.safeInteger('term');
        break;
      case 4:
        rules.wireType(tag, 2, 'preVote');
        $body = readPreVote(from, from.enter());
        break;
      case 5:
        rules.wireType(tag, 2, 'preVoteReply');
        $body = readPreVoteReply(from, from.enter());
        break;
      case 6:
        rules.wireType(tag, 2, 'vote');
        $body = readVote(from, from.enter());
        break;
      case 7:
        rules.wireType(tag, 2, 'voteReply');
        $body = readVoteReply(from, from.enter());
        break;
      case 8:
        rules.wireType(tag, 2, 'append');
        $body = readAppend(from, from.enter());
        break;
      case 9:
        rules.wireType(tag, 2, 'appendReply');
        $body = readAppendReply(from, from.enter());
        break;
      case 10:
        rules.wireType(tag, 2, 'heartbeat');
        $body = readHeartbeat(from, from.enter());
        break;
      case 11:
        rules.wireType(tag, 2, 'heartbeatReply');
        $body = readHeartbeatReply(from, from.enter());
        break;
      case 12:
        rules.wireType(tag, 2, 'installSnapshot');
        $body = readInstallSnapshot(from, from.enter());
        break;
      case 13:
        rules.wireType(tag, 2, 'timeoutNow');
        $body = readTimeoutNow(from, from.enter());
        break;
      case 14:
        rules.wireType(tag, 2, 'notMember');
        $body = readNotMember(from, from.enter());
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.CoreMessage> = {
    from: $from ?? rules.missing('from'),
    to: $to ?? rules.missing('to'),
    term: $term,
    body: $body ?? rules.unknownKind('body'),
  };
  return message;
}

function writeCoreMessage(to: FieldWriter, message: types.CoreMessage): void {
  {
    const begun = to.begin(1);
    writeMember(to, message.from);
    to.end(begun);
  }
  {
    const begun = to.begin(2);
    writeMember(to, message.to);
    to.end(begun);
  }
  to.uint64(3, message.term, 'term');
  if (message.body.type === 'preVote') {
    const begun = to.begin(4);
    writePreVote(to, message.body);
    to.end(begun);
  }
  if (message.body.type === 'preVoteReply') {
    const begun = to.begin(5);
    writePreVoteReply(to, message.body);
    to.end(begun);
  }
  if (message.body.type === 'vote') {
    const begun = to.begin(6);
    writeVote(to, message.body);
    to.end(begun);
  }
  if (message.body.type === 'voteReply') {
    const begun = to.begin(7);
    writeVoteReply(to, message.body);
    to.end(begun);
  }
  if (message.body.type === 'append') {
    const begun = to.begin(8);
    writeAppend(to, message.body);
    to.end(begun);
  }
  if (message.body.type === 'appendReply') {
    const begun = to.begin(9);
    writeAppendReply(to, message.body);
    to.end(begun);
  }
  if (message.body.type === 'heartbeat') {
    const begun = to.begin(10);
    writeHeartbeat(to, message.body);
    to.end(begun);
  }
  if (message.body.type === 'heartbeatReply') {
    const begun = to.begin(11);
    writeHeartbeatReply(to, message.body);
    to.end(begun);
  }
  if (message.body.type === 'installSnapshot') {
    const begun = to.begin(12);
    writeInstallSnapshot(to, message.body);
    to.end(begun);
  }
  if (message.body.type === 'timeoutNow') {
    const begun = to.begin(13);
    writeTimeoutNow(to, message.body);
    to.end(begun);
  }
  if (message.body.type === 'notMember') {
    const begun = to.begin(14);
    writeNotMember(to, message.body);
    to.end(begun);
  }
}

export const PreVote: runtime.Codec<types.PreVote> = { read: readPreVote, write: writePreVote };

function readPreVote(from: FieldReader, outer: number): types.PreVote {
  let $last: types.PreVote['last'] | undefined;
  let $attempt = 0;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 2, 'last');
        $last = readPosition(from, from.enter());
        break;
      case 2:
        rules.wireType(tag, 0, 'attempt');
        $attempt = from.safeInteger('attempt');
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.PreVote> = {
    type: 'preVote',
    last: $last ?? rules.missing('last'),
    attempt: $attempt,
  };
  return message;
}

function writePreVote(to: FieldWriter, message: types.PreVote): void {
  {
    const begun = to.begin(1);
    writePosition(to, message.last);
    to.end(begun);
  }
  to.uint64(2, message.attempt, 'attempt');
}

export const PreVoteReply: runtime.Codec<types.PreVoteReply> = { read: readPreVoteReply, write: writePreVoteReply };

function readPreVoteReply(from: FieldReader, outer: number): types.PreVoteReply {
  let $granted = false;
  let $attempt = 0;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 0, 'granted');
        $granted = from.bool();
        break;
      case 2:
        rules.wireType(tag, 0, 'attempt');
        $attempt = from.safeInteger('attempt');
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.PreVoteReply> = { type: 'preVoteReply', granted: $granted, attempt: $attempt };
  return message;
}

function writePreVoteReply(to: FieldWriter, message: types.PreVoteReply): void {
  to.bool(1, message.granted);
  to.uint64(2, message.attempt, 'attempt');
}

export const Vote: runtime.Codec<types.Vote> = { read: readVote, write: writeVote };

function readVote(from: FieldReader, outer: number): types.Vote {
  let $last: types.Vote['last'] | undefined;
  let $attempt = 0;
  let $transfer = false;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 2, 'last');
        $last = readPosition(from, from.enter());
        break;
      case 2:
        rules.wireType(tag, 0, 'attempt');
        $attempt = from.safeInteger('attempt');
        break;
      case 3:
        rules.wireType(tag, 0, 'transfer');
        $transfer = from.bool();
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.Vote> = {
    type: 'vote',
    last: $last ?? rules.missing('last'),
    attempt: $attempt,
    transfer: $transfer,
  };
  return message;
}

function writeVote(to: FieldWriter, message: types.Vote): void {
  {
    const begun = to.begin(1);
    writePosition(to, message.last);
    to.end(begun);
  }
  to.uint64(2, message.attempt, 'attempt');
  to.bool(3, message.transfer);
}

export const VoteReply: runtime.Codec<types.VoteReply> = { read: readVoteReply, write: writeVoteReply };

function readVoteReply(from: FieldReader, outer: number): types.VoteReply {
  let $granted = false;
  let $attempt = 0;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 0, 'granted');
        $granted = from.bool();
        break;
      case 2:
        rules.wireType(tag, 0, 'attempt');
        $attempt = from.safeInteger('attempt');
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.VoteReply> = { type: 'voteReply', granted: $granted, attempt: $attempt };
  return message;
}

function writeVoteReply(to: FieldWriter, message: types.VoteReply): void {
  to.bool(1, message.granted);
  to.uint64(2, message.attempt, 'attempt');
}

export const Append: runtime.Codec<types.Append> = { read: readAppend, write: writeAppend };

function readAppend(from: FieldReader, outer: number): types.Append {
  let $prev: types.Append['prev'] | undefined;
  let $entries: types.Append['entries'][number][] | undefined;
  let $commit = 0;
  let $request = 0;
  let $diskTest: number | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 2, 'prev');
        $prev = readPosition(from, from.enter());
        break;
      case 2:
        rules.wireType(tag, 2, 'entries');
        ($entries ??= []).push(readEntry(from, from.enter()));
        break;
      case 3:
        rules.wireType(tag, 0, 'commit');
        $commit = from.safeInteger('commit');
        break;
      case 4:
        rules.wireType(tag, 0, 'request');
        $request = from.safeInteger('request');
        break;
      case 5:
        rules.wireType(tag, 0, 'diskTest');
        $diskTest = from.safeInteger('diskTest');
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.Append> = {
    type: 'append',
    prev: $prev ?? rules.missing('prev'),
    entries: $entries ?? runtime.EMPTY,
    commit: $commit,
    request: $request,
  };
  if ($diskTest !== undefined) message.diskTest = $diskTest;
  return message;
}

function writeAppend(to: FieldWriter, message: types.Append): void {
  {
    const begun = to.begin(1);
    writePosition(to, message.prev);
    to.end(begun);
  }
  for (const value of message.entries) {
    const begun = to.begin(2);
    writeEntry(to, value);
    to.end(begun);
  }
  to.uint64(3, message.commit, 'commit');
  to.uint64(4, message.request, 'request');
  if (message.diskTest !== undefined) to.uint64(5, message.diskTest, 'diskTest');
}

export const AppendReply: runtime.Codec<types.AppendReply> = { read: readAppendReply, write: writeAppendReply };

function readAppendReply(from: FieldReader, outer: number): types.AppendReply {
  let $request = 0;
  let $matched: number | undefined;
  let $conflict: types.AppendReply['conflict'] | undefined;
  let $durable = 0;
  let $diskLow = false;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 0, 'request');
        $request = from.safeInteger('request');
        break;
      case 2:
        rules.wireType(tag, 0, 'matched');
        $matched = from.safeInteger('matched');
        break;
      case 3:
        rules.wireType(tag, 2, 'conflict');
        $conflict = readPosition(from, from.enter());
        break;
      case 4:
        rules.wireType(tag, 0, 'durable');
        $durable = from.safeInteger('durable');
        break;
      case 5:
        rules.wireType(tag, 0, 'diskLow');
        $diskLow = from.bool();
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.AppendReply> = {
    type: 'appendReply',
    request: $request,
    matched: $matched,
    conflict: $conflict,
    durable: $durable,
    diskLow: $diskLow,
  };
  return message;
}

function writeAppendReply(to: FieldWriter, message: types.AppendReply): void {
  to.uint64(1, message.request, 'request');
  if (message.matched !== undefined) to.uint64(2, message.matched, 'matched');
  if (message.conflict !== undefined) {
    const begun = to.begin(3);
    writePosition(to, message.conflict);
    to.end(begun);
  }
  to.uint64(4, message.durable, 'durable');
  to.bool(5, message.diskLow);
}

export const Heartbeat: runtime.Codec<types.Heartbeat> = { read: readHeartbeat, write: writeHeartbeat };

function readHeartbeat(from: FieldReader, outer: number): types.Heartbeat {
  let $commit = 0;
  let $round = 0;
  let $stuck: boolean | undefined;
  let $spared: boolean | undefined;
  let $access: types.Heartbeat['access'] | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 0, 'commit');
        $commit = from.safeInteger('commit');
        break;
      case 2:
        rules.wireType(tag, 0, 'round');
        $round = from.safeInteger('round');
        break;
      case 3:
        rules.wireType(tag, 0, 'stuck');
        $stuck = from.bool();
        break;
      case 4:
        rules.wireType(tag, 0, 'spared');
        $spared = from.bool();
        break;
      case 5:
        rules.wireType(tag, 2, 'access');
        $access = readAccessResponse(from, from.enter());
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.Heartbeat> = { type: 'heartbeat', commit: $commit, round: $round };
  if ($stuck !== undefined) message.stuck = $stuck;
  if ($spared !== undefined) message.spared = $spared;
  if ($access !== undefined) message.access = $access;
  return message;
}

function writeHeartbeat(to: FieldWriter, message: types.Heartbeat): void {
  to.uint64(1, message.commit, 'commit');
  to.uint64(2, message.round, 'round');
  if (message.stuck !== undefined) to.bool(3, message.stuck);
  if (message.spared !== undefined) to.bool(4, message.spared);
  if (message.access !== undefined) {
    const begun = to.begin(5);
    writeAccessResponse(to, message.access);
    to.end(begun);
  }
}

export const DiskResult: runtime.Codec<types.DiskResult> = { read: readDiskResult, write: writeDiskResult };

function readDiskResult(from: FieldReader, outer: number): types.DiskResult {
  let $passed: number | undefined;
  let $writeMs = 0;
  let $isDraining = false;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 0, 'passed');
        $passed = from.safeInteger('passed');
        break;
      case 2:
        rules.wireType(tag, 0, 'writeMs');
        $writeMs = from.safeInteger('writeMs');
        break;
      case 3:
        rules.wireType(tag, 0, 'isDraining');
        $isDraining = from.bool();
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.DiskResult> = { passed: $passed, writeMs: $writeMs, isDraining: $isDraining };
  return message;
}

function writeDiskResult(to: FieldWriter, message: types.DiskResult): void {
  if (message.passed !== undefined) to.uint64(1, message.passed, 'passed');
  to.uint64(2, message.writeMs, 'writeMs');
  to.bool(3, message.isDraining);
}

export const AccessReport: runtime.Codec<types.AccessReport> = { read: readAccessReport, write: writeAccessReport };

function readAccessReport(from: FieldReader, outer: number): types.AccessReport {
  let $digest = '';
  let $since = 0;
  let $sentAt = 0;
  let $rules: types.AccessReport['rules'] | undefined;
  let $isEdited = false;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 2, 'digest');
        $digest = from.string();
        break;
      case 2:
        rules.wireType(tag, 0, 'since');
        $since = from.safeInteger('since');
        break;
      case 3:
        rules.wireType(tag, 0, 'sentAt');
        $sentAt = from.safeInteger('sentAt');
        break;
      case 4:
        rules.wireType(tag, 2, 'rules');
        $rules = readAccessRules(from, from.enter());
        break;
      case 5:
        rules.wireType(tag, 0, 'isEdited');
        $isEdited = from.bool();
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.AccessReport> = {
    digest: rules.text($digest, 'digest'),
    since: rules.revision($since, 'since'),
    sentAt: $sentAt,
    rules: $rules,
    isEdited: $isEdited,
  };
  return message;
}

function writeAccessReport(to: FieldWriter, message: types.AccessReport): void {
  to.cleanString(1, message.digest, 'digest');
  to.uint64(2, message.since, 'since');
  to.uint64(3, message.sentAt, 'sentAt');
  if (message.rules !== undefined) {
    const begun = to.begin(4);
    writeAccessRules(to, message.rules);
    to.end(begun);
  }
  to.bool(5, message.isEdited);
}

export const AccessResponse: runtime.Codec<types.AccessResponse> = {
  read: readAccessResponse,
  write: writeAccessResponse,
};

function readAccessResponse(from: FieldReader, outer: number): types.AccessResponse {
  let $since = 0;
  let $currentAt: number | undefined;
  let $wantsRules = false;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 0, 'since');
        $since = from.safeInteger('since');
        break;
      case 2:
        rules.wireType(tag, 0, 'currentAt');
        $currentAt = from.safeInteger('currentAt');
        break;
      case 3:
        rules.wireType(tag, 0, 'wantsRules');
        $wantsRules = from.bool();
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.AccessResponse> = {
    since: rules.revision($since, 'since'),
    currentAt: $currentAt,
    wantsRules: $wantsRules,
  };
  return message;
}

function writeAccessResponse(to: FieldWriter, message: types.AccessResponse): void {
  to.uint64(1, message.since, 'since');
  if (message.currentAt !== undefined) to.uint64(2, message.currentAt, 'currentAt');
  to.bool(3, message.wantsRules);
}

export const HeartbeatReply: runtime.Codec<types.HeartbeatReply> = {
  read: readHeartbeatReply,
  write: writeHeartbeatReply,
};

function readHeartbeatReply(from: FieldReader, outer: number): types.HeartbeatReply {
  let $round = 0;
  let $diskLow = false;
  let $unixMs = 0;
  let $ailment: string | undefined;
  let $access: types.HeartbeatReply['access'] | undefined;
  let $disk: types.HeartbeatReply['disk'] | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 0, 'round');
        $round = from.safeInteger('round');
        break;
      case 2:
        rules.wireType(tag, 0, 'diskLow');
        $diskLow = from.bool();
        break;
      case 3:
        rules.wireType(tag, 0, 'unixMs');
        $unixMs = from.safeInteger('unixMs');
        break;
      case 4:
        rules.wireType(tag, 2, 'ailment');
        $ailment = from.string();
        break;
      case 5:
        rules.wireType(tag, 2, 'access');
        $access = readAccessReport(from, from.enter());
        break;
      case 6:
        rules.wireType(tag, 2, 'disk');
        $disk = readDiskResult(from, from.enter());
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.HeartbeatReply> = { type: 'heartbeatReply', round: $round, diskLow: $diskLow };
  if ($unixMs !== 0) message.unixMs = $unixMs;
  if ($ailment !== undefined) message.ailment = rules.text($ailment, 'ailment');
  if ($access !== undefined) message.access = $access;
  if ($disk !== undefined) message.disk = $disk;
  return message;
}

function writeHeartbeatReply(to: FieldWriter, message: types.HeartbeatReply): void {
  to.uint64(1, message.round, 'round');
  to.bool(2, message.diskLow);
  to.uint64(3, message.unixMs ?? 0, 'unixMs');
  if (message.ailment !== undefined) to.cleanString(4, message.ailment, 'ailment');
  if (message.access !== undefined) {
    const begun = to.begin(5);
    writeAccessReport(to, message.access);
    to.end(begun);
  }
  if (message.disk !== undefined) {
    const begun = to.begin(6);
    writeDiskResult(to, message.disk);
    to.end(begun);
  }
}

export const InstallSnapshot: runtime.Codec<types.InstallSnapshot> = {
  read: readInstallSnapshot,
  write: writeInstallSnapshot,
};

function readInstallSnapshot(from: FieldReader, outer: number): types.InstallSnapshot {
  let $meta: types.InstallSnapshot['meta'] | undefined;
  let $request = 0;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 2, 'meta');
        $meta = readSnapshotMeta(from, from.enter());
        break;
      case 2:
        rules.wireType(tag, 0, 'request');
        $request = from.safeInteger('request');
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.InstallSnapshot> = {
    type: 'installSnapshot',
    meta: $meta ?? rules.missing('meta'),
    request: $request,
  };
  return message;
}

function writeInstallSnapshot(to: FieldWriter, message: types.InstallSnapshot): void {
  {
    const begun = to.begin(1);
    writeSnapshotMeta(to, message.meta);
    to.end(begun);
  }
  to.uint64(2, message.request, 'request');
}

export const TimeoutNow: runtime.Codec<types.TimeoutNow> = { read: readTimeoutNow, write: writeTimeoutNow };

function readTimeoutNow(from: FieldReader, outer: number): types.TimeoutNow {
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.TimeoutNow> = { type: 'timeoutNow' };
  return message;
}

function writeTimeoutNow(_to: FieldWriter, _message: types.TimeoutNow): void {}

export const NotMember: runtime.Codec<types.NotMember> = { read: readNotMember, write: writeNotMember };

function readNotMember(from: FieldReader, outer: number): types.NotMember {
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.NotMember> = { type: 'notMember' };
  return message;
}

function writeNotMember(_to: FieldWriter, _message: types.NotMember): void {}

export const KeyValue: runtime.Codec<types.KeyValue> = { read: readKeyValue, write: writeKeyValue };

function readKeyValue(from: FieldReader, outer: number): types.KeyValue {
  let $key = runtime.NO_BYTES;
  let $value = runtime.NO_BYTES;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 2, 'key');
        $key = from.bytes();
        break;
      case 2:
        rules.wireType(tag, 2, 'value');
        $value = from.bytes();
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.KeyValue> = { key: $key, value: $value };
  return message;
}

function writeKeyValue(to: FieldWriter, message: types.KeyValue): void {
  to.bytes(1, message.key);
  to.bytes(2, message.value);
}

export const SnapshotTotal: runtime.Codec<types.SnapshotTotal> = { read: readSnapshotTotal, write: writeSnapshotTotal };

function readSnapshotTotal(from: FieldReader, outer: number): types.SnapshotTotal {
  let $count = 0;
  let $digest = '';
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 0, 'count');
        $count = from.safeInteger('count');
        break;
      case 2:
        rules.wireType(tag, 2, 'digest');
        $digest = from.string();
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.SnapshotTotal> = { count: $count, digest: rules.name($digest, 'digest') };
  return message;
}

function writeSnapshotTotal(to: FieldWriter, message: types.SnapshotTotal): void {
  to.uint64(1, message.count, 'count');
  to.cleanString(2, message.digest, 'digest');
}

export const SnapshotChunk: runtime.Codec<types.SnapshotChunk> = { read: readSnapshotChunk, write: writeSnapshotChunk };

function readSnapshotChunk(from: FieldReader, outer: number): types.SnapshotChunk {
  let $format = 0;
  let $term = 0;
  let $request = 0;
  let $sequence = 0;
  let $meta: types.SnapshotChunk['meta'] | undefined;
  let $summary: types.SnapshotChunk['summary'] | undefined;
  let $records: types.SnapshotChunk['records'][number][] | undefined;
  let $total: types.SnapshotChunk['total'] | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 0, 'format');
        $format = from.uint32();
        checkFormatVersion(from.what, $format, 1);
        break;
      case 2:
        rules.wireType(tag, 0, 'term');
        $term = from.safeInteger('term');
        break;
      case 3:
        rules.wireType(tag, 0, 'request');
        $request = from.safeInteger('request');
        break;
      case 4:
        rules.wireType(tag, 0, 'sequence');
        $sequence = from.safeInteger('sequence');
        break;
      case 5:
        rules.wireType(tag, 2, 'meta');
        $meta = readSnapshotMeta(from, from.enter());
        break;
      case 6:
        rules.wireType(tag, 2, 'summary');
        $summary = readStateSummary(from, from.enter());
        break;
      case 7:
        rules.wireType(tag, 2, 'records');
        ($records ??= []).push(readKeyValue(from, from.enter()));
        break;
      case 8:
        rules.wireType(tag, 2, 'total');
        $total = readSnapshotTotal(from, from.enter());
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  checkFormatVersion(from.what, $format, 1);
  const message: runtime.Mutable<types.SnapshotChunk> = {
    term: $term,
    request: $request,
    sequence: $sequence,
    meta: $meta ?? rules.missing('meta'),
    summary: $summary ?? rules.missing('summary'),
    records: $records ?? runtime.EMPTY,
    total: $total,
  };
  return message;
}

function writeSnapshotChunk(to: FieldWriter, message: types.SnapshotChunk): void {
  to.uint32(1, 1, 'format');
  to.uint64(2, message.term, 'term');
  to.uint64(3, message.request, 'request');
  to.uint64(4, message.sequence, 'sequence');
  {
    const begun = to.begin(5);
    writeSnapshotMeta(to, message.meta);
    to.end(begun);
  }
  {
    const begun = to.begin(6);
    writeStateSummary(to, message.summary);
    to.end(begun);
  }
  for (const value of message.records) {
    const begun = to.begin(7);
    writeKeyValue(to, value);
    to.end(begun);
  }
  if (message.total !== undefined) {
    const begun = to.begin(8);
    writeSnapshotTotal(to, message.total);
    to.end(begun);
  }
}

export const ForwardRequest: runtime.Codec<types.ForwardRequest> = {
  read: readForwardRequest,
  write: writeForwardRequest,
};

function readForwardRequest(from: FieldReader, outer: number): types.ForwardRequest {
  let $hello: types.ForwardRequest['hello'] | undefined;
  let $calls: types.ForwardRequest['calls'][number][] | undefined;
  let $cancelled: types.ForwardRequest['cancelled'][number][] | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 2, 'hello');
        $hello = readHello(from, from.enter());
        break;
      case 2:
        rules.wireType(tag, 2, 'calls');
        ($calls ??= []).push(readForwardedCall(from, from.enter()));
        break;
      case 3:
        rules.wireType(tag, (tag & 7) === 2 ? 2 : 0, 'cancelled');
        from.eachPacked(tag, () => ($cancelled ??= []).push(from.safeInteger('cancelled')));
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.ForwardRequest> = {
    hello: $hello,
    calls: $calls ?? runtime.EMPTY,
    cancelled: $cancelled ?? runtime.EMPTY,
  };
  return message;
}

function writeForwardRequest(to: FieldWriter, message: types.ForwardRequest): void {
  if (message.hello !== undefined) {
    const begun = to.begin(1);
    writeHello(to, message.hello);
    to.end(begun);
  }
  for (const value of message.calls) {
    const begun = to.begin(2);
    writeForwardedCall(to, value);
    to.end(begun);
  }
  for (const value of message.cancelled) to.uint64(3, value, 'cancelled');
}

export const ForwardedCall: runtime.Codec<types.ForwardedCall> = { read: readForwardedCall, write: writeForwardedCall };

function readForwardedCall(from: FieldReader, outer: number): types.ForwardedCall {
  let $id = 0;
  let $principal = '';
  let $authenticated = false;
  let $timeoutMs = 0;
  let $method = 0;
  let $request = runtime.NO_BYTES;
  let $longPollMs = 0;
  let $term = 0;
  let $lifelineStep: number | undefined;
  let $credential: string | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 0, 'id');
        $id = from.safeInteger('id');
        break;
      case 2:
        rules.wireType(tag, 2, 'principal');
        $principal = from.string();
        break;
      case 3:
        rules.wireType(tag, 0, 'authenticated');
        $authenticated = from.bool();
        break;
      case 4:
        rules.wireType(tag, 0, 'timeoutMs');
        $timeoutMs = from.uint32();
        break;
      case 5:
        rules.wireType(tag, 0, 'method');
        $method = from.int32();
        break;
      case 6:
        rules.wireType(tag, 2, 'request');
        $request = from.bytes();
        break;
      case 7:
        rules.wireType(tag, 0, 'longPollMs');
        $longPollMs = from.uint32();
        break;
      case 8:
        rules.wireType(tag, 0, 'term');
        $term = from.safeInteger('term');
        break;
      case 9:
        rules.wireType(tag, 0, 'lifelineStep');
        $lifelineStep = from.int32();
        break;
      case 10:
        rules.wireType(tag, 2, 'credential');
        $credential = from.string();
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.ForwardedCall> = {
    id: $id,
    principal: rules.name($principal, 'principal'),
    authenticated: $authenticated,
    timeoutMs: $timeoutMs,
    method: rules.label(ForwardedMethod, $method, 'method'),
    request: $request,
    longPollMs: $longPollMs,
    term: $term,
    lifelineStep: $lifelineStep === undefined ? undefined : rules.label(LifelineStep, $lifelineStep, 'lifelineStep'),
    credential: $credential === undefined ? undefined : rules.anyText($credential, 'credential'),
  };
  return message;
}

function writeForwardedCall(to: FieldWriter, message: types.ForwardedCall): void {
  to.uint64(1, message.id, 'id');
  to.cleanString(2, message.principal, 'principal');
  to.bool(3, message.authenticated);
  to.uint32(4, message.timeoutMs, 'timeoutMs');
  to.label(5, message.method, ForwardedMethod);
  to.bytes(6, message.request);
  to.uint32(7, message.longPollMs, 'longPollMs');
  to.uint64(8, message.term, 'term');
  if (message.lifelineStep !== undefined) to.label(9, message.lifelineStep, LifelineStep);
  if (message.credential !== undefined) to.string(10, message.credential);
}

export const ForwardResponse: runtime.Codec<types.ForwardResponse> = {
  read: readForwardResponse,
  write: writeForwardResponse,
};

function readForwardResponse(from: FieldReader, outer: number): types.ForwardResponse {
  let $hello: types.ForwardResponse['hello'] | undefined;
  let $results: types.ForwardResponse['results'][number][] | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 2, 'hello');
        $hello = readHello(from, from.enter());
        break;
      case 2:
        rules.wireType(tag, 2, 'results');
        ($results ??= []).push(readForwardedResult(from, from.enter()));
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.ForwardResponse> = { hello: $hello, results: $results ?? runtime.EMPTY };
  return message;
}

function writeForwardResponse(to: FieldWriter, message: types.ForwardResponse): void {
  if (message.hello !== undefined) {
    const begun = to.begin(1);
    writeHello(to, message.hello);
    to.end(begun);
  }
  for (const value of message.results) {
    const begun = to.begin(2);
    writeForwardedResult(to, value);
    to.end(begun);
  }
}

export const ForwardedResult: runtime.Codec<types.ForwardedResult> = {
  read: readForwardedResult,
  write: writeForwardedResult,
};

function readForwardedResult(from: FieldReader, outer: number): types.ForwardedResult {
  let $id = 0;
  let $result: types.ForwardedResult['result'] | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 0, 'id');
        $id = from.safeInteger('id');
        break;
      case 2:
        rules.wireType(tag, 2, 'answer');
        $result = readForwardedAnswer(from, from.enter());
        break;
      case 3:
        rules.wireType(tag, 2, 'failure');
        $result = readForwardedFailure(from, from.enter());
        break;
      case 4:
        rules.wireType(tag, 2, 'notLeader');
        $result = readForwardedNotLeader(from, from.enter());
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.ForwardedResult> = { id: $id, result: $result ?? rules.unknownKind('result') };
  return message;
}

function writeForwardedResult(to: FieldWriter, message: types.ForwardedResult): void {
  to.uint64(1, message.id, 'id');
  if (message.result.type === 'answer') {
    const begun = to.begin(2);
    writeForwardedAnswer(to, message.result);
    to.end(begun);
  }
  if (message.result.type === 'failure') {
    const begun = to.begin(3);
    writeForwardedFailure(to, message.result);
    to.end(begun);
  }
  if (message.result.type === 'notLeader') {
    const begun = to.begin(4);
    writeForwardedNotLeader(to, message.result);
    to.end(begun);
  }
}

export const ForwardedAnswer: runtime.Codec<types.ForwardedAnswer> = {
  read: readForwardedAnswer,
  write: writeForwardedAnswer,
};

function readForwardedAnswer(from: FieldReader, outer: number): types.ForwardedAnswer {
  let $method = 0;
  let $revision = 0;
  let $response = runtime.NO_BYTES;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 0, 'method');
        $method = from.int32();
        break;
      case 2:
        rules.wireType(tag, 0, 'revision');
        $revision = from.safeInteger('revision');
        break;
      case 3:
        rules.wireType(tag, 2, 'response');
        $response = from.bytes();
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.ForwardedAnswer> = {
    type: 'answer',
    method: rules.label(ForwardedMethod, $method, 'method'),
    revision: rules.revision($revision, 'revision'),
    response: $response,
  };
  return message;
}

function writeForwardedAnswer(to: FieldWriter, message: types.ForwardedAnswer): void {
  to.label(1, message.method, ForwardedMethod);
  to.uint64(2, message.revision, 'revision');
  to.bytes(3, message.response);
}

export const ForwardedFailure: runtime.Codec<types.ForwardedFailure> = {
  read: readForwardedFailure,
  write: writeForwardedFailure,
};

function readForwardedFailure(from: FieldReader, outer: number): types.ForwardedFailure {
  let $reason = '';
  let $message = '';
  let $outcome = 0;
  let $revision: number | undefined;
  let $permanent: boolean | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 2, 'reason');
        $reason = from.string();
        break;
      case 2:
        rules.wireType(tag, 2, 'message');
        $message = from.string();
        break;
      case 3:
        rules.wireType(tag, 0, 'outcome');
        $outcome = from.int32();
        break;
      case 4:
        rules.wireType(tag, 0, 'revision');
        $revision = from.safeInteger('revision');
        break;
      case 5:
        rules.wireType(tag, 0, 'permanent');
        $permanent = from.bool();
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.ForwardedFailure> = {
    type: 'failure',
    reason: rules.name($reason, 'reason'),
    message: rules.anyText($message, 'message'),
    outcome: rules.label(FailureOutcome, $outcome, 'outcome'),
    revision: $revision,
    permanent: $permanent,
  };
  return message;
}

function writeForwardedFailure(to: FieldWriter, message: types.ForwardedFailure): void {
  to.cleanString(1, message.reason, 'reason');
  to.string(2, message.message);
  to.label(3, message.outcome, FailureOutcome);
  if (message.revision !== undefined) to.uint64(4, message.revision, 'revision');
  if (message.permanent !== undefined) to.bool(5, message.permanent);
}

export const ForwardedNotLeader: runtime.Codec<types.ForwardedNotLeader> = {
  read: readForwardedNotLeader,
  write: writeForwardedNotLeader,
};

function readForwardedNotLeader(from: FieldReader, outer: number): types.ForwardedNotLeader {
  let $outcome = 0;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 0, 'outcome');
        $outcome = from.int32();
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.ForwardedNotLeader> = {
    type: 'notLeader',
    outcome: rules.label(FailureOutcome, $outcome, 'outcome'),
  };
  return message;
}

function writeForwardedNotLeader(to: FieldWriter, message: types.ForwardedNotLeader): void {
  to.label(1, message.outcome, FailureOutcome);
}

export const FormRequest: runtime.Codec<types.FormRequest> = { read: readFormRequest, write: writeFormRequest };

function readFormRequest(from: FieldReader, outer: number): types.FormRequest {
  let $hello: types.FormRequest['hello'] | undefined;
  let $initialMembersDigest = '';
  let $unixUs = 0;
  let $stateDigest = '';
  let $genesis: types.FormRequest['genesis'] | undefined;
  let $listedDirectory = '';
  let $floor = 0;
  let $freezeMs = 0;
  let $listingIsTentative: boolean | undefined;
  let $listsAnother: boolean | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 2, 'hello');
        $hello = readHello(from, from.enter());
        break;
      case 2:
        rules.wireType(tag, 2, 'initialMembersDigest');
        $initialMembersDigest = from.string();
        break;
      case 3:
        rules.wireType(tag, 0, 'unixUs');
        $unixUs = from.safeInteger('unixUs');
        break;
      case 4:
        rules.wireType(tag, 2, 'stateDigest');
        $stateDigest = from.string();
        break;
      case 5:
        rules.wireType(tag, 2, 'genesis');
        $genesis = readGenesis(from, from.enter());
        break;
      case 6:
        rules.wireType(tag, 2, 'listedDirectory');
        $listedDirectory = from.string();
        break;
      case 7:
        rules.wireType(tag, 0, 'floor');
        $floor = from.safeInteger('floor');
        break;
      case 8:
        rules.wireType(tag, 0, 'freezeMs');
        $freezeMs = from.safeInteger('freezeMs');
        break;
      case 9:
        rules.wireType(tag, 0, 'listingIsTentative');
        $listingIsTentative = from.bool();
        break;
      case 10:
        rules.wireType(tag, 0, 'listsAnother');
        $listsAnother = from.bool();
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.FormRequest> = {
    hello: $hello ?? rules.missing('hello'),
    initialMembersDigest: rules.text($initialMembersDigest, 'initialMembersDigest'),
    unixUs: $unixUs,
    stateDigest: rules.text($stateDigest, 'stateDigest'),
    genesis: $genesis,
    listedDirectory: rules.directoryIdOrEmpty($listedDirectory, 'listedDirectory'),
  };
  if ($floor !== 0) message.floor = rules.revision($floor, 'floor');
  if ($freezeMs !== 0) message.freezeMs = $freezeMs;
  if ($listingIsTentative !== undefined) message.listingIsTentative = $listingIsTentative;
  if ($listsAnother !== undefined) message.listsAnother = $listsAnother;
  return message;
}

function writeFormRequest(to: FieldWriter, message: types.FormRequest): void {
  {
    const begun = to.begin(1);
    writeHello(to, message.hello);
    to.end(begun);
  }
  to.cleanString(2, message.initialMembersDigest, 'initialMembersDigest');
  to.uint64(3, message.unixUs, 'unixUs');
  to.cleanString(4, message.stateDigest, 'stateDigest');
  if (message.genesis !== undefined) {
    const begun = to.begin(5);
    writeGenesis(to, message.genesis);
    to.end(begun);
  }
  to.cleanString(6, message.listedDirectory, 'listedDirectory');
  to.uint64(7, message.floor ?? 0, 'floor');
  to.uint64(8, message.freezeMs ?? 0, 'freezeMs');
  if (message.listingIsTentative !== undefined) to.bool(9, message.listingIsTentative);
  if (message.listsAnother !== undefined) to.bool(10, message.listsAnother);
}

export const FormResponse: runtime.Codec<types.FormResponse> = { read: readFormResponse, write: writeFormResponse };

function readFormResponse(from: FieldReader, outer: number): types.FormResponse {
  let $hello: types.FormResponse['hello'] | undefined;
  let $initialMembersDigest = '';
  let $unixUs = 0;
  let $stateDigest = '';
  let $genesis: types.FormResponse['genesis'] | undefined;
  let $bootstrapping = false;
  let $listedDirectory = '';
  let $floor = 0;
  let $freezeMs = 0;
  let $listingIsTentative: boolean | undefined;
  let $listsAnother: boolean | undefined;
  let $repairCause: string | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 2, 'hello');
        $hello = readHello(from, from.enter());
        break;
      case 2:
        rules.wireType(tag, 2, 'initialMembersDigest');
        $initialMembersDigest = from.string();
        break;
      case 3:
        rules.wireType(tag, 0, 'unixUs');
        $unixUs = from.safeInteger('unixUs');
        break;
      case 4:
        rules.wireType(tag, 2, 'stateDigest');
        $stateDigest = from.string();
        break;
      case 5:
        rules.wireType(tag, 2, 'genesis');
        $genesis = readGenesis(from, from.enter());
        break;
      case 6:
        rules.wireType(tag, 0, 'bootstrapping');
        $bootstrapping = from.bool();
        break;
      case 7:
        rules.wireType(tag, 2, 'listedDirectory');
        $listedDirectory = from.string();
        break;
      case 8:
        rules.wireType(tag, 0, 'floor');
        $floor = from.safeInteger('floor');
        break;
      case 9:
        rules.wireType(tag, 0, 'freezeMs');
        $freezeMs = from.safeInteger('freezeMs');
        break;
      case 10:
        rules.wireType(tag, 0, 'listingIsTentative');
        $listingIsTentative = from.bool();
        break;
      case 11:
        rules.wireType(tag, 0, 'listsAnother');
        $listsAnother = from.bool();
        break;
      case 12:
        rules.wireType(tag, 2, 'repairCause');
        $repairCause = from.string();
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.FormResponse> = {
    hello: $hello ?? rules.missing('hello'),
    initialMembersDigest: rules.text($initialMembersDigest, 'initialMembersDigest'),
    unixUs: $unixUs,
    stateDigest: rules.text($stateDigest, 'stateDigest'),
    genesis: $genesis,
    bootstrapping: $bootstrapping,
    listedDirectory: rules.directoryIdOrEmpty($listedDirectory, 'listedDirectory'),
  };
  if ($floor !== 0) message.floor = rules.revision($floor, 'floor');
  if ($freezeMs !== 0) message.freezeMs = $freezeMs;
  if ($listingIsTentative !== undefined) message.listingIsTentative = $listingIsTentative;
  if ($listsAnother !== undefined) message.listsAnother = $listsAnother;
  if ($repairCause !== undefined) message.repairCause = rules.text($repairCause, 'repairCause');
  return message;
}

function writeFormResponse(to: FieldWriter, message: types.FormResponse): void {
  {
    const begun = to.begin(1);
    writeHello(to, message.hello);
    to.end(begun);
  }
  to.cleanString(2, message.initialMembersDigest, 'initialMembersDigest');
  to.uint64(3, message.unixUs, 'unixUs');
  to.cleanString(4, message.stateDigest, 'stateDigest');
  if (message.genesis !== undefined) {
    const begun = to.begin(5);
    writeGenesis(to, message.genesis);
    to.end(begun);
  }
  to.bool(6, message.bootstrapping);
  to.cleanString(7, message.listedDirectory, 'listedDirectory');
  to.uint64(8, message.floor ?? 0, 'floor');
  to.uint64(9, message.freezeMs ?? 0, 'freezeMs');
  if (message.listingIsTentative !== undefined) to.bool(10, message.listingIsTentative);
  if (message.listsAnother !== undefined) to.bool(11, message.listsAnother);
  if (message.repairCause !== undefined) to.cleanString(12, message.repairCause, 'repairCause');
}

export const Member: runtime.Codec<types.Member> = { read: readMember, write: writeMember };

function readMember(from: FieldReader, outer: number): types.Member {
  let $node = '';
  let $directory = '';
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 2, 'node');
        $node = from.string();
        break;
      case 2:
        rules.wireType(tag, 2, 'directory');
        $directory = from.string();
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.Member> = {
    node: rules.nodeId($node, 'node'),
    directory: rules.directoryId($directory, 'directory'),
  };
  return message;
}

function writeMember(to: FieldWriter, message: types.Member): void {
  to.cleanString(1, message.node, 'node');
  to.cleanString(2, message.directory, 'directory');
}

export const Configuration: runtime.Codec<types.Configuration> = { read: readConfiguration, write: writeConfiguration };

function readConfiguration(from: FieldReader, outer: number): types.Configuration {
  let $format = 0;
  let $voters: types.Configuration['voters'][number][] | undefined;
  let $outgoing: types.Configuration['outgoing'][number][] | undefined;
  let $learners: types.Configuration['learners'][number][] | undefined;
  let $addresses: types.Configuration['addresses'][number][] | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 0, 'format');
        $format = from.uint32();
        checkFormatVersion(from.what, $format, 1);
        break;
      case 2:
        rules.wireType(tag, 2, 'voters');
        ($voters ??= []).push(readMember(from, from.enter()));
        break;
      case 3:
        rules.wireType(tag, 2, 'outgoing');
        ($outgoing ??= []).push(readMember(from, from.enter()));
        break;
      case 4:
        rules.wireType(tag, 2, 'learners');
        ($learners ??= []).push(readMember(from, from.enter()));
        break;
      case 5:
        rules.wireType(tag, 2, 'addresses');
        ($addresses ??= []).push(readMemberAddress(from, from.enter()));
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  checkFormatVersion(from.what, $format, 1);
  const message: runtime.Mutable<types.Configuration> = {
    voters: $voters ?? runtime.EMPTY,
    outgoing: $outgoing ?? runtime.EMPTY,
    learners: $learners ?? runtime.EMPTY,
    addresses: $addresses ?? runtime.EMPTY,
  };
  return message;
}

function writeConfiguration(to: FieldWriter, message: types.Configuration): void {
  to.uint32(1, 1, 'format');
  for (const value of message.voters) {
    const begun = to.begin(2);
    writeMember(to, value);
    to.end(begun);
  }
  for (const value of message.outgoing) {
    const begun = to.begin(3);
    writeMember(to, value);
    to.end(begun);
  }
  for (const value of message.learners) {
    const begun = to.begin(4);
    writeMember(to, value);
    to.end(begun);
  }
  for (const value of message.addresses) {
    const begun = to.begin(5);
    writeMemberAddress(to, value);
    to.end(begun);
  }
}

export const MemberAddress: runtime.Codec<types.MemberAddress> = { read: readMemberAddress, write: writeMemberAddress };

function readMemberAddress(from: FieldReader, outer: number): types.MemberAddress {
  let $node = '';
  let $peerAddress = '';
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 2, 'node');
        $node = from.string();
        break;
      case 2:
        rules.wireType(tag, 2, 'peerAddress');
        $peerAddress = from.string();
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.MemberAddress> = {
    node: rules.nodeId($node, 'node'),
    peerAddress: rules.name($peerAddress, 'peerAddress'),
  };
  return message;
}

function writeMemberAddress(to: FieldWriter, message: types.MemberAddress): void {
  to.cleanString(1, message.node, 'node');
  to.cleanString(2, message.peerAddress, 'peerAddress');
}

export const Entry: runtime.Codec<types.Entry> = { read: readEntry, write: writeEntry };

function readEntry(from: FieldReader, outer: number): types.Entry {
  let $term = 0;
  let $kind = 0;
  let $payload = runtime.NO_BYTES;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 0, 'term');
        $term = from.safeInteger('term');
        break;
      case 2:
        rules.wireType(tag, 0, 'kind');
        $kind = from.int32();
        break;
      case 3:
        rules.wireType(tag, 2, 'payload');
        $payload = from.bytes();
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.Entry> = {
    term: $term,
    kind: rules.label(EntryKind, $kind, 'kind'),
    payload: $payload,
  };
  return message;
}

function writeEntry(to: FieldWriter, message: types.Entry): void {
  to.uint64(1, message.term, 'term');
  to.label(2, message.kind, EntryKind);
  to.bytes(3, message.payload);
}

export const MetadataPair: runtime.Codec<types.MetadataPair> = { read: readMetadataPair, write: writeMetadataPair };

function readMetadataPair(from: FieldReader, outer: number): types.MetadataPair {
  let $key = '';
  let $value = '';
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 2, 'key');
        $key = from.string();
        break;
      case 2:
        rules.wireType(tag, 2, 'value');
        $value = from.string();
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.MetadataPair> = {
    key: rules.text($key, 'key'),
    value: rules.text($value, 'value'),
  };
  return message;
}

function writeMetadataPair(to: FieldWriter, message: types.MetadataPair): void {
  to.cleanString(1, message.key, 'key');
  to.cleanString(2, message.value, 'value');
}

export const Command: runtime.Codec<types.Command> = { read: readCommand, write: writeCommand };

function readCommand(from: FieldReader, outer: number): types.Command {
  let $format = 0;
  let $command: types.Command['command'] | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 0, 'format');
        $format = from.uint32();
        checkFormatVersion(from.what, $format, LATEST_CLUSTER_VERSION);
        break;
      case 2:
        rules.wireType(tag, 2, 'acquire');
        $command = readAcquireCommand(from, from.enter());
        break;
      case 3:
        rules.wireType(tag, 2, 'withdraw');
        $command = readWithdrawCommand(from, from.enter());
        break;
      case 4:
        rules.wireType(tag, 2, 'release');
        $command = readReleaseCommand(from, from.enter());
        break;
      case 5:
        rules.wireType(tag, 2, 'forceRelease');
        $command = readForceReleaseCommand(from, from.enter());
        break;
      case 6:
        rules.wireType(tag, 2, 'expire');
        $command = readExpireCommand(from, from.enter());
        break;
      case 7:
        rules.wireType(tag, 2, 'checkpoint');
        $command = readCheckpointCommand(from, from.enter());
        break;
      case 8:
        rules.wireType(tag, 2, 'clearCheckpoint');
        $command = readClearCheckpointCommand(from, from.enter());
        break;
      case 9:
        rules.wireType(tag, 2, 'endFreeze');
        $command = readEndFreezeCommand(from, from.enter());
        break;
      case 10:
        rules.wireType(tag, 2, 'endWait');
        $command = readEndWaitCommand(from, from.enter());
        break;
      case 11:
        rules.wireType(tag, 2, 'endCoolDown');
        $command = readEndCoolDownCommand(from, from.enter());
        break;
      case 12:
        rules.wireType(tag, 2, 'limits');
        $command = readLimitsCommand(from, from.enter());
        break;
      case 13:
        rules.wireType(tag, 2, 'raiseVersion');
        $command = readRaiseVersionCommand(from, from.enter());
        break;
      case 14:
        rules.wireType(tag, 2, 'advance');
        $command = readAdvanceCommand(from, from.enter());
        break;
      case 15:
        rules.wireType(tag, 2, 'changeSemaphore');
        $command = readChangeSemaphoreCommand(from, from.enter());
        break;
      case 16:
        rules.wireType(tag, 2, 'checkpointHolds');
        $command = readCheckpointHoldsCommand(from, from.enter());
        break;
      case 17:
        rules.wireType(tag, 2, 'adoptAccess');
        $command = readAdoptAccessCommand(from, from.enter());
        break;
      case 18:
        rules.wireType(tag, 2, 'stepSchedules');
        $command = readStepSchedulesCommand(from, from.enter());
        break;
      case 19:
        rules.wireType(tag, 2, 'changeSchedule');
        $command = readChangeScheduleCommand(from, from.enter());
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  checkFormatVersion(from.what, $format, LATEST_CLUSTER_VERSION);
  const message: runtime.Mutable<types.Command> = {
    format: $format,
    command: $command ?? rules.unknownKind('command'),
  };
  return message;
}

function writeCommand(to: FieldWriter, message: types.Command): void {
  to.uint32(1, message.format, 'format');
  if (message.command.type === 'acquire') {
    const begun = to.begin(2);
    writeAcquireCommand(to, message.command);
    to.end(begun);
  }
  if (message.command.type === 'withdraw') {
    const begun = to.begin(3);
    writeWithdrawCommand(to, message.command);
    to.end(begun);
  }
  if (message.command.type === 'release') {
    const begun = to.begin(4);
    writeReleaseCommand(to, message.command);
    to.end(begun);
  }
  if (message.command.type === 'forceRelease') {
    const begun = to.begin(5);
    writeForceReleaseCommand(to, message.command);
    to.end(begun);
  }
  if (message.command.type === 'expire') {
    const begun = to.begin(6);
    writeExpireCommand(to, message.command);
    to.end(begun);
  }
  if (message.command.type === 'checkpoint') {
    const begun = to.begin(7);
    writeCheckpointCommand(to, message.command);
    to.end(begun);
  }
  if (message.command.type === 'clearCheckpoint') {
    const begun = to.begin(8);
    writeClearCheckpointCommand(to, message.command);
    to.end(begun);
  }
  if (message.command.type === 'endFreeze') {
    const begun = to.begin(9);
    writeEndFreezeCommand(to, message.command);
    to.end(begun);
  }
  if (message.command.type === 'endWait') {
    const begun = to.begin(10);
    writeEndWaitCommand(to, message.command);
    to.end(begun);
  }
  if (message.command.type === 'endCoolDown') {
    const begun = to.begin(11);
    writeEndCoolDownCommand(to, message.command);
    to.end(begun);
  }
  if (message.command.type === 'limits') {
    const begun = to.begin(12);
    writeLimitsCommand(to, message.command);
    to.end(begun);
  }
  if (message.command.type === 'raiseVersion') {
    const begun = to.begin(13);
    writeRaiseVersionCommand(to, message.command);
    to.end(begun);
  }
  if (message.command.type === 'advance') {
    const begun = to.begin(14);
    writeAdvanceCommand(to, message.command);
    to.end(begun);
  }
  if (message.command.type === 'changeSemaphore') {
    const begun = to.begin(15);
    writeChangeSemaphoreCommand(to, message.command);
    to.end(begun);
  }
  if (message.command.type === 'checkpointHolds') {
    const begun = to.begin(16);
    writeCheckpointHoldsCommand(to, message.command);
    to.end(begun);
  }
  if (message.command.type === 'adoptAccess') {
    const begun = to.begin(17);
    writeAdoptAccessCommand(to, message.command);
    to.end(begun);
  }
  if (message.command.type === 'stepSchedules') {
    const begun = to.begin(18);
    writeStepSchedulesCommand(to, message.command);
    to.end(begun);
  }
  if (message.command.type === 'changeSchedule') {
    const begun = to.begin(19);
    writeChangeScheduleCommand(to, message.command);
    to.end(begun);
  }
}

/** Returns the lowest format that has all the fields that are set. */
export function formatOfCommand(message: Omit<types.Command, 'format'>): number {
  let format = 1;
  if (message.command.type === 'acquire') format = Math.max(format, 1, formatOfAcquireCommand(message.command));
  if (message.command.type === 'release') format = Math.max(format, 1, formatOfReleaseCommand(message.command));
  if (message.command.type === 'forceRelease')
    format = Math.max(format, 1, formatOfForceReleaseCommand(message.command));
  if (message.command.type === 'expire') format = Math.max(format, 1, formatOfExpireCommand(message.command));
  if (message.command.type === 'advance') format = Math.max(format, 2);
  if (message.command.type === 'changeSemaphore') format = Math.max(format, 3);
  if (message.command.type === 'checkpointHolds') format = Math.max(format, 4);
  if (message.command.type === 'adoptAccess') format = Math.max(format, 9);
  if (message.command.type === 'stepSchedules') format = Math.max(format, 10);
  if (message.command.type === 'changeSchedule') format = Math.max(format, 10);
  return format;
}

export const ScheduleTerms: runtime.Codec<types.ScheduleTerms> = { read: readScheduleTerms, write: writeScheduleTerms };

function readScheduleTerms(from: FieldReader, outer: number): types.ScheduleTerms {
  let $cron = '';
  let $timeZone = '';
  let $everyMs = 0;
  let $latestOnly = false;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 2, 'cron');
        $cron = from.string();
        break;
      case 2:
        rules.wireType(tag, 2, 'timeZone');
        $timeZone = from.string();
        break;
      case 3:
        rules.wireType(tag, 0, 'everyMs');
        $everyMs = from.uint32();
        break;
      case 4:
        rules.wireType(tag, 0, 'latestOnly');
        $latestOnly = from.bool();
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.ScheduleTerms> = {
    cron: rules.text($cron, 'cron'),
    timeZone: rules.text($timeZone, 'timeZone'),
    everyMs: $everyMs,
    latestOnly: $latestOnly,
  };
  return message;
}

function writeScheduleTerms(to: FieldWriter, message: types.ScheduleTerms): void {
  to.cleanString(1, message.cron, 'cron');
  to.cleanString(2, message.timeZone, 'timeZone');
  to.uint32(3, message.everyMs, 'everyMs');
  to.bool(4, message.latestOnly);
}

export const ScheduleStep: runtime.Codec<types.ScheduleStep> = { read: readScheduleStep, write: writeScheduleStep };

function readScheduleStep(from: FieldReader, outer: number): types.ScheduleStep {
  let $domain = '';
  let $version = 0;
  let $dueAtUnixMs: number | undefined;
  let $terms: types.ScheduleStep['terms'] | undefined;
  let $skippedWaiters: types.ScheduleStep['skippedWaiters'][number][] | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 2, 'domain');
        $domain = from.string();
        break;
      case 2:
        rules.wireType(tag, 0, 'version');
        $version = from.safeInteger('version');
        break;
      case 3:
        rules.wireType(tag, 0, 'dueAtUnixMs');
        $dueAtUnixMs = from.safeInteger('dueAtUnixMs');
        break;
      case 4:
        rules.wireType(tag, 2, 'terms');
        $terms = readScheduleTerms(from, from.enter());
        break;
      case 5:
        rules.wireType(tag, 2, 'skippedWaiters');
        ($skippedWaiters ??= []).push(rules.requestId(from.string(), 'skippedWaiters'));
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.ScheduleStep> = {
    domain: rules.domain($domain, 'domain'),
    version: rules.token($version, 'version'),
    dueAtUnixMs: $dueAtUnixMs,
    terms: $terms,
    skippedWaiters: $skippedWaiters ?? runtime.EMPTY,
  };
  return message;
}

function writeScheduleStep(to: FieldWriter, message: types.ScheduleStep): void {
  to.cleanString(1, message.domain, 'domain');
  to.uint64(2, message.version, 'version');
  if (message.dueAtUnixMs !== undefined) to.uint64(3, message.dueAtUnixMs, 'dueAtUnixMs');
  if (message.terms !== undefined) {
    const begun = to.begin(4);
    writeScheduleTerms(to, message.terms);
    to.end(begun);
  }
  for (const value of message.skippedWaiters) to.cleanString(5, value, 'skippedWaiters');
}

export const StepSchedulesCommand: runtime.Codec<types.StepSchedulesCommand> = {
  read: readStepSchedulesCommand,
  write: writeStepSchedulesCommand,
};

function readStepSchedulesCommand(from: FieldReader, outer: number): types.StepSchedulesCommand {
  let $steps: types.StepSchedulesCommand['steps'][number][] | undefined;
  let $atUnixMs = 0;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 2, 'steps');
        ($steps ??= []).push(readScheduleStep(from, from.enter()));
        break;
      case 2:
        rules.wireType(tag, 0, 'atUnixMs');
        $atUnixMs = from.safeInteger('atUnixMs');
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.StepSchedulesCommand> = {
    type: 'stepSchedules',
    steps: $steps ?? runtime.EMPTY,
    atUnixMs: $atUnixMs,
  };
  return message;
}

function writeStepSchedulesCommand(to: FieldWriter, message: types.StepSchedulesCommand): void {
  for (const value of message.steps) {
    const begun = to.begin(1);
    writeScheduleStep(to, value);
    to.end(begun);
  }
  to.uint64(2, message.atUnixMs, 'atUnixMs');
}

export const ChangeScheduleCommand: runtime.Codec<types.ChangeScheduleCommand> = {
  read: readChangeScheduleCommand,
  write: writeChangeScheduleCommand,
};

function readChangeScheduleCommand(from: FieldReader, outer: number): types.ChangeScheduleCommand {
  let $domain = '';
  let $action = 0;
  let $dueAtUnixMs = 0;
  let $by = '';
  let $note = '';
  let $skippedWaiters: types.ChangeScheduleCommand['skippedWaiters'][number][] | undefined;
  let $atUnixMs = 0;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 2, 'domain');
        $domain = from.string();
        break;
      case 2:
        rules.wireType(tag, 0, 'action');
        $action = from.int32();
        break;
      case 3:
        rules.wireType(tag, 0, 'dueAtUnixMs');
        $dueAtUnixMs = from.safeInteger('dueAtUnixMs');
        break;
      case 4:
        rules.wireType(tag, 2, 'by');
        $by = from.string();
        break;
      case 5:
        rules.wireType(tag, 2, 'note');
        $note = from.string();
        break;
      case 6:
        rules.wireType(tag, 2, 'skippedWaiters');
        ($skippedWaiters ??= []).push(rules.requestId(from.string(), 'skippedWaiters'));
        break;
      case 7:
        rules.wireType(tag, 0, 'atUnixMs');
        $atUnixMs = from.safeInteger('atUnixMs');
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.ChangeScheduleCommand> = {
    type: 'changeSchedule',
    domain: rules.domain($domain, 'domain'),
    action: rules.label(ScheduleChange, $action, 'action'),
    dueAtUnixMs: $dueAtUnixMs,
    by: rules.text($by, 'by'),
    note: rules.text($note, 'note'),
    skippedWaiters: $skippedWaiters ?? runtime.EMPTY,
    atUnixMs: $atUnixMs,
  };
  return message;
}

function writeChangeScheduleCommand(to: FieldWriter, message: types.ChangeScheduleCommand): void {
  to.cleanString(1, message.domain, 'domain');
  to.label(2, message.action, ScheduleChange);
  to.uint64(3, message.dueAtUnixMs, 'dueAtUnixMs');
  to.cleanString(4, message.by, 'by');
  to.cleanString(5, message.note, 'note');
  for (const value of message.skippedWaiters) to.cleanString(6, value, 'skippedWaiters');
  to.uint64(7, message.atUnixMs, 'atUnixMs');
}

export const AdoptAccessCommand: runtime.Codec<types.AdoptAccessCommand> = {
  read: readAdoptAccessCommand,
  write: writeAdoptAccessCommand,
};

function readAdoptAccessCommand(from: FieldReader, outer: number): types.AdoptAccessCommand {
  let $rules: types.AdoptAccessCommand['rules'] | undefined;
  let $sources: types.AdoptAccessCommand['sources'][number][] | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 2, 'rules');
        $rules = readAccessRules(from, from.enter());
        break;
      case 2:
        rules.wireType(tag, 2, 'sources');
        ($sources ??= []).push(rules.directoryId(from.string(), 'sources'));
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.AdoptAccessCommand> = {
    type: 'adoptAccess',
    rules: $rules,
    sources: $sources ?? runtime.EMPTY,
  };
  return message;
}

function writeAdoptAccessCommand(to: FieldWriter, message: types.AdoptAccessCommand): void {
  if (message.rules !== undefined) {
    const begun = to.begin(1);
    writeAccessRules(to, message.rules);
    to.end(begun);
  }
  for (const value of message.sources) to.cleanString(2, value, 'sources');
}

export const AccessState: runtime.Codec<types.AccessState> = { read: readAccessState, write: writeAccessState };

function readAccessState(from: FieldReader, outer: number): types.AccessState {
  let $rules: types.AccessState['rules'] | undefined;
  let $since = 0;
  let $sources: types.AccessState['sources'][number][] | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 2, 'rules');
        $rules = readAccessRules(from, from.enter());
        break;
      case 2:
        rules.wireType(tag, 0, 'since');
        $since = from.safeInteger('since');
        break;
      case 3:
        rules.wireType(tag, 2, 'sources');
        ($sources ??= []).push(rules.directoryId(from.string(), 'sources'));
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.AccessState> = {
    rules: $rules ?? rules.missing('rules'),
    since: rules.revision($since, 'since'),
    sources: $sources ?? runtime.EMPTY,
  };
  return message;
}

function writeAccessState(to: FieldWriter, message: types.AccessState): void {
  {
    const begun = to.begin(1);
    writeAccessRules(to, message.rules);
    to.end(begun);
  }
  to.uint64(2, message.since, 'since');
  for (const value of message.sources) to.cleanString(3, value, 'sources');
}

export const AccessRules: runtime.Codec<types.AccessRules> = { read: readAccessRules, write: writeAccessRules };

function readAccessRules(from: FieldReader, outer: number): types.AccessRules {
  let $digest = '';
  let $entries: types.AccessRules['entries'][number][] | undefined;
  let $tokens: types.AccessRules['tokens'][number][] | undefined;
  let $issuers: types.AccessRules['issuers'][number][] | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 2, 'digest');
        $digest = from.string();
        break;
      case 2:
        rules.wireType(tag, 2, 'entries');
        ($entries ??= []).push(readAccessEntry(from, from.enter()));
        break;
      case 3:
        rules.wireType(tag, 2, 'tokens');
        ($tokens ??= []).push(readAccessToken(from, from.enter()));
        break;
      case 4:
        rules.wireType(tag, 2, 'issuers');
        ($issuers ??= []).push(readAccessIssuer(from, from.enter()));
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.AccessRules> = {
    digest: rules.name($digest, 'digest'),
    entries: $entries ?? runtime.EMPTY,
    tokens: $tokens ?? runtime.EMPTY,
    issuers: $issuers ?? runtime.EMPTY,
  };
  return message;
}

function writeAccessRules(to: FieldWriter, message: types.AccessRules): void {
  to.cleanString(1, message.digest, 'digest');
  for (const value of message.entries) {
    const begun = to.begin(2);
    writeAccessEntry(to, value);
    to.end(begun);
  }
  for (const value of message.tokens) {
    const begun = to.begin(3);
    writeAccessToken(to, value);
    to.end(begun);
  }
  for (const value of message.issuers) {
    const begun = to.begin(4);
    writeAccessIssuer(to, value);
    to.end(begun);
  }
}

export const AccessEntry: runtime.Codec<types.AccessEntry> = { read: readAccessEntry, write: writeAccessEntry };

function readAccessEntry(from: FieldReader, outer: number): types.AccessEntry {
  let $name = '';
  let $isPrefix = false;
  let $operator = false;
  let $backup = false;
  let $holder: types.AccessEntry['holder'][number][] | undefined;
  let $reader: types.AccessEntry['reader'][number][] | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 2, 'name');
        $name = from.string();
        break;
      case 2:
        rules.wireType(tag, 0, 'isPrefix');
        $isPrefix = from.bool();
        break;
      case 3:
        rules.wireType(tag, 0, 'operator');
        $operator = from.bool();
        break;
      case 4:
        rules.wireType(tag, 0, 'backup');
        $backup = from.bool();
        break;
      case 5:
        rules.wireType(tag, 2, 'holder');
        ($holder ??= []).push(rules.text(from.string(), 'holder'));
        break;
      case 6:
        rules.wireType(tag, 2, 'reader');
        ($reader ??= []).push(rules.text(from.string(), 'reader'));
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.AccessEntry> = {
    name: rules.anyText($name, 'name'),
    isPrefix: $isPrefix,
    operator: $operator,
    backup: $backup,
    holder: $holder ?? runtime.EMPTY,
    reader: $reader ?? runtime.EMPTY,
  };
  return message;
}

function writeAccessEntry(to: FieldWriter, message: types.AccessEntry): void {
  to.string(1, message.name);
  to.bool(2, message.isPrefix);
  to.bool(3, message.operator);
  to.bool(4, message.backup);
  for (const value of message.holder) to.cleanString(5, value, 'holder');
  for (const value of message.reader) to.cleanString(6, value, 'reader');
}

export const AccessToken: runtime.Codec<types.AccessToken> = { read: readAccessToken, write: writeAccessToken };

function readAccessToken(from: FieldReader, outer: number): types.AccessToken {
  let $hash = '';
  let $principal = '';
  let $expiresAt: number | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 2, 'hash');
        $hash = from.string();
        break;
      case 2:
        rules.wireType(tag, 2, 'principal');
        $principal = from.string();
        break;
      case 3:
        rules.wireType(tag, 0, 'expiresAt');
        $expiresAt = from.safeInteger('expiresAt');
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.AccessToken> = {
    hash: rules.name($hash, 'hash'),
    principal: rules.name($principal, 'principal'),
  };
  if ($expiresAt !== undefined) message.expiresAt = $expiresAt;
  return message;
}

function writeAccessToken(to: FieldWriter, message: types.AccessToken): void {
  to.cleanString(1, message.hash, 'hash');
  to.cleanString(2, message.principal, 'principal');
  if (message.expiresAt !== undefined) to.uint64(3, message.expiresAt, 'expiresAt');
}

export const AccessIssuer: runtime.Codec<types.AccessIssuer> = { read: readAccessIssuer, write: writeAccessIssuer };

function readAccessIssuer(from: FieldReader, outer: number): types.AccessIssuer {
  let $name = '';
  let $issuer = '';
  let $audience = '';
  let $jwksFile: string | undefined;
  let $jwksUrl: string | undefined;
  let $caFile: string | undefined;
  let $tokenFile: string | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 2, 'name');
        $name = from.string();
        break;
      case 2:
        rules.wireType(tag, 2, 'issuer');
        $issuer = from.string();
        break;
      case 3:
        rules.wireType(tag, 2, 'audience');
        $audience = from.string();
        break;
      case 4:
        rules.wireType(tag, 2, 'jwksFile');
        $jwksFile = from.string();
        break;
      case 5:
        rules.wireType(tag, 2, 'jwksUrl');
        $jwksUrl = from.string();
        break;
      case 6:
        rules.wireType(tag, 2, 'caFile');
        $caFile = from.string();
        break;
      case 7:
        rules.wireType(tag, 2, 'tokenFile');
        $tokenFile = from.string();
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.AccessIssuer> = {
    name: rules.name($name, 'name'),
    issuer: rules.anyText($issuer, 'issuer'),
    audience: rules.anyText($audience, 'audience'),
  };
  if ($jwksFile !== undefined) message.jwksFile = rules.anyText($jwksFile, 'jwksFile');
  if ($jwksUrl !== undefined) message.jwksUrl = rules.anyText($jwksUrl, 'jwksUrl');
  if ($caFile !== undefined) message.caFile = rules.anyText($caFile, 'caFile');
  if ($tokenFile !== undefined) message.tokenFile = rules.anyText($tokenFile, 'tokenFile');
  return message;
}

function writeAccessIssuer(to: FieldWriter, message: types.AccessIssuer): void {
  to.cleanString(1, message.name, 'name');
  to.string(2, message.issuer);
  to.string(3, message.audience);
  if (message.jwksFile !== undefined) to.string(4, message.jwksFile);
  if (message.jwksUrl !== undefined) to.string(5, message.jwksUrl);
  if (message.caFile !== undefined) to.string(6, message.caFile);
  if (message.tokenFile !== undefined) to.string(7, message.tokenFile);
}

export const ChangeSemaphoreCommand: runtime.Codec<types.ChangeSemaphoreCommand> = {
  read: readChangeSemaphoreCommand,
  write: writeChangeSemaphoreCommand,
};

function readChangeSemaphoreCommand(from: FieldReader, outer: number): types.ChangeSemaphoreCommand {
  let $name = '';
  let $slots = 0;
  let $grow = false;
  let $by = '';
  let $skippedWaiters: types.ChangeSemaphoreCommand['skippedWaiters'][number][] | undefined;
  let $atUnixMs = 0;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 2, 'name');
        $name = from.string();
        break;
      case 2:
        rules.wireType(tag, 0, 'slots');
        $slots = from.uint32();
        break;
      case 3:
        rules.wireType(tag, 0, 'grow');
        $grow = from.bool();
        break;
      case 4:
        rules.wireType(tag, 2, 'by');
        $by = from.string();
        break;
      case 5:
        rules.wireType(tag, 2, 'skippedWaiters');
        ($skippedWaiters ??= []).push(rules.requestId(from.string(), 'skippedWaiters'));
        break;
      case 6:
        rules.wireType(tag, 0, 'atUnixMs');
        $atUnixMs = from.safeInteger('atUnixMs');
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.ChangeSemaphoreCommand> = {
    type: 'changeSemaphore',
    name: rules.domain($name, 'name'),
    slots: $slots,
    grow: $grow,
    by: rules.text($by, 'by'),
    skippedWaiters: $skippedWaiters ?? runtime.EMPTY,
    atUnixMs: $atUnixMs,
  };
  return message;
}

function writeChangeSemaphoreCommand(to: FieldWriter, message: types.ChangeSemaphoreCommand): void {
  to.cleanString(1, message.name, 'name');
  to.uint32(2, message.slots, 'slots');
  to.bool(3, message.grow);
  to.cleanString(4, message.by, 'by');
  for (const value of message.skippedWaiters) to.cleanString(5, value, 'skippedWaiters');
  to.uint64(6, message.atUnixMs, 'atUnixMs');
}

export const RaiseVersionCommand: runtime.Codec<types.RaiseVersionCommand> = {
  read: readRaiseVersionCommand,
  write: writeRaiseVersionCommand,
};

function readRaiseVersionCommand(from: FieldReader, outer: number): types.RaiseVersionCommand {
  let $version = 0;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 0, 'version');
        $version = from.uint32();
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.RaiseVersionCommand> = {
    type: 'raiseVersion',
    version: rules.positive($version, 'version'),
  };
  return message;
}

function writeRaiseVersionCommand(to: FieldWriter, message: types.RaiseVersionCommand): void {
  to.uint32(1, message.version, 'version');
}

export const AdvanceCommand: runtime.Codec<types.AdvanceCommand> = {
  read: readAdvanceCommand,
  write: writeAdvanceCommand,
};

function readAdvanceCommand(from: FieldReader, outer: number): types.AdvanceCommand {
  let $to = 0;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 0, 'to');
        $to = from.safeInteger('to');
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.AdvanceCommand> = { type: 'advance', to: rules.revision($to, 'to') };
  return message;
}

function writeAdvanceCommand(to: FieldWriter, message: types.AdvanceCommand): void {
  to.uint64(1, message.to, 'to');
}

export const AcquireCommand: runtime.Codec<types.AcquireCommand> = {
  read: readAcquireCommand,
  write: writeAcquireCommand,
};

function readAcquireCommand(from: FieldReader, outer: number): types.AcquireCommand {
  let $domain = '';
  let $requestId = '';
  let $holder = '';
  let $ttlMs = 0;
  let $metadata: types.AcquireCommand['metadata'][number][] | undefined;
  let $seenRevision = 0;
  let $atUnixMs = 0;
  let $owner = '';
  let $waitMs = 0;
  let $coolDownMs = 0;
  let $slots = 0;
  let $principal = '';
  let $minHoldMs: number | undefined;
  let $shared: boolean | undefined;
  let $crashGraceMs: number | undefined;
  let $lifelineId: string | undefined;
  let $schedule: types.AcquireCommand['schedule'] | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 2, 'domain');
        $domain = from.string();
        break;
      case 2:
        rules.wireType(tag, 2, 'requestId');
        $requestId = from.uniqueString();
        break;
      case 3:
        rules.wireType(tag, 2, 'holder');
        $holder = from.string();
        break;
      case 4:
        rules.wireType(tag, 0, 'ttlMs');
        $ttlMs = from.uint32();
        break;
      case 5:
        rules.wireType(tag, 2, 'metadata');
        ($metadata ??= []).push(from.pair((from) => from.string()));
        break;
      case 6:
        rules.wireType(tag, 0, 'seenRevision');
        $seenRevision = from.safeInteger('seenRevision');
        break;
      case 7:
        rules.wireType(tag, 0, 'atUnixMs');
        $atUnixMs = from.safeInteger('atUnixMs');
        break;
      case 8:
        rules.wireType(tag, 2, 'owner');
        $owner = from.string();
        break;
      case 9:
        rules.wireType(tag, 0, 'waitMs');
        $waitMs = from.uint32();
        break;
      case 10:
        rules.wireType(tag, 0, 'coolDownMs');
        $coolDownMs = from.uint32();
        break;
      case 11:
        rules.wireType(tag, 0, 'slots');
        $slots = from.uint32();
        break;
      case 12:
        rules.wireType(tag, 2, 'principal');
        $principal = from.string();
        break;
      case 13:
        rules.wireType(tag, 0, 'minHoldMs');
        $minHoldMs = from.uint32();
        break;
      case 14:
        rules.wireType(tag, 0, 'shared');
        $shared = from.bool();
        break;
      case 15:
        rules.wireType(tag, 0, 'crashGraceMs');
        $crashGraceMs = from.uint32();
        break;
      case 16:
        rules.wireType(tag, 2, 'lifelineId');
        $lifelineId = from.string();
        break;
      case 17:
        rules.wireType(tag, 2, 'schedule');
        $schedule = readScheduleTerms(from, from.enter());
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.AcquireCommand> = {
    type: 'acquire',
    domain: rules.domain($domain, 'domain'),
    requestId: rules.requestId($requestId, 'requestId'),
    holder: rules.name($holder, 'holder'),
    ttlMs: rules.positive($ttlMs, 'ttlMs'),
    metadata: rules.metadata($metadata ?? runtime.EMPTY, 'metadata'),
    seenRevision: rules.revision($seenRevision, 'seenRevision'),
    atUnixMs: $atUnixMs,
    owner: rules.text($owner, 'owner'),
    waitMs: $waitMs,
    coolDownMs: $coolDownMs,
    slots: rules.slotCount($slots, 'slots'),
    principal: rules.name($principal, 'principal'),
  };
  if ($minHoldMs !== undefined) message.minHoldMs = rules.positive($minHoldMs, 'minHoldMs');
  if ($shared !== undefined) message.shared = $shared;
  if ($crashGraceMs !== undefined) message.crashGraceMs = rules.positive($crashGraceMs, 'crashGraceMs');
  if ($lifelineId !== undefined) message.lifelineId = rules.requestId($lifelineId, 'lifelineId');
  if ($schedule !== undefined) message.schedule = $schedule;
  return message;
}

function writeAcquireCommand(to: FieldWriter, message: types.AcquireCommand): void {
  to.cleanString(1, message.domain, 'domain');
  to.cleanString(2, message.requestId, 'requestId');
  to.cleanString(3, message.holder, 'holder');
  to.uint32(4, message.ttlMs, 'ttlMs');
  for (const value of message.metadata) {
    const begun = to.begin(5);
    to.cleanString(1, value[0], 'metadata');
    to.cleanString(2, value[1], 'metadata');
    to.end(begun);
  }
  to.uint64(6, message.seenRevision, 'seenRevision');
  to.uint64(7, message.atUnixMs, 'atUnixMs');
  to.cleanString(8, message.owner, 'owner');
  to.uint32(9, message.waitMs, 'waitMs');
  to.uint32(10, message.coolDownMs, 'coolDownMs');
  to.uint32(11, message.slots, 'slots');
  to.cleanString(12, message.principal, 'principal');
  if (message.minHoldMs !== undefined) to.uint32(13, message.minHoldMs, 'minHoldMs');
  if (message.shared !== undefined) to.bool(14, message.shared);
  if (message.crashGraceMs !== undefined) to.uint32(15, message.crashGraceMs, 'crashGraceMs');
  if (message.lifelineId !== undefined) to.cleanString(16, message.lifelineId, 'lifelineId');
  if (message.schedule !== undefined) {
    const begun = to.begin(17);
    writeScheduleTerms(to, message.schedule);
    to.end(begun);
  }
}

/** Returns the lowest format that has all the fields that are set. */
export function formatOfAcquireCommand(message: Omit<types.AcquireCommand, 'format'>): number {
  let format = 1;
  if (message.minHoldMs !== undefined) format = Math.max(format, 3);
  if (message.shared !== undefined) format = Math.max(format, 5);
  if (message.crashGraceMs !== undefined) format = Math.max(format, 7);
  if (message.lifelineId !== undefined) format = Math.max(format, 7);
  if (message.schedule !== undefined) format = Math.max(format, 10);
  return format;
}

export const WithdrawCommand: runtime.Codec<types.WithdrawCommand> = {
  read: readWithdrawCommand,
  write: writeWithdrawCommand,
};

function readWithdrawCommand(from: FieldReader, outer: number): types.WithdrawCommand {
  let $domain = '';
  let $requestId = '';
  let $owner = '';
  let $skippedWaiters: types.WithdrawCommand['skippedWaiters'][number][] | undefined;
  let $atUnixMs = 0;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 2, 'domain');
        $domain = from.string();
        break;
      case 2:
        rules.wireType(tag, 2, 'requestId');
        $requestId = from.uniqueString();
        break;
      case 3:
        rules.wireType(tag, 2, 'owner');
        $owner = from.string();
        break;
      case 4:
        rules.wireType(tag, 2, 'skippedWaiters');
        ($skippedWaiters ??= []).push(rules.requestId(from.string(), 'skippedWaiters'));
        break;
      case 5:
        rules.wireType(tag, 0, 'atUnixMs');
        $atUnixMs = from.safeInteger('atUnixMs');
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.WithdrawCommand> = {
    type: 'withdraw',
    domain: rules.domain($domain, 'domain'),
    requestId: rules.requestId($requestId, 'requestId'),
    owner: rules.text($owner, 'owner'),
    skippedWaiters: $skippedWaiters ?? runtime.EMPTY,
    atUnixMs: $atUnixMs,
  };
  return message;
}

function writeWithdrawCommand(to: FieldWriter, message: types.WithdrawCommand): void {
  to.cleanString(1, message.domain, 'domain');
  to.cleanString(2, message.requestId, 'requestId');
  to.cleanString(3, message.owner, 'owner');
  for (const value of message.skippedWaiters) to.cleanString(4, value, 'skippedWaiters');
  to.uint64(5, message.atUnixMs, 'atUnixMs');
}

export const ReleaseCommand: runtime.Codec<types.ReleaseCommand> = {
  read: readReleaseCommand,
  write: writeReleaseCommand,
};

function readReleaseCommand(from: FieldReader, outer: number): types.ReleaseCommand {
  let $domain = '';
  let $token = 0;
  let $owner = '';
  let $skippedWaiters: types.ReleaseCommand['skippedWaiters'][number][] | undefined;
  let $atUnixMs = 0;
  let $heldMs: number | undefined;
  let $note: string | undefined;
  let $succeeded: boolean | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 2, 'domain');
        $domain = from.string();
        break;
      case 2:
        rules.wireType(tag, 0, 'token');
        $token = from.safeInteger('token');
        break;
      case 3:
        rules.wireType(tag, 2, 'owner');
        $owner = from.string();
        break;
      case 4:
        rules.wireType(tag, 2, 'skippedWaiters');
        ($skippedWaiters ??= []).push(rules.requestId(from.string(), 'skippedWaiters'));
        break;
      case 5:
        rules.wireType(tag, 0, 'atUnixMs');
        $atUnixMs = from.safeInteger('atUnixMs');
        break;
      case 6:
        rules.wireType(tag, 0, 'heldMs');
        $heldMs = from.uint32();
        break;
      case 7:
        rules.wireType(tag, 2, 'note');
        $note = from.string();
        break;
      case 8:
        rules.wireType(tag, 0, 'succeeded');
        $succeeded = from.bool();
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.ReleaseCommand> = {
    type: 'release',
    domain: rules.leasedDomain($domain, 'domain'),
    token: rules.token($token, 'token'),
    owner: rules.text($owner, 'owner'),
    skippedWaiters: $skippedWaiters ?? runtime.EMPTY,
    atUnixMs: $atUnixMs,
  };
  if ($heldMs !== undefined) message.heldMs = $heldMs;
  if ($note !== undefined) message.note = rules.text($note, 'note');
  if ($succeeded !== undefined) message.succeeded = $succeeded;
  return message;
}

function writeReleaseCommand(to: FieldWriter, message: types.ReleaseCommand): void {
  to.cleanString(1, message.domain, 'domain');
  to.uint64(2, message.token, 'token');
  to.cleanString(3, message.owner, 'owner');
  for (const value of message.skippedWaiters) to.cleanString(4, value, 'skippedWaiters');
  to.uint64(5, message.atUnixMs, 'atUnixMs');
  if (message.heldMs !== undefined) to.uint32(6, message.heldMs, 'heldMs');
  if (message.note !== undefined) to.cleanString(7, message.note, 'note');
  if (message.succeeded !== undefined) to.bool(8, message.succeeded);
}

/** Returns the lowest format that has all the fields that are set. */
export function formatOfReleaseCommand(message: Omit<types.ReleaseCommand, 'format'>): number {
  let format = 1;
  if (message.heldMs !== undefined) format = Math.max(format, 3);
  if (message.note !== undefined) format = Math.max(format, 8);
  if (message.succeeded !== undefined) format = Math.max(format, 10);
  return format;
}

export const ForceReleaseCommand: runtime.Codec<types.ForceReleaseCommand> = {
  read: readForceReleaseCommand,
  write: writeForceReleaseCommand,
};

function readForceReleaseCommand(from: FieldReader, outer: number): types.ForceReleaseCommand {
  let $domain = '';
  let $token = 0;
  let $note = '';
  let $by = '';
  let $skippedWaiters: types.ForceReleaseCommand['skippedWaiters'][number][] | undefined;
  let $atUnixMs = 0;
  let $coolDown: boolean | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 2, 'domain');
        $domain = from.string();
        break;
      case 2:
        rules.wireType(tag, 0, 'token');
        $token = from.safeInteger('token');
        break;
      case 3:
        rules.wireType(tag, 2, 'note');
        $note = from.string();
        break;
      case 4:
        rules.wireType(tag, 2, 'by');
        $by = from.string();
        break;
      case 5:
        rules.wireType(tag, 2, 'skippedWaiters');
        ($skippedWaiters ??= []).push(rules.requestId(from.string(), 'skippedWaiters'));
        break;
      case 6:
        rules.wireType(tag, 0, 'atUnixMs');
        $atUnixMs = from.safeInteger('atUnixMs');
        break;
      case 7:
        rules.wireType(tag, 0, 'coolDown');
        $coolDown = from.bool();
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.ForceReleaseCommand> = {
    type: 'forceRelease',
    domain: rules.leasedDomain($domain, 'domain'),
    token: rules.token($token, 'token'),
    note: rules.text($note, 'note'),
    by: rules.text($by, 'by'),
    skippedWaiters: $skippedWaiters ?? runtime.EMPTY,
    atUnixMs: $atUnixMs,
  };
  if ($coolDown !== undefined) message.coolDown = $coolDown;
  return message;
}

function writeForceReleaseCommand(to: FieldWriter, message: types.ForceReleaseCommand): void {
  to.cleanString(1, message.domain, 'domain');
  to.uint64(2, message.token, 'token');
  to.cleanString(3, message.note, 'note');
  to.cleanString(4, message.by, 'by');
  for (const value of message.skippedWaiters) to.cleanString(5, value, 'skippedWaiters');
  to.uint64(6, message.atUnixMs, 'atUnixMs');
  if (message.coolDown !== undefined) to.bool(7, message.coolDown);
}

/** Returns the lowest format that has all the fields that are set. */
export function formatOfForceReleaseCommand(message: Omit<types.ForceReleaseCommand, 'format'>): number {
  let format = 1;
  if (message.coolDown !== undefined) format = Math.max(format, 4);
  return format;
}

export const LimitsCommand: runtime.Codec<types.LimitsCommand> = { read: readLimitsCommand, write: writeLimitsCommand };

function readLimitsCommand(from: FieldReader, outer: number): types.LimitsCommand {
  let $change: types.LimitsCommand['change'] | undefined;
  let $by = '';
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 2, 'change');
        $change = readLimitsChange(from, from.enter());
        break;
      case 2:
        rules.wireType(tag, 2, 'by');
        $by = from.string();
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.LimitsCommand> = {
    type: 'limits',
    change: $change ?? rules.missing('change'),
    by: rules.text($by, 'by'),
  };
  return message;
}

function writeLimitsCommand(to: FieldWriter, message: types.LimitsCommand): void {
  {
    const begun = to.begin(1);
    writeLimitsChange(to, message.change);
    to.end(begun);
  }
  to.cleanString(2, message.by, 'by');
}

export const LeaseEnd: runtime.Codec<types.LeaseEnd> = { read: readLeaseEnd, write: writeLeaseEnd };

function readLeaseEnd(from: FieldReader, outer: number): types.LeaseEnd {
  let $domain = '';
  let $token = 0;
  let $version = 0;
  let $skippedWaiters: types.LeaseEnd['skippedWaiters'][number][] | undefined;
  let $heldMs: number | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 2, 'domain');
        $domain = from.string();
        break;
      case 2:
        rules.wireType(tag, 0, 'token');
        $token = from.safeInteger('token');
        break;
      case 3:
        rules.wireType(tag, 0, 'version');
        $version = from.safeInteger('version');
        break;
      case 4:
        rules.wireType(tag, 2, 'skippedWaiters');
        ($skippedWaiters ??= []).push(rules.requestId(from.string(), 'skippedWaiters'));
        break;
      case 5:
        rules.wireType(tag, 0, 'heldMs');
        $heldMs = from.uint32();
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.LeaseEnd> = {
    domain: rules.leasedDomain($domain, 'domain'),
    token: rules.token($token, 'token'),
    version: $version,
    skippedWaiters: $skippedWaiters ?? runtime.EMPTY,
  };
  if ($heldMs !== undefined) message.heldMs = $heldMs;
  return message;
}

function writeLeaseEnd(to: FieldWriter, message: types.LeaseEnd): void {
  to.cleanString(1, message.domain, 'domain');
  to.uint64(2, message.token, 'token');
  to.uint64(3, message.version, 'version');
  for (const value of message.skippedWaiters) to.cleanString(4, value, 'skippedWaiters');
  if (message.heldMs !== undefined) to.uint32(5, message.heldMs, 'heldMs');
}

/** Returns the lowest format that has all the fields that are set. */
export function formatOfLeaseEnd(message: Omit<types.LeaseEnd, 'format'>): number {
  let format = 1;
  if (message.heldMs !== undefined) format = Math.max(format, 3);
  return format;
}

export const ExpireCommand: runtime.Codec<types.ExpireCommand> = { read: readExpireCommand, write: writeExpireCommand };

function readExpireCommand(from: FieldReader, outer: number): types.ExpireCommand {
  let $term = 0;
  let $leases: types.ExpireCommand['leases'][number][] | undefined;
  let $atUnixMs = 0;
  let $crashed: boolean | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 0, 'term');
        $term = from.safeInteger('term');
        break;
      case 2:
        rules.wireType(tag, 2, 'leases');
        ($leases ??= []).push(readLeaseEnd(from, from.enter()));
        break;
      case 3:
        rules.wireType(tag, 0, 'atUnixMs');
        $atUnixMs = from.safeInteger('atUnixMs');
        break;
      case 4:
        rules.wireType(tag, 0, 'crashed');
        $crashed = from.bool();
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.ExpireCommand> = {
    type: 'expire',
    term: $term,
    leases: $leases ?? runtime.EMPTY,
    atUnixMs: $atUnixMs,
  };
  if ($crashed !== undefined) message.crashed = $crashed;
  return message;
}

function writeExpireCommand(to: FieldWriter, message: types.ExpireCommand): void {
  to.uint64(1, message.term, 'term');
  for (const value of message.leases) {
    const begun = to.begin(2);
    writeLeaseEnd(to, value);
    to.end(begun);
  }
  to.uint64(3, message.atUnixMs, 'atUnixMs');
  if (message.crashed !== undefined) to.bool(4, message.crashed);
}

/** Returns the lowest format that has all the fields that are set. */
export function formatOfExpireCommand(message: Omit<types.ExpireCommand, 'format'>): number {
  let format = 1;
  for (const value of message.leases) format = Math.max(format, 1, formatOfLeaseEnd(value));
  if (message.crashed !== undefined) format = Math.max(format, 7);
  return format;
}

export const WaitEnd: runtime.Codec<types.WaitEnd> = { read: readWaitEnd, write: writeWaitEnd };

function readWaitEnd(from: FieldReader, outer: number): types.WaitEnd {
  let $requestId = '';
  let $skippedWaiters: types.WaitEnd['skippedWaiters'][number][] | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 2, 'requestId');
        $requestId = from.uniqueString();
        break;
      case 2:
        rules.wireType(tag, 2, 'skippedWaiters');
        ($skippedWaiters ??= []).push(rules.requestId(from.string(), 'skippedWaiters'));
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.WaitEnd> = {
    requestId: rules.requestId($requestId, 'requestId'),
    skippedWaiters: $skippedWaiters ?? runtime.EMPTY,
  };
  return message;
}

function writeWaitEnd(to: FieldWriter, message: types.WaitEnd): void {
  to.cleanString(1, message.requestId, 'requestId');
  for (const value of message.skippedWaiters) to.cleanString(2, value, 'skippedWaiters');
}

export const EndWaitCommand: runtime.Codec<types.EndWaitCommand> = {
  read: readEndWaitCommand,
  write: writeEndWaitCommand,
};

function readEndWaitCommand(from: FieldReader, outer: number): types.EndWaitCommand {
  let $term = 0;
  let $waits: types.EndWaitCommand['waits'][number][] | undefined;
  let $atUnixMs = 0;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 0, 'term');
        $term = from.safeInteger('term');
        break;
      case 2:
        rules.wireType(tag, 2, 'waits');
        ($waits ??= []).push(readWaitEnd(from, from.enter()));
        break;
      case 3:
        rules.wireType(tag, 0, 'atUnixMs');
        $atUnixMs = from.safeInteger('atUnixMs');
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.EndWaitCommand> = {
    type: 'endWait',
    term: $term,
    waits: $waits ?? runtime.EMPTY,
    atUnixMs: $atUnixMs,
  };
  return message;
}

function writeEndWaitCommand(to: FieldWriter, message: types.EndWaitCommand): void {
  to.uint64(1, message.term, 'term');
  for (const value of message.waits) {
    const begun = to.begin(2);
    writeWaitEnd(to, value);
    to.end(begun);
  }
  to.uint64(3, message.atUnixMs, 'atUnixMs');
}

export const CoolDownEnd: runtime.Codec<types.CoolDownEnd> = { read: readCoolDownEnd, write: writeCoolDownEnd };

function readCoolDownEnd(from: FieldReader, outer: number): types.CoolDownEnd {
  let $domain = '';
  let $since = 0;
  let $skippedWaiters: types.CoolDownEnd['skippedWaiters'][number][] | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 2, 'domain');
        $domain = from.string();
        break;
      case 2:
        rules.wireType(tag, 0, 'since');
        $since = from.safeInteger('since');
        break;
      case 3:
        rules.wireType(tag, 2, 'skippedWaiters');
        ($skippedWaiters ??= []).push(rules.requestId(from.string(), 'skippedWaiters'));
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.CoolDownEnd> = {
    domain: rules.leasedDomain($domain, 'domain'),
    since: rules.token($since, 'since'),
    skippedWaiters: $skippedWaiters ?? runtime.EMPTY,
  };
  return message;
}

function writeCoolDownEnd(to: FieldWriter, message: types.CoolDownEnd): void {
  to.cleanString(1, message.domain, 'domain');
  to.uint64(2, message.since, 'since');
  for (const value of message.skippedWaiters) to.cleanString(3, value, 'skippedWaiters');
}

export const EndCoolDownCommand: runtime.Codec<types.EndCoolDownCommand> = {
  read: readEndCoolDownCommand,
  write: writeEndCoolDownCommand,
};

function readEndCoolDownCommand(from: FieldReader, outer: number): types.EndCoolDownCommand {
  let $term = 0;
  let $domains: types.EndCoolDownCommand['domains'][number][] | undefined;
  let $atUnixMs = 0;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 0, 'term');
        $term = from.safeInteger('term');
        break;
      case 2:
        rules.wireType(tag, 2, 'domains');
        ($domains ??= []).push(readCoolDownEnd(from, from.enter()));
        break;
      case 3:
        rules.wireType(tag, 0, 'atUnixMs');
        $atUnixMs = from.safeInteger('atUnixMs');
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.EndCoolDownCommand> = {
    type: 'endCoolDown',
    term: $term,
    domains: $domains ?? runtime.EMPTY,
    atUnixMs: $atUnixMs,
  };
  return message;
}

function writeEndCoolDownCommand(to: FieldWriter, message: types.EndCoolDownCommand): void {
  to.uint64(1, message.term, 'term');
  for (const value of message.domains) {
    const begun = to.begin(2);
    writeCoolDownEnd(to, value);
    to.end(begun);
  }
  to.uint64(3, message.atUnixMs, 'atUnixMs');
}

export const LeaseLeft: runtime.Codec<types.LeaseLeft> = { read: readLeaseLeft, write: writeLeaseLeft };

function readLeaseLeft(from: FieldReader, outer: number): types.LeaseLeft {
  let $domain = '';
  let $token = 0;
  let $leftMs = 0;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 2, 'domain');
        $domain = from.string();
        break;
      case 2:
        rules.wireType(tag, 0, 'token');
        $token = from.safeInteger('token');
        break;
      case 3:
        rules.wireType(tag, 0, 'leftMs');
        $leftMs = from.safeInteger('leftMs');
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.LeaseLeft> = {
    domain: rules.leasedDomain($domain, 'domain'),
    token: rules.token($token, 'token'),
    leftMs: $leftMs,
  };
  return message;
}

function writeLeaseLeft(to: FieldWriter, message: types.LeaseLeft): void {
  to.cleanString(1, message.domain, 'domain');
  to.uint64(2, message.token, 'token');
  to.uint64(3, message.leftMs, 'leftMs');
}

export const CheckpointCommand: runtime.Codec<types.CheckpointCommand> = {
  read: readCheckpointCommand,
  write: writeCheckpointCommand,
};

function readCheckpointCommand(from: FieldReader, outer: number): types.CheckpointCommand {
  let $leases: types.CheckpointCommand['leases'][number][] | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 2, 'leases');
        ($leases ??= []).push(readLeaseLeft(from, from.enter()));
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.CheckpointCommand> = { type: 'checkpoint', leases: $leases ?? runtime.EMPTY };
  return message;
}

function writeCheckpointCommand(to: FieldWriter, message: types.CheckpointCommand): void {
  for (const value of message.leases) {
    const begun = to.begin(1);
    writeLeaseLeft(to, value);
    to.end(begun);
  }
}

export const HoldCheckpoint: runtime.Codec<types.HoldCheckpoint> = {
  read: readHoldCheckpoint,
  write: writeHoldCheckpoint,
};

function readHoldCheckpoint(from: FieldReader, outer: number): types.HoldCheckpoint {
  let $domain = '';
  let $since = 0;
  let $heldMs = 0;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 2, 'domain');
        $domain = from.string();
        break;
      case 2:
        rules.wireType(tag, 0, 'since');
        $since = from.safeInteger('since');
        break;
      case 3:
        rules.wireType(tag, 0, 'heldMs');
        $heldMs = from.uint32();
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.HoldCheckpoint> = {
    domain: rules.leasedDomain($domain, 'domain'),
    since: rules.token($since, 'since'),
    heldMs: $heldMs,
  };
  return message;
}

function writeHoldCheckpoint(to: FieldWriter, message: types.HoldCheckpoint): void {
  to.cleanString(1, message.domain, 'domain');
  to.uint64(2, message.since, 'since');
  to.uint32(3, message.heldMs, 'heldMs');
}

export const CheckpointHoldsCommand: runtime.Codec<types.CheckpointHoldsCommand> = {
  read: readCheckpointHoldsCommand,
  write: writeCheckpointHoldsCommand,
};

function readCheckpointHoldsCommand(from: FieldReader, outer: number): types.CheckpointHoldsCommand {
  let $holds: types.CheckpointHoldsCommand['holds'][number][] | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 2, 'holds');
        ($holds ??= []).push(readHoldCheckpoint(from, from.enter()));
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.CheckpointHoldsCommand> = {
    type: 'checkpointHolds',
    holds: $holds ?? runtime.EMPTY,
  };
  return message;
}

function writeCheckpointHoldsCommand(to: FieldWriter, message: types.CheckpointHoldsCommand): void {
  for (const value of message.holds) {
    const begun = to.begin(1);
    writeHoldCheckpoint(to, value);
    to.end(begun);
  }
}

export const LeaseKey: runtime.Codec<types.LeaseKey> = { read: readLeaseKey, write: writeLeaseKey };

function readLeaseKey(from: FieldReader, outer: number): types.LeaseKey {
  let $domain = '';
  let $token = 0;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 2, 'domain');
        $domain = from.string();
        break;
      case 2:
        rules.wireType(tag, 0, 'token');
        $token = from.safeInteger('token');
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.LeaseKey> = {
    domain: rules.leasedDomain($domain, 'domain'),
    token: rules.token($token, 'token'),
  };
  return message;
}

function writeLeaseKey(to: FieldWriter, message: types.LeaseKey): void {
  to.cleanString(1, message.domain, 'domain');
  to.uint64(2, message.token, 'token');
}

export const ClearCheckpointCommand: runtime.Codec<types.ClearCheckpointCommand> = {
  read: readClearCheckpointCommand,
  write: writeClearCheckpointCommand,
};

function readClearCheckpointCommand(from: FieldReader, outer: number): types.ClearCheckpointCommand {
  let $leases: types.ClearCheckpointCommand['leases'][number][] | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 2, 'leases');
        ($leases ??= []).push(readLeaseKey(from, from.enter()));
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.ClearCheckpointCommand> = {
    type: 'clearCheckpoint',
    leases: $leases ?? runtime.EMPTY,
  };
  return message;
}

function writeClearCheckpointCommand(to: FieldWriter, message: types.ClearCheckpointCommand): void {
  for (const value of message.leases) {
    const begun = to.begin(1);
    writeLeaseKey(to, value);
    to.end(begun);
  }
}

export const EndFreezeCommand: runtime.Codec<types.EndFreezeCommand> = {
  read: readEndFreezeCommand,
  write: writeEndFreezeCommand,
};

function readEndFreezeCommand(from: FieldReader, outer: number): types.EndFreezeCommand {
  let $term = 0;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 0, 'term');
        $term = from.safeInteger('term');
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.EndFreezeCommand> = { type: 'endFreeze', term: $term };
  return message;
}

function writeEndFreezeCommand(to: FieldWriter, message: types.EndFreezeCommand): void {
  to.uint64(1, message.term, 'term');
}

export const DomainRecord: runtime.Codec<types.DomainRecord> = { read: readDomainRecord, write: writeDomainRecord };

function readDomainRecord(from: FieldReader, outer: number): types.DomainRecord {
  let $format = 0;
  let $token = 0;
  let $requestId = '';
  let $holder = '';
  let $metadata: types.DomainRecord['metadata'][number][] | undefined;
  let $ttlMs = 0;
  let $grantedAtUnixMs = 0;
  let $owner = '';
  let $version = 0;
  let $checkpointLeftMs: number | undefined;
  let $coolDownMs = 0;
  let $principal = '';
  let $minHoldMs: number | undefined;
  let $heldMs: number | undefined;
  let $shared: boolean | undefined;
  let $sharedToken: number | undefined;
  let $crashGraceMs: number | undefined;
  let $lifelineId: string | undefined;
  let $schedule: types.DomainRecord['schedule'] | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 0, 'format');
        $format = from.uint32();
        checkFormatVersion(from.what, $format, 10);
        break;
      case 2:
        rules.wireType(tag, 0, 'token');
        $token = from.safeInteger('token');
        break;
      case 3:
        rules.wireType(tag, 2, 'requestId');
        $requestId = from.uniqueString();
        break;
      case 4:
        rules.wireType(tag, 2, 'holder');
        $holder = from.string();
        break;
      case 5:
        rules.wireType(tag, 2, 'metadata');
        ($metadata ??= []).push(from.pair((from) => from.string()));
        break;
      case 6:
        rules.wireType(tag, 0, 'ttlMs');
        $ttlMs = from.uint32();
        break;
      case 7:
        rules.wireType(tag, 0, 'grantedAtUnixMs');
        $grantedAtUnixMs = from.safeInteger('grantedAtUnixMs');
        break;
      case 8:
        rules.wireType(tag, 2, 'owner');
        $owner = from.string();
        break;
      case 9:
        rules.wireType(tag, 0, 'version');
        $version = from.safeInteger('version');
        break;
      case 10:
        rules.wireType(tag, 0, 'checkpointLeftMs');
        $checkpointLeftMs = from.safeInteger('checkpointLeftMs');
        break;
      case 11:
        rules.wireType(tag, 0, 'coolDownMs');
        $coolDownMs = from.uint32();
        break;
      case 12:
        rules.wireType(tag, 2, 'principal');
        $principal = from.string();
        break;
      case 13:
        rules.wireType(tag, 0, 'minHoldMs');
        $minHoldMs = from.uint32();
        break;
      case 14:
        rules.wireType(tag, 0, 'heldMs');
        $heldMs = from.uint32();
        break;
      case 15:
        rules.wireType(tag, 0, 'shared');
        $shared = from.bool();
        break;
      case 16:
        rules.wireType(tag, 0, 'sharedToken');
        $sharedToken = from.safeInteger('sharedToken');
        break;
      case 17:
        rules.wireType(tag, 0, 'crashGraceMs');
        $crashGraceMs = from.uint32();
        break;
      case 18:
        rules.wireType(tag, 2, 'lifelineId');
        $lifelineId = from.string();
        break;
      case 19:
        rules.wireType(tag, 2, 'schedule');
        $schedule = readScheduleTerms(from, from.enter());
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  checkFormatVersion(from.what, $format, 10);
  const message: runtime.Mutable<types.DomainRecord> = {
    token: rules.token($token, 'token'),
    requestId: rules.requestId($requestId, 'requestId'),
    holder: rules.name($holder, 'holder'),
    metadata: rules.metadata($metadata ?? runtime.EMPTY, 'metadata'),
    ttlMs: rules.positive($ttlMs, 'ttlMs'),
    grantedAtUnixMs: $grantedAtUnixMs,
    owner: rules.text($owner, 'owner'),
    version: $version,
    checkpointLeftMs: $checkpointLeftMs,
    coolDownMs: $coolDownMs,
    principal: rules.name($principal, 'principal'),
  };
  if ($minHoldMs !== undefined) message.minHoldMs = rules.positive($minHoldMs, 'minHoldMs');
  if ($heldMs !== undefined) message.heldMs = $heldMs;
  if ($shared !== undefined) message.shared = $shared;
  if ($sharedToken !== undefined) message.sharedToken = rules.token($sharedToken, 'sharedToken');
  if ($crashGraceMs !== undefined) message.crashGraceMs = rules.positive($crashGraceMs, 'crashGraceMs');
  if ($lifelineId !== undefined) message.lifelineId = rules.requestId($lifelineId, 'lifelineId');
  if ($schedule !== undefined) message.schedule = $schedule;
  return message;
}

function writeDomainRecord(to: FieldWriter, message: types.DomainRecord): void {
  to.uint32(1, formatOfDomainRecord(message), 'format');
  to.uint64(2, message.token, 'token');
  to.cleanString(3, message.requestId, 'requestId');
  to.cleanString(4, message.holder, 'holder');
  for (const value of message.metadata) {
    const begun = to.begin(5);
    to.cleanString(1, value[0], 'metadata');
    to.cleanString(2, value[1], 'metadata');
    to.end(begun);
  }
  to.uint32(6, message.ttlMs, 'ttlMs');
  to.uint64(7, message.grantedAtUnixMs, 'grantedAtUnixMs');
  to.cleanString(8, message.owner, 'owner');
  to.uint64(9, message.version, 'version');
  if (message.checkpointLeftMs !== undefined) to.uint64(10, message.checkpointLeftMs, 'checkpointLeftMs');
  to.uint32(11, message.coolDownMs, 'coolDownMs');
  to.cleanString(12, message.principal, 'principal');
  if (message.minHoldMs !== undefined) to.uint32(13, message.minHoldMs, 'minHoldMs');
  if (message.heldMs !== undefined) to.uint32(14, message.heldMs, 'heldMs');
  if (message.shared !== undefined) to.bool(15, message.shared);
  if (message.sharedToken !== undefined) to.uint64(16, message.sharedToken, 'sharedToken');
  if (message.crashGraceMs !== undefined) to.uint32(17, message.crashGraceMs, 'crashGraceMs');
  if (message.lifelineId !== undefined) to.cleanString(18, message.lifelineId, 'lifelineId');
  if (message.schedule !== undefined) {
    const begun = to.begin(19);
    writeScheduleTerms(to, message.schedule);
    to.end(begun);
  }
}

/** Returns the lowest format that has all the fields that are set. */
export function formatOfDomainRecord(message: Omit<types.DomainRecord, 'format'>): number {
  let format = 1;
  if (message.minHoldMs !== undefined) format = Math.max(format, 3);
  if (message.heldMs !== undefined) format = Math.max(format, 4);
  if (message.shared !== undefined) format = Math.max(format, 5);
  if (message.sharedToken !== undefined) format = Math.max(format, 5);
  if (message.crashGraceMs !== undefined) format = Math.max(format, 7);
  if (message.lifelineId !== undefined) format = Math.max(format, 7);
  if (message.schedule !== undefined) format = Math.max(format, 10);
  return format;
}

export const WaiterRecord: runtime.Codec<types.WaiterRecord> = { read: readWaiterRecord, write: writeWaiterRecord };

function readWaiterRecord(from: FieldReader, outer: number): types.WaiterRecord {
  let $format = 0;
  let $domain = '';
  let $requestId = '';
  let $holder = '';
  let $metadata: types.WaiterRecord['metadata'][number][] | undefined;
  let $ttlMs = 0;
  let $queuedAtUnixMs = 0;
  let $owner = '';
  let $waitMs = 0;
  let $coolDownMs = 0;
  let $slots = 0;
  let $principal = '';
  let $minHoldMs: number | undefined;
  let $shared: boolean | undefined;
  let $crashGraceMs: number | undefined;
  let $lifelineId: string | undefined;
  let $schedule: types.WaiterRecord['schedule'] | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 0, 'format');
        $format = from.uint32();
        checkFormatVersion(from.what, $format, 10);
        break;
      case 2:
        rules.wireType(tag, 2, 'domain');
        $domain = from.string();
        break;
      case 3:
        rules.wireType(tag, 2, 'requestId');
        $requestId = from.uniqueString();
        break;
      case 4:
        rules.wireType(tag, 2, 'holder');
        $holder = from.string();
        break;
      case 5:
        rules.wireType(tag, 2, 'metadata');
        ($metadata ??= []).push(from.pair((from) => from.string()));
        break;
      case 6:
        rules.wireType(tag, 0, 'ttlMs');
        $ttlMs = from.uint32();
        break;
      case 7:
        rules.wireType(tag, 0, 'queuedAtUnixMs');
        $queuedAtUnixMs = from.safeInteger('queuedAtUnixMs');
        break;
      case 8:
        rules.wireType(tag, 2, 'owner');
        $owner = from.string();
        break;
      case 9:
        rules.wireType(tag, 0, 'waitMs');
        $waitMs = from.uint32();
        break;
      case 10:
        rules.wireType(tag, 0, 'coolDownMs');
        $coolDownMs = from.uint32();
        break;
      case 11:
        rules.wireType(tag, 0, 'slots');
        $slots = from.uint32();
        break;
      case 12:
        rules.wireType(tag, 2, 'principal');
        $principal = from.string();
        break;
      case 13:
        rules.wireType(tag, 0, 'minHoldMs');
        $minHoldMs = from.uint32();
        break;
      case 14:
        rules.wireType(tag, 0, 'shared');
        $shared = from.bool();
        break;
      case 15:
        rules.wireType(tag, 0, 'crashGraceMs');
        $crashGraceMs = from.uint32();
        break;
      case 16:
        rules.wireType(tag, 2, 'lifelineId');
        $lifelineId = from.string();
        break;
      case 17:
        rules.wireType(tag, 2, 'schedule');
        $schedule = readScheduleTerms(from, from.enter());
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  checkFormatVersion(from.what, $format, 10);
  const message: runtime.Mutable<types.WaiterRecord> = {
    domain: rules.domain($domain, 'domain'),
    requestId: rules.requestId($requestId, 'requestId'),
    holder: rules.name($holder, 'holder'),
    metadata: rules.metadata($metadata ?? runtime.EMPTY, 'metadata'),
    ttlMs: rules.positive($ttlMs, 'ttlMs'),
    queuedAtUnixMs: $queuedAtUnixMs,
    owner: rules.text($owner, 'owner'),
    waitMs: rules.positive($waitMs, 'waitMs'),
    coolDownMs: $coolDownMs,
    slots: rules.slotCount($slots, 'slots'),
    principal: rules.name($principal, 'principal'),
  };
  if ($minHoldMs !== undefined) message.minHoldMs = rules.positive($minHoldMs, 'minHoldMs');
  if ($shared !== undefined) message.shared = $shared;
  if ($crashGraceMs !== undefined) message.crashGraceMs = rules.positive($crashGraceMs, 'crashGraceMs');
  if ($lifelineId !== undefined) message.lifelineId = rules.requestId($lifelineId, 'lifelineId');
  if ($schedule !== undefined) message.schedule = $schedule;
  return message;
}

function writeWaiterRecord(to: FieldWriter, message: types.WaiterRecord): void {
  to.uint32(1, formatOfWaiterRecord(message), 'format');
  to.cleanString(2, message.domain, 'domain');
  to.cleanString(3, message.requestId, 'requestId');
  to.cleanString(4, message.holder, 'holder');
  for (const value of message.metadata) {
    const begun = to.begin(5);
    to.cleanString(1, value[0], 'metadata');
    to.cleanString(2, value[1], 'metadata');
    to.end(begun);
  }
  to.uint32(6, message.ttlMs, 'ttlMs');
  to.uint64(7, message.queuedAtUnixMs, 'queuedAtUnixMs');
  to.cleanString(8, message.owner, 'owner');
  to.uint32(9, message.waitMs, 'waitMs');
  to.uint32(10, message.coolDownMs, 'coolDownMs');
  to.uint32(11, message.slots, 'slots');
  to.cleanString(12, message.principal, 'principal');
  if (message.minHoldMs !== undefined) to.uint32(13, message.minHoldMs, 'minHoldMs');
  if (message.shared !== undefined) to.bool(14, message.shared);
  if (message.crashGraceMs !== undefined) to.uint32(15, message.crashGraceMs, 'crashGraceMs');
  if (message.lifelineId !== undefined) to.cleanString(16, message.lifelineId, 'lifelineId');
  if (message.schedule !== undefined) {
    const begun = to.begin(17);
    writeScheduleTerms(to, message.schedule);
    to.end(begun);
  }
}

/** Returns the lowest format that has all the fields that are set. */
export function formatOfWaiterRecord(message: Omit<types.WaiterRecord, 'format'>): number {
  let format = 1;
  if (message.minHoldMs !== undefined) format = Math.max(format, 3);
  if (message.shared !== undefined) format = Math.max(format, 5);
  if (message.crashGraceMs !== undefined) format = Math.max(format, 7);
  if (message.lifelineId !== undefined) format = Math.max(format, 7);
  if (message.schedule !== undefined) format = Math.max(format, 10);
  return format;
}

export const CoolDownRecord: runtime.Codec<types.CoolDownRecord> = {
  read: readCoolDownRecord,
  write: writeCoolDownRecord,
};

function readCoolDownRecord(from: FieldReader, outer: number): types.CoolDownRecord {
  let $format = 0;
  let $since = 0;
  let $ms = 0;
  let $heldMs: number | undefined;
  let $principal: string | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 0, 'format');
        $format = from.uint32();
        checkFormatVersion(from.what, $format, 4);
        break;
      case 2:
        rules.wireType(tag, 0, 'since');
        $since = from.safeInteger('since');
        break;
      case 3:
        rules.wireType(tag, 0, 'ms');
        $ms = from.safeInteger('ms');
        break;
      case 4:
        rules.wireType(tag, 0, 'heldMs');
        $heldMs = from.uint32();
        break;
      case 5:
        rules.wireType(tag, 2, 'principal');
        $principal = from.string();
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  checkFormatVersion(from.what, $format, 4);
  const message: runtime.Mutable<types.CoolDownRecord> = {
    since: rules.token($since, 'since'),
    ms: rules.positive($ms, 'ms'),
  };
  if ($heldMs !== undefined) message.heldMs = $heldMs;
  if ($principal !== undefined) message.principal = rules.name($principal, 'principal');
  return message;
}

function writeCoolDownRecord(to: FieldWriter, message: types.CoolDownRecord): void {
  to.uint32(1, formatOfCoolDownRecord(message), 'format');
  to.uint64(2, message.since, 'since');
  to.uint64(3, message.ms, 'ms');
  if (message.heldMs !== undefined) to.uint32(4, message.heldMs, 'heldMs');
  if (message.principal !== undefined) to.cleanString(5, message.principal, 'principal');
}

/** Returns the lowest format that has all the fields that are set. */
export function formatOfCoolDownRecord(message: Omit<types.CoolDownRecord, 'format'>): number {
  let format = 1;
  if (message.heldMs !== undefined) format = Math.max(format, 4);
  if (message.principal !== undefined) format = Math.max(format, 4);
  return format;
}

export const SemaphoreRecord: runtime.Codec<types.SemaphoreRecord> = {
  read: readSemaphoreRecord,
  write: writeSemaphoreRecord,
};

function readSemaphoreRecord(from: FieldReader, outer: number): types.SemaphoreRecord {
  let $format = 0;
  let $slots = 0;
  let $principal = '';
  let $minSlots: number | undefined;
  let $usedAt: number | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 0, 'format');
        $format = from.uint32();
        checkFormatVersion(from.what, $format, 8);
        break;
      case 2:
        rules.wireType(tag, 0, 'slots');
        $slots = from.uint32();
        break;
      case 3:
        rules.wireType(tag, 2, 'principal');
        $principal = from.string();
        break;
      case 4:
        rules.wireType(tag, 0, 'minSlots');
        $minSlots = from.uint32();
        break;
      case 5:
        rules.wireType(tag, 0, 'usedAt');
        $usedAt = from.safeInteger('usedAt');
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  checkFormatVersion(from.what, $format, 8);
  const message: runtime.Mutable<types.SemaphoreRecord> = {
    slots: rules.slotCount($slots, 'slots'),
    principal: rules.name($principal, 'principal'),
  };
  if ($minSlots !== undefined) message.minSlots = rules.slotCount($minSlots, 'minSlots');
  if ($usedAt !== undefined) message.usedAt = rules.token($usedAt, 'usedAt');
  return message;
}

function writeSemaphoreRecord(to: FieldWriter, message: types.SemaphoreRecord): void {
  to.uint32(1, formatOfSemaphoreRecord(message), 'format');
  to.uint32(2, message.slots, 'slots');
  to.cleanString(3, message.principal, 'principal');
  if (message.minSlots !== undefined) to.uint32(4, message.minSlots, 'minSlots');
  if (message.usedAt !== undefined) to.uint64(5, message.usedAt, 'usedAt');
}

/** Returns the lowest format that has all the fields that are set. */
export function formatOfSemaphoreRecord(message: Omit<types.SemaphoreRecord, 'format'>): number {
  let format = 1;
  if (message.minSlots !== undefined) format = Math.max(format, 3);
  if (message.usedAt !== undefined) format = Math.max(format, 8);
  return format;
}

export const RunRecord: runtime.Codec<types.RunRecord> = { read: readRunRecord, write: writeRunRecord };

function readRunRecord(from: FieldReader, outer: number): types.RunRecord {
  let $dueAtUnixMs = 0;
  let $atUnixMs = 0;
  let $by = '';
  let $note = '';
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 0, 'dueAtUnixMs');
        $dueAtUnixMs = from.safeInteger('dueAtUnixMs');
        break;
      case 2:
        rules.wireType(tag, 0, 'atUnixMs');
        $atUnixMs = from.safeInteger('atUnixMs');
        break;
      case 3:
        rules.wireType(tag, 2, 'by');
        $by = from.string();
        break;
      case 4:
        rules.wireType(tag, 2, 'note');
        $note = from.string();
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.RunRecord> = {
    dueAtUnixMs: $dueAtUnixMs,
    atUnixMs: $atUnixMs,
    by: rules.text($by, 'by'),
    note: rules.text($note, 'note'),
  };
  return message;
}

function writeRunRecord(to: FieldWriter, message: types.RunRecord): void {
  to.uint64(1, message.dueAtUnixMs, 'dueAtUnixMs');
  to.uint64(2, message.atUnixMs, 'atUnixMs');
  to.cleanString(3, message.by, 'by');
  to.cleanString(4, message.note, 'note');
}

export const EarlierTerms: runtime.Codec<types.EarlierTerms> = { read: readEarlierTerms, write: writeEarlierTerms };

function readEarlierTerms(from: FieldReader, outer: number): types.EarlierTerms {
  let $terms: types.EarlierTerms['terms'] | undefined;
  let $untilUnixMs = 0;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 2, 'terms');
        $terms = readScheduleTerms(from, from.enter());
        break;
      case 2:
        rules.wireType(tag, 0, 'untilUnixMs');
        $untilUnixMs = from.safeInteger('untilUnixMs');
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.EarlierTerms> = {
    terms: $terms ?? rules.missing('terms'),
    untilUnixMs: $untilUnixMs,
  };
  return message;
}

function writeEarlierTerms(to: FieldWriter, message: types.EarlierTerms): void {
  {
    const begun = to.begin(1);
    writeScheduleTerms(to, message.terms);
    to.end(begun);
  }
  to.uint64(2, message.untilUnixMs, 'untilUnixMs');
}

export const ScheduleRecord: runtime.Codec<types.ScheduleRecord> = {
  read: readScheduleRecord,
  write: writeScheduleRecord,
};

function readScheduleRecord(from: FieldReader, outer: number): types.ScheduleRecord {
  let $format = 0;
  let $terms: types.ScheduleRecord['terms'] | undefined;
  let $principal = '';
  let $version = 0;
  let $doneUntilUnixMs = 0;
  let $dueAtUnixMs = 0;
  let $isOpen = false;
  let $failures = 0;
  let $steppedAtUnixMs = 0;
  let $triggeredAtUnixMs = 0;
  let $earlier: types.ScheduleRecord['earlier'] | undefined;
  let $lastSuccess: types.ScheduleRecord['lastSuccess'] | undefined;
  let $lastError: types.ScheduleRecord['lastError'] | undefined;
  let $lastSkip: types.ScheduleRecord['lastSkip'] | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 0, 'format');
        $format = from.uint32();
        checkFormatVersion(from.what, $format, 10);
        break;
      case 2:
        rules.wireType(tag, 2, 'terms');
        $terms = readScheduleTerms(from, from.enter());
        break;
      case 3:
        rules.wireType(tag, 2, 'principal');
        $principal = from.string();
        break;
      case 4:
        rules.wireType(tag, 0, 'version');
        $version = from.safeInteger('version');
        break;
      case 5:
        rules.wireType(tag, 0, 'doneUntilUnixMs');
        $doneUntilUnixMs = from.safeInteger('doneUntilUnixMs');
        break;
      case 6:
        rules.wireType(tag, 0, 'dueAtUnixMs');
        $dueAtUnixMs = from.safeInteger('dueAtUnixMs');
        break;
      case 7:
        rules.wireType(tag, 0, 'isOpen');
        $isOpen = from.bool();
        break;
      case 8:
        rules.wireType(tag, 0, 'failures');
        $failures = from.uint32();
        break;
      case 9:
        rules.wireType(tag, 0, 'steppedAtUnixMs');
        $steppedAtUnixMs = from.safeInteger('steppedAtUnixMs');
        break;
      case 10:
        rules.wireType(tag, 0, 'triggeredAtUnixMs');
        $triggeredAtUnixMs = from.safeInteger('triggeredAtUnixMs');
        break;
      case 11:
        rules.wireType(tag, 2, 'earlier');
        $earlier = readEarlierTerms(from, from.enter());
        break;
      case 12:
        rules.wireType(tag, 2, 'lastSuccess');
        $lastSuccess = readRunRecord(from, from.enter());
        break;
      case 13:
        rules.wireType(tag, 2, 'lastError');
        $lastError = readRunRecord(from, from.enter());
        break;
      case 14:
        rules.wireType(tag, 2, 'lastSkip');
        $lastSkip = readRunRecord(from, from.enter());
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  checkFormatVersion(from.what, $format, 10);
  const message: runtime.Mutable<types.ScheduleRecord> = {
    terms: $terms ?? rules.missing('terms'),
    principal: rules.name($principal, 'principal'),
    version: rules.token($version, 'version'),
    doneUntilUnixMs: $doneUntilUnixMs,
    dueAtUnixMs: $dueAtUnixMs,
    isOpen: $isOpen,
    failures: $failures,
    steppedAtUnixMs: $steppedAtUnixMs,
    triggeredAtUnixMs: $triggeredAtUnixMs,
    earlier: $earlier,
    lastSuccess: $lastSuccess,
    lastError: $lastError,
    lastSkip: $lastSkip,
  };
  return message;
}

function writeScheduleRecord(to: FieldWriter, message: types.ScheduleRecord): void {
  to.uint32(1, formatOfScheduleRecord(message), 'format');
  {
    const begun = to.begin(2);
    writeScheduleTerms(to, message.terms);
    to.end(begun);
  }
  to.cleanString(3, message.principal, 'principal');
  to.uint64(4, message.version, 'version');
  to.uint64(5, message.doneUntilUnixMs, 'doneUntilUnixMs');
  to.uint64(6, message.dueAtUnixMs, 'dueAtUnixMs');
  to.bool(7, message.isOpen);
  to.uint32(8, message.failures, 'failures');
  to.uint64(9, message.steppedAtUnixMs, 'steppedAtUnixMs');
  to.uint64(10, message.triggeredAtUnixMs, 'triggeredAtUnixMs');
  if (message.earlier !== undefined) {
    const begun = to.begin(11);
    writeEarlierTerms(to, message.earlier);
    to.end(begun);
  }
  if (message.lastSuccess !== undefined) {
    const begun = to.begin(12);
    writeRunRecord(to, message.lastSuccess);
    to.end(begun);
  }
  if (message.lastError !== undefined) {
    const begun = to.begin(13);
    writeRunRecord(to, message.lastError);
    to.end(begun);
  }
  if (message.lastSkip !== undefined) {
    const begun = to.begin(14);
    writeRunRecord(to, message.lastSkip);
    to.end(begun);
  }
}

/** Returns the lowest format that has all the fields that are set. */
export function formatOfScheduleRecord(_message: Omit<types.ScheduleRecord, 'format'>): number {
  let format = 1;
  format = Math.max(format, 10);
  return format;
}

export const Asked: runtime.Codec<types.Asked> = { read: readAsked, write: writeAsked };

function readAsked(from: FieldReader, outer: number): types.Asked {
  let $ttlMs = 0;
  let $holder = '';
  let $coolDownMs = 0;
  let $slots = 0;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 0, 'ttlMs');
        $ttlMs = from.uint32();
        break;
      case 2:
        rules.wireType(tag, 2, 'holder');
        $holder = from.string();
        break;
      case 3:
        rules.wireType(tag, 0, 'coolDownMs');
        $coolDownMs = from.uint32();
        break;
      case 4:
        rules.wireType(tag, 0, 'slots');
        $slots = from.uint32();
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.Asked> = {
    ttlMs: rules.positive($ttlMs, 'ttlMs'),
    holder: rules.name($holder, 'holder'),
    coolDownMs: $coolDownMs,
    slots: rules.slotCount($slots, 'slots'),
  };
  return message;
}

function writeAsked(to: FieldWriter, message: types.Asked): void {
  to.uint32(1, message.ttlMs, 'ttlMs');
  to.cleanString(2, message.holder, 'holder');
  to.uint32(3, message.coolDownMs, 'coolDownMs');
  to.uint32(4, message.slots, 'slots');
}

export const FinishedRequest: runtime.Codec<types.FinishedRequest> = {
  read: readFinishedRequest,
  write: writeFinishedRequest,
};

function readFinishedRequest(from: FieldReader, outer: number): types.FinishedRequest {
  let $requestId = '';
  let $domain = '';
  let $finishedAt = 0;
  let $token: number | undefined;
  let $reason = 0;
  let $by = '';
  let $note = '';
  let $owner = '';
  let $asked: types.FinishedRequest['asked'] | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 2, 'requestId');
        $requestId = from.uniqueString();
        break;
      case 2:
        rules.wireType(tag, 2, 'domain');
        $domain = from.string();
        break;
      case 3:
        rules.wireType(tag, 0, 'finishedAt');
        $finishedAt = from.safeInteger('finishedAt');
        break;
      case 4:
        rules.wireType(tag, 0, 'token');
        $token = from.safeInteger('token');
        break;
      case 5:
        rules.wireType(tag, 0, 'reason');
        $reason = from.int32();
        break;
      case 6:
        rules.wireType(tag, 2, 'by');
        $by = from.string();
        break;
      case 7:
        rules.wireType(tag, 2, 'note');
        $note = from.string();
        break;
      case 8:
        rules.wireType(tag, 2, 'owner');
        $owner = from.string();
        break;
      case 9:
        rules.wireType(tag, 2, 'asked');
        $asked = readAsked(from, from.enter());
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.FinishedRequest> = {
    requestId: rules.requestId($requestId, 'requestId'),
    domain: rules.leasedDomain($domain, 'domain'),
    finishedAt: rules.token($finishedAt, 'finishedAt'),
    token: $token === undefined ? undefined : rules.token($token, 'token'),
    reason: rules.label(FinishReason, $reason, 'reason'),
    by: rules.text($by, 'by'),
    note: rules.text($note, 'note'),
    owner: rules.text($owner, 'owner'),
    asked: $asked,
  };
  return message;
}

function writeFinishedRequest(to: FieldWriter, message: types.FinishedRequest): void {
  to.cleanString(1, message.requestId, 'requestId');
  to.cleanString(2, message.domain, 'domain');
  to.uint64(3, message.finishedAt, 'finishedAt');
  if (message.token !== undefined) to.uint64(4, message.token, 'token');
  to.label(5, message.reason, FinishReason);
  to.cleanString(6, message.by, 'by');
  to.cleanString(7, message.note, 'note');
  to.cleanString(8, message.owner, 'owner');
  if (message.asked !== undefined) {
    const begun = to.begin(9);
    writeAsked(to, message.asked);
    to.end(begun);
  }
}

export const FinishedRecord: runtime.Codec<types.FinishedRecord> = {
  read: readFinishedRecord,
  write: writeFinishedRecord,
};

function readFinishedRecord(from: FieldReader, outer: number): types.FinishedRecord {
  let $format = 0;
  let $requests: types.FinishedRecord['requests'][number][] | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 0, 'format');
        $format = from.uint32();
        checkFormatVersion(from.what, $format, 1);
        break;
      case 2:
        rules.wireType(tag, 2, 'requests');
        ($requests ??= []).push(readFinishedRequest(from, from.enter()));
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  checkFormatVersion(from.what, $format, 1);
  const message: runtime.Mutable<types.FinishedRecord> = { requests: $requests ?? runtime.EMPTY };
  return message;
}

function writeFinishedRecord(to: FieldWriter, message: types.FinishedRecord): void {
  to.uint32(1, 1, 'format');
  for (const value of message.requests) {
    const begun = to.begin(2);
    writeFinishedRequest(to, value);
    to.end(begun);
  }
}

export const StateLimits: runtime.Codec<types.StateLimits> = { read: readStateLimits, write: writeStateLimits };

function readStateLimits(from: FieldReader, outer: number): types.StateLimits {
  let $finishedRequests = 0;
  let $queue = 0;
  let $leasesPerPrincipal = 0;
  let $waitersPerPrincipal = 0;
  let $semaphores = 0;
  let $prefixes: types.StateLimits['prefixes'][number][] | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 0, 'finishedRequests');
        $finishedRequests = from.uint32();
        break;
      case 2:
        rules.wireType(tag, 0, 'queue');
        $queue = from.uint32();
        break;
      case 3:
        rules.wireType(tag, 0, 'leasesPerPrincipal');
        $leasesPerPrincipal = from.uint32();
        break;
      case 4:
        rules.wireType(tag, 0, 'waitersPerPrincipal');
        $waitersPerPrincipal = from.uint32();
        break;
      case 5:
        rules.wireType(tag, 0, 'semaphores');
        $semaphores = from.uint32();
        break;
      case 6:
        rules.wireType(tag, 2, 'prefixes');
        ($prefixes ??= []).push(readPrefixQuota(from, from.enter()));
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.StateLimits> = {
    finishedRequests: $finishedRequests,
    queue: $queue,
    leasesPerPrincipal: $leasesPerPrincipal,
    waitersPerPrincipal: $waitersPerPrincipal,
    semaphores: $semaphores,
    prefixes: $prefixes ?? runtime.EMPTY,
  };
  return message;
}

function writeStateLimits(to: FieldWriter, message: types.StateLimits): void {
  to.uint32(1, message.finishedRequests, 'finishedRequests');
  to.uint32(2, message.queue, 'queue');
  to.uint32(3, message.leasesPerPrincipal, 'leasesPerPrincipal');
  to.uint32(4, message.waitersPerPrincipal, 'waitersPerPrincipal');
  to.uint32(5, message.semaphores, 'semaphores');
  for (const value of message.prefixes) {
    const begun = to.begin(6);
    writePrefixQuota(to, value);
    to.end(begun);
  }
}

export const PrefixQuota: runtime.Codec<types.PrefixQuota> = { read: readPrefixQuota, write: writePrefixQuota };

function readPrefixQuota(from: FieldReader, outer: number): types.PrefixQuota {
  let $prefix = '';
  let $leases = 0;
  let $waiters = 0;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 2, 'prefix');
        $prefix = from.string();
        break;
      case 2:
        rules.wireType(tag, 0, 'leases');
        $leases = from.uint32();
        break;
      case 3:
        rules.wireType(tag, 0, 'waiters');
        $waiters = from.uint32();
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.PrefixQuota> = {
    prefix: rules.text($prefix, 'prefix'),
    leases: $leases,
    waiters: $waiters,
  };
  return message;
}

function writePrefixQuota(to: FieldWriter, message: types.PrefixQuota): void {
  to.cleanString(1, message.prefix, 'prefix');
  to.uint32(2, message.leases, 'leases');
  to.uint32(3, message.waiters, 'waiters');
}

export const LimitsChange: runtime.Codec<types.LimitsChange> = { read: readLimitsChange, write: writeLimitsChange };

function readLimitsChange(from: FieldReader, outer: number): types.LimitsChange {
  let $queue: number | undefined;
  let $leasesPerPrincipal: number | undefined;
  let $waitersPerPrincipal: number | undefined;
  let $prefixes: types.LimitsChange['prefixes'] | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 0, 'queue');
        $queue = from.uint32();
        break;
      case 2:
        rules.wireType(tag, 0, 'leasesPerPrincipal');
        $leasesPerPrincipal = from.uint32();
        break;
      case 3:
        rules.wireType(tag, 0, 'waitersPerPrincipal');
        $waitersPerPrincipal = from.uint32();
        break;
      case 4:
        rules.wireType(tag, 2, 'prefixes');
        $prefixes = readPrefixQuotas(from, from.enter());
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.LimitsChange> = {
    queue: $queue,
    leasesPerPrincipal: $leasesPerPrincipal,
    waitersPerPrincipal: $waitersPerPrincipal,
    prefixes: $prefixes,
  };
  return message;
}

function writeLimitsChange(to: FieldWriter, message: types.LimitsChange): void {
  if (message.queue !== undefined) to.uint32(1, message.queue, 'queue');
  if (message.leasesPerPrincipal !== undefined) to.uint32(2, message.leasesPerPrincipal, 'leasesPerPrincipal');
  if (message.waitersPerPrincipal !== undefined) to.uint32(3, message.waitersPerPrincipal, 'waitersPerPrincipal');
  if (message.prefixes !== undefined) {
    const begun = to.begin(4);
    writePrefixQuotas(to, message.prefixes);
    to.end(begun);
  }
}

export const PrefixQuotas: runtime.Codec<types.PrefixQuotas> = { read: readPrefixQuotas, write: writePrefixQuotas };

function readPrefixQuotas(from: FieldReader, outer: number): types.PrefixQuotas {
  let $prefixes: types.PrefixQuotas['prefixes'][number][] | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 2, 'prefixes');
        ($prefixes ??= []).push(readPrefixQuota(from, from.enter()));
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  const message: runtime.Mutable<types.PrefixQuotas> = { prefixes: $prefixes ?? runtime.EMPTY };
  return message;
}

function writePrefixQuotas(to: FieldWriter, message: types.PrefixQuotas): void {
  for (const value of message.prefixes) {
    const begun = to.begin(1);
    writePrefixQuota(to, value);
    to.end(begun);
  }
}

export const StateSummary: runtime.Codec<types.StateSummary> = { read: readStateSummary, write: writeStateSummary };

function readStateSummary(from: FieldReader, outer: number): types.StateSummary {
  let $format = 0;
  let $forgotten = 0;
  let $grantsFrozen = false;
  let $limits: types.StateSummary['limits'] | undefined;
  let $skipped: number | undefined;
  let $access: types.StateSummary['access'] | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 0, 'format');
        $format = from.uint32();
        checkFormatVersion(from.what, $format, LATEST_CLUSTER_VERSION);
        break;
      case 2:
        rules.wireType(tag, 0, 'forgotten');
        $forgotten = from.safeInteger('forgotten');
        break;
      case 3:
        rules.wireType(tag, 0, 'grantsFrozen');
        $grantsFrozen = from.bool();
        break;
      case 4:
        rules.wireType(tag, 2, 'limits');
        $limits = readStateLimits(from, from.enter());
        break;
      case 5:
        rules.wireType(tag, 0, 'skipped');
        $skipped = from.safeInteger('skipped');
        break;
      case 6:
        rules.wireType(tag, 2, 'access');
        $access = readAccessState(from, from.enter());
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  checkFormatVersion(from.what, $format, LATEST_CLUSTER_VERSION);
  const message: runtime.Mutable<types.StateSummary> = {
    format: $format,
    forgotten: rules.revision($forgotten, 'forgotten'),
    grantsFrozen: $grantsFrozen,
    limits: $limits ?? rules.missing('limits'),
    skipped: $skipped,
  };
  if ($access !== undefined) message.access = $access;
  return message;
}

function writeStateSummary(to: FieldWriter, message: types.StateSummary): void {
  to.uint32(1, message.format, 'format');
  to.uint64(2, message.forgotten, 'forgotten');
  to.bool(3, message.grantsFrozen);
  {
    const begun = to.begin(4);
    writeStateLimits(to, message.limits);
    to.end(begun);
  }
  if (message.skipped !== undefined) to.uint64(5, message.skipped, 'skipped');
  if (message.access !== undefined) {
    const begun = to.begin(6);
    writeAccessState(to, message.access);
    to.end(begun);
  }
}

export const Genesis: runtime.Codec<types.Genesis> = { read: readGenesis, write: writeGenesis };

function readGenesis(from: FieldReader, outer: number): types.Genesis {
  let $format = 0;
  let $incarnation = '';
  let $cluster = '';
  let $base = 0;
  let $start = 0;
  let $startTerm = 0;
  let $freezeMs = 0;
  let $limits: types.Genesis['limits'] | undefined;
  let $members: types.Genesis['members'][number][] | undefined;
  let $stateDigest = '';
  let $leadUs: number | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        rules.wireType(tag, 0, 'format');
        $format = from.uint32();
        checkFormatVersion(from.what, $format, 3);
        break;
      case 2:
        rules.wireType(tag, 2, 'incarnation');
        $incarnation = from.string();
        break;
      case 3:
        rules.wireType(tag, 2, 'cluster');
        $cluster = from.string();
        break;
      case 4:
        rules.wireType(tag, 0, 'base');
        $base = from.safeInteger('base');
        break;
      case 5:
        rules.wireType(tag, 0, 'start');
        $start = from.safeInteger('start');
        break;
      case 6:
        rules.wireType(tag, 0, 'startTerm');
        $startTerm = from.safeInteger('startTerm');
        break;
      case 7:
        rules.wireType(tag, 0, 'freezeMs');
        $freezeMs = from.safeInteger('freezeMs');
        break;
      case 8:
        rules.wireType(tag, 2, 'limits');
        $limits = readStateLimits(from, from.enter());
        break;
      case 9:
        rules.wireType(tag, 2, 'members');
        ($members ??= []).push(readMember(from, from.enter()));
        break;
      case 10:
        rules.wireType(tag, 2, 'stateDigest');
        $stateDigest = from.string();
        break;
      case 11:
        rules.wireType(tag, 0, 'leadUs');
        $leadUs = from.safeInteger('leadUs');
        break;
      case 0:
        throw new RangeError('a field has the number 0');
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  checkFormatVersion(from.what, $format, 3);
  const message: runtime.Mutable<types.Genesis> = {
    incarnation: rules.incarnation($incarnation, 'incarnation'),
    cluster: rules.name($cluster, 'cluster'),
    base: rules.token($base, 'base'),
    start: $start,
    startTerm: $startTerm,
    freezeMs: $freezeMs,
    limits: $limits ?? rules.missing('limits'),
    members: $members ?? runtime.EMPTY,
    stateDigest: rules.text($stateDigest, 'stateDigest'),
  };
  if ($leadUs !== undefined) message.leadUs = $leadUs;
  return message;
}

function writeGenesis(to: FieldWriter, message: types.Genesis): void {
  to.uint32(1, formatOfGenesis(message), 'format');
  to.cleanString(2, message.incarnation, 'incarnation');
  to.cleanString(3, message.cluster, 'cluster');
  to.uint64(4, message.base, 'base');
  to.uint64(5, message.start, 'start');
  to.uint64(6, message.startTerm, 'startTerm');
  to.uint64(7, message.freezeMs, 'freezeMs');
  {
    const begun = to.begin(8);
    writeStateLimits(to, message.limits);
    to.end(begun);
  }
  for (const value of message.members) {
    const begun = to.begin(9);
    writeMember(to, value);
    to.end(begun);
  }
  to.cleanString(10, message.stateDigest, 'stateDigest');
  if (message.leadUs !== undefined) to.uint64(11, message.leadUs, 'leadUs');
}

/** Returns the lowest format that has all the fields that are set. */
export function formatOfGenesis(message: Omit<types.Genesis, 'format'>): number {
  let format = 1;
  if (message.stateDigest !== '') format = Math.max(format, 2);
  if (message.leadUs !== undefined) format = Math.max(format, 3);
  return format;
}
