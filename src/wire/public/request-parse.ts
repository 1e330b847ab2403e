/**
 * Validates requests. The result is a call that is within all limits, or a list of all problems. Each problem names the
 * field as in the `.proto` file, and gives its value and its allowed range.
 */
import { parseAddress } from '../../base/address.js';
import type { AcquireCall, Call, Freshness, LeaseRef, MemberChange, Metadata } from '../../base/api.js';
import { unreachable } from '../../base/assert.js';
import {
  domainProblem,
  leasedDomainProblem,
  MAX_DOMAIN_BYTES,
  MAX_SEMAPHORE_NAME_BYTES,
  MAX_SLOTS,
} from '../../base/domain.js';
import { cursorOf, type GetHistoryCall } from '../../base/history.js';
import { type Domain, isNodeId, type NodeId, parseRequestId, type RequestId } from '../../base/ids.js';
import {
  DEFAULT_PAGE_SIZE,
  MAX_ADDRESS_BYTES,
  MAX_COOL_DOWN_MS,
  MAX_HOLDER_BYTES,
  MAX_METADATA_BYTES,
  MAX_MIN_HOLD_MS,
  MAX_NOTE_BYTES,
  MAX_PAGE_SIZE,
  MAX_RENEW_LEASES,
  MAX_WAIT_MS,
} from '../../base/limits.js';
import { sharingProblems, withOptions } from '../../base/lease-options.js';
import { MAX_CRASH_GRACE_MS, MAX_ROUTE_BYTES, MIN_CRASH_GRACE_MS } from '../../base/lifeline.js';
import type { ListQuery } from '../../base/list-query.js';
import { type Revision, ZERO_REVISION } from '../../base/revision.js';
import { scheduleProblems } from '../../base/schedules.js';
import { MIN_SLOTS } from '../../base/semaphores.js';
import {
  editedPrefix,
  LIMIT_NAMES,
  LIMIT_RANGES,
  type LimitsChange,
  oneQuotaProblems,
  quotaPrefixProblems,
  quotaProblems,
} from '../../base/shared-limits.js';
import { isCleanString, utf8Length } from '../../base/utf8.js';
import type { Int64 } from '../codec/message.js';
import * as v1 from '../generated/v1.js';
import type { RequestMessages, WireRequest } from './messages.js';

/** The TTL limits that each node configures, in milliseconds. */
export interface TtlLimits {
  readonly minTtlMs: number;
  readonly maxTtlMs: number;
  /** The TTL for a request whose `ttl_ms` is 0. */
  readonly defaultTtlMs: number;
}

/** A validated Acquire. `requestId` is undefined if the client left it to the receiving node to choose one. */
export type ParsedAcquire = Omit<AcquireCall, 'requestId'> & { readonly requestId: RequestId | undefined };
/** A validated call. */
export type ParsedCall = Exclude<Call, AcquireCall> | ParsedAcquire;
/** A validated call, or all of its validation errors. */
export type Parsed = { readonly ok: ParsedCall } | { readonly problems: readonly string[] };

/** The maximum number of problems reported for one repeated field. Further problems are only counted. */
const MAX_LISTED = 20;

/** Checks every field of a request against its limits. */
export function parseRequest(request: WireRequest, limits: TtlLimits): Parsed {
  if (request.message === undefined) {
    return { problems: [request.problem ?? `the bytes are not a valid ${request.type} request`] };
  }
  const problems: string[] = [];
  const ok = callOf(request as ReadableRequest, limits, problems);
  return problems.length === 0 ? { ok } : { problems };
}

type ReadableRequest = {
  readonly [T in WireRequest['type']]: { readonly type: T; readonly message: RequestMessages[T] };
}[WireRequest['type']];

