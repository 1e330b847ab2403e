/** The interfaces between a simulated client and the rest of the simulator. */
import type { Domain } from '../../../../src/base/ids.js';
import type { Claim } from '../checkers/holds.js';
import type { Machine } from '../machine.js';
import type { Impairments } from '../network/impairments.js';
import type { Report } from '../observation.js';
import type { ClientParameters } from '../parameters.js';
import type { Server, SimRuntime } from '../ports.js';
import type { Streams } from '../random.js';
import type { Write } from '../resource.js';
import type { Attempts } from './attempts.js';
import type { ClientLinks } from './network.js';
import type { ClientProcess } from './process.js';

/** The dependencies of a simulated client. */
export interface ClientPorts {
  /** The name of the machine. */
  readonly name: string;
  readonly runtime: SimRuntime;
  /** The machine's other random streams. `runtime.random` draws its workload. */
  readonly streams: Streams;
  readonly machine: Machine;
  readonly links: ClientLinks;
  readonly impairments: Impairments;
  readonly parameters: ClientParameters;
  readonly codecs: boolean;
  readonly domains: readonly Domain[];
  /** Returns the intended number of slots of a domain, or 1 if the domain is not a semaphore. */
  readonly slotsOf: (domain: Domain) => number;
  readonly servers: () => readonly Server[];
  readonly attempts: Attempts;
  readonly report: Report;
  /** Delivers a write to the fenced resource. */
  readonly deliverWrite: (write: Write) => void;
  /** Asks every client which leases it claims to hold now, and checks the claims. */
  readonly pollClaims: () => void;
  /** Suspends the machine for `ms` of true time, and sets its wall clock back by `wallBackMs` while it is suspended. */
  readonly sleep: (ms: number, wallBackMs: number) => void;
}

/** The dependencies of one process's channels and watches. */
export interface ChannelPorts extends ClientPorts {
  readonly process: ClientProcess;
  readonly processName: string;
}

/** One client machine. */
export interface SimClient {
  start(): void;
  /** Stops the client from starting new work. */
  stop(): void;
  /** True when the client has no pending work. Valid only after {@link stop}. */
  readonly idle: boolean;
  /** The number of timers and streams that closed clients have left open. */
  readonly leaked: number;
  /** Returns the leases that the client claims to hold now, by its own clocks. A halted client claims none. */
  claims(): readonly Claim[];
  halt(why: 'stopped' | 'asleep'): void;
  resume(why: 'stopped' | 'asleep'): void;
}
