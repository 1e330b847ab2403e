/** Parses and validates the leases in an HTTP or gRPC request, and checks that they cover the required domains. */
import { leasedDomainProblem } from '../../base/domain.js';
import { serializable } from '../../base/json.js';
import { admitAll, type Fence, issuerOf, issuerProblem, isToken, leasesOf } from './fence.js';
import type { FencedLease, LeaseInput, Rejected, Stale } from './types.js';

/** The fields of a lease. A request carries each one in its own header or metadata key. The last two are optional. */
const LEASE_FIELDS = [
  'domain',
  'token',
  'cluster',
  'incarnation',
  'issuer',
  'shared',
] as const satisfies readonly (keyof FencedLease)[];

/** The name of a lease field. */
export type LeaseField = (typeof LEASE_FIELDS)[number];

/** One header or metadata key of a request, split into values. */
export interface RequestField {
  /** The name that clients use, for error messages. */
  readonly name: string;
  /** One value per lease. Undefined if the field is absent. */
  readonly values: readonly string[] | undefined;
  /** The reason that the field could not be split into values. Undefined if it could. */
  readonly problem: string | undefined;
}

/** A source of current fences, used to reject stale requests early. The guard of any store fits. */
export interface FenceReader {
  /** Returns the domain's fence, or undefined if it has none. A missing issuer or incarnation is not compared. */
  fence(domain: string): Promise<Partial<Fence> | undefined> | Partial<Fence> | undefined;
}

/** The request lacks a lease for one or more required domains. */
export interface LeaseRequired {
  /** Identifies the kind of rejection. */
  readonly status: 'required';
  /** The required domains for which the request has no lease. */
  readonly domains: readonly string[];
}

/** The request's lease fields are invalid, or name a domain that the request does not need. */
export interface LeaseMalformed {
  /** Identifies the kind of rejection. */
  readonly status: 'malformed';
  /** A description of each problem found. */
  readonly faults: readonly string[];
}

/** The reason that a request was rejected before it reached the store's guard. Nothing was changed. */
export type RequestRefusal = LeaseRequired | LeaseMalformed | Stale | Rejected;

/** The result of checking a request. */
export interface Verdict {
  /** The request's leases, sorted by domain. Empty if they could not be parsed. */
  readonly leases: readonly FencedLease[];
  /** Undefined if the request may proceed to the store's guard. */
  readonly refusal: RequestRefusal | undefined;
}

const VALIDATORS: Record<LeaseField, (text: string) => string | undefined> = {
  domain: leasedDomainProblem,
  token: (text) => (isToken(text) ? undefined : 'must be a decimal from 1 to 2^63 - 1, without leading zeros'),
  cluster: (text) => (text === '' ? 'must be the name of the cluster' : undefined),
  incarnation: () => undefined,
  issuer: issuerProblem,
  shared: (text) => (text === 'true' || text === 'false' ? undefined : 'must be true or false'),
};

/** Returns the fields that a request must carry for these leases, each with one value per lease. */
export function requestValues(given: LeaseInput | readonly LeaseInput[]): readonly [LeaseField, string[]][] {
  const leases = leasesOf(given);
  return LEASE_FIELDS.filter((field) => leases.some((lease) => lease[field] !== undefined)).map((field) => [
    field,
    leases.map((lease) => (field === 'issuer' ? issuerOf(lease) : `${lease[field] ?? false}`)),
  ]);
}

/** Returns the leases of a request. Throws a TypeError that lists every problem if they are missing or invalid. */
export function parseLeases(fields: Readonly<Record<LeaseField, RequestField>>): readonly FencedLease[] {
  const problems = fieldProblems(fields);
  if (problems.length > 0) throw new TypeError(`not a lease: ${problems.join('; ')}`);
  return leasesFrom(fields);
}

