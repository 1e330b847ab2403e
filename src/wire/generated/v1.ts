// Generated from the .proto files by `npm run generate`. Do not edit.
import * as runtime from '../codec/message.js';
import type { FieldReader } from '../codec/reader.js';
import type { FieldWriter } from '../codec/writer.js';

export const Role = {
  labels: ['unspecified', 'follower', 'candidate', 'leader', 'stopped'],
  names: ['ROLE_UNSPECIFIED', 'ROLE_FOLLOWER', 'ROLE_CANDIDATE', 'ROLE_LEADER', 'ROLE_STOPPED'],
} as const;
export type Role = (typeof Role.labels)[number];

export const SemaphoreAction = {
  labels: ['unspecified', 'grow', 'shrink', 'delete'],
  names: [
    'SEMAPHORE_ACTION_UNSPECIFIED',
    'SEMAPHORE_ACTION_GROW',
    'SEMAPHORE_ACTION_SHRINK',
    'SEMAPHORE_ACTION_DELETE',
  ],
} as const;
export type SemaphoreAction = (typeof SemaphoreAction.labels)[number];

export const SemaphoreOutcome = {
  labels: ['unspecified', 'done', 'not_found', 'in_use', 'wrong_direction'],
  names: [
    'SEMAPHORE_OUTCOME_UNSPECIFIED',
    'SEMAPHORE_OUTCOME_DONE',
    'SEMAPHORE_OUTCOME_NOT_FOUND',
    'SEMAPHORE_OUTCOME_IN_USE',
    'SEMAPHORE_OUTCOME_WRONG_DIRECTION',
  ],
} as const;
export type SemaphoreOutcome = (typeof SemaphoreOutcome.labels)[number];

export const ScheduleAction = {
  labels: ['unspecified', 'trigger', 'skip', 'skip_all', 'delete'],
  names: [
    'SCHEDULE_ACTION_UNSPECIFIED',
    'SCHEDULE_ACTION_TRIGGER',
    'SCHEDULE_ACTION_SKIP',
    'SCHEDULE_ACTION_SKIP_ALL',
    'SCHEDULE_ACTION_DELETE',
  ],
} as const;
export type ScheduleAction = (typeof ScheduleAction.labels)[number];

export const ScheduleOutcome = {
  labels: ['unspecified', 'done', 'not_found', 'in_use', 'other_run'],
  names: [
    'SCHEDULE_OUTCOME_UNSPECIFIED',
    'SCHEDULE_OUTCOME_DONE',
    'SCHEDULE_OUTCOME_NOT_FOUND',
    'SCHEDULE_OUTCOME_IN_USE',
    'SCHEDULE_OUTCOME_OTHER_RUN',
  ],
} as const;
export type ScheduleOutcome = (typeof ScheduleOutcome.labels)[number];

export const LifelineState = {
  labels: ['unspecified', 'open', 'missing', 'pardoned', 'unwitnessed', 'expiring'],
  names: [
    'LIFELINE_STATE_UNSPECIFIED',
    'LIFELINE_STATE_OPEN',
    'LIFELINE_STATE_MISSING',
    'LIFELINE_STATE_PARDONED',
    'LIFELINE_STATE_UNWITNESSED',
    'LIFELINE_STATE_EXPIRING',
  ],
} as const;
export type LifelineState = (typeof LifelineState.labels)[number];

export const NotGrantedReason = {
  labels: ['unspecified', 'held', 'wait_over', 'queue_full', 'cool_down', 'slots_differ', 'recovering'],
  names: [
    'NOT_GRANTED_REASON_UNSPECIFIED',
    'NOT_GRANTED_REASON_HELD',
    'NOT_GRANTED_REASON_WAIT_OVER',
    'NOT_GRANTED_REASON_QUEUE_FULL',
    'NOT_GRANTED_REASON_COOL_DOWN',
    'NOT_GRANTED_REASON_SLOTS_DIFFER',
    'NOT_GRANTED_REASON_RECOVERING',
  ],
} as const;
export type NotGrantedReason = (typeof NotGrantedReason.labels)[number];

export const EndReason = {
  labels: [
    'unspecified',
    'expired',
    'released',
    'withdrawn',
    'force_released',
    'earlier_history',
    'never_granted',
    'left_queue',
  ],
  names: [
    'END_REASON_UNSPECIFIED',
    'END_REASON_EXPIRED',
    'END_REASON_RELEASED',
    'END_REASON_WITHDRAWN',
    'END_REASON_FORCE_RELEASED',
    'END_REASON_EARLIER_HISTORY',
    'END_REASON_NEVER_GRANTED',
    'END_REASON_LEFT_QUEUE',
  ],
} as const;
export type EndReason = (typeof EndReason.labels)[number];

export const WorkOutcome = {
  labels: ['unspecified', 'failed', 'no_progress', 'time_limit', 'abandoned', 'succeeded'],
  names: [
    'WORK_OUTCOME_UNSPECIFIED',
    'WORK_OUTCOME_FAILED',
    'WORK_OUTCOME_NO_PROGRESS',
    'WORK_OUTCOME_TIME_LIMIT',
    'WORK_OUTCOME_ABANDONED',
    'WORK_OUTCOME_SUCCEEDED',
  ],
} as const;
export type WorkOutcome = (typeof WorkOutcome.labels)[number];

export const Freshness = {
  labels: ['unspecified', 'linearizable', 'local'],
  names: ['FRESHNESS_UNSPECIFIED', 'FRESHNESS_LINEARIZABLE', 'FRESHNESS_LOCAL'],
} as const;
export type Freshness = (typeof Freshness.labels)[number];

export const ListSort = {
  labels: ['unspecified', 'age', 'wait', 'queue'],
  names: ['LIST_SORT_UNSPECIFIED', 'LIST_SORT_AGE', 'LIST_SORT_WAIT', 'LIST_SORT_QUEUE'],
} as const;
export type ListSort = (typeof ListSort.labels)[number];

export const ScheduleState = {
  labels: ['unspecified', 'idle', 'due', 'running', 'retrying', 'suspended'],
  names: [
    'SCHEDULE_STATE_UNSPECIFIED',
    'SCHEDULE_STATE_IDLE',
    'SCHEDULE_STATE_DUE',
    'SCHEDULE_STATE_RUNNING',
    'SCHEDULE_STATE_RETRYING',
    'SCHEDULE_STATE_SUSPENDED',
  ],
} as const;
export type ScheduleState = (typeof ScheduleState.labels)[number];

export interface SaveSnapshotRequest {
  readonly local: boolean;
}

export const SaveSnapshotRequest: runtime.MessageType<SaveSnapshotRequest> = {
  name: 'fencepost.v1.SaveSnapshotRequest',
  fields: [{ id: 1, name: 'local', protoName: 'local', kind: 'bool' }],
  read: readSaveSnapshotRequest,
  write: writeSaveSnapshotRequest,
};

function readSaveSnapshotRequest(from: FieldReader, outer: number): SaveSnapshotRequest {
  let $local: boolean = false;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $local = from.bool();
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { local: $local };
}

function writeSaveSnapshotRequest(to: FieldWriter, message: runtime.Init<SaveSnapshotRequest>): void {
  if (message.local !== undefined && message.local !== false) to.bool(1, message.local);
}

export interface SaveSnapshotResponse {
  readonly data: Uint8Array;
  readonly records: number;
  readonly estimatedRecords: number;
}

export const SaveSnapshotResponse: runtime.MessageType<SaveSnapshotResponse> = {
  name: 'fencepost.v1.SaveSnapshotResponse',
  fields: [
    { id: 1, name: 'data', protoName: 'data', kind: 'bytes' },
    { id: 2, name: 'records', protoName: 'records', kind: 'uint32' },
    { id: 3, name: 'estimatedRecords', protoName: 'estimated_records', kind: 'uint32' },
  ],
  read: readSaveSnapshotResponse,
  write: writeSaveSnapshotResponse,
};

function readSaveSnapshotResponse(from: FieldReader, outer: number): SaveSnapshotResponse {
  let $data: Uint8Array = runtime.NO_BYTES;
  let $records: number = 0;
  let $estimatedRecords: number = 0;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $data = from.bytes();
        break;
      case 2:
        $records = from.uint32();
        break;
      case 3:
        $estimatedRecords = from.uint32();
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { data: $data, records: $records, estimatedRecords: $estimatedRecords };
}

function writeSaveSnapshotResponse(to: FieldWriter, message: runtime.Init<SaveSnapshotResponse>): void {
  if (message.data !== undefined && message.data.length > 0) to.bytes(1, message.data);
  if (message.records !== undefined && message.records !== 0) to.uint32(2, message.records, 'records');
  if (message.estimatedRecords !== undefined && message.estimatedRecords !== 0)
    to.uint32(3, message.estimatedRecords, 'estimatedRecords');
}

export interface GetStatusRequest {
  readonly allMembers: boolean;
  readonly includeWarnings: boolean;
  readonly includeInitRun: boolean;
  readonly includeLimitChecks: boolean;
  readonly includeStopping: boolean;
  readonly includeGrantFreeze: boolean;
  readonly includeVerdicts: boolean;
  readonly includeBackups: boolean;
}

export const GetStatusRequest: runtime.MessageType<GetStatusRequest> = {
  name: 'fencepost.v1.GetStatusRequest',
  fields: [
    { id: 1, name: 'allMembers', protoName: 'all_members', kind: 'bool' },
    { id: 2, name: 'includeWarnings', protoName: 'include_warnings', kind: 'bool' },
    { id: 3, name: 'includeInitRun', protoName: 'include_init_run', kind: 'bool' },
    { id: 4, name: 'includeLimitChecks', protoName: 'include_limit_checks', kind: 'bool' },
    { id: 5, name: 'includeStopping', protoName: 'include_stopping', kind: 'bool' },
    { id: 6, name: 'includeGrantFreeze', protoName: 'include_grant_freeze', kind: 'bool' },
    { id: 7, name: 'includeVerdicts', protoName: 'include_verdicts', kind: 'bool' },
    { id: 8, name: 'includeBackups', protoName: 'include_backups', kind: 'bool' },
  ],
  read: readGetStatusRequest,
  write: writeGetStatusRequest,
};

function readGetStatusRequest(from: FieldReader, outer: number): GetStatusRequest {
  let $allMembers: boolean = false;
  let $includeWarnings: boolean = false;
  let $includeInitRun: boolean = false;
  let $includeLimitChecks: boolean = false;
  let $includeStopping: boolean = false;
  let $includeGrantFreeze: boolean = false;
  let $includeVerdicts: boolean = false;
  let $includeBackups: boolean = false;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $allMembers = from.bool();
        break;
      case 2:
        $includeWarnings = from.bool();
        break;
      case 3:
        $includeInitRun = from.bool();
        break;
      case 4:
        $includeLimitChecks = from.bool();
        break;
      case 5:
        $includeStopping = from.bool();
        break;
      case 6:
        $includeGrantFreeze = from.bool();
        break;
      case 7:
        $includeVerdicts = from.bool();
        break;
      case 8:
        $includeBackups = from.bool();
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return {
    allMembers: $allMembers,
    includeWarnings: $includeWarnings,
    includeInitRun: $includeInitRun,
    includeLimitChecks: $includeLimitChecks,
    includeStopping: $includeStopping,
    includeGrantFreeze: $includeGrantFreeze,
    includeVerdicts: $includeVerdicts,
    includeBackups: $includeBackups,
  };
}

function writeGetStatusRequest(to: FieldWriter, message: runtime.Init<GetStatusRequest>): void {
  if (message.allMembers !== undefined && message.allMembers !== false) to.bool(1, message.allMembers);
  if (message.includeWarnings !== undefined && message.includeWarnings !== false) to.bool(2, message.includeWarnings);
  if (message.includeInitRun !== undefined && message.includeInitRun !== false) to.bool(3, message.includeInitRun);
  if (message.includeLimitChecks !== undefined && message.includeLimitChecks !== false)
    to.bool(4, message.includeLimitChecks);
  if (message.includeStopping !== undefined && message.includeStopping !== false) to.bool(5, message.includeStopping);
  if (message.includeGrantFreeze !== undefined && message.includeGrantFreeze !== false)
    to.bool(6, message.includeGrantFreeze);
  if (message.includeVerdicts !== undefined && message.includeVerdicts !== false) to.bool(7, message.includeVerdicts);
  if (message.includeBackups !== undefined && message.includeBackups !== false) to.bool(8, message.includeBackups);
}

export interface GetStatusResponse {
  readonly cluster: string;
  readonly incarnation: string;
  readonly nodeId: string;
  readonly leaderId: string;
  readonly role: Role | number;
  readonly term: runtime.Int64;
  readonly base: runtime.Int64;
  readonly lastRevision: runtime.Int64;
  readonly durableRevision: runtime.Int64;
  readonly committedRevision: runtime.Int64;
  readonly appliedRevision: runtime.Int64;
  readonly members: readonly Member[];
  readonly alarms: readonly string[];
  readonly version: string;
  readonly limits: Limits | undefined;
  readonly peers: readonly PeerStatus[];
  readonly clusterVersion: number;
  readonly maxClusterVersion: number;
  readonly accessDigest: string;
  readonly caller: Caller | undefined;
  readonly warnings: readonly Warning[];
  readonly initRun: string;
  readonly limitChecks: readonly LimitCheck[];
  readonly stopping: boolean;
  readonly grantFreezeLeftMs: runtime.Int64;
  readonly withoutBackupMs: runtime.Int64;
}

export const GetStatusResponse: runtime.MessageType<GetStatusResponse> = {
  name: 'fencepost.v1.GetStatusResponse',
  fields: [
    { id: 1, name: 'cluster', protoName: 'cluster', kind: 'string' },
    { id: 2, name: 'incarnation', protoName: 'incarnation', kind: 'string' },
    { id: 3, name: 'nodeId', protoName: 'node_id', kind: 'string' },
    { id: 4, name: 'leaderId', protoName: 'leader_id', kind: 'string' },
    { id: 5, name: 'role', protoName: 'role', kind: 'enum', type: Role },
    { id: 6, name: 'term', protoName: 'term', kind: 'int64' },
    { id: 7, name: 'base', protoName: 'base', kind: 'int64' },
    { id: 8, name: 'lastRevision', protoName: 'last_revision', kind: 'int64' },
    { id: 9, name: 'durableRevision', protoName: 'durable_revision', kind: 'int64' },
    { id: 10, name: 'committedRevision', protoName: 'committed_revision', kind: 'int64' },
    { id: 11, name: 'appliedRevision', protoName: 'applied_revision', kind: 'int64' },
    { id: 12, name: 'members', protoName: 'members', kind: 'message', type: () => Member, many: 'list' },
    { id: 13, name: 'alarms', protoName: 'alarms', kind: 'string', many: 'list' },
    { id: 14, name: 'version', protoName: 'version', kind: 'string' },
    { id: 15, name: 'limits', protoName: 'limits', kind: 'message', type: () => Limits },
    { id: 16, name: 'peers', protoName: 'peers', kind: 'message', type: () => PeerStatus, many: 'list' },
    { id: 17, name: 'clusterVersion', protoName: 'cluster_version', kind: 'uint32' },
    { id: 18, name: 'maxClusterVersion', protoName: 'max_cluster_version', kind: 'uint32' },
    { id: 19, name: 'accessDigest', protoName: 'access_digest', kind: 'string' },
    { id: 20, name: 'caller', protoName: 'caller', kind: 'message', type: () => Caller },
    { id: 21, name: 'warnings', protoName: 'warnings', kind: 'message', type: () => Warning, many: 'list' },
    { id: 22, name: 'initRun', protoName: 'init_run', kind: 'string' },
    { id: 23, name: 'limitChecks', protoName: 'limit_checks', kind: 'message', type: () => LimitCheck, many: 'list' },
    { id: 24, name: 'stopping', protoName: 'stopping', kind: 'bool' },
    { id: 25, name: 'grantFreezeLeftMs', protoName: 'grant_freeze_left_ms', kind: 'int64' },
    { id: 26, name: 'withoutBackupMs', protoName: 'without_backup_ms', kind: 'int64' },
  ],
  read: readGetStatusResponse,
  write: writeGetStatusResponse,
};

function readGetStatusResponse(from: FieldReader, outer: number): GetStatusResponse {
  let $cluster: string = '';
  let $incarnation: string = '';
  let $nodeId: string = '';
  let $leaderId: string = '';
  let $role: Role | number = 'unspecified';
  let $term: runtime.Int64 = 0;
  let $base: runtime.Int64 = 0;
  let $lastRevision: runtime.Int64 = 0;
  let $durableRevision: runtime.Int64 = 0;
  let $committedRevision: runtime.Int64 = 0;
  let $appliedRevision: runtime.Int64 = 0;
  let $members: Member[] | undefined;
  let $alarms: string[] | undefined;
  let $version: string = '';
  let $limits: Limits | undefined;
  let $peers: PeerStatus[] | undefined;
  let $clusterVersion: number = 0;
  let $maxClusterVersion: number = 0;
  let $accessDigest: string = '';
  let $caller: Caller | undefined;
  let $warnings: Warning[] | undefined;
  let $initRun: string = '';
  let $limitChecks: LimitCheck[] | undefined;
  let $stopping: boolean = false;
  let $grantFreezeLeftMs: runtime.Int64 = 0;
  let $withoutBackupMs: runtime.Int64 = 0;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $cluster = from.string();
        break;
      case 2:
        $incarnation = from.string();
        break;
      case 3:
        $nodeId = from.string();
        break;
      case 4:
        $leaderId = from.string();
        break;
      case 5:
        $role = from.label(Role.labels);
        break;
      case 6:
        $term = from.exactInteger();
        break;
      case 7:
        $base = from.exactInteger();
        break;
      case 8:
        $lastRevision = from.exactInteger();
        break;
      case 9:
        $durableRevision = from.exactInteger();
        break;
      case 10:
        $committedRevision = from.exactInteger();
        break;
      case 11:
        $appliedRevision = from.exactInteger();
        break;
      case 12:
        ($members ??= []).push(readMember(from, from.enter()));
        break;
      case 13:
        ($alarms ??= []).push(from.string());
        break;
      case 14:
        $version = from.string();
        break;
      case 15:
        $limits = readLimits(from, from.enter());
        break;
      case 16:
        ($peers ??= []).push(readPeerStatus(from, from.enter()));
        break;
      case 17:
        $clusterVersion = from.uint32();
        break;
      case 18:
        $maxClusterVersion = from.uint32();
        break;
      case 19:
        $accessDigest = from.string();
        break;
      case 20:
        $caller = readCaller(from, from.enter());
        break;
      case 21:
        ($warnings ??= []).push(readWarning(from, from.enter()));
        break;
      case 22:
        $initRun = from.string();
        break;
      case 23:
        ($limitChecks ??= []).push(readLimitCheck(from, from.enter()));
        break;
      case 24:
        $stopping = from.bool();
        break;
      case 25:
        $grantFreezeLeftMs = from.exactInteger();
        break;
      case 26:
        $withoutBackupMs = from.exactInteger();
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return {
    cluster: $cluster,
    incarnation: $incarnation,
    nodeId: $nodeId,
    leaderId: $leaderId,
    role: $role,
    term: $term,
    base: $base,
    lastRevision: $lastRevision,
    durableRevision: $durableRevision,
    committedRevision: $committedRevision,
    appliedRevision: $appliedRevision,
    members: $members ?? runtime.EMPTY,
    alarms: $alarms ?? runtime.EMPTY,
    version: $version,
    limits: $limits,
    peers: $peers ?? runtime.EMPTY,
    clusterVersion: $clusterVersion,
    maxClusterVersion: $maxClusterVersion,
    accessDigest: $accessDigest,
    caller: $caller,
    warnings: $warnings ?? runtime.EMPTY,
    initRun: $initRun,
    limitChecks: $limitChecks ?? runtime.EMPTY,
    stopping: $stopping,
    grantFreezeLeftMs: $grantFreezeLeftMs,
    withoutBackupMs: $withoutBackupMs,
  };
}

