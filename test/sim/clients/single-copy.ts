import type { AcquireCall, Call, DomainView, Header, LeaseRef } from '../../../src/base/api.js';
import { failure } from '../../../src/base/errors.js';
import type { Domain, Incarnation, NodeId, RequestId } from '../../../src/base/ids.js';
import { STATE_LIMITS } from '../../../src/base/limits.js';
import { createRandom, nextInt } from '../../../src/base/random.js';
import { type Revision, ZERO_REVISION } from '../../../src/base/revision.js';
import { apply } from '../../../src/lease/apply.js';
import type { Command } from '../../../src/lease/commands.js';
import { createState } from '../../../src/lease/load.js';
import { coolDownOf, blockingLease, listNames, position, queueOf } from '../../../src/lease/lookup.js';
import { isKnown } from '../../../src/lease/requests.js';
import type { State } from '../../../src/lease/state.js';
import type { Applied, Lease, Result } from '../../../src/lease/types.js';
import { sharedLimits, stateChange } from '../../../src/replica/limits.js';
import { endedView, leaseState, leaseView, waiterView } from '../../../src/replica/requests/views.js';
import type { CallResult, Principal } from '../../../src/replica/types.js';
import type { Server, SimRuntime } from '../ports.js';
import { between } from '../random.js';
import { HeldCalls } from './held-calls.js';

/** The bug that a {@link SingleCopy} is told to have. */
export type InjectedBug =
  | 'nothing'
  /** One Acquire in five for a held domain is granted anyway. */
  | 'grants twice'
  /** Leases expire after half their TTL. */
  | 'shortens'
  /** Different requests receive the same token. */
  | 'repeats tokens'
  /** Later grants receive lower tokens. */
  | 'tokens fall'
  /** Every renewal succeeds, even for a lease that has ended. */
  | 'renews what is over'
  /** A repeat of a finished request is treated as a new request. */
  | 'forgets requests'
  /** Some calls fail with INTERNAL. */
  | 'fails inside';

/** The node that is reported as leader. */
const LEADER = 'n1' as NodeId;
const BASE = 1_796_000_000_000_000 as Revision;

/**
 * A fake cluster for testing the clients and their checkers. Its nodes share one lease table, with the production state
 * machine and simple expiry timers. It can be given one deliberate bug.
 */
export class SingleCopy {
  readonly servers: readonly Server[];
  readonly incarnation = 'a'.repeat(32) as Incarnation;
  /** Is called for every lease that expires. */
  expired: (domain: string, token: number, at: number) => void = () => undefined;
  readonly #runtime: SimRuntime;
  readonly #state: State;
  readonly #bug: InjectedBug;
  readonly #random = createRandom(1);
  readonly #deadlines = new Map<string, number>();
  readonly #held: HeldCalls;
  #copies = 0;

  constructor(runtime: SimRuntime, bug: InjectedBug, finishedRequests: number) {
    this.#runtime = runtime;
    this.#bug = bug;
    const summary = { forgotten: ZERO_REVISION, holding: false, limits: { ...STATE_LIMITS, finishedRequests } };
    this.#state = createState(summary, { base: BASE, start: 0 }, BASE, []);
    this.#held = new HeldCalls(runtime.scheduler, (requestId) => {
      const waits = [{ requestId, detached: this.#disconnected() }];
      this.#apply({ type: 'endWait', term: 1, waits, atUnixMs: 1 });
    });
    this.servers = ['n1', 'n2', 'n3'].map((name) => this.#server(name as NodeId));
  }

  #server(node: NodeId): Server {
    const { scheduler, random } = this.#runtime;
    return {
      node,
      listening: true,
      watch: () => {
        throw new Error('SingleCopy does not support watches');
      },
      call: (principal, timeoutMs, call, done) => {
        let open = true;
        const respond = (result: CallResult): void => {
          if (!open) return;
          open = false;
          const { revision } = this.#state;
          const header: Header = { cluster: 'sim', incarnation: this.incarnation, revision, node, leader: LEADER };
          done(header, result);
        };
        scheduler.after(between(random, 0.1, 20), () => {
          if (!open) return;
          const result = this.#handle(call, principal, node);
          if (result !== 'queued') respond(result);
          else if (call.type === 'acquire') this.#hold(call, timeoutMs, respond);
        });
        return () => {
          open = false;
          this.#held.drop(respond);
        };
      },
    };
  }

