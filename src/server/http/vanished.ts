/**
 * Finds clients that vanished during a response. HTTP/1.1 has no pings, TCP keepalive pauses while data is in flight,
 * and Node.js cannot set TCP_USER_TIMEOUT. Linux would retransmit for 15 minutes, but it reports its attempts.
 */
import { fstatSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import type { Socket } from 'node:net';

/** The pause between attempts starts at 200 ms or more and doubles, so these take at least 12 s. */
const MAX_ATTEMPTS = 6;
/** A row of an established connection with a running timer: its retransmissions, unanswered probes and inode. */
const ROW = / 01 \w+:\w+ 0[14]:\w+ (\w+) +\d+ +(\d+) (\d+) /g;

/** The bytes that each socket had received at the last check. */
const received = new WeakMap<Socket, number>();

/** Closes each of `sockets` whose peer has stopped acknowledging. Does nothing on a system without `/proc/net`. */
export async function closeVanished(sockets: readonly Socket[]): Promise<void> {
  // The kernel's table is slow to read, and a client that has just sent something has not vanished.
  const allHeard = sockets.every((socket) => received.get(socket) !== socket.bytesRead);
  for (const socket of sockets) received.set(socket, socket.bytesRead);
  if (allHeard) return;
  const inodes = new Set<number>();
  for (const file of ['/proc/self/net/tcp', '/proc/self/net/tcp6']) {
    const table = await readFile(file, 'latin1').catch(() => '');
    for (const [, retransmissions = '', probes, inode] of table.matchAll(ROW))
      if (Math.max(parseInt(retransmissions, 16), Number(probes)) >= MAX_ATTEMPTS) inodes.add(Number(inode));
  }
  if (inodes.size === 0) return;
  for (const socket of sockets) {
    // Node.js has no public accessor for the descriptor. A closed socket has none.
    const fd = (socket as { _handle?: { fd: number } | null })._handle?.fd ?? -1;
    if (fd >= 0 && inodes.has(fstatSync(fd).ino)) socket.destroy();
  }
}
