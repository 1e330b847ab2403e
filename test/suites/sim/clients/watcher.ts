import type { Random } from '../../../../src/base/random.js';
import { type Client, createClient } from '../../../../src/client/client.js';
import { CompactedError, FencepostError } from '../../../../src/client/errors.js';
import type { OpenedWatch, OpenWatch } from '../../../../src/client/watch/channel.js';
import type { Claim } from '../checkers/holds.js';
import type { WatchChecker } from '../checkers/watches.js';
import { between, chance, pick, skewed, weighted } from '../random.js';
import { simChannels } from '../rpc/channel.js';
import { endpointOf } from './channel.js';
import type { ChannelPorts, ClientPorts, SimClient } from './client-ports.js';
import { ClientProcess } from './process.js';
import { createClientRuntime, type ClientRuntime } from './runtime.js';
import { simWatches } from './watching.js';

/** The probability, per mille, that the watcher leaves its `observe` loop after an observation and starts a new one. */
const BREAKS = 20;
/** The probability, per mille, that the process is killed after an observation. */
const KILLS = 5;
/** The range of delays before the next process starts, in milliseconds. */
const REBOOT_MS = [10, 1_000] as const;
/** The range of pauses of a slow reader, in milliseconds. */
const NAP_MS = [5, 2_000] as const;
/** The client reports an error after no node has served it for this many milliseconds. */
const GIVE_UP_MS = 5_000;

/** One process, from its start until it is killed or closed. */
interface ProcessInstance {
  readonly process: ClientProcess;
  readonly client: Client;
  readonly clientRuntime: ClientRuntime;
  /** The streams that the client has opened and not closed. */
  readonly streams: Set<OpenedWatch>;
}

/**
 * A client machine that observes a prefix through the production client. It occasionally reads slowly, restarts its
 * `observe` loop or is killed, and then resumes after the last revision that it saw. If that revision has been
 * compacted, it starts over.
 */
export class Watcher implements SimClient {
  readonly #ports: ClientPorts;
  readonly #watches: WatchChecker;
  readonly #random: Random;
  readonly #prefix: string;
  #instance: ProcessInstance | undefined;
  /** The reasons why the machine is halted. They outlast a process. */
  readonly #halts = new Set<'stopped' | 'asleep'>();
  /** The incarnation of the latest message. */
  #incarnation = '';
  /** The revision up to which the watcher has seen every change. */
  #known: number | undefined;
  /** The latest incarnation that began below the revisions of an earlier one, because the clocks were set back. */
  #begunBehind: string | undefined;
  #stopped = false;
  #ending = false;
  #idle = false;
  #leaked = 0;

  constructor(ports: ClientPorts, watches: WatchChecker) {
    this.#ports = ports;
    this.#watches = watches;
    this.#random = ports.runtime.random;
    this.#prefix = weighted(this.#random, [
      ['', 3],
      ['d1', 2],
      [pick(this.#random, ports.domains), 3],
      ['probe', 1],
    ]);
  }

  /** Whether the watcher has seen every change under its prefix, in the incarnation that it observes. */
  get caughtUp(): boolean {
    return this.#known !== undefined && this.#watches.isCaughtUp(this.#incarnation, this.#prefix, this.#known);
  }

  /** True once the client has closed and the `observe` loop has ended. Valid only after {@link end}. */
  get idle(): boolean {
    return this.#idle;
  }

  get leaked(): number {
    return this.#leaked;
  }

  start(): void {
    this.#boot();
  }

  /** Ends the random pauses, restarts and kills, so that the watcher can catch up before the run ends. */
  stop(): void {
    this.#stopped = true;
  }

  /** Closes the client once the watcher has caught up. Call it once, after {@link stop}. */
  end(): void {
    this.#ending = true;
    const instance = this.#instance;
    if (instance === undefined) this.#idle = true;
    else this.#reportErrors(instance.client.close());
  }

  /**
   * Reports an incarnation that began below earlier revisions. No node can resume from those revisions, so the
   * watcher starts over after its next error. In production, an operator would restart the watch.
   */
  incarnationBeganBehind(incarnation: string): void {
    this.#begunBehind = incarnation;
  }

  claims(): readonly Claim[] {
    return [];
  }

  halt(why: 'stopped' | 'asleep'): void {
    this.#halts.add(why);
    this.#instance?.process.halt(why);
  }

  resume(why: 'stopped' | 'asleep'): void {
    this.#halts.delete(why);
    this.#instance?.process.resume(why);
  }

