/** What the supervisor and the operator do when a member's process exits by itself. */
import { RolledBack } from '../../../src/core/raft/rollback.js';
import { FaultyMemory } from '../../../src/server/storage/rewrite.js';
import { ByteDisk } from './disk/byte-disk.js';
import { isInjected } from './disk/device.js';
import type { OperatedWorld, Restore } from './faults/restore.js';
import type { SimMember } from './member.js';
import type { Violation } from './observation.js';
import type { ExitReason } from './process.js';
import { between } from './random.js';

/** The parts of the simulated world that an exit affects. */
interface SupervisedWorld extends OperatedWorld {
  readonly checksDisabled: boolean;
  readonly restore: Restore | undefined;
  readonly report: (violation: Violation) => void;
  asserted(error: Error): void;
  correctClocks(): void;
}

/** Minimum and maximum delay before the process is restarted. */
const RESTART_MS = [20, 600] as const;

/** Restarts the member or retires its machine. An exit that no injected fault explains fails the run. */
export function handleExit(world: SupervisedWorld, member: SimMember, ending: ExitReason): void {
  const restartMs = between(member.streams('restarts'), ...RESTART_MS);
  switch (ending.type) {
    case 'stopped':
      world.coverage.count('stopped in order');
      world.startLater(member, restartMs);
      return;
    case 'retired':
      world.coverage.count('failing disk retired');
      member.gone = true;
      return;
    case 'superseded':
      // Only the unobserved copies of `Copies.keepDark` belong to a replaced cluster.
      world.report({ code: 'SUCCESSOR', text: `${member.node} retires although its cluster is the latest` });
      return;
    case 'assertion':
      if (ending.error instanceof RolledBack && world.checksDisabled) {
        world.coverage.count('member left after a rollback');
        member.gone = true;
      } else if (ending.error instanceof FaultyMemory && hasFaultyMemory(member)) world.startLater(member, restartMs);
      else world.asserted(ending.error);
      return;
    case 'disk':
      if (isInjected(ending.error)) world.startLater(member, restartMs);
      else world.asserted(ending.error);
      return;
    case 'refused':
      if (ending.where === 'forming' && followAdvice(world, ending.message)) world.startLater(member, restartMs);
      else if (member.corrupted || (member.wiped && ending.where === 'forming')) {
        world.coverage.count(member.wiped ? 'wiped member refused' : 'damaged directory refused');
        member.gone = true;
      } else world.report({ code: 'REFUSED', text: `${member.node}: ${ending.message}` });
  }
}

function hasFaultyMemory({ disk }: SimMember): boolean {
  return disk instanceof ByteDisk && disk.faultyMemory !== undefined;
}

/** Does what the message of a failed bootstrap advises. Returns false if the operator has nothing to correct. */
function followAdvice(world: SupervisedWorld, message: string): boolean {
  if (!message.includes('wall clock')) return world.restore?.followAdvice(message) ?? false;
  world.coverage.count('forming refused for its clocks');
  world.correctClocks();
  return true;
}
