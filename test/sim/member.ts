import type { BootId, DirectoryId, Incarnation, NodeId } from '../../src/base/ids.js';
import { nextUint32 } from '../../src/base/random.js';
import { createForming } from '../../src/bootstrap/machine.js';
import { createExecutor } from '../../src/node/executor.js';
import type { Member, MemberAddress } from '../../src/raft/types.js';
import type { EntryCodec, Store } from '../../src/replica/ports.js';
import { createReplica, type Replica } from '../../src/replica/replica.js';
import type { Event, Genesis, Time } from '../../src/replica/types.js';
import { type FormingPorts, SimForming } from './bootstrap-driver.js';
import { Listener } from './listener.js';
import type { Machine } from './machine.js';
import type { Ending as NetworkEnding, SimNetwork } from './network/network.js';
import type { Observer, Process } from './observation.js';
import type { Parameters } from './parameters.js';
import type { CrashHow, Disk, Server, Surroundings } from './ports.js';
import { CLUSTER, type Ending, type Life } from './process.js';
import { between, chance, hexId } from './random.js';

/** The parts of the simulated world that a member uses. */
export interface MemberPorts extends Surroundings {
  readonly parameters: Parameters;
  readonly network: SimNetwork;
  readonly codec: EntryCodec;
  readonly observer: Observer;
  readonly addresses: readonly MemberAddress[];
  /** Called when a process starts. Returns the number of that process within the run. */
  readonly nextRun: (starting: SimMember) => number;
  /** Called when a member is about to store the Genesis record of an incarnation. */
  readonly decided: (incarnation: Incarnation) => void;
  /** Called when a process exits by itself. */
  readonly ended: (member: SimMember, ending: Ending) => void;
}

const DISK_LOOK_MS = 1_000;
const PLENTY_BYTES = 1_000_000;

/**
 * One member's machine: its disk, its clocks and the successive processes that run on it. Each process does what
 * `src/node/node.ts` does, over simulated ports. It inspects its data directory and bootstraps or opens it. Then it
 * drives the production replica with the production executor.
 */
export class SimMember implements Server {
  readonly node: NodeId;
  readonly machine: Machine;
  readonly disk: Disk;
  /** The disk was wiped, so the machine must not rejoin as the same member. */
  wiped = false;
  /** A byte on the disk was corrupted, so the process is allowed to fail at startup. */
  flipped = false;
  /** The process starts with `--form`. Without that flag, a node with an empty disk waits to be added. */
  forms: boolean;
  /** The machine is gone for good and is not restarted. */
  gone = false;
  /** The free disk space that the process sees. */
  freeBytes = PLENTY_BYTES;
  readonly #ports: MemberPorts;
  #life: Life | undefined;
  #directory: DirectoryId | undefined;

  constructor(node: NodeId, forms: boolean, machine: Machine, disk: Disk, ports: MemberPorts) {
    this.node = node;
    this.forms = forms;
    this.machine = machine;
    this.disk = disk;
    this.#ports = ports;
  }

  /** Whether a process exists, in any state. */
  get up(): boolean {
    return this.#life !== undefined;
  }

  /** Whether a process is up with a directory that holds no member yet, and has not told any peer otherwise. */
  get isNew(): boolean {
    return this.#life?.forming !== undefined && this.#life.store === undefined;
  }

  get paused(): boolean {
    return this.#life?.paused ?? false;
  }

  get listening(): boolean {
    return this.#life?.running !== undefined;
  }

  /** The number of open watch streams. */
  get watched(): number {
    return this.#life?.running?.listener.watched ?? 0;
  }

  /** The running replica, if any. */
  get replica(): Replica | undefined {
    return this.#life?.running?.replica;
  }

  /** The process of the running replica, if any. */
  get process(): Process | undefined {
    return this.#life?.running?.process;
  }

  /** The member identity of this machine, once its directory has an id. */
  get member(): Member | undefined {
    return this.#directory === undefined ? undefined : { node: this.node, directory: this.#directory };
  }

  /** The boot id of the current process. */
  get boot(): BootId | undefined {
    return this.#life?.boot;
  }

