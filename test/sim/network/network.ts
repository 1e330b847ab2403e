import type { BootId, NodeId } from '../../../src/base/ids.js';
import type { Message } from '../../../src/raft/types.js';
import type { PeerPort } from '../../../src/replica/ports.js';
import type { FormRequest, FormResponse } from '../../../src/replica/types.js';
import type { IncomingKind } from '../../../src/transport/incoming.js';
import type { Endpoint, FormingEndpoint, Surroundings } from '../ports.js';
import { ask } from './bootstrap.js';
import { type Carriage, createCarriage } from './carriage.js';
import type { Dialled, DialOwner, Knock, Network } from './dialling.js';
import { Noise } from './noise.js';
import type { NetworkParameters } from './parameters.js';
import type { Part } from './part.js';
import { SimPeers } from './peers.js';
import { SimProcess } from './process.js';
import { Stream } from './stream.js';
import { Pipe, Wire } from './wire.js';

/** A process at a member's peer address. */
interface Resident {
  readonly boot: BootId;
  /** The handler of bootstrap requests, once the process listens. */
  forming: FormingEndpoint | undefined;
  /** Undefined until the process has joined an incarnation. */
  peers: SimPeers | undefined;
}

/** The machine at a member's peer address. */
interface Host {
  /** The oldest process accepts connections. Any other runs on a cloned directory; it dials but cannot be reached. */
  readonly residents: Resident[];
  /** The machine has no power, so connects get no response. */
  dark: boolean;
  /** Connections are refused even if a process is listening. */
  refusing: boolean;
}

/**
 * How a process ended. `stopped` flushes its streams first. `closed` means that the kernel resets its connections.
 * After `power`, the peers get no notice.
 */
export type Ending = 'stopped' | 'closed' | 'power';

/**
 * The network between the members of a simulated cluster. Each process gets the same events as from the production
 * transport (`src/transport`). It opens three streams (control, append and forward) to every other node in its
 * configuration. The parameters and the injected faults decide how those streams misbehave.
 */
export class SimNetwork implements Network {
  readonly wire: Wire;
  readonly carriage: Carriage;
  readonly #noise: Noise;
  readonly #hosts = new Map<NodeId, Host>();
  readonly #streams = new Set<Stream>();

  constructor(surroundings: Surroundings, parameters: NetworkParameters) {
    this.wire = new Wire(surroundings, parameters);
    this.carriage = createCarriage(parameters.codecs);
    this.#noise = new Noise(this.wire);
  }

  /** Opens a process's peer listener, before {@link attach}. It serves bootstrap requests until {@link detach}. */
  listen(node: NodeId, boot: BootId, forming: FormingEndpoint): void {
    this.#resident(node, boot).forming = forming;
  }

  /** Connects a process to the other members of its incarnation. No event is dispatched before this returns. */
  attach(endpoint: Endpoint): PeerPort {
    const process = new SimProcess(this.wire.surroundings, endpoint);
    const resident = this.#resident(process.node, endpoint.boot);
    resident.peers = new SimPeers(this, process);
    return resident.peers;
  }

