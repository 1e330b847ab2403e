import { ACCESS_MUTANTS } from './access.js';
import { BOOTSTRAP_MUTANTS } from './bootstrap.js';
import { CLIENT_MUTANTS } from './client.js';
import { FLEET_MUTANTS } from './fleet.js';
import { GRANT_MUTANTS } from './grants.js';
import { HALF_BROKEN_MUTANTS } from './half-broken.js';
import { HISTORY_MUTANTS } from './history.js';
import { LEASE_MUTANTS } from './lease.js';
import { LIFELINE_MUTANTS } from './lifelines.js';
import { LIMITS_MUTANTS } from './limits.js';
import { MEMBERS_MUTANTS } from './members.js';
import { MIN_HOLD_MUTANTS } from './min-hold.js';
import type { Mutant } from './mutant.js';
import { PIPELINE_MUTANTS } from './pipeline.js';
import { RAFT_MUTANTS } from './raft.js';
import { REPAIR_MUTANTS } from './repairs.js';
import { RESTORE_MUTANTS } from './restore.js';
import { REVISION_MUTANTS } from './revisions.js';
import { SCHEDULE_MUTANTS } from './schedules.js';
import { SEMAPHORE_MUTANTS } from './semaphores.js';
import { SHARE_MUTANTS } from './shares.js';
import { STORAGE_MUTANTS } from './storage.js';
import { TRANSPORT_MUTANTS } from './transport.js';
import { WAITING_MUTANTS } from './waiting.js';
import { WATCHING_MUTANTS } from './watching.js';

/** All mutants that `npm run mutants` tests. */
export const MUTANTS: readonly Mutant[] = [
  ...RAFT_MUTANTS,
  ...MEMBERS_MUTANTS,
  ...TRANSPORT_MUTANTS,
  ...HALF_BROKEN_MUTANTS,
  ...LEASE_MUTANTS,
  ...GRANT_MUTANTS,
  ...REVISION_MUTANTS,
  ...WAITING_MUTANTS,
  ...MIN_HOLD_MUTANTS,
  ...SCHEDULE_MUTANTS,
  ...LIFELINE_MUTANTS,
  ...LIMITS_MUTANTS,
  ...ACCESS_MUTANTS,
  ...SEMAPHORE_MUTANTS,
  ...SHARE_MUTANTS,
  ...WATCHING_MUTANTS,
  ...HISTORY_MUTANTS,
  ...CLIENT_MUTANTS,
  ...PIPELINE_MUTANTS,
  ...FLEET_MUTANTS,
  ...STORAGE_MUTANTS,
  ...REPAIR_MUTANTS,
  ...BOOTSTRAP_MUTANTS,
  ...RESTORE_MUTANTS,
];
