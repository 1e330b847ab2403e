/** Validates a peer's hello, which decides whether it may connect. The Raft core decides whether its votes count. */
import { OLDEST_PEER } from '../../base/handshake.js';
import type { NodeId } from '../../base/ids.js';
import type { Hello } from '../../core/replica/types.js';

/**
 * Returns the reason why two nodes must not communicate, with the next step, or undefined if they may. `expected` is
 * the dialled member, if this node dialled. Directory ids are not checked. A member must reply to every node of its
 * incarnation, listed or not; otherwise outdated configurations could leave a live majority without a leader.
 */
export function helloProblem(self: Hello, other: Hello, expected?: NodeId): string | undefined {
  if (other.cluster !== self.cluster) {
    return `cluster name: node ${other.node} has "${other.cluster}", node ${self.node} has "${self.cluster}"; correct the peer addresses, or give both nodes the same cluster name`;
  }
  if (other.incarnation === '') {
    return `incarnation: node ${other.node} has none, node ${self.node} has ${self.incarnation}; node ${other.node} must bootstrap or be added before it opens streams`;
  }
  if (other.incarnation !== self.incarnation) {
    return `incarnation: node ${other.node} has ${other.incarnation}, node ${self.node} has ${self.incarnation}; they were bootstrapped separately and cannot join: check that each node uses its own data directory and that all peer addresses belong to one cluster`;
  }
  // A leader writes entries of the baseline version without asking, and such a node might not be able to apply them.
  if (other.echoes !== true) {
    return `release: node ${other.node} runs a release before ${OLDEST_PEER}, which node ${self.node} cannot work with; upgrade all nodes to ${OLDEST_PEER} first, or stop all nodes and start the release of node ${self.node} on each`;
  }
  if (other.node === self.node) {
    return `node id: both ends are called ${self.node}; correct the peer addresses, or give each node an id of its own`;
  }
  if (expected !== undefined && other.node !== expected) {
    return `node id: the address of node ${expected} reaches node ${other.node}; correct the peer addresses`;
  }
  return undefined;
}

/** Explains why a second live process of one node is rejected. Two copies of a directory could vote twice in a term. */
export function secondBootProblem(hello: Hello, live: Hello): string {
  const what =
    hello.directory === live.directory
      ? `data directory ${hello.directory} of node ${hello.node}`
      : `node id ${hello.node}`;
  return `two processes run with the ${what}: boot ${live.boot} is alive, boot ${hello.boot} is rejected; stop one of them, and never run a copy of a data directory`;
}
