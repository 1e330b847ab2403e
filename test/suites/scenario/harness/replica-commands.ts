/** The commands of a lease scenario. */
import type { Call, LeaseRef } from '../../../../src/base/api.js';
import type { Domain, RequestId } from '../../../../src/base/ids.js';
import { STATE_LIMITS } from '../../../../src/base/limits.js';
import type { Revision } from '../../../../src/base/revision.js';
import { leaseOf } from '../../../../src/core/lease/lookup.js';
import { step } from '../../../../src/core/raft/raft.js';
import type { Member } from '../../../../src/core/raft/types.js';
import type { Event } from '../../../../src/core/replica/types.js';
import { entryCodec } from '../../../../src/wire/record/command.js';
import { BootstrapFixture } from '../../../core/bootstrap/fixture.js';
import { PLAIN } from '../../../support/answers.js';
import { NETWORK_COMMANDS } from './network-commands.js';
import { parsePattern } from './network.js';
import type { Operation } from './replica-clients.js';
import { genesisOf, HOLDER, type ReplicaNode, START_UNIX_MS } from './replica-node.js';
import type { ReplicaWorld } from './replica-world.js';
import { member, memberText } from './text.js';

/** An event without effect. It makes the replica run the work at the end of a turn. */
const NO_OP_EVENT: Event = { type: 'cancel', id: 0 };

type Command = (world: ReplicaWorld, words: readonly string[]) => void;

function after(words: readonly string[], word: string): string | undefined {
  const at = words.indexOf(word);
  return at < 0 ? undefined : words[at + 1];
}

function targetNode(world: ReplicaWorld, words: readonly string[]): ReplicaNode {
  const at = after(words, 'at');
  const node = at === undefined ? world.leader() : world.node(at);
  if (node === undefined) throw new Error('there is no leader: name a member with "at"');
  return node;
}

/** Returns the lease that was granted to the operation named after `of`. */
function leaseIn(world: ReplicaWorld, words: readonly string[]): LeaseRef {
  const { lease } = world.clients.operation(after(words, 'of'));
  if (lease === undefined) throw new Error(`${String(after(words, 'of'))} was not granted a lease`);
  return { domain: lease.domain, token: lease.token };
}

/** Derives a request id from a name. */
function requestId(name: string): RequestId {
  const hex = Array.from(name, (letter) => letter.charCodeAt(0).toString(16)).join('');
  return `00000000-0000-4000-8000-${hex.padStart(12, '0')}` as RequestId;
}

/** Registers a call. It arrives at once, unless the scenario marks it `late`. */
function startCall(world: ReplicaWorld, words: readonly string[], call: Call): void {
  const [name = ''] = words;
  if (world.clients.operations.has(name)) throw new Error(`an operation named ${name} already exists`);
  const made: Operation = {
    name,
    number: world.clients.nextNumber(),
    node: targetNode(world, words),
    call,
    sentAt: world.now,
    arrived: false,
    responseLost: words.includes('deaf'),
    outcome: 'pending',
    lease: undefined,
  };
  world.clients.operations.set(name, made);
  if (!words.includes('late')) world.arrive([made]);
}

/** Advances time until `name` leads and serves. The pre-votes of the other members are dropped. */
function elect(world: ReplicaWorld, name: string): void {
  const others = [...world.nodes.values()].filter((other) => other.name !== name);
  const holds = others.map((other) => parsePattern([`${memberText(other.member)}>*`, 'PV']));
  world.network.holds.push(...holds);
  for (let ms = 0; world.leader()?.name !== name && ms < 10_000; ms += 10) world.advance(10);
  for (const hold of holds) {
    world.network.holds.splice(world.network.holds.indexOf(hold), 1);
    world.network.take(hold);
  }
  if (world.leader()?.name !== name) throw new Error(`${name} did not become leader within 10 s`);
}