function writeGetStatusResponse(to: FieldWriter, message: runtime.Init<GetStatusResponse>): void {
  if (message.cluster !== undefined && message.cluster !== '') to.string(1, message.cluster);
  if (message.incarnation !== undefined && message.incarnation !== '') to.string(2, message.incarnation);
  if (message.nodeId !== undefined && message.nodeId !== '') to.string(3, message.nodeId);
  if (message.leaderId !== undefined && message.leaderId !== '') to.string(4, message.leaderId);
  if (message.role !== undefined && message.role !== 'unspecified') to.label(5, message.role, Role.labels);
  if (message.term !== undefined && message.term !== 0) to.int64(6, message.term, 'term');
  if (message.base !== undefined && message.base !== 0) to.int64(7, message.base, 'base');
  if (message.lastRevision !== undefined && message.lastRevision !== 0)
    to.int64(8, message.lastRevision, 'lastRevision');
  if (message.durableRevision !== undefined && message.durableRevision !== 0)
    to.int64(9, message.durableRevision, 'durableRevision');
  if (message.committedRevision !== undefined && message.committedRevision !== 0)
    to.int64(10, message.committedRevision, 'committedRevision');
  if (message.appliedRevision !== undefined && message.appliedRevision !== 0)
    to.int64(11, message.appliedRevision, 'appliedRevision');
  for (const value of message.members ?? runtime.EMPTY) {
    const begun = to.begin(12);
    writeMember(to, value);
    to.end(begun);
  }
  for (const value of message.alarms ?? runtime.EMPTY) to.string(13, value);
  if (message.version !== undefined && message.version !== '') to.string(14, message.version);
  if (message.limits !== undefined) {
    const begun = to.begin(15);
    writeLimits(to, message.limits);
    to.end(begun);
  }
  for (const value of message.peers ?? runtime.EMPTY) {
    const begun = to.begin(16);
    writePeerStatus(to, value);
    to.end(begun);
  }
  if (message.clusterVersion !== undefined && message.clusterVersion !== 0)
    to.uint32(17, message.clusterVersion, 'clusterVersion');
  if (message.maxClusterVersion !== undefined && message.maxClusterVersion !== 0)
    to.uint32(18, message.maxClusterVersion, 'maxClusterVersion');
  if (message.accessDigest !== undefined && message.accessDigest !== '') to.string(19, message.accessDigest);
  if (message.caller !== undefined) {
    const begun = to.begin(20);
    writeCaller(to, message.caller);
    to.end(begun);
  }
  for (const value of message.warnings ?? runtime.EMPTY) {
    const begun = to.begin(21);
    writeWarning(to, value);
    to.end(begun);
  }
  if (message.initRun !== undefined && message.initRun !== '') to.string(22, message.initRun);
  for (const value of message.limitChecks ?? runtime.EMPTY) {
    const begun = to.begin(23);
    writeLimitCheck(to, value);
    to.end(begun);
  }
  if (message.stopping !== undefined && message.stopping !== false) to.bool(24, message.stopping);
  if (message.grantFreezeLeftMs !== undefined && message.grantFreezeLeftMs !== 0)
    to.int64(25, message.grantFreezeLeftMs, 'grantFreezeLeftMs');
  if (message.withoutBackupMs !== undefined && message.withoutBackupMs !== 0)
    to.int64(26, message.withoutBackupMs, 'withoutBackupMs');
}

export interface LimitCheck {
  readonly domain: string;
  readonly limit: string;
  readonly limitMs: runtime.Int64;
  readonly ageMs: runtime.Int64;
  readonly verdict: string;
}

export const LimitCheck: runtime.MessageType<LimitCheck> = {
  name: 'fencepost.v1.LimitCheck',
  fields: [
    { id: 1, name: 'domain', protoName: 'domain', kind: 'string' },
    { id: 2, name: 'limit', protoName: 'limit', kind: 'string' },
    { id: 3, name: 'limitMs', protoName: 'limit_ms', kind: 'int64' },
    { id: 4, name: 'ageMs', protoName: 'age_ms', kind: 'int64' },
    { id: 5, name: 'verdict', protoName: 'verdict', kind: 'string' },
  ],
  read: readLimitCheck,
  write: writeLimitCheck,
};

function readLimitCheck(from: FieldReader, outer: number): LimitCheck {
  let $domain: string = '';
  let $limit: string = '';
  let $limitMs: runtime.Int64 = 0;
  let $ageMs: runtime.Int64 = 0;
  let $verdict: string = '';
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $domain = from.string();
        break;
      case 2:
        $limit = from.string();
        break;
      case 3:
        $limitMs = from.exactInteger();
        break;
      case 4:
        $ageMs = from.exactInteger();
        break;
      case 5:
        $verdict = from.string();
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { domain: $domain, limit: $limit, limitMs: $limitMs, ageMs: $ageMs, verdict: $verdict };
}

function writeLimitCheck(to: FieldWriter, message: runtime.Init<LimitCheck>): void {
  if (message.domain !== undefined && message.domain !== '') to.string(1, message.domain);
  if (message.limit !== undefined && message.limit !== '') to.string(2, message.limit);
  if (message.limitMs !== undefined && message.limitMs !== 0) to.int64(3, message.limitMs, 'limitMs');
  if (message.ageMs !== undefined && message.ageMs !== 0) to.int64(4, message.ageMs, 'ageMs');
  if (message.verdict !== undefined && message.verdict !== '') to.string(5, message.verdict);
}

export interface Warning {
  readonly message: string;
  readonly principal: string;
}

export const Warning: runtime.MessageType<Warning> = {
  name: 'fencepost.v1.Warning',
  fields: [
    { id: 1, name: 'message', protoName: 'message', kind: 'string' },
    { id: 2, name: 'principal', protoName: 'principal', kind: 'string' },
  ],
  read: readWarning,
  write: writeWarning,
};

function readWarning(from: FieldReader, outer: number): Warning {
  let $message: string = '';
  let $principal: string = '';
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $message = from.string();
        break;
      case 2:
        $principal = from.string();
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { message: $message, principal: $principal };
}

function writeWarning(to: FieldWriter, message: runtime.Init<Warning>): void {
  if (message.message !== undefined && message.message !== '') to.string(1, message.message);
  if (message.principal !== undefined && message.principal !== '') to.string(2, message.principal);
}

export interface Caller {
  readonly principal: string;
  readonly readablePrefixes: readonly string[];
  readonly warnings: readonly string[];
}

export const Caller: runtime.MessageType<Caller> = {
  name: 'fencepost.v1.Caller',
  fields: [
    { id: 1, name: 'principal', protoName: 'principal', kind: 'string' },
    { id: 2, name: 'readablePrefixes', protoName: 'readable_prefixes', kind: 'string', many: 'list' },
    { id: 3, name: 'warnings', protoName: 'warnings', kind: 'string', many: 'list' },
  ],
  read: readCaller,
  write: writeCaller,
};

function readCaller(from: FieldReader, outer: number): Caller {
  let $principal: string = '';
  let $readablePrefixes: string[] | undefined;
  let $warnings: string[] | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $principal = from.string();
        break;
      case 2:
        ($readablePrefixes ??= []).push(from.string());
        break;
      case 3:
        ($warnings ??= []).push(from.string());
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return {
    principal: $principal,
    readablePrefixes: $readablePrefixes ?? runtime.EMPTY,
    warnings: $warnings ?? runtime.EMPTY,
  };
}

function writeCaller(to: FieldWriter, message: runtime.Init<Caller>): void {
  if (message.principal !== undefined && message.principal !== '') to.string(1, message.principal);
  for (const value of message.readablePrefixes ?? runtime.EMPTY) to.string(2, value);
  for (const value of message.warnings ?? runtime.EMPTY) to.string(3, value);
}

export interface PeerStatus {
  readonly nodeId: string;
  readonly status: GetStatusResponse | undefined;
  readonly error: string;
  readonly unsupported: boolean;
}

export const PeerStatus: runtime.MessageType<PeerStatus> = {
  name: 'fencepost.v1.PeerStatus',
  fields: [
    { id: 1, name: 'nodeId', protoName: 'node_id', kind: 'string' },
    { id: 2, name: 'status', protoName: 'status', kind: 'message', type: () => GetStatusResponse },
    { id: 3, name: 'error', protoName: 'error', kind: 'string' },
    { id: 4, name: 'unsupported', protoName: 'unsupported', kind: 'bool' },
  ],
  read: readPeerStatus,
  write: writePeerStatus,
};

function readPeerStatus(from: FieldReader, outer: number): PeerStatus {
  let $nodeId: string = '';
  let $status: GetStatusResponse | undefined;
  let $error: string = '';
  let $unsupported: boolean = false;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $nodeId = from.string();
        break;
      case 2:
        $status = readGetStatusResponse(from, from.enter());
        break;
      case 3:
        $error = from.string();
        break;
      case 4:
        $unsupported = from.bool();
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { nodeId: $nodeId, status: $status, error: $error, unsupported: $unsupported };
}

function writePeerStatus(to: FieldWriter, message: runtime.Init<PeerStatus>): void {
  if (message.nodeId !== undefined && message.nodeId !== '') to.string(1, message.nodeId);
  if (message.status !== undefined) {
    const begun = to.begin(2);
    writeGetStatusResponse(to, message.status);
    to.end(begun);
  }
  if (message.error !== undefined && message.error !== '') to.string(3, message.error);
  if (message.unsupported !== undefined && message.unsupported !== false) to.bool(4, message.unsupported);
}

export interface Member {
  readonly nodeId: string;
  readonly peerAddress: string;
  readonly voter: boolean;
  readonly reachable: boolean;
  readonly lag: runtime.Int64;
  readonly directoryId: string;
  readonly condition: string;
  readonly reason: string;
  readonly evidenceAgeMs: number | undefined;
}

export const Member: runtime.MessageType<Member> = {
  name: 'fencepost.v1.Member',
  fields: [
    { id: 1, name: 'nodeId', protoName: 'node_id', kind: 'string' },
    { id: 2, name: 'peerAddress', protoName: 'peer_address', kind: 'string' },
    { id: 3, name: 'voter', protoName: 'voter', kind: 'bool' },
    { id: 4, name: 'reachable', protoName: 'reachable', kind: 'bool' },
    { id: 5, name: 'lag', protoName: 'lag', kind: 'int64' },
    { id: 6, name: 'directoryId', protoName: 'directory_id', kind: 'string' },
    { id: 7, name: 'condition', protoName: 'condition', kind: 'string' },
    { id: 8, name: 'reason', protoName: 'reason', kind: 'string' },
    { id: 9, name: 'evidenceAgeMs', protoName: 'evidence_age_ms', kind: 'uint32' },
  ],
  read: readMember,
  write: writeMember,
};

function readMember(from: FieldReader, outer: number): Member {
  let $nodeId: string = '';
  let $peerAddress: string = '';
  let $voter: boolean = false;
  let $reachable: boolean = false;
  let $lag: runtime.Int64 = 0;
  let $directoryId: string = '';
  let $condition: string = '';
  let $reason: string = '';
  let $evidenceAgeMs: number | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $nodeId = from.string();
        break;
      case 2:
        $peerAddress = from.string();
        break;
      case 3:
        $voter = from.bool();
        break;
      case 4:
        $reachable = from.bool();
        break;
      case 5:
        $lag = from.exactInteger();
        break;
      case 6:
        $directoryId = from.string();
        break;
      case 7:
        $condition = from.string();
        break;
      case 8:
        $reason = from.string();
        break;
      case 9:
        $evidenceAgeMs = from.uint32();
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return {
    nodeId: $nodeId,
    peerAddress: $peerAddress,
    voter: $voter,
    reachable: $reachable,
    lag: $lag,
    directoryId: $directoryId,
    condition: $condition,
    reason: $reason,
    evidenceAgeMs: $evidenceAgeMs,
  };
}

function writeMember(to: FieldWriter, message: runtime.Init<Member>): void {
  if (message.nodeId !== undefined && message.nodeId !== '') to.string(1, message.nodeId);
  if (message.peerAddress !== undefined && message.peerAddress !== '') to.string(2, message.peerAddress);
  if (message.voter !== undefined && message.voter !== false) to.bool(3, message.voter);
  if (message.reachable !== undefined && message.reachable !== false) to.bool(4, message.reachable);
  if (message.lag !== undefined && message.lag !== 0) to.int64(5, message.lag, 'lag');
  if (message.directoryId !== undefined && message.directoryId !== '') to.string(6, message.directoryId);
  if (message.condition !== undefined && message.condition !== '') to.string(7, message.condition);
  if (message.reason !== undefined && message.reason !== '') to.string(8, message.reason);
  if (message.evidenceAgeMs !== undefined) to.uint32(9, message.evidenceAgeMs, 'evidenceAgeMs');
}

export interface TransferLeadershipRequest {
  readonly toNodeId: string;
}

export const TransferLeadershipRequest: runtime.MessageType<TransferLeadershipRequest> = {
  name: 'fencepost.v1.TransferLeadershipRequest',
  fields: [{ id: 1, name: 'toNodeId', protoName: 'to_node_id', kind: 'string' }],
  read: readTransferLeadershipRequest,
  write: writeTransferLeadershipRequest,
};

function readTransferLeadershipRequest(from: FieldReader, outer: number): TransferLeadershipRequest {
  let $toNodeId: string = '';
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $toNodeId = from.string();
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { toNodeId: $toNodeId };
}

function writeTransferLeadershipRequest(to: FieldWriter, message: runtime.Init<TransferLeadershipRequest>): void {
  if (message.toNodeId !== undefined && message.toNodeId !== '') to.string(1, message.toNodeId);
}

export interface TransferLeadershipResponse {
  readonly leaderId: string;
}

export const TransferLeadershipResponse: runtime.MessageType<TransferLeadershipResponse> = {
  name: 'fencepost.v1.TransferLeadershipResponse',
  fields: [{ id: 1, name: 'leaderId', protoName: 'leader_id', kind: 'string' }],
  read: readTransferLeadershipResponse,
  write: writeTransferLeadershipResponse,
};

function readTransferLeadershipResponse(from: FieldReader, outer: number): TransferLeadershipResponse {
  let $leaderId: string = '';
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $leaderId = from.string();
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { leaderId: $leaderId };
}

function writeTransferLeadershipResponse(to: FieldWriter, message: runtime.Init<TransferLeadershipResponse>): void {
  if (message.leaderId !== undefined && message.leaderId !== '') to.string(1, message.leaderId);
}

export interface ForceReleaseRequest {
  readonly domain: string;
  readonly token: runtime.Int64;
  readonly note: string;
  readonly coolDown: boolean;
}

export const ForceReleaseRequest: runtime.MessageType<ForceReleaseRequest> = {
  name: 'fencepost.v1.ForceReleaseRequest',
  fields: [
    { id: 1, name: 'domain', protoName: 'domain', kind: 'string' },
    { id: 2, name: 'token', protoName: 'token', kind: 'int64' },
    { id: 3, name: 'note', protoName: 'note', kind: 'string' },
    { id: 4, name: 'coolDown', protoName: 'cool_down', kind: 'bool' },
  ],
  read: readForceReleaseRequest,
  write: writeForceReleaseRequest,
};

function readForceReleaseRequest(from: FieldReader, outer: number): ForceReleaseRequest {
  let $domain: string = '';
  let $token: runtime.Int64 = 0;
  let $note: string = '';
  let $coolDown: boolean = false;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $domain = from.string();
        break;
      case 2:
        $token = from.exactInteger();
        break;
      case 3:
        $note = from.string();
        break;
      case 4:
        $coolDown = from.bool();
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { domain: $domain, token: $token, note: $note, coolDown: $coolDown };
}

function writeForceReleaseRequest(to: FieldWriter, message: runtime.Init<ForceReleaseRequest>): void {
  if (message.domain !== undefined && message.domain !== '') to.string(1, message.domain);
  if (message.token !== undefined && message.token !== 0) to.int64(2, message.token, 'token');
  if (message.note !== undefined && message.note !== '') to.string(3, message.note);
  if (message.coolDown !== undefined && message.coolDown !== false) to.bool(4, message.coolDown);
}

export interface ForceReleaseResponse {
  readonly released: boolean;
  readonly currentToken: runtime.Int64;
}

export const ForceReleaseResponse: runtime.MessageType<ForceReleaseResponse> = {
  name: 'fencepost.v1.ForceReleaseResponse',
  fields: [
    { id: 1, name: 'released', protoName: 'released', kind: 'bool' },
    { id: 2, name: 'currentToken', protoName: 'current_token', kind: 'int64' },
  ],
  read: readForceReleaseResponse,
  write: writeForceReleaseResponse,
};

function readForceReleaseResponse(from: FieldReader, outer: number): ForceReleaseResponse {
  let $released: boolean = false;
  let $currentToken: runtime.Int64 = 0;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $released = from.bool();
        break;
      case 2:
        $currentToken = from.exactInteger();
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { released: $released, currentToken: $currentToken };
}

function writeForceReleaseResponse(to: FieldWriter, message: runtime.Init<ForceReleaseResponse>): void {
  if (message.released !== undefined && message.released !== false) to.bool(1, message.released);
  if (message.currentToken !== undefined && message.currentToken !== 0)
    to.int64(2, message.currentToken, 'currentToken');
}

export interface ChangeLimitsRequest {
  readonly queueLimit: number | undefined;
  readonly leasesPerPrincipal: number | undefined;
  readonly waitersPerPrincipal: number | undefined;
  readonly prefixQuotas: PrefixQuotas | undefined;
  readonly setQuota: PrefixQuota | undefined;
  readonly removeQuota: string | undefined;
}

export const ChangeLimitsRequest: runtime.MessageType<ChangeLimitsRequest> = {
  name: 'fencepost.v1.ChangeLimitsRequest',
  fields: [
    { id: 1, name: 'queueLimit', protoName: 'queue_limit', kind: 'uint32' },
    { id: 2, name: 'leasesPerPrincipal', protoName: 'leases_per_principal', kind: 'uint32' },
    { id: 3, name: 'waitersPerPrincipal', protoName: 'waiters_per_principal', kind: 'uint32' },
    { id: 4, name: 'prefixQuotas', protoName: 'prefix_quotas', kind: 'message', type: () => PrefixQuotas },
    { id: 5, name: 'setQuota', protoName: 'set_quota', kind: 'message', type: () => PrefixQuota },
    { id: 6, name: 'removeQuota', protoName: 'remove_quota', kind: 'string' },
  ],
  read: readChangeLimitsRequest,
  write: writeChangeLimitsRequest,
};

function readChangeLimitsRequest(from: FieldReader, outer: number): ChangeLimitsRequest {
  let $queueLimit: number | undefined;
  let $leasesPerPrincipal: number | undefined;
  let $waitersPerPrincipal: number | undefined;
  let $prefixQuotas: PrefixQuotas | undefined;
  let $setQuota: PrefixQuota | undefined;
  let $removeQuota: string | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $queueLimit = from.uint32();
        break;
      case 2:
        $leasesPerPrincipal = from.uint32();
        break;
      case 3:
        $waitersPerPrincipal = from.uint32();
        break;
      case 4:
        $prefixQuotas = readPrefixQuotas(from, from.enter());
        break;
      case 5:
        $setQuota = readPrefixQuota(from, from.enter());
        break;
      case 6:
        $removeQuota = from.string();
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return {
    queueLimit: $queueLimit,
    leasesPerPrincipal: $leasesPerPrincipal,
    waitersPerPrincipal: $waitersPerPrincipal,
    prefixQuotas: $prefixQuotas,
    setQuota: $setQuota,
    removeQuota: $removeQuota,
  };
}

function writeChangeLimitsRequest(to: FieldWriter, message: runtime.Init<ChangeLimitsRequest>): void {
  if (message.queueLimit !== undefined) to.uint32(1, message.queueLimit, 'queueLimit');
  if (message.leasesPerPrincipal !== undefined) to.uint32(2, message.leasesPerPrincipal, 'leasesPerPrincipal');
  if (message.waitersPerPrincipal !== undefined) to.uint32(3, message.waitersPerPrincipal, 'waitersPerPrincipal');
  if (message.prefixQuotas !== undefined) {
    const begun = to.begin(4);
    writePrefixQuotas(to, message.prefixQuotas);
    to.end(begun);
  }
  if (message.setQuota !== undefined) {
    const begun = to.begin(5);
    writePrefixQuota(to, message.setQuota);
    to.end(begun);
  }
  if (message.removeQuota !== undefined) to.string(6, message.removeQuota);
}

export interface PrefixQuotas {
  readonly quotas: readonly PrefixQuota[];
}

export const PrefixQuotas: runtime.MessageType<PrefixQuotas> = {
  name: 'fencepost.v1.PrefixQuotas',
  fields: [{ id: 1, name: 'quotas', protoName: 'quotas', kind: 'message', type: () => PrefixQuota, many: 'list' }],
  read: readPrefixQuotas,
  write: writePrefixQuotas,
};

function readPrefixQuotas(from: FieldReader, outer: number): PrefixQuotas {
  let $quotas: PrefixQuota[] | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        ($quotas ??= []).push(readPrefixQuota(from, from.enter()));
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { quotas: $quotas ?? runtime.EMPTY };
}

function writePrefixQuotas(to: FieldWriter, message: runtime.Init<PrefixQuotas>): void {
  for (const value of message.quotas ?? runtime.EMPTY) {
    const begun = to.begin(1);
    writePrefixQuota(to, value);
    to.end(begun);
  }
}

export interface PrefixQuota {
  readonly prefix: string;
  readonly leases: number;
  readonly waiters: number;
}

export const PrefixQuota: runtime.MessageType<PrefixQuota> = {
  name: 'fencepost.v1.PrefixQuota',
  fields: [
    { id: 1, name: 'prefix', protoName: 'prefix', kind: 'string' },
    { id: 2, name: 'leases', protoName: 'leases', kind: 'uint32' },
    { id: 3, name: 'waiters', protoName: 'waiters', kind: 'uint32' },
  ],
  read: readPrefixQuota,
  write: writePrefixQuota,
};

function readPrefixQuota(from: FieldReader, outer: number): PrefixQuota {
  let $prefix: string = '';
  let $leases: number = 0;
  let $waiters: number = 0;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $prefix = from.string();
        break;
      case 2:
        $leases = from.uint32();
        break;
      case 3:
        $waiters = from.uint32();
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { prefix: $prefix, leases: $leases, waiters: $waiters };
}

function writePrefixQuota(to: FieldWriter, message: runtime.Init<PrefixQuota>): void {
  if (message.prefix !== undefined && message.prefix !== '') to.string(1, message.prefix);
  if (message.leases !== undefined && message.leases !== 0) to.uint32(2, message.leases, 'leases');
  if (message.waiters !== undefined && message.waiters !== 0) to.uint32(3, message.waiters, 'waiters');
}

export interface Limits {
  readonly queueLimit: number;
  readonly leasesPerPrincipal: number;
  readonly waitersPerPrincipal: number;
  readonly prefixQuotas: readonly PrefixQuota[];
}

