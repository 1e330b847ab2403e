/**
 * Decides what a new incarnation keeps of a backup. Leases and waiters are dropped: the backup does not know which of
 * them ended later, or who was granted their domains afterwards. Their request ids finish as `earlier_history`, so that
 * a retry is not granted. The rest of a lease's minimum hold becomes a cool-down. Everything else is kept.
 */
import { COOL_DOWN_CONTROL_VERSION, FIRST_CLUSTER_VERSION } from '../../../base/cluster-version.js';
import { nameOf } from '../../../base/domain.js';
import type { Domain } from '../../../base/ids.js';
import { DEFAULT_TTL_MS } from '../../../base/limits.js';
import type { Revision } from '../../../base/revision.js';
import type { FinishedRequest, Lease, StateRecord, StateSummary, Waiter } from '../../../core/lease/types.js';
import { decodeSummary } from '../../../wire/record/cluster.js';
import type { BackupHeader } from '../format/backup.js';

/**
 * The number of dropped requests that finish at one revision. The requests of one revision form one record and are
 * evicted together, so a million of them would neither fit into a snapshot chunk nor leave the memory gradually.
 */
const REQUESTS_PER_REVISION = 250;
/** The grant freeze has a margin of 2 %, because the holder's and the leader's clock may each drift by 1 %. */
const FREEZE_PERCENT = 102;

/** The numbers of items in a backup. */
export interface BackupCounts {
  leases: number;
  waiters: number;
  coolDowns: number;
  semaphores: number;
  schedules: number;
  finishedRequests: number;
}

/** What a new incarnation keeps. */
export interface CarriedOver {
  /** The highest revision in `records`, or the one that an election at the time of the backup could have reached. */
  readonly revision: Revision;
  readonly summary: StateSummary;
  readonly records: readonly StateRecord[];
  /** The time for which a holder of the old incarnation may still work or cool down, as far as the backup shows. */
  readonly freezeMs: number;
  /** The latest wall-clock time in the backup, in Unix milliseconds. */
  readonly latestUnixMs: number;
  /** The contents of the backup before anything was dropped. */
  readonly counts: Readonly<BackupCounts>;
}

/** A finished record under construction. */
interface Batch {
  readonly type: 'finished';
  readonly lastRevision: Revision;
  readonly requests: FinishedRequest[];
}

