import { EXPIRY_PLOTS } from './expiry.js';
import { FORMING_PLOTS } from './forming.js';
import { HOLDER_PLOTS } from './holders.js';
import { LEADER_PLOTS } from './leaders.js';
import type { Plot } from './stage.js';

/** All of them; each is played as often as the others. */
export const PLOTS: readonly Plot[] = [...LEADER_PLOTS, ...EXPIRY_PLOTS, ...HOLDER_PLOTS, ...FORMING_PLOTS];
