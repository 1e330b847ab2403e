import { parseRequestId, type RequestId } from '../../../../src/base/ids.js';
import { nextUint32, type Random } from '../../../../src/base/random.js';
import type { Runtime } from '../../../../src/client/runtime.js';
import { hexId } from '../random.js';
import type { ClientProcess } from './process.js';

/** The resolution of `/proc/uptime`, in milliseconds. */
const UPTIME_QUANTUM_MS = 10;
/** The resolution that the client assumes for the uptime, in milliseconds. */
const UPTIME_STEP_MS = 16;
/** How far a client's clock may lag after a suspend that the coarse uptime did not clearly show, in milliseconds. */
export const UPTIME_SLACK_MS = UPTIME_QUANTUM_MS + UPTIME_STEP_MS;

/** A client {@link Runtime} that counts open timers, to detect leaks. */
export interface ClientRuntime extends Runtime {
  /** Returns the number of timers that have neither fired nor been cancelled. */
  openTimers(): number;
}

/** Creates the production client's runtime (clocks, timers and randomness) on a simulated machine. */
export function createClientRuntime(process: ClientProcess, random: Random): ClientRuntime {
  const { machine } = process;
  let timers = 0;
  return {
    openTimers: () => timers,
    clocks: {
      monotonicMs: () => machine.monotonicMs,
      uptimeMs: () => Math.floor(machine.uptimeMs / UPTIME_QUANTUM_MS) * UPTIME_QUANTUM_MS,
      wallMs: () => machine.wallMs,
      uptimeStepMs: () => UPTIME_STEP_MS,
    },
    timers: {
      set: (delayMs, fire) => {
        let open = true;
        const close = (): void => {
          if (open) timers--;
          open = false;
        };
        timers++;
        const cancel = process.after(delayMs, () => {
          close();
          fire();
        });
        return () => {
          close();
          cancel();
        };
      },
    },
    random: () => nextUint32(random) / 2 ** 32,
    newRequestId: () => requestId(random),
  };
}

/** Draws a request id in the format of a version 4 UUID. */
export function requestId(random: Random): RequestId {
  const hex = hexId(random);
  const parts = [hex.slice(0, 8), hex.slice(8, 12), `4${hex.slice(13, 16)}`, `8${hex.slice(17, 20)}`, hex.slice(20)];
  const id = parseRequestId(parts.join('-'));
  if (id === undefined) throw new Error('the generated request id is not a valid UUID');
  return id;
}
