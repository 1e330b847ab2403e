/** The client's options and their validation. One error reports all problems. */
import { hostname } from 'node:os';
import type { Metadata } from '../base/api.js';
import {
  domainProblem,
  ENCODE_HINT,
  leasedDomainProblem,
  MAX_SEMAPHORE_NAME_BYTES,
  MAX_DOMAIN_BYTES,
  MAX_SLOTS,
} from '../base/domain.js';
import { ENDPOINT_FORM } from '../base/endpoints.js';
import { isGenerator, isGeneratorFunction } from '../base/generator.js';
import { type Domain, isNodeId, type NodeId } from '../base/ids.js';
import { sharingProblems } from '../base/lease-options.js';
import { MAX_CRASH_GRACE_MS, MIN_CRASH_GRACE_MS } from '../base/lifeline.js';
import {
  DEFAULT_TTL_MS,
  MAX_CALL_MS,
  MAX_COOL_DOWN_MS,
  MAX_HOLDER_BYTES,
  MAX_METADATA_BYTES,
  MAX_MIN_HOLD_MS,
  MAX_TTL_MS,
  MAX_WAIT_MS,
} from '../base/limits.js';
import { CALL_TIMEOUT_MS, MIN_CALL_TIMEOUT_MS } from '../base/protocol-times.js';
import { type Revision, ZERO_REVISION } from '../base/revision.js';
import type { ScheduleSpec } from '../base/schedules.js';
import { utf8Length } from '../base/utf8.js';
import { InvalidOptionsError } from './errors.js';
import type { Logger } from './lease/events.js';
import type { LeaseListener } from './lease/types.js';
import { type BearerOptions, bearerProblems } from './rpc/bearer-source.js';
import { tlsFileProblems, type TlsOptions } from './rpc/tls-files.js';

/** The options of {@link connect}. */
export interface ConnectOptions extends BearerOptions {
  /**
   * The client addresses of 1 to 100 nodes, as a list or separated by commas. List all nodes if you can. Each is
   * `host:port` with IPv6 in brackets, a host with port 7101, or a URL. `https://` and `grpcs://` enable TLS.
   *
   * Default: `FENCEPOST_ENDPOINTS`, or else the local cluster of `fencepost dev`. Only then do `tls` and the bearer token
   * default to `FENCEPOST_CA_FILE`, `FENCEPOST_CERT_FILE`, `FENCEPOST_KEY_FILE` and `FENCEPOST_BEARER_TOKEN[_FILE]`.
   * `FENCEPOST_CLIENT_DIR` names a client's folder from `fencepost deploy`, whose files stand in for unset variables.
   */
  readonly endpoints?: readonly string[] | string | undefined;
  /** Gets a line when a lease is acquired, in jeopardy, lost or released. Default: a loss is a process warning. */
  readonly logger?: Logger | undefined;
  /** Gets the waits, grants, losses and releases, and the rejections of this client's leases at a fence. Default: none. */
  readonly listener?: LeaseListener | undefined;
  /** The holder name that operators see on this client's leases, 1 to 255 bytes. Default: `<host name>/pid-<pid>`. */
  readonly holder?: string;
  /**
   * The time limit of one call including its retries, in milliseconds, from 100 to 3 600 000. Default: 30 000.
   * Background renewals derive their own timeouts from the TTL.
   */
  readonly callTimeoutMs?: number;
  /**
   * How calls are sent. `pipelined` batches acquires, renewals, releases and withdrawals on shared streams. It is much
   * cheaper for many concurrent calls and no more expensive for a few. `unary` makes one gRPC call for each, for
   * proxies that do not support long-lived streams. Default: `pipelined`.
   */
  readonly transport?: 'pipelined' | 'unary';
  /**
   * Connects with TLS 1.2 or later. Each endpoint's host must be a name in that node's certificate. `{}` trusts the
   * public CAs and presents no client certificate. Default: no TLS.
   */
  readonly tls?: TlsOptions | undefined;
}