/** Appends validation errors to `problems`. The result is valid only if none were added. */
function callOf(request: ReadableRequest, limits: TtlLimits, problems: string[]): ParsedCall {
  switch (request.type) {
    case 'acquire':
      return acquire(request.message, limits, problems);
    case 'renew':
      return { type: request.type, leases: leases(request.message, problems) };
    case 'release':
      return release(request.message, problems);
    case 'withdraw':
      return {
        type: request.type,
        domain: domain('domain', request.message.domain, problems),
        requestId: requestId(request.message.requestId, problems),
      };
    case 'lifeline':
      return lifeline(request.message, problems);
    case 'verify':
      return {
        type: request.type,
        lease: lease('lease', request.message.lease, problems),
        freshness: freshness(request.message.freshness, problems),
      };
    case 'get':
      return {
        type: request.type,
        domain: leasedDomain('domain', request.message.domain, problems),
        freshness: freshness(request.message.freshness, problems),
      };
    case 'list':
      return list(request.message, problems);
    case 'forceRelease':
      return forceRelease(request.message, problems);
    case 'changeLimits':
      return { type: request.type, change: limitsChange(request.message, problems) };
    case 'changeSemaphore':
      return changeSemaphore(request.message, problems);
    case 'changeSchedule':
      return changeSchedule(request.message, problems);
    case 'listSchedules':
      return { type: request.type, ...page(request.message, problems), ...(request.message.exact && { exact: true }) };
    case 'listSemaphores':
      return { type: request.type, ...page(request.message, problems) };
    case 'changeMembers': {
      const { force, ...changes } = request.message;
      return { type: request.type, change: parseMemberChange(changes, problems), force };
    }
    case 'transferLeadership':
      return { type: request.type, to: member(request.message.toNodeId, problems) };
    case 'getStatus':
      return {
        type: request.type,
        ...(request.message.allMembers && { allMembers: true }),
      };
    case 'getHistory':
      return parseHistory(request.message, problems);
    case 'getStateHash':
      return { type: request.type };
  }
  return unreachable(request);
}

function acquire(message: v1.AcquireRequest, limits: TtlLimits, problems: string[]): ParsedAcquire {
  const { waitMs, coolDownMs } = message;
  const call: ParsedAcquire = {
    type: 'acquire',
    domain: domain('domain', message.domain, problems),
    requestId: message.requestId === '' ? undefined : requestId(message.requestId, problems),
    holder: sized('holder', message.holder, MAX_HOLDER_BYTES, problems),
    ttlMs: ttl(message.ttlMs, limits, problems),
    waitMs,
    metadata: metadata(message.metadata, problems),
    coolDownMs,
    slots: Math.max(1, message.slots),
    seenRevision: seenRevision(message.seenRevision, problems),
  };
  checkRange('wait_ms', waitMs, 0, MAX_WAIT_MS, problems);
  checkRange('cool_down_ms', coolDownMs, 0, MAX_COOL_DOWN_MS, problems);
  checkRange('min_hold_ms', message.minHoldMs, 0, MAX_MIN_HOLD_MS, problems);
  checkRange('slots', message.slots, 0, MAX_SLOTS, problems);
  if (message.slots > 1 && message.domain.length > MAX_SEMAPHORE_NAME_BYTES) {
    problems.push(
      `domain has ${message.domain.length} bytes; a name with slots has at most ${MAX_SEMAPHORE_NAME_BYTES}`,
    );
  }
  if (message.shared) problems.push(...sharingProblems({ ...call, minHoldMs: message.minHoldMs }));
  if (message.schedule !== undefined) problems.push(...scheduleProblems(message.schedule, message));
  const options = { ...message, lifelineId: lifelineId(message, problems) };
  if (!message.waitForever) return withOptions(call, options);
  if (waitMs === 0) problems.push(`wait_forever needs wait_ms; set that to ${MAX_WAIT_MS}`);
  return withOptions({ ...call, waitForever: true }, options);
}

function lifelineId(message: v1.AcquireRequest, problems: string[]): RequestId | undefined {
  if (message.crashGraceMs === 0 && message.lifelineId === '') return undefined;
  checkRange('crash_grace_ms', message.crashGraceMs, MIN_CRASH_GRACE_MS, MAX_CRASH_GRACE_MS, problems);
  return requestId(message.lifelineId, problems, 'lifeline_id');
}

function lifeline({ id, number, route, resumed }: v1.LifelineRequest, problems: string[]): ParsedCall {
  if (number === 0) problems.push('number is 0; count the attempts from 1');
  return {
    type: 'lifeline',
    step: 'opened',
    id: requestId(id, problems, 'id'),
    number,
    route: sized('route', route, MAX_ROUTE_BYTES, problems),
    resumed,
  };
}

function leases(message: v1.RenewRequest, problems: string[]): readonly LeaseRef[] {
  const { length } = message.leases;
  if (length < 1 || length > MAX_RENEW_LEASES) {
    problems.push(`leases has ${length} elements; it must have 1 to ${MAX_RENEW_LEASES}`);
    return [];
  }
  const found: string[] = [];
  const refs = message.leases.map((ref, at) => validLease(ref) ?? lease(`leases[${at}]`, ref, found));
  pushCapped('leases', found, problems);
  return refs;
}