  /** Creates a second machine with the same configuration. Only `stepped` observes it, and it is never restarted. */
  twin(disk: Disk, stepped: Observer['stepped']): SimMember {
    const ended = (): void => undefined;
    const unseen = { observer: { started: ended, stepped, ended }, nextRun: () => 0, ended };
    return new SimMember(this.node, false, this.machine, disk, { ...this.#ports, ...unseen });
  }

  /** Starts a process from the contents of the disk, unless one is already up. */
  start(): void {
    if (this.#life !== undefined) return;
    const life: Life = {
      boot: hexId(this.#ports.random) as BootId,
      run: this.#ports.nextRun(this),
      paused: false,
      held: [],
      forming: undefined,
      running: undefined,
      store: undefined,
    };
    this.#life = life;
    this.#ports.trace(`restart ${this.node}`);
    this.#open(life).catch((error: unknown) => {
      this.#failedToOpen(life, error);
    });
  }

  /** Ends the process immediately. */
  kill(how: CrashHow): void {
    const life = this.#life;
    if (life === undefined) return;
    this.#ports.trace(`crash ${this.node}${how.lose === 'unsynced' ? ' lose' : ''} ${how.underWay}`);
    if (life.running === undefined) {
      this.#ports.coverage.count(this.isNew ? 'forming broken off' : 'crash while starting');
    }
    this.#bury(life, how.lose === 'unsynced' ? 'power' : 'closed');
    this.disk.crash(how);
  }

  /** Stops the process like SIGTERM: it transfers leadership, responds to its open calls and closes its store. */
  stop(): void {
    const life = this.#life;
    if (life?.running === undefined) return;
    this.#ports.trace(`stop ${this.node}`);
    this.dispatch({ type: 'stop' });
  }

  /** Pauses the process like SIGSTOP. Incoming events are buffered. */
  pause(): void {
    if (this.#life === undefined || this.#life.paused) return;
    this.#ports.trace(`pause ${this.node}`);
    this.#life.paused = true;
    this.#ports.network.pause(this.node, this.#life.boot);
  }

  /** Resumes the process. Buffered events keep their order. Overdue timers fire either before or after all of them. */
  resume(): void {
    const life = this.#life;
    if (life?.paused !== true) return;
    this.#ports.trace(`resume ${this.node}`);
    life.paused = false;
    const held = life.held.splice(0);
    const timersFirst = chance(this.#ports.random, 500);
    const go = (timers: boolean): void => {
      for (const { task, timer } of held) if (timer === timers) this.#whenAwake(life, task, timer);
      if (!timers) this.#ports.network.resume(this.node, life.boot);
    };
    go(timersFirst);
    go(!timersFirst);
  }

  /** Queues an event for the running replica. */
  dispatch(event: Event): void {
    const life = this.#life;
    if (life?.running === undefined) return;
    const { executor } = life.running;
    this.#whenAwake(life, () => {
      executor.dispatch(event);
    });
  }

  readonly call: Server['call'] = (...call) => this.#listener().call(...call);

  readonly watch: Server['watch'] = (...watch) => this.#listener().watch(...watch);

  #listener(): Listener {
    const running = this.#life?.running;
    if (running === undefined) throw new Error(`${this.node} is not listening`);
    return running.listener;
  }

  async #open(life: Life): Promise<void> {
    const found = await this.disk.inspect();
    if (this.#life !== life) return;
    if (found.type === 'member') life.store = await this.disk.open();
    const directory = found.type === 'member' ? found.directory : await this.disk.prepare();
    if (this.#life !== life) return;
    this.#directory = directory;
    const { parameters, random, network, addresses } = this.#ports;
    const forming = createForming({
      self: { node: this.node, directory },
      boot: life.boot,
      cluster: CLUSTER,
      members: addresses,
      form: this.forms,
      floor: undefined,
      holdMs: parameters.holdMs,
      limits: parameters.limits,
      incarnation: hexId(random) as Incarnation,
      genesis: life.store?.loaded.genesis,
    });
    life.forming = new SimForming(forming, this.#formingPorts(life));
    network.listen(this.node, life.boot, life.forming);
    life.forming.tick();
  }

  #failedToOpen(life: Life, error: unknown): void {
    if (this.#life !== life) return;
    const wrong = error instanceof Error ? error : new Error(String(error));
    const disk = 'code' in wrong && (wrong.code === 'EIO' || wrong.code === 'ENOSPC');
    this.#endBy(
      life,
      disk ? { type: 'disk', error: wrong } : { type: 'refused', where: 'directory', message: wrong.message },
    );
  }

  #formingPorts(life: Life): FormingPorts {
    const { network, trace, decided, parameters } = this.#ports;
    return {
      node: this.node,
      disk: this.disk,
      network,
      trace,
      replaced: parameters.clients.membersEveryMs > 0,
      time: () => this.#time(),
      trueMs: (ms) => this.machine.trueMs(ms),
      alive: () => this.#life === life,
      whenAwake: (task) => {
        this.#whenAwake(life, task);
      },
      later: (ms, task) => {
        this.#later(life, ms, task);
      },
      decided,
      opened: (store) => {
        life.store = store;
      },
      formed: (genesis) => {
        this.#run(life, genesis);
      },
      refused: (message) => {
        this.#endBy(life, { type: 'refused', where: 'forming', message });
      },
      failed: (error) => {
        this.#failedToOpen(life, error);
      },
    };
  }

  #run(life: Life, genesis: Genesis): void {
    const { store } = life;
    const { parameters, network, codec, observer, random, scheduler } = this.#ports;
    const { member } = this;
    if (store === undefined || member === undefined) throw new Error(`${this.node} runs before it has a directory`);
    const process: Process = { member, run: life.run, genesis };
    const options = {
      self: member,
      addresses: this.#ports.addresses,
      ...parameters.replica,
      limits: parameters.limits,
      seed: nextUint32(random),
    };
    const replica = createReplica(options, codec, store.loaded);
    const watched: Replica = {
      context: replica.context,
      step: (time, events) => {
        const effects = replica.step(time, events);
        observer.stepped({ process, at: scheduler.now, time, events, effects, context: replica.context });
        return effects;
      },
    };
    const dispatch = (event: Event): void => {
      if (this.#life === life) this.dispatch(event);
    };
    const listener = new Listener(dispatch);
    const peers = network.attach({
      member,
      boot: life.boot,
      genesis,
      dispatch,
      openSnapshot: () => store.openSnapshot(),
    });
    const executor = createExecutor(watched, {
      store,
      time: () => this.#time(),
      schedule: (turn) => {
        const run = (): void => {
          this.#whenAwake(life, turn);
        };
        if (parameters.turnMs === 0) scheduler.soon(run);
        else scheduler.after(between(random, 0, parameters.turnMs), run);
      },
      peers,
      clients: listener,
      watchers: listener.watchers,
      observer: {
        log: () => undefined,
        serving: () => undefined,
        configured: (members) => {
          life.forming?.configured(members);
        },
        stopped: () => {
          this.#close(life, store);
        },
        failed: (cause, error) => {
          this.#endBy(life, { type: cause, error });
        },
      },
    });
    life.running = { executor, replica: watched, process, listener };
    observer.started(process, store.loaded, replica.context);
    this.#tick(life);
    this.#lookAtDisk(life);
  }

  #tick(life: Life): void {
    this.#later(life, this.#ports.parameters.replica.tickMs, () => {
      life.running?.executor.dispatch({ type: 'tick' });
      this.#tick(life);
    });
  }

  #lookAtDisk(life: Life): void {
    life.running?.executor.dispatch({ type: 'diskFree', bytes: this.freeBytes });
    this.#later(life, DISK_LOOK_MS, () => {
      this.#lookAtDisk(life);
    });
  }

  #close(life: Life, store: Store): void {
    store.close().then(
      () => {
        this.#endBy(life, { type: 'stopped' });
      },
      (error: unknown) => {
        this.#endBy(life, { type: 'disk', error: error instanceof Error ? error : new Error(String(error)) });
      },
    );
  }

  /** Ends a process that exits by itself. */
  #endBy(life: Life, ending: Ending): void {
    if (this.#life !== life) return;
    this.#ports.trace(`${this.node} ends: ${ending.type}${ending.type === 'refused' ? `: ${ending.message}` : ''}`);
    this.#bury(life, ending.type === 'stopped' ? 'stopped' : 'closed');
    if (ending.type !== 'stopped') this.disk.crash({ lose: 'none', underWay: 'lost' });
    this.#ports.ended(this, ending);
  }

  #bury(life: Life, how: NetworkEnding): void {
    const { network, observer } = this.#ports;
    this.#life = undefined;
    network.detach(this.node, life.boot, how);
    if (life.running !== undefined) {
      life.running.executor.halt();
      observer.ended(life.running.process);
      life.running.listener.end();
    }
  }

  /** Runs `task` now, or when the paused process resumes. The task is dropped if the process has ended. */
  #whenAwake(life: Life, task: () => void, timer = false): void {
    if (this.#life !== life) return;
    if (life.paused) life.held.push({ task, timer });
    else task();
  }

  #later(life: Life, ms: number, task: () => void): void {
    this.#ports.scheduler.after(this.machine.trueMs(ms), () => {
      this.#whenAwake(life, task, true);
    });
  }

  #time(): Time {
    return { nowMs: this.machine.monotonicMs, unixMs: Math.floor(this.machine.wallMs) };
  }
}