export const Limits: runtime.MessageType<Limits> = {
  name: 'fencepost.v1.Limits',
  fields: [
    { id: 1, name: 'queueLimit', protoName: 'queue_limit', kind: 'uint32' },
    { id: 2, name: 'leasesPerPrincipal', protoName: 'leases_per_principal', kind: 'uint32' },
    { id: 3, name: 'waitersPerPrincipal', protoName: 'waiters_per_principal', kind: 'uint32' },
    { id: 4, name: 'prefixQuotas', protoName: 'prefix_quotas', kind: 'message', type: () => PrefixQuota, many: 'list' },
  ],
  read: readLimits,
  write: writeLimits,
};

function readLimits(from: FieldReader, outer: number): Limits {
  let $queueLimit: number = 0;
  let $leasesPerPrincipal: number = 0;
  let $waitersPerPrincipal: number = 0;
  let $prefixQuotas: PrefixQuota[] | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $queueLimit = from.uint32();
        break;
      case 2:
        $leasesPerPrincipal = from.uint32();
        break;
      case 3:
        $waitersPerPrincipal = from.uint32();
        break;
      case 4:
        ($prefixQuotas ??= []).push(readPrefixQuota(from, from.enter()));
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return {
    queueLimit: $queueLimit,
    leasesPerPrincipal: $leasesPerPrincipal,
    waitersPerPrincipal: $waitersPerPrincipal,
    prefixQuotas: $prefixQuotas ?? runtime.EMPTY,
  };
}

function writeLimits(to: FieldWriter, message: runtime.Init<Limits>): void {
  if (message.queueLimit !== undefined && message.queueLimit !== 0) to.uint32(1, message.queueLimit, 'queueLimit');
  if (message.leasesPerPrincipal !== undefined && message.leasesPerPrincipal !== 0)
    to.uint32(2, message.leasesPerPrincipal, 'leasesPerPrincipal');
  if (message.waitersPerPrincipal !== undefined && message.waitersPerPrincipal !== 0)
    to.uint32(3, message.waitersPerPrincipal, 'waitersPerPrincipal');
  for (const value of message.prefixQuotas ?? runtime.EMPTY) {
    const begun = to.begin(4);
    writePrefixQuota(to, value);
    to.end(begun);
  }
}

export interface ChangeLimitsResponse {
  readonly before: Limits | undefined;
  readonly after: Limits | undefined;
}

export const ChangeLimitsResponse: runtime.MessageType<ChangeLimitsResponse> = {
  name: 'fencepost.v1.ChangeLimitsResponse',
  fields: [
    { id: 1, name: 'before', protoName: 'before', kind: 'message', type: () => Limits },
    { id: 2, name: 'after', protoName: 'after', kind: 'message', type: () => Limits },
  ],
  read: readChangeLimitsResponse,
  write: writeChangeLimitsResponse,
};

function readChangeLimitsResponse(from: FieldReader, outer: number): ChangeLimitsResponse {
  let $before: Limits | undefined;
  let $after: Limits | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $before = readLimits(from, from.enter());
        break;
      case 2:
        $after = readLimits(from, from.enter());
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { before: $before, after: $after };
}

function writeChangeLimitsResponse(to: FieldWriter, message: runtime.Init<ChangeLimitsResponse>): void {
  if (message.before !== undefined) {
    const begun = to.begin(1);
    writeLimits(to, message.before);
    to.end(begun);
  }
  if (message.after !== undefined) {
    const begun = to.begin(2);
    writeLimits(to, message.after);
    to.end(begun);
  }
}

export interface ChangeSemaphoreRequest {
  readonly name: string;
  readonly action: SemaphoreAction | number;
  readonly slots: number;
}

export const ChangeSemaphoreRequest: runtime.MessageType<ChangeSemaphoreRequest> = {
  name: 'fencepost.v1.ChangeSemaphoreRequest',
  fields: [
    { id: 1, name: 'name', protoName: 'name', kind: 'string' },
    { id: 2, name: 'action', protoName: 'action', kind: 'enum', type: SemaphoreAction },
    { id: 3, name: 'slots', protoName: 'slots', kind: 'uint32' },
  ],
  read: readChangeSemaphoreRequest,
  write: writeChangeSemaphoreRequest,
};

function readChangeSemaphoreRequest(from: FieldReader, outer: number): ChangeSemaphoreRequest {
  let $name: string = '';
  let $action: SemaphoreAction | number = 'unspecified';
  let $slots: number = 0;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $name = from.string();
        break;
      case 2:
        $action = from.label(SemaphoreAction.labels);
        break;
      case 3:
        $slots = from.uint32();
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { name: $name, action: $action, slots: $slots };
}

function writeChangeSemaphoreRequest(to: FieldWriter, message: runtime.Init<ChangeSemaphoreRequest>): void {
  if (message.name !== undefined && message.name !== '') to.string(1, message.name);
  if (message.action !== undefined && message.action !== 'unspecified')
    to.label(2, message.action, SemaphoreAction.labels);
  if (message.slots !== undefined && message.slots !== 0) to.uint32(3, message.slots, 'slots');
}

export interface ChangeSemaphoreResponse {
  readonly outcome: SemaphoreOutcome | number;
  readonly before: Semaphore | undefined;
}

export const ChangeSemaphoreResponse: runtime.MessageType<ChangeSemaphoreResponse> = {
  name: 'fencepost.v1.ChangeSemaphoreResponse',
  fields: [
    { id: 1, name: 'outcome', protoName: 'outcome', kind: 'enum', type: SemaphoreOutcome },
    { id: 2, name: 'before', protoName: 'before', kind: 'message', type: () => Semaphore },
  ],
  read: readChangeSemaphoreResponse,
  write: writeChangeSemaphoreResponse,
};

function readChangeSemaphoreResponse(from: FieldReader, outer: number): ChangeSemaphoreResponse {
  let $outcome: SemaphoreOutcome | number = 'unspecified';
  let $before: Semaphore | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $outcome = from.label(SemaphoreOutcome.labels);
        break;
      case 2:
        $before = readSemaphore(from, from.enter());
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { outcome: $outcome, before: $before };
}

function writeChangeSemaphoreResponse(to: FieldWriter, message: runtime.Init<ChangeSemaphoreResponse>): void {
  if (message.outcome !== undefined && message.outcome !== 'unspecified')
    to.label(1, message.outcome, SemaphoreOutcome.labels);
  if (message.before !== undefined) {
    const begun = to.begin(2);
    writeSemaphore(to, message.before);
    to.end(begun);
  }
}

export interface Semaphore {
  readonly name: string;
  readonly slots: number;
  readonly minSlots: number;
  readonly taken: number;
  readonly queueLength: number;
}

export const Semaphore: runtime.MessageType<Semaphore> = {
  name: 'fencepost.v1.Semaphore',
  fields: [
    { id: 1, name: 'name', protoName: 'name', kind: 'string' },
    { id: 2, name: 'slots', protoName: 'slots', kind: 'uint32' },
    { id: 3, name: 'minSlots', protoName: 'min_slots', kind: 'uint32' },
    { id: 4, name: 'taken', protoName: 'taken', kind: 'uint32' },
    { id: 5, name: 'queueLength', protoName: 'queue_length', kind: 'uint32' },
  ],
  read: readSemaphore,
  write: writeSemaphore,
};

function readSemaphore(from: FieldReader, outer: number): Semaphore {
  let $name: string = '';
  let $slots: number = 0;
  let $minSlots: number = 0;
  let $taken: number = 0;
  let $queueLength: number = 0;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $name = from.string();
        break;
      case 2:
        $slots = from.uint32();
        break;
      case 3:
        $minSlots = from.uint32();
        break;
      case 4:
        $taken = from.uint32();
        break;
      case 5:
        $queueLength = from.uint32();
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { name: $name, slots: $slots, minSlots: $minSlots, taken: $taken, queueLength: $queueLength };
}

function writeSemaphore(to: FieldWriter, message: runtime.Init<Semaphore>): void {
  if (message.name !== undefined && message.name !== '') to.string(1, message.name);
  if (message.slots !== undefined && message.slots !== 0) to.uint32(2, message.slots, 'slots');
  if (message.minSlots !== undefined && message.minSlots !== 0) to.uint32(3, message.minSlots, 'minSlots');
  if (message.taken !== undefined && message.taken !== 0) to.uint32(4, message.taken, 'taken');
  if (message.queueLength !== undefined && message.queueLength !== 0) to.uint32(5, message.queueLength, 'queueLength');
}

export interface ListSemaphoresRequest {
  readonly prefix: string;
  readonly pageToken: string;
}

export const ListSemaphoresRequest: runtime.MessageType<ListSemaphoresRequest> = {
  name: 'fencepost.v1.ListSemaphoresRequest',
  fields: [
    { id: 1, name: 'prefix', protoName: 'prefix', kind: 'string' },
    { id: 2, name: 'pageToken', protoName: 'page_token', kind: 'string' },
  ],
  read: readListSemaphoresRequest,
  write: writeListSemaphoresRequest,
};

function readListSemaphoresRequest(from: FieldReader, outer: number): ListSemaphoresRequest {
  let $prefix: string = '';
  let $pageToken: string = '';
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $prefix = from.string();
        break;
      case 2:
        $pageToken = from.string();
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { prefix: $prefix, pageToken: $pageToken };
}

function writeListSemaphoresRequest(to: FieldWriter, message: runtime.Init<ListSemaphoresRequest>): void {
  if (message.prefix !== undefined && message.prefix !== '') to.string(1, message.prefix);
  if (message.pageToken !== undefined && message.pageToken !== '') to.string(2, message.pageToken);
}

export interface ListSemaphoresResponse {
  readonly semaphores: readonly Semaphore[];
  readonly nextPageToken: string;
}

export const ListSemaphoresResponse: runtime.MessageType<ListSemaphoresResponse> = {
  name: 'fencepost.v1.ListSemaphoresResponse',
  fields: [
    { id: 1, name: 'semaphores', protoName: 'semaphores', kind: 'message', type: () => Semaphore, many: 'list' },
    { id: 2, name: 'nextPageToken', protoName: 'next_page_token', kind: 'string' },
  ],
  read: readListSemaphoresResponse,
  write: writeListSemaphoresResponse,
};

function readListSemaphoresResponse(from: FieldReader, outer: number): ListSemaphoresResponse {
  let $semaphores: Semaphore[] | undefined;
  let $nextPageToken: string = '';
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        ($semaphores ??= []).push(readSemaphore(from, from.enter()));
        break;
      case 2:
        $nextPageToken = from.string();
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { semaphores: $semaphores ?? runtime.EMPTY, nextPageToken: $nextPageToken };
}

function writeListSemaphoresResponse(to: FieldWriter, message: runtime.Init<ListSemaphoresResponse>): void {
  for (const value of message.semaphores ?? runtime.EMPTY) {
    const begun = to.begin(1);
    writeSemaphore(to, value);
    to.end(begun);
  }
  if (message.nextPageToken !== undefined && message.nextPageToken !== '') to.string(2, message.nextPageToken);
}

export interface ChangeScheduleRequest {
  readonly domain: string;
  readonly action: ScheduleAction | number;
  readonly note: string;
  readonly dueAtUnixMs: runtime.Int64;
}

export const ChangeScheduleRequest: runtime.MessageType<ChangeScheduleRequest> = {
  name: 'fencepost.v1.ChangeScheduleRequest',
  fields: [
    { id: 1, name: 'domain', protoName: 'domain', kind: 'string' },
    { id: 2, name: 'action', protoName: 'action', kind: 'enum', type: ScheduleAction },
    { id: 3, name: 'note', protoName: 'note', kind: 'string' },
    { id: 4, name: 'dueAtUnixMs', protoName: 'due_at_unix_ms', kind: 'int64' },
  ],
  read: readChangeScheduleRequest,
  write: writeChangeScheduleRequest,
};

function readChangeScheduleRequest(from: FieldReader, outer: number): ChangeScheduleRequest {
  let $domain: string = '';
  let $action: ScheduleAction | number = 'unspecified';
  let $note: string = '';
  let $dueAtUnixMs: runtime.Int64 = 0;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $domain = from.string();
        break;
      case 2:
        $action = from.label(ScheduleAction.labels);
        break;
      case 3:
        $note = from.string();
        break;
      case 4:
        $dueAtUnixMs = from.exactInteger();
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { domain: $domain, action: $action, note: $note, dueAtUnixMs: $dueAtUnixMs };
}

function writeChangeScheduleRequest(to: FieldWriter, message: runtime.Init<ChangeScheduleRequest>): void {
  if (message.domain !== undefined && message.domain !== '') to.string(1, message.domain);
  if (message.action !== undefined && message.action !== 'unspecified')
    to.label(2, message.action, ScheduleAction.labels);
  if (message.note !== undefined && message.note !== '') to.string(3, message.note);
  if (message.dueAtUnixMs !== undefined && message.dueAtUnixMs !== 0) to.int64(4, message.dueAtUnixMs, 'dueAtUnixMs');
}

export interface ChangeScheduleResponse {
  readonly outcome: ScheduleOutcome | number;
  readonly dueAtUnixMs: runtime.Int64;
}

export const ChangeScheduleResponse: runtime.MessageType<ChangeScheduleResponse> = {
  name: 'fencepost.v1.ChangeScheduleResponse',
  fields: [
    { id: 1, name: 'outcome', protoName: 'outcome', kind: 'enum', type: ScheduleOutcome },
    { id: 2, name: 'dueAtUnixMs', protoName: 'due_at_unix_ms', kind: 'int64' },
  ],
  read: readChangeScheduleResponse,
  write: writeChangeScheduleResponse,
};

function readChangeScheduleResponse(from: FieldReader, outer: number): ChangeScheduleResponse {
  let $outcome: ScheduleOutcome | number = 'unspecified';
  let $dueAtUnixMs: runtime.Int64 = 0;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $outcome = from.label(ScheduleOutcome.labels);
        break;
      case 2:
        $dueAtUnixMs = from.exactInteger();
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { outcome: $outcome, dueAtUnixMs: $dueAtUnixMs };
}

function writeChangeScheduleResponse(to: FieldWriter, message: runtime.Init<ChangeScheduleResponse>): void {
  if (message.outcome !== undefined && message.outcome !== 'unspecified')
    to.label(1, message.outcome, ScheduleOutcome.labels);
  if (message.dueAtUnixMs !== undefined && message.dueAtUnixMs !== 0) to.int64(2, message.dueAtUnixMs, 'dueAtUnixMs');
}

export interface ChangeMembersRequest {
  readonly add: AddMember | undefined;
  readonly promote: PromoteMember | undefined;
  readonly remove: RemoveMember | undefined;
  readonly replace: ReplaceMember | undefined;
  readonly setAddress: SetMemberAddress | undefined;
  readonly force: boolean;
}

export const ChangeMembersRequest: runtime.MessageType<ChangeMembersRequest> = {
  name: 'fencepost.v1.ChangeMembersRequest',
  fields: [
    { id: 1, name: 'add', protoName: 'add', kind: 'message', type: () => AddMember, oneof: 'change' },
    { id: 2, name: 'promote', protoName: 'promote', kind: 'message', type: () => PromoteMember, oneof: 'change' },
    { id: 3, name: 'remove', protoName: 'remove', kind: 'message', type: () => RemoveMember, oneof: 'change' },
    { id: 4, name: 'replace', protoName: 'replace', kind: 'message', type: () => ReplaceMember, oneof: 'change' },
    {
      id: 5,
      name: 'setAddress',
      protoName: 'set_address',
      kind: 'message',
      type: () => SetMemberAddress,
      oneof: 'change',
    },
    { id: 6, name: 'force', protoName: 'force', kind: 'bool' },
  ],
  read: readChangeMembersRequest,
  write: writeChangeMembersRequest,
};

function readChangeMembersRequest(from: FieldReader, outer: number): ChangeMembersRequest {
  let $add: AddMember | undefined;
  let $promote: PromoteMember | undefined;
  let $remove: RemoveMember | undefined;
  let $replace: ReplaceMember | undefined;
  let $setAddress: SetMemberAddress | undefined;
  let $force: boolean = false;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $add = readAddMember(from, from.enter());
        break;
      case 2:
        $promote = readPromoteMember(from, from.enter());
        break;
      case 3:
        $remove = readRemoveMember(from, from.enter());
        break;
      case 4:
        $replace = readReplaceMember(from, from.enter());
        break;
      case 5:
        $setAddress = readSetMemberAddress(from, from.enter());
        break;
      case 6:
        $force = from.bool();
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { add: $add, promote: $promote, remove: $remove, replace: $replace, setAddress: $setAddress, force: $force };
}

function writeChangeMembersRequest(to: FieldWriter, message: runtime.Init<ChangeMembersRequest>): void {
  if (message.add !== undefined) {
    const begun = to.begin(1);
    writeAddMember(to, message.add);
    to.end(begun);
  }
  if (message.promote !== undefined) {
    const begun = to.begin(2);
    writePromoteMember(to, message.promote);
    to.end(begun);
  }
  if (message.remove !== undefined) {
    const begun = to.begin(3);
    writeRemoveMember(to, message.remove);
    to.end(begun);
  }
  if (message.replace !== undefined) {
    const begun = to.begin(4);
    writeReplaceMember(to, message.replace);
    to.end(begun);
  }
  if (message.setAddress !== undefined) {
    const begun = to.begin(5);
    writeSetMemberAddress(to, message.setAddress);
    to.end(begun);
  }
  if (message.force !== undefined && message.force !== false) to.bool(6, message.force);
}

export interface AddMember {
  readonly nodeId: string;
  readonly peerAddress: string;
}

export const AddMember: runtime.MessageType<AddMember> = {
  name: 'fencepost.v1.AddMember',
  fields: [
    { id: 1, name: 'nodeId', protoName: 'node_id', kind: 'string' },
    { id: 2, name: 'peerAddress', protoName: 'peer_address', kind: 'string' },
  ],
  read: readAddMember,
  write: writeAddMember,
};

function readAddMember(from: FieldReader, outer: number): AddMember {
  let $nodeId: string = '';
  let $peerAddress: string = '';
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $nodeId = from.string();
        break;
      case 2:
        $peerAddress = from.string();
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { nodeId: $nodeId, peerAddress: $peerAddress };
}

function writeAddMember(to: FieldWriter, message: runtime.Init<AddMember>): void {
  if (message.nodeId !== undefined && message.nodeId !== '') to.string(1, message.nodeId);
  if (message.peerAddress !== undefined && message.peerAddress !== '') to.string(2, message.peerAddress);
}

export interface PromoteMember {
  readonly nodeId: string;
}

export const PromoteMember: runtime.MessageType<PromoteMember> = {
  name: 'fencepost.v1.PromoteMember',
  fields: [{ id: 1, name: 'nodeId', protoName: 'node_id', kind: 'string' }],
  read: readPromoteMember,
  write: writePromoteMember,
};

function readPromoteMember(from: FieldReader, outer: number): PromoteMember {
  let $nodeId: string = '';
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $nodeId = from.string();
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { nodeId: $nodeId };
}

function writePromoteMember(to: FieldWriter, message: runtime.Init<PromoteMember>): void {
  if (message.nodeId !== undefined && message.nodeId !== '') to.string(1, message.nodeId);
}

export interface RemoveMember {
  readonly nodeId: string;
}

export const RemoveMember: runtime.MessageType<RemoveMember> = {
  name: 'fencepost.v1.RemoveMember',
  fields: [{ id: 1, name: 'nodeId', protoName: 'node_id', kind: 'string' }],
  read: readRemoveMember,
  write: writeRemoveMember,
};

function readRemoveMember(from: FieldReader, outer: number): RemoveMember {
  let $nodeId: string = '';
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $nodeId = from.string();
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { nodeId: $nodeId };
}

function writeRemoveMember(to: FieldWriter, message: runtime.Init<RemoveMember>): void {
  if (message.nodeId !== undefined && message.nodeId !== '') to.string(1, message.nodeId);
}

export interface ReplaceMember {
  readonly nodeId: string;
  readonly peerAddress: string;
}

export const ReplaceMember: runtime.MessageType<ReplaceMember> = {
  name: 'fencepost.v1.ReplaceMember',
  fields: [
    { id: 1, name: 'nodeId', protoName: 'node_id', kind: 'string' },
    { id: 2, name: 'peerAddress', protoName: 'peer_address', kind: 'string' },
  ],
  read: readReplaceMember,
  write: writeReplaceMember,
};

function readReplaceMember(from: FieldReader, outer: number): ReplaceMember {
  let $nodeId: string = '';
  let $peerAddress: string = '';
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $nodeId = from.string();
        break;
      case 2:
        $peerAddress = from.string();
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { nodeId: $nodeId, peerAddress: $peerAddress };
}

function writeReplaceMember(to: FieldWriter, message: runtime.Init<ReplaceMember>): void {
  if (message.nodeId !== undefined && message.nodeId !== '') to.string(1, message.nodeId);
  if (message.peerAddress !== undefined && message.peerAddress !== '') to.string(2, message.peerAddress);
}

export interface SetMemberAddress {
  readonly nodeId: string;
  readonly peerAddress: string;
}

export const SetMemberAddress: runtime.MessageType<SetMemberAddress> = {
  name: 'fencepost.v1.SetMemberAddress',
  fields: [
    { id: 1, name: 'nodeId', protoName: 'node_id', kind: 'string' },
    { id: 2, name: 'peerAddress', protoName: 'peer_address', kind: 'string' },
  ],
  read: readSetMemberAddress,
  write: writeSetMemberAddress,
};

function readSetMemberAddress(from: FieldReader, outer: number): SetMemberAddress {
  let $nodeId: string = '';
  let $peerAddress: string = '';
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $nodeId = from.string();
        break;
      case 2:
        $peerAddress = from.string();
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { nodeId: $nodeId, peerAddress: $peerAddress };
}

