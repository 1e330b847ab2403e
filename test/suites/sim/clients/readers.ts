import type { Domain } from '../../../../src/base/ids.js';
import { chance, pick } from '../random.js';
import type { ClientPorts } from './client-ports.js';

/** Only the first domains have readers, so that readers often meet each other and writers. */
const SHARED_DOMAINS = 2;

/** The terms of a shared acquire. */
export const READER = { shared: true, slots: 1, coolDownMs: 0, minHoldMs: 0 } as const;

/** Draws the domain of an acquire, and whether the acquire is shared. */
export function drawTarget({ runtime, streams, parameters, domains }: ClientPorts): {
  readonly domain: Domain;
  readonly shared: boolean;
} {
  const random = streams('readers');
  if (!chance(random, parameters.readers)) return { domain: pick(runtime.random, domains), shared: false };
  return { domain: pick(random, domains.slice(0, SHARED_DOMAINS)), shared: chance(random, 750) };
}