  /** Removes a process that has ended. Does nothing if it neither listened nor was attached. */
  detach(node: NodeId, boot: BootId, how: Ending): void {
    const host = this.#host(node);
    const at = host.residents.findIndex((each) => each.boot === boot);
    if (at < 0) return;
    const process = host.residents.splice(at, 1)[0]?.peers?.process;
    if (how === 'power' && host.residents.length === 0) host.dark = true;
    if (process === undefined) return;
    process.die();
    for (const stream of [...this.#streams]) {
      const side = stream.sideOf(process);
      if (side === undefined) continue;
      if (how === 'power') this.#giveUp(stream, () => true);
      else stream.close(side, how === 'stopped' ? 'flushed' : 'reset', 'the process ended');
    }
  }

  /** Pauses a process, as SIGSTOP or a suspend does. The kernel still accepts connections, but nothing responds. */
  pause(node: NodeId, boot: BootId): void {
    const process = this.#processOf(node, boot);
    if (process === undefined) return;
    const lasts = process.pause();
    for (const stream of this.#streams) if (stream.sideOf(process) !== undefined) this.#giveUp(stream, lasts);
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
    return ask(this, { from, to, request, timeoutMs, done, forming: () => target.residents[0]?.forming });
  }

  /** Blocks the link from `from` to `to`. Streams between the two stay open until each end's keepalive times out. */
  cut(from: NodeId, to: NodeId): void {
    const lasts = this.wire.cut(from, to);
    if (lasts === undefined) return;
    this.wire.surroundings.trace(`cut ${from}>${to}`);
    for (const stream of this.#streams) if (stream.joins(from, to)) this.#giveUp(stream, lasts);
  }

  /** Unblocks the link from `from` to `to`. */
  mend(from: NodeId, to: NodeId): void {
    if (!this.wire.isCut(from, to)) return;
    this.wire.surroundings.trace(`mend ${from}>${to}`);
    this.wire.mend(from, to);
  }

  /** Stalls the link for `ms`. Everything that is sent meanwhile arrives afterwards. */
  clog(from: NodeId, to: NodeId, ms: number): void {
    this.#count('clog');
    this.wire.surroundings.trace(`clog ${from}>${to} ${ms.toFixed(0)}`);
    this.wire.clog(from, to, ms);
  }

  /** While `on`, the machine refuses connections although its process runs. Its existing streams are reset. */
  refuse(node: NodeId, on: boolean): void {
    const host = this.#host(node);
    if (host.refusing === on) return;
    host.refusing = on;
    this.wire.surroundings.trace(`${on ? 'refuse' : 'accept'} ${node}`);
    if (!on) return;
    this.#count('refused but alive');
    for (const stream of this.#streams) if (stream.touches(node)) stream.breakOff('reset by the network');
  }

  /** Breaks all connections of a machine. Both ends notice at once, and all data in flight is lost. */
  sever(node: NodeId): void {
    this.#count('connections severed');
    this.wire.surroundings.trace(`sever ${node}`);
    for (const stream of [...this.#streams]) if (stream.touches(node)) stream.sever('severed by the network');
  }

  /** Delivers an earlier message now, despite any partition, as if its stream had stalled. */
  deliverLate(message: Message): void {
    const { to } = message;
    this.#host(to.node).residents[0]?.peers?.process.emit({ type: 'message', message });
  }

  /** Ends all partitions and stalls, and lets every machine accept connections again. */
  heal(): void {
    this.wire.surroundings.trace('heal');
    for (const host of this.#hosts.values()) host.refusing = false;
    this.wire.mendAll();
  }

  /** Ends the random faults. From now on Raft messages arrive once, in order and without latency spikes. */
  calm(): void {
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
    const hello = this.carriage.hello(process.hello);
    let acceptor: SimPeers | undefined;
    stream.connect(() => {
      const host = this.#host(to);
      if (host.dark) return;
      acceptor = host.residents[0]?.peers;
      if (isRefusing(host) || acceptor === undefined) {
        stream.refuse(isRefusing(host) ? 'connection refused' : 'not bootstrapped yet');
        return;
      }
      const { incoming, process: target } = acceptor;
      stream.accept({ process: target, lost: () => undefined });
      target.run(() => {
        incoming.greeted(stream, hello, owner);
      });
    });
    const take = (part: Part): void => {
      acceptor?.incoming.take(stream, part);
    };
    return {
      stream,
      send: (part) => {
        this.#noise.send(stream, process.hello.incarnation, part, take);
      },
    };
  }

  knock(from: NodeId, to: NodeId, answered: (answer: Knock) => void): void {
    const there = new Pipe(this.wire, from, to);
    const back = new Pipe(this.wire, to, from);
    there.send(() => {
      const host = this.#host(to);
      if (host.dark) return;
      const answer = isRefusing(host) ? 'refused' : 'accepted';
      back.send(() => {
        answered(answer);
      });
    }, 'connect');
  }

  raise(error: Error): void {
    this.wire.surroundings.scheduler.after(0, () => {
      throw error;
    });
  }

  #host(node: NodeId): Host {
    let host = this.#hosts.get(node);
    if (host === undefined) {
      host = { residents: [], dark: false, refusing: false };
      this.#hosts.set(node, host);
    }
    return host;
  }

  /** Returns the process with this boot id. An unknown id adds a process and powers the machine on. */
  #resident(node: NodeId, boot: BootId): Resident {
    const host = this.#host(node);
    let resident = host.residents.find((each) => each.boot === boot);
    if (resident !== undefined) return resident;
    resident = { boot, forming: undefined, peers: undefined };
    if (host.residents.length > 0) this.#count('two processes of one member');
    host.residents.push(resident);
    if (host.dark) this.#power(node, host);
    return resident;
  }

  #processOf(node: NodeId, boot: BootId): SimProcess | undefined {
    return this.#host(node).residents.find((each) => each.boot === boot)?.peers?.process;
  }

  /** Closes each end of `stream` after its keepalive timeout, if `lasts` reports that the outage still continues. */
  #giveUp(stream: Stream, lasts: () => boolean): void {
    for (const side of ['dialer', 'acceptor'] as const) {
      this.wire.surroundings.scheduler.after(this.wire.patience(), () => {
        if (lasts()) stream.giveUp(side);
      });
    }
  }

  /** Powers the machine on. Peers that still have a stream to its previous process get a reset. */
  #power(node: NodeId, host: Host): void {
    host.dark = false;
    for (const stream of [...this.#streams]) {
      const side = stream.deadSide(node);
      if (side !== undefined) stream.tell(side, 'reset', 'the machine was restarted');
    }
  }

  #count(name: string): void {
    this.wire.surroundings.coverage.count(name);
  }
}

/** A connection is refused if no process listens, or if that fault is injected. */
function isRefusing(host: Host): boolean {
  return host.refusing || host.residents.length === 0;
}