function writeSetMemberAddress(to: FieldWriter, message: runtime.Init<SetMemberAddress>): void {
  if (message.nodeId !== undefined && message.nodeId !== '') to.string(1, message.nodeId);
  if (message.peerAddress !== undefined && message.peerAddress !== '') to.string(2, message.peerAddress);
}

export interface ChangeMembersResponse {
  readonly done: boolean;
  readonly progress: string;
  readonly members: readonly Member[];
}

export const ChangeMembersResponse: runtime.MessageType<ChangeMembersResponse> = {
  name: 'fencepost.v1.ChangeMembersResponse',
  fields: [
    { id: 1, name: 'done', protoName: 'done', kind: 'bool' },
    { id: 2, name: 'progress', protoName: 'progress', kind: 'string' },
    { id: 3, name: 'members', protoName: 'members', kind: 'message', type: () => Member, many: 'list' },
  ],
  read: readChangeMembersResponse,
  write: writeChangeMembersResponse,
};

function readChangeMembersResponse(from: FieldReader, outer: number): ChangeMembersResponse {
  let $done: boolean = false;
  let $progress: string = '';
  let $members: Member[] | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $done = from.bool();
        break;
      case 2:
        $progress = from.string();
        break;
      case 3:
        ($members ??= []).push(readMember(from, from.enter()));
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { done: $done, progress: $progress, members: $members ?? runtime.EMPTY };
}

function writeChangeMembersResponse(to: FieldWriter, message: runtime.Init<ChangeMembersResponse>): void {
  if (message.done !== undefined && message.done !== false) to.bool(1, message.done);
  if (message.progress !== undefined && message.progress !== '') to.string(2, message.progress);
  for (const value of message.members ?? runtime.EMPTY) {
    const begun = to.begin(3);
    writeMember(to, value);
    to.end(begun);
  }
}

export interface GetStateHashRequest {}

export const GetStateHashRequest: runtime.MessageType<GetStateHashRequest> = {
  name: 'fencepost.v1.GetStateHashRequest',
  fields: [],
  read: readGetStateHashRequest,
  write: writeGetStateHashRequest,
};

function readGetStateHashRequest(from: FieldReader, outer: number): GetStateHashRequest {
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return {};
}

function writeGetStateHashRequest(_to: FieldWriter, _message: runtime.Init<GetStateHashRequest>): void {}

export interface GetStateHashResponse {
  readonly nodeId: string;
  readonly revision: runtime.Int64;
  readonly hash: Uint8Array;
}

export const GetStateHashResponse: runtime.MessageType<GetStateHashResponse> = {
  name: 'fencepost.v1.GetStateHashResponse',
  fields: [
    { id: 1, name: 'nodeId', protoName: 'node_id', kind: 'string' },
    { id: 2, name: 'revision', protoName: 'revision', kind: 'int64' },
    { id: 3, name: 'hash', protoName: 'hash', kind: 'bytes' },
  ],
  read: readGetStateHashResponse,
  write: writeGetStateHashResponse,
};

function readGetStateHashResponse(from: FieldReader, outer: number): GetStateHashResponse {
  let $nodeId: string = '';
  let $revision: runtime.Int64 = 0;
  let $hash: Uint8Array = runtime.NO_BYTES;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $nodeId = from.string();
        break;
      case 2:
        $revision = from.exactInteger();
        break;
      case 3:
        $hash = from.bytes();
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { nodeId: $nodeId, revision: $revision, hash: $hash };
}

function writeGetStateHashResponse(to: FieldWriter, message: runtime.Init<GetStateHashResponse>): void {
  if (message.nodeId !== undefined && message.nodeId !== '') to.string(1, message.nodeId);
  if (message.revision !== undefined && message.revision !== 0) to.int64(2, message.revision, 'revision');
  if (message.hash !== undefined && message.hash.length > 0) to.bytes(3, message.hash);
}

export interface GetHistoryRequest {
  readonly domain: string;
  readonly prefix: string;
  readonly sinceUnixMs: runtime.Int64;
  readonly untilUnixMs: runtime.Int64;
  readonly token: runtime.Int64;
  readonly pageSize: number;
  readonly pageToken: string;
}

export const GetHistoryRequest: runtime.MessageType<GetHistoryRequest> = {
  name: 'fencepost.v1.GetHistoryRequest',
  fields: [
    { id: 1, name: 'domain', protoName: 'domain', kind: 'string' },
    { id: 2, name: 'prefix', protoName: 'prefix', kind: 'string' },
    { id: 3, name: 'sinceUnixMs', protoName: 'since_unix_ms', kind: 'int64' },
    { id: 4, name: 'untilUnixMs', protoName: 'until_unix_ms', kind: 'int64' },
    { id: 5, name: 'token', protoName: 'token', kind: 'int64' },
    { id: 6, name: 'pageSize', protoName: 'page_size', kind: 'uint32' },
    { id: 7, name: 'pageToken', protoName: 'page_token', kind: 'string' },
  ],
  read: readGetHistoryRequest,
  write: writeGetHistoryRequest,
};

function readGetHistoryRequest(from: FieldReader, outer: number): GetHistoryRequest {
  let $domain: string = '';
  let $prefix: string = '';
  let $sinceUnixMs: runtime.Int64 = 0;
  let $untilUnixMs: runtime.Int64 = 0;
  let $token: runtime.Int64 = 0;
  let $pageSize: number = 0;
  let $pageToken: string = '';
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $domain = from.string();
        break;
      case 2:
        $prefix = from.string();
        break;
      case 3:
        $sinceUnixMs = from.exactInteger();
        break;
      case 4:
        $untilUnixMs = from.exactInteger();
        break;
      case 5:
        $token = from.exactInteger();
        break;
      case 6:
        $pageSize = from.uint32();
        break;
      case 7:
        $pageToken = from.string();
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return {
    domain: $domain,
    prefix: $prefix,
    sinceUnixMs: $sinceUnixMs,
    untilUnixMs: $untilUnixMs,
    token: $token,
    pageSize: $pageSize,
    pageToken: $pageToken,
  };
}

function writeGetHistoryRequest(to: FieldWriter, message: runtime.Init<GetHistoryRequest>): void {
  if (message.domain !== undefined && message.domain !== '') to.string(1, message.domain);
  if (message.prefix !== undefined && message.prefix !== '') to.string(2, message.prefix);
  if (message.sinceUnixMs !== undefined && message.sinceUnixMs !== 0) to.int64(3, message.sinceUnixMs, 'sinceUnixMs');
  if (message.untilUnixMs !== undefined && message.untilUnixMs !== 0) to.int64(4, message.untilUnixMs, 'untilUnixMs');
  if (message.token !== undefined && message.token !== 0) to.int64(5, message.token, 'token');
  if (message.pageSize !== undefined && message.pageSize !== 0) to.uint32(6, message.pageSize, 'pageSize');
  if (message.pageToken !== undefined && message.pageToken !== '') to.string(7, message.pageToken);
}

export interface GetHistoryResponse {
  readonly tenures: readonly Tenure[];
  readonly gaps: readonly HistoryGap[];
  readonly nextPageToken: string;
}

export const GetHistoryResponse: runtime.MessageType<GetHistoryResponse> = {
  name: 'fencepost.v1.GetHistoryResponse',
  fields: [
    { id: 1, name: 'tenures', protoName: 'tenures', kind: 'message', type: () => Tenure, many: 'list' },
    { id: 2, name: 'gaps', protoName: 'gaps', kind: 'message', type: () => HistoryGap, many: 'list' },
    { id: 3, name: 'nextPageToken', protoName: 'next_page_token', kind: 'string' },
  ],
  read: readGetHistoryResponse,
  write: writeGetHistoryResponse,
};

function readGetHistoryResponse(from: FieldReader, outer: number): GetHistoryResponse {
  let $tenures: Tenure[] | undefined;
  let $gaps: HistoryGap[] | undefined;
  let $nextPageToken: string = '';
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        ($tenures ??= []).push(readTenure(from, from.enter()));
        break;
      case 2:
        ($gaps ??= []).push(readHistoryGap(from, from.enter()));
        break;
      case 3:
        $nextPageToken = from.string();
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { tenures: $tenures ?? runtime.EMPTY, gaps: $gaps ?? runtime.EMPTY, nextPageToken: $nextPageToken };
}

function writeGetHistoryResponse(to: FieldWriter, message: runtime.Init<GetHistoryResponse>): void {
  for (const value of message.tenures ?? runtime.EMPTY) {
    const begun = to.begin(1);
    writeTenure(to, value);
    to.end(begun);
  }
  for (const value of message.gaps ?? runtime.EMPTY) {
    const begun = to.begin(2);
    writeHistoryGap(to, value);
    to.end(begun);
  }
  if (message.nextPageToken !== undefined && message.nextPageToken !== '') to.string(3, message.nextPageToken);
}

export interface Tenure {
  readonly domain: string;
  readonly token: runtime.Int64;
  readonly sharedToken: runtime.Int64;
  readonly holder: string;
  readonly principal: string;
  readonly grantedAtUnixMs: runtime.Int64;
  readonly endedAtUnixMs: runtime.Int64;
  readonly endedRevision: runtime.Int64;
  readonly reason: string;
  readonly by: string;
  readonly note: string;
}

export const Tenure: runtime.MessageType<Tenure> = {
  name: 'fencepost.v1.Tenure',
  fields: [
    { id: 1, name: 'domain', protoName: 'domain', kind: 'string' },
    { id: 2, name: 'token', protoName: 'token', kind: 'int64' },
    { id: 3, name: 'sharedToken', protoName: 'shared_token', kind: 'int64' },
    { id: 4, name: 'holder', protoName: 'holder', kind: 'string' },
    { id: 5, name: 'principal', protoName: 'principal', kind: 'string' },
    { id: 6, name: 'grantedAtUnixMs', protoName: 'granted_at_unix_ms', kind: 'int64' },
    { id: 7, name: 'endedAtUnixMs', protoName: 'ended_at_unix_ms', kind: 'int64' },
    { id: 8, name: 'endedRevision', protoName: 'ended_revision', kind: 'int64' },
    { id: 9, name: 'reason', protoName: 'reason', kind: 'string' },
    { id: 10, name: 'by', protoName: 'by', kind: 'string' },
    { id: 11, name: 'note', protoName: 'note', kind: 'string' },
  ],
  read: readTenure,
  write: writeTenure,
};

function readTenure(from: FieldReader, outer: number): Tenure {
  let $domain: string = '';
  let $token: runtime.Int64 = 0;
  let $sharedToken: runtime.Int64 = 0;
  let $holder: string = '';
  let $principal: string = '';
  let $grantedAtUnixMs: runtime.Int64 = 0;
  let $endedAtUnixMs: runtime.Int64 = 0;
  let $endedRevision: runtime.Int64 = 0;
  let $reason: string = '';
  let $by: string = '';
  let $note: string = '';
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $domain = from.string();
        break;
      case 2:
        $token = from.exactInteger();
        break;
      case 3:
        $sharedToken = from.exactInteger();
        break;
      case 4:
        $holder = from.string();
        break;
      case 5:
        $principal = from.string();
        break;
      case 6:
        $grantedAtUnixMs = from.exactInteger();
        break;
      case 7:
        $endedAtUnixMs = from.exactInteger();
        break;
      case 8:
        $endedRevision = from.exactInteger();
        break;
      case 9:
        $reason = from.string();
        break;
      case 10:
        $by = from.string();
        break;
      case 11:
        $note = from.string();
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return {
    domain: $domain,
    token: $token,
    sharedToken: $sharedToken,
    holder: $holder,
    principal: $principal,
    grantedAtUnixMs: $grantedAtUnixMs,
    endedAtUnixMs: $endedAtUnixMs,
    endedRevision: $endedRevision,
    reason: $reason,
    by: $by,
    note: $note,
  };
}

function writeTenure(to: FieldWriter, message: runtime.Init<Tenure>): void {
  if (message.domain !== undefined && message.domain !== '') to.string(1, message.domain);
  if (message.token !== undefined && message.token !== 0) to.int64(2, message.token, 'token');
  if (message.sharedToken !== undefined && message.sharedToken !== 0) to.int64(3, message.sharedToken, 'sharedToken');
  if (message.holder !== undefined && message.holder !== '') to.string(4, message.holder);
  if (message.principal !== undefined && message.principal !== '') to.string(5, message.principal);
  if (message.grantedAtUnixMs !== undefined && message.grantedAtUnixMs !== 0)
    to.int64(6, message.grantedAtUnixMs, 'grantedAtUnixMs');
  if (message.endedAtUnixMs !== undefined && message.endedAtUnixMs !== 0)
    to.int64(7, message.endedAtUnixMs, 'endedAtUnixMs');
  if (message.endedRevision !== undefined && message.endedRevision !== 0)
    to.int64(8, message.endedRevision, 'endedRevision');
  if (message.reason !== undefined && message.reason !== '') to.string(9, message.reason);
  if (message.by !== undefined && message.by !== '') to.string(10, message.by);
  if (message.note !== undefined && message.note !== '') to.string(11, message.note);
}

export interface HistoryGap {
  readonly fromUnixMs: runtime.Int64;
  readonly toUnixMs: runtime.Int64;
  readonly reason: string;
}

export const HistoryGap: runtime.MessageType<HistoryGap> = {
  name: 'fencepost.v1.HistoryGap',
  fields: [
    { id: 1, name: 'fromUnixMs', protoName: 'from_unix_ms', kind: 'int64' },
    { id: 2, name: 'toUnixMs', protoName: 'to_unix_ms', kind: 'int64' },
    { id: 3, name: 'reason', protoName: 'reason', kind: 'string' },
  ],
  read: readHistoryGap,
  write: writeHistoryGap,
};

function readHistoryGap(from: FieldReader, outer: number): HistoryGap {
  let $fromUnixMs: runtime.Int64 = 0;
  let $toUnixMs: runtime.Int64 = 0;
  let $reason: string = '';
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $fromUnixMs = from.exactInteger();
        break;
      case 2:
        $toUnixMs = from.exactInteger();
        break;
      case 3:
        $reason = from.string();
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { fromUnixMs: $fromUnixMs, toUnixMs: $toUnixMs, reason: $reason };
}

function writeHistoryGap(to: FieldWriter, message: runtime.Init<HistoryGap>): void {
  if (message.fromUnixMs !== undefined && message.fromUnixMs !== 0) to.int64(1, message.fromUnixMs, 'fromUnixMs');
  if (message.toUnixMs !== undefined && message.toUnixMs !== 0) to.int64(2, message.toUnixMs, 'toUnixMs');
  if (message.reason !== undefined && message.reason !== '') to.string(3, message.reason);
}

export interface ResponseHeader {
  readonly cluster: string;
  readonly incarnation: string;
  readonly revision: runtime.Int64;
  readonly nodeId: string;
  readonly leaderId: string;
  readonly paceMs: number;
}

export const ResponseHeader: runtime.MessageType<ResponseHeader> = {
  name: 'fencepost.v1.ResponseHeader',
  fields: [
    { id: 1, name: 'cluster', protoName: 'cluster', kind: 'string' },
    { id: 2, name: 'incarnation', protoName: 'incarnation', kind: 'string' },
    { id: 3, name: 'revision', protoName: 'revision', kind: 'int64' },
    { id: 4, name: 'nodeId', protoName: 'node_id', kind: 'string' },
    { id: 5, name: 'leaderId', protoName: 'leader_id', kind: 'string' },
    { id: 6, name: 'paceMs', protoName: 'pace_ms', kind: 'uint32' },
  ],
  read: readResponseHeader,
  write: writeResponseHeader,
};

function readResponseHeader(from: FieldReader, outer: number): ResponseHeader {
  let $cluster: string = '';
  let $incarnation: string = '';
  let $revision: runtime.Int64 = 0;
  let $nodeId: string = '';
  let $leaderId: string = '';
  let $paceMs: number = 0;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $cluster = from.string();
        break;
      case 2:
        $incarnation = from.string();
        break;
      case 3:
        $revision = from.exactInteger();
        break;
      case 4:
        $nodeId = from.string();
        break;
      case 5:
        $leaderId = from.string();
        break;
      case 6:
        $paceMs = from.uint32();
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return {
    cluster: $cluster,
    incarnation: $incarnation,
    revision: $revision,
    nodeId: $nodeId,
    leaderId: $leaderId,
    paceMs: $paceMs,
  };
}

function writeResponseHeader(to: FieldWriter, message: runtime.Init<ResponseHeader>): void {
  if (message.cluster !== undefined && message.cluster !== '') to.string(1, message.cluster);
  if (message.incarnation !== undefined && message.incarnation !== '') to.string(2, message.incarnation);
  if (message.revision !== undefined && message.revision !== 0) to.int64(3, message.revision, 'revision');
  if (message.nodeId !== undefined && message.nodeId !== '') to.string(4, message.nodeId);
  if (message.leaderId !== undefined && message.leaderId !== '') to.string(5, message.leaderId);
  if (message.paceMs !== undefined && message.paceMs !== 0) to.uint32(6, message.paceMs, 'paceMs');
}

export interface LeaseRef {
  readonly domain: string;
  readonly token: runtime.Int64;
}

export const LeaseRef: runtime.MessageType<LeaseRef> = {
  name: 'fencepost.v1.LeaseRef',
  fields: [
    { id: 1, name: 'domain', protoName: 'domain', kind: 'string' },
    { id: 2, name: 'token', protoName: 'token', kind: 'int64' },
  ],
  read: readLeaseRef,
  write: writeLeaseRef,
};

function readLeaseRef(from: FieldReader, outer: number): LeaseRef {
  let $domain: string = '';
  let $token: runtime.Int64 = 0;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $domain = from.string();
        break;
      case 2:
        $token = from.exactInteger();
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { domain: $domain, token: $token };
}

function writeLeaseRef(to: FieldWriter, message: runtime.Init<LeaseRef>): void {
  if (message.domain !== undefined && message.domain !== '') to.string(1, message.domain);
  if (message.token !== undefined && message.token !== 0) to.int64(2, message.token, 'token');
}

export interface Lease {
  readonly domain: string;
  readonly token: runtime.Int64;
  readonly holder: string;
  readonly metadata: readonly runtime.Pair<string>[];
  readonly ttlMs: number;
  readonly grantedAtUnixMs: runtime.Int64;
  readonly minHoldMs: number;
  readonly shared: boolean;
  readonly share: LeaseRef | undefined;
  readonly crashGraceMs: number;
  readonly lifeline: LifelineStatus | undefined;
  readonly run: Run | undefined;
}

export const Lease: runtime.MessageType<Lease> = {
  name: 'fencepost.v1.Lease',
  fields: [
    { id: 1, name: 'domain', protoName: 'domain', kind: 'string' },
    { id: 2, name: 'token', protoName: 'token', kind: 'int64' },
    { id: 3, name: 'holder', protoName: 'holder', kind: 'string' },
    { id: 4, name: 'metadata', protoName: 'metadata', kind: 'string', many: 'map' },
    { id: 5, name: 'ttlMs', protoName: 'ttl_ms', kind: 'uint32' },
    { id: 6, name: 'grantedAtUnixMs', protoName: 'granted_at_unix_ms', kind: 'int64' },
    { id: 7, name: 'minHoldMs', protoName: 'min_hold_ms', kind: 'uint32' },
    { id: 8, name: 'shared', protoName: 'shared', kind: 'bool' },
    { id: 9, name: 'share', protoName: 'share', kind: 'message', type: () => LeaseRef },
    { id: 10, name: 'crashGraceMs', protoName: 'crash_grace_ms', kind: 'uint32' },
    { id: 11, name: 'lifeline', protoName: 'lifeline', kind: 'message', type: () => LifelineStatus },
    { id: 12, name: 'run', protoName: 'run', kind: 'message', type: () => Run },
  ],
  read: readLease,
  write: writeLease,
};

function readLease(from: FieldReader, outer: number): Lease {
  let $domain: string = '';
  let $token: runtime.Int64 = 0;
  let $holder: string = '';
  let $metadata: runtime.Pair<string>[] | undefined;
  let $ttlMs: number = 0;
  let $grantedAtUnixMs: runtime.Int64 = 0;
  let $minHoldMs: number = 0;
  let $shared: boolean = false;
  let $share: LeaseRef | undefined;
  let $crashGraceMs: number = 0;
  let $lifeline: LifelineStatus | undefined;
  let $run: Run | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $domain = from.string();
        break;
      case 2:
        $token = from.exactInteger();
        break;
      case 3:
        $holder = from.string();
        break;
      case 4:
        ($metadata ??= []).push(from.pair((from) => from.string()));
        break;
      case 5:
        $ttlMs = from.uint32();
        break;
      case 6:
        $grantedAtUnixMs = from.exactInteger();
        break;
      case 7:
        $minHoldMs = from.uint32();
        break;
      case 8:
        $shared = from.bool();
        break;
      case 9:
        $share = readLeaseRef(from, from.enter());
        break;
      case 10:
        $crashGraceMs = from.uint32();
        break;
      case 11:
        $lifeline = readLifelineStatus(from, from.enter());
        break;
      case 12:
        $run = readRun(from, from.enter());
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return {
    domain: $domain,
    token: $token,
    holder: $holder,
    metadata: runtime.mapOf($metadata),
    ttlMs: $ttlMs,
    grantedAtUnixMs: $grantedAtUnixMs,
    minHoldMs: $minHoldMs,
    shared: $shared,
    share: $share,
    crashGraceMs: $crashGraceMs,
    lifeline: $lifeline,
    run: $run,
  };
}

