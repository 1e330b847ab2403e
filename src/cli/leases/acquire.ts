/**
 * The command sends the client's requests, but not through `Client.acquire`. Its lease outlives the process, so it
 * reports a request that has ended or has an unknown outcome, which the client would replace or withdraw.
 */
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { AcquireAnswer, LeaseView } from '../../base/api.js';
import type { Domain, RequestId } from '../../base/ids.js';
import { DEFAULT_TTL_MS } from '../../base/limits.js';
import { ACQUIRE_PAUSE_MS } from '../../base/protocol-times.js';
import { type Revision, ZERO_REVISION } from '../../base/revision.js';
import type { ErrorCode } from '../../client/error-codes.js';
import { FencepostError, UnexpectedAnswerError } from '../../client/errors.js';
import { acquireCall, ignoredOption, ignoredOptionError, unsentError } from '../../client/lease/request.js';
import { dieBy, onStopSignals } from '../../server/node/process/signals.js';
import type { CommandSpec } from '../arguments/command.js';
import type { Input } from '../arguments/input.js';
import type { Cluster } from '../connection/cluster.js';
import { CLUSTER_OPTIONS, runOnCluster } from '../connection/options.js';
import { EXIT, type Io } from '../io.js';
import { printFailure } from '../output/failure.js';
import { print } from '../output/print.js';
import { ACQUIRE_OPTIONS, readAcquireArgs } from './acquire-options.js';
import { endedJson, holderRows, leaseJson, leaseRows, NOT_GRANTED, reasonOf } from './views.js';

const REQUEST_ENDED = 'This request has ended: it was granted earlier or withdrawn. Use a new request id.';
const LEFT_QUEUE =
  'The request has left the queue: its client stopped polling, or its wait timed out. Use a new request id.';

/** A TTL of 0 selects the cluster's configured default. */
const CLUSTER_DEFAULT_TTL = 0;

/** `fencepost acquire <domain>`. */
export const spec: CommandSpec = {
  operands: '<domain>',
  options: [
    {
      flag: 'ttl-ms',
      value: 'MS',
      about: `how long the lease lasts without a renewal (default: the cluster's default TTL, which is ${DEFAULT_TTL_MS / 1_000}s unless configured)`,
    },
    ...ACQUIRE_OPTIONS,
    {
      flag: 'request-id',
      value: 'UUID',
      about:
        'the id of an earlier acquire to retry, so that it takes effect only once; repeat its other arguments too (default: a new id)',
    },
    {
      flag: 'seen-revision',
      value: 'REV',
      about:
        'to retry an acquire whose outcome is unknown: copy this flag and --request-id from the error message. The cluster then rejects a retry that is too late to be recognised, instead of granting a second lease',
    },
    { flag: 'token-only', about: 'print only the token; the reason for a rejection goes to standard error' },
    ...CLUSTER_OPTIONS,
  ],
  notes:
    'The lease is not renewed automatically. Run `fencepost renew` within its TTL, counted from when you started this\ncommand. Pass the token to every resource that you change.\n\nOnce the request is queued, the command gives up if the cluster is unavailable for --timeout. `fencepost run` keeps waiting.',
  exitCodes: `Exit codes: 0 the lease was granted; 1 the lease was not granted; 2 usage error;
3 the cluster was unreachable or returned an error.`,
  async run(input, io) {
    const args = read(input);
    const format = input.has('json') ? 'json' : input.has('token-only') ? 'token' : 'text';
    return await runOnCluster(input, io, (cluster) => request(cluster, args, format, io));
  },
};

type Format = 'text' | 'json' | 'token';

