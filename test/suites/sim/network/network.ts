import type { BootId, NodeId } from '../../../../src/base/ids.js';
import type { Message } from '../../../../src/core/raft/types.js';
import type { Event, Hello } from '../../../../src/core/replica/types.js';
import type { IncomingKind } from '../../../../src/server/transport/channel.js';
import type { PeerService } from '../../../../src/server/transport/platform.js';
import type { SimRuntime } from '../ports.js';
import { MessageFaults } from './message-faults.js';
import type { NetworkParameters } from './parameters.js';
import { SimProcess } from './process.js';
import { type End, Stream } from './stream.js';
import { Pipe, Wire } from './wire.js';

/** The machine at a member's peer address. */
interface Host {
  /** The oldest process accepts connections. Any other runs on a cloned directory; it dials but cannot be reached. */
  readonly processes: SimProcess[];
  /** The machine has no power, so connects get no response. */
  poweredOff: boolean;
  /** Connections are refused even if a process is listening. */
  refusing: boolean;
}

/**
 * How a process ended. `stopped` flushes its streams first. `closed` means that the kernel resets its connections.
 * After `power`, the peers get no notice.
 */
export type ProcessEnding = 'stopped' | 'closed' | 'power';

/**
 * The machines of a simulated cluster and the connections between them. The parameters and the injected faults decide
 * how those connections misbehave.
 */
export class SimNetwork {
  readonly wire: Wire;
  readonly messageFaults: MessageFaults;
  readonly #hosts = new Map<NodeId, Host>();
  readonly #streams = new Set<Stream>();
  /** A unary call is reset if this number changes while its request is in flight. */
  callEpoch = 0;

  constructor(runtime: SimRuntime, parameters: NetworkParameters) {
    this.wire = new Wire(runtime, parameters);
    this.messageFaults = new MessageFaults(this.wire);
  }

  /** Adds a process, and powers its machine on. */
  attach(node: NodeId, boot: BootId, dispatch: (event: Event) => void): SimProcess {
    const host = this.#host(node);
    const process = new SimProcess(this.wire.runtime, node, boot, dispatch);
    if (host.processes.length > 0) this.#count('two processes of one member');
    host.processes.push(process);
    if (host.poweredOff) this.#powerOn(node, host);
    return process;
  }

  /** Records that a process has joined an incarnation. */
  joined({ incarnation, node, directory, boot }: Hello): void {
    const process = this.#processOf(node, boot);
    if (process !== undefined) process.identity = `${incarnation} ${node} ${directory}`;
  }

  /** Returns the process that owns a machine's peer port. */
  listenerAt(node: NodeId): SimProcess | undefined {
    return this.#host(node).processes[0];
  }

