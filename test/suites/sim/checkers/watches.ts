/** Checks all watches of a run, at the nodes and at the clients. */
import type { LeaseRef } from '../../../../src/base/api.js';
import type { ChangeView } from '../../../../src/base/watch.js';
import { domainChange } from '../../../../src/client/views.js';
import type { Observation } from '../../../../src/client/watch/observe.js';
import type { Command } from '../../../../src/core/lease/commands.js';
import type { FinishedRequest } from '../../../../src/core/lease/types.js';
import { leaderOf } from '../../../../src/core/raft/view.js';
import type { Context } from '../../../../src/core/replica/state.js';
import type { Loaded, WatchId } from '../../../../src/core/replica/types.js';
import { type LeaseModel, presented } from '../../../core/lease/model.js';
import type { Coverage } from '../coverage.js';
import type { Observer, Process, Report, Step } from '../observation.js';
import { domainOf, WatchStreamChecker } from './watch.js';

/** A watch ends at the first tick after its timeout, and a step may be this many ticks late. */
const LATE_TICKS = 3;

/** One stream at a node. */
interface Stream {
  readonly checker: WatchStreamChecker;
  readonly from: number;
  /** The previous message has been flushed, so the stream can take another. */
  ready: boolean;
}

/** The state of one process, from start to exit. */
interface Node {
  readonly streams: Map<WatchId, Stream>;
  /** Since when the node has known no leader, by its own clock. */
  leaderlessSince: number | undefined;
  /** The node knew a leader at the end of its last step with a tick. */
  led: boolean;
}

/** The applied changes of one incarnation. */
interface AppliedHistory {
  readonly changes: Map<number, readonly ChangeView[]>;
  /** The revisions that have changes, in order. */
  readonly revisions: number[];
  /** The highest revision that any member has applied. */
  end: number;
}

/**
 * Checks each stream with a {@link WatchStreamChecker} after every step. The reference model supplies the expected
 * changes. This class adds the following checks, whose codes have the prefix `WATCH_`:
 *
 * - EXTRA: a node sends on a closed stream, or before the previous message was flushed.
 * - AHEAD: a node sends a revision that it has not applied.
 * - LEADERLESS: a stream stays open on a node that has known no leader for longer than an election timeout.
 * - KEPT: a node's number of watchers differs from its number of open streams.
 * - OBSERVED: across all its streams, a client does not get every change under its prefix once and in order.
 * - COMPACTED: a client is told that its revision is compacted although it is not.
 */
export class WatchChecker implements Observer {
  readonly #report: Report;
  readonly #coverage: Coverage;
  readonly #histories = new Map<string, AppliedHistory>();
  readonly #nodes = new Map<number, Node>();
  #disabled = false;

  constructor(report: Report, coverage: Coverage) {
    this.#report = (fault) => {
      if (!this.#disabled) report(fault);
    };
    this.#coverage = coverage;
  }

  /** Records the changes of the next committed entry. */
  applied(incarnation: string, revision: number, changes: readonly ChangeView[]): void {
    const history = this.#history(incarnation);
    if (changes.length > 0) {
      history.changes.set(revision, changes);
      history.revisions.push(revision);
    }
    history.end = Math.max(history.end, revision);
  }

  /** Turns the checks off, because the reference model no longer supplies the expected changes. */
  referenceEnded(): void {
    this.#disabled = true;
  }

  started({ run, genesis }: Process, _loaded: Loaded, { lease }: Readonly<Context>): void {
    this.#nodes.set(run, { streams: new Map(), leaderlessSince: undefined, led: false });
    const history = this.#history(genesis.incarnation);
    history.end = Math.max(history.end, lease.revision);
  }

  ended({ run }: Process): void {
    this.#nodes.delete(run);
  }