function list(message: v1.ListRequest, problems: string[]): ParsedCall {
  const { prefix, after } = page(message, problems);
  const { pageSize } = message;
  checkRange('page_size', pageSize, 0, MAX_PAGE_SIZE, problems);
  return {
    type: 'list',
    prefix,
    pageSize: pageSize === 0 ? DEFAULT_PAGE_SIZE : pageSize,
    after,
    freshness: freshness(message.freshness, problems),
    ...(message.query && { query: listQuery(message.query, problems) }),
  };
}

function listQuery({ sort, ...filters }: v1.ListQuery, problems: string[]): ListQuery {
  if (typeof sort === 'number')
    problems.push(`query.sort ${sort} is not known to this version; use AGE, WAIT or QUEUE`);
  if (!isCleanString(filters.principal)) problems.push('query.principal is not well-formed UTF-8, or contains U+FFFD');
  return { ...filters, sort: typeof sort === 'number' || sort === 'unspecified' ? undefined : sort };
}

function page(
  { prefix, pageToken }: Pick<v1.ListRequest, 'prefix' | 'pageToken'>,
  problems: string[],
): { readonly prefix: string; readonly after: string } {
  if (!isCleanString(prefix)) problems.push('prefix is not well-formed UTF-8, or contains U+FFFD');
  if (pageToken !== '' && leasedDomainProblem(pageToken) !== undefined) {
    problems.push('page_token is not valid; use the next_page_token of the previous page');
  }
  return { prefix, after: pageToken };
}

/** Appends validation errors to `problems`. The result is valid only if none were added. */
export function parseHistory(message: v1.GetHistoryRequest, problems: string[]): GetHistoryCall {
  const { prefix, pageSize, pageToken } = message;
  const [sinceUnixMs, untilUnixMs] = [Number(message.sinceUnixMs), Number(message.untilUnixMs)];
  if (message.domain !== '' && prefix !== '') problems.push('set either domain or prefix, not both');
  checkRange('since_unix_ms', sinceUnixMs, 0, Number.MAX_SAFE_INTEGER, problems);
  if (untilUnixMs !== 0) checkRange('until_unix_ms', untilUnixMs, sinceUnixMs, Number.MAX_SAFE_INTEGER, problems);
  checkRange('page_size', pageSize, 0, MAX_PAGE_SIZE, problems);
  if (cursorOf(pageToken) === undefined)
    problems.push('page_token is not valid; use the next_page_token of the previous page');
  return {
    type: 'getHistory',
    domain: message.domain && leasedDomain('domain', message.domain, problems),
    prefix: prefix && sized('prefix', prefix, MAX_DOMAIN_BYTES, problems),
    sinceUnixMs,
    untilUnixMs,
    token: Number(message.token) && token('token', message.token, problems),
    pageSize: pageSize === 0 ? DEFAULT_PAGE_SIZE : pageSize,
    pageToken,
  };
}

function release(message: v1.ReleaseRequest, problems: string[]): ParsedCall {
  const call = {
    type: 'release',
    lease: validLease(message.lease) ?? lease('lease', message.lease, problems),
  } as const;
  const { exitCode, signal } = message;
  // The outcome of a newer client must not make its release fail.
  const outcome = typeof message.outcome === 'number' ? 'failed' : message.outcome;
  const hasCode = exitCode !== 0;
  const hasSignal = signal !== '';
  if (hasCode && hasSignal) problems.push('exit_code and signal are both set; set only one');
  if ((hasCode || hasSignal) && outcome !== 'failed')
    problems.push('exit_code and signal need the outcome WORK_OUTCOME_FAILED; set it, or leave them out');
  if (hasSignal && !/^SIG[A-Z0-9+-]{1,12}$/.test(signal))
    problems.push('signal must be SIG and 1 to 12 characters of [A-Z0-9+-], such as SIGKILL');
  if (outcome === 'unspecified') return call;
  return { ...call, outcome, ...(hasCode && { exitCode }), ...(hasSignal && { signal }) };
}

function forceRelease(message: v1.ForceReleaseRequest, problems: string[]): ParsedCall {
  return {
    type: 'forceRelease',
    domain: leasedDomain('domain', message.domain, problems),
    token: token('token', message.token, problems),
    note: sized('note', message.note, MAX_NOTE_BYTES, problems),
    ...(message.coolDown && { coolDown: true }),
  };
}

function changeSemaphore(message: v1.ChangeSemaphoreRequest, problems: string[]): ParsedCall {
  const { action, slots } = message;
  const name = domain('name', message.name, problems);
  const known = typeof action === 'string' && action !== 'unspecified';
  if (!known) {
    const [unspecified, ...actions] = v1.SemaphoreAction.names;
    problems.push(
      `action is ${action === 'unspecified' ? unspecified : action}; it must be one of ${actions.join(', ')}`,
    );
  } else if (action !== 'delete') checkRange('slots', slots, MIN_SLOTS, MAX_SLOTS, problems);
  else if (slots !== 0) problems.push(`slots is ${slots}; it must be 0 to delete a semaphore`);
  return { type: 'changeSemaphore', name, action: known ? action : 'grow', slots };
}

