/** Encodes and decodes the change in a ChangeSemaphoreCommand (`record.proto`). */
import { MAX_SLOTS } from '../../base/domain.js';
import { MIN_SLOTS, type SemaphoreChange } from '../../base/semaphores.js';
import { CorruptBytes } from '../codec/corrupt.js';
import { domain, flag, integer } from '../codec/fields.js';
import { uint32 } from '../codec/numbers.js';
import type { Fields } from '../codec/schema.js';

/** Returns the fields of a change. */
export function semaphoreChangeFields({ name, action, slots }: SemaphoreChange): Fields {
  return { name, slots: uint32(slots, 'slots'), grow: action === 'grow' };
}

/** Reads a change. Throws {@link CorruptBytes}. */
export function readSemaphoreChange(fields: Fields, what: string): SemaphoreChange {
  const name = domain(fields, 'name', what);
  const slots = integer(fields, 'slots', what);
  const grow = flag(fields, 'grow', what);
  if (slots === 0 && !grow) return { name, action: 'delete', slots };
  if (slots < MIN_SLOTS || slots > MAX_SLOTS)
    throw new CorruptBytes(what, `slots is not from ${MIN_SLOTS} to ${MAX_SLOTS}`);
  return { name, action: grow ? 'grow' : 'shrink', slots };
}
