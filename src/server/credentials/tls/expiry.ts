/** Decides which certificates are worth a warning, and from when. The command uses the same rules for its own files. */
import type { X509Certificate } from 'node:crypto';
import { signs } from './material.js';

/** Automatic issuers renew after half or two thirds of the lifetime, so they never reach this last part. */
const WARNING_SHARE = 0.1;

/** The end of one certificate. */
export interface Expiry {
  /** Names the certificate in a warning. */
  readonly what: string;
  /** The operator's next step. */
  readonly next: string;
  /** In Unix milliseconds. */
  readonly at: number;
  /** How long before `at` the warning begins. */
  readonly noticeMs: number;
}

/** The next step for a CA that expires. */
export const CHANGE_CA = 'change the CA (see docs/operations/tls.md#change-a-ca)';

/** Returns the expiry of a certificate with these dates. */
export function expiryOf(
  { validFrom, validTo }: Pick<X509Certificate, 'validFrom' | 'validTo'>,
  what: string,
  next: string,
): Expiry {
  const at = Date.parse(validTo);
  return { what, next, at, noticeMs: WARNING_SHARE * (at - Date.parse(validFrom)) };
}

/** Returns the expiries of a certificate and its intermediates, in that order. */
export function chainExpiries(chain: readonly X509Certificate[], file: string): Expiry[] {
  return chain.map((each, at) =>
    at === 0
      ? expiryOf(each, `the certificate in ${file}`, 'renew it (see docs/operations/tls.md#renew-certificates)')
      : expiryOf(each, `the intermediate certificate ${nameOf(each)} in ${file}`, 'get a new chain from the CA'),
  );
}

/**
 * Returns the expiries that matter in a file of CAs: that of the last to expire, and those on which `chain` depends.
 * An old root beside its successor thus causes no warning once it signs nothing.
 */
export function authorityExpiries(
  authorities: readonly X509Certificate[],
  chain: readonly X509Certificate[],
  file: string,
): Expiry[] {
  // A CA that was renewed with its old key signs the same certificates, so the later one is preferred.
  const latestFirst = authorities.toSorted((left, right) => Date.parse(right.validTo) - Date.parse(left.validTo));
  const needed = new Set([...chain, ...latestFirst.slice(0, 1)]);
  // The loop also visits what it adds, and so follows each chain to its root.
  for (const each of needed) {
    const issuer = latestFirst.find((candidate) => signs(candidate, each));
    if (issuer !== undefined) needed.add(issuer);
  }
  return authorities
    .filter((each) => needed.has(each))
    .map((each) => expiryOf(each, `the CA certificate ${nameOf(each)} in ${file}`, CHANGE_CA));
}

/** Whether the time for a warning has come. */
export function isDue({ at, noticeMs }: Expiry): boolean {
  return Date.now() >= at - noticeMs;
}

/** Returns the text of the warning. */
export function expiryWarning({ what, next, at }: Expiry): string {
  return `${what} ${Date.now() < at ? 'expires' : 'expired'} at ${new Date(at).toISOString()}; ${next}`;
}

/** A CA from the future is only worth a warning, because a bundle may list the next root ahead of its time. */
export function earlyAuthorityWarnings(authorities: readonly X509Certificate[], file: string): string[] {
  return authorities
    .filter(({ validFrom }) => Date.now() < Date.parse(validFrom))
    .map(
      (each) =>
        `the CA certificate ${nameOf(each)} in ${file} is not valid before ${each.validFrom}, so its certificates are rejected until then; compare the clocks`,
    );
}

/** Returns the subject in quotes, on one line. */
function nameOf(certificate: X509Certificate): string {
  // Despite its type, this is undefined for an empty subject.
  const lines = certificate.subject as string | undefined;
  return JSON.stringify(lines?.replaceAll('\n', ',') ?? '');
}