function writeLease(to: FieldWriter, message: runtime.Init<Lease>): void {
  if (message.domain !== undefined && message.domain !== '') to.string(1, message.domain);
  if (message.token !== undefined && message.token !== 0) to.int64(2, message.token, 'token');
  if (message.holder !== undefined && message.holder !== '') to.string(3, message.holder);
  for (const [key, value] of message.metadata ?? runtime.EMPTY) {
    const begun = to.begin(4);
    to.string(1, key);
    to.string(2, value);
    to.end(begun);
  }
  if (message.ttlMs !== undefined && message.ttlMs !== 0) to.uint32(5, message.ttlMs, 'ttlMs');
  if (message.grantedAtUnixMs !== undefined && message.grantedAtUnixMs !== 0)
    to.int64(6, message.grantedAtUnixMs, 'grantedAtUnixMs');
  if (message.minHoldMs !== undefined && message.minHoldMs !== 0) to.uint32(7, message.minHoldMs, 'minHoldMs');
  if (message.shared !== undefined && message.shared !== false) to.bool(8, message.shared);
  if (message.share !== undefined) {
    const begun = to.begin(9);
    writeLeaseRef(to, message.share);
    to.end(begun);
  }
  if (message.crashGraceMs !== undefined && message.crashGraceMs !== 0)
    to.uint32(10, message.crashGraceMs, 'crashGraceMs');
  if (message.lifeline !== undefined) {
    const begun = to.begin(11);
    writeLifelineStatus(to, message.lifeline);
    to.end(begun);
  }
  if (message.run !== undefined) {
    const begun = to.begin(12);
    writeRun(to, message.run);
    to.end(begun);
  }
}

export interface LifelineStatus {
  readonly state: LifelineState | number;
  readonly crashGraceMs: number;
  readonly closedAtUnixMs: runtime.Int64;
  readonly explanation: string;
}

export const LifelineStatus: runtime.MessageType<LifelineStatus> = {
  name: 'fencepost.v1.LifelineStatus',
  fields: [
    { id: 1, name: 'state', protoName: 'state', kind: 'enum', type: LifelineState },
    { id: 2, name: 'crashGraceMs', protoName: 'crash_grace_ms', kind: 'uint32' },
    { id: 3, name: 'closedAtUnixMs', protoName: 'closed_at_unix_ms', kind: 'int64' },
    { id: 4, name: 'explanation', protoName: 'explanation', kind: 'string' },
  ],
  read: readLifelineStatus,
  write: writeLifelineStatus,
};

function readLifelineStatus(from: FieldReader, outer: number): LifelineStatus {
  let $state: LifelineState | number = 'unspecified';
  let $crashGraceMs: number = 0;
  let $closedAtUnixMs: runtime.Int64 = 0;
  let $explanation: string = '';
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $state = from.label(LifelineState.labels);
        break;
      case 2:
        $crashGraceMs = from.uint32();
        break;
      case 3:
        $closedAtUnixMs = from.exactInteger();
        break;
      case 4:
        $explanation = from.string();
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { state: $state, crashGraceMs: $crashGraceMs, closedAtUnixMs: $closedAtUnixMs, explanation: $explanation };
}

function writeLifelineStatus(to: FieldWriter, message: runtime.Init<LifelineStatus>): void {
  if (message.state !== undefined && message.state !== 'unspecified') to.label(1, message.state, LifelineState.labels);
  if (message.crashGraceMs !== undefined && message.crashGraceMs !== 0)
    to.uint32(2, message.crashGraceMs, 'crashGraceMs');
  if (message.closedAtUnixMs !== undefined && message.closedAtUnixMs !== 0)
    to.int64(3, message.closedAtUnixMs, 'closedAtUnixMs');
  if (message.explanation !== undefined && message.explanation !== '') to.string(4, message.explanation);
}

export interface AcquireRequest {
  readonly domain: string;
  readonly requestId: string;
  readonly holder: string;
  readonly ttlMs: number;
  readonly waitMs: number;
  readonly metadata: readonly runtime.Pair<string>[];
  readonly coolDownMs: number;
  readonly slots: number;
  readonly seenRevision: runtime.Int64;
  readonly minHoldMs: number;
  readonly shared: boolean;
  readonly waitForever: boolean;
  readonly crashGraceMs: number;
  readonly lifelineId: string;
  readonly schedule: ScheduleSpec | undefined;
}

export const AcquireRequest: runtime.MessageType<AcquireRequest> = {
  name: 'fencepost.v1.AcquireRequest',
  fields: [
    { id: 1, name: 'domain', protoName: 'domain', kind: 'string' },
    { id: 2, name: 'requestId', protoName: 'request_id', kind: 'string' },
    { id: 3, name: 'holder', protoName: 'holder', kind: 'string' },
    { id: 4, name: 'ttlMs', protoName: 'ttl_ms', kind: 'uint32' },
    { id: 5, name: 'waitMs', protoName: 'wait_ms', kind: 'uint32' },
    { id: 6, name: 'metadata', protoName: 'metadata', kind: 'string', many: 'map' },
    { id: 7, name: 'coolDownMs', protoName: 'cool_down_ms', kind: 'uint32' },
    { id: 8, name: 'slots', protoName: 'slots', kind: 'uint32' },
    { id: 9, name: 'seenRevision', protoName: 'seen_revision', kind: 'int64' },
    { id: 10, name: 'minHoldMs', protoName: 'min_hold_ms', kind: 'uint32' },
    { id: 11, name: 'shared', protoName: 'shared', kind: 'bool' },
    { id: 12, name: 'waitForever', protoName: 'wait_forever', kind: 'bool' },
    { id: 13, name: 'crashGraceMs', protoName: 'crash_grace_ms', kind: 'uint32' },
    { id: 14, name: 'lifelineId', protoName: 'lifeline_id', kind: 'string' },
    { id: 15, name: 'schedule', protoName: 'schedule', kind: 'message', type: () => ScheduleSpec },
  ],
  read: readAcquireRequest,
  write: writeAcquireRequest,
};

function readAcquireRequest(from: FieldReader, outer: number): AcquireRequest {
  let $domain: string = '';
  let $requestId: string = '';
  let $holder: string = '';
  let $ttlMs: number = 0;
  let $waitMs: number = 0;
  let $metadata: runtime.Pair<string>[] | undefined;
  let $coolDownMs: number = 0;
  let $slots: number = 0;
  let $seenRevision: runtime.Int64 = 0;
  let $minHoldMs: number = 0;
  let $shared: boolean = false;
  let $waitForever: boolean = false;
  let $crashGraceMs: number = 0;
  let $lifelineId: string = '';
  let $schedule: ScheduleSpec | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $domain = from.string();
        break;
      case 2:
        $requestId = from.uniqueString();
        break;
      case 3:
        $holder = from.string();
        break;
      case 4:
        $ttlMs = from.uint32();
        break;
      case 5:
        $waitMs = from.uint32();
        break;
      case 6:
        ($metadata ??= []).push(from.pair((from) => from.string()));
        break;
      case 7:
        $coolDownMs = from.uint32();
        break;
      case 8:
        $slots = from.uint32();
        break;
      case 9:
        $seenRevision = from.exactInteger();
        break;
      case 10:
        $minHoldMs = from.uint32();
        break;
      case 11:
        $shared = from.bool();
        break;
      case 12:
        $waitForever = from.bool();
        break;
      case 13:
        $crashGraceMs = from.uint32();
        break;
      case 14:
        $lifelineId = from.string();
        break;
      case 15:
        $schedule = readScheduleSpec(from, from.enter());
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return {
    domain: $domain,
    requestId: $requestId,
    holder: $holder,
    ttlMs: $ttlMs,
    waitMs: $waitMs,
    metadata: runtime.mapOf($metadata),
    coolDownMs: $coolDownMs,
    slots: $slots,
    seenRevision: $seenRevision,
    minHoldMs: $minHoldMs,
    shared: $shared,
    waitForever: $waitForever,
    crashGraceMs: $crashGraceMs,
    lifelineId: $lifelineId,
    schedule: $schedule,
  };
}

function writeAcquireRequest(to: FieldWriter, message: runtime.Init<AcquireRequest>): void {
  if (message.domain !== undefined && message.domain !== '') to.string(1, message.domain);
  if (message.requestId !== undefined && message.requestId !== '') to.string(2, message.requestId);
  if (message.holder !== undefined && message.holder !== '') to.string(3, message.holder);
  if (message.ttlMs !== undefined && message.ttlMs !== 0) to.uint32(4, message.ttlMs, 'ttlMs');
  if (message.waitMs !== undefined && message.waitMs !== 0) to.uint32(5, message.waitMs, 'waitMs');
  for (const [key, value] of message.metadata ?? runtime.EMPTY) {
    const begun = to.begin(6);
    to.string(1, key);
    to.string(2, value);
    to.end(begun);
  }
  if (message.coolDownMs !== undefined && message.coolDownMs !== 0) to.uint32(7, message.coolDownMs, 'coolDownMs');
  if (message.slots !== undefined && message.slots !== 0) to.uint32(8, message.slots, 'slots');
  if (message.seenRevision !== undefined && message.seenRevision !== 0)
    to.int64(9, message.seenRevision, 'seenRevision');
  if (message.minHoldMs !== undefined && message.minHoldMs !== 0) to.uint32(10, message.minHoldMs, 'minHoldMs');
  if (message.shared !== undefined && message.shared !== false) to.bool(11, message.shared);
  if (message.waitForever !== undefined && message.waitForever !== false) to.bool(12, message.waitForever);
  if (message.crashGraceMs !== undefined && message.crashGraceMs !== 0)
    to.uint32(13, message.crashGraceMs, 'crashGraceMs');
  if (message.lifelineId !== undefined && message.lifelineId !== '') to.string(14, message.lifelineId);
  if (message.schedule !== undefined) {
    const begun = to.begin(15);
    writeScheduleSpec(to, message.schedule);
    to.end(begun);
  }
}

export interface ScheduleSpec {
  readonly cron: string;
  readonly timeZone: string;
  readonly everyMs: number;
  readonly latestOnly: boolean;
}

export const ScheduleSpec: runtime.MessageType<ScheduleSpec> = {
  name: 'fencepost.v1.ScheduleSpec',
  fields: [
    { id: 1, name: 'cron', protoName: 'cron', kind: 'string' },
    { id: 2, name: 'timeZone', protoName: 'time_zone', kind: 'string' },
    { id: 3, name: 'everyMs', protoName: 'every_ms', kind: 'uint32' },
    { id: 4, name: 'latestOnly', protoName: 'latest_only', kind: 'bool' },
  ],
  read: readScheduleSpec,
  write: writeScheduleSpec,
};

function readScheduleSpec(from: FieldReader, outer: number): ScheduleSpec {
  let $cron: string = '';
  let $timeZone: string = '';
  let $everyMs: number = 0;
  let $latestOnly: boolean = false;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $cron = from.string();
        break;
      case 2:
        $timeZone = from.string();
        break;
      case 3:
        $everyMs = from.uint32();
        break;
      case 4:
        $latestOnly = from.bool();
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { cron: $cron, timeZone: $timeZone, everyMs: $everyMs, latestOnly: $latestOnly };
}

function writeScheduleSpec(to: FieldWriter, message: runtime.Init<ScheduleSpec>): void {
  if (message.cron !== undefined && message.cron !== '') to.string(1, message.cron);
  if (message.timeZone !== undefined && message.timeZone !== '') to.string(2, message.timeZone);
  if (message.everyMs !== undefined && message.everyMs !== 0) to.uint32(3, message.everyMs, 'everyMs');
  if (message.latestOnly !== undefined && message.latestOnly !== false) to.bool(4, message.latestOnly);
}

export interface Run {
  readonly dueAtUnixMs: runtime.Int64;
  readonly attempt: number;
}

export const Run: runtime.MessageType<Run> = {
  name: 'fencepost.v1.Run',
  fields: [
    { id: 1, name: 'dueAtUnixMs', protoName: 'due_at_unix_ms', kind: 'int64' },
    { id: 2, name: 'attempt', protoName: 'attempt', kind: 'uint32' },
  ],
  read: readRun,
  write: writeRun,
};

function readRun(from: FieldReader, outer: number): Run {
  let $dueAtUnixMs: runtime.Int64 = 0;
  let $attempt: number = 0;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $dueAtUnixMs = from.exactInteger();
        break;
      case 2:
        $attempt = from.uint32();
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { dueAtUnixMs: $dueAtUnixMs, attempt: $attempt };
}

function writeRun(to: FieldWriter, message: runtime.Init<Run>): void {
  if (message.dueAtUnixMs !== undefined && message.dueAtUnixMs !== 0) to.int64(1, message.dueAtUnixMs, 'dueAtUnixMs');
  if (message.attempt !== undefined && message.attempt !== 0) to.uint32(2, message.attempt, 'attempt');
}

export interface LifelineRequest {
  readonly id: string;
  readonly number: number;
  readonly route: string;
  readonly resumed: boolean;
}

export const LifelineRequest: runtime.MessageType<LifelineRequest> = {
  name: 'fencepost.v1.LifelineRequest',
  fields: [
    { id: 1, name: 'id', protoName: 'id', kind: 'string' },
    { id: 2, name: 'number', protoName: 'number', kind: 'uint32' },
    { id: 3, name: 'route', protoName: 'route', kind: 'string' },
    { id: 4, name: 'resumed', protoName: 'resumed', kind: 'bool' },
  ],
  read: readLifelineRequest,
  write: writeLifelineRequest,
};

function readLifelineRequest(from: FieldReader, outer: number): LifelineRequest {
  let $id: string = '';
  let $number: number = 0;
  let $route: string = '';
  let $resumed: boolean = false;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $id = from.string();
        break;
      case 2:
        $number = from.uint32();
        break;
      case 3:
        $route = from.string();
        break;
      case 4:
        $resumed = from.bool();
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { id: $id, number: $number, route: $route, resumed: $resumed };
}

function writeLifelineRequest(to: FieldWriter, message: runtime.Init<LifelineRequest>): void {
  if (message.id !== undefined && message.id !== '') to.string(1, message.id);
  if (message.number !== undefined && message.number !== 0) to.uint32(2, message.number, 'number');
  if (message.route !== undefined && message.route !== '') to.string(3, message.route);
  if (message.resumed !== undefined && message.resumed !== false) to.bool(4, message.resumed);
}

export interface LifelineResponse {
  readonly header: ResponseHeader | undefined;
}

export const LifelineResponse: runtime.MessageType<LifelineResponse> = {
  name: 'fencepost.v1.LifelineResponse',
  fields: [{ id: 1, name: 'header', protoName: 'header', kind: 'message', type: () => ResponseHeader }],
  read: readLifelineResponse,
  write: writeLifelineResponse,
};

function readLifelineResponse(from: FieldReader, outer: number): LifelineResponse {
  let $header: ResponseHeader | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $header = readResponseHeader(from, from.enter());
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { header: $header };
}

function writeLifelineResponse(to: FieldWriter, message: runtime.Init<LifelineResponse>): void {
  if (message.header !== undefined) {
    const begun = to.begin(1);
    writeResponseHeader(to, message.header);
    to.end(begun);
  }
}

export interface AcquireResponse {
  readonly header: ResponseHeader | undefined;
  readonly requestId: string;
  readonly granted: Lease | undefined;
  readonly queued: Queued | undefined;
  readonly notGranted: NotGranted | undefined;
  readonly ended: Ended | undefined;
}

export const AcquireResponse: runtime.MessageType<AcquireResponse> = {
  name: 'fencepost.v1.AcquireResponse',
  fields: [
    { id: 1, name: 'header', protoName: 'header', kind: 'message', type: () => ResponseHeader },
    { id: 2, name: 'requestId', protoName: 'request_id', kind: 'string' },
    { id: 3, name: 'granted', protoName: 'granted', kind: 'message', type: () => Lease, oneof: 'outcome' },
    { id: 4, name: 'queued', protoName: 'queued', kind: 'message', type: () => Queued, oneof: 'outcome' },
    { id: 5, name: 'notGranted', protoName: 'not_granted', kind: 'message', type: () => NotGranted, oneof: 'outcome' },
    { id: 6, name: 'ended', protoName: 'ended', kind: 'message', type: () => Ended, oneof: 'outcome' },
  ],
  read: readAcquireResponse,
  write: writeAcquireResponse,
};

function readAcquireResponse(from: FieldReader, outer: number): AcquireResponse {
  let $header: ResponseHeader | undefined;
  let $requestId: string = '';
  let $granted: Lease | undefined;
  let $queued: Queued | undefined;
  let $notGranted: NotGranted | undefined;
  let $ended: Ended | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $header = readResponseHeader(from, from.enter());
        break;
      case 2:
        $requestId = from.uniqueString();
        break;
      case 3:
        $granted = readLease(from, from.enter());
        break;
      case 4:
        $queued = readQueued(from, from.enter());
        break;
      case 5:
        $notGranted = readNotGranted(from, from.enter());
        break;
      case 6:
        $ended = readEnded(from, from.enter());
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return {
    header: $header,
    requestId: $requestId,
    granted: $granted,
    queued: $queued,
    notGranted: $notGranted,
    ended: $ended,
  };
}

function writeAcquireResponse(to: FieldWriter, message: runtime.Init<AcquireResponse>): void {
  if (message.header !== undefined) {
    const begun = to.begin(1);
    writeResponseHeader(to, message.header);
    to.end(begun);
  }
  if (message.requestId !== undefined && message.requestId !== '') to.string(2, message.requestId);
  if (message.granted !== undefined) {
    const begun = to.begin(3);
    writeLease(to, message.granted);
    to.end(begun);
  }
  if (message.queued !== undefined) {
    const begun = to.begin(4);
    writeQueued(to, message.queued);
    to.end(begun);
  }
  if (message.notGranted !== undefined) {
    const begun = to.begin(5);
    writeNotGranted(to, message.notGranted);
    to.end(begun);
  }
  if (message.ended !== undefined) {
    const begun = to.begin(6);
    writeEnded(to, message.ended);
    to.end(begun);
  }
}

export interface Queued {
  readonly position: number;
  readonly current: Lease | undefined;
  readonly slackMs: number;
}

export const Queued: runtime.MessageType<Queued> = {
  name: 'fencepost.v1.Queued',
  fields: [
    { id: 1, name: 'position', protoName: 'position', kind: 'uint32' },
    { id: 2, name: 'current', protoName: 'current', kind: 'message', type: () => Lease },
    { id: 3, name: 'slackMs', protoName: 'slack_ms', kind: 'uint32' },
  ],
  read: readQueued,
  write: writeQueued,
};

function readQueued(from: FieldReader, outer: number): Queued {
  let $position: number = 0;
  let $current: Lease | undefined;
  let $slackMs: number = 0;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $position = from.uint32();
        break;
      case 2:
        $current = readLease(from, from.enter());
        break;
      case 3:
        $slackMs = from.uint32();
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { position: $position, current: $current, slackMs: $slackMs };
}

function writeQueued(to: FieldWriter, message: runtime.Init<Queued>): void {
  if (message.position !== undefined && message.position !== 0) to.uint32(1, message.position, 'position');
  if (message.current !== undefined) {
    const begun = to.begin(2);
    writeLease(to, message.current);
    to.end(begun);
  }
  if (message.slackMs !== undefined && message.slackMs !== 0) to.uint32(3, message.slackMs, 'slackMs');
}

export interface NotGranted {
  readonly reason: NotGrantedReason | number;
  readonly current: Lease | undefined;
  readonly queueLength: number;
  readonly coolDownLeftMs: number;
}

export const NotGranted: runtime.MessageType<NotGranted> = {
  name: 'fencepost.v1.NotGranted',
  fields: [
    { id: 1, name: 'reason', protoName: 'reason', kind: 'enum', type: NotGrantedReason },
    { id: 2, name: 'current', protoName: 'current', kind: 'message', type: () => Lease },
    { id: 3, name: 'queueLength', protoName: 'queue_length', kind: 'uint32' },
    { id: 4, name: 'coolDownLeftMs', protoName: 'cool_down_left_ms', kind: 'uint32' },
  ],
  read: readNotGranted,
  write: writeNotGranted,
};

function readNotGranted(from: FieldReader, outer: number): NotGranted {
  let $reason: NotGrantedReason | number = 'unspecified';
  let $current: Lease | undefined;
  let $queueLength: number = 0;
  let $coolDownLeftMs: number = 0;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $reason = from.label(NotGrantedReason.labels);
        break;
      case 2:
        $current = readLease(from, from.enter());
        break;
      case 3:
        $queueLength = from.uint32();
        break;
      case 4:
        $coolDownLeftMs = from.uint32();
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { reason: $reason, current: $current, queueLength: $queueLength, coolDownLeftMs: $coolDownLeftMs };
}

function writeNotGranted(to: FieldWriter, message: runtime.Init<NotGranted>): void {
  if (message.reason !== undefined && message.reason !== 'unspecified')
    to.label(1, message.reason, NotGrantedReason.labels);
  if (message.current !== undefined) {
    const begun = to.begin(2);
    writeLease(to, message.current);
    to.end(begun);
  }
  if (message.queueLength !== undefined && message.queueLength !== 0) to.uint32(3, message.queueLength, 'queueLength');
  if (message.coolDownLeftMs !== undefined && message.coolDownLeftMs !== 0)
    to.uint32(4, message.coolDownLeftMs, 'coolDownLeftMs');
}

export interface Ended {
  readonly lease: LeaseRef | undefined;
  readonly reason: EndReason | number;
  readonly by: string;
  readonly note: string;
  readonly currentToken: runtime.Int64;
}

