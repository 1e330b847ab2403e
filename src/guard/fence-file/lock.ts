/**
 * A lock between the processes of one host. Node has no `flock`, and a stored process id may name another process after
 * a reboot or in a container. So each contender listens on its own Unix socket in one folder, and then probes the others.
 * Of two contenders, the later one finds the earlier one. The kernel accepts connections for a paused process, and
 * rejects them for a dead one.
 */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { closeSync, existsSync, openSync } from 'node:fs';
import { mkdir, readdir, rm } from 'node:fs/promises';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';

/** The longest socket path on macOS. Node silently truncates a longer one. */
const MAX_SOCKET_BYTES = 103;
const SOCKET_NAME = /^[0-9a-f]{12}$/;

export interface Lock {
  /** Throws if the lock was removed, so that another process may hold it. */
  readonly check: () => void;
  readonly unlock: () => void;
}

/** Locks `file`. Contenders that start together may all be rejected. */
export async function lockFile(file: string): Promise<Lock> {
  const folder = `${file}.lock`;
  await mkdir(folder, { recursive: true });
  const descriptor = openSync(folder, 'r');
  const shortFolder = process.platform === 'linux' ? `/proc/self/fd/${descriptor}` : folder;
  const name = randomBytes(6).toString('hex');
  const path = join(shortFolder, name);
  const server = createServer((socket) => socket.destroy()).unref();
  const unlock = (): void => {
    // The server removes its socket by path, which needs the descriptor.
    server.close();
    closeSync(descriptor);
  };
  const check = (): void => {
    if (!existsSync(join(folder, name)))
      throw new Error(
        `the lock ${folder} was removed, so another guard may act: end this process. Never remove that folder`,
      );
  };
  try {
    if (Buffer.byteLength(path) > MAX_SOCKET_BYTES)
      throw new RangeError(`the lock ${path} exceeds ${MAX_SOCKET_BYTES} bytes: give the fence file a shorter path`);
    // Without `exclusive`, a worker of `node:cluster` would let the primary process listen.
    await once(server.listen({ path, exclusive: true }), 'listening');
    // A failure to accept a probe does not affect the lock.
    server.on('error', () => undefined);
    const others = (await readdir(folder)).filter((other) => other !== name && SOCKET_NAME.test(other));
    const removed = await Promise.all(others.map((other) => removeIfDead(join(shortFolder, other))));
    // A contender that probed this socket between its bind and its listen has removed it.
    if (removed.includes(false) || !existsSync(path))
      throw new Error(
        `the fence file ${file} is in use: close the other guard, or stop its process. Never remove its lock`,
      );
    return { check, unlock };
  } catch (error) {
    unlock();
    throw error;
  }
}

/** Removes a socket on which nobody listens. Returns false if its owner may be alive. */
async function removeIfDead(path: string): Promise<boolean> {
  const socket = connect(path);
  try {
    await once(socket, 'connect');
    return false;
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'EAGAIN' || code === 'ECONNRESET') return false;
    if (code !== 'ECONNREFUSED' && code !== 'ENOENT') throw error;
    await rm(path, { force: true });
    return true;
  } finally {
    socket.destroy();
  }
}