/**
 * Checks that a request has exactly one lease for each domain in `needed`, which must not be empty. With a `reader`,
 * it also rejects leases that the current fences already exclude. That check is only an optimisation: the store's guard
 * must compare again, because only the guard compares atomically with the write.
 */
export async function checkRequestLeases(
  fields: Readonly<Record<LeaseField, RequestField>>,
  needed: readonly string[],
  reader: FenceReader | undefined,
): Promise<Verdict> {
  const refused = (refusal: RequestRefusal, leases: readonly FencedLease[] = []): Verdict => ({ leases, refusal });
  if (LEASE_FIELDS.every((field) => fields[field].values === undefined && fields[field].problem === undefined)) {
    return refused({ status: 'required', domains: needed });
  }
  const faults = fieldProblems(fields);
  if (faults.length > 0) return refused({ status: 'malformed', faults });

  const leases = leasesFrom(fields);
  const presented = leases.map(({ domain }) => domain);
  const absent = needed.filter((domain) => !presented.includes(domain));
  if (absent.length > 0) return refused({ status: 'required', domains: absent }, leases);
  const others = presented.filter((domain) => !needed.includes(domain));
  if (others.length > 0) {
    const problem = `${fields.domain.name} names ${others.join(', ')}, but this request takes only ${needed.join(', ')}`;
    return refused({ status: 'malformed', faults: [problem] }, leases);
  }
  return { leases, refusal: await checkCurrentFences(leases, reader) };
}

function fieldProblems(fields: Readonly<Record<LeaseField, RequestField>>): string[] {
  const faults = LEASE_FIELDS.flatMap((field) => {
    const { name, values, problem } = fields[field];
    if (problem !== undefined) return [`${name} ${problem}`];
    if (values === undefined) return field === 'issuer' || field === 'shared' ? [] : [`${name} is missing`];
    return values.flatMap((value) => {
      const wrong = VALIDATORS[field](value);
      return wrong === undefined ? [] : [`${name} ${JSON.stringify(value)} ${wrong}`];
    });
  });
  const given = LEASE_FIELDS.map((field) => fields[field]).filter(({ values }) => values !== undefined);
  if (new Set(given.map(({ values }) => values?.length)).size > 1) {
    const counts = given.map(({ name, values }) => `${name} ${values?.length ?? 0}`).join(', ');
    faults.push(`each field needs one value per lease, but the counts differ: ${counts}`);
  }
  const domains = fields.domain.values ?? [];
  const duplicates = domains.filter((domain, at) => domains.indexOf(domain) < at);
  if (duplicates.length > 0) faults.push(`${fields.domain.name} names ${duplicates.join(', ')} more than once`);
  return faults;
}

/** Builds the leases from fields that have passed validation. */
function leasesFrom(fields: Readonly<Record<LeaseField, RequestField>>): readonly FencedLease[] {
  const value = (field: LeaseField, at: number): string => fields[field].values?.[at] ?? '';
  return leasesOf(
    (fields.domain.values ?? []).map((domain, at) => ({
      domain,
      token: BigInt(value('token', at)),
      cluster: value('cluster', at),
      incarnation: value('incarnation', at),
      shared: value('shared', at) === 'true',
      ...(fields.issuer.values === undefined ? {} : { issuer: value('issuer', at) }),
    })),
  ).map(serializable);
}

async function checkCurrentFences(
  leases: readonly FencedLease[],
  reader: FenceReader | undefined,
): Promise<Stale | Rejected | undefined> {
  if (reader === undefined) return undefined;
  const fences = new Map<string, Fence>();
  for (const lease of leases) {
    const { domain, incarnation } = lease;
    const { token, ...facts } = (await reader.fence(domain)) ?? {};
    if (token !== undefined) fences.set(domain, { issuer: issuerOf(lease), incarnation, ...facts, token });
  }
  const verdict = admitAll(leases, (domain) => fences.get(domain));
  return verdict.status === 'admitted' ? undefined : verdict;
}
