import type { PeerCertificate } from 'node:tls';
import { namesIn, principalProblem } from '../../server/access/certificate.js';
import type { Log } from '../../log/log.js';

/** Bounds the memory. SPIRE gives most workloads one subject. */
const MAX_SUBJECTS = 10_000;

/**
 * Returns the check of each client's certificate. Without `spiffeIds`, it warns once about each subject that workloads
 * with different SPIFFE ids share, because they then share their roles and leases.
 */
export function clientCheck(spiffeIds: boolean, log: Log): (certificate: PeerCertificate) => string | undefined {
  const seen = new Map<string, { readonly first: string; warned: boolean }>();
  return (certificate) => {
    const problem = principalProblem(certificate, spiffeIds);
    const { subject, spiffeId } = namesIn(certificate);
    if (problem !== undefined || spiffeIds || spiffeId === undefined) return problem;
    const entry = seen.get(subject) ?? { first: spiffeId, warned: false };
    if (seen.size < MAX_SUBJECTS) seen.set(subject, entry);
    if (entry.first !== spiffeId && !entry.warned) {
      entry.warned = true;
      log.warn('workloads with different SPIFFE ids share a subject, and so its roles and leases; set spiffeIds', {
        subject,
        ids: `${entry.first}, ${spiffeId}`,
      });
    }
    return undefined;
  };
}