/** Parses `{A,B,C}`. Each incarnation gives the members new directories. */
function membersIn(words: readonly string[], incarnation?: number): Member[] {
  const names = (words[0] ?? '').replace(/[{}]/g, '').split(',');
  return names.map((name) => member(name, incarnation));
}

/** Bootstraps an incarnation as in production, with a base from the wall clocks. */
function form(world: ReplicaWorld, words: readonly string[]): void {
  const { settings, clients, now } = world;
  const offsets = new Map(words.flatMap((word) => (word.includes('=') ? [word.split('=') as [string, string]] : [])));
  const wallOffset = (node: string): number => Number(offsets.get(node) ?? 0);
  const floor = clients.operations.get(after(words, 'floor') ?? '')?.lease?.token;
  world.incarnations++;
  const members = membersIn(words, world.incarnations);
  const names = members.map(({ node }) => node);
  const limits = { ...STATE_LIMITS, finishedRequests: settings.finishedRequests };
  const bootstrap = new BootstrapFixture([]);
  // A command takes no time, so the wall clocks do not move.
  bootstrap.unixMs = () => START_UNIX_MS + now;
  for (const self of members)
    bootstrap.add(self.node, names, { self, floor, limits, freezeMs: settings.freezeMs }).wallAheadMs = wallOffset(
      self.node,
    );
  bootstrap.run(3_000);
  const genesis = bootstrap.agreedGenesis();
  world.clients.base = START_UNIX_MS * 1000;
  world.startAll(genesis);
  for (const node of world.nodes.values()) node.wallOffsetMs = wallOffset(node.name);
}