/** The options of {@link Client.acquire}, {@link Client.tryAcquire} and {@link Client.withLease}. */
export interface AcquireOptions {
  /**
   * How long the lease lasts after its last renewal, in milliseconds, from the cluster's minimum (3 000 by default) to
   * 86 400 000. Default: 15 000. A shorter TTL gives a faster takeover after a crash, but leaves less time to survive a
   * failover.
   */
  readonly ttlMs?: number;
  /**
   * How long to wait in the domain's FIFO queue, in milliseconds, from 0 to 86 400 000, or `Infinity`. Default:
   * 0 (no wait).
   *
   * A client that cannot reach the cluster keeps its queue position for five seconds. An acquire never takes longer
   * than `waitMs` plus `callTimeoutMs`, and one second more if it opens the connection for `crashGraceMs`.
   */
  readonly waitMs?: number;
  /**
   * How long the domain stays unavailable after this lease expires, in milliseconds, from 0 to 600 000. Default: 0. Use
   * it for resources that cannot check tokens. A release starts no cool-down, so the client lets a lost lease with a
   * cool-down expire instead of releasing it.
   */
  readonly coolDownMs?: number;
  /**
   * How long after the grant the domain stays unavailable, even if the lease is released or expires earlier, in
   * milliseconds, from 0 to 86 400 000. Default: 0. The cluster keeps the time, so the process need not wait. Use it if
   * something else times a job on several hosts, and prefer {@link Client.schedule} otherwise.
   */
  readonly minHoldMs?: number;
  /**
   * The number of concurrent holders, from 1 to 1 000. Default: 1. With n > 1 the name is a semaphore, and the lease's
   * domain is one of the slots `<name>#0` to `<name>#<n-1>`. Tokens are ordered per slot. The first acquire of a
   * semaphore sets n, and only an operator can change it. After growth, the earlier n stays valid and may get any slot.
   */
  readonly slots?: number;
  /**
   * Shares the domain with up to 999 other readers, and excludes only exclusive leases. Default: false. Readers that
   * overlap get the same token, so use it only to read. A reader waits behind an earlier exclusive request, and cannot
   * upgrade. It cannot be combined with `slots`, `coolDownMs` or `minHoldMs`. It needs cluster version 5.
   */
  readonly shared?: boolean;
  /**
   * Ends the lease this long after the process has died, whatever its TTL, in milliseconds, from 1 000 to 600 000.
   * Default: 0 (off). A live holder can then lose the lease before its safe deadline, so use a guard, and a grace above
   * the restart time of a sidecar. The successor needs this option and the same endpoints. Below cluster version 7, the
   * client warns and relies on the TTL. See docs/guides/takeover.md.
   */
  readonly crashGraceMs?: number;
  /**
   * Gives the lease up if this time passes after the grant or the last {@link Lease.progress}, in milliseconds, up to
   * 2 592 000 000 (30 days). Default: 0 (off). The lease is then lost, and released unless it has a cool-down. The hung
   * work may wake up later, so use a guard.
   */
  readonly progressTimeoutMs?: number;
  /** Labels that operators see with the lease. Keys and values may total 4 096 bytes. Default: none. */
  readonly metadata?: Readonly<Record<string, string>>;
  /** Aborts the acquire, and withdraws any grant. It has no effect once the lease is returned. Default: none. */
  readonly signal?: AbortSignal;
}

/** The options of {@link Client.observe}. */
export interface ObserveOptions {
  /**
   * The first revision to report, from 1 to 2^53 − 1. To resume, pass the last observation's revision plus 1. Default:
   * report the changes after the first observation. A decimal string works too.
   */
  readonly from?: bigint | string;
  /** Ends the stream without an error when it aborts. Default: none. */
  readonly signal?: AbortSignal;
}

