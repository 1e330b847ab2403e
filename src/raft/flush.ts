import { assert } from '../base/assert.js';
import { settleMembership } from './membership.js';
import { settleWrite } from './persist.js';
import { settleRounds } from './read-index.js';
import { settleAppends } from './replication.js';
import type { Raft } from './state.js';
import { settleHandover } from './transfer.js';
import type { Effect } from './types.js';

/**
 * Returns the batched effects of the preceding steps: at most one write, the next ReadIndex round, and the appends for
 * each follower. The caller invokes it once after each batch of inputs. The write comes first, so that the disk works
 * while messages are encoded. The leader replicates without waiting for its own write (Raft thesis §10.2.1).
 */
export function settle(raft: Raft): Effect[] {
  assert(raft.effects.length === 0, 'effects of an earlier step were not collected');
  if (raft.role.type === 'leader') settleMembership(raft, raft.role);
  settleWrite(raft);
  if (raft.role.type === 'leader') {
    settleRounds(raft, raft.role);
    settleAppends(raft, raft.role);
    settleHandover(raft, raft.role);
  }
  const { effects } = raft;
  raft.effects = [];
  return effects;
}