/** The commands by name. */
export const REPLICA_COMMANDS: Readonly<Record<string, Command>> = {
  ...NETWORK_COMMANDS,
  /** `set finishedRequests=3 freezeMs=1000`, before the members start. */
  set: (world, words) => {
    for (const word of words) {
      const [name = '', value] = word.split('=');
      if (!(name in world.settings)) throw new Error(`unknown setting ${name}`);
      Object.assign(world.settings, { [name]: Number(value) });
    }
  },
  /** `A* {A,B,C}` starts the members and makes A the serving leader. */
  'A*': (world, words) => {
    world.startAll(genesisOf(membersIn(words), world.settings));
    elect(world, 'A');
    world.advance(200);
  },
  /** `form {A,B,C} wall A=-3000 floor x` bootstraps new directories, with A's clock offset and x's token as floor. */
  form,
  wipe: (world, words) => {
    world.wipe(words);
  },
  /** Advances time by this many milliseconds. */
  run: (world, words) => {
    world.advance(Number(words[0]));
  },
  elect: (world, words) => {
    elect(world, words[0] ?? '');
  },
  acquire: (world, words) => {
    const [name = '', domain = ''] = words;
    const seen = after(words, 'seen');
    startCall(world, words, {
      type: 'acquire',
      domain: domain as Domain,
      requestId: requestId(after(words, 'id') ?? name),
      holder: HOLDER,
      ttlMs: Number(after(words, 'ttl') ?? 3000),
      metadata: [],
      waitMs: Number(after(words, 'wait') ?? PLAIN.waitMs),
      coolDownMs: Number(after(words, 'cool') ?? PLAIN.coolDownMs),
      slots: Number(after(words, 'slots') ?? PLAIN.slots),
      seenRevision: (seen === undefined ? 0 : world.clients.base + Number(seen)) as Revision,
    });
  },
  renew: (world, words) => {
    startCall(world, words, { type: 'renew', leases: [leaseIn(world, words)] });
  },
  unlock: (world, words) => {
    startCall(world, words, { type: 'release', lease: leaseIn(world, words) });
  },
  withdraw: (world, words) => {
    const [, domain = '', id = ''] = words;
    startCall(world, words, { type: 'withdraw', domain: domain as Domain, requestId: requestId(id) });
  },
  verify: (world, words) => {
    startCall(world, words, { type: 'verify', lease: leaseIn(world, words), freshness: 'linearizable' });
  },
  get: (world, words) => {
    startCall(world, words, { type: 'get', domain: (words[1] ?? '') as Domain, freshness: 'linearizable' });
  },
  /** Disconnects the client of a call. */
  leave: (world, [name]) => {
    world.leave(world.clients.operation(name));
  },
  transfer: (world, words) => {
    startCall(world, ['transfer', ...words], {
      type: 'transferLeadership',
      to: world.node(words[0] ?? '').member.node,
    });
    world.clients.operations.delete('transfer');
  },
  /** Delivers `late` calls, in one batch per node. */
  arrive: (world, words) => {
    world.arrive(words.map((name) => world.clients.operation(name)));
  },
  /** Appends an Expire of the previous term to the leader's log, as if a deposed leader had forwarded it. */
  'old-expire': (world, words) => {
    const { domain, token } = leaseIn(world, words);
    const node = targetNode(world, []);
    const { raft, lease } = node.up().context;
    const version = leaseOf(lease, domain)?.version ?? 0;
    const payload = entryCodec.encode({
      type: 'expire',
      term: raft.hard.term - 1,
      leases: [{ domain, token, version, skippedWaiters: [] }],
      atUnixMs: START_UNIX_MS,
    });
    step(raft, { type: 'propose', payload, exempt: true });
    world.step(node, [NO_OP_EVENT]);
  },
  /** `disk A stall`, `disk A go`, `disk A fail EIO`, `disk A fail ENOSPC`. */
  disk: (world, [name = '', what, code]) => {
    const node = world.node(name);
    if (what === 'fail' && (code === 'EIO' || code === 'ENOSPC')) node.running?.store.fail(code);
    else if (what === 'stall' || what === 'go') node.stalled = what === 'stall';
    else throw new Error('the disk command takes stall, go, fail EIO or fail ENOSPC');
  },
  /** `chunk hold`, `chunk go`, `chunk break A>C`. `chunk c2` and `chunk c2 damaged` deliver a held chunk. */
  chunk: (world, [what = '', how = '']) => {
    if (what === 'hold' || what === 'go') world.transfers.held = what === 'hold';
    else if (what === 'break') {
      const [from = '', to = ''] = how.split('>');
      world.transfers.sever(from, to);
    } else world.transfers.deliver(what, how === 'damaged');
  },
  fsync: (world, words) => {
    world.sync(world.node(words[0] ?? ''));
  },
  crash: (world, words) => {
    for (const name of words) if (name !== 'lose') world.crash(world.node(name), words.includes('lose'));
  },
  restart: (world, words) => {
    for (const name of words) {
      const node = world.node(name);
      if (node.running !== undefined) world.crash(node, false);
      world.start(node);
    }
  },
  /** Moves a member's wall clock by this many milliseconds. */
  wall: (world, words) => {
    world.node(words[0] ?? '').wallOffsetMs += Number(words[1]);
  },
  pause: (world, words) => {
    world.node(words[0] ?? '').paused = true;
  },
  /**
   * Resumes a paused member. With `clock-first`, it ticks in a turn of its own before it handles its queued events.
   * With `first n`, it handles call n before anything else.
   */
  resume: (world, words) => {
    const node = world.node(words[0] ?? '');
    node.paused = false;
    const waiting = node.inbox.splice(0);
    const first = after(words, 'first');
    if (first !== undefined) world.arrive([world.clients.operation(first)]);
    if (words.includes('clock-first')) {
      world.step(node, [{ type: 'tick' }]);
      for (const event of waiting) world.step(node, [event]);
    } else world.step(node, [{ type: 'tick' }, ...waiting]);
  },
  /** Saves a snapshot of the applied state. The log is then compacted, except for `logKeepBytes`. */
  snap: (world, words) => {
    for (const name of words) {
      const { context } = world.node(name).up();
      context.snapshot.dirtySince = -Infinity;
      world.step(world.node(name), [NO_OP_EVENT]);
    }
  },
};
