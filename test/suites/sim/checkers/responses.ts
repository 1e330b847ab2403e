/** Checks that the contents of a response match the model's state at the response's revision. */
import { isDeepStrictEqual } from 'node:util';
import {
  type AcquireAnswer,
  type AcquireCall,
  type Answer,
  type Call,
  type DomainView,
  type LeaseState,
  type LeaseView,
  type ListAnswer,
  type ListCall,
  type NotGrantedReason,
  SHOWN_WAITERS,
} from '../../../../src/base/api.js';
import type { SharedLimits } from '../../../../src/base/shared-limits.js';
import type { LeaseKey } from '../../../../src/base/generated/internal.js';
import type { Lease, Result, StateLimits } from '../../../../src/core/lease/types.js';
import { type LeaseModel, presented } from '../../../core/lease/model.js';

/** Whether the response to a write reports `result`, that of the entry at its revision. Other responses pass. */
export function reportsResult(answer: Answer, result: Result | undefined): boolean {
  if (answer.type === 'withdraw') return result?.type === 'withdrawn';
  if (answer.type === 'release') return isDeepStrictEqual({ ...answer, type: 'released' }, result);
  if (answer.type === 'forceRelease') return isDeepStrictEqual({ ...answer, type: 'forceReleased' }, result);
  if (answer.type === 'changeSemaphore') return isDeepStrictEqual({ ...answer, type: 'semaphoreChanged' }, result);
  if (answer.type === 'changeSchedule') return isDeepStrictEqual({ ...answer, type: 'scheduleChanged' }, result);
  if (answer.type !== 'changeLimits') return true;
  return (
    result?.type === 'limitsChanged' &&
    sameLimits(result.before, answer.before) &&
    sameLimits(result.after, answer.after)
  );
}

/** Checks a response against `model`, which must be at its revision. */
export function checkContents(model: LeaseModel, call: Call, answer: Answer, fail: (text: string) => void): void {
  if (answer.type !== call.type) {
    fail(`responds to ${call.type} with ${answer.type}`);
    return;
  }
  if (answer.type === 'verify' && call.type === 'verify')
    checkState(model, model.presenting(call.lease)[0] ?? call.lease, answer.outcome, fail);
  if (answer.type === 'renew' && call.type === 'renew') {
    if (answer.results.length !== call.leases.length)
      fail(`has ${answer.results.length} results for ${call.leases.length} leases`);
    for (const [at, ref] of call.leases.entries()) {
      const result = answer.results[at];
      if (result !== undefined) checkState(model, ref, result, fail);
    }
  }
  if (answer.type === 'get' && call.type === 'get') {
    if (answer.domain !== call.domain) fail(`shows ${answer.domain}, not ${call.domain}`);
    checkDomain(model, answer, fail);
    const waiters = model.queue(call.domain).slice(0, SHOWN_WAITERS);
    const same = waiters.every(({ holder, queuedAtUnixMs }, at) => {
      const shown = answer.waiters[at];
      return shown?.holder === holder && shown.queuedAtUnixMs === queuedAtUnixMs;
    });
    if (answer.waiters.length !== waiters.length || !same) fail(`shows the wrong waiters for ${call.domain}`);
  }
  if (answer.type === 'getStatus' && (answer.limits === undefined || !sameLimits(model.limits, answer.limits))) {
    fail('shows limits that differ from the current ones');
  }
  if (answer.type === 'listSemaphores' && call.type === 'listSemaphores') {
    const matching = model.semaphore.filter(({ name }) => name.startsWith(call.prefix));
    const views = matching
      .sort((left, right) => (left.name < right.name ? -1 : 1))
      .map((each) => model.semaphoreView(each));
    if (!isDeepStrictEqual(answer.semaphores, views)) fail('shows the wrong semaphores');
  }
  if (answer.type === 'list' && call.type === 'list') checkList(model, call, answer, fail);
  if (answer.type === 'acquire' && call.type === 'acquire') checkAcquired(model, call, answer, fail);
}

