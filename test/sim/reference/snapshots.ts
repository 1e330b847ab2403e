/** Checks the snapshots that one process saves. */
import type { Context } from '../../../src/replica/state.js';
import type { SnapshotWrite } from '../../../src/replica/types.js';
import { checkSnapshot, recordsOf, type Table } from './lease-compare.js';
import type { LeaseModel } from './lease-model.js';
import { configurationText } from './member-changes.js';
import type { RaftModel } from './raft-state.js';

/**
 * A process saves one snapshot at a time. The snapshot is taken at the applied index and includes every change. The log
 * entries up to that index must have been submitted to the disk first.
 */
export class SnapshotChecker {
  /** The index of the snapshot that is being saved. */
  #inFlight: number | undefined;
  readonly #table: Table;

  /** Starts with an on-disk table that holds `state`. */
  constructor(state: LeaseModel) {
    this.#table = { records: recordsOf(state), changed: new Set(), revision: state.revision };
  }

  /** Records that these domains changed. */
  changed(domains: Iterable<string>): void {
    for (const domain of domains) this.#table.changed.add(domain);
  }

  /** Checks and records a snapshot that the member starts to save. */
  take(
    model: RaftModel,
    leases: LeaseModel,
    snapshot: SnapshotWrite,
    nowMs: number,
    fail: (text: string) => void,
  ): void {
    const { index, term } = snapshot.meta;
    if (this.#inFlight !== undefined)
      fail(`saves a snapshot at ${index} while the one at ${this.#inFlight} is in flight`);
    if (index !== model.commit || (model.log.termAt(index) ?? term) !== term) {
      fail(`saves a snapshot at ${index} of term ${term}, but the applied index is ${model.commit}`);
    }
    if (index > model.submitted)
      fail(`saves a snapshot at ${index}, but submitted the log only up to ${model.submitted}`);
    if (snapshot.keepFrom > index + 1)
      fail(`compacts the log up to ${snapshot.keepFrom - 1}, beyond its snapshot at ${index}`);
    const { configurationIndex, configuration } = snapshot.meta;
    const there = model.electorates.findLast((each) => each.index <= index);
    // A member that starts from the snapshot has no other configuration, so it needs all voters and all learners.
    if (
      there?.index !== configurationIndex ||
      configurationText(there.configuration) !== configurationText(configuration)
    ) {
      fail(
        `saves a snapshot at ${index} with the wrong configuration ${configurationText(configuration)} from ${configurationIndex}`,
      );
    }
    checkSnapshot(leases, this.#table, snapshot, fail);
    this.#inFlight = index;
    model.pendingWrites.set('saveSnapshot', nowMs);
  }

  /** Records that a snapshot is durable. It is ignored if a snapshot from the leader was installed in the meantime. */
  written(model: RaftModel, index: number): void {
    model.pendingWrites.delete('saveSnapshot');
    if (this.#inFlight !== index) return;
    model.snapshotIndex = Math.max(model.snapshotIndex, index);
    this.#inFlight = undefined;
  }

  /** Records that a snapshot from the leader replaced the table. */
  replaced(model: RaftModel, state: LeaseModel): void {
    this.#inFlight = undefined;
    model.snapshotIndex = Math.max(model.snapshotIndex, state.index);
    const { records, changed } = this.#table;
    records.clear();
    changed.clear();
    for (const record of recordsOf(state)) records.add(record);
    this.#table.revision = state.revision;
  }

  /**
   * Compares the snapshot in flight with the member's. A snapshot can be queued behind one from before an install. Its
   * stall timer then starts when that earlier write completes.
   */
  follow(
    { pendingWrites }: RaftModel,
    { snapshots: cuts, time }: Readonly<Context>,
    fail: (text: string) => void,
  ): void {
    const { inFlight } = cuts;
    if (inFlight?.meta.index !== this.#inFlight)
      fail(`has the wrong snapshot in flight: ${inFlight?.meta.index ?? 'none'}`);
    if (inFlight !== undefined && !pendingWrites.has('saveSnapshot')) pendingWrites.set('saveSnapshot', time.nowMs);
  }
}