  stepped(step: Step): void {
    const node = this.#nodes.get(step.process.run);
    if (node === undefined) return;
    const { streams } = node;
    for (const event of step.events) {
      if (event.type === 'watch') this.#opened(step, streams, event);
      else if (event.type === 'watchClosed') streams.delete(event.id);
      else if (event.type === 'watchReady') {
        const stream = streams.get(event.id);
        if (stream !== undefined) stream.ready = true;
      }
    }
    for (const effect of step.effects) {
      if (effect.type === 'watchFailed') {
        if (streams.delete(effect.id)) this.#coverage.count(`watch ended ${effect.failure.reason}`);
      } else if (effect.type === 'watchUpdate') this.#checkSent(step, streams, effect);
    }
    const kept = step.context.watch.watchers.size;
    if (kept !== streams.size) {
      const text = `${step.process.member.node} has ${kept} watchers; expected ${streams.size}`;
      this.#report({ code: 'WATCH_KEPT', text });
    }
    this.#checkTimers(step, node);
  }

  /** Checks that `observation`, made in `incarnation`, has every change under `prefix` after revision `known`. */
  observed(
    name: string,
    incarnation: string,
    prefix: string,
    known: number | undefined,
    observation: Observation,
  ): void {
    const { revision, changes } = observation;
    const { changes: all, revisions } = this.#history(incarnation);
    const first = known ?? Number(changes[0]?.revision ?? revision + 1n) - 1;
    const expected: string[] = [];
    for (const of of revisionsBetween(revisions, first, Number(revision))) {
      for (const change of all.get(of) ?? [])
        if (domainOf(change).startsWith(prefix)) expected.push(show(domainChange(change)));
    }
    const received = changes.map(show);
    const wrong = expected.findIndex((each, at) => each !== received[at]);
    if (wrong < 0 && received.length === expected.length) return;
    const at = wrong < 0 ? expected.length : wrong;
    const text = `${name} received ${received[at] ?? 'nothing'} instead of ${expected[at] ?? 'nothing'}`;
    this.#report({ code: 'WATCH_OBSERVED', text });
  }

  /** Checks a compaction notice that tells the client `name` to resume at `oldest`. */
  compacted(name: string, known: number | undefined, oldest: number): void {
    if (known === undefined || known + 1 < oldest) return;
    this.#report({
      code: 'WATCH_COMPACTED',
      text: `${name} is at revision ${known} but was told to restart at ${oldest}`,
    });
  }

  /** Whether no change under `prefix` was applied after revision `known`. */
  isCaughtUp(incarnation: string, prefix: string, known: number): boolean {
    if (this.#disabled) return true;
    const { changes, revisions } = this.#history(incarnation);
    for (let at = revisions.length - 1; (revisions[at] ?? 0) > known; at--) {
      const list = changes.get(revisions[at] ?? 0);
      if (list?.some((change) => domainOf(change).startsWith(prefix)) === true) return false;
    }
    return true;
  }

  #opened(step: Step, streams: Map<WatchId, Stream>, event: Extract<Step['events'][number], { type: 'watch' }>): void {
    const { process, time } = step;
    const { prefix, startRevision: from } = event.call;
    const history = this.#history(process.genesis.incarnation);
    this.#coverage.count(from === 0 ? 'watch from now on' : 'watch resumed');
    const name = `${event.id} at ${process.member.node} from ${from} of ${JSON.stringify(prefix)}`;
    const checker = new WatchStreamChecker(
      { name, prefix, from, at: awakeMs(time) },
      (revision) => (revision <= history.end ? (history.changes.get(revision) ?? []) : undefined),
      this.#report,
      (after, upTo) => revisionsBetween(history.revisions, after, upTo),
    );
    streams.set(event.id, { checker, from, ready: true });
  }

  #checkSent(
    step: Step,
    streams: Map<WatchId, Stream>,
    effect: Extract<Step['effects'][number], { type: 'watchUpdate' }>,
  ): void {
    const stream = streams.get(effect.id);
    if (stream === undefined) {
      this.#report({ code: 'WATCH_EXTRA', text: `watch ${effect.id} was sent ${effect.update.type} after it ended` });
      return;
    }
    const { header, update } = effect;
    if (!stream.ready)
      this.#report({ code: 'WATCH_EXTRA', text: `watch ${effect.id} was sent data before it was ready` });
    stream.ready = false;
    const said =
      update.type === 'events' && (update.events.at(-1)?.revision ?? 0) > header.revision ? 'part' : update.type;
    this.#coverage.count(`watch told ${said}`);
    if (header.revision > step.context.lease.revision)
      this.#report({
        code: 'WATCH_AHEAD',
        text: `watch ${effect.id} was sent the unapplied revision ${header.revision}`,
      });
    stream.checker.received(awakeMs(step.time), header.revision, update);
    if (update.type === 'compacted') streams.delete(effect.id);
  }

  #checkTimers({ process, time, events, context }: Step, node: Node): void {
    const leader = leaderOf(context.raft) !== undefined;
    const ticked = events.some(({ type }) => type === 'tick');
    if (leader) node.leaderlessSince = undefined;
    else if (ticked) node.leaderlessSince ??= time.nowMs;
    if (!ticked) return;
    const { electionMaxMs, tickMs } = context.options;
    const leaderlessMs = node.leaderlessSince === undefined ? 0 : time.nowMs - node.leaderlessSince;
    if (leaderlessMs > electionMaxMs + LATE_TICKS * tickMs && node.streams.size > 0) {
      const text = `${process.member.node} has known no leader for ${leaderlessMs.toFixed(0)} ms but still serves watches`;
      this.#report({ code: 'WATCH_LEADERLESS', text });
    }
    const applied = context.lease.revision;
    for (const { checker, from, ready } of node.streams.values()) {
      if (leader && node.led && ready && from <= applied) checker.checkSilence(awakeMs(time));
    }
    node.led = leader;
  }

  #history(incarnation: string): AppliedHistory {
    let history = this.#histories.get(incarnation);
    if (history === undefined)
      this.#histories.set(incarnation, (history = { changes: new Map(), revisions: [], end: 0 }));
    return history;
  }
}

