/** The variables that give a lease to the PostgreSQL connections of another program. */
import { createHash } from 'node:crypto';

/** The parts of an exclusive lease that a fence compares. None may contain a space, a comma or a semicolon. */
export interface ConnectionLease {
  readonly domain: string;
  readonly token: bigint;
  readonly issuer: string;
  readonly incarnation: string;
}

/** The variables of a process. */
export type Environment = Readonly<Record<string, string | undefined>>;

/** The server cuts a longer `application_name`, and tells every new connection about that. */
const MAX_APPLICATION_NAME = 63;
/** Matches the option in each spelling that the server accepts: `-c NAME=`, `-cNAME=` and `--NAME=`. */
const LEASE_OPTION = /(?:^|\s)(?:-c\s*|--)fencing\.lease=(\S+)/gi;

/** Returns the lease as the option `fencing.lease` spells it. */
export function leaseText({ domain, token, issuer, incarnation }: ConnectionLease): string {
  return [domain, token, issuer, incarnation].join(',');
}

/**
 * Returns the word in `application_name` by which a successor finds the sessions of a domain's earlier holders. No other
 * option of a connection is visible to other sessions. The word has no token, because observe mode stores each name.
 */
export function sessionMark({ domain, issuer }: ConnectionLease): string {
  const digest = createHash('sha256').update(`${issuer} ${domain}`).digest('hex');
  return `fence:${digest.slice(0, 12)}`;
}

/** Returns `PGOPTIONS` and `PGAPPNAME` with the lease added to the values in `environment`. */
export function leaseVariables(
  lease: ConnectionLease,
  environment: Environment,
): { readonly PGOPTIONS: string; readonly PGAPPNAME: string } {
  const { PGOPTIONS: options = '', PGAPPNAME: name = lease.domain } = environment;
  // The server keeps only the last value of an option, so the new one repeats the leases of enclosing runs.
  const enclosing = [...options.matchAll(LEASE_OPTION)].at(-1)?.[1];
  const leases = enclosing === undefined ? leaseText(lease) : `${leaseText(lease)};${enclosing}`;
  return {
    PGOPTIONS: `${options} -c fencing.lease=${leases}`.trimStart(),
    PGAPPNAME: `${sessionMark(lease)} ${name}`.slice(0, MAX_APPLICATION_NAME),
  };
}
