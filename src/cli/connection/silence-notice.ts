/** Tells the user early that no endpoint responds, while the command keeps trying until its timeout. */
import type { Channel } from '../../client/rpc/channel.js';
import type { OpenWatch, WatchListener } from '../../client/watch/channel.js';
import { printable } from '../output/printable.js';

/** A little longer than the first attempt of a call, in milliseconds. */
const NOTICE_MS = 1_200;

/** Prints one notice unless a node responds soon after the first call. */
export class SilenceNotice {
  readonly #reasons = new Map<string, string>();
  readonly #print: () => void;
  #timer: NodeJS.Timeout | undefined;

  constructor(endpoints: readonly string[], say: (text: string) => void) {
    this.#print = () => {
      const each = endpoints.map((endpoint) => `${endpoint} (${this.#reasons.get(endpoint) ?? 'no response yet'})`);
      say(printable(`fencepost: cannot reach ${each.join(', ')}; still trying`));
    };
  }

  /** Returns `channel`, and notes the replies that it delivers. */
  watching(endpoint: string, channel: Channel): Channel {
    return {
      send: (call, timeoutMs, done) => {
        this.#start();
        return channel.send(call, timeoutMs, (reply) => {
          if (reply.type === 'noResponse') this.#reasons.set(endpoint, reply.why);
          else this.close();
          done(reply);
        });
      },
      connectingPhase: () => channel.connectingPhase?.(),
      close: () => {
        channel.close();
      },
    };
  }

  /** Returns `open`, and notes the events of its watches. */
  watchingStreams(open: OpenWatch): OpenWatch {
    return (endpoint, call, listener, closed) => {
      this.#start();
      const noting: WatchListener = {
        message: (message) => {
          this.close();
          listener.message(message);
        },
        end: (end) => {
          if (end.type === 'noResponse') this.#reasons.set(endpoint, end.why);
          else this.close();
          listener.end(end);
        },
      };
      return open(endpoint, call, noting, closed);
    };
  }

  /** Cancels the notice. */
  close(): void {
    clearTimeout(this.#timer);
  }

  #start(): void {
    this.#timer ??= setTimeout(this.#print, NOTICE_MS).unref();
  }
}