  #boot(): void {
    if (this.#ending) return;
    if (this.#halts.size > 0) {
      this.#bootLater();
      return;
    }
    const { runtime, machine, name, servers } = this.#ports;
    const process = new ClientProcess(machine, runtime.scheduler, this.#ports.streams('timers'));
    const ports = { ...this.#ports, process, processName: name };
    const clientRuntime = createClientRuntime(process, this.#ports.streams('library'));
    const streams = new Set<OpenedWatch>();
    const options = {
      endpoints: servers().map(({ node }) => endpointOf(node)),
      holder: name,
      callTimeoutMs: GIVE_UP_MS,
    };
    const client = createClient(options, clientRuntime, {
      open: simChannels(ports),
      openWatch: this.#trackedWatches(ports, streams),
    });
    const instance = { process, client, clientRuntime, streams };
    this.#instance = instance;
    this.#reportErrors(this.#observeUntilClosed(instance));
  }

  #bootLater(): void {
    this.#ports.runtime.scheduler.after(between(this.#random, ...REBOOT_MS), () => {
      this.#boot();
    });
  }

  /** Returns a watch factory that tracks the open streams and records the incarnation of each message. */
  #trackedWatches(ports: ChannelPorts, streams: Set<OpenedWatch>): OpenWatch {
    const open = simWatches(ports, this.#ports.parameters.window);
    return (endpoint, call, listener) => {
      const stream = open(endpoint, call, {
        message: (message) => {
          // A stream carries one incarnation, and the client opens the next stream only after it has read this one.
          this.#incarnation = message.header.incarnation;
          listener.message(message);
        },
        end: (end) => {
          listener.end(end);
        },
      });
      const opened: OpenedWatch = {
        pause: () => {
          stream.pause();
        },
        resume: () => {
          stream.resume();
        },
        close: () => {
          streams.delete(opened);
          stream.close();
        },
      };
      streams.add(opened);
      return opened;
    };
  }

  /** Observes until the client is closed. The promise never settles if the process is killed. */
  async #observeUntilClosed(instance: ProcessInstance): Promise<void> {
    while (!this.#ending) {
      try {
        await this.#observe(instance);
      } catch (error) {
        if (!(error instanceof FencepostError)) throw error;
        this.#ports.runtime.coverage.count(`observer told ${error.code}`);
        if (error instanceof CompactedError) this.#startOver(error);
        else if (this.#begunBehind !== undefined && this.#begunBehind !== this.#incarnation) this.#known = undefined;
      }
      await this.#pause(instance, between(this.#random, 1, 50));
    }
    this.#leaked = instance.clientRuntime.openTimers() + instance.streams.size;
    this.#idle = true;
  }

  async #observe(instance: ProcessInstance): Promise<void> {
    const { name, parameters, runtime } = this.#ports;
    const from = this.#known === undefined ? {} : { from: BigInt(this.#known + 1) };
    for await (const observation of instance.client.observe(this.#prefix, from)) {
      this.#watches.observed(name, this.#incarnation, this.#prefix, this.#known, observation);
      this.#known = Number(observation.revision);
      if (this.#stopped) continue;
      if (chance(this.#random, parameters.readPauses)) {
        runtime.coverage.count('slow observer');
        await this.#pause(instance, skewed(this.#random, ...NAP_MS));
      }
      if (chance(this.#random, KILLS)) {
        this.#die(instance);
        // A killed process must run no more code.
        await new Promise(() => undefined);
      }
      if (chance(this.#random, BREAKS)) return;
    }
  }

  /** Kills the process. The next one resumes from the same revision. */
  #die({ process }: ProcessInstance): void {
    this.#ports.runtime.coverage.count('observer killed');
    process.end();
    this.#instance = undefined;
    this.#bootLater();
  }

  /** Starts over, either at the oldest retained revision or from the current state. */
  #startOver({ oldestRevision }: CompactedError): void {
    const oldest = Number(oldestRevision);
    this.#watches.compacted(this.#ports.name, this.#known, oldest);
    this.#known = chance(this.#random, 500) ? oldest - 1 : undefined;
  }

  #pause({ process }: ProcessInstance, ms: number): Promise<void> {
    return new Promise((resolve) => {
      process.after(ms, resolve);
    });
  }

  #reportErrors(work: Promise<void>): void {
    work.catch((error: unknown) => {
      this.#ports.report({ code: 'CLIENT', text: String(error) });
    });
  }
}
