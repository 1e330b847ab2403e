/** Implements `Client.observe` on top of single watches. */
import { serializable } from '../../base/json.js';
import { MAX_WATCH_PAUSE_MS, MAX_WATCH_SPREAD_MS, WATCH_PAUSE_MS } from '../../base/protocol-times.js';
import type { Revision } from '../../base/revision.js';
import type { ChangeView, DecodedWatchMessage } from '../../base/watch.js';
import type { Timeline } from '../clock.js';
import { ClosedError, CompactedError, OldClusterError, UnexpectedAnswerError } from '../errors.js';
import type { ObserveSettings } from '../options.js';
import { pause } from '../pause.js';
import type { Liveness } from '../rpc/liveness.js';
import type { Runtime } from '../runtime.js';
import { domainChange, type DomainChange } from '../views.js';
import type { OpenWatch } from './channel.js';
import { type Ending, WatchReader } from './reader.js';

/** One item from {@link Client.observe}: the changes since the previous item, up to `revision`. */
export interface Observation {
  /** All changes up to this revision have been reported. To resume later, observe from `revision + 1n`. */
  readonly revision: bigint;
  /** The changes, oldest first. An idle stream reports an empty list at its start and at least every 10 s. */
  readonly changes: readonly DomainChange[];
}

/** The dependencies of {@link observe}. */
export interface ObservePorts {
  readonly endpoints: readonly string[];
  readonly open: OpenWatch;
  readonly liveness: Liveness;
  readonly timeline: Timeline;
  readonly runtime: Runtime;
  /** The observer gets an error after no node has served it for this long, in milliseconds. */
  readonly giveUpMs: number;
  /** Aborts when the client is closed. */
  readonly closed: AbortSignal;
}

/** The observer's position in the stream of changes. */
interface Position {
  /** The first revision that is not complete. It is 0 before the first message if the caller gave no `from`. */
  next: Revision;
  /** The incarnation that `next` belongs to, or '' before the first message. */
  incarnation: string;
  /** The changes received so far of a revision that spans several messages. */
  parts: ChangeView[];
}

/** The result of one watch: why it ended, and whether it delivered a valid message. */
interface Attempt {
  readonly ending: Ending;
  readonly worked: boolean;
}

/**
 * Joins successive watches at any of the endpoints into one stream that has each change once and in order. A new watch
 * resumes after the last complete revision; a partial revision is discarded and requested again. A gap that no node can
 * fill throws a `CompactedError`, and other failures throw another `FencepostError`. Closing the client throws a
 * `ClosedError`. Returns when `signal` aborts.
 */
export async function* observe(
  ports: ObservePorts,
  settings: ObserveSettings,
): AsyncGenerator<Observation, void, undefined> {
  const position: Position = { next: settings.from, incarnation: '', parts: [] };
  const failures = new FailedAttempts(ports);
  let turn = Math.floor(ports.runtime.random() * ports.endpoints.length);
  while (!isAborted(ports, settings)) {
    const endpoint = ports.endpoints[turn % ports.endpoints.length] ?? '';
    turn++;
    const { ending, worked } = yield* attempt(ports, settings, position, endpoint);
    if (ending.type === 'aborted') break;
    if (worked) failures.reset();
    failures.add(endpoint, ending, position.next);
    await pause(ports.runtime.timers, failures.pauseMs(), ports.closed, settings.signal);
  }
  if (ports.closed.aborted) throw new ClosedError('The client was closed.', { outcome: 'not-done' });
}

/** Watches at one endpoint until the watch ends. */
async function* attempt(
  ports: ObservePorts,
  { prefix, signal }: ObserveSettings,
  position: Position,
  endpoint: string,
): AsyncGenerator<Observation, Attempt, undefined> {
  position.parts = [];
  const reader = new WatchReader(ports, endpoint, { prefix, startRevision: position.next }, signal);
  let worked = false;
  try {
    for (;;) {
      const got = await reader.next();
      if (got.type !== 'message') return { ending: got, worked };
      const ending = endingOf(got.message, position, endpoint);
      if (ending !== undefined) return { ending, worked };
      worked = true;
      const observation = advance(got.message, position);
      if (observation !== undefined) yield observation;
    }
  } finally {
    reader.close();
  }
}

