/** Runs a scenario file against a world and reports its failures. */
import { checkClaim } from './claims.js';
import { COMMANDS } from './commands.js';
import { RAFT_CLAIMS } from './expect.js';
import { type Carry, RaftWorld } from './raft-world.js';
import { REPLICA_CLAIMS } from './replica-claims.js';
import { REPLICA_COMMANDS } from './replica-commands.js';
import { ReplicaWorld } from './replica-world.js';
import { formatScript, headerProblems, parseScript, type Step } from './script.js';

/** The cluster that a scenario runs on: either Raft cores or whole replicas. */
export interface World {
  readonly trace: readonly string[];
  /** Runs one command and all events that follow from it. */
  run(words: readonly string[]): void;
  /** Returns undefined if the claim holds, and otherwise the failure message. */
  claim(words: readonly string[]): string | undefined;
  /** Returns the invariant violations so far. */
  failures(): readonly string[];
}

/** The result of running a file. */
export interface Report {
  /** Failed claims, violated invariants, and errors in the file itself. */
  readonly failures: readonly string[];
  /** The file with the traces of this run. */
  readonly rewritten: string;
}

function raftWorld(carry: Carry): World {
  const world = new RaftWorld(carry);
  return {
    get trace() {
      return world.trace;
    },
    run: ([name = '', ...words]) => {
      const command = COMMANDS[name];
      if (command === undefined) throw new Error(`unknown command "${name}"`);
      world.trace = [];
      world.sentBefore = world.network.sent.length;
      command(world, words);
      world.check();
      world.settle();
    },
    claim: (words) => checkClaim(RAFT_CLAIMS, world, words),
    failures: () => world.invariants.violations,
  };
}

function replicaWorld(carry: Carry): World {
  const world = new ReplicaWorld(carry);
  return {
    get trace() {
      return world.trace;
    },
    run: ([name = '', ...words]) => {
      const command = REPLICA_COMMANDS[name];
      if (command === undefined) throw new Error(`unknown command "${name}"`);
      world.trace = [];
      world.sentBefore = world.network.sent.length;
      command(world, words);
      world.settle();
      world.check();
    },
    claim: (words) => checkClaim(REPLICA_CLAIMS, world, words),
    failures: () => [...world.invariants.violations, ...world.clients.oracle.violations],
  };
}

/** The world for each folder of scenario files. */
export const WORLDS: Readonly<Record<string, (carry: Carry) => World>> = { raft: raftWorld, lease: replicaWorld };

/** These commands cause routine elections and heartbeats, whose traces would bury the subject of a scenario. */
const UNRECORDED = ['A*', 'tick', 'elect', 'run'];

function runStep(
  world: World,
  step: Step,
): { readonly failure: string | undefined; readonly trace: readonly string[] } {
  try {
    if (step.words[0] === 'expect') return { failure: world.claim(step.words.slice(1)), trace: [] };
    world.run(step.words);
    const failure = world.failures().length > 0 ? world.failures().join('; ') : undefined;
    return { failure, trace: [...world.trace] };
  } catch (error) {
    return { failure: `NOCRASH: ${error instanceof Error ? error.message : String(error)}`, trace: [...world.trace] };
  }
}

/** Runs `text`. Stops at the first command that violates an invariant, because later results would be meaningless. */
export function runScenario(text: string, world: World): Report {
  const failures = headerProblems(text);
  const steps = parseScript(text);
  if (!steps.some((step) => step.words[0] === 'expect')) failures.push('the scenario has no expect line');
  const traces = new Map<number, readonly string[]>();
  for (const step of steps) {
    const [command] = step.words;
    if (command === undefined) continue;
    const { failure, trace } = runStep(world, step);
    if (!UNRECORDED.includes(command)) traces.set(step.line, trace);
    if (failure === undefined) continue;
    failures.push(`line ${step.line} "${step.source}": ${failure}`);
    if (command !== 'expect') break;
  }
  return { failures, rewritten: formatScript(steps, traces) };
}