function changeSchedule(message: v1.ChangeScheduleRequest, problems: string[]): ParsedCall {
  const { action, note } = message;
  const dueAtUnixMs = Number(message.dueAtUnixMs);
  const known = typeof action === 'string' && action !== 'unspecified';
  if (!known) problems.push(`action must be one of ${v1.ScheduleAction.names.slice(1).join(', ')}`);
  if (action !== 'trigger' || note !== '') sized('note', note, MAX_NOTE_BYTES, problems);
  const namesRun = action === 'trigger' || action === 'skip';
  checkRange('due_at_unix_ms', dueAtUnixMs, 0, namesRun ? Number.MAX_SAFE_INTEGER : 0, problems);
  return {
    type: 'changeSchedule',
    domain: domain('domain', message.domain, problems),
    action: known ? action : 'trigger',
    note,
    dueAtUnixMs,
  };
}

function checkRange(field: string, value: number, least: number, most: number, problems: string[]): void {
  if (value < least || value > most) problems.push(`${field} is ${value}; it must be from ${least} to ${most}`);
}

/** Requires at least one limit, and checks the range of each. */
function limitsChange(message: v1.ChangeLimitsRequest, problems: string[]): LimitsChange {
  const change: { -readonly [K in keyof LimitsChange]: LimitsChange[K] } = {};
  for (const name of LIMIT_NAMES) {
    const value = message[name];
    if (value === undefined) continue;
    const { least, most } = LIMIT_RANGES[name];
    checkRange(wireName(name), value, least, most, problems);
    change[name] = value;
  }
  if (message.prefixQuotas !== undefined) {
    change.prefixQuotas = message.prefixQuotas.quotas;
    pushCapped('prefix_quotas.quotas', quotaProblems('prefix_quotas.quotas', change.prefixQuotas), problems);
  }
  if (message.setQuota !== undefined) {
    change.setQuota = message.setQuota;
    problems.push(...oneQuotaProblems('set_quota', message.setQuota));
  }
  if (message.removeQuota !== undefined) {
    change.removeQuota = message.removeQuota;
    problems.push(...quotaPrefixProblems('remove_quota', message.removeQuota));
  }
  if (editedPrefix(change) !== undefined && Object.keys(change).length > 1)
    problems.push('set_quota or remove_quota must be the only field: send the other changes in another call');
  if (Object.keys(change).length === 0) {
    problems.push(
      `no limit is given: set at least one of ${[...LIMIT_NAMES, 'prefixQuotas'].map(wireName).join(', ')}`,
    );
  }
  return change;
}

/** Appends the first problems of a repeated field, and a count of the rest. */
function pushCapped(field: string, found: readonly string[], problems: string[]): void {
  problems.push(...found.slice(0, MAX_LISTED));
  if (found.length > MAX_LISTED) problems.push(`${field}: ${found.length - MAX_LISTED} more errors`);
}

/** `queueLimit` → `queue_limit`. */
function wireName(name: string): string {
  return name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
}

/** Returns a valid reference without building the field names that only an error needs. */
function validLease(ref: v1.LeaseRef | undefined): LeaseRef | undefined {
  if (ref === undefined || !isToken(ref.token) || leasedDomainProblem(ref.domain) !== undefined) return undefined;
  return { domain: ref.domain as Domain, token: Number(ref.token) as Revision };
}

function isToken(value: Int64): boolean {
  return value >= 1 && value <= Number.MAX_SAFE_INTEGER;
}

function lease(field: string, ref: v1.LeaseRef | undefined, problems: string[]): LeaseRef {
  if (ref === undefined) {
    problems.push(`${field} is missing`);
    return { domain: '' as Domain, token: ZERO_REVISION };
  }
  return {
    domain: leasedDomain(`${field}.domain`, ref.domain, problems),
    token: token(`${field}.token`, ref.token, problems),
  };
}

function domain(field: string, value: string, problems: string[]): Domain {
  const problem = domainProblem(value);
  if (problem !== undefined) problems.push(`${field} ${problem}`);
  return value as Domain;
}

function leasedDomain(field: string, value: string, problems: string[]): Domain {
  const problem = leasedDomainProblem(value);
  if (problem !== undefined) problems.push(`${field} ${problem}`);
  return value as Domain;
}

