import { assert } from '../../base/assert.js';
import { advanceMembership } from './membership.js';
import { flushWrite } from './persist.js';
import { flushRounds } from './read-index.js';
import { flushAppends } from './replication.js';
import type { Raft } from './state.js';
import { flushTransfer } from './transfer.js';
import type { Effect } from './types.js';

/**
 * Returns the batched effects of the preceding steps: at most one write, the next ReadIndex round, and the appends for
 * each follower. The caller invokes it once after each batch of inputs. The write comes first, so that the disk works
 * while messages are encoded. The leader replicates without waiting for its own write (Raft thesis §10.2.1).
 */
export function flush(raft: Raft): Effect[] {
  assert(raft.effects.length === 0, 'effects of an earlier step were not collected');
  if (raft.role.type === 'leader') advanceMembership(raft, raft.role);
  flushWrite(raft);
  if (raft.role.type === 'leader') {
    flushRounds(raft, raft.role);
    flushAppends(raft, raft.role);
    flushTransfer(raft, raft.role);
  }
  const { effects } = raft;
  raft.effects = [];
  return effects;
}
