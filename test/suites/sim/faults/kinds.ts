/**
 * The kinds of faults and their weights. `ms` in these comments is the duration of the planned fault. Each name also
 * seeds a random stream, so renaming a kind changes the runs.
 */

/** Faults of the network between the members. */
export type NetworkFaultKind =
  | 'halves'
  | 'isolate'
  | 'isolate leader'
  | 'one way'
  | 'bridge'
  | 'ring'
  | 'random links'
  | 'swizzle'
  | 'clog'
  /** The first member, which writes Genesis, is connected to all others. The others are connected only to it. */
  | 'star'
  /** The member keeps running, but its connections are closed and new ones are refused. */
  | 'refuse';

/** Faults with several steps, each triggered by an event in the cluster. */
export type SequenceFaultKind =
  /** All machines lose power together and restart together. */
  | 'outage'
  /** The target of a leadership transfer is killed just as it is told to take over. */
  | 'transfer cut short'
  /** The leader is isolated. Then it is reconnected and its successor is isolated. */
  | 'leaders in turn'
  /** A follower needs a snapshot, and its disk stalls during the install. */
  | 'stall at an install'
  /** A follower with a stalled disk receives a snapshot of the entries that it is still waiting to write. */
  | 'transfer behind a stall'
  /** The network works, but the disks of all followers stall. */
  | 'followers stall'
  /** The leader is lost, and the longest log is on a new voter that another voter has never heard of. */
  | 'leave to a newcomer'
  /** The leader loses the end of its log, which survives on the voter that it is removing. */
  | 'stall within a removal'
  /** The leader is lost. One member has the higher term and another has the longer log. */
  | 'term without the log'
  /** A leadership transfer shortly before the first leases expire. */
  | 'transfer before the end'
  /** A disk stalls while a snapshot install is queued behind another write. */
  | 'stall before a switch'
  /** Like `leaders in turn`, but the second leader's no-op reaches no member (Raft paper, figure 8). */
  | 'second leader unheard'
  /** During log repair, a follower receives a prefix of an append before the whole append. */
  | 'short appends'
  /** An Expire command from the previous term is planted in the leader's log. */
  | 'old expiry';

/** All kinds of faults. */
export type FaultKind =
  /** A process is killed (`kill`) or its machine loses power (`power`). It restarts after `ms`. */
  | 'kill'
  | 'power'
  /** Like `power`, after a random delay of up to 5 ms. */
  | 'power at a write'
  /** Like `power` or `kill`, at a uniformly chosen one of the member's next disk writes. */
  | 'power at an operation'
  /** Like `power at an operation`, during the next log truncation or snapshot reception. */
  | 'power at a switch'
  /** The next leader that changes the membership loses power, or its messages reach only some members or none. */
  | 'strike at a change'
  /** The leader is isolated until the others have compacted their logs past its term. It crashes when it returns. */
  | 'leave behind'
  /** All members crash at once. */
  | 'kill all'
  /** A graceful stop, as with SIGTERM, followed by a restart. */
  | 'stop'
  /** The process is paused, as with SIGSTOP. Incoming events are buffered. */
  | 'pause'
  /** The machine is suspended, which also stops its monotonic clock. */
  | 'suspend'
  | 'wall jump'
  /** No write completes for `ms`. */
  | 'disk stall'
  | 'EIO'
  | 'ENOSPC'
  /** Some disks have less free space than the limit for `ms`. */
  | 'disk low'
  | NetworkFaultKind
  /** The next leader with uncommitted entries is isolated for long enough to elect another. */
  | 'isolate busy leader'
  | SequenceFaultKind
  /** The scenario of `scripted/` that the parameters name. */
  | 'plot'
  /** An operator transfers leadership. */
  | 'transfer'
  /** A disk is lost for good. Only a minority of the disks is ever lost or damaged. */
  | 'wipe'
  /** A disk that holds no member yet is lost. If Genesis lists the old directory, the machine cannot join. */
  | 'wipe while new'
  /** A member's directory is replaced with an earlier copy. */
  | 'roll back'
  /** All directories are copied at one moment, and put back after `ms`. The resource keeps its fence. */
  | 'roll back all'
  /** A second process runs on a copy of a member's directory. */
  | 'clone'
  /** One byte on a disk is corrupted. */
  | 'flip'
  /** Like `flip`, under a running process. */
  | 'rot'
  /** A store reports damage, but has none. The recovery trials can therefore check every step of its rewrite. */
  | 'false alarm'
  /** A member retires its directory, as it does when it finds itself rolled back or diverged. */
  | 'retire'
  /** Every disk is lost, and the cluster is bootstrapped again under the same name. */
  | 'form again'
  /** Like `form again`, from a backup that was saved `ms` earlier. */
  | 'restore'
  | 'client pause'
  | 'client suspend'
  | 'client wall jump'
  | 'client cut';

/** The base weight of each kind in a general run. Each seed scales the weights and disables some of the kinds. */
export const FAULT_WEIGHTS: readonly (readonly [FaultKind, number])[] = [
  ['kill', 6],
  ['power', 6],
  ['power at a write', 8],
  ['kill all', 1],
  ['stop', 3],
  ['pause', 8],
  ['suspend', 2],
  ['wall jump', 2],
  ['disk stall', 5],
  ['EIO', 2],
  ['ENOSPC', 1],
  ['disk low', 1],
  ['halves', 4],
  ['isolate', 4],
  ['isolate leader', 8],
  ['isolate busy leader', 4],
  ['one way', 5],
  ['bridge', 2],
  ['ring', 2],
  ['random links', 3],
  ['swizzle', 2],
  ['clog', 5],
  ['refuse', 4],
  ['outage', 0.5],
  ['transfer cut short', 1],
  ['leaders in turn', 1],
  ['stall at an install', 1],
  ['transfer behind a stall', 1],
  ['transfer', 4],
  ['wipe', 0.8],
  ['roll back', 1.5],
  ['flip', 0.8],
  ['form again', 0.8],
  ['client pause', 5],
  ['client suspend', 5],
  ['client wall jump', 4],
  ['client cut', 3],
];