/** Waits for the lease and prints the result. Returns the exit code. */
async function request(cluster: Cluster, args: ReturnType<typeof read>, format: Format, io: Io): Promise<number> {
  const requestId = args.requestId ?? (randomUUID() as string as RequestId);
  const wait = new StartupWait(args.waitMs);
  const seenRevision =
    args.requestId === undefined ? await wait.repeat(() => readSeenRevision(cluster, args.domain)) : args.seenRevision;
  // Without the withdrawal, an interrupted command would keep its queue position for some seconds.
  let withdrawal: Promise<unknown> | undefined;
  // The caller may already use the lease of a request id that it gave, unless that request is still queued.
  let mayWithdraw = args.requestId === undefined;
  const offSignals = onStopSignals((signal) => {
    const end = (): never => {
      offSignals();
      return dieBy(signal);
    };
    if (!mayWithdraw) end();
    withdrawal = cluster.call({ type: 'withdraw', domain: args.domain, requestId }).then(end, end);
  });
  try {
    let { waitMs } = args;
    const ask = async (queued?: { readonly slackMs?: number }): Promise<AcquireAnswer['outcome']> => {
      const call = cluster.call(acquireCall(args.holder, args, { requestId, seenRevision, waitMs }), queued);
      // A grant that is being withdrawn must not be printed. The withdrawal ends the process.
      return (await call.finally(() => withdrawal)).answer.outcome;
    };
    let outcome = await wait.repeat(() => {
      waitMs = wait.leftMs();
      return ask();
    });
    // The server ends each long poll after a bounded time. Calling again keeps the queue position.
    while (outcome.type === 'queued') {
      mayWithdraw = true;
      outcome = await ask(outcome);
    }
    if (outcome.type === 'granted') {
      const ignored = ignoredOption(args, outcome.lease);
      if (ignored !== undefined) {
        if (!mayWithdraw) return printFailure(io, format === 'json', 'acquire', keptGrantError(ignored, outcome.lease));
        await cluster.call({ type: 'withdraw', domain: args.domain, requestId });
        throw ignoredOptionError(ignored, outcome.lease);
      }
    }
    if (format !== 'token') return show(requestId, outcome, seenRevision, format === 'json', io);
    if (outcome.type !== 'granted') {
      // A script that captures the token must not capture an explanation.
      const out = (text: string): void => {
        io.err(text);
      };
      return show(requestId, outcome, seenRevision, false, { ...io, out });
    }
    io.out(String(outcome.lease.token));
    return EXIT.ok;
  } catch (error) {
    if (!(error instanceof FencepostError)) throw error;
    return printFailure(io, format === 'json', 'acquire', error, {
      json: { requestId, seenRevision: String(seenRevision) },
      ifUnknown: `The lease may have been granted. To find out, retry with --request-id ${requestId} --seen-revision ${seenRevision}`,
    });
  } finally {
    offSignals();
  }
}

/** Returns the error for a grant that lacks a requested option, but that only the caller may end. */
function keptGrantError(option: string, { domain, token }: LeaseView): FencepostError {
  return new UnexpectedAnswerError(
    `This request id was granted without the ${option}, which an older node ignores. Unless the lease is in use, ` +
      `end it with \`fencepost release ${domain} ${token}\`. Upgrade all members, and use a new request id.`,
  );
}

function read(input: Input) {
  const { ttlMs = CLUSTER_DEFAULT_TTL, ...args } = readAcquireArgs(input);
  const requestId = input.requestId('request-id');
  const seenRevision = input.revision('seen-revision');
  if (seenRevision !== undefined && requestId === undefined) input.addProblem('--seen-revision requires --request-id');
  if (args.waitMs === Infinity && requestId !== undefined)
    input.addProblem('one --request-id can wait for a day at most; give --wait a duration');
  if (input.has('token-only') && input.has('json')) input.addProblem('give either --token-only or --json, not both');
  if (input.has('token-only') && args.slots > 1)
    input.addProblem('--token-only would hide the slot that the token belongs to; use --json with --slots');
  if (input.has('token-only') && args.shared)
    input.addProblem('--token-only would hide the share that renew and release need; use --json with --shared');
  return { ...args, ttlMs, requestId, seenRevision: seenRevision ?? ZERO_REVISION };
}