/** Validates a message. Returns why the watch must end without using it, or undefined if it is valid. */
function endingOf({ header, update }: DecodedWatchMessage, position: Position, endpoint: string): Ending | undefined {
  const { next, incarnation } = position;
  if (incarnation !== '' && header.incarnation !== incarnation) {
    if (header.revision < next) {
      const message = `${endpoint} (node ${header.node}) belongs to an older incarnation of the cluster than the one observed`;
      return { type: 'failed', error: new OldClusterError(`${message}: stop that node.`) };
    }
    // A newer incarnation has replaced the observed one, and has no record of how the old leases ended.
    const oldest = (header.revision + 1) as Revision;
    throw new CompactedError(BigInt(next), BigInt(oldest), 'the cluster was bootstrapped again');
  }
  if (update?.type === 'compacted') return { type: 'compacted', oldest: update.oldest };
  const events = update?.type === 'events' ? update.events : [];
  let before: number = next;
  const inOrder = events.every(({ revision }) => {
    const follows = revision >= before;
    before = revision;
    return follows;
  });
  if (inOrder && header.revision >= next - 1) return undefined;
  const error = new UnexpectedAnswerError(`${endpoint} reported changes out of order.`);
  return { type: 'failed', error };
}

/** Advances `position` and returns the changes of all complete revisions. Returns undefined for an unknown update. */
function advance({ header, update }: DecodedWatchMessage, position: Position): Observation | undefined {
  if (update === undefined || update.type === 'compacted') return undefined;
  position.incarnation = header.incarnation;
  position.next = (header.revision + 1) as Revision;
  const known = position.parts;
  if (update.type === 'events') known.push(...update.events);
  // A revision above the header's continues in the next message.
  const firstIncomplete = known.findIndex(({ revision }) => revision > header.revision);
  position.parts = firstIncomplete < 0 ? [] : known.splice(firstIncomplete);
  return serializable({ revision: BigInt(header.revision), changes: known.map(domainChange) });
}

/** Tracks the attempts that have failed since the last successful one. */
class FailedAttempts {
  readonly #ports: ObservePorts;
  readonly #compacted = new Map<string, Revision>();
  readonly #unusable = new Set<string>();
  #attempts = 0;
  #sinceMs: number | undefined;

  constructor(ports: ObservePorts) {
    this.#ports = ports;
  }

  /** Forgets the failures, because a node has served the watch. */
  reset(): void {
    this.#compacted.clear();
    this.#unusable.clear();
    this.#attempts = 0;
    this.#sinceMs = undefined;
  }

  /** Records a failed attempt. Throws if further attempts are pointless. */
  add(endpoint: string, ending: Exclude<Ending, { type: 'aborted' }>, from: Revision): void {
    const nowMs = this.#ports.timeline.monotonicMs();
    this.#sinceMs ??= nowMs;
    this.#attempts++;
    const all = this.#ports.endpoints.length;
    if (ending.type === 'compacted') this.#compacted.set(endpoint, ending.oldest);
    // Try every endpoint first. A restarted node may have lost changes that another node still retains.
    if (this.#compacted.size > 0 && this.#attempts >= all) {
      const oldest = Math.min(...this.#compacted.values());
      throw new CompactedError(BigInt(from), BigInt(oldest), 'they are too old');
    }
    if (ending.type !== 'failed') return;
    const { error } = ending;
    if (error.code === 'UNEXPECTED_ANSWER' || error.code === 'OLD_CLUSTER') this.#unusable.add(endpoint);
    else if (!error.retryable) throw error;
    if (this.#unusable.size === all || nowMs - this.#sinceMs >= this.#ports.giveUpMs) throw error;
  }

  /** Returns the pause before the next attempt, in milliseconds. */
  pauseMs(): number {
    const rounds = Math.floor(this.#attempts / this.#ports.endpoints.length);
    const { liveness, giveUpMs, runtime } = this.#ports;
    // All watches of a node end together. Most of the time before the watch gives up is left for its attempts.
    const spreadMs = this.#attempts === 1 ? Math.min(liveness.spreadMs, MAX_WATCH_SPREAD_MS, giveUpMs / 4) : 0;
    const backoffMs = Math.min(WATCH_PAUSE_MS.typescript * 2 ** Math.min(rounds, 10), MAX_WATCH_PAUSE_MS.typescript);
    return backoffMs / 2 + (backoffMs + spreadMs) * runtime.random();
  }
}

function isAborted({ closed }: ObservePorts, { signal }: ObserveSettings): boolean {
  return closed.aborted || signal?.aborted === true;
}