export const Ended: runtime.MessageType<Ended> = {
  name: 'fencepost.v1.Ended',
  fields: [
    { id: 1, name: 'lease', protoName: 'lease', kind: 'message', type: () => LeaseRef },
    { id: 2, name: 'reason', protoName: 'reason', kind: 'enum', type: EndReason },
    { id: 3, name: 'by', protoName: 'by', kind: 'string' },
    { id: 4, name: 'note', protoName: 'note', kind: 'string' },
    { id: 5, name: 'currentToken', protoName: 'current_token', kind: 'int64' },
  ],
  read: readEnded,
  write: writeEnded,
};

function readEnded(from: FieldReader, outer: number): Ended {
  let $lease: LeaseRef | undefined;
  let $reason: EndReason | number = 'unspecified';
  let $by: string = '';
  let $note: string = '';
  let $currentToken: runtime.Int64 = 0;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $lease = readLeaseRef(from, from.enter());
        break;
      case 2:
        $reason = from.label(EndReason.labels);
        break;
      case 3:
        $by = from.string();
        break;
      case 4:
        $note = from.string();
        break;
      case 5:
        $currentToken = from.exactInteger();
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { lease: $lease, reason: $reason, by: $by, note: $note, currentToken: $currentToken };
}

function writeEnded(to: FieldWriter, message: runtime.Init<Ended>): void {
  if (message.lease !== undefined) {
    const begun = to.begin(1);
    writeLeaseRef(to, message.lease);
    to.end(begun);
  }
  if (message.reason !== undefined && message.reason !== 'unspecified') to.label(2, message.reason, EndReason.labels);
  if (message.by !== undefined && message.by !== '') to.string(3, message.by);
  if (message.note !== undefined && message.note !== '') to.string(4, message.note);
  if (message.currentToken !== undefined && message.currentToken !== 0)
    to.int64(5, message.currentToken, 'currentToken');
}

export interface RenewRequest {
  readonly leases: readonly LeaseRef[];
}

export const RenewRequest: runtime.MessageType<RenewRequest> = {
  name: 'fencepost.v1.RenewRequest',
  fields: [{ id: 1, name: 'leases', protoName: 'leases', kind: 'message', type: () => LeaseRef, many: 'list' }],
  read: readRenewRequest,
  write: writeRenewRequest,
};

function readRenewRequest(from: FieldReader, outer: number): RenewRequest {
  let $leases: LeaseRef[] | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        ($leases ??= []).push(readLeaseRef(from, from.enter()));
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { leases: $leases ?? runtime.EMPTY };
}

function writeRenewRequest(to: FieldWriter, message: runtime.Init<RenewRequest>): void {
  for (const value of message.leases ?? runtime.EMPTY) {
    const begun = to.begin(1);
    writeLeaseRef(to, value);
    to.end(begun);
  }
}

export interface RenewResponse {
  readonly header: ResponseHeader | undefined;
  readonly results: readonly RenewResult[];
}

export const RenewResponse: runtime.MessageType<RenewResponse> = {
  name: 'fencepost.v1.RenewResponse',
  fields: [
    { id: 1, name: 'header', protoName: 'header', kind: 'message', type: () => ResponseHeader },
    { id: 2, name: 'results', protoName: 'results', kind: 'message', type: () => RenewResult, many: 'list' },
  ],
  read: readRenewResponse,
  write: writeRenewResponse,
};

function readRenewResponse(from: FieldReader, outer: number): RenewResponse {
  let $header: ResponseHeader | undefined;
  let $results: RenewResult[] | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $header = readResponseHeader(from, from.enter());
        break;
      case 2:
        ($results ??= []).push(readRenewResult(from, from.enter()));
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { header: $header, results: $results ?? runtime.EMPTY };
}

function writeRenewResponse(to: FieldWriter, message: runtime.Init<RenewResponse>): void {
  if (message.header !== undefined) {
    const begun = to.begin(1);
    writeResponseHeader(to, message.header);
    to.end(begun);
  }
  for (const value of message.results ?? runtime.EMPTY) {
    const begun = to.begin(2);
    writeRenewResult(to, value);
    to.end(begun);
  }
}

export interface RenewResult {
  readonly live: Live | undefined;
  readonly ended: Ended | undefined;
}

export const RenewResult: runtime.MessageType<RenewResult> = {
  name: 'fencepost.v1.RenewResult',
  fields: [
    { id: 1, name: 'live', protoName: 'live', kind: 'message', type: () => Live, oneof: 'outcome' },
    { id: 2, name: 'ended', protoName: 'ended', kind: 'message', type: () => Ended, oneof: 'outcome' },
  ],
  read: readRenewResult,
  write: writeRenewResult,
};

function readRenewResult(from: FieldReader, outer: number): RenewResult {
  let $live: Live | undefined;
  let $ended: Ended | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $live = readLive(from, from.enter());
        break;
      case 2:
        $ended = readEnded(from, from.enter());
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { live: $live, ended: $ended };
}

function writeRenewResult(to: FieldWriter, message: runtime.Init<RenewResult>): void {
  if (message.live !== undefined) {
    const begun = to.begin(1);
    writeLive(to, message.live);
    to.end(begun);
  }
  if (message.ended !== undefined) {
    const begun = to.begin(2);
    writeEnded(to, message.ended);
    to.end(begun);
  }
}

export interface Live {
  readonly ttlMs: number;
}

export const Live: runtime.MessageType<Live> = {
  name: 'fencepost.v1.Live',
  fields: [{ id: 1, name: 'ttlMs', protoName: 'ttl_ms', kind: 'uint32' }],
  read: readLive,
  write: writeLive,
};

function readLive(from: FieldReader, outer: number): Live {
  let $ttlMs: number = 0;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $ttlMs = from.uint32();
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { ttlMs: $ttlMs };
}

function writeLive(to: FieldWriter, message: runtime.Init<Live>): void {
  if (message.ttlMs !== undefined && message.ttlMs !== 0) to.uint32(1, message.ttlMs, 'ttlMs');
}

export interface ReleaseRequest {
  readonly lease: LeaseRef | undefined;
  readonly outcome: WorkOutcome | number;
  readonly exitCode: number;
  readonly signal: string;
}

export const ReleaseRequest: runtime.MessageType<ReleaseRequest> = {
  name: 'fencepost.v1.ReleaseRequest',
  fields: [
    { id: 1, name: 'lease', protoName: 'lease', kind: 'message', type: () => LeaseRef },
    { id: 2, name: 'outcome', protoName: 'outcome', kind: 'enum', type: WorkOutcome },
    { id: 3, name: 'exitCode', protoName: 'exit_code', kind: 'uint32' },
    { id: 4, name: 'signal', protoName: 'signal', kind: 'string' },
  ],
  read: readReleaseRequest,
  write: writeReleaseRequest,
};

function readReleaseRequest(from: FieldReader, outer: number): ReleaseRequest {
  let $lease: LeaseRef | undefined;
  let $outcome: WorkOutcome | number = 'unspecified';
  let $exitCode: number = 0;
  let $signal: string = '';
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $lease = readLeaseRef(from, from.enter());
        break;
      case 2:
        $outcome = from.label(WorkOutcome.labels);
        break;
      case 3:
        $exitCode = from.uint32();
        break;
      case 4:
        $signal = from.string();
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { lease: $lease, outcome: $outcome, exitCode: $exitCode, signal: $signal };
}

function writeReleaseRequest(to: FieldWriter, message: runtime.Init<ReleaseRequest>): void {
  if (message.lease !== undefined) {
    const begun = to.begin(1);
    writeLeaseRef(to, message.lease);
    to.end(begun);
  }
  if (message.outcome !== undefined && message.outcome !== 'unspecified')
    to.label(2, message.outcome, WorkOutcome.labels);
  if (message.exitCode !== undefined && message.exitCode !== 0) to.uint32(3, message.exitCode, 'exitCode');
  if (message.signal !== undefined && message.signal !== '') to.string(4, message.signal);
}

export interface ReleaseResponse {
  readonly header: ResponseHeader | undefined;
  readonly released: boolean;
  readonly ended: Ended | undefined;
}

export const ReleaseResponse: runtime.MessageType<ReleaseResponse> = {
  name: 'fencepost.v1.ReleaseResponse',
  fields: [
    { id: 1, name: 'header', protoName: 'header', kind: 'message', type: () => ResponseHeader },
    { id: 2, name: 'released', protoName: 'released', kind: 'bool' },
    { id: 3, name: 'ended', protoName: 'ended', kind: 'message', type: () => Ended },
  ],
  read: readReleaseResponse,
  write: writeReleaseResponse,
};

function readReleaseResponse(from: FieldReader, outer: number): ReleaseResponse {
  let $header: ResponseHeader | undefined;
  let $released: boolean = false;
  let $ended: Ended | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $header = readResponseHeader(from, from.enter());
        break;
      case 2:
        $released = from.bool();
        break;
      case 3:
        $ended = readEnded(from, from.enter());
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { header: $header, released: $released, ended: $ended };
}

function writeReleaseResponse(to: FieldWriter, message: runtime.Init<ReleaseResponse>): void {
  if (message.header !== undefined) {
    const begun = to.begin(1);
    writeResponseHeader(to, message.header);
    to.end(begun);
  }
  if (message.released !== undefined && message.released !== false) to.bool(2, message.released);
  if (message.ended !== undefined) {
    const begun = to.begin(3);
    writeEnded(to, message.ended);
    to.end(begun);
  }
}

export interface WithdrawRequest {
  readonly domain: string;
  readonly requestId: string;
}

export const WithdrawRequest: runtime.MessageType<WithdrawRequest> = {
  name: 'fencepost.v1.WithdrawRequest',
  fields: [
    { id: 1, name: 'domain', protoName: 'domain', kind: 'string' },
    { id: 2, name: 'requestId', protoName: 'request_id', kind: 'string' },
  ],
  read: readWithdrawRequest,
  write: writeWithdrawRequest,
};

function readWithdrawRequest(from: FieldReader, outer: number): WithdrawRequest {
  let $domain: string = '';
  let $requestId: string = '';
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $domain = from.string();
        break;
      case 2:
        $requestId = from.uniqueString();
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { domain: $domain, requestId: $requestId };
}

function writeWithdrawRequest(to: FieldWriter, message: runtime.Init<WithdrawRequest>): void {
  if (message.domain !== undefined && message.domain !== '') to.string(1, message.domain);
  if (message.requestId !== undefined && message.requestId !== '') to.string(2, message.requestId);
}

export interface WithdrawResponse {
  readonly header: ResponseHeader | undefined;
}

export const WithdrawResponse: runtime.MessageType<WithdrawResponse> = {
  name: 'fencepost.v1.WithdrawResponse',
  fields: [{ id: 1, name: 'header', protoName: 'header', kind: 'message', type: () => ResponseHeader }],
  read: readWithdrawResponse,
  write: writeWithdrawResponse,
};

function readWithdrawResponse(from: FieldReader, outer: number): WithdrawResponse {
  let $header: ResponseHeader | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $header = readResponseHeader(from, from.enter());
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { header: $header };
}

function writeWithdrawResponse(to: FieldWriter, message: runtime.Init<WithdrawResponse>): void {
  if (message.header !== undefined) {
    const begun = to.begin(1);
    writeResponseHeader(to, message.header);
    to.end(begun);
  }
}

export interface VerifyRequest {
  readonly lease: LeaseRef | undefined;
  readonly freshness: Freshness | number;
}

export const VerifyRequest: runtime.MessageType<VerifyRequest> = {
  name: 'fencepost.v1.VerifyRequest',
  fields: [
    { id: 1, name: 'lease', protoName: 'lease', kind: 'message', type: () => LeaseRef },
    { id: 2, name: 'freshness', protoName: 'freshness', kind: 'enum', type: Freshness },
  ],
  read: readVerifyRequest,
  write: writeVerifyRequest,
};

function readVerifyRequest(from: FieldReader, outer: number): VerifyRequest {
  let $lease: LeaseRef | undefined;
  let $freshness: Freshness | number = 'unspecified';
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $lease = readLeaseRef(from, from.enter());
        break;
      case 2:
        $freshness = from.label(Freshness.labels);
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { lease: $lease, freshness: $freshness };
}

function writeVerifyRequest(to: FieldWriter, message: runtime.Init<VerifyRequest>): void {
  if (message.lease !== undefined) {
    const begun = to.begin(1);
    writeLeaseRef(to, message.lease);
    to.end(begun);
  }
  if (message.freshness !== undefined && message.freshness !== 'unspecified')
    to.label(2, message.freshness, Freshness.labels);
}

export interface VerifyResponse {
  readonly header: ResponseHeader | undefined;
  readonly current: Live | undefined;
  readonly ended: Ended | undefined;
}

export const VerifyResponse: runtime.MessageType<VerifyResponse> = {
  name: 'fencepost.v1.VerifyResponse',
  fields: [
    { id: 1, name: 'header', protoName: 'header', kind: 'message', type: () => ResponseHeader },
    { id: 2, name: 'current', protoName: 'current', kind: 'message', type: () => Live, oneof: 'outcome' },
    { id: 3, name: 'ended', protoName: 'ended', kind: 'message', type: () => Ended, oneof: 'outcome' },
  ],
  read: readVerifyResponse,
  write: writeVerifyResponse,
};

function readVerifyResponse(from: FieldReader, outer: number): VerifyResponse {
  let $header: ResponseHeader | undefined;
  let $current: Live | undefined;
  let $ended: Ended | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $header = readResponseHeader(from, from.enter());
        break;
      case 2:
        $current = readLive(from, from.enter());
        break;
      case 3:
        $ended = readEnded(from, from.enter());
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { header: $header, current: $current, ended: $ended };
}

function writeVerifyResponse(to: FieldWriter, message: runtime.Init<VerifyResponse>): void {
  if (message.header !== undefined) {
    const begun = to.begin(1);
    writeResponseHeader(to, message.header);
    to.end(begun);
  }
  if (message.current !== undefined) {
    const begun = to.begin(2);
    writeLive(to, message.current);
    to.end(begun);
  }
  if (message.ended !== undefined) {
    const begun = to.begin(3);
    writeEnded(to, message.ended);
    to.end(begun);
  }
}

export interface GetRequest {
  readonly domain: string;
  readonly freshness: Freshness | number;
}

export const GetRequest: runtime.MessageType<GetRequest> = {
  name: 'fencepost.v1.GetRequest',
  fields: [
    { id: 1, name: 'domain', protoName: 'domain', kind: 'string' },
    { id: 2, name: 'freshness', protoName: 'freshness', kind: 'enum', type: Freshness },
  ],
  read: readGetRequest,
  write: writeGetRequest,
};

function readGetRequest(from: FieldReader, outer: number): GetRequest {
  let $domain: string = '';
  let $freshness: Freshness | number = 'unspecified';
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $domain = from.string();
        break;
      case 2:
        $freshness = from.label(Freshness.labels);
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { domain: $domain, freshness: $freshness };
}

function writeGetRequest(to: FieldWriter, message: runtime.Init<GetRequest>): void {
  if (message.domain !== undefined && message.domain !== '') to.string(1, message.domain);
  if (message.freshness !== undefined && message.freshness !== 'unspecified')
    to.label(2, message.freshness, Freshness.labels);
}

export interface GetResponse {
  readonly header: ResponseHeader | undefined;
  readonly domain: Domain | undefined;
}

export const GetResponse: runtime.MessageType<GetResponse> = {
  name: 'fencepost.v1.GetResponse',
  fields: [
    { id: 1, name: 'header', protoName: 'header', kind: 'message', type: () => ResponseHeader },
    { id: 2, name: 'domain', protoName: 'domain', kind: 'message', type: () => Domain },
  ],
  read: readGetResponse,
  write: writeGetResponse,
};

function readGetResponse(from: FieldReader, outer: number): GetResponse {
  let $header: ResponseHeader | undefined;
  let $domain: Domain | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $header = readResponseHeader(from, from.enter());
        break;
      case 2:
        $domain = readDomain(from, from.enter());
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { header: $header, domain: $domain };
}

function writeGetResponse(to: FieldWriter, message: runtime.Init<GetResponse>): void {
  if (message.header !== undefined) {
    const begun = to.begin(1);
    writeResponseHeader(to, message.header);
    to.end(begun);
  }
  if (message.domain !== undefined) {
    const begun = to.begin(2);
    writeDomain(to, message.domain);
    to.end(begun);
  }
}

export interface Domain {
  readonly name: string;
  readonly lease: Lease | undefined;
  readonly leftMs: number;
  readonly queueLength: number;
  readonly waiters: readonly Waiter[];
  readonly coolDownLeftMs: number;
  readonly details: DomainDetails | undefined;
}

export const Domain: runtime.MessageType<Domain> = {
  name: 'fencepost.v1.Domain',
  fields: [
    { id: 1, name: 'name', protoName: 'name', kind: 'string' },
    { id: 2, name: 'lease', protoName: 'lease', kind: 'message', type: () => Lease },
    { id: 3, name: 'leftMs', protoName: 'left_ms', kind: 'uint32' },
    { id: 4, name: 'queueLength', protoName: 'queue_length', kind: 'uint32' },
    { id: 5, name: 'waiters', protoName: 'waiters', kind: 'message', type: () => Waiter, many: 'list' },
    { id: 6, name: 'coolDownLeftMs', protoName: 'cool_down_left_ms', kind: 'uint32' },
    { id: 7, name: 'details', protoName: 'details', kind: 'message', type: () => DomainDetails },
  ],
  read: readDomain,
  write: writeDomain,
};

function readDomain(from: FieldReader, outer: number): Domain {
  let $name: string = '';
  let $lease: Lease | undefined;
  let $leftMs: number = 0;
  let $queueLength: number = 0;
  let $waiters: Waiter[] | undefined;
  let $coolDownLeftMs: number = 0;
  let $details: DomainDetails | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $name = from.string();
        break;
      case 2:
        $lease = readLease(from, from.enter());
        break;
      case 3:
        $leftMs = from.uint32();
        break;
      case 4:
        $queueLength = from.uint32();
        break;
      case 5:
        ($waiters ??= []).push(readWaiter(from, from.enter()));
        break;
      case 6:
        $coolDownLeftMs = from.uint32();
        break;
      case 7:
        $details = readDomainDetails(from, from.enter());
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return {
    name: $name,
    lease: $lease,
    leftMs: $leftMs,
    queueLength: $queueLength,
    waiters: $waiters ?? runtime.EMPTY,
    coolDownLeftMs: $coolDownLeftMs,
    details: $details,
  };
}

function writeDomain(to: FieldWriter, message: runtime.Init<Domain>): void {
  if (message.name !== undefined && message.name !== '') to.string(1, message.name);
  if (message.lease !== undefined) {
    const begun = to.begin(2);
    writeLease(to, message.lease);
    to.end(begun);
  }
  if (message.leftMs !== undefined && message.leftMs !== 0) to.uint32(3, message.leftMs, 'leftMs');
  if (message.queueLength !== undefined && message.queueLength !== 0) to.uint32(4, message.queueLength, 'queueLength');
  for (const value of message.waiters ?? runtime.EMPTY) {
    const begun = to.begin(5);
    writeWaiter(to, value);
    to.end(begun);
  }
  if (message.coolDownLeftMs !== undefined && message.coolDownLeftMs !== 0)
    to.uint32(6, message.coolDownLeftMs, 'coolDownLeftMs');
  if (message.details !== undefined) {
    const begun = to.begin(7);
    writeDomainDetails(to, message.details);
    to.end(begun);
  }
}

export interface DomainDetails {
  readonly principal: string;
  readonly waitingSinceUnixMs: runtime.Int64;
  readonly possibleDeadlock: boolean;
  readonly holderWaitsFor: string;
}

export const DomainDetails: runtime.MessageType<DomainDetails> = {
  name: 'fencepost.v1.DomainDetails',
  fields: [
    { id: 1, name: 'principal', protoName: 'principal', kind: 'string' },
    { id: 2, name: 'waitingSinceUnixMs', protoName: 'waiting_since_unix_ms', kind: 'int64' },
    { id: 3, name: 'possibleDeadlock', protoName: 'possible_deadlock', kind: 'bool' },
    { id: 4, name: 'holderWaitsFor', protoName: 'holder_waits_for', kind: 'string' },
  ],
  read: readDomainDetails,
  write: writeDomainDetails,
};

function readDomainDetails(from: FieldReader, outer: number): DomainDetails {
  let $principal: string = '';
  let $waitingSinceUnixMs: runtime.Int64 = 0;
  let $possibleDeadlock: boolean = false;
  let $holderWaitsFor: string = '';
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $principal = from.string();
        break;
      case 2:
        $waitingSinceUnixMs = from.exactInteger();
        break;
      case 3:
        $possibleDeadlock = from.bool();
        break;
      case 4:
        $holderWaitsFor = from.string();
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return {
    principal: $principal,
    waitingSinceUnixMs: $waitingSinceUnixMs,
    possibleDeadlock: $possibleDeadlock,
    holderWaitsFor: $holderWaitsFor,
  };
}

function writeDomainDetails(to: FieldWriter, message: runtime.Init<DomainDetails>): void {
  if (message.principal !== undefined && message.principal !== '') to.string(1, message.principal);
  if (message.waitingSinceUnixMs !== undefined && message.waitingSinceUnixMs !== 0)
    to.int64(2, message.waitingSinceUnixMs, 'waitingSinceUnixMs');
  if (message.possibleDeadlock !== undefined && message.possibleDeadlock !== false)
    to.bool(3, message.possibleDeadlock);
  if (message.holderWaitsFor !== undefined && message.holderWaitsFor !== '') to.string(4, message.holderWaitsFor);
}