  #handle(call: Call, principal: Principal, node: NodeId): CallResult | 'queued' {
    const state = this.#state;
    const owner = '';
    switch (call.type) {
      case 'acquire': {
        const { domain, requestId, holder, ttlMs, waitMs, metadata, coolDownMs, slots } = call;
        const seenRevision = call.seenRevision > 0 ? call.seenRevision : state.revision;
        const id = this.#bug === 'forgets requests' ? this.#renamed(call.requestId) : requestId;
        const live = state.leases.get(domain);
        if (this.#bug === 'grants twice' && live !== undefined && nextInt(this.#random, 0, 4) === 0) this.#end(domain);
        return this.#acquired(
          call,
          this.#apply({
            type: 'acquire',
            domain,
            requestId: id,
            holder,
            ttlMs,
            // A renamed request must not wait, because a repeat could not find it in the queue.
            waitMs: id === requestId ? waitMs : 0,
            metadata,
            coolDownMs,
            slots,
            seenRevision,
            atUnixMs: 1,
            owner,
            principal: principal.name,
          }),
        );
      }
      case 'renew':
        return this.#success({
          type: 'renew',
          results: call.leases.map((ref) => {
            const found = leaseState(state, ref);
            if (found.type === 'live') this.#touch(ref, found.ttlMs);
            return this.#bug === 'renews what is over' ? { type: 'live', ttlMs: 1_000 } : found;
          }),
        });
      case 'release': {
        const result = this.#apply({ type: 'release', ...call.lease, owner, ...this.#handoffFields() });
        if (result.type !== 'released') return this.#failed();
        return this.#success({ type: 'release', released: result.released, ended: result.ended });
      }
      case 'withdraw':
        this.#apply({
          type: 'withdraw',
          domain: call.domain,
          requestId: call.requestId,
          owner,
          ...this.#handoffFields(),
        });
        return this.#success({ type: 'withdraw' });
      case 'forceRelease': {
        const { domain, token, note } = call;
        const result = this.#apply({
          type: 'forceRelease',
          domain,
          token,
          note,
          by: principal.name,
          ...this.#handoffFields(),
        });
        if (result.type !== 'forceReleased') return this.#failed();
        return this.#success({ type: 'forceRelease', released: result.released, currentToken: result.currentToken });
      }
      case 'verify':
        return this.#success({ type: 'verify', outcome: leaseState(state, call.lease) });
      case 'get': {
        const waiters = queueOf(state, call.domain).map(waiterView);
        return this.#success({ type: 'get', ...this.#view(call.domain), waiters });
      }
      case 'list': {
        const names = listNames(state, call.prefix, call.after, call.pageSize + 1);
        const domains = names.slice(0, call.pageSize).map((name) => this.#view(name));
        const next = names.length > call.pageSize ? (domains.at(-1)?.domain ?? '') : '';
        return this.#success({ type: 'list', domains, next });
      }
      case 'changeLimits': {
        const result = this.#apply({ type: 'limits', change: stateChange(call.change), by: principal.name });
        if (result.type !== 'limitsChanged') return this.#failed();
        const { before, after } = result;
        return this.#success({ type: 'changeLimits', before: sharedLimits(before), after: sharedLimits(after) });
      }
      case 'changeSemaphore':
      case 'listSemaphores':
        return this.#failed();
      case 'changeMembers':
        return this.#success({ type: 'changeMembers', done: true, progress: '', members: [] });
      case 'transferLeadership':
        return this.#success({ type: 'transferLeadership', leader: node });
      case 'getStateHash':
        return this.#success({ type: 'getStateHash', node, revision: state.revision, hash: '0'.repeat(16) });
      case 'getStatus': {
        const { revision } = state;
        return this.#success({
          type: 'getStatus',
          node,
          leader: LEADER,
          role: node === LEADER ? 'leader' : 'follower',
          term: 1,
          base: BASE,
          lastRevision: revision,
          durableRevision: revision,
          committedRevision: revision,
          appliedRevision: revision,
          members: [],
          alarms: [],
          limits: sharedLimits(state.limits),
        });
      }
    }
  }

  #view(domain: Domain): DomainView {
    const lease = this.#state.leases.get(domain);
    const queueLength = queueOf(this.#state, domain).length;
    const coolDownLeftMs = coolDownOf(this.#state, domain)?.ms ?? 0;
    return { domain, lease: lease && leaseView(lease), leftMs: 0, queueLength, coolDownLeftMs };
  }

  #acquired(call: AcquireCall, result: Result): CallResult | 'queued' {
    const { requestId, domain } = call;
    switch (result.type) {
      case 'granted':
        return this.#granted(requestId, result.lease);
      case 'queued':
        return 'queued';
      case 'notGranted': {
        const { reason } = result;
        const current = result.current === undefined ? undefined : leaseView(result.current);
        const queueLength = queueOf(this.#state, domain).length;
        const coolDownLeftMs = coolDownOf(this.#state, domain)?.ms ?? 0;
        const outcome = { type: 'notGranted', reason, current, queueLength, coolDownLeftMs } as const;
        return this.#success({ type: 'acquire', requestId, outcome });
      }
      case 'ended':
        return this.#success({ type: 'acquire', requestId, outcome: result });
      case 'tooOld': {
        const { revision } = this.#state;
        return { type: 'failure', failure: failure('REQUEST_TOO_OLD', 'too old', { revision }) };
      }
      case 'reused':
      case 'overQuota':
      case 'released':
      case 'withdrawn':
      case 'forceReleased':
      case 'limitsChanged':
      case 'semaphoreChanged':
      case 'done':
        return this.#failed();
    }
  }

  #granted(requestId: RequestId, lease: Lease): CallResult {
    this.#touch(lease, lease.ttlMs);
    const shown = { ...leaseView(lease), token: this.#reportedToken(lease.token) };
    return this.#success({ type: 'acquire', requestId, outcome: { type: 'granted', lease: shown } });
  }

  /** Holds the call as a long poll. The request stays queued until its `waitMs` runs out. */
  #hold(call: AcquireCall, timeoutMs: number, respond: (result: CallResult) => void): void {
    const { requestId, ttlMs } = call;
    this.#held.hold(call, Math.min(ttlMs / 2, Math.max(0, 0.75 * timeoutMs - 100)), respond, () => {
      const waiter = this.#state.requests.open.get(requestId);
      if (typeof waiter !== 'object') return this.#failed();
      const blocking = blockingLease(this.#state, waiter.domain);
      const current = blocking === undefined ? undefined : leaseView(blocking);
      const outcome = { type: 'queued', position: position(this.#state, waiter), current } as const;
      return this.#success({ type: 'acquire', requestId, outcome });
    });
  }

  /** Responds to the waiters that an entry removed from a queue, with a grant or with the end of the wait. */
  #notifyWaiters({ granted, left }: Applied): void {
    const { requests } = this.#state;
    for (const { requestId } of left) {
      const lease = granted.find((each) => each.requestId === requestId);
      if (lease !== undefined) {
        this.#touch(lease, lease.ttlMs);
        this.#held.respondAll(requestId, () => this.#granted(requestId, lease));
      } else if (isKnown(requests, requestId)) {
        const ended = endedView(this.#state, requestId);
        this.#held.respondAll(requestId, () =>
          this.#success({ type: 'acquire', requestId, outcome: { type: 'ended', ended } }),
        );
      }
    }
  }

  #handoffFields(): { readonly detached: readonly RequestId[]; readonly atUnixMs: number } {
    return { detached: this.#disconnected(), atUnixMs: 1 };
  }

  /** Returns the waiters that have no open call. */
  #disconnected(): RequestId[] {
    const waiters = [...this.#state.queues.values()].flat();
    return waiters.map(({ requestId }) => requestId).filter((id) => !this.#held.has(id));
  }

  #reportedToken(token: Revision): Revision {
    if (this.#bug === 'tokens fall') return (BASE + 1_000_000 - (token - BASE)) as Revision;
    if (this.#bug === 'repeats tokens') return (token - (token % 16) + 16) as Revision;
    return token;
  }

  /** Returns an unused request id if the request `id` has finished, and otherwise `id` itself. */
  #renamed(id: RequestId): RequestId {
    if (this.#state.requests.finished.byId(id) === undefined) return id;
    this.#copies++;
    return `00000000-0000-4000-8000-${String(this.#copies).padStart(12, '0')}` as RequestId;
  }

  #touch({ domain, token }: LeaseRef, ttlMs: number): void {
    const lifeMs = this.#bug === 'shortens' ? ttlMs / 2 : ttlMs * 1.01 + 100;
    const { scheduler } = this.#runtime;
    const deadline = scheduler.now + lifeMs;
    this.#deadlines.set(`${domain} ${token}`, deadline);
    scheduler.after(lifeMs, () => {
      if (this.#deadlines.get(`${domain} ${token}`) !== deadline) return;
      if (this.#state.leases.get(domain)?.token === token) this.#end(domain);
    });
  }

  #end(domain: Domain): void {
    const lease = this.#state.leases.get(domain);
    if (lease === undefined) return;
    const { token, version } = lease;
    this.#apply({
      type: 'expire',
      term: 1,
      leases: [{ domain, token, version, detached: this.#disconnected() }],
      atUnixMs: 1,
    });
    // A lease that was ended for a double grant did not expire, so it is not reported.
    if (this.#bug !== 'grants twice') this.expired(domain, token, this.#runtime.scheduler.now);
  }

  /** Schedules the end of each cool-down that an entry started. */
  #coolDown({ closed }: Applied): void {
    for (const { domain, since, ms } of closed) {
      this.#runtime.scheduler.after(ms, () => {
        const domains = [{ domain, since, detached: this.#disconnected() }];
        this.#apply({ type: 'endCoolDown', term: 1, domains, atUnixMs: 1 });
      });
    }
  }

  #apply(command: Command): Result {
    const revision = (this.#state.revision + 1) as Revision;
    const applied = apply(this.#state, { revision, term: 1 }, command);
    this.#notifyWaiters(applied);
    this.#coolDown(applied);
    return applied.result;
  }

  #success(response: Extract<CallResult, { type: 'answer' }>['answer']): CallResult {
    if (this.#bug === 'fails inside' && nextInt(this.#random, 0, 40) === 0) return this.#failed();
    return { type: 'answer', answer: response, revision: this.#state.revision };
  }

  #failed(): CallResult {
    return { type: 'failure', failure: failure('INTERNAL', 'simulated internal error') };
  }
}
