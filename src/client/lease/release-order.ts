import type { Call } from '../../base/api.js';
import { nameOf } from '../../base/domain.js';
import type { Reply, Send } from '../rpc/channel.js';
import type { EventLoop } from '../rpc/event-loop.js';

/** A call that waits for releases. */
interface Deferred {
  /** How many releases of its name that began before it are still open. */
  releases: number;
  start(): void;
  fail(why: string): void;
}

/** An open release. */
interface Release {
  /** The calls that wait for it, oldest first. Most releases have none. */
  waiting: Set<Deferred> | undefined;
}

/**
 * Defers acquires and withdrawals until the earlier releases of their name have ended. A node keeps the order only
 * within one stream, and releases travel on another. Without this, `void lease.release(); await client.tryAcquire(d)`
 * could find the old lease still held. Releases and renewals are never deferred.
 */
export class ReleaseOrder {
  readonly #send: Send;
  readonly #loop: EventLoop;
  /** The open releases of each name, oldest first. */
  readonly #releases = new Map<string, readonly Release[]>();

  constructor(loop: EventLoop, send: Send) {
    this.#loop = loop;
    this.#send = send;
  }

  /** Works like `Channel.send`. The time that a call is deferred counts towards its timeout. */
  send(call: Call, timeoutMs: number, done: (reply: Reply) => void): () => boolean {
    if (call.type === 'release') return this.#release(nameOf(call.lease.domain), call, timeoutMs, done);
    const earlier = call.type === 'acquire' || call.type === 'withdraw' ? this.#releases.get(call.domain) : undefined;
    return earlier === undefined ? this.#send(call, timeoutMs, done) : this.#defer(earlier, call, timeoutMs, done);
  }

  /** Fails the deferred calls. None of them was sent. */
  failDeferred(why: string): void {
    for (const releases of this.#releases.values()) {
      for (const { waiting } of releases) for (const deferred of waiting ?? []) deferred.fail(why);
    }
  }

  #release(name: string, call: Call, timeoutMs: number, done: (reply: Reply) => void): () => boolean {
    const release: Release = { waiting: undefined };
    const cancel = this.#send(call, timeoutMs, (reply) => {
      this.#ended(name, release);
      done(reply);
    });
    this.#releases.set(name, this.#releases.get(name)?.concat(release) ?? [release]);
    return () => {
      const reached = cancel();
      this.#ended(name, release);
      return reached;
    };
  }

  #ended(name: string, release: Release): void {
    const open = this.#releases.get(name);
    if (open?.includes(release) !== true) return;
    if (open.length === 1) this.#releases.delete(name);
    else this.#releases.set(name, open.toSpliced(open.indexOf(release), 1));
    for (const deferred of release.waiting ?? []) if (--deferred.releases === 0) deferred.start();
  }

  #defer(earlier: readonly Release[], call: Call, timeoutMs: number, done: (reply: Reply) => void): () => boolean {
    const deadline = this.#loop.nowMs() + timeoutMs;
    let cancel: (() => boolean) | undefined;
    const leave = (): void => {
      cancelTimer();
      for (const { waiting } of earlier) waiting?.delete(deferred);
    };
    const deferred: Deferred = {
      releases: earlier.length,
      start: () => {
        leave();
        cancel = this.#send(call, Math.max(1, deadline - this.#loop.nowMs()), done);
      },
      fail: (why) => {
        leave();
        done({ type: 'noResponse', reached: false, why });
      },
    };
    const cancelTimer = this.#loop.after(timeoutMs, () => {
      deferred.fail(`no response to an earlier release within ${Math.ceil(timeoutMs)} ms`);
    });
    for (const release of earlier) (release.waiting ??= new Set()).add(deferred);
    return () => {
      leave();
      return cancel?.() ?? false;
    };
  }
}
