/** In-memory watches for tests. */
import type { Header } from '../../../src/base/api.js';
import type { Domain, Incarnation, NodeId } from '../../../src/base/ids.js';
import type { Revision } from '../../../src/base/revision.js';
import type { ChangeView, WatchCall, WatchUpdate } from '../../../src/base/watch.js';
import type { OpenedWatch, WatchEnd, WatchListener } from '../../../src/client/watch/channel.js';

/** One watch that arrived at an endpoint. */
export class FakeWatch implements OpenedWatch {
  readonly endpoint: string;
  readonly call: WatchCall;
  readonly #listener: WatchListener;
  paused = false;
  closed = false;

  constructor(endpoint: string, call: WatchCall, listener: WatchListener) {
    this.endpoint = endpoint;
    this.call = call;
    this.#listener = listener;
  }

  /** Delivers a message whose header has `revision`. */
  deliver(revision: number, update: WatchUpdate | undefined, more: Partial<Header> = {}): void {
    if (this.closed) return;
    const header: Header = {
      cluster: 'test',
      incarnation: 'a'.repeat(32) as Incarnation,
      revision: revision as Revision,
      node: 'n1' as NodeId,
      leader: 'n1' as NodeId,
      ...more,
    };
    this.#listener.message({ header, update });
  }

  progress(revision: number, more: Partial<Header> = {}): void {
    this.deliver(revision, { type: 'progress' }, more);
  }

  /** Delivers one change for each of `revisions`, in a message that is complete up to `complete`. */
  changes(revisions: readonly number[], complete = revisions.at(-1) ?? 0): void {
    this.deliver(complete, { type: 'events', events: revisions.map((revision) => queueChanged(revision)) });
  }

  end(end: WatchEnd): void {
    if (!this.closed) this.#listener.end(end);
  }

  pause(): void {
    this.paused = true;
  }

  resume(): void {
    this.paused = false;
  }

  close(): void {
    this.closed = true;
  }
}

/** Records the watches that a client opens. The test decides which messages each one gets. */
export class FakeWatches {
  readonly arrived: FakeWatch[] = [];
  /** Called in a later turn for each watch that arrives. */
  respond: (watch: FakeWatch) => void = () => undefined;

  readonly open = (endpoint: string, call: WatchCall, listener: WatchListener): OpenedWatch => {
    const watch = new FakeWatch(endpoint, call, listener);
    this.arrived.push(watch);
    queueMicrotask(() => {
      this.respond(watch);
    });
    return watch;
  };

  /** The newest watch. */
  get last(): FakeWatch {
    const found = this.arrived.at(-1);
    if (found === undefined) throw new Error('no watch was opened');
    return found;
  }
}

/** Returns a change in which only the revision matters. */
export function queueChanged(revision: number): ChangeView {
  return {
    revision: revision as Revision,
    type: 'queueChanged',
    domain: 'd' as Domain,
    queueLength: revision % 7,
  };
}
