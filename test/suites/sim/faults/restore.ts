/** An operator who saves a backup and restores it after all disks are lost. */
import { SNAPSHOT_CHUNK_BYTES } from '../../../../src/base/limits.js';
import { type Revision, ZERO_REVISION } from '../../../../src/base/revision.js';
import { allRecords } from '../../../../src/core/lease/records.js';
import type { Lease, StateRecord } from '../../../../src/core/lease/types.js';
import { revisionOfSnapshot } from '../../../../src/server/backup/revisions.js';
import { survivorState } from '../../../../src/server/backup/survivor.js';
import { CarryOver } from '../../../../src/server/storage/backup/carry-over.js';
import type { BackupHeader } from '../../../../src/server/storage/format/backup.js';
import type { RestoredState } from '../../../../src/server/storage/format/restore.js';
import { decodeStateRecord, encodeStateRecord } from '../../../../src/wire/record/state.js';
import { encodeBackupSummary } from '../../../../src/wire/record/cluster.js';
import { FREEZE_TTLS } from '../checkers/holds.js';
import type { Coverage } from '../coverage.js';
import type { SimMember } from '../member.js';
import type { Parameters } from '../parameters.js';
import type { Resource } from '../resource.js';

/** The parts of the simulated world that the operator sees and changes. */
export interface OperatedWorld {
  readonly parameters: Parameters;
  readonly members: readonly SimMember[];
  readonly coverage: Coverage;
  readonly resource: Resource;
  startLater(member: SimMember, ms: number): void;
}

/** The contents of a backup file. */
export interface Backup {
  readonly header: BackupHeader;
  readonly records: readonly StateRecord[];
}

/** Reads the member's latest snapshot. Returns undefined if it runs no replica. Never settles if it crashes meanwhile. */
export async function saveBackup({ store, replica, machine, node }: SimMember): Promise<Backup | undefined> {
  if (store === undefined || replica === undefined) return undefined;
  const { genesis, options } = replica.context;
  const reader = store.openSnapshot();
  const chunks = [];
  try {
    for (let chunk = await reader.next(0); chunk !== undefined; chunk = await reader.next(SNAPSHOT_CHUNK_BYTES))
      chunks.push(chunk);
    await reader.close();
  } catch {
    // The member stopped, or its disk failed.
    return undefined;
  }
  const [first] = chunks;
  if (first === undefined) return undefined;
  return {
    header: {
      cluster: genesis.cluster,
      incarnation: genesis.incarnation,
      node,
      origin: 'local',
      revision: revisionOfSnapshot(genesis, first),
      savedAtUnixMs: Math.floor(machine.wallMs),
      freezeMs: first.summary.grantsFrozen ? genesis.freezeMs : 0,
      members: options.addresses,
      summary: encodeBackupSummary(first.summary),
      leadUs: genesis.leadUs,
    },
    records: chunks.flatMap(({ records }) => records.map(({ key, value }) => decodeStateRecord(key, value))),
  };
}

/** Does what `fencepost recover` does with the directory from which this member has just started. */
export function recoverBackup({ store, node, machine }: SimMember): Backup | undefined {
  if (store === undefined) return undefined;
  const { header, state } = survivorState(store.loaded, node, Math.floor(machine.wallMs));
  return { header, records: [...allRecords(state)] };
}

/** Returns the floor that `fencepost fence doctor` would print. An operator knows of no token that reached no fence. */
export function fenceFloor({ resource }: OperatedWorld): Revision | undefined {
  return resource.highestFence === 0 ? undefined : (resource.highestFence as Revision);
}

/** One restore of a whole cluster, with the operator's mistakes and their corrections. */
export class Restore {
  /** The revision of the backup. */
  readonly revision: Revision;
  /** The grant freeze that outlasts every lease in the backup. It does not depend on the product's choice. */
  readonly neededFreezeMs: number;
  /** The live leases in the backup. */
  readonly leases: readonly Lease[];
  readonly #world: OperatedWorld;
  readonly #state: RestoredState;
  readonly #wrongState: RestoredState | undefined;

  /** The last initial member gets the backup `wrong` by mistake. */
  constructor(world: OperatedWorld, backup: Backup, wrong: Backup | undefined) {
    this.#world = world;
    this.revision = backup.header.revision;
    this.leases = backup.records.flatMap((record) => (record.type === 'domain' ? [record.lease] : []));
    this.neededFreezeMs = FREEZE_TTLS * Math.max(0, ...this.leases.map(({ ttlMs }) => ttlMs));
    this.#state = restoredStateOf(backup);
    if (wrong !== undefined && world.parameters.nodes > 1 && wrong.header.revision !== this.revision)
      this.#wrongState = restoredStateOf(wrong);
  }

  /** Returns what the operator restores on the machine at position `at`. A spare stays empty. */
  stateFor(at: number): RestoredState | undefined {
    const { nodes } = this.#world.parameters;
    if (at >= nodes) return undefined;
    return (at === nodes - 1 ? this.#wrongState : undefined) ?? this.#state;
  }

  /** Does what the message of a failed bootstrap advises. Returns false if this restore gave no cause for it. */
  followAdvice(message: string): boolean {
    const { members, parameters, coverage } = this.#world;
    if (message.includes('give --floor')) {
      coverage.count('restore rejected for its clock');
      for (const member of members) member.floor = fenceFloor(this.#world) ?? this.#state.revision;
      return true;
    }
    const mistaken = members[parameters.nodes - 1];
    if (this.#wrongState === undefined || mistaken === undefined || !message.includes('the same backup')) return false;
    if (mistaken.backup !== this.#wrongState) return true;
    coverage.count('different backups rejected');
    mistaken.kill({ lose: 'none', inFlight: 'lost' });
    mistaken.disk.wipe();
    mistaken.backup = this.#state;
    this.#world.startLater(mistaken, 0);
    return true;
  }
}

function restoredStateOf({ header, records }: Backup): RestoredState {
  const carry = new CarryOver(header);
  for (const record of records) carry.add(record);
  const { counts, ...carried } = carry.finish();
  const { cluster, incarnation, members: formerMembers } = header;
  const showsTtls = carried.records.some(
    (record) => record.type === 'finished' && record.requests.some(({ asked }) => asked !== undefined),
  );
  return {
    ...carried,
    // The freeze for a backup that shows no TTL is longer than a whole run, so the operator gives `--grant-freeze 0s`.
    freezeMs: showsTtls || counts.leases > 0 ? carried.freezeMs : 0,
    cluster,
    incarnation,
    formerMembers,
    records: carried.records.map(encodeStateRecord),
    floor: ZERO_REVISION,
  };
}
