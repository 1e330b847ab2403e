/** Draws any combination of faults for the nodes outside an intact majority, and for every link that touches one of them. */
import type { Random } from '../../../../src/base/random.js';
import type { SimMember } from '../member.js';
import type { Impairment } from '../network/impairments.js';
import { between, chance, pick } from '../random.js';
import type { World } from '../world.js';
import type { Stage } from './scripted/stage.js';

/** What a fault may use while it lasts. */
interface Site {
  readonly world: World;
  readonly random: Random;
  /** Runs `task` now and then every `ms`, until the faults end. */
  readonly repeat: (ms: number, task: () => void) => void;
  /** Runs `task` after `ms`, unless the faults have ended. */
  readonly later: (ms: number, task: () => void) => void;
}

interface NodeFault {
  readonly name: string;
  /** Set if no evidence can predict the fault, as when it comes and goes. */
  readonly isHidden?: true;
  readonly start: (member: SimMember, site: Site) => void;
}

const KILLED = { lose: 'none', inFlight: 'lost' } as const;
const POWER_LOSS = { lose: 'unsynced', inFlight: 'lost' } as const;

const NODE_FAULTS: readonly NodeFault[] = [
  {
    name: 'killed',
    start: (member) => {
      member.kill(KILLED);
    },
  },
  {
    name: 'without power',
    start: (member) => {
      member.kill(POWER_LOSS);
    },
  },
  {
    name: 'paused',
    start: (member) => {
      member.pause();
    },
  },
  {
    name: 'disk hangs',
    start: ({ disk }) => {
      disk.stall();
    },
  },
  {
    name: 'disk slow',
    start: ({ disk }, { random }) => {
      disk.delaySyncs(between(random, 200, 3_000));
    },
  },
  {
    name: 'disk nearly full',
    start: (member) => {
      member.freeBytes = 0;
    },
  },
  {
    name: 'disk full or read-only',
    start({ disk }, { random, repeat }) {
      const code = pick(random, ['ENOSPC', 'EIO'] as const);
      repeat(20, () => {
        disk.fail(code);
      });
    },
    // A node that writes nothing runs until its next write.
    isHidden: true,
  },
  {
    name: 'disk fails now and then',
    isHidden: true,
    start: ({ disk }, { random, repeat }) => {
      repeat(between(random, 2_000, 8_000), () => {
        disk.fail('EIO');
      });
    },
  },
  {
    name: 'paused again and again',
    isHidden: true,
    start(member, { random, repeat, later }) {
      const [pausedMs, awakeMs] = [between(random, 200, 2_000), between(random, 100, 2_000)];
      repeat(pausedMs + awakeMs, () => {
        member.pause();
        later(pausedMs, () => {
          member.resume();
        });
      });
    },
  },
  {
    name: 'crashes again and again',
    isHidden: true,
    start(member, { random, repeat, later }) {
      repeat(between(random, 1_000, 5_000), () => {
        member.kill(KILLED);
        later(300, () => {
          member.start();
        });
      });
    },
  },
  {
    name: 'out of reach of the clients',
    start: ({ node }, { world }) => {
      world.network.wire.impairments.set(node, { type: 'stream', kind: 'client' });
    },
  },
];

type LinkFault = Impairment | { readonly type: 'cut' };

function drawLinkFault(random: Random, allowsHidden: boolean): LinkFault {
  const steady: LinkFault[] = [
    { type: 'cut' },
    { type: 'dial' },
    { type: 'size', maxBytes: 1_400, sparesClients: true },
    { type: 'stream', kind: pick(random, ['append', 'echo'] as const) },
    { type: 'bandwidth', bytesPerSecond: pick(random, [4_000, 16_000, 125_000]) },
    { type: 'delay', ms: between(random, 50, 1_500) },
  ];
  const hidden: Impairment[] = [
    // Two followers send nothing on these, so such a fault shows only after the leader is gone.
    { type: 'stream', kind: pick(random, ['control', 'forward'] as const) },
    { type: 'loss', perMille: pick(random, [100, 200, 400]) },
    { type: 'flapping', upMs: between(random, 300, 3_000), downMs: between(random, 300, 2_000) },
  ];
  return pick(random, allowsHidden ? [...steady, ...hidden] : steady);
}

/** The faults of one draw. */
export interface PartialFaults {
  /** One line for a report. */
  readonly description: string;
  readonly hasLinkFault: boolean;
  /** Ends the faults, and starts the nodes that are down. */
  end(): void;
}

/** Starts faults on the `faulty` members, and on their links. All other members and links stay intact. */
export function startPartialFaults(
  { world, random, isOver }: Stage,
  faulty: readonly SimMember[],
  allowsHidden: boolean,
): PartialFaults {
  const { members, network, scheduler, coverage } = world;
  let hasEnded = false;
  const later: Site['later'] = (ms, task) => {
    scheduler.after(ms, () => {
      if (!hasEnded && !isOver()) task();
    });
  };
  const repeat: Site['repeat'] = (ms, task) => {
    task();
    later(ms, () => {
      repeat(ms, task);
    });
  };
  const drawn: string[] = [];
  let hasLinkFault = false;
  const throttled = new Set<SimMember>();
  const nodeFaults = NODE_FAULTS.filter(({ isHidden }) => allowsHidden || isHidden !== true);
  for (const member of faulty) {
    for (const fault of nodeFaults.filter(() => chance(random, 100))) {
      coverage.count(`partial fault: ${fault.name}`);
      drawn.push(`${member.node} ${fault.name}`);
      fault.start(member, { world, random, repeat, later });
    }
    // One cause, such as a firewall or an interface's MTU, often affects all links of a node in one direction.
    for (const isOutgoing of [true, false]) {
      const [perMille, isCommon] = [pick(random, [0, 0, 500, 1_000]), chance(random, 500)];
      const common = drawLinkFault(random, allowsHidden);
      for (const other of members.filter((each) => each !== member && chance(random, perMille))) {
        const [from, to] = isOutgoing ? [member.node, other.node] : [other.node, member.node];
        const fault = isCommon ? common : drawLinkFault(random, allowsHidden);
        // Only a leader sends entries, so no evidence shows that a follower could not.
        const isIdleStream = fault.type === 'stream' && fault.kind === 'append' && from !== world.leader()?.node;
        if (isIdleStream && !allowsHidden) continue;
        coverage.count(`partial fault: link ${fault.type}`);
        drawn.push(`${from}>${to} ${JSON.stringify(fault)}`);
        hasLinkFault = true;
        if (fault.type === 'bandwidth') throttled.add(member);
        if (fault.type === 'cut') network.partition(from, to);
        else network.wire.impairments.setLink(from, to, fault);
      }
    }
    // Open connections hide a fault of dialling.
    if (chance(random, 300)) network.sever(member.node);
    else if (chance(random, 100)) {
      drawn.push(`${member.node} connections forgotten`);
      hasLinkFault = true;
      network.forgetConnections(member.node);
    }
  }
  return {
    description: drawn.join('; '),
    hasLinkFault,
    end() {
      hasEnded = true;
      network.heal();
      // The queued packets already have their times of arrival, and would keep the link slow for minutes.
      for (const { node } of throttled) network.sever(node);
      for (const member of faulty) {
        member.freeBytes = Infinity;
        member.disk.delaySyncs(0);
        member.disk.resume();
        member.resume();
        if (!member.up && !member.gone) member.start();
      }
    },
  };
}
