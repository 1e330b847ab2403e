import { LATEST_CLUSTER_VERSION } from '../../../src/base/cluster-version.js';
import type { AccessRules } from '../../../src/base/generated/internal.js';
import type { BootId, DirectoryId, Incarnation, NodeId } from '../../../src/base/ids.js';
import { nextUint32 } from '../../../src/base/random.js';
import type { Revision } from '../../../src/base/revision.js';
import { createBootstrap } from '../../../src/core/bootstrap/machine.js';
import { type DirectorySteps, openDataDirectory } from '../../../src/server/node/data-directory.js';
import { DirectoryRetry } from '../../../src/server/node/directory-retry.js';
import { createExecutor } from '../../../src/server/node/executor.js';
import { isCommittedMember } from '../../../src/core/raft/replacement.js';
import type { Member, MemberAddress } from '../../../src/core/raft/types.js';
import type { EntryCodec, Store } from '../../../src/core/replica/ports.js';
import { createCalendar } from '../../../src/server/node/calendar.js';
import { createReplica, type Replica } from '../../../src/core/replica/replica.js';
import type { Event, Genesis, Time } from '../../../src/core/replica/types.js';
import type { RestoredState } from '../../../src/server/storage/format/restore.js';
import type { Replacement } from '../../../src/server/storage/replace.js';
import { retirementOfFailing } from '../../../src/server/storage/retired.js';
import { isClientCall } from '../../../src/server/transport/snapshot-throttle.js';
import type { Transport } from '../../../src/server/transport/transport.js';
import { EVERYONE, fileOf } from './checkers/access.js';
import { type BootstrapPorts, SimBootstrap } from './bootstrap-driver.js';
import { lifelineMeter } from './coverage.js';
import { isInjected } from './disk/device.js';
import { Listener } from './listener.js';
import type { Machine } from './machine.js';
import type { ProcessEnding as NetworkEnding, SimNetwork } from './network/network.js';
import type { Observer, Process, Report } from './observation.js';
import type { Parameters } from './parameters.js';
import { openPeerPort } from './peer-port.js';
import type { CrashOptions, Disk, Server, SimRuntime } from './ports.js';
import { CLUSTER, type ExitReason, type ProcessState } from './process.js';
import { type Cores, type Handshake, Processor } from './processor.js';
import { between, chance, hexId, type Streams } from './random.js';
import type { ServerPorts } from './rpc/server.js';

/** The parts of the simulated world that a member uses. */
export interface MemberPorts extends Omit<SimRuntime, 'random'> {
  readonly streams: Streams;
  readonly parameters: Parameters;
  readonly network: SimNetwork;
  readonly codec: EntryCodec;
  readonly observer: Observer;
  readonly addresses: readonly MemberAddress[];
  /** Called when a process starts. Returns the number of that process within the run. */
  readonly nextRun: (starting: SimMember) => number;
  /** Called when a member is about to store the Genesis record of an incarnation. */
  readonly decided: (incarnation: Incarnation) => void;
  readonly cores: Cores;
  readonly report: Report;
  /** Called when a process exits by itself. */
  readonly ended: (member: SimMember, ending: ExitReason) => void;
}

const FREE_SPACE_CHECK_MS = 1_000;
/** The first pause before a client's kernel repeats a SYN that a full backlog has dropped. It doubles. */
const SYN_RETRY_MS = 1_000;
const PLENTY_BYTES = 1_000_000;

/**
 * One member's machine: its disk, its clocks and the successive processes that run on it. Each process does what
 * `src/server/node/node.ts` does, over simulated ports. It inspects its data directory and bootstraps or opens it. Then it
 * drives the production replica with the production executor.
 */