/** Validated {@link ConnectOptions} with defaults applied. */
export interface ClientSettings {
  readonly endpoints: readonly string[];
  readonly holder: string;
  readonly callTimeoutMs: number;
  readonly logger?: Logger | undefined;
  readonly listener?: LeaseListener | undefined;
}

/** Validated {@link AcquireOptions} with defaults applied. */
export interface AcquireSettings {
  readonly domain: Domain;
  readonly ttlMs: number;
  readonly waitMs: number;
  readonly coolDownMs: number;
  readonly minHoldMs: number;
  readonly slots: number;
  readonly shared: boolean;
  readonly crashGraceMs: number;
  readonly progressTimeoutMs: number;
  readonly metadata: Metadata;
  readonly schedule?: ScheduleSpec;
  readonly signal: AbortSignal | undefined;
}

/** The validated arguments of `observe`. */
export interface ObserveSettings {
  readonly prefix: string;
  /** The first revision to report. 0 means the node's current revision plus 1. */
  readonly from: Revision;
  readonly signal: AbortSignal | undefined;
}

const TRANSPORTS: readonly unknown[] = ['pipelined', 'unary'];
const MAX_ENDPOINTS = 100;
const MAX_PROGRESS_TIMEOUT_MS = 30 * 86_400_000;
const ENDPOINT = /^(?:\[[0-9A-Fa-f:.%]+\]|[^\s:/@[\]]+):(\d{1,5})$/;

/** Validates the options of `connect`. */
export function clientSettings(options: ConnectOptions): ClientSettings {
  requireObject('connect', options);
  const {
    endpoints,
    holder = defaultHolder(),
    callTimeoutMs = CALL_TIMEOUT_MS,
    transport = 'pipelined',
    tls,
    bearerToken,
    bearerTokenFile,
    bearerTokenCallback,
    logger,
    listener,
    ...others
  } = options;
  const problems = unknownOptionProblems(others);
  if (!Array.isArray(endpoints) || endpoints.length === 0 || endpoints.length > MAX_ENDPOINTS) {
    problems.push(`endpoints must be a list of 1 to ${MAX_ENDPOINTS} addresses`);
  } else {
    const seen = new Set<unknown>();
    for (const endpoint of endpoints as readonly unknown[]) {
      const port = typeof endpoint === 'string' ? ENDPOINT.exec(endpoint)?.[1] : undefined;
      if (port === undefined || Number(port) < 1 || Number(port) > 65_535) {
        problems.push(`endpoints: ${show(endpoint)} must be ${ENDPOINT_FORM}`);
      }
      if (seen.has(endpoint)) problems.push(`endpoints: ${show(endpoint)} is listed twice`);
      seen.add(endpoint);
    }
  }
  if (typeof holder !== 'string' || !holder.isWellFormed() || !within(utf8Length(holder), 1, MAX_HOLDER_BYTES)) {
    problems.push(`holder must be a well-formed string of 1 to ${MAX_HOLDER_BYTES} bytes`);
  }
  if (!isInteger(callTimeoutMs, MIN_CALL_TIMEOUT_MS, MAX_CALL_MS)) {
    problems.push(
      `callTimeoutMs must be an integer from ${MIN_CALL_TIMEOUT_MS} to ${MAX_CALL_MS}, not ${show(callTimeoutMs)}`,
    );
  }
  if (!TRANSPORTS.includes(transport))
    problems.push(`transport must be ${TRANSPORTS.join(' or ')}, not ${show(transport)}`);
  if (tls !== undefined) problems.push(...tlsOptionProblems(tls));
  if (logger !== undefined && !isLogger(logger)) problems.push('logger must have the methods debug and warn');
  if (listener !== undefined && !isListener(listener))
    problems.push('listener must be an object with the method onEvent');
  const plaintext = tls === undefined && Array.isArray(endpoints) ? endpoints : [];
  problems.push(...bearerProblems({ bearerToken, bearerTokenFile, bearerTokenCallback }, plaintext));
  throwIfInvalid('connect', problems);
  return { endpoints: [...(endpoints as readonly string[])], holder, callTimeoutMs, logger, listener };
}

