import type { BootId, NodeId } from '../../../src/base/ids.js';
import type { Message } from '../../../src/raft/types.js';
import type { PeerPort } from '../../../src/replica/ports.js';
import type { FormRequest, FormResponse } from '../../../src/replica/types.js';
import type { IncomingKind } from '../../../src/transport/incoming.js';
import type { Endpoint, BootstrapEndpoint, SimRuntime } from '../ports.js';
import { ask } from './bootstrap.js';
import { type PeerCodec, createPeerCodec } from './codec.js';
import type { Dialled, DialOwner, ConnectResult, Network } from './dialling.js';
import { MessageFaults } from './message-faults.js';
import type { NetworkParameters } from './parameters.js';
import type { Part } from './part.js';
import { SimPeers } from './peers.js';
import { SimProcess } from './process.js';
import { Stream } from './stream.js';
import { Pipe, Wire } from './wire.js';

/** A process at a member's peer address. */
interface HostedProcess {
  readonly boot: BootId;
  /** The handler of bootstrap requests, once the process listens. */
  listener: BootstrapEndpoint | undefined;
  /** Undefined until the process has joined an incarnation. */
  peers: SimPeers | undefined;
}

/** The machine at a member's peer address. */
interface Host {
  /** The oldest process accepts connections. Any other runs on a cloned directory; it dials but cannot be reached. */
  readonly processes: HostedProcess[];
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
 * The network between the members of a simulated cluster. Each process gets the same events as from the production
 * transport (`src/transport`). It opens three streams (control, append and forward) to every other node in its
 * configuration. The parameters and the injected faults decide how those streams misbehave.
 */
export class SimNetwork implements Network {
  readonly wire: Wire;
  readonly codec: PeerCodec;
  readonly #messageFaults: MessageFaults;
  readonly #hosts = new Map<NodeId, Host>();
  readonly #streams = new Set<Stream>();
  #askEpoch = 0;

  constructor(runtime: SimRuntime, parameters: NetworkParameters) {
    this.wire = new Wire(runtime, parameters);
    this.codec = createPeerCodec(parameters.codecs);
    this.#messageFaults = new MessageFaults(this.wire);
  }

  /** Opens a process's peer listener, before {@link attach}. It serves bootstrap requests until {@link detach}. */
  listen(node: NodeId, boot: BootId, listener: BootstrapEndpoint): void {
    this.#hostedProcess(node, boot).listener = listener;
  }

  /** Connects a process to the other members of its incarnation. No event is dispatched before this returns. */
  attach(endpoint: Endpoint): PeerPort {
    const process = new SimProcess(this.wire.runtime, endpoint);
    const hosted = this.#hostedProcess(process.node, endpoint.boot);
    hosted.peers = new SimPeers(this, process);
    return hosted.peers;
  }

