/**
 * Detects that the leader's process has died, so that the election can start early. The Raft core gets `peerDown` only
 * if all of these hold, because a false report could depose a healthy leader:
 *  1. The stream on which the leader's messages arrive has ended.
 *  2. A later connection attempt got ECONNREFUSED, or a handshake showed a different boot id.
 *  3. No message from the leader has arrived since.
 *
 * A process that merely stops responding is left to the election timeout.
 */
import type { DirectoryId, NodeId } from '../../../base/ids.js';
import { sameMember } from '../../raft/member.js';
import { step } from '../../raft/raft.js';
import type { Effect as RaftEffect } from '../../raft/types.js';
import { leaderOf } from '../../raft/view.js';
import { listedMembers } from '../membership/current.js';
import { type Context, log } from '../state.js';
import type { Event } from '../types.js';
import type { PeerView } from './state.js';

/** A dying process may close its streams before its listener, so the probe is repeated a few times. */
const PROBES = 5;
const PROBE_EVERY_MS = 20;

/** Handles the end of a stream on which `node`'s messages arrive. Starts probing if `node` is the leader. */
export function streamEnded(context: Context, node: NodeId): void {
  const peer = viewOf(context, node);
  peer.silentSince = context.time.nowMs;
  peer.probesLeft = PROBES;
  if (isLeader(context, node)) probe(context, node, peer);
}

/** Records that a message from `node` arrived, which clears any suspicion. */
export function heardFrom(context: Context, node: NodeId): void {
  const peer = context.peers.views.get(node);
  if (peer === undefined) return;
  peer.silentSince = undefined;
  peer.heardAt = context.time.nowMs;
}

/** Handles the outcome of a connection attempt that started after `node`'s stream ended. */
export function probed(context: Context, node: NodeId, outcome: 'refused' | 'other'): RaftEffect[] {
  const peer = viewOf(context, node);
  if (peer.silentSince === undefined || outcome !== 'refused') return [];
  return reportDown(context, node, peer);
}

/** Handles a peer's handshake. A new boot id after its stream ended shows that the previous process has died. */
export function handleHello(context: Context, hello: Extract<Event, { type: 'hello' }>): RaftEffect[] {
  const { node, directory, boot } = hello;
  const peer = viewOf(context, node);
  const before = peer.boot;
  peer.boot = boot;
  if (before !== boot) peer.bootSeenAt = context.time.nowMs;
  peer.memoryQuotaBytes = hello.memoryQuotaBytes;
  peer.maxClusterVersion = hello.format;
  peer.repairs = hello.repairs === true;
  if (peer.directory !== directory) {
    peer.directory = directory;
    const alarm = directoryAlarm(context, node, directory);
    if (alarm !== undefined) log(context, 'warn', alarm);
  }
  if (before === undefined || before === boot || peer.silentSince === undefined) return [];
  return reportDown(context, node, peer);
}

/** Returns an alarm for each member node that runs with a data directory which the configuration does not list. */
export function directoryAlarms(context: Context): readonly string[] {
  return [...context.peers.views].flatMap(([node, { directory, silentSince }]) => {
    const alarm =
      directory === undefined || silentSince !== undefined ? undefined : directoryAlarm(context, node, directory);
    return alarm === undefined ? [] : [alarm];
  });
}

function directoryAlarm(context: Context, node: NodeId, directory: DirectoryId): string | undefined {
  const listed = listedMembers(context);
  // A configuration that omits this node may be outdated: the node has just joined, or no longer receives entries.
  if (!listed.some((member) => sameMember(member, context.options.self))) return undefined;
  const known = listed.filter((member) => member.node === node);
  if (known.length === 0 || known.some((member) => member.directory === directory)) return undefined;
  const others = known.map((member) => member.directory).join(', ');
  return `node ${node} runs with data directory ${directory}, but the cluster lists ${others}: its votes are not counted. Unless fencepost member list shows its directory by now, stop that process and start the listed one. If the listed directory is lost, start ${node} with an empty one and run fencepost member replace ${node}`;
}

/** Starts one connection attempt to `node`. */
export function probe(context: Context, node: NodeId, peer: PeerView): void {
  peer.probesLeft--;
  peer.nextProbeAt = context.time.nowMs + PROBE_EVERY_MS;
  context.out.push({ type: 'probe', node });
}

function reportDown(context: Context, node: NodeId, peer: PeerView): RaftEffect[] {
  const leader = leaderOf(context.raft);
  peer.probesLeft = 0;
  if (leader?.node !== node) return [];
  return step(context.raft, { type: 'peerDown', leader, term: context.raft.hard.term });
}

function isLeader(context: Context, node: NodeId): boolean {
  return leaderOf(context.raft)?.node === node && node !== context.options.self.node;
}

/** Returns the facts about `node`, for a change. */
export function viewOf(context: Context, node: NodeId): PeerView {
  let peer = context.peers.views.get(node);
  if (peer === undefined) {
    peer = {
      boot: undefined,
      directory: undefined,
      memoryQuotaBytes: undefined,
      maxClusterVersion: undefined,
      silentSince: undefined,
      probesLeft: 0,
      nextProbeAt: 0,
    };
    context.peers.views.set(node, peer);
  }
  return peer;
}
