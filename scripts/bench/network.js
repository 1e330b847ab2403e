/** Puts a round trip between real sockets on loopback. `load/go/delay` forwards the bytes. */
import { createInterface } from 'node:readline';
import { buildGo } from './load/drivers.js';
import { startProcess } from './processes.js';

/** A usual round trip between the zones of one region. */
export const ROUND_TRIP_MS = 2;

/** @type {ReturnType<typeof startForwarder> | undefined} */
let forwarder;

/**
 * Returns a port whose connections reach `port`. A second call for `port` changes the round trip. Throws without Go.
 * @param {number} port
 */
export async function delayed(port, roundTripMs = ROUND_TRIP_MS) {
  // The end of a workload kills all processes.
  if (forwarder === undefined || forwarder.child.killed) forwarder = startForwarder();
  forwarder.child.stdin.write(`${port} ${roundTripMs}\n`);
  const { done, value } = await forwarder.responses.next();
  if (done) throw new Error('the process that delays connections has exited');
  return Number(value);
}

function startForwarder() {
  // A sleep in the kernel keeps one of Go's processors until the runtime notices, so the readers need spare ones.
  const child = /** @type {import('node:child_process').ChildProcessWithoutNullStreams} */ (
    startProcess(['env', 'GOMAXPROCS=8', buildGo('delay').program], ['pipe', 'pipe', 'inherit'])
  );
  return { child, responses: createInterface(child.stdout)[Symbol.asyncIterator]() };
}