export class SimMember implements Server {
  readonly node: NodeId;
  readonly machine: Machine;
  readonly disk: Disk;
  /** A clone continues these streams, so its boot ids differ from those of the original. */
  readonly streams: Streams;
  /** The disk was wiped, so the machine must not rejoin as the same member. */
  wiped = false;
  /** A byte on the disk was corrupted, so the process is allowed to fail at startup. */
  corrupted = false;
  /** The process starts with `--form`. Without that flag, a node with an empty disk waits to be added. */
  mayBootstrap: boolean;
  /** The contents of the node's access file. */
  accessFile: AccessRules | undefined;
  /** The `autoRepair` setting of the next process. */
  autoRepair: boolean;
  /** The `formDelayMs` setting of the next process. */
  formDelayMs = 0;
  /** The `members` setting of the next process. */
  addresses: readonly MemberAddress[];
  /** The `--floor` of the next process. */
  floor: Revision | undefined;
  /** The backup that the operator restores into an empty directory before a process starts on it. */
  backup: RestoredState | undefined;
  /** The machine is gone for good and is not restarted. */
  gone = false;
  /** The free disk space that the process sees. */
  freeBytes = PLENTY_BYTES;
  /** The cost of everything that clients have sent over connections to this machine, in milliseconds. */
  trafficMs = 0;
  /** The `client:port` of each connection to this machine so far. */
  readonly handshakes: string[] = [];
  /** The nodes of other incarnations about which a process has raised an alarm. */
  readonly rivals = new Set<NodeId>();
  #ports: MemberPorts;
  #state: ProcessState | undefined;
  #directory: DirectoryId | undefined;

  constructor(node: NodeId, mayBootstrap: boolean, machine: Machine, disk: Disk, ports: MemberPorts) {
    this.node = node;
    this.mayBootstrap = mayBootstrap;
    this.machine = machine;
    this.disk = disk;
    this.streams = ports.streams;
    this.addresses = ports.addresses;
    this.autoRepair = ports.parameters.replica.autoRepair ?? false;
    this.accessFile = ports.parameters.accessFiles === true ? fileOf(0) : undefined;
    this.#ports = ports;
  }

  /** Whether the process has work in progress. */
  get busy(): boolean {
    return this.#state?.processor.busy === true;
  }

  /** Whether a process exists, in any state. */
  get up(): boolean {
    return this.#state !== undefined;
  }

  /** Whether a process is up with a directory that holds no member yet, and has not told any peer otherwise. */
  get isNew(): boolean {
    return this.#state?.bootstrap !== undefined && this.#state.store === undefined;
  }

  get paused(): boolean {
    return this.#state?.paused ?? false;
  }

  get listening(): boolean {
    return this.#state?.running !== undefined;
  }

  /** The number of open watch streams. */
  get watched(): number {
    return this.#state?.running?.listener.watches.size ?? 0;
  }

  /** Whether the admission layer counts no call or operation as open. */
  get hasNoCalls(): boolean {
    const listener = this.#state?.running?.listener;
    return listener === undefined || (listener.calls.size === 0 && listener.server.idle);
  }

  /** The running replica, if any. */
  get replica(): Replica | undefined {
    return this.#state?.running?.replica;
  }

  /** The store of the running replica, if any. */
  get store(): Store | undefined {
    return this.#state?.running && this.#state.store;
  }

  /** The process of the running replica, if any. */
  get process(): Process | undefined {
    return this.#state?.running?.process;
  }

  /** The member identity of this machine, once its directory has an id. */
  get member(): Member | undefined {
    return this.#directory === undefined ? undefined : { node: this.node, directory: this.#directory };
  }

  /** The boot id of the current process. */
  get boot(): BootId | undefined {
    return this.#state?.boot;
  }