const ACQUIRE_OPTIONS: Readonly<Record<keyof AcquireOptions, true>> = {
  ttlMs: true,
  waitMs: true,
  coolDownMs: true,
  minHoldMs: true,
  slots: true,
  shared: true,
  crashGraceMs: true,
  progressTimeoutMs: true,
  metadata: true,
  signal: true,
};

/** Validates the arguments of an acquire. */
export function acquireSettings(domain: string, options: AcquireOptions): AcquireSettings {
  requireObject('acquire', options);
  const {
    ttlMs = DEFAULT_TTL_MS,
    waitMs = 0,
    coolDownMs = 0,
    minHoldMs = 0,
    slots = 1,
    shared = false,
    crashGraceMs = 0,
    progressTimeoutMs = 0,
    metadata = {},
    signal,
  } = options;
  const problems = domainProblems(domain);
  // This runs for every acquire, and a rest pattern would copy the options in V8's runtime.
  for (const name of Object.keys(options))
    if (!Object.hasOwn(ACQUIRE_OPTIONS, name)) problems.push(`unknown option ${name}`);
  if (!isInteger(ttlMs, 1, MAX_TTL_MS))
    problems.push(
      `ttlMs must be an integer from the cluster's minimum (3000 by default) to ${MAX_TTL_MS}, not ${show(ttlMs)}`,
    );
  if (!isInteger(waitMs, 0, MAX_WAIT_MS) && waitMs !== Infinity)
    problems.push(`waitMs must be an integer from 0 to ${MAX_WAIT_MS} or Infinity, not ${show(waitMs)}`);
  if (!isInteger(coolDownMs, 0, MAX_COOL_DOWN_MS))
    problems.push(`coolDownMs must be an integer from 0 to ${MAX_COOL_DOWN_MS}, not ${show(coolDownMs)}`);
  if (!isInteger(minHoldMs, 0, MAX_MIN_HOLD_MS))
    problems.push(`minHoldMs must be an integer from 0 to ${MAX_MIN_HOLD_MS}, not ${show(minHoldMs)}`);
  if (!isInteger(slots, 1, MAX_SLOTS))
    problems.push(`slots must be an integer from 1 to ${MAX_SLOTS}, not ${show(slots)}`);
  if (slots > 1 && typeof domain === 'string' && domain.length > MAX_SEMAPHORE_NAME_BYTES)
    problems.push(
      `domain ${show(domain)} exceeds the limit of ${MAX_SEMAPHORE_NAME_BYTES} bytes for a name with slots`,
    );
  if (typeof shared !== 'boolean') problems.push(`shared must be true or false, not ${show(shared)}`);
  else if (shared && typeof domain === 'string')
    problems.push(...sharingProblems({ domain, slots, coolDownMs, minHoldMs }));
  problems.push(...takeoverProblems(crashGraceMs, progressTimeoutMs));
  if (!isSignal(signal)) problems.push('signal must be an AbortSignal');
  const pairs = isObject(metadata) ? Object.entries(metadata).sort(([a], [b]) => (a < b ? -1 : 1)) : [];
  if (!isObject(metadata)) {
    problems.push(`metadata must be an object with string values, not ${show(metadata)}`);
  } else if (pairs.some((pair) => pair.some((text: unknown) => typeof text !== 'string' || !text.isWellFormed()))) {
    problems.push('metadata keys and values must be well-formed strings');
  } else if (pairs.reduce((sum, [key, value]) => sum + utf8Length(key) + utf8Length(value), 0) > MAX_METADATA_BYTES) {
    problems.push(`metadata has more than ${MAX_METADATA_BYTES} bytes, keys and values together`);
  }
  throwIfInvalid('acquire', problems);
  return {
    domain: domain as Domain,
    ttlMs,
    waitMs,
    coolDownMs,
    minHoldMs,
    slots,
    shared,
    crashGraceMs,
    progressTimeoutMs,
    metadata: pairs,
    signal,
  };
}

