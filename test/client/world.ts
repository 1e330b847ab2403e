/**
 * A fake runtime and network for client tests: clocks that the test advances, timers that fire in order, and scripted
 * in-memory endpoints. Only the client tests that use sockets wait for a real clock.
 */
import type { Answer, Call, Header } from '../../src/base/api.js';
import { failure, type Reason } from '../../src/base/errors.js';
import { type Domain, type Incarnation, type NodeId, parseRequestId, type RequestId } from '../../src/base/ids.js';
import type { Revision } from '../../src/base/revision.js';
import { type Client, createClient } from '../../src/client/client.js';
import type { Reading } from '../../src/client/clock.js';
import type { ConnectOptions } from '../../src/client/options.js';
import type { Channel, Reply } from '../../src/client/rpc/channel.js';
import type { Runtime } from '../../src/client/runtime.js';
import { domainAnswer, notGranted } from '../support/answers.js';
import { FakeWatches } from './watch/world.js';

interface Timer {
  readonly atMs: number;
  readonly order: number;
  readonly fire: () => void;
}

/** Clocks and timers that the test controls. */
export class FakeTime {
  reading: Reading = { monotonicMs: 1_000, uptimeMs: 500_000, wallMs: 1_796_000_000_000 };
  stepMs = 16;
  uptimeReads = 0;
  #timers: Timer[] = [];
  #order = 0;
  #ids = 0;
  /** The value that `random()` returns. */
  randomValue = 0;