export interface Waiter {
  readonly holder: string;
  readonly metadata: readonly runtime.Pair<string>[];
  readonly queuedAtUnixMs: runtime.Int64;
}

export const Waiter: runtime.MessageType<Waiter> = {
  name: 'fencepost.v1.Waiter',
  fields: [
    { id: 1, name: 'holder', protoName: 'holder', kind: 'string' },
    { id: 2, name: 'metadata', protoName: 'metadata', kind: 'string', many: 'map' },
    { id: 3, name: 'queuedAtUnixMs', protoName: 'queued_at_unix_ms', kind: 'int64' },
  ],
  read: readWaiter,
  write: writeWaiter,
};

function readWaiter(from: FieldReader, outer: number): Waiter {
  let $holder: string = '';
  let $metadata: runtime.Pair<string>[] | undefined;
  let $queuedAtUnixMs: runtime.Int64 = 0;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $holder = from.string();
        break;
      case 2:
        ($metadata ??= []).push(from.pair((from) => from.string()));
        break;
      case 3:
        $queuedAtUnixMs = from.exactInteger();
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { holder: $holder, metadata: runtime.mapOf($metadata), queuedAtUnixMs: $queuedAtUnixMs };
}

function writeWaiter(to: FieldWriter, message: runtime.Init<Waiter>): void {
  if (message.holder !== undefined && message.holder !== '') to.string(1, message.holder);
  for (const [key, value] of message.metadata ?? runtime.EMPTY) {
    const begun = to.begin(2);
    to.string(1, key);
    to.string(2, value);
    to.end(begun);
  }
  if (message.queuedAtUnixMs !== undefined && message.queuedAtUnixMs !== 0)
    to.int64(3, message.queuedAtUnixMs, 'queuedAtUnixMs');
}

export interface ListRequest {
  readonly prefix: string;
  readonly pageSize: number;
  readonly pageToken: string;
  readonly freshness: Freshness | number;
  readonly query: ListQuery | undefined;
}

export const ListRequest: runtime.MessageType<ListRequest> = {
  name: 'fencepost.v1.ListRequest',
  fields: [
    { id: 1, name: 'prefix', protoName: 'prefix', kind: 'string' },
    { id: 2, name: 'pageSize', protoName: 'page_size', kind: 'uint32' },
    { id: 3, name: 'pageToken', protoName: 'page_token', kind: 'string' },
    { id: 4, name: 'freshness', protoName: 'freshness', kind: 'enum', type: Freshness },
    { id: 5, name: 'query', protoName: 'query', kind: 'message', type: () => ListQuery },
  ],
  read: readListRequest,
  write: writeListRequest,
};

function readListRequest(from: FieldReader, outer: number): ListRequest {
  let $prefix: string = '';
  let $pageSize: number = 0;
  let $pageToken: string = '';
  let $freshness: Freshness | number = 'unspecified';
  let $query: ListQuery | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $prefix = from.string();
        break;
      case 2:
        $pageSize = from.uint32();
        break;
      case 3:
        $pageToken = from.string();
        break;
      case 4:
        $freshness = from.label(Freshness.labels);
        break;
      case 5:
        $query = readListQuery(from, from.enter());
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { prefix: $prefix, pageSize: $pageSize, pageToken: $pageToken, freshness: $freshness, query: $query };
}

function writeListRequest(to: FieldWriter, message: runtime.Init<ListRequest>): void {
  if (message.prefix !== undefined && message.prefix !== '') to.string(1, message.prefix);
  if (message.pageSize !== undefined && message.pageSize !== 0) to.uint32(2, message.pageSize, 'pageSize');
  if (message.pageToken !== undefined && message.pageToken !== '') to.string(3, message.pageToken);
  if (message.freshness !== undefined && message.freshness !== 'unspecified')
    to.label(4, message.freshness, Freshness.labels);
  if (message.query !== undefined) {
    const begun = to.begin(5);
    writeListQuery(to, message.query);
    to.end(begun);
  }
}

export interface ListQuery {
  readonly sort: ListSort | number;
  readonly waiting: boolean;
  readonly possibleDeadlock: boolean;
  readonly principal: string;
}

export const ListQuery: runtime.MessageType<ListQuery> = {
  name: 'fencepost.v1.ListQuery',
  fields: [
    { id: 1, name: 'sort', protoName: 'sort', kind: 'enum', type: ListSort },
    { id: 2, name: 'waiting', protoName: 'waiting', kind: 'bool' },
    { id: 3, name: 'possibleDeadlock', protoName: 'possible_deadlock', kind: 'bool' },
    { id: 4, name: 'principal', protoName: 'principal', kind: 'string' },
  ],
  read: readListQuery,
  write: writeListQuery,
};

function readListQuery(from: FieldReader, outer: number): ListQuery {
  let $sort: ListSort | number = 'unspecified';
  let $waiting: boolean = false;
  let $possibleDeadlock: boolean = false;
  let $principal: string = '';
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $sort = from.label(ListSort.labels);
        break;
      case 2:
        $waiting = from.bool();
        break;
      case 3:
        $possibleDeadlock = from.bool();
        break;
      case 4:
        $principal = from.string();
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { sort: $sort, waiting: $waiting, possibleDeadlock: $possibleDeadlock, principal: $principal };
}

function writeListQuery(to: FieldWriter, message: runtime.Init<ListQuery>): void {
  if (message.sort !== undefined && message.sort !== 'unspecified') to.label(1, message.sort, ListSort.labels);
  if (message.waiting !== undefined && message.waiting !== false) to.bool(2, message.waiting);
  if (message.possibleDeadlock !== undefined && message.possibleDeadlock !== false)
    to.bool(3, message.possibleDeadlock);
  if (message.principal !== undefined && message.principal !== '') to.string(4, message.principal);
}

export interface ListScan {
  readonly nowUnixMs: runtime.Int64;
  readonly truncated: boolean;
}

export const ListScan: runtime.MessageType<ListScan> = {
  name: 'fencepost.v1.ListScan',
  fields: [
    { id: 1, name: 'nowUnixMs', protoName: 'now_unix_ms', kind: 'int64' },
    { id: 2, name: 'truncated', protoName: 'truncated', kind: 'bool' },
  ],
  read: readListScan,
  write: writeListScan,
};

function readListScan(from: FieldReader, outer: number): ListScan {
  let $nowUnixMs: runtime.Int64 = 0;
  let $truncated: boolean = false;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $nowUnixMs = from.exactInteger();
        break;
      case 2:
        $truncated = from.bool();
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { nowUnixMs: $nowUnixMs, truncated: $truncated };
}

function writeListScan(to: FieldWriter, message: runtime.Init<ListScan>): void {
  if (message.nowUnixMs !== undefined && message.nowUnixMs !== 0) to.int64(1, message.nowUnixMs, 'nowUnixMs');
  if (message.truncated !== undefined && message.truncated !== false) to.bool(2, message.truncated);
}

export interface ListResponse {
  readonly header: ResponseHeader | undefined;
  readonly domains: readonly Domain[];
  readonly nextPageToken: string;
  readonly scan: ListScan | undefined;
}

export const ListResponse: runtime.MessageType<ListResponse> = {
  name: 'fencepost.v1.ListResponse',
  fields: [
    { id: 1, name: 'header', protoName: 'header', kind: 'message', type: () => ResponseHeader },
    { id: 2, name: 'domains', protoName: 'domains', kind: 'message', type: () => Domain, many: 'list' },
    { id: 3, name: 'nextPageToken', protoName: 'next_page_token', kind: 'string' },
    { id: 4, name: 'scan', protoName: 'scan', kind: 'message', type: () => ListScan },
  ],
  read: readListResponse,
  write: writeListResponse,
};

function readListResponse(from: FieldReader, outer: number): ListResponse {
  let $header: ResponseHeader | undefined;
  let $domains: Domain[] | undefined;
  let $nextPageToken: string = '';
  let $scan: ListScan | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $header = readResponseHeader(from, from.enter());
        break;
      case 2:
        ($domains ??= []).push(readDomain(from, from.enter()));
        break;
      case 3:
        $nextPageToken = from.string();
        break;
      case 4:
        $scan = readListScan(from, from.enter());
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { header: $header, domains: $domains ?? runtime.EMPTY, nextPageToken: $nextPageToken, scan: $scan };
}

function writeListResponse(to: FieldWriter, message: runtime.Init<ListResponse>): void {
  if (message.header !== undefined) {
    const begun = to.begin(1);
    writeResponseHeader(to, message.header);
    to.end(begun);
  }
  for (const value of message.domains ?? runtime.EMPTY) {
    const begun = to.begin(2);
    writeDomain(to, value);
    to.end(begun);
  }
  if (message.nextPageToken !== undefined && message.nextPageToken !== '') to.string(3, message.nextPageToken);
  if (message.scan !== undefined) {
    const begun = to.begin(4);
    writeListScan(to, message.scan);
    to.end(begun);
  }
}

export interface RunEnd {
  readonly dueAtUnixMs: runtime.Int64;
  readonly atUnixMs: runtime.Int64;
  readonly by: string;
  readonly note: string;
}

export const RunEnd: runtime.MessageType<RunEnd> = {
  name: 'fencepost.v1.RunEnd',
  fields: [
    { id: 1, name: 'dueAtUnixMs', protoName: 'due_at_unix_ms', kind: 'int64' },
    { id: 2, name: 'atUnixMs', protoName: 'at_unix_ms', kind: 'int64' },
    { id: 3, name: 'by', protoName: 'by', kind: 'string' },
    { id: 4, name: 'note', protoName: 'note', kind: 'string' },
  ],
  read: readRunEnd,
  write: writeRunEnd,
};

function readRunEnd(from: FieldReader, outer: number): RunEnd {
  let $dueAtUnixMs: runtime.Int64 = 0;
  let $atUnixMs: runtime.Int64 = 0;
  let $by: string = '';
  let $note: string = '';
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $dueAtUnixMs = from.exactInteger();
        break;
      case 2:
        $atUnixMs = from.exactInteger();
        break;
      case 3:
        $by = from.string();
        break;
      case 4:
        $note = from.string();
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { dueAtUnixMs: $dueAtUnixMs, atUnixMs: $atUnixMs, by: $by, note: $note };
}

function writeRunEnd(to: FieldWriter, message: runtime.Init<RunEnd>): void {
  if (message.dueAtUnixMs !== undefined && message.dueAtUnixMs !== 0) to.int64(1, message.dueAtUnixMs, 'dueAtUnixMs');
  if (message.atUnixMs !== undefined && message.atUnixMs !== 0) to.int64(2, message.atUnixMs, 'atUnixMs');
  if (message.by !== undefined && message.by !== '') to.string(3, message.by);
  if (message.note !== undefined && message.note !== '') to.string(4, message.note);
}

export interface Schedule {
  readonly domain: string;
  readonly spec: ScheduleSpec | undefined;
  readonly state: ScheduleState | number;
  readonly explanation: string;
  readonly run: Run | undefined;
  readonly nextDueAtUnixMs: runtime.Int64;
  readonly late: boolean;
  readonly replicas: number;
  readonly lastSuccess: RunEnd | undefined;
  readonly lastError: RunEnd | undefined;
  readonly lastSkip: RunEnd | undefined;
}

export const Schedule: runtime.MessageType<Schedule> = {
  name: 'fencepost.v1.Schedule',
  fields: [
    { id: 1, name: 'domain', protoName: 'domain', kind: 'string' },
    { id: 2, name: 'spec', protoName: 'spec', kind: 'message', type: () => ScheduleSpec },
    { id: 3, name: 'state', protoName: 'state', kind: 'enum', type: ScheduleState },
    { id: 4, name: 'explanation', protoName: 'explanation', kind: 'string' },
    { id: 5, name: 'run', protoName: 'run', kind: 'message', type: () => Run },
    { id: 6, name: 'nextDueAtUnixMs', protoName: 'next_due_at_unix_ms', kind: 'int64' },
    { id: 7, name: 'late', protoName: 'late', kind: 'bool' },
    { id: 8, name: 'replicas', protoName: 'replicas', kind: 'uint32' },
    { id: 9, name: 'lastSuccess', protoName: 'last_success', kind: 'message', type: () => RunEnd },
    { id: 10, name: 'lastError', protoName: 'last_error', kind: 'message', type: () => RunEnd },
    { id: 11, name: 'lastSkip', protoName: 'last_skip', kind: 'message', type: () => RunEnd },
  ],
  read: readSchedule,
  write: writeSchedule,
};

function readSchedule(from: FieldReader, outer: number): Schedule {
  let $domain: string = '';
  let $spec: ScheduleSpec | undefined;
  let $state: ScheduleState | number = 'unspecified';
  let $explanation: string = '';
  let $run: Run | undefined;
  let $nextDueAtUnixMs: runtime.Int64 = 0;
  let $late: boolean = false;
  let $replicas: number = 0;
  let $lastSuccess: RunEnd | undefined;
  let $lastError: RunEnd | undefined;
  let $lastSkip: RunEnd | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $domain = from.string();
        break;
      case 2:
        $spec = readScheduleSpec(from, from.enter());
        break;
      case 3:
        $state = from.label(ScheduleState.labels);
        break;
      case 4:
        $explanation = from.string();
        break;
      case 5:
        $run = readRun(from, from.enter());
        break;
      case 6:
        $nextDueAtUnixMs = from.exactInteger();
        break;
      case 7:
        $late = from.bool();
        break;
      case 8:
        $replicas = from.uint32();
        break;
      case 9:
        $lastSuccess = readRunEnd(from, from.enter());
        break;
      case 10:
        $lastError = readRunEnd(from, from.enter());
        break;
      case 11:
        $lastSkip = readRunEnd(from, from.enter());
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return {
    domain: $domain,
    spec: $spec,
    state: $state,
    explanation: $explanation,
    run: $run,
    nextDueAtUnixMs: $nextDueAtUnixMs,
    late: $late,
    replicas: $replicas,
    lastSuccess: $lastSuccess,
    lastError: $lastError,
    lastSkip: $lastSkip,
  };
}

function writeSchedule(to: FieldWriter, message: runtime.Init<Schedule>): void {
  if (message.domain !== undefined && message.domain !== '') to.string(1, message.domain);
  if (message.spec !== undefined) {
    const begun = to.begin(2);
    writeScheduleSpec(to, message.spec);
    to.end(begun);
  }
  if (message.state !== undefined && message.state !== 'unspecified') to.label(3, message.state, ScheduleState.labels);
  if (message.explanation !== undefined && message.explanation !== '') to.string(4, message.explanation);
  if (message.run !== undefined) {
    const begun = to.begin(5);
    writeRun(to, message.run);
    to.end(begun);
  }
  if (message.nextDueAtUnixMs !== undefined && message.nextDueAtUnixMs !== 0)
    to.int64(6, message.nextDueAtUnixMs, 'nextDueAtUnixMs');
  if (message.late !== undefined && message.late !== false) to.bool(7, message.late);
  if (message.replicas !== undefined && message.replicas !== 0) to.uint32(8, message.replicas, 'replicas');
  if (message.lastSuccess !== undefined) {
    const begun = to.begin(9);
    writeRunEnd(to, message.lastSuccess);
    to.end(begun);
  }
  if (message.lastError !== undefined) {
    const begun = to.begin(10);
    writeRunEnd(to, message.lastError);
    to.end(begun);
  }
  if (message.lastSkip !== undefined) {
    const begun = to.begin(11);
    writeRunEnd(to, message.lastSkip);
    to.end(begun);
  }
}

export interface ListSchedulesRequest {
  readonly prefix: string;
  readonly pageToken: string;
  readonly exact: boolean;
}

export const ListSchedulesRequest: runtime.MessageType<ListSchedulesRequest> = {
  name: 'fencepost.v1.ListSchedulesRequest',
  fields: [
    { id: 1, name: 'prefix', protoName: 'prefix', kind: 'string' },
    { id: 2, name: 'pageToken', protoName: 'page_token', kind: 'string' },
    { id: 3, name: 'exact', protoName: 'exact', kind: 'bool' },
  ],
  read: readListSchedulesRequest,
  write: writeListSchedulesRequest,
};

function readListSchedulesRequest(from: FieldReader, outer: number): ListSchedulesRequest {
  let $prefix: string = '';
  let $pageToken: string = '';
  let $exact: boolean = false;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $prefix = from.string();
        break;
      case 2:
        $pageToken = from.string();
        break;
      case 3:
        $exact = from.bool();
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { prefix: $prefix, pageToken: $pageToken, exact: $exact };
}

function writeListSchedulesRequest(to: FieldWriter, message: runtime.Init<ListSchedulesRequest>): void {
  if (message.prefix !== undefined && message.prefix !== '') to.string(1, message.prefix);
  if (message.pageToken !== undefined && message.pageToken !== '') to.string(2, message.pageToken);
  if (message.exact !== undefined && message.exact !== false) to.bool(3, message.exact);
}

export interface ListSchedulesResponse {
  readonly schedules: readonly Schedule[];
  readonly nextPageToken: string;
}

export const ListSchedulesResponse: runtime.MessageType<ListSchedulesResponse> = {
  name: 'fencepost.v1.ListSchedulesResponse',
  fields: [
    { id: 1, name: 'schedules', protoName: 'schedules', kind: 'message', type: () => Schedule, many: 'list' },
    { id: 2, name: 'nextPageToken', protoName: 'next_page_token', kind: 'string' },
  ],
  read: readListSchedulesResponse,
  write: writeListSchedulesResponse,
};

function readListSchedulesResponse(from: FieldReader, outer: number): ListSchedulesResponse {
  let $schedules: Schedule[] | undefined;
  let $nextPageToken: string = '';
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        ($schedules ??= []).push(readSchedule(from, from.enter()));
        break;
      case 2:
        $nextPageToken = from.string();
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { schedules: $schedules ?? runtime.EMPTY, nextPageToken: $nextPageToken };
}

function writeListSchedulesResponse(to: FieldWriter, message: runtime.Init<ListSchedulesResponse>): void {
  for (const value of message.schedules ?? runtime.EMPTY) {
    const begun = to.begin(1);
    writeSchedule(to, value);
    to.end(begun);
  }
  if (message.nextPageToken !== undefined && message.nextPageToken !== '') to.string(2, message.nextPageToken);
}

export interface WatchRequest {
  readonly prefix: string;
  readonly startRevision: runtime.Int64;
}

export const WatchRequest: runtime.MessageType<WatchRequest> = {
  name: 'fencepost.v1.WatchRequest',
  fields: [
    { id: 1, name: 'prefix', protoName: 'prefix', kind: 'string' },
    { id: 2, name: 'startRevision', protoName: 'start_revision', kind: 'int64' },
  ],
  read: readWatchRequest,
  write: writeWatchRequest,
};

function readWatchRequest(from: FieldReader, outer: number): WatchRequest {
  let $prefix: string = '';
  let $startRevision: runtime.Int64 = 0;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $prefix = from.string();
        break;
      case 2:
        $startRevision = from.exactInteger();
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { prefix: $prefix, startRevision: $startRevision };
}

function writeWatchRequest(to: FieldWriter, message: runtime.Init<WatchRequest>): void {
  if (message.prefix !== undefined && message.prefix !== '') to.string(1, message.prefix);
  if (message.startRevision !== undefined && message.startRevision !== 0)
    to.int64(2, message.startRevision, 'startRevision');
}

export interface WatchResponse {
  readonly header: ResponseHeader | undefined;
  readonly events: WatchEvents | undefined;
  readonly progress: WatchProgress | undefined;
  readonly compacted: WatchCompacted | undefined;
}

export const WatchResponse: runtime.MessageType<WatchResponse> = {
  name: 'fencepost.v1.WatchResponse',
  fields: [
    { id: 1, name: 'header', protoName: 'header', kind: 'message', type: () => ResponseHeader },
    { id: 2, name: 'events', protoName: 'events', kind: 'message', type: () => WatchEvents, oneof: 'body' },
    { id: 3, name: 'progress', protoName: 'progress', kind: 'message', type: () => WatchProgress, oneof: 'body' },
    { id: 4, name: 'compacted', protoName: 'compacted', kind: 'message', type: () => WatchCompacted, oneof: 'body' },
  ],
  read: readWatchResponse,
  write: writeWatchResponse,
};

function readWatchResponse(from: FieldReader, outer: number): WatchResponse {
  let $header: ResponseHeader | undefined;
  let $events: WatchEvents | undefined;
  let $progress: WatchProgress | undefined;
  let $compacted: WatchCompacted | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $header = readResponseHeader(from, from.enter());
        break;
      case 2:
        $events = readWatchEvents(from, from.enter());
        break;
      case 3:
        $progress = readWatchProgress(from, from.enter());
        break;
      case 4:
        $compacted = readWatchCompacted(from, from.enter());
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { header: $header, events: $events, progress: $progress, compacted: $compacted };
}

function writeWatchResponse(to: FieldWriter, message: runtime.Init<WatchResponse>): void {
  if (message.header !== undefined) {
    const begun = to.begin(1);
    writeResponseHeader(to, message.header);
    to.end(begun);
  }
  if (message.events !== undefined) {
    const begun = to.begin(2);
    writeWatchEvents(to, message.events);
    to.end(begun);
  }
  if (message.progress !== undefined) {
    const begun = to.begin(3);
    writeWatchProgress(to, message.progress);
    to.end(begun);
  }
  if (message.compacted !== undefined) {
    const begun = to.begin(4);
    writeWatchCompacted(to, message.compacted);
    to.end(begun);
  }
}