/** Validates the two options that acquires and groups share. */
export function takeoverProblems(crashGraceMs: unknown, progressTimeoutMs: unknown): string[] {
  const problems: string[] = [];
  if (crashGraceMs !== 0 && !isInteger(crashGraceMs, MIN_CRASH_GRACE_MS, MAX_CRASH_GRACE_MS))
    problems.push(
      `crashGraceMs must be 0 or an integer from ${MIN_CRASH_GRACE_MS} to ${MAX_CRASH_GRACE_MS}, not ${show(crashGraceMs)}`,
    );
  if (!isInteger(progressTimeoutMs, 0, MAX_PROGRESS_TIMEOUT_MS))
    problems.push(
      `progressTimeoutMs must be an integer from 0 to ${MAX_PROGRESS_TIMEOUT_MS}, not ${show(progressTimeoutMs)}`,
    );
  return problems;
}

/** Validates the arguments of `elect`, which are those of an acquire plus `onRetry`. */
export function checkElection(domain: string, options: AcquireOptions & { readonly onRetry?: unknown }): void {
  requireObject('elect', options);
  const { onRetry, ...acquireOptions } = options;
  if (acquireSettings(domain, acquireOptions).shared)
    throwIfInvalid('elect', ['a leader cannot share its lease; use withLease']);
  throwIfInvalid('elect', onRetry === undefined || typeof onRetry === 'function' ? [] : ['onRetry must be a function']);
}

/** Validates a semaphore's name and slot count. */
export function checkedSlots(name: string, count: number): Domain {
  return acquireSettings(name, { slots: count }).domain;
}

/** Validates the arguments of `observe`. */
export function observeSettings(prefix: string, options: ObserveOptions): ObserveSettings {
  requireObject('observe', options);
  const { from, signal, ...others } = options;
  const problems = unknownOptionProblems(others);
  if (typeof prefix !== 'string' || !prefix.isWellFormed() || utf8Length(prefix) > MAX_DOMAIN_BYTES) {
    problems.push(`prefix must be a well-formed string of at most ${MAX_DOMAIN_BYTES} bytes`);
  }
  if (from !== undefined) problems.push(...revisionProblems('from', from));
  if (!isSignal(signal)) problems.push('signal must be an AbortSignal');
  throwIfInvalid('observe', problems);
  return { prefix, from: from === undefined ? ZERO_REVISION : (Number(from) as Revision), signal };
}

/** Validates the domain of a lease, which may name a slot. */
export function checkedDomain(domain: string): Domain {
  throwIfInvalid('call', domainProblems(domain, leasedDomainProblem));
  return domain as Domain;
}

/** Validates a domain and a token. */
export function checkedLease(domain: string, token: bigint | string): { domain: Domain; token: Revision } {
  const problems = domainProblems(domain, leasedDomainProblem);
  problems.push(...revisionProblems('token', token));
  throwIfInvalid('call', problems);
  return { domain: domain as Domain, token: Number(token) as Revision };
}

/** `JSON.stringify` writes tokens and revisions as decimal strings, so calls take them back in that form. */
function revisionProblems(name: string, value: unknown): string[] {
  const isPositive = typeof value === 'string' ? /^[1-9]\d*$/.test(value) : typeof value === 'bigint' && value > 0n;
  if (isPositive && Number.isSafeInteger(Number(value))) return [];
  const forms = typeof value === 'bigint' ? '' : ', or its decimal string';
  return [`${name} must be a bigint from 1 to 2^53 - 1${forms}, not ${show(value)}`];
}

/** Validates a node id. */
export function checkedNode(name: string): NodeId {
  throwIfInvalid('call', isNodeId(name) ? [] : [`node ${show(name)} must be 1–63 characters of [A-Za-z0-9._-]`]);
  return name as NodeId;
}