function checkAcquired(
  model: LeaseModel,
  call: AcquireCall,
  { requestId: answered, outcome }: AcquireAnswer,
  fail: (text: string) => void,
): void {
  const { domain, requestId, slots } = call;
  if (answered !== requestId) fail(`responds to request ${requestId} with the id ${answered}`);
  const known = [...model.leases, ...model.waiters, ...model.finished].find((each) => each.requestId === requestId);
  const blocker = model.blockingLease(domain);
  switch (outcome.type) {
    case 'granted': {
      const { lease } = outcome;
      if (known === undefined || !('version' in known) || !sameGrant(known, lease)) {
        fail(`says that ${requestId} holds ${lease.domain} ${lease.token}, which it does not`);
      }
      return;
    }
    case 'queued': {
      const position = model.queue(domain).findIndex((waiter) => waiter === known) + 1;
      // An old poll gets this in place of the grant that the next entry makes, perhaps past skipped waiters.
      if (position > 0 && isDeepStrictEqual(outcome, { type: 'queued', position: 1, current: undefined })) return;
      if (outcome.position !== position || position === 0) {
        fail(`says that ${requestId} is number ${outcome.position} in the queue, not ${position}`);
      }
      if (!sameView(blocker, outcome.current)) fail(`says that ${outcome.current?.token ?? 'nobody'} holds ${domain}`);
      return;
    }
    case 'notGranted': {
      const { reason, current, queueLength, coolDownLeftMs } = outcome;
      if (!sameView(blocker, current) || (reason === 'held' && model.placeFor(call) !== undefined)) {
        fail(`says that ${domain} is held by ${current?.token ?? 'nobody'}, not ${blocker?.token ?? 'nobody'}`);
      }
      if (queueLength !== model.queue(domain).length) fail(`says that ${domain} has ${queueLength} waiters`);
      if (coolDownLeftMs > 0 && !model.coolsDown(domain)) fail(`says that ${domain} is in cool-down`);
      const holds: Readonly<Record<NotGrantedReason, boolean>> = {
        held: true,
        wait_over: known !== undefined && 'finishedAt' in known && known.reason === 'left_queue',
        queue_full: model.queue(domain).length >= model.limits.queue,
        cool_down: blocker === undefined && model.coolsDown(domain),
        slots_differ: model.slotsDiffer(domain, slots),
        recovering: model.grantsFrozen,
      };
      if (!holds[reason]) fail(`rejects the acquire of ${domain} with ${reason}, which does not apply`);
      return;
    }
    case 'ended':
      if (known === undefined) return;
      if (!('finishedAt' in known)) fail(`says that ${requestId} has ended, but it has not`);
      else if (!isDeepStrictEqual(model.endedView(known), outcome.ended)) fail(`misreports how ${requestId} ended`);
  }
}

/** Checks one domain, semaphore or slot in a Get or List response. */
function checkDomain(model: LeaseModel, view: DomainView, fail: (text: string) => void): void {
  const { domain, lease, queueLength, coolDownLeftMs } = view;
  const live = model.shown(domain);
  if (!sameView(live, lease)) {
    fail(`says that ${domain} is held by ${lease?.token ?? 'nobody'}, not ${live?.token ?? 'nobody'}`);
  }
  if (queueLength !== model.queue(domain).length) fail(`says that ${domain} has ${queueLength} waiters`);
  if (coolDownLeftMs > 0 && !model.coolsDown(domain)) fail(`says that ${domain} is in cool-down`);
}

/** Checks a List page and its cursor. It must list, in byte order, the domains with a lease, cool-down or waiter. */
function checkList(
  model: LeaseModel,
  { prefix, after, pageSize }: ListCall,
  { domains, next }: ListAnswer,
  fail: (text: string) => void,
): void {
  const wanted = model.namesInUse().filter((name) => name.startsWith(prefix) && name > after);
  const page = wanted.slice(0, pageSize);
  const shown = domains.map(({ domain }) => domain);
  if (shown.join(' ') !== page.join(' ')) fail(`lists ${shown.join(' ')}, not ${page.join(' ')}`);
  for (const view of domains) checkDomain(model, view, fail);
  const last = wanted.length > pageSize ? page.at(-1) : '';
  if (next !== last) fail(`says that the next page starts after '${next}', not '${last ?? ''}'`);
}

function checkState(model: LeaseModel, ref: LeaseKey, state: LeaseState, fail: (text: string) => void): void {
  const live = model.live(ref);
  if (state.type === 'live') {
    if (state.ttlMs !== live?.ttlMs) fail(`says that ${ref.domain} ${ref.token} is live`);
  } else if (live !== undefined || !isDeepStrictEqual(model.describeEnd(ref), state.ended)) {
    fail(`says that ${ref.domain} ${ref.token} ended: ${state.ended.reason}`);
  }
}

function sameLimits(own: StateLimits, reported: SharedLimits): boolean {
  const { queueLimit: queue, leasesPerPrincipal, waitersPerPrincipal, prefixQuotas: prefixes } = reported;
  return isDeepStrictEqual(own, { ...own, queue, leasesPerPrincipal, waitersPerPrincipal, prefixes });
}

function sameGrant(live: Lease, view: LeaseView): boolean {
  const share = live.shared && { domain: live.domain, token: live.token };
  return (
    sameView(presented(live), view) && isDeepStrictEqual(share, view.share) && live.crashGraceMs === view.crashGraceMs
  );
}

function sameView(live: Lease | undefined, view: LeaseView | undefined): boolean {
  if (live === undefined || view === undefined) return live === view;
  return (
    live.domain === view.domain &&
    live.token === view.token &&
    live.holder === view.holder &&
    live.ttlMs === view.ttlMs &&
    live.minHoldMs === view.minHoldMs &&
    live.shared === view.shared &&
    view.lifelineId === undefined &&
    live.grantedAtUnixMs === view.grantedAtUnixMs &&
    isDeepStrictEqual(live.metadata, view.metadata)
  );
}
