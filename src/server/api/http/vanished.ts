/**
 * Finds clients that vanished during a response. HTTP/1.1 has no pings, TCP keepalive pauses while data is in flight,
 * and Node.js cannot set TCP_USER_TIMEOUT. Linux would retransmit for 15 minutes, but it reports its attempts.
 */
import { fstatSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import type { Socket } from 'node:net';
import { MAX_LONG_POLL_MS } from '../../../base/limits.js';

/** The interval of the checks, in milliseconds. */
export const VANISHED_CHECK_MS = 10_000;
/** A waiter that is alive sends its next poll within this many checks. */
const SILENT_CHECKS = MAX_LONG_POLL_MS / VANISHED_CHECK_MS;
/** The pause between attempts starts at 200 ms or more and doubles, so these take at least 12 s. */
const MAX_ATTEMPTS = 6;
/** A row of an established connection with a running timer: its retransmissions, unanswered probes and inode. */
const ROW = / 01 \w+:\w+ 0[14]:\w+ (\w+) +\d+ +(\d+) (\d+) /g;

interface Traffic {
  readonly bytesRead: number;
  /** The checks since `bytesRead` last grew. */
  silentChecks: number;
  /** The written bytes that the client is known to have acknowledged. */
  bytesDelivered: number;
}

const traffic = new WeakMap<Socket, Traffic>();

/**
 * Closes each of `sockets` whose peer has stopped acknowledging. Does nothing on a system without `/proc/net`. The kernel's
 * table lists every socket of the host, so it is read only for a silent client that may have unacknowledged data.
 */
export async function closeVanished(sockets: readonly Socket[], readTable = readKernelTable): Promise<void> {
  const suspects = sockets.flatMap((socket) => {
    const known = observe(socket);
    const isSuspect = known.silentChecks >= SILENT_CHECKS && known.bytesDelivered < socket.bytesWritten;
    return isSuspect ? [{ socket, known, bytesWritten: socket.bytesWritten }] : [];
  });
  if (suspects.length === 0) return;
  const attemptsByInode = new Map<number | undefined, number>();
  for (const [, retransmissions = '', probes, inode] of (await readTable()).matchAll(ROW))
    attemptsByInode.set(Number(inode), Math.max(parseInt(retransmissions, 16), Number(probes)));
  for (const { socket, known, bytesWritten } of suspects) {
    const attempts = attemptsByInode.size === 0 ? undefined : attemptsByInode.get(inodeOf(socket));
    // Without data in flight, keepalive watches the connection until the next write.
    if (attempts === undefined) known.bytesDelivered = bytesWritten;
    else if (attempts >= MAX_ATTEMPTS) socket.destroy();
  }
}

function observe(socket: Socket): Traffic {
  let known = traffic.get(socket);
  if (known?.bytesRead === socket.bytesRead) known.silentChecks++;
  else {
    known = { bytesRead: socket.bytesRead, silentChecks: 0, bytesDelivered: 0 };
    traffic.set(socket, known);
  }
  return known;
}

async function readKernelTable(): Promise<string> {
  let table = '';
  for (const file of ['/proc/self/net/tcp', '/proc/self/net/tcp6'])
    table += await readFile(file, 'latin1').catch(() => '');
  return table;
}

function inodeOf(socket: Socket): number | undefined {
  // Node.js has no public accessor for the descriptor. A closed socket has none.
  const fd = (socket as { _handle?: { fd: number } | null })._handle?.fd ?? -1;
  return fd < 0 ? undefined : fstatSync(fd).ino;
}
