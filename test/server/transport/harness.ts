/** Transports on the loopback interface that record their events and log lines. */
import type { ConnectionPool } from '../../../src/server/connection-pool.js';
import type { BootId, DirectoryId, Incarnation, NodeId } from '../../../src/base/ids.js';
import type { Heartbeat, Member, MemberAddress, Message, Position } from '../../../src/core/raft/types.js';
import type { SnapshotReader } from '../../../src/core/replica/ports.js';
import type { Event, FormRequest, FormResponse, Hello } from '../../../src/core/replica/types.js';
import type { MemberReporter } from '../../../src/server/transport/monitor.js';
import type { PeerTls } from '../../../src/server/transport/peer-tls.js';
import { createTransport, type Transport } from '../../../src/server/transport/transport.js';
import { freePort } from '../../../src/testing/processes/ports.js';
import { poolOf } from '../../support/pools.js';
import { until } from '../../support/until.js';

export const INCARNATION = 'a'.repeat(32) as Incarnation;

/** Formats a number as a 32-digit hex id. */
export const hex = (n: number): string => n.toString(16).padStart(32, '0');

/** Creates the member `name`. `directory` distinguishes members with the same node id. */
export const member = (name: string, directory = 1): Member => ({
  node: name as NodeId,
  directory: hex(directory) as DirectoryId,
});

export const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

type Of<T extends Event['type']> = Extract<Event, { readonly type: T }>;

export interface Line {
  readonly level: string;
  readonly message: string;
  readonly fields: Readonly<Record<string, string | number>>;
}

export interface TestNodeOptions {
  readonly cluster?: string;
  readonly incarnation?: Incarnation;
  readonly directory?: number;
  readonly boot?: number;
  readonly pool?: ConnectionPool;
  readonly tls?: PeerTls | undefined;
  readonly onForm?: (request: FormRequest) => Promise<FormResponse>;
  readonly openSnapshot?: () => SnapshotReader;
  readonly reporter?: MemberReporter;
  readonly outranks?: (caller: Hello, admitted: Hello) => boolean;
  readonly last?: Position;
  readonly lastCallAt?: () => number;
  readonly onEvent?: (event: Event) => void;
}

/** The reporter of a transport without a replica. */
export const NO_REPORTS: MemberReporter = {
  status: () => {
    throw new Error('has no status');
  },
  hash: () => Promise.reject(new Error('has no state')),
  history: () => Promise.reject(new Error('no history')),
  historyBlock: () => Promise.reject(new Error('no history')),
  diverged: () => {
    throw new Error('has no state');
  },
};

let boots = 100;

/** One transport, with its events and log lines. */
export class TestNode {
  readonly self: Member;
  /** The address of the peer listener. */
  readonly bind: string;
  readonly hello: Hello;
  readonly transport: Transport;
  readonly #peers: readonly MemberAddress[];
  readonly events: Event[] = [];
  readonly lines: Line[] = [];

  constructor(name: string, bind: string, peers: readonly MemberAddress[], options: TestNodeOptions = {}) {
    this.self = member(name, options.directory);
    this.bind = bind;
    this.#peers = peers;
    boots += 1;
    this.hello = {
      cluster: options.cluster ?? 'test',
      incarnation: options.incarnation ?? INCARNATION,
      node: this.self.node,
      directory: this.self.directory,
      boot: hex(options.boot ?? boots) as BootId,
      format: 1,
      echoes: true,
    };
    this.transport = createTransport({
      node: this.self.node,
      bind,
      pool: options.pool ?? poolOf('peer'),
      tls: options.tls,
      listener: (event) => {
        this.events.push(event);
        options.onEvent?.(event);
      },
      onForm: options.onForm ?? (() => Promise.reject(new Error('does not form'))),
      openSnapshot:
        options.openSnapshot ??
        (() => {
          throw new Error('has no snapshot');
        }),
      reporter: options.reporter ?? NO_REPORTS,
      outranks: options.outranks ?? (() => false),
      lastPosition: () => options.last,
      echoTimeoutMs: 1_000,
      lastCallAt: options.lastCallAt ?? (() => -Infinity),
      log: (level, message, fields) => this.lines.push({ level, message, fields }),
    });
  }

  async start(): Promise<this> {
    await this.transport.listen();
    this.activate();
    return this;
  }

  /** Activates the transport as after bootstrap, and dials its peers. */
  activate(): void {
    this.transport.activate(this.hello);
    this.dial(this.#peers);
  }

  /** Sets the peers to which this node keeps streams open. */
  dial(peers: readonly MemberAddress[]): void {
    this.transport.perform({ type: 'peers', peers: peers.filter(({ node }) => node !== this.self.node) });
  }

  all<T extends Event['type']>(type: T): Of<T>[] {
    return this.events.filter((event): event is Of<T> => event.type === type);
  }

  get messages(): Message[] {
    return this.all('message').map(({ message }) => message);
  }

  heartbeat(to: Member, round: number): Heartbeat {
    return { type: 'heartbeat', from: this.self, to, term: 1, commit: 0, round };
  }

  send(message: Message): void {
    this.transport.perform({ type: 'send', message });
  }

  /** Sends heartbeats until one arrives. */
  async reach(other: TestNode): Promise<void> {
    let round = 0;
    await until(`${this.self.node} reaches ${other.self.node}`, () => {
      round += 1;
      this.send(this.heartbeat(other.self, 1_000_000 + round));
      return other.messages.some(({ type, from }) => type === 'heartbeat' && from.node === this.self.node);
    });
  }
}

/** Addresses for these names, on free ports. */
export async function addresses(...names: string[]): Promise<MemberAddress[]> {
  return Promise.all(
    names.map(async (name) => ({ node: name as NodeId, peerAddress: `127.0.0.1:${await freePort()}` })),
  );
}

/** `list` with the address of one member replaced. */
export const redirect = (list: readonly MemberAddress[], name: string, peerAddress: string): MemberAddress[] =>
  list.map((each) => (each.node === name ? { ...each, peerAddress } : each));

export const addressOf = (list: readonly MemberAddress[], name: string): string => {
  const found = list.find(({ node }) => node === name);
  if (found === undefined) throw new Error(`no address for ${name}`);
  return found.peerAddress;
};

/** Starts members that listen and dial each other. {@link closeAll} closes them. */
export async function cluster(
  names: readonly string[],
  options: Readonly<Record<string, TestNodeOptions>> = {},
): Promise<TestNode[]> {
  const list = await addresses(...names);
  const nodes = names.map((name) => track(new TestNode(name, addressOf(list, name), list, options[name])));
  for (const { transport } of nodes) await transport.listen();
  for (const node of nodes) node.activate();
  return nodes;
}

const tracked = new Set<{ close(): Promise<void> }>();

/** Closes the node's transport after the test. */
export function track(node: TestNode): TestNode {
  tracked.add(node.transport);
  return node;
}

/** Closes `each` after the test. */
export function closeLater<T extends { close(): Promise<void> }>(each: T): T {
  tracked.add(each);
  return each;
}

/** Closes everything that was tracked. Pass it to `afterEach`. */
export async function closeAll(): Promise<void> {
  const all = [...tracked];
  tracked.clear();
  await Promise.all(all.map((each) => each.close()));
}
