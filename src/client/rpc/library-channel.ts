/** Adapts connections to a program that may drop its client without closing it, or fake its timers. */
import type { Call } from '../../base/api.js';
import type { Phase } from '../../grpc-internals/connect-phase.js';
import { RealTimeScope, timersAreFaked } from '../real-time.js';
import type { OpenStream } from '../watch/channel.js';
import type { Channel, Reply } from './channel.js';

/** The timers of a lease or a call keep its channels reachable, so only those of an idle client are collected. */
const dropped = new FinalizationRegistry<Channel>((channel) => {
  channel.close();
});

/** A {@link Channel} that closes when it is collected, and that moves into a real-time scope once timers are faked. */
export class LibraryChannel implements Channel {
  readonly #open: () => Channel;
  #channel: Channel;
  #isScoped = false;

  constructor(open: () => Channel) {
    this.#open = open;
    this.#channel = open();
    dropped.register(this, this.#channel, this);
  }

  send(call: Call, timeoutMs: number, done: (reply: Reply) => void): () => boolean {
    this.#escapeFakeTimers();
    return this.#channel.send(call, timeoutMs, done);
  }

  connectingPhase(): Phase | undefined {
    return this.#channel.connectingPhase?.();
  }

  close(): void {
    this.#escapeFakeTimers();
    dropped.unregister(this);
    this.#channel.close();
  }

  /** Replaces the connection, because the callbacks of the old one do not descend from a scope. */
  #escapeFakeTimers(): void {
    if (this.#isScoped || !timersAreFaked()) return;
    const old = this.#channel;
    this.#isScoped = true;
    this.#channel = scopedChannel(this.#open());
    dropped.unregister(this);
    dropped.register(this, this.#channel, this);
    scopedChannel(old).close();
  }
}

function scopedChannel(channel: Channel): Channel {
  const scope = new RealTimeScope();
  return {
    send(call, timeoutMs, done) {
      const cancel = scope.run(() => channel.send(call, timeoutMs, done));
      return () => scope.run(cancel);
    },
    connectingPhase: () => scope.run(() => channel.connectingPhase?.()),
    close() {
      scope.run(channel.close.bind(channel));
      scope.close();
    },
  };
}

/** Runs each watch or lifeline that starts under fake timers in a real-time scope. */
export function libraryWatches<C, M>(open: OpenStream<C, M>): OpenStream<C, M> {
  return (...parameters) => {
    if (!timersAreFaked()) return open(...parameters);
    const scope = new RealTimeScope();
    const watch = scope.run(() => open(...parameters));
    return {
      pause: watch.pause.bind(watch),
      resume() {
        scope.run(watch.resume.bind(watch));
      },
      close() {
        scope.run(watch.close.bind(watch));
        scope.close();
      },
    };
  };
}