/** Takes the records of a backup one by one. The same records in the same order always give the same result. */
export class CarryOver {
  readonly #header: BackupHeader;
  readonly #summary: StateSummary;
  readonly #counts: BackupCounts = {
    leases: 0,
    waiters: 0,
    coolDowns: 0,
    semaphores: 0,
    schedules: 0,
    finishedRequests: 0,
  };
  readonly #kept: StateRecord[] = [];
  readonly #slots = new Map<Domain, number>();
  /** The backup's own finished requests. */
  readonly #finished: Batch[] = [];
  /** The dropped requests. They finish at the revisions that follow the backup's. */
  readonly #dropped: Batch[] = [];
  #revision: Revision;
  #forgotten: Revision;
  #longestMs = 0;
  #latestUnixMs: number;

  /** Throws `CorruptBytes` if the header's summary cannot be decoded. */
  constructor(header: BackupHeader) {
    this.#header = header;
    this.#summary = decodeSummary(header.summary);
    this.#revision = header.revision;
    this.#forgotten = this.#summary.forgotten;
    this.#latestUnixMs = header.savedAtUnixMs;
  }

  /** Takes the next record. */
  add(record: StateRecord): void {
    switch (record.type) {
      case 'domain':
        this.#counts.leases++;
        this.#drop(record.lease, record.lease.token, record.lease.grantedAtUnixMs);
        this.#keepHold(record.lease);
        return;
      case 'waiter':
        this.#counts.waiters++;
        this.#drop(record.waiter, undefined, record.waiter.queuedAtUnixMs);
        return;
      case 'coolDown':
        this.#counts.coolDowns++;
        this.#kept.push(record);
        return;
      case 'semaphore':
        this.#counts.semaphores++;
        this.#slots.set(record.domain, record.semaphore.slots);
        this.#kept.push(record);
        return;
      case 'schedule':
        this.#counts.schedules++;
        this.#kept.push(record);
        return;
      case 'finished': {
        const requests = record.requests.filter(({ finishedAt }) => finishedAt > this.#summary.forgotten);
        this.#counts.finishedRequests += requests.length;
        // The lease of a finished request is gone, but its client may have acquired another one after the backup.
        for (const { asked } of requests) if (asked !== undefined) this.#noteTerms(asked);
        if (requests.length > 0) this.#finished.push({ ...record, requests });
      }
    }
  }

  /** Returns the result. No record may follow. */
  finish(): CarriedOver {
    // A semaphore's record may follow those of its leases, so the slot counts are filled in last.
    const dropped = this.#dropped.map((batch) => ({
      ...batch,
      requests: batch.requests.map((request) => this.#withSlots(request)),
    }));
    const batches = [...this.#finished, ...dropped].sort((left, right) => left.lastRevision - right.lastRevision);
    this.#evict(batches);
    const freezeMs = Math.ceil(((this.#longestMs === 0 ? DEFAULT_TTL_MS : this.#longestMs) * FREEZE_PERCENT) / 100);
    const { leadUs } = this.#header;
    // The revision may be behind the clock if the last election was long ago, but the next one restores the lead.
    const reachable = leadUs === undefined ? 0 : this.#latestUnixMs * 1_000 + leadUs;
    return {
      revision: Math.max(this.#revision, reachable) as Revision,
      summary: { ...this.#summary, forgotten: this.#forgotten },
      records: [...this.#kept, ...batches.filter(({ lastRevision }) => lastRevision > this.#forgotten)],
      freezeMs: Math.max(freezeMs, this.#header.freezeMs),
      latestUnixMs: this.#latestUnixMs,
      counts: this.#counts,
    };
  }

  #drop(request: Lease | Waiter, token: Revision | undefined, atUnixMs: number): void {
    this.#noteTerms(request);
    this.#latestUnixMs = Math.max(this.#latestUnixMs, atUnixMs);
    let batch = this.#dropped.at(-1);
    if (batch === undefined || batch.requests.length === REQUESTS_PER_REVISION) {
      this.#evict(this.#dropped);
      this.#revision = (this.#revision + 1) as Revision;
      batch = { type: 'finished', lastRevision: this.#revision, requests: [] };
      this.#dropped.push(batch);
    }
    const { requestId, domain, owner, ttlMs, holder, coolDownMs } = request;
    const asked = { ttlMs, holder, coolDownMs, slots: 1 };
    const finishedAt = batch.lastRevision;
    batch.requests.push({
      requestId,
      domain,
      finishedAt,
      token,
      reason: 'earlier_history',
      by: '',
      note: '',
      owner,
      asked,
    });
  }

  /** Only the checkpointed time counts as elapsed. Wall clocks could shorten the hold, and differ between the members. */
  #keepHold({ domain, token: since, principal, minHoldMs = 0, heldMs = 0 }: Lease): void {
    const ms = minHoldMs - heldMs;
    if (ms <= 0) return;
    const hasPrincipal = (this.#summary.clusterVersion ?? FIRST_CLUSTER_VERSION) >= COOL_DOWN_CONTROL_VERSION;
    this.#kept.push({ type: 'coolDown', domain, coolDown: { domain, since, ms, ...(hasPrincipal && { principal }) } });
  }

  #noteTerms({ ttlMs, coolDownMs }: { readonly ttlMs: number; readonly coolDownMs: number }): void {
    this.#longestMs = Math.max(this.#longestMs, ttlMs + coolDownMs);
  }

  #withSlots(request: FinishedRequest): FinishedRequest {
    const slots = this.#slots.get(nameOf(request.domain));
    return slots === undefined || request.asked === undefined
      ? request
      : { ...request, asked: { ...request.asked, slots } };
  }

  /**
   * Evicts the oldest batches while the limit of finished requests remains, as the new incarnation's first entry would.
   * Doing it early bounds the memory. `forgotten` rises, so an evicted id is rejected as too old and never granted.
   */
  #evict(batches: Batch[]): void {
    let count = batches.reduce((sum, { requests }) => sum + requests.length, 0);
    for (let oldest = batches[0]; oldest !== undefined; oldest = batches[0]) {
      count -= oldest.requests.length;
      if (count < this.#summary.limits.finishedRequests) return;
      if (oldest.lastRevision > this.#forgotten) this.#forgotten = oldest.lastRevision;
      batches.shift();
    }
  }
}
