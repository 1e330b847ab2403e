/**
 * Chooses the ports that the engine publishes on its host. An engine that chooses them itself does so again at every
 * restart of a container, which would cut off the test's clients.
 */
import { randomInt } from 'node:crypto';
import { errorMessage } from '../../base/error-message.js';

/**
 * The ports lie below the ephemeral range, so that no outgoing connection takes the port of a killed node. They also
 * lie below the ports of `fencepost/testing`.
 */
const FIRST_PORT = 12_000;
const LAST_PORT = 19_999;
const ATTEMPTS = 5;
/** The engines have no error code for a taken port. These are the words of Docker, Docker Desktop and Podman. */
const PORT_TAKEN = /port is already allocated|address already in use|ports are not available/i;

/**
 * Calls `start` with a source of distinct ports, and again with other ports if one was taken. The engine may run on
 * another machine, so only an attempt shows whether a port is free.
 */
export async function withHostPorts<Started>(start: (nextPort: () => number) => Promise<Started>): Promise<Started> {
  const portCount = LAST_PORT - FIRST_PORT + 1;
  for (let attempt = 1; ; attempt++) {
    let offset = randomInt(portCount);
    try {
      return await start(() => FIRST_PORT + (offset++ % portCount));
    } catch (cause) {
      if (!PORT_TAKEN.test(errorMessage(cause))) throw cause;
      if (attempt < ATTEMPTS) continue;
      throw new Error(
        `${ATTEMPTS} attempts found no free ports on the engine's host. Free some ports between ${FIRST_PORT} and ` +
          `${LAST_PORT}, and any that you named in withExposedPorts(). The engine reports: ${errorMessage(cause)}`,
        { cause },
      );
    }
  }
}