/**
 * Reads a revision to send with a new request id. It lets the cluster reject a delayed duplicate of the request after
 * the cluster has forgotten the id.
 */
async function readSeenRevision(cluster: Cluster, domain: Domain): Promise<Revision> {
  try {
    const { header } = await cluster.call({ type: 'get', domain, freshness: 'local' });
    return header?.revision ?? ZERO_REVISION;
  } catch (error) {
    throw error instanceof FencepostError ? unsentError(error) : error;
  }
}

type Outcome = Exclude<AcquireAnswer['outcome'], { readonly type: 'queued' }>;

function show(requestId: RequestId, outcome: Outcome, seen: Revision, json: boolean, io: Io): number {
  const seenRevision = String(seen);
  switch (outcome.type) {
    case 'granted':
      print(io, json, { outcome: 'granted', requestId, seenRevision, lease: leaseJson(outcome.lease) }, [
        ['granted', { text: 'yes', tone: 'good' }],
        ...leaseRows(outcome.lease),
        ['request id', requestId],
        ['seen revision', seenRevision],
      ]);
      return EXIT.ok;
    case 'notGranted': {
      const { current, reason, queueLength, coolDownLeftMs } = outcome;
      print(
        io,
        json,
        {
          outcome: 'notGranted',
          requestId,
          seenRevision,
          reason,
          queueLength,
          coolDownLeftMs,
          current: current === undefined ? null : leaseJson(current),
        },
        [
          ['granted', { text: 'no', tone: 'bad' }],
          ['why', NOT_GRANTED[reason]],
          ['waiting', String(queueLength)],
          ...(coolDownLeftMs === 0 ? [] : [['closed for', `${coolDownLeftMs} ms more`] as const]),
          ...(current === undefined ? [] : holderRows(current)),
        ],
      );
      return EXIT.no;
    }
    case 'ended':
      print(io, json, { outcome: 'ended', requestId, seenRevision, ended: endedJson(outcome.ended) }, [
        ['granted', { text: 'no', tone: 'bad' }],
        ['why', outcome.ended.reason === 'left_queue' ? LEFT_QUEUE : REQUEST_ENDED],
        ['ended', reasonOf(outcome.ended)],
      ]);
      return EXIT.no;
  }
}

/** The errors that a cluster can cause while it is starting. */
const NOT_UP: ReadonlySet<ErrorCode> = new Set([
  'UNREACHABLE',
  'NOT_FORMED',
  'NO_LEADER',
  'LEADER_CHANGED',
  'NODE_BEHIND',
  'KEYS_UNAVAILABLE',
  'SHUTTING_DOWN',
  'TIMED_OUT',
  'TOO_MANY_HELD_CALLS',
]);

/** Spends `--wait-ms` on a cluster that is not up yet. The wait begins with the constructor. */
class StartupWait {
  readonly #waitMs: number;
  readonly #startedAt = performance.now();

  constructor(waitMs: number) {
    this.#waitMs = waitMs;
  }

  /** The wait left for the queue. Only whole seconds are deducted, so a running cluster gets the wait as typed. */
  leftMs(): number {
    const spentMs = Math.floor((performance.now() - this.#startedAt) / 1_000) * 1_000;
    // With 0 the request would not queue, and would be rejected as `held` instead of `wait_over`.
    return Math.max(Math.min(this.#waitMs, 1), this.#waitMs - spentMs);
  }

  /** Repeats `call` while the wait lasts and the call fails, without any effect, because the cluster is not up. */
  async repeat<T>(call: () => Promise<T>): Promise<T> {
    for (;;) {
      try {
        return await call();
      } catch (error) {
        const notUp = error instanceof FencepostError && error.outcome === 'not-done' && NOT_UP.has(error.code);
        if (!notUp || performance.now() + ACQUIRE_PAUSE_MS >= this.#startedAt + this.#waitMs) throw error;
      }
      await sleep(ACQUIRE_PAUSE_MS);
    }
  }
}