/**
 * Returns the changes of `command`, which `model` has just applied, in API order: ended leases, grants, queues. A shared
 * domain is granted before its first share, and ends after its last.
 */
export function changesOf(model: LeaseModel, command: Command | undefined): ChangeView[] {
  const { revision, ended, endedShares, granted, left, queued } = model;
  const atUnixMs = command !== undefined && 'atUnixMs' in command ? command.atUnixMs : 0;
  const changes: ChangeView[] = [];
  const pushEnd = ({ domain, token }: LeaseRef, { reason, by, note }: FinishedRequest): void => {
    const view = { lease: { domain, token }, reason, by, note, currentToken: model.current(domain) };
    changes.push({ revision, type: 'ended', ended: view, atUnixMs });
  };
  for (const request of ended) {
    const { domain, token } = request;
    // A request that only waited, or was withdrawn before it arrived, had no lease.
    if (token !== undefined) pushEnd({ domain, token }, request);
  }
  for (const last of new Map(endedShares.map(presented).map((share) => [share.domain, share])).values()) {
    const request = ended.find(({ requestId }) => requestId === last.requestId);
    if (request !== undefined && model.presenting(last).length === 0) pushEnd(last, request);
  }
  for (const lease of granted) {
    const opens = lease.sharedToken === revision && model.presenting(presented(lease))[0] === lease;
    if (opens) changes.push({ revision, type: 'granted', lease: presented(lease) });
    changes.push({ revision, type: 'granted', lease });
  }
  const names = new Set(left.map(({ domain }) => domain));
  if (queued !== undefined) names.add(queued.domain);
  for (const domain of names)
    changes.push({ revision, type: 'queueChanged', domain, queueLength: model.queue(domain).length });
  return changes;
}

/** Converts a node's clock to true time at its slowest rate. A suspend does not count, because no node can send then. */
function awakeMs({ nowMs }: Step['time']): number {
  return nowMs / 0.99;
}

/** Returns those of the ascending `revisions` that are above `after` and at most `upTo`. */
function revisionsBetween(revisions: readonly number[], after: number, upTo: number): readonly number[] {
  return revisions.slice(revisions.findLastIndex((each) => each <= after) + 1).filter((each) => each <= upTo);
}

function show(change: unknown): string {
  return JSON.stringify(change, (_, value: unknown) => (typeof value === 'bigint' ? value.toString() : value));
}
