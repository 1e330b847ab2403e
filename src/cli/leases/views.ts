/** Formats live and ended leases as text and as JSON. */
import type {
  DomainView,
  EndedView,
  LeaseRef,
  LeaseState,
  LeaseView,
  NotGrantedReason,
  WaiterView,
} from '../../base/api.js';
import { CRASH_END } from '../../base/lifeline.js';
import { nameOf } from '../../base/domain.js';
import type { Domain } from '../../base/ids.js';
import type { Revision } from '../../base/revision.js';
import { READER_RULES } from '../../client/errors.js';
import type { LeaseInfo } from '../../client/views.js';
import { EXIT, type Io } from '../io.js';
import { print } from '../output/print.js';
import type { Cell } from '../output/table.js';

/** The description of each `EndedView.reason`. */
const REASONS: Readonly<Record<EndedView['reason'], string>> = {
  unspecified: 'ended so long ago that the reason is no longer known',
  expired: 'not renewed in time',
  released: 'released by its holder',
  withdrawn: 'withdrawn by its request id',
  force_released: 'ended by an operator',
  earlier_history: 'granted by an earlier incarnation of this cluster',
  never_granted: 'never granted for this domain',
  left_queue: 'dropped from the queue: its client stopped polling, or its wait timed out',
};

/** Describes why a lease or a request has ended. */
export function reasonOf({ reason, by }: Pick<EndedView, 'reason' | 'by'>): string {
  return reason === 'expired' && by === CRASH_END.by ? 'expired early' : REASONS[reason];
}

/** The description of each `NotGranted.reason`. */
export const NOT_GRANTED: Readonly<Record<NotGrantedReason, string>> = {
  held: 'the domain is held by the lease below; it ends when it is released or not renewed in time',
  wait_over: 'the domain did not become free within --wait-ms or --wait',
  queue_full: 'the queue for this domain is full',
  cool_down: 'the domain is in cool-down because its last lease expired or had a minimum hold',
  slots_differ:
    'the domain has a different number of slots; fencepost semaphore list shows the number, and a domain that it does not list has one slot',
  recovering: 'the cluster is holding back grants after its bootstrap (a restore, or --grant-freeze); retry later',
};

/** Converts a lease of the library's client to the type that this module formats. */
export function viewOf({ domain, token, holder, metadata, ttlMs, grantedAt, shared }: LeaseInfo): LeaseView {
  return {
    domain: domain as Domain,
    token: Number(token) as Revision,
    holder,
    metadata: Object.entries(metadata),
    ttlMs,
    grantedAtUnixMs: grantedAt.getTime(),
    shared,
  };
}

/** Describes a lease as rows for `pairs`. */
export function leaseRows(lease: LeaseView): (readonly [string, Cell])[] {
  return [
    ['domain', { text: lease.domain, tone: 'strong' }],
    ['token', { text: String(lease.token), tone: 'strong' }],
    ['holder', lease.holder],
    ...sharingRows(lease),
    ['ttl', `${lease.ttlMs} ms`],
    ...lifelineRows(lease),
    ['granted at', new Date(lease.grantedAtUnixMs).toISOString()],
    ...lease.metadata.map(([key, value]): readonly [string, Cell] => [`meta ${key}`, value]),
  ];
}

/** Describes the lease that blocks an acquire. Omits its token, which a script could mistake for its own grant. */
export function holderRows(lease: LeaseView): (readonly [string, Cell])[] {
  return [
    ['held by', lease.holder],
    ...sharingRows(lease),
    ['held since', new Date(lease.grantedAtUnixMs).toISOString()],
    ['ttl', `${lease.ttlMs} ms`],
    ...lifelineRows(lease),
    ...lease.metadata.map(([key, value]): readonly [string, Cell] => [`meta ${key}`, value]),
  ];
}

function lifelineRows({ lifeline }: LeaseView): (readonly [string, Cell])[] {
  return lifeline === undefined ? [] : [['lifeline', lifeline.explanation]];
}

function sharingRows({ domain, shared, share }: LeaseView): (readonly [string, Cell])[] {
  if (share !== undefined) return [['share', `${share.domain} ${share.token} (give these to renew and release)`]];
  return shared ? [['shared', `yes; fencepost list '${nameOf(domain)}#' shows all readers. ${READER_RULES}`]] : [];
}

/** Describes an ended lease as rows for `pairs`. `live` says what holds its domain now. */
export function endedRows(ended: EndedView, live: string): (readonly [string, Cell])[] {
  return [
    ...(ended.lease === undefined
      ? []
      : [['domain', ended.lease.domain] as const, ['token', String(ended.lease.token)] as const]),
    ['ended', reasonOf(ended)],
    ...(ended.by === '' ? [] : [['by', ended.by] as const]),
    ...(ended.note === '' ? [] : [['note', ended.note] as const]),
    ['now live', live],
  ];
}

/** Formats a lease for `--json`. */
export function leaseJson(lease: LeaseView): Readonly<Record<string, unknown>> {
  return {
    domain: lease.domain,
    token: String(lease.token),
    holder: lease.holder,
    metadata: Object.fromEntries(lease.metadata),
    ttlMs: lease.ttlMs,
    grantedAtUnixMs: lease.grantedAtUnixMs,
    ...(lease.shared && { shared: true }),
    ...(lease.share && { share: { domain: lease.share.domain, token: String(lease.share.token) } }),
    ...(lease.lifeline && { lifeline: lease.lifeline }),
  };
}

/** Formats a domain or slot for `--json`. */
export function domainJson({ domain, lease, leftMs, queueLength, coolDownLeftMs }: DomainView): object {
  return { domain, lease: lease === undefined ? null : leaseJson(lease), leftMs, queueLength, coolDownLeftMs };
}

/** Formats a waiter for `--json`. */
export function waiterJson({ holder, metadata, queuedAtUnixMs }: WaiterView): Readonly<Record<string, unknown>> {
  return { holder, metadata: Object.fromEntries(metadata), queuedAtUnixMs };
}

/** Formats an ended lease for `--json`. */
export function endedJson(ended: EndedView): Readonly<Record<string, unknown>> {
  return {
    domain: ended.lease?.domain ?? null,
    token: ended.lease === undefined ? null : String(ended.lease.token),
    reason: ended.reason,
    by: ended.by,
    note: ended.note,
    currentToken: ended.currentToken === 0 ? null : String(ended.currentToken),
  };
}

/** Prints the state of one lease, labelled `renewed` or `live`, and returns the exit code. */
export async function showLeaseState(
  io: Io,
  json: boolean,
  label: string,
  lease: LeaseRef,
  state: LeaseState,
  describeLive: (currentToken: number) => Promise<string>,
): Promise<number> {
  switch (state.type) {
    case 'live':
      print(io, json, { [label]: true, domain: lease.domain, token: String(lease.token), ttlMs: state.ttlMs }, [
        [label, { text: 'yes', tone: 'good' }],
        ['domain', lease.domain],
        ['token', String(lease.token)],
        ['ttl', `${state.ttlMs} ms`],
      ]);
      return EXIT.ok;
    case 'ended': {
      const rows = json ? [] : endedRows(state.ended, await describeLive(state.ended.currentToken));
      print(
        io,
        json,
        { [label]: false, domain: lease.domain, token: String(lease.token), ended: endedJson(state.ended) },
        [[label, { text: 'no', tone: 'bad' }], ...rows],
      );
      return EXIT.no;
    }
  }
}