export interface WatchEvents {
  readonly events: readonly Event[];
}

export const WatchEvents: runtime.MessageType<WatchEvents> = {
  name: 'fencepost.v1.WatchEvents',
  fields: [{ id: 1, name: 'events', protoName: 'events', kind: 'message', type: () => Event, many: 'list' }],
  read: readWatchEvents,
  write: writeWatchEvents,
};

function readWatchEvents(from: FieldReader, outer: number): WatchEvents {
  let $events: Event[] | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        ($events ??= []).push(readEvent(from, from.enter()));
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { events: $events ?? runtime.EMPTY };
}

function writeWatchEvents(to: FieldWriter, message: runtime.Init<WatchEvents>): void {
  for (const value of message.events ?? runtime.EMPTY) {
    const begun = to.begin(1);
    writeEvent(to, value);
    to.end(begun);
  }
}

export interface WatchProgress {}

export const WatchProgress: runtime.MessageType<WatchProgress> = {
  name: 'fencepost.v1.WatchProgress',
  fields: [],
  read: readWatchProgress,
  write: writeWatchProgress,
};

function readWatchProgress(from: FieldReader, outer: number): WatchProgress {
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return {};
}

function writeWatchProgress(_to: FieldWriter, _message: runtime.Init<WatchProgress>): void {}

export interface WatchCompacted {
  readonly oldestRevision: runtime.Int64;
}

export const WatchCompacted: runtime.MessageType<WatchCompacted> = {
  name: 'fencepost.v1.WatchCompacted',
  fields: [{ id: 1, name: 'oldestRevision', protoName: 'oldest_revision', kind: 'int64' }],
  read: readWatchCompacted,
  write: writeWatchCompacted,
};

function readWatchCompacted(from: FieldReader, outer: number): WatchCompacted {
  let $oldestRevision: runtime.Int64 = 0;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $oldestRevision = from.exactInteger();
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { oldestRevision: $oldestRevision };
}

function writeWatchCompacted(to: FieldWriter, message: runtime.Init<WatchCompacted>): void {
  if (message.oldestRevision !== undefined && message.oldestRevision !== 0)
    to.int64(1, message.oldestRevision, 'oldestRevision');
}

export interface Event {
  readonly revision: runtime.Int64;
  readonly granted: Lease | undefined;
  readonly ended: Ended | undefined;
  readonly queueChanged: QueueChanged | undefined;
  readonly endedAtUnixMs: runtime.Int64;
}

export const Event: runtime.MessageType<Event> = {
  name: 'fencepost.v1.Event',
  fields: [
    { id: 1, name: 'revision', protoName: 'revision', kind: 'int64' },
    { id: 2, name: 'granted', protoName: 'granted', kind: 'message', type: () => Lease, oneof: 'change' },
    { id: 3, name: 'ended', protoName: 'ended', kind: 'message', type: () => Ended, oneof: 'change' },
    {
      id: 4,
      name: 'queueChanged',
      protoName: 'queue_changed',
      kind: 'message',
      type: () => QueueChanged,
      oneof: 'change',
    },
    { id: 5, name: 'endedAtUnixMs', protoName: 'ended_at_unix_ms', kind: 'int64' },
  ],
  read: readEvent,
  write: writeEvent,
};

function readEvent(from: FieldReader, outer: number): Event {
  let $revision: runtime.Int64 = 0;
  let $granted: Lease | undefined;
  let $ended: Ended | undefined;
  let $queueChanged: QueueChanged | undefined;
  let $endedAtUnixMs: runtime.Int64 = 0;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $revision = from.exactInteger();
        break;
      case 2:
        $granted = readLease(from, from.enter());
        break;
      case 3:
        $ended = readEnded(from, from.enter());
        break;
      case 4:
        $queueChanged = readQueueChanged(from, from.enter());
        break;
      case 5:
        $endedAtUnixMs = from.exactInteger();
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return {
    revision: $revision,
    granted: $granted,
    ended: $ended,
    queueChanged: $queueChanged,
    endedAtUnixMs: $endedAtUnixMs,
  };
}

function writeEvent(to: FieldWriter, message: runtime.Init<Event>): void {
  if (message.revision !== undefined && message.revision !== 0) to.int64(1, message.revision, 'revision');
  if (message.granted !== undefined) {
    const begun = to.begin(2);
    writeLease(to, message.granted);
    to.end(begun);
  }
  if (message.ended !== undefined) {
    const begun = to.begin(3);
    writeEnded(to, message.ended);
    to.end(begun);
  }
  if (message.queueChanged !== undefined) {
    const begun = to.begin(4);
    writeQueueChanged(to, message.queueChanged);
    to.end(begun);
  }
  if (message.endedAtUnixMs !== undefined && message.endedAtUnixMs !== 0)
    to.int64(5, message.endedAtUnixMs, 'endedAtUnixMs');
}

export interface QueueChanged {
  readonly domain: string;
  readonly queueLength: number;
}

export const QueueChanged: runtime.MessageType<QueueChanged> = {
  name: 'fencepost.v1.QueueChanged',
  fields: [
    { id: 1, name: 'domain', protoName: 'domain', kind: 'string' },
    { id: 2, name: 'queueLength', protoName: 'queue_length', kind: 'uint32' },
  ],
  read: readQueueChanged,
  write: writeQueueChanged,
};

function readQueueChanged(from: FieldReader, outer: number): QueueChanged {
  let $domain: string = '';
  let $queueLength: number = 0;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $domain = from.string();
        break;
      case 2:
        $queueLength = from.uint32();
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { domain: $domain, queueLength: $queueLength };
}

function writeQueueChanged(to: FieldWriter, message: runtime.Init<QueueChanged>): void {
  if (message.domain !== undefined && message.domain !== '') to.string(1, message.domain);
  if (message.queueLength !== undefined && message.queueLength !== 0) to.uint32(2, message.queueLength, 'queueLength');
}

export interface PipelineRequest {
  readonly operations: readonly Operation[];
}

export const PipelineRequest: runtime.MessageType<PipelineRequest> = {
  name: 'fencepost.v1.PipelineRequest',
  fields: [
    { id: 1, name: 'operations', protoName: 'operations', kind: 'message', type: () => Operation, many: 'list' },
  ],
  read: readPipelineRequest,
  write: writePipelineRequest,
};

function readPipelineRequest(from: FieldReader, outer: number): PipelineRequest {
  let $operations: Operation[] | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        ($operations ??= []).push(readOperation(from, from.enter()));
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { operations: $operations ?? runtime.EMPTY };
}

function writePipelineRequest(to: FieldWriter, message: runtime.Init<PipelineRequest>): void {
  for (const value of message.operations ?? runtime.EMPTY) {
    const begun = to.begin(1);
    writeOperation(to, value);
    to.end(begun);
  }
}

export interface Operation {
  readonly id: number;
  readonly timeoutMs: number;
  readonly acquire: AcquireRequest | undefined;
  readonly renew: RenewRequest | undefined;
  readonly release: ReleaseRequest | undefined;
  readonly withdraw: WithdrawRequest | undefined;
  readonly unordered: boolean;
}

export const Operation: runtime.MessageType<Operation> = {
  name: 'fencepost.v1.Operation',
  fields: [
    { id: 1, name: 'id', protoName: 'id', kind: 'uint32' },
    { id: 2, name: 'timeoutMs', protoName: 'timeout_ms', kind: 'uint32' },
    { id: 3, name: 'acquire', protoName: 'acquire', kind: 'message', type: () => AcquireRequest, oneof: 'operation' },
    { id: 4, name: 'renew', protoName: 'renew', kind: 'message', type: () => RenewRequest, oneof: 'operation' },
    { id: 5, name: 'release', protoName: 'release', kind: 'message', type: () => ReleaseRequest, oneof: 'operation' },
    {
      id: 6,
      name: 'withdraw',
      protoName: 'withdraw',
      kind: 'message',
      type: () => WithdrawRequest,
      oneof: 'operation',
    },
    { id: 7, name: 'unordered', protoName: 'unordered', kind: 'bool' },
  ],
  read: readOperation,
  write: writeOperation,
};

function readOperation(from: FieldReader, outer: number): Operation {
  let $id: number = 0;
  let $timeoutMs: number = 0;
  let $acquire: AcquireRequest | undefined;
  let $renew: RenewRequest | undefined;
  let $release: ReleaseRequest | undefined;
  let $withdraw: WithdrawRequest | undefined;
  let $unordered: boolean = false;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $id = from.uint32();
        break;
      case 2:
        $timeoutMs = from.uint32();
        break;
      case 3:
        $acquire = readAcquireRequest(from, from.enter());
        break;
      case 4:
        $renew = readRenewRequest(from, from.enter());
        break;
      case 5:
        $release = readReleaseRequest(from, from.enter());
        break;
      case 6:
        $withdraw = readWithdrawRequest(from, from.enter());
        break;
      case 7:
        $unordered = from.bool();
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return {
    id: $id,
    timeoutMs: $timeoutMs,
    acquire: $acquire,
    renew: $renew,
    release: $release,
    withdraw: $withdraw,
    unordered: $unordered,
  };
}

function writeOperation(to: FieldWriter, message: runtime.Init<Operation>): void {
  if (message.id !== undefined && message.id !== 0) to.uint32(1, message.id, 'id');
  if (message.timeoutMs !== undefined && message.timeoutMs !== 0) to.uint32(2, message.timeoutMs, 'timeoutMs');
  if (message.acquire !== undefined) {
    const begun = to.begin(3);
    writeAcquireRequest(to, message.acquire);
    to.end(begun);
  }
  if (message.renew !== undefined) {
    const begun = to.begin(4);
    writeRenewRequest(to, message.renew);
    to.end(begun);
  }
  if (message.release !== undefined) {
    const begun = to.begin(5);
    writeReleaseRequest(to, message.release);
    to.end(begun);
  }
  if (message.withdraw !== undefined) {
    const begun = to.begin(6);
    writeWithdrawRequest(to, message.withdraw);
    to.end(begun);
  }
  if (message.unordered !== undefined && message.unordered !== false) to.bool(7, message.unordered);
}

export interface PipelineResponse {
  readonly header: ResponseHeader | undefined;
  readonly results: readonly OperationResult[];
}

export const PipelineResponse: runtime.MessageType<PipelineResponse> = {
  name: 'fencepost.v1.PipelineResponse',
  fields: [
    { id: 1, name: 'header', protoName: 'header', kind: 'message', type: () => ResponseHeader },
    { id: 2, name: 'results', protoName: 'results', kind: 'message', type: () => OperationResult, many: 'list' },
  ],
  read: readPipelineResponse,
  write: writePipelineResponse,
};

function readPipelineResponse(from: FieldReader, outer: number): PipelineResponse {
  let $header: ResponseHeader | undefined;
  let $results: OperationResult[] | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $header = readResponseHeader(from, from.enter());
        break;
      case 2:
        ($results ??= []).push(readOperationResult(from, from.enter()));
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { header: $header, results: $results ?? runtime.EMPTY };
}

function writePipelineResponse(to: FieldWriter, message: runtime.Init<PipelineResponse>): void {
  if (message.header !== undefined) {
    const begun = to.begin(1);
    writeResponseHeader(to, message.header);
    to.end(begun);
  }
  for (const value of message.results ?? runtime.EMPTY) {
    const begun = to.begin(2);
    writeOperationResult(to, value);
    to.end(begun);
  }
}

export interface OperationResult {
  readonly id: number;
  readonly acquire: AcquireResponse | undefined;
  readonly renew: RenewResponse | undefined;
  readonly release: ReleaseResponse | undefined;
  readonly withdraw: WithdrawResponse | undefined;
  readonly error: OperationError | undefined;
}

export const OperationResult: runtime.MessageType<OperationResult> = {
  name: 'fencepost.v1.OperationResult',
  fields: [
    { id: 1, name: 'id', protoName: 'id', kind: 'uint32' },
    { id: 2, name: 'acquire', protoName: 'acquire', kind: 'message', type: () => AcquireResponse, oneof: 'result' },
    { id: 3, name: 'renew', protoName: 'renew', kind: 'message', type: () => RenewResponse, oneof: 'result' },
    { id: 4, name: 'release', protoName: 'release', kind: 'message', type: () => ReleaseResponse, oneof: 'result' },
    { id: 5, name: 'withdraw', protoName: 'withdraw', kind: 'message', type: () => WithdrawResponse, oneof: 'result' },
    { id: 6, name: 'error', protoName: 'error', kind: 'message', type: () => OperationError, oneof: 'result' },
  ],
  read: readOperationResult,
  write: writeOperationResult,
};

function readOperationResult(from: FieldReader, outer: number): OperationResult {
  let $id: number = 0;
  let $acquire: AcquireResponse | undefined;
  let $renew: RenewResponse | undefined;
  let $release: ReleaseResponse | undefined;
  let $withdraw: WithdrawResponse | undefined;
  let $error: OperationError | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $id = from.uint32();
        break;
      case 2:
        $acquire = readAcquireResponse(from, from.enter());
        break;
      case 3:
        $renew = readRenewResponse(from, from.enter());
        break;
      case 4:
        $release = readReleaseResponse(from, from.enter());
        break;
      case 5:
        $withdraw = readWithdrawResponse(from, from.enter());
        break;
      case 6:
        $error = readOperationError(from, from.enter());
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { id: $id, acquire: $acquire, renew: $renew, release: $release, withdraw: $withdraw, error: $error };
}

function writeOperationResult(to: FieldWriter, message: runtime.Init<OperationResult>): void {
  if (message.id !== undefined && message.id !== 0) to.uint32(1, message.id, 'id');
  if (message.acquire !== undefined) {
    const begun = to.begin(2);
    writeAcquireResponse(to, message.acquire);
    to.end(begun);
  }
  if (message.renew !== undefined) {
    const begun = to.begin(3);
    writeRenewResponse(to, message.renew);
    to.end(begun);
  }
  if (message.release !== undefined) {
    const begun = to.begin(4);
    writeReleaseResponse(to, message.release);
    to.end(begun);
  }
  if (message.withdraw !== undefined) {
    const begun = to.begin(5);
    writeWithdrawResponse(to, message.withdraw);
    to.end(begun);
  }
  if (message.error !== undefined) {
    const begun = to.begin(6);
    writeOperationError(to, message.error);
    to.end(begun);
  }
}

export interface OperationError {
  readonly code: number;
  readonly reason: string;
  readonly message: string;
  readonly outcomeUnknown: boolean;
  readonly retryDelayMs: number;
  readonly revision: runtime.Int64;
  readonly permanent: boolean;
}

export const OperationError: runtime.MessageType<OperationError> = {
  name: 'fencepost.v1.OperationError',
  fields: [
    { id: 1, name: 'code', protoName: 'code', kind: 'uint32' },
    { id: 2, name: 'reason', protoName: 'reason', kind: 'string' },
    { id: 3, name: 'message', protoName: 'message', kind: 'string' },
    { id: 4, name: 'outcomeUnknown', protoName: 'outcome_unknown', kind: 'bool' },
    { id: 5, name: 'retryDelayMs', protoName: 'retry_delay_ms', kind: 'uint32' },
    { id: 6, name: 'revision', protoName: 'revision', kind: 'int64' },
    { id: 7, name: 'permanent', protoName: 'permanent', kind: 'bool' },
  ],
  read: readOperationError,
  write: writeOperationError,
};

function readOperationError(from: FieldReader, outer: number): OperationError {
  let $code: number = 0;
  let $reason: string = '';
  let $message: string = '';
  let $outcomeUnknown: boolean = false;
  let $retryDelayMs: number = 0;
  let $revision: runtime.Int64 = 0;
  let $permanent: boolean = false;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $code = from.uint32();
        break;
      case 2:
        $reason = from.string();
        break;
      case 3:
        $message = from.string();
        break;
      case 4:
        $outcomeUnknown = from.bool();
        break;
      case 5:
        $retryDelayMs = from.uint32();
        break;
      case 6:
        $revision = from.exactInteger();
        break;
      case 7:
        $permanent = from.bool();
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return {
    code: $code,
    reason: $reason,
    message: $message,
    outcomeUnknown: $outcomeUnknown,
    retryDelayMs: $retryDelayMs,
    revision: $revision,
    permanent: $permanent,
  };
}

function writeOperationError(to: FieldWriter, message: runtime.Init<OperationError>): void {
  if (message.code !== undefined && message.code !== 0) to.uint32(1, message.code, 'code');
  if (message.reason !== undefined && message.reason !== '') to.string(2, message.reason);
  if (message.message !== undefined && message.message !== '') to.string(3, message.message);
  if (message.outcomeUnknown !== undefined && message.outcomeUnknown !== false) to.bool(4, message.outcomeUnknown);
  if (message.retryDelayMs !== undefined && message.retryDelayMs !== 0)
    to.uint32(5, message.retryDelayMs, 'retryDelayMs');
  if (message.revision !== undefined && message.revision !== 0) to.int64(6, message.revision, 'revision');
  if (message.permanent !== undefined && message.permanent !== false) to.bool(7, message.permanent);
}

export const BackupService = {
  saveSnapshot: {
    path: '/fencepost.v1.BackupService/SaveSnapshot',
    request: SaveSnapshotRequest,
    requestStream: false,
    response: SaveSnapshotResponse,
    responseStream: true,
  },
} as const;

export const ClusterService = {
  getStatus: {
    path: '/fencepost.v1.ClusterService/GetStatus',
    request: GetStatusRequest,
    requestStream: false,
    response: GetStatusResponse,
    responseStream: false,
  },
  transferLeadership: {
    path: '/fencepost.v1.ClusterService/TransferLeadership',
    request: TransferLeadershipRequest,
    requestStream: false,
    response: TransferLeadershipResponse,
    responseStream: false,
  },
  forceRelease: {
    path: '/fencepost.v1.ClusterService/ForceRelease',
    request: ForceReleaseRequest,
    requestStream: false,
    response: ForceReleaseResponse,
    responseStream: false,
  },
  changeLimits: {
    path: '/fencepost.v1.ClusterService/ChangeLimits',
    request: ChangeLimitsRequest,
    requestStream: false,
    response: ChangeLimitsResponse,
    responseStream: false,
  },
  changeSemaphore: {
    path: '/fencepost.v1.ClusterService/ChangeSemaphore',
    request: ChangeSemaphoreRequest,
    requestStream: false,
    response: ChangeSemaphoreResponse,
    responseStream: false,
  },
  listSemaphores: {
    path: '/fencepost.v1.ClusterService/ListSemaphores',
    request: ListSemaphoresRequest,
    requestStream: false,
    response: ListSemaphoresResponse,
    responseStream: false,
  },
  changeSchedule: {
    path: '/fencepost.v1.ClusterService/ChangeSchedule',
    request: ChangeScheduleRequest,
    requestStream: false,
    response: ChangeScheduleResponse,
    responseStream: false,
  },
  changeMembers: {
    path: '/fencepost.v1.ClusterService/ChangeMembers',
    request: ChangeMembersRequest,
    requestStream: false,
    response: ChangeMembersResponse,
    responseStream: false,
  },
  getStateHash: {
    path: '/fencepost.v1.ClusterService/GetStateHash',
    request: GetStateHashRequest,
    requestStream: false,
    response: GetStateHashResponse,
    responseStream: false,
  },
  getHistory: {
    path: '/fencepost.v1.ClusterService/GetHistory',
    request: GetHistoryRequest,
    requestStream: false,
    response: GetHistoryResponse,
    responseStream: false,
  },
} as const;

export const LeaseService = {
  acquire: {
    path: '/fencepost.v1.LeaseService/Acquire',
    request: AcquireRequest,
    requestStream: false,
    response: AcquireResponse,
    responseStream: false,
  },
  renew: {
    path: '/fencepost.v1.LeaseService/Renew',
    request: RenewRequest,
    requestStream: false,
    response: RenewResponse,
    responseStream: false,
  },
  release: {
    path: '/fencepost.v1.LeaseService/Release',
    request: ReleaseRequest,
    requestStream: false,
    response: ReleaseResponse,
    responseStream: false,
  },
  withdraw: {
    path: '/fencepost.v1.LeaseService/Withdraw',
    request: WithdrawRequest,
    requestStream: false,
    response: WithdrawResponse,
    responseStream: false,
  },
  verify: {
    path: '/fencepost.v1.LeaseService/Verify',
    request: VerifyRequest,
    requestStream: false,
    response: VerifyResponse,
    responseStream: false,
  },
  get: {
    path: '/fencepost.v1.LeaseService/Get',
    request: GetRequest,
    requestStream: false,
    response: GetResponse,
    responseStream: false,
  },
  list: {
    path: '/fencepost.v1.LeaseService/List',
    request: ListRequest,
    requestStream: false,
    response: ListResponse,
    responseStream: false,
  },
  listSchedules: {
    path: '/fencepost.v1.LeaseService/ListSchedules',
    request: ListSchedulesRequest,
    requestStream: false,
    response: ListSchedulesResponse,
    responseStream: false,
  },
  watch: {
    path: '/fencepost.v1.LeaseService/Watch',
    request: WatchRequest,
    requestStream: false,
    response: WatchResponse,
    responseStream: true,
  },
  pipeline: {
    path: '/fencepost.v1.LeaseService/Pipeline',
    request: PipelineRequest,
    requestStream: true,
    response: PipelineResponse,
    responseStream: true,
  },
  lifeline: {
    path: '/fencepost.v1.LeaseService/Lifeline',
    request: LifelineRequest,
    requestStream: false,
    response: LifelineResponse,
    responseStream: true,
  },
} as const;
