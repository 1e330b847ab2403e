/**
 * Drives a single-member cluster in a process of its own, so that all heap growth belongs to the replica and its state.
 * Needs `--expose-gc`. The arguments are the workload, the total number of operations, the number after which the heap
 * is first measured, the number of finished requests to keep, and the bytes of log and watch events to keep. Prints
 * both heap measurements as JSON.
 */
import type { AcquireCall, Call } from '../../../src/base/api.js';
import type { DirectoryId, Domain, Incarnation, NodeId, RequestId } from '../../../src/base/ids.js';
import { STATE_LIMITS, WATCH_LIMITS } from '../../../src/base/limits.js';
import { type Revision, ZERO_REVISION } from '../../../src/base/revision.js';
import { createReplica } from '../../../src/core/replica/replica.js';
import type { CallResult, Event, Genesis } from '../../../src/core/replica/types.js';
import { createCalendar } from '../../../src/server/node/calendar.js';
import { entryCodec } from '../../../src/wire/record/command.js';
import { defaultOptions } from '../../support/replica-options.js';

const [kind = '', all = '0', early = '0', finished = '0', logKeep = '0'] = process.argv.slice(2);
const gc = (globalThis as { gc?: () => void }).gc;
if (gc === undefined) throw new Error('run with --expose-gc');

const BATCH = 200;
const self = { node: 'n1' as NodeId, directory: 'a'.repeat(32) as DirectoryId };
const genesis: Genesis = {
  incarnation: 'b'.repeat(32) as Incarnation,
  cluster: 'heap',
  numbering: { base: 1_796_000_000_000_000 as Revision, start: 0 },
  startTerm: 0,
  freezeMs: 0,
  limits: { ...STATE_LIMITS, finishedRequests: Number(finished) },
  members: [self],
  stateDigest: '',
};
const start = { index: 0, term: 0 };
const configuration = { voters: [self], outgoing: [], learners: [], addresses: [] };
const replica = createReplica(
  {
    ...defaultOptions(self, genesis),
    logKeepBytes: Number(logKeep),
    watch: { ...WATCH_LIMITS, ringBytes: Number(logKeep) },
    seed: 1,
  },
  entryCodec,
  createCalendar(),
  {
    genesis,
    hard: { term: 0, vote: undefined },
    compactionPoint: start,
    entries: [],
    snapshot: { ...start, configuration, configurationIndex: 0 },
    summary: { forgotten: ZERO_REVISION, grantsFrozen: false, limits: genesis.limits },
    records: [],
  },
);

let nowMs = 1_000;
let nextId = 1;
const results = new Map<number, CallResult>();

/** Steps the replica with `events`, then with the completions of its writes, until it is idle. */
function run(...events: Event[]): void {
  let inbox = events;
  while (inbox.length > 0) {
    const next: Event[] = [];
    for (const effect of replica.step({ nowMs, unixMs: 1_796_000_000_000 + nowMs }, inbox)) {
      if (effect.type === 'persist') next.push({ type: 'written', seq: effect.write.seq });
      else if (effect.type === 'saveSnapshot')
        next.push({ type: 'snapshotWritten', index: effect.snapshot.meta.index });
      else if (effect.type === 'answer') results.set(effect.id, effect.result);
    }
    inbox = next;
  }
}

function tick(ms: number): void {
  nowMs += ms;
  run({ type: 'tick' });
}

/** Submits the calls together and returns their responses in order. */
function make(calls: readonly Call[]): CallResult[] {
  const principal = { name: 'addr:heap', authenticated: false };
  const first = nextId;
  nextId += calls.length;
  run(...calls.map((call, at): Event => ({ type: 'call', id: first + at, principal, timeoutMs: 10_000, call })));
  for (let ticks = 0; results.size < calls.length; ticks++) {
    if (ticks > 100) throw new Error(`only ${results.size} of ${calls.length} calls got a response`);
    tick(10);
  }
  const found = calls.map((_, at) => results.get(first + at));
  results.clear();
  return found.map((result) => {
    if (result?.type !== 'answer') throw new Error(`a call had the result ${JSON.stringify(result)}`);
    return result;
  });
}

let made = 0;
function acquireOf(domain: string, waitMs = 0): AcquireCall {
  made++;
  const requestId = `00000000-0000-4000-8000-${made.toString(16).padStart(12, '0')}` as RequestId;
  const asks = { domain: domain as Domain, requestId, holder: 'heap', ttlMs: 86_400_000, waitMs };
  return { type: 'acquire', ...asks, metadata: [], coolDownMs: 0, slots: 1, seenRevision: ZERO_REVISION };
}

/** Checks that each acquire has the wanted outcome. */
function acquireAll(calls: readonly AcquireCall[], wanted: string): Revision[] {
  return make(calls).map((result) => {
    const outcome = result.type === 'answer' && result.answer.type === 'acquire' ? result.answer.outcome : undefined;
    const got = outcome?.type === 'notGranted' ? outcome.reason : outcome?.type;
    if (got !== wanted) throw new Error(`an acquire had the outcome ${got ?? 'nothing'}, not ${wanted}`);
    return outcome?.type === 'granted' ? outcome.lease.token : ZERO_REVISION;
  });
}

const KINDS: Readonly<Record<string, (from: number) => void>> = {
  /** Acquires that do not wait and find the domain held. */
  failed: () => {
    acquireAll(
      Array.from({ length: BATCH }, () => acquireOf('held')),
      'held',
    );
  },
  /** Waiters that time out. */
  timedOut: () => {
    acquireAll(
      Array.from({ length: BATCH }, () => acquireOf('held', 10)),
      'wait_over',
    );
  },
  /** Domains that are held once and never again. */
  dropped: (from) => {
    const acquires = Array.from({ length: BATCH }, (_, at) => acquireOf(`dropped/${from + at}`));
    const tokens = acquireAll(acquires, 'granted');
    make(
      acquires.map(({ domain }, at) => ({ type: 'release', lease: { domain, token: tokens[at] ?? ZERO_REVISION } })),
    );
  },
};

const once = KINDS[kind];
if (once === undefined) throw new Error(`${kind} is not one of ${Object.keys(KINDS).join(', ')}`);
while (replica.context.leadership?.ready === undefined) tick(10);
acquireAll([acquireOf('held')], 'granted');

const inUse = (): number => {
  gc();
  gc();
  return process.memoryUsage().heapUsed;
};
let before: number | undefined;
for (let done = 0; done < Number(all); done += BATCH) {
  if (done >= Number(early)) before ??= inUse();
  once(done);
  // The clock advances, so that snapshots become due.
  tick(10);
}
console.log(JSON.stringify({ before, after: inUse() }));
