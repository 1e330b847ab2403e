/** The check for low disk space. Every member stores the same data, so the leader considers every voter's disk. */
import { step } from '../../raft/raft.js';
import type { Member } from '../../raft/types.js';
import { followers, someDiskLow } from '../../raft/view.js';
import { type Context, log } from '../state.js';
import { clearAlarm, raiseAlarm } from './alarms.js';

/** Whether to reject new acquires: the leader, or at least half of the voters, has less than `diskFloorBytes` free. */
export function diskIsLow(context: Context): boolean {
  if (ownDiskLow(context)) return true;
  if (!someDiskLow(context.raft)) return false;
  const voters = followers(context.raft).filter((each) => each.voter);
  const low = voters.filter((each) => each.diskLow).length;
  const all = voters.length + 1;
  return all - low < Math.floor(all / 2) + 1;
}

/** Returns the members below the free-disk limit. A removal must not leave them half of the votes. */
export function membersWithoutSpace(context: Context): { readonly member: Member; readonly reason: string }[] {
  const all = [{ member: context.options.self, diskLow: ownDiskLow(context) }, ...followers(context.raft)];
  return all
    .filter(({ diskLow }) => diskLow)
    .map(({ member }) => ({ member, reason: `${member.node} is below the free-disk limit` }));
}

/** Records a measurement of free space, and starts or ends the alarm. */
export function recordDiskFree(context: Context, bytes: number): void {
  const before = ownDiskLow(context);
  context.health.diskFree = bytes;
  const low = ownDiskLow(context);
  if (low === before) return;
  step(context.raft, { type: 'diskLow', low });
  const floor = context.options.diskFloorBytes;
  if (low) {
    const text = `${bytes} bytes are free on the data disk, less than the floor of ${floor}: new leases may be rejected; free some space`;
    raiseAlarm(context, 'disk', text);
  } else {
    clearAlarm(context, 'disk');
    log(context, 'info', 'the data disk has enough free space again', { free: bytes, floor });
  }
}

/** Whether this node's disk would still have `diskFloorBytes` free after `bytes` more. */
export function diskCanTake({ health, options }: Context, bytes: number): boolean {
  return health.diskFree !== undefined && health.diskFree - bytes >= options.diskFloorBytes;
}

function ownDiskLow(context: Context): boolean {
  return context.health.diskFree !== undefined && context.health.diskFree < context.options.diskFloorBytes;
}