function requestId(value: string, problems: string[], field = 'request_id'): RequestId {
  const id = parseRequestId(value);
  if (id === undefined)
    problems.push(`${field} must be a UUID in text form, e.g. 123e4567-e89b-42d3-a456-426614174000`);
  return id ?? ('' as RequestId);
}

function token(field: string, value: Int64, problems: string[]): Revision {
  if (!isToken(value)) {
    problems.push(`${field} is ${value.toString()}; it must be from 1 to 2^53 - 1`);
  }
  return Number(value) as Revision;
}

function seenRevision(value: Int64, problems: string[]): Revision {
  if (value < 0 || value > Number.MAX_SAFE_INTEGER) {
    problems.push(`seen_revision is ${value.toString()}; it must be from 0 to 2^53 - 1`);
  }
  return Number(value) as Revision;
}

function ttl(value: number, limits: TtlLimits, problems: string[]): number {
  if (value === 0) return limits.defaultTtlMs;
  if (value < limits.minTtlMs || value > limits.maxTtlMs) {
    problems.push(
      `ttl_ms is ${value}; it must be from ${limits.minTtlMs} to ${limits.maxTtlMs}, or 0 for ${limits.defaultTtlMs}`,
    );
  }
  return value;
}

function metadata(pairs: Metadata, problems: string[]): Metadata {
  if (pairs.length === 0) return pairs;
  let bytes = 0;
  for (const [key, value] of pairs) bytes += utf8Length(key) + utf8Length(value);
  if (!pairs.flat().every(isCleanString)) {
    problems.push('metadata has a key or a value that is not well-formed UTF-8, or contains U+FFFD');
  }
  if (bytes > MAX_METADATA_BYTES) {
    problems.push(`metadata has ${bytes} bytes in keys and values; at most ${MAX_METADATA_BYTES} are allowed`);
  }
  return pairs;
}

function sized(field: string, value: string, maxBytes: number, problems: string[]): string {
  const bytes = utf8Length(value);
  if (bytes < 1 || bytes > maxBytes) problems.push(`${field} has ${bytes} bytes; it must have 1 to ${maxBytes}`);
  if (!isCleanString(value)) problems.push(`${field} is not well-formed UTF-8, or contains U+FFFD`);
  return value;
}

function freshness(value: v1.Freshness | number, problems: string[]): Freshness {
  if (typeof value === 'number')
    problems.push(`freshness ${value} is not known to this version; use LINEARIZABLE or LOCAL`);
  return value === 'local' ? value : 'linearizable';
}

function member(value: string, problems: string[]): NodeId | undefined {
  if (value === '') return undefined;
  if (isNodeId(value)) return value;
  problems.push('to_node_id must be 1 to 63 characters of [A-Za-z0-9._-], or empty for the most up-to-date voter');
  return undefined;
}

/** Appends validation errors to `problems`. The result is valid only if none were added. */
function parseMemberChange(
  { add, promote, remove, replace, setAddress }: Omit<v1.ChangeMembersRequest, 'force'>,
  problems: string[],
): MemberChange {
  if (add !== undefined)
    return { type: 'add', node: memberId('add', add, problems), peerAddress: memberAddress('add', add, problems) };
  if (promote !== undefined) return { type: 'promote', node: memberId('promote', promote, problems) };
  if (remove !== undefined) return { type: 'remove', node: memberId('remove', remove, problems) };
  if (replace !== undefined) {
    const peerAddress = replace.peerAddress === '' ? undefined : memberAddress('replace', replace, problems);
    return { type: 'replace', node: memberId('replace', replace, problems), peerAddress };
  }
  if (setAddress !== undefined) {
    const peerAddress = memberAddress('set_address', setAddress, problems);
    return { type: 'setAddress', node: memberId('set_address', setAddress, problems), peerAddress };
  }
  problems.push('no change is given: set one of add, promote, remove, replace, set_address');
  return { type: 'remove', node: '' as NodeId };
}

function memberId(field: string, { nodeId }: { readonly nodeId: string }, problems: string[]): NodeId {
  if (!isNodeId(nodeId)) problems.push(`${field}.node_id must be 1 to 63 characters of [A-Za-z0-9._-]`);
  return nodeId as NodeId;
}

function memberAddress(field: string, { peerAddress }: { readonly peerAddress: string }, problems: string[]): string {
  if (utf8Length(peerAddress) > MAX_ADDRESS_BYTES || parseAddress(peerAddress) === undefined) {
    problems.push(`${field}.peer_address must be host:port, of at most ${MAX_ADDRESS_BYTES} bytes`);
  }
  return peerAddress;
}
