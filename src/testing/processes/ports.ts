/**
 * Free ports on 127.0.0.1 for servers that cannot report a port of their own choice, or that restart on the same one.
 *
 * A port from `listen(0)` is not safe for that: once it is closed, the kernel may give it to another test or to an
 * outgoing connection. These ports lie below the kernel's ephemeral range, in blocks that one process reserves until it
 * exits by listening on the block's first port.
 */
import { createServer, type Server } from 'node:net';

const FIRST_PORT = 20_000;
/** Ephemeral ports start at 32 768 on Linux, and higher on macOS and Windows. */
const END_PORT = 32_000;
const BLOCK_SIZE = 100;

const ports = reservedPorts();

/** A port that has no listener now and that no other test will get while this process runs. */
export async function freePort(): Promise<number> {
  return (await ports.next()).value;
}

/** `127.0.0.1:PORT`, with a port from {@link freePort}. */
export async function freeAddress(): Promise<string> {
  return `127.0.0.1:${await freePort()}`;
}

/** `count` different ports, as from {@link freePort}. */
export function freePorts(count: number): Promise<number[]> {
  return Promise.all(Array.from({ length: count }, freePort));
}

async function* reservedPorts(): AsyncGenerator<number, never> {
  const blocks = (END_PORT - FIRST_PORT) / BLOCK_SIZE;
  for (let step = 0; step < blocks; step++) {
    // The process id spreads the blocks, so that a test rarely gets ports that another has just left.
    const first = FIRST_PORT + ((process.pid + step) % blocks) * BLOCK_SIZE;
    const reservation = await listenOn(first);
    if (reservation === undefined) continue;
    reservation.unref();
    for (let port = first + 1; port < first + BLOCK_SIZE; port++) {
      const probe = await listenOn(port);
      if (probe === undefined) continue;
      await new Promise((done) => probe.close(done));
      yield port;
    }
  }
  throw new Error(`no free port is left between ${FIRST_PORT} and ${END_PORT}`);
}

/** Resolves to undefined when the port is taken. */
function listenOn(port: number): Promise<Server | undefined> {
  return new Promise((done) => {
    const server = createServer((socket) => socket.destroy());
    server.once('error', () => {
      done(undefined);
    });
    server.listen(port, '127.0.0.1', () => {
      done(server);
    });
  });
}
