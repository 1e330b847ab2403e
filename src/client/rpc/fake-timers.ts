/** Keeps channels and streams in real time while a program's tests fake the timers. */
import { RealTimeScope, timersAreFaked } from '../real-time.js';
import type { OpenStream } from '../watch/channel.js';
import type { Channel } from './channel.js';

/** Runs every use of `channel` in a real-time scope. */
export function realTimeChannel(channel: Channel): Channel {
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
export function realTimeStreams<C, M>(open: OpenStream<C, M>): OpenStream<C, M> {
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
