import { FORMING_SWITCHES } from './bootstrap.js';
import { CLIENT_SWITCHES } from './client.js';
import { LEASE_SWITCHES } from './lease.js';
import { LIMITS_SWITCHES } from './limits.js';
import { MEMBERS_SWITCHES } from './members.js';
import type { Switch } from './mutant.js';
import { RAFT_SWITCHES } from './raft.js';
import { STORAGE_SWITCHES } from './storage.js';
import { WAITING_SWITCHES } from './waiting.js';
import { WATCHING_SWITCHES } from './watching.js';

/** All mutants that `npm run sim:gate` tests. */
export const SWITCHES: readonly Switch[] = [
  ...RAFT_SWITCHES,
  ...MEMBERS_SWITCHES,
  ...LEASE_SWITCHES,
  ...WAITING_SWITCHES,
  ...LIMITS_SWITCHES,
  ...WATCHING_SWITCHES,
  ...CLIENT_SWITCHES,
  ...STORAGE_SWITCHES,
  ...FORMING_SWITCHES,
];