  readonly runtime: Runtime = {
    clocks: {
      monotonicMs: () => this.reading.monotonicMs,
      uptimeMs: () => {
        this.uptimeReads++;
        return this.reading.uptimeMs;
      },
      wallMs: () => this.reading.wallMs,
      uptimeStepMs: () => this.stepMs,
    },
    timers: {
      set: (delayMs, fire) => {
        const timer = { atMs: this.reading.monotonicMs + Math.max(0, delayMs), order: this.#order++, fire };
        this.#timers.push(timer);
        return () => {
          this.#timers = this.#timers.filter((other) => other !== timer);
        };
      },
    },
    random: () => this.randomValue,
    newRequestId: () => requestId(++this.#ids),
  };

  /** The number of pending timers. */
  get timers(): number {
    return this.#timers.length;
  }

  /** Advances the clocks without firing timers, as if the process or the machine were paused. */
  pause(by: Partial<Reading>): void {
    this.reading = {
      monotonicMs: this.reading.monotonicMs + (by.monotonicMs ?? 0),
      uptimeMs: this.reading.uptimeMs + (by.uptimeMs ?? 0),
      wallMs: this.reading.wallMs + (by.wallMs ?? 0),
    };
  }

  /** Works like {@link pause}, and advances all clocks equally. */
  stall(ms: number): void {
    this.pause({ monotonicMs: ms, uptimeMs: ms, wallMs: ms });
  }

  /** Advances time, fires each timer that becomes due, and settles promises after each one. */
  async run(ms: number): Promise<void> {
    const untilMs = this.reading.monotonicMs + ms;
    await settle();
    for (;;) {
      const next = this.#timers
        .filter((timer) => timer.atMs <= untilMs)
        .sort((a, b) => a.atMs - b.atMs || a.order - b.order)[0];
      if (next === undefined) break;
      this.#timers = this.#timers.filter((timer) => timer !== next);
      this.stall(Math.max(0, next.atMs - this.reading.monotonicMs));
      next.fire();
      await settle();
    }
    this.stall(Math.max(0, untilMs - this.reading.monotonicMs));
    await settle();
  }
}

/** Waits until all pending promise callbacks have run. */
export function settle(): Promise<void> {
  return new Promise((resolve) => {
    setImmediate(resolve);
  });
}

/** A call that arrived at an endpoint of {@link FakeNet}. */
export interface Arrived {
  readonly endpoint: string;
  readonly call: Call;
  readonly timeoutMs: number;
  /** Responds to the call. Has no effect if the client has cancelled it. */
  readonly reply: (reply: Reply) => void;
}

/** In-memory endpoints. `respond` handles each call; if it returns undefined, the call waits for the test's reply. */
export class FakeNet {
  readonly arrived: Arrived[] = [];
  readonly closed: string[] = [];
  respond: (arrived: Arrived) => Reply | undefined = () => undefined;

  readonly open = (endpoint: string): Channel => ({
    send: (call, timeoutMs, done) => {
      // Liveness checks have their own tests. Without a response, they move no call.
      if (call.type === 'verify' && call.freshness === 'local' && call.lease.token === 1) return () => true;
      let open = true;
      const arrived: Arrived = {
        endpoint,
        call,
        timeoutMs,
        reply: (reply) => {
          if (!open) return;
          open = false;
          done(reply);
        },
      };
      this.arrived.push(arrived);
      const reply = this.respond(arrived);
      if (reply !== undefined) {
        queueMicrotask(() => {
          arrived.reply(reply);
        });
      }
      return () => {
        open = false;
        return true;
      };
    },
    close: () => {
      this.closed.push(endpoint);
    },
  });

  /** The calls of one kind that arrived so far. */
  of<T extends Call['type']>(type: T): (Arrived & { readonly call: Extract<Call, { readonly type: T }> })[] {
    return this.arrived.filter(
      (arrived): arrived is Arrived & { readonly call: Extract<Call, { readonly type: T }> } =>
        arrived.call.type === type,
    );
  }

  /** The newest call of a kind. */
  last<T extends Call['type']>(type: T): Arrived & { readonly call: Extract<Call, { readonly type: T }> } {
    const found = this.of(type).at(-1);
    if (found === undefined) throw new Error(`no ${type} arrived`);
    return found;
  }
}

export const INCARNATION = 'a'.repeat(32) as Incarnation;
export const OTHER_INCARNATION = 'b'.repeat(32) as Incarnation;
export const BASE = 1_796_000_000_000_000;

/** The nth request id. */
export function requestId(n: number): RequestId {
  const id = parseRequestId(`00000000-0000-4000-8000-${String(n).padStart(12, '0')}`);
  if (id === undefined) throw new Error('no UUID');
  return id;
}

/** Returns a header from the leader `n1`. `more` overrides its fields. */
export function header(more: Partial<Header> = {}): Header {
  return {
    cluster: 'test',
    incarnation: INCARNATION,
    revision: (BASE + 7) as Revision,
    node: 'n1' as NodeId,
    leader: 'n1' as NodeId,
    ...more,
  };
}

/** Returns a successful reply with a header. */
export function successReply(answer: Answer, more: Partial<Header> = {}): Reply {
  return { type: 'answer', header: header(more), answer, version: '' };
}

/** Returns an error reply from a node. */
export function errorReply(
  reason: Reason,
  more: { outcome?: 'not-done' | 'unknown'; revision?: number; retryDelayMs?: number } = {},
): Reply {
  const { retryDelayMs = 0, ...rest } = more;
  return { type: 'failure', failure: failure(reason, `said ${reason}`, rest), retryDelayMs };
}

/** No response, although the node may have received the call. */
export const SILENT: Reply = { type: 'noResponse', reached: true, why: 'the connection broke' };

/** No connection. */
export const REFUSED: Reply = { type: 'noResponse', reached: false, why: 'connection refused' };

/** Responds like a cluster that grants everything: tokens count up, renewals are live, and releases succeed. */
export function grantEverything(): (arrived: { readonly call: Call }) => Reply {
  let token = BASE + 100;
  return ({ call }) => {
    switch (call.type) {
      case 'acquire':
        token++;
        return successReply(granted(call.domain, call.requestId, token, call.ttlMs), { revision: token as Revision });
      case 'renew':
        return successReply({ type: 'renew', results: call.leases.map(() => ({ type: 'live', ttlMs: 15_000 })) });
      case 'release':
        return successReply({ type: 'release', released: true, ended: undefined });
      case 'withdraw':
        return successReply({ type: 'withdraw' });
      case 'get':
        return successReply(domainAnswer(call.domain));
      case 'verify':
      case 'list':
      case 'forceRelease':
      case 'transferLeadership':
      case 'changeLimits':
      case 'changeSemaphore':
      case 'listSemaphores':
      case 'changeSchedule':
      case 'listSchedules':
      case 'lifeline':
      case 'changeMembers':
      case 'getStatus':
      case 'getHistory':
      case 'getStateHash':
        return errorReply('INTERNAL');
    }
  };
}

/** Returns a `granted` response. */
export function granted(domain: Domain, id: RequestId, token: number, ttlMs: number): Answer {
  return {
    type: 'acquire',
    requestId: id,
    outcome: {
      type: 'granted',
      lease: {
        domain,
        token: token as Revision,
        holder: 'tester',
        metadata: [],
        ttlMs,
        grantedAtUnixMs: 1_796_000_000_000,
      },
    },
  };
}

/** Returns a `notGranted` response with the reason `held`. */
export function held(id: RequestId): Answer {
  return { type: 'acquire', requestId: id, outcome: notGranted() };
}

/** A client over three endpoints in memory that grant everything. */
export function clientWorld(options: Partial<ConnectOptions> = {}): {
  time: FakeTime;
  net: FakeNet;
  watches: FakeWatches;
  client: Client;
} {
  const time = new FakeTime();
  const net = new FakeNet();
  const watches = new FakeWatches();
  net.respond = grantEverything();
  const settings = { endpoints: ['a:1', 'b:1', 'c:1'], holder: 'tester', ...options };
  return {
    time,
    net,
    watches,
    client: createClient(settings, time.runtime, { open: net.open, openWatch: watches.open }),
  };
}

/** Advances time until the promise settles. Throws if that takes longer than `ms`. */
export async function within<T>(time: FakeTime, ms: number, promise: Promise<T>): Promise<T> {
  const settled = { yet: false };
  const end = (): void => {
    settled.yet = true;
  };
  promise.then(end, end);
  await settle();
  for (let passed = 0; passed < ms && !settled.yet; passed += 10) await time.run(10);
  if (!settled.yet) throw new Error(`not settled within ${ms} ms`);
  return promise;
}