  /** Removes a process that has ended. Does nothing if it was not attached. */
  detach(node: NodeId, boot: BootId, how: ProcessEnding): void {
    const host = this.#host(node);
    const at = host.processes.findIndex((each) => each.boot === boot);
    if (at < 0) return;
    const process = host.processes.splice(at, 1)[0];
    if (how === 'power' && host.processes.length === 0) host.poweredOff = true;
    if (process === undefined) return;
    process.die();
    for (const stream of [...this.#streams]) {
      const side = stream.sideOf(process);
      if (side === undefined) continue;
      if (how === 'power') this.#startKeepAliveTimers(stream, () => true);
      else stream.close(side, how === 'stopped' ? 'flushed' : 'reset');
    }
  }

  /** Pauses a process, as SIGSTOP or a suspend does. The kernel still accepts connections, but nothing responds. */
  pause(node: NodeId, boot: BootId): void {
    const process = this.#processOf(node, boot);
    if (process === undefined) return;
    const lasts = process.pause();
    for (const stream of this.#streams)
      if (stream.sideOf(process) !== undefined) this.#startKeepAliveTimers(stream, lasts);
  }

  /** Resumes a paused process, which then handles its deferred events. */
  resume(node: NodeId, boot: BootId): void {
    this.#processOf(node, boot)?.resume();
  }

  /** Resets the bootstrap requests in flight. */
  resetAsks(): void {
    this.callEpoch++;
  }

  /** Blocks the link from `from` to `to`. Streams between the two stay open until each end's keepalive times out. */
  partition(from: NodeId, to: NodeId): void {
    const lasts = this.wire.partition(from, to);
    if (lasts === undefined) return;
    this.wire.runtime.trace(`cut ${from}>${to}`);
    for (const stream of this.#streams) if (stream.joins(from, to)) this.#startKeepAliveTimers(stream, lasts);
  }

  /** Unblocks the link from `from` to `to`. */
  healLink(from: NodeId, to: NodeId): void {
    if (!this.wire.isPartitioned(from, to)) return;
    this.wire.runtime.trace(`mend ${from}>${to}`);
    this.wire.healLink(from, to);
  }

  /** Stalls the link for `ms`. Everything that is sent meanwhile arrives afterwards. */
  stall(from: NodeId, to: NodeId, ms: number): void {
    this.#count('clog');
    this.wire.runtime.trace(`clog ${from}>${to} ${ms.toFixed(0)}`);
    this.wire.stall(from, to, ms);
  }

  /** While `on`, the machine refuses connections although its process runs. Its existing streams are reset. */
  refuse(node: NodeId, on: boolean): void {
    const host = this.#host(node);
    if (host.refusing === on) return;
    host.refusing = on;
    this.wire.runtime.trace(`${on ? 'refuse' : 'accept'} ${node}`);
    if (!on) return;
    this.#count('refused but alive');
    for (const stream of this.#streams) if (stream.touches(node)) stream.reset();
  }

  /** Breaks all connections of a machine. Both ends notice at once, and all data in flight is lost. */
  sever(node: NodeId): void {
    this.#count('connections severed');
    this.wire.runtime.trace(`sever ${node}`);
    for (const stream of [...this.#streams]) if (stream.touches(node)) stream.sever();
  }

  /** Drops the packets of a machine's open connections, as a firewall does that has lost its state. New connections work. */
  forgetConnections(node: NodeId): void {
    this.#count('connections forgotten');
    this.wire.runtime.trace(`forget ${node}`);
    for (const stream of this.#streams) if (stream.touches(node)) stream.jam();
  }

  /** Delivers an earlier message now, despite any partition, as if its stream had stalled. */
  deliverLate(message: Message): void {
    const { to } = message;
    this.listenerAt(to.node)?.dispatch({ type: 'message', message });
  }

  /** Ends all partitions and stalls, and lets every machine accept connections again. */
  heal(): void {
    this.wire.runtime.trace('heal');
    for (const host of this.#hosts.values()) host.refusing = false;
    this.wire.healAll();
  }

  /** No message that was sent so far will be replayed. */
  forgetMessages(): void {
    this.messageFaults.forget();
  }

  /** Ends the random faults. From now on Raft messages arrive once, in order and without latency spikes. */
  endRandomFaults(): void {
    this.wire.parameters = {
      ...this.wire.parameters,
      spikeChance: 0,
      loss: 0,
      duplicate: 0,
      replay: 0,
      chunkTwice: 0,
      reorder: false,
    };
  }

  /** Creates a connection that has not been dialled yet. */
  createStream(kind: IncomingKind, dialer: End, to: NodeId): Stream {
    const stream = new Stream(this.wire, kind, dialer, to, (over) => this.#streams.delete(over));
    this.#streams.add(stream);
    stream.whenJammed(() => {
      this.#startKeepAliveTimers(stream, () => true);
    });
    return stream;
  }

  /** Dials `stream`. Calls `accepted` if the connect reaches a listener, even one whose process is paused. */
  connect(stream: Stream, to: NodeId, accepted: (process: SimProcess, service: PeerService) => void): void {
    stream.connect(() => {
      const host = this.#host(to);
      if (host.poweredOff) return;
      const [process] = host.processes;
      if (host.refusing || process?.service === undefined) stream.refuse();
      else accepted(process, process.service);
    });
  }

  /** Connects and disconnects again. `done` is never called if the machine is unreachable. */
  tryConnect(from: NodeId, to: NodeId, done: (result: 'refused' | 'accepted') => void): void {
    const there = new Pipe(this.wire, from, to, 'dial');
    const back = new Pipe(this.wire, to, from, 'dial');
    there.send(() => {
      const host = this.#host(to);
      if (host.poweredOff) return;
      const result = host.refusing || host.processes[0]?.service === undefined ? 'refused' : 'accepted';
      back.send(() => {
        done(result);
      });
    }, 'connect');
  }

  /** Fails the run with an error that was caught in a promise. */
  readonly raise = (error: unknown): void => {
    this.wire.runtime.scheduler.after(0, () => {
      throw error;
    });
  };

  #host(node: NodeId): Host {
    let host = this.#hosts.get(node);
    if (host === undefined) {
      host = { processes: [], poweredOff: false, refusing: false };
      this.#hosts.set(node, host);
    }
    return host;
  }

  #processOf(node: NodeId, boot: BootId): SimProcess | undefined {
    return this.#host(node).processes.find((each) => each.boot === boot);
  }

  /** Closes each end of `stream` after its keepalive timeout, if `lasts` reports that the outage still continues. */
  #startKeepAliveTimers(stream: Stream, lasts: () => boolean): void {
    for (const side of ['dialer', 'acceptor'] as const) {
      this.wire.runtime.scheduler.after(this.wire.keepAliveTimeout(stream.randomOf(side, 'keepalive')), () => {
        if (lasts()) stream.timeOut(side);
      });
    }
  }

  /** Powers the machine on. Peers that still have a stream to its previous process get a reset. */
  #powerOn(node: NodeId, host: Host): void {
    host.poweredOff = false;
    for (const stream of [...this.#streams]) {
      const side = stream.deadSide(node);
      if (side !== undefined) stream.notifyClosed(side, 'reset');
    }
  }

  #count(name: string): void {
    this.wire.runtime.coverage.count(name);
  }
}
