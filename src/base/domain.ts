import type { Domain } from './ids.js';

/** The maximum length of a domain in bytes. Domains are ASCII, so this is also the number of characters. */
export const MAX_DOMAIN_BYTES = 255;

/** The maximum number of slots of a semaphore. */
export const MAX_SLOTS = 1_000;
/** The maximum length of a semaphore's name in bytes. Eight bytes are reserved for the `#k` suffix of its slots. */
export const MAX_SEMAPHORE_NAME_BYTES = MAX_DOMAIN_BYTES - 8;

/** The next step for a caller of the client or the command line whose domain is invalid. */
export const ENCODE_HINT = 'encodeDomain(text), or --encode on the command line, makes a domain of any text';

/** A backup reads this domain to learn the current revision. The leader checks that read if it is forwarded. */
export const BACKUP_DOMAIN = 'fencepost/backup';

const SLOT = /^([^#]*)#(0|[1-9][0-9]{0,2})$/;
const SEGMENTS = /^[A-Za-z0-9._~:@+=-]+(?:\/[A-Za-z0-9._~:@+=-]+)*$/;

/**
 * Validates a domain name. Returns the problem, or undefined if the name is valid. A name has 1–255 bytes, in segments
 * of `[A-Za-z0-9._~:@+=-]` separated by single slashes. `#` is reserved for slots, so a name never collides with one.
 */
export function domainProblem(text: string): string | undefined {
  if (text.length === 0) return 'must not be empty';
  if (text.length > MAX_DOMAIN_BYTES) return `has ${text.length} bytes; at most ${MAX_DOMAIN_BYTES} are allowed`;
  if (!SEGMENTS.test(text)) return 'must be segments of [A-Za-z0-9._~:@+=-] separated by single slashes';
  return undefined;
}

/**
 * Validates the prefix of a quota. Returns the problem, or undefined if a domain can start with `text`. The empty
 * prefix matches every domain. A prefix has no `#`, because slots count towards the name of their semaphore.
 */
export function prefixProblem(text: string): string | undefined {
  if (text === '') return undefined;
  // A prefix may end with a slash. It is valid if one more letter makes it a domain.
  return domainProblem(text.length < MAX_DOMAIN_BYTES && text.endsWith('/') ? `${text}x` : text);
}

/** Like {@link domainProblem}, but also accepts a semaphore's slot, `name#k`. */
export function leasedDomainProblem(text: string): string | undefined {
  const slot = text.includes('#') ? SLOT.exec(text) : undefined;
  if (slot?.[1] === undefined) return domainProblem(text);
  if (slot[1].length > MAX_SEMAPHORE_NAME_BYTES) {
    return `is a slot of a name of ${slot[1].length} bytes; at most ${MAX_SEMAPHORE_NAME_BYTES} are allowed`;
  }
  return domainProblem(slot[1]);
}

/** Returns the semaphore name and the number of a slot, or undefined if `domain` is not a slot. */
export function slotOf(domain: Domain): { readonly name: Domain; readonly number: number } | undefined {
  const mark = domain.indexOf('#');
  if (mark < 0) return undefined;
  return { name: domain.slice(0, mark) as Domain, number: Number(domain.slice(mark + 1)) };
}

/** Returns the name that waiters queue for: the semaphore's name for a slot, and otherwise the domain itself. */
export function nameOf(domain: Domain): Domain {
  return slotOf(domain)?.name ?? domain;
}