function tlsOptionProblems(tls: TlsOptions): string[] {
  if (!isObject(tls)) return ['tls must be an object, with any of caFile, certFile and keyFile'];
  const { caFile, certFile, keyFile, ...others } = tls;
  return [
    ...unknownOptionProblems(others).map((problem) => `tls: ${problem}`),
    ...tlsFileProblems({ caFile, certFile, keyFile }),
  ];
}

function defaultHolder(): string {
  return `${hostname()}/pid-${process.pid}`;
}

function domainProblems(domain: string, problemOf: (text: string) => string | undefined = domainProblem): string[] {
  if (typeof domain !== 'string') return [`domain ${show(domain)} must be a string`];
  const problem = problemOf(domain);
  return problem === undefined ? [] : [`domain ${show(domain)} ${problem} (${ENCODE_HINT})`];
}

/** Validates the callback of `withLease` or `elect`. Call it before the lease is acquired. */
export function checkWork(method: string, work: unknown): void {
  if (typeof work !== 'function')
    throwIfInvalid(method, ['the argument after the options ({} for none) must be a function that takes the lease']);
  rejectGenerator(method, work);
}

/** Throws for a generator or a generator function. */
export function rejectGenerator(method: string, value: unknown): void {
  if (!isGenerator(value) && !isGeneratorFunction(value)) return;
  throwIfInvalid(method, [
    'the function returns a generator, whose body would run after the release; ' +
      'iterate it inside the function, or call acquire and release inside the generator',
  ]);
}

/** Throws if work has returned a generator, or an array with a promise. That work has run, so the error cannot say that nothing was done. */
export function checkResult(method: string, result: unknown): void {
  try {
    if (isGenerator(result)) rejectGenerator(method, result);
    if (Array.isArray(result) && result.some((each) => each instanceof Promise))
      throwIfInvalid(method, [
        'the function returns an array of promises, which would finish after the release; return Promise.all of the array',
      ]);
  } catch (error) {
    throw Object.assign(error as Error, { outcome: 'unknown' });
  }
}

/** Reports unknown options. Otherwise a typo such as `ttl` for `ttlMs` would silently select the default. */
export function unknownOptionProblems(others: object): string[] {
  return Object.keys(others).map((name) => `unknown option ${name}`);
}

/** Throws {@link InvalidOptionsError} unless `options` is an object. */
export function requireObject(method: string, options: unknown): void {
  if (!isObject(options)) throwIfInvalid(method, [`options must be an object, not ${show(options)}`]);
}

/** Avoids `instanceof`, so that a signal from another realm or from a polyfill is accepted. */
export function isSignal(value: unknown): boolean {
  if (value === undefined) return true;
  const { aborted, addEventListener } = (value ?? {}) as Partial<AbortSignal>;
  return typeof aborted === 'boolean' && typeof addEventListener === 'function';
}

function isListener(value: unknown): boolean {
  const { onEvent } = (value ?? {}) as Readonly<Record<string, unknown>>;
  return typeof onEvent === 'function';
}

function isLogger(value: unknown): boolean {
  const { debug, warn } = (value ?? {}) as Readonly<Record<string, unknown>>;
  return typeof debug === 'function' && typeof warn === 'function';
}

function isObject(value: unknown): boolean {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** Throws {@link InvalidOptionsError} with all `problems`, if there is one. */
export function throwIfInvalid(method: string, problems: readonly string[]): void {
  if (problems.length > 0) throw new InvalidOptionsError(`${method}: ${problems.join('; ')}.`);
}

/** Whether `value` is an integer from `min` to `max`. */
export function isInteger(value: unknown, min: number, max: number): boolean {
  return Number.isInteger(value) && within(value as number, min, max);
}

function within(value: number, min: number, max: number): boolean {
  return value >= min && value <= max;
}

/** Formats an invalid value for an error message. */
export function show(value: unknown): string {
  return typeof value === 'string' ? JSON.stringify(value) : String(value);
}