  /** Removes a process that has ended. Does nothing if it neither listened nor was attached. */
  detach(node: NodeId, boot: BootId, how: ProcessEnding): void {
    const host = this.#host(node);
    const at = host.processes.findIndex((each) => each.boot === boot);
    if (at < 0) return;
    const process = host.processes.splice(at, 1)[0]?.peers?.process;
    if (how === 'power' && host.processes.length === 0) host.poweredOff = true;
    if (process === undefined) return;
    process.die();
    for (const stream of [...this.#streams]) {
      const side = stream.sideOf(process);
      if (side === undefined) continue;
      if (how === 'power') this.#startKeepAliveTimers(stream, () => true);
      else stream.close(side, how === 'stopped' ? 'flushed' : 'reset', 'the process ended');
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

  /** Sends a bootstrap request. `done` gets undefined if no response arrives. Returns a function that cancels it. */
  ask(
    from: NodeId,
    to: NodeId,
    request: FormRequest,
    timeoutMs: number,
    done: (response: FormResponse | undefined) => void,
  ): () => void {
    const target = this.#host(to);
    const epoch = this.#askEpoch;
    const listener = (): BootstrapEndpoint | undefined =>
      epoch === this.#askEpoch ? target.processes[0]?.listener : undefined;
    return ask(this, { from, to, request, timeoutMs, done, listener });
  }

  /** Resets the bootstrap requests in flight. */
  resetAsks(): void {
    this.#askEpoch++;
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
    for (const stream of this.#streams) if (stream.touches(node)) stream.reset('reset by the network');
  }

  /** Breaks all connections of a machine. Both ends notice at once, and all data in flight is lost. */
  sever(node: NodeId): void {
    this.#count('connections severed');
    this.wire.runtime.trace(`sever ${node}`);
    for (const stream of [...this.#streams]) if (stream.touches(node)) stream.sever('severed by the network');
  }

  /** Delivers an earlier message now, despite any partition, as if its stream had stalled. */
  deliverLate(message: Message): void {
    const { to } = message;
    this.#host(to.node).processes[0]?.peers?.process.emit({ type: 'message', message });
  }

  /** Ends all partitions and stalls, and lets every machine accept connections again. */
  heal(): void {
    this.wire.runtime.trace('heal');
    for (const host of this.#hosts.values()) host.refusing = false;
    this.wire.healAll();
  }

  /** No message that was sent so far will be replayed. */
  forgetMessages(): void {
    this.#messageFaults.forget();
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

  dial(process: SimProcess, to: NodeId, kind: IncomingKind, owner: DialOwner): Dialled {
    const lost = (reason: string): void => {
      owner.lost(reason);
    };
    const stream = new Stream(this.wire, kind, { process, lost }, to, (over) => this.#streams.delete(over));
    this.#streams.add(stream);
    const hello = this.codec.hello(process.hello);
    let acceptor: SimPeers | undefined;
    stream.connect(() => {
      const host = this.#host(to);
      if (host.poweredOff) return;
      acceptor = host.processes[0]?.peers;
      if (isRefusing(host) || acceptor === undefined) {
        // A real hello follows the connect, so a process that has died since sends none.
        if (!isRefusing(host) && process.alive) host.processes[0]?.listener?.dialled?.(hello());
        stream.refuse(isRefusing(host) ? 'connection refused' : 'not bootstrapped yet');
        return;
      }
      const { incoming, process: target } = acceptor;
      stream.accept({ process: target, lost: () => undefined });
      target.run(() => {
        incoming.onHello(stream, hello, owner);
      });
    });
    const take = (part: Part): void => {
      acceptor?.incoming.onPart(stream, part);
    };
    return {
      stream,
      send: (part) => {
        this.#messageFaults.send(stream, process.hello.incarnation, part, take);
      },
    };
  }

  tryConnect(from: NodeId, to: NodeId, done: (result: ConnectResult) => void): void {
    const there = new Pipe(this.wire, from, to, 'dial');
    const back = new Pipe(this.wire, to, from, 'dial');
    there.send(() => {
      const host = this.#host(to);
      if (host.poweredOff) return;
      const result = isRefusing(host) ? 'refused' : 'accepted';
      back.send(() => {
        done(result);
      });
    }, 'connect');
  }

  raise(error: Error): void {
    this.wire.runtime.scheduler.after(0, () => {
      throw error;
    });
  }

  #host(node: NodeId): Host {
    let host = this.#hosts.get(node);
    if (host === undefined) {
      host = { processes: [], poweredOff: false, refusing: false };
      this.#hosts.set(node, host);
    }
    return host;
  }

  /** Returns the process with this boot id. An unknown id adds a process and powers the machine on. */
  #hostedProcess(node: NodeId, boot: BootId): HostedProcess {
    const host = this.#host(node);
    let hosted = host.processes.find((each) => each.boot === boot);
    if (hosted !== undefined) return hosted;
    hosted = { boot, listener: undefined, peers: undefined };
    if (host.processes.length > 0) this.#count('two processes of one member');
    host.processes.push(hosted);
    if (host.poweredOff) this.#powerOn(node, host);
    return hosted;
  }

  #processOf(node: NodeId, boot: BootId): SimProcess | undefined {
    return this.#host(node).processes.find((each) => each.boot === boot)?.peers?.process;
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
      if (side !== undefined) stream.notifyClosed(side, 'reset', 'the machine was restarted');
    }
  }

  #count(name: string): void {
    this.wire.runtime.coverage.count(name);
  }
}

/** A connection is refused if no process listens, or if that fault is injected. */
function isRefusing(host: Host): boolean {
  return host.refusing || host.processes.length === 0;
}
