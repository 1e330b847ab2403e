import type { BootId, DirectoryId, Incarnation, NodeId } from '../../../src/base/ids.js';
import { STATE_LIMITS } from '../../../src/base/limits.js';
import {
  createBootstrap,
  type Bootstrap,
  type BootstrapEffect,
  type BootstrapEvent,
  type BootstrapOptions,
} from '../../../src/core/bootstrap/machine.js';
import type { Member as RaftMember, MemberAddress } from '../../../src/core/raft/types.js';
import type { Genesis } from '../../../src/core/replica/types.js';
import { START_UNIX_MS } from '../../support/memory-cluster.js';

/** One member, across its restarts. */
export interface Member {
  readonly name: string;
  options: BootstrapOptions;
  bootstrap: Bootstrap | undefined;
  /** The record on the member's disk. */
  genesis: Genesis | undefined;
  formed: Genesis | undefined;
  refused: string | undefined;
  superseded: string | undefined;
  /** Whether it has recorded a repair. */
  repaired?: boolean;
  wallAheadMs: number;
  readonly logs: string[];
}

/** Members that bootstrap over an instant network. A test can take links down and delay the storing of a record. */
export class BootstrapFixture {
  now = 0;
  readonly members = new Map<string, Member>();
  readonly down = new Set<string>();
  /** Whether a member's `store` effects complete. */
  storing: (name: string) => boolean = () => true;
  /** Reads an accurate wall clock. */
  unixMs = (): number => START_UNIX_MS + this.now;
  #asks = new Map<string, { from: Member; peer: MemberAddress }>();
  #made = 0;

  constructor(names = ['n1', 'n2', 'n3'], more: Partial<BootstrapOptions> = {}) {
    for (const name of names) this.add(name, names, more);
  }

  add(name: string, names: readonly string[], more: Partial<BootstrapOptions> = {}): Member {
    const options: BootstrapOptions = {
      self: { node: name as NodeId, directory: this.#hex() as DirectoryId },
      boot: this.#hex() as BootId,
      cluster: 'test',
      members: names.map((node) => ({ node: node as NodeId, peerAddress: `${node}:1` })),
      form: true,
      floor: undefined,
      freezeMs: 0,
      limits: STATE_LIMITS,
      incarnation: this.#hex() as Incarnation,
      genesis: undefined,
      ...more,
    };
    const member: Member = {
      name,
      options,
      bootstrap: undefined,
      genesis: undefined,
      formed: undefined,
      refused: undefined,
      superseded: undefined,
      wallAheadMs: 0,
      logs: [],
    };
    this.members.set(name, member);
    this.start(name);
    return member;
  }

  member(name: string): Member {
    const member = this.members.get(name);
    if (member === undefined) throw new Error(`no member ${name}`);
    return member;
  }

  start(name: string): void {
    const member = this.member(name);
    member.formed = undefined;
    member.bootstrap = createBootstrap({
      ...member.options,
      boot: this.#hex() as BootId,
      incarnation: this.#hex() as Incarnation,
      genesis: member.genesis,
    });
  }

  stop(name: string): void {
    this.member(name).bootstrap = undefined;
  }

  /** Gives a member a new, empty directory. */
  wipe(name: string): void {
    const member = this.member(name);
    member.genesis = undefined;
    member.options = { ...member.options, self: { ...member.options.self, directory: this.#hex() as DirectoryId } };
  }

  /** Tells the nodes in `names` that the current configuration lists `members`. */
  configure(names: readonly string[], members: readonly RaftMember[]): void {
    for (const name of names)
      this.step(this.member(name), {
        type: 'configured',
        members: members.map((member) => ({ ...member, peerAddress: `${member.node}:1` })),
      });
  }

  /** Returns the Genesis that all members have accepted. Throws if there is none. */
  agreedGenesis(): Genesis {
    const all = [...this.members.values()];
    const genesis = all[0]?.formed;
    if (genesis !== undefined && all.every(({ formed }) => formed?.incarnation === genesis.incarnation)) return genesis;
    const outcomes = all.map(({ name, formed, refused }) => `${name}: ${refused ?? formed?.incarnation ?? 'waiting'}`);
    throw new Error(`the members did not bootstrap one incarnation (${outcomes.join('; ')})`);
  }

  run(ms: number): void {
    const end = this.now + ms;
    while (this.now < end) {
      this.now += 50;
      for (const member of this.members.values()) this.step(member, { type: 'tick' });
    }
  }

  step(member: Member, event: BootstrapEvent): void {
    const { bootstrap } = member;
    if (bootstrap === undefined) return;
    const unixMs = this.unixMs() + member.wallAheadMs;
    for (const effect of bootstrap.step({ nowMs: this.now, unixMs }, [event])) this.#perform(member, effect);
  }

  #perform(member: Member, effect: BootstrapEffect): void {
    switch (effect.type) {
      case 'ask': {
        const to = this.members.get(effect.peer.node);
        if (to?.bootstrap === undefined || this.down.has(`${member.name}>${effect.peer.node}`)) {
          this.step(member, { type: 'unreachable', peer: effect.peer });
          return;
        }
        const id = ++this.#made;
        this.#asks.set(String(id), { from: member, peer: effect.peer });
        this.step(to, { type: 'asked', id, request: effect.request });
        return;
      }
      case 'respond': {
        const ask = this.#asks.get(String(effect.id));
        this.#asks.delete(String(effect.id));
        if (ask !== undefined) this.step(ask.from, { type: 'answered', peer: ask.peer, response: effect.response });
        return;
      }
      case 'store':
        if (!this.storing(member.name)) return;
        member.genesis = effect.genesis;
        member.repaired = effect.replaces === true;
        this.step(member, { type: 'stored' });
        return;
      case 'formed':
        member.formed = effect.genesis;
        return;
      case 'refused':
        member.refused = effect.message;
        return;
      case 'superseded':
        member.superseded = effect.reason;
        return;
      case 'rival':
        return;
      case 'log':
        member.logs.push(effect.message);
    }
  }

  #hex(): string {
    return (++this.#made).toString(16).padStart(32, '0');
  }
}