  /** Creates a second machine with the same configuration. Only `stepped` observes it, and it is never restarted. */
  createClone(disk: Disk, stepped: Observer['stepped']): SimMember {
    const ended = (): void => undefined;
    const unseen = { observer: { started: ended, stepped, ended }, nextRun: () => 0, ended };
    return new SimMember(this.node, false, this.machine, disk, { ...this.#ports, ...unseen });
  }

  /** Changes the settings of the next process. Call it only while none is up. */
  reconfigure(parameters: Parameters): void {
    this.#ports = { ...this.#ports, parameters };
  }

  /** Starts a process from the contents of the disk, unless one is already up. */
  start(): void {
    if (this.#state !== undefined) return;
    const state: ProcessState = {
      boot: hexId(this.streams('boot ids')) as BootId,
      run: this.#ports.nextRun(this),
      processor: new Processor((ms, run) => {
        this.#ports.scheduler.after(this.#ports.cores.spend(ms), () => {
          this.#whenAwake(state, run);
        });
      }),
      lastCallAt: -Infinity,
      paused: false,
      buffered: [],
      bootstrap: undefined,
      running: undefined,
      store: undefined,
    };
    this.#state = state;
    this.#ports.trace(`restart ${this.node}`);
    this.#open(state).catch((error: unknown) => {
      this.#failedToOpen(state, error);
    });
  }

  /** Ends the process immediately. */
  kill(how: CrashOptions): void {
    const state = this.#state;
    if (state === undefined) return;
    this.#ports.trace(`crash ${this.node}${how.lose === 'unsynced' ? ' lose' : ''} ${how.inFlight}`);
    if (state.running === undefined) {
      this.#ports.coverage.count(this.isNew ? 'forming broken off' : 'crash while starting');
    }
    this.#tearDown(state, how.lose === 'unsynced' ? 'power' : 'closed');
    this.disk.crash(how);
  }

  /** Stops the process like SIGTERM: it transfers leadership, responds to its open calls and closes its store. */
  stop(): void {
    const state = this.#state;
    if (state?.running === undefined) return;
    this.#ports.trace(`stop ${this.node}`);
    const shutDown = (): void => {
      this.dispatch({ type: 'stop' });
    };
    const { server } = state.running.listener;
    if (state.paused || !server.isCrowded) {
      shutDown();
      return;
    }
    this.#ports.coverage.count('clients dismissed');
    this.dispatch({ type: 'resign' });
    server.dismissClients(shutDown);
  }

  /** Pauses the process like SIGSTOP. Incoming events are buffered. */
  pause(): void {
    if (this.#state === undefined || this.#state.paused) return;
    this.#ports.trace(`pause ${this.node}`);
    this.#state.paused = true;
    this.#ports.network.pause(this.node, this.#state.boot);
  }

  /** Resumes the process. Buffered events keep their order. Overdue timers fire either before or after all of them. */
  resume(): void {
    const state = this.#state;
    if (state?.paused !== true) return;
    this.#ports.trace(`resume ${this.node}`);
    state.paused = false;
    const buffered = state.buffered.splice(0);
    const timersFirst = chance(this.streams('resumes'), 500);
    const go = (timers: boolean): void => {
      for (const { task, timer } of buffered) if (timer === timers) this.#whenAwake(state, task, timer);
      if (!timers) this.#ports.network.resume(this.node, state.boot);
    };
    go(timersFirst);
    go(!timersFirst);
  }

  /** Queues an event for the running replica. */
  dispatch(event: Event): void {
    const state = this.#state;
    if (state?.running === undefined) return;
    const { executor } = state.running;
    this.#whenAwake(state, () => {
      executor.dispatch(event);
    });
  }

  readonly accept: Server['accept'] = (peer, send) => {
    this.handshakes.push(peer);
    return this.#listener().server.accept(peer, send);
  };

  readonly call: Server['call'] = (...call) => this.#listener().call(...call);

  readonly watch: Server['watch'] = (...watch) => this.#listener().watch(...watch);

  #listener(): Listener {
    const running = this.#state?.running;
    if (running === undefined) throw new Error(`${this.node} is not listening`);
    return running.listener;
  }

  async #open(state: ProcessState): Promise<void> {
    if (this.backup !== undefined) await this.disk.restoreBackup(this.backup);
    if (this.#state !== state) return;
    const { directory, store, restored, replacement } = await openDataDirectory(this.#steps(), this.autoRepair);
    if (this.#state !== state) return;
    state.store = store;
    if (replacement?.hasOldFiles === true) this.#awaitsRepair(replacement);
    this.#directory = directory;
    const { parameters, network } = this.#ports;
    const bootstrap = createBootstrap({
      self: { node: this.node, directory },
      boot: state.boot,
      cluster: CLUSTER,
      members: this.addresses,
      form: this.mayBootstrap,
      floor: this.floor,
      freezeMs: parameters.freezeMs,
      formDelayMs: this.formDelayMs,
      limits: parameters.limits,
      incarnation: hexId(this.streams('incarnations')) as Incarnation,
      genesis: state.store?.loaded.genesis,
      restored,
      replacement,
      isCommitted: (member) =>
        state.running !== undefined && isCommittedMember(state.running.replica.context.raft, member),
    });
    const transport = openPeerPort(network, this, state, this.#dispatcher(state), parameters.replica.electionMaxMs);
    state.bootstrap = new SimBootstrap(bootstrap, this.#bootstrapPorts(state, transport, replacement));
    state.bootstrap.tick();
  }

  #steps(): DirectorySteps {
    const { disk } = this;
    return {
      inspectDirectory: () => disk.inspect(),
      listen: () => Promise.resolve(),
      openStore: () => disk.open(),
      prepareDirectory: () => disk.prepare(),
      replacementAfter: (error) => disk.replacementAfter(error, this.#time().unixMs),
      replacementOfEmpty: (id) => disk.replacementOfEmpty(id),
    };
  }

  #retryDirectory(state: ProcessState, replacement: Replacement): DirectoryRetry {
    return new DirectoryRetry(replacement, {
      ...this.#steps(),
      after: (ms, run) => this.#later(state, ms, run),
      returned: () => {
        this.#exit(state, { type: 'stopped' });
      },
    });
  }

  /** Only an injected fault may make a process give up its directory. */
  #awaitsRepair({ detail }: Replacement): void {
    if (this.corrupted) this.#ports.coverage.count('damaged directory awaits its repair');
    else this.#ports.report({ code: 'REPAIR', text: `${this.node} gives up an intact directory: ${detail}` });
  }

  #failedToOpen(state: ProcessState, error: unknown): void {
    if (this.#state !== state) return;
    const failure = error instanceof Error ? error : new Error(String(error));
    this.#exit(
      state,
      isInjected(failure)
        ? { type: 'disk', error: failure }
        : { type: 'refused', where: 'directory', message: failure.message },
    );
  }

  #bootstrapPorts(state: ProcessState, transport: Transport, replacement: Replacement | undefined): BootstrapPorts {
    const { trace, decided, parameters } = this.#ports;
    const retry = replacement && this.#retryDirectory(state, replacement);
    return {
      node: this.node,
      disk: this.disk,
      retry,
      transport,
      trace,
      replacesMembers: parameters.clients.membersEveryMs > 0 || parameters.replica.autoRepair === true,
      time: () => this.#time(),
      trueMs: (ms) => this.machine.trueMs(ms),
      alive: () => this.#state === state,
      whenAwake: (task) => {
        this.#whenAwake(state, task);
      },
      later: (ms, task) => {
        this.#later(state, ms, task);
      },
      beginReplacement: async () => {
        if (replacement !== undefined) await this.disk.beginReplacement(replacement, this.#time().unixMs);
        this.#ports.coverage.count(`${replacement?.cause ?? ''} directory replaced`);
        this.corrupted = false;
      },
      decided,
      opened: (store) => {
        state.store = store;
      },
      formed: (genesis) => {
        this.#run(state, transport, genesis);
      },
      refused: (message) => {
        this.#exit(state, { type: 'refused', where: 'forming', message });
      },
      superseded: (reason) => {
        state.running?.executor.halt();
        const exit = (): void => {
          this.#exit(state, { type: 'superseded' });
        };
        this.disk.retire({ reason }).then(exit, exit);
      },
      rival: ({ node }) => {
        this.rivals.add(node);
      },
      failed: (error) => {
        this.#failedToOpen(state, error);
      },
    };
  }

  #run(state: ProcessState, transport: Transport, genesis: Genesis): void {
    const { store } = state;
    const { parameters, network, codec, observer, scheduler } = this.#ports;
    const { member } = this;
    if (store === undefined || member === undefined) throw new Error(`${this.node} runs before it has a directory`);
    const process: Process = { member, run: state.run, genesis };
    const options = {
      maxClusterVersion: LATEST_CLUSTER_VERSION,
      self: member,
      addresses: this.addresses,
      ...parameters.replica,
      autoRepair: this.autoRepair,
      accessFile: this.accessFile,
      limits: parameters.limits,
      seed: nextUint32(this.streams('replica')),
    };
    const replica = createReplica(options, codec, createCalendar(), store.loaded, {
      ...lifelineMeter(this.#ports.coverage),
      applied: (...entry) => observer.entryApplied?.(process, ...entry),
    });
    const watched: Replica = {
      context: replica.context,
      step: (time, events) => {
        const effects = replica.step(time, events);
        if (events.some((event) => event.type === 'rewritten' && event.error === undefined)) this.corrupted = false;
        observer.stepped({ process, at: scheduler.now, time, events, effects, context: replica.context });
        return effects;
      },
    };
    const listener = new Listener(replica.context, {
      ...this.#serverPorts(state),
      node: this.node,
      cluster: CLUSTER,
      dispatch: this.#dispatcher(state),
    });
    const { cluster, incarnation } = genesis;
    const hello = {
      cluster,
      incarnation,
      ...member,
      boot: state.boot,
      format: LATEST_CLUSTER_VERSION,
      echoes: true,
      repairs: this.autoRepair,
    };
    network.joined(hello);
    transport.activate(hello);
    const executor = createExecutor(watched, {
      store,
      time: () => this.#time(),
      schedule: (turn) => {
        const run = (): void => {
          this.#work(state, 0, turn);
        };
        if (parameters.turnMs === 0) scheduler.soon(run);
        else scheduler.after(between(this.streams('turns'), 0, parameters.turnMs), run);
      },
      peers: transport,
      clients: listener.calls,
      watchers: listener.watches,
      observer: {
        log: () => undefined,
        serving: () => undefined,
        configured: (members) => {
          state.bootstrap?.configured(members);
        },
        access: () => undefined,
        retire: (need) => {
          executor.halt();
          this.corrupted = true;
          const exit = (): void => {
            this.#exit(state, { type: 'retired' });
          };
          this.disk.retire(retirementOfFailing(need)).then(exit, exit);
        },
        stopped: () => {
          listener.drain();
          transport.close().then(() => {
            if (this.#state === state) this.#close(state, store);
          }, network.raise);
        },
        failed: (cause, error) => {
          this.#exit(state, { type: cause, error });
        },
      },
    });
    state.running = { executor, replica: watched, process, listener };
    observer.started(process, store.loaded, replica.context);
    this.#tick(state);
    this.#checkFreeSpace(state);
  }

  /** Returns the function through which a process's two ports reach its replica. */
  #dispatcher(state: ProcessState): (event: Event) => void {
    return (event) => {
      if (this.#state !== state) return;
      if (event.type === 'forwarded') state.processor.run(this.#ports.parameters.costs.messageMs);
      if (isClientCall(event)) state.lastCallAt = this.machine.monotonicMs;
      const isOrdinary =
        this.accessFile !== undefined && event.type === 'call' && event.principal.credential === undefined;
      this.dispatch(isOrdinary ? { ...event, principal: EVERYONE } : event);
    };
  }

  #serverPorts(state: ProcessState): ServerPorts {
    const { parameters, coverage } = this.#ports;
    return {
      costs: parameters.costs,
      checksPerSecond: parameters.checksPerSecond,
      window: parameters.clients.window,
      clock: {
        nowMs: () => this.machine.monotonicMs,
        unixMs: () => this.#time().unixMs,
        after: (ms, fire) => this.#later(state, ms, fire),
      },
      work: (costMs, task) => {
        this.trafficMs += costMs;
        if (state.processor.busy) coverage.count('client work queued');
        this.#work(state, costMs, task);
      },
      accept: (handshake) => {
        this.#accept(state, handshake, SYN_RETRY_MS);
      },
      report: (error) => {
        this.#exit(state, { type: 'assertion', error: error instanceof Error ? error : new Error(String(error)) });
      },
    };
  }

  #tick(state: ProcessState): void {
    this.#later(state, this.#ports.parameters.replica.tickMs, () => {
      state.running?.executor.dispatch({ type: 'tick' });
      this.#tick(state);
    });
  }

  #checkFreeSpace(state: ProcessState): void {
    state.running?.executor.dispatch({ type: 'diskFree', bytes: this.freeBytes });
    this.#later(state, FREE_SPACE_CHECK_MS, () => {
      this.#checkFreeSpace(state);
    });
  }

  #close(state: ProcessState, store: Store): void {
    store.close().then(
      () => {
        this.#exit(state, { type: 'stopped' });
      },
      (error: unknown) => {
        this.#exit(state, { type: 'disk', error: error instanceof Error ? error : new Error(String(error)) });
      },
    );
  }

  /** Ends a process that exits by itself. */
  #exit(state: ProcessState, ending: ExitReason): void {
    if (this.#state !== state) return;
    this.#ports.trace(`${this.node} ends: ${ending.type}${ending.type === 'refused' ? `: ${ending.message}` : ''}`);
    this.#tearDown(state, ending.type === 'stopped' ? 'stopped' : 'closed');
    if (ending.type !== 'stopped') this.disk.crash({ lose: 'none', inFlight: 'lost' });
    this.#ports.ended(this, ending);
  }

  #tearDown(state: ProcessState, how: NetworkEnding): void {
    const { network, observer } = this.#ports;
    this.#state = undefined;
    network.detach(this.node, state.boot, how);
    if (state.running !== undefined) {
      state.running.executor.halt();
      observer.ended(state.running.process);
      state.running.listener.end();
    }
  }

  /** Runs `task` now, or when the paused process resumes. The task is dropped if the process has ended. */
  #whenAwake(state: ProcessState, task: () => void, timer = false): void {
    if (this.#state !== state) return;
    if (state.paused) state.buffered.push({ task, timer });
    else task();
  }

  /** Like `#whenAwake`, but `task` also waits for the processor, and occupies it for `costMs`. */
  #work(state: ProcessState, costMs: number, task: () => void, timer = false): void {
    this.#whenAwake(
      state,
      () => {
        state.processor.run(costMs, task);
      },
      timer,
    );
  }

  #accept(state: ProcessState, handshake: Handshake, retryMs: number): void {
    this.#whenAwake(state, () => {
      if (state.processor.accept(handshake)) {
        this.trafficMs += handshake.costMs;
        return;
      }
      this.#ports.scheduler.after(retryMs, () => {
        if (!handshake.isAbandoned()) this.#accept(state, handshake, 2 * retryMs);
      });
    });
  }

  /** Sets a timer of the process. The returned function cancels it. */
  #later(state: ProcessState, ms: number, task: () => void): () => void {
    let pending: typeof task | undefined = task;
    const cancel = this.#ports.scheduler.after(this.machine.trueMs(ms), () => {
      this.#work(state, 0, () => pending?.(), true);
    });
    return () => {
      pending = undefined;
      cancel();
    };
  }

  #time(): Time {
    return { nowMs: this.machine.monotonicMs, unixMs: Math.floor(this.machine.wallMs) };
  }
}
