/** Bootstraps the members of a lease scenario with the production code. Every request gets its response at once. */
import type { BootId, Incarnation } from '../../../src/base/ids.js';
import { STATE_LIMITS } from '../../../src/base/limits.js';
import type { Revision } from '../../../src/base/revision.js';
import { createBootstrap, type Bootstrap, type BootstrapEvent } from '../../../src/bootstrap/machine.js';
import type { Member, MemberAddress } from '../../../src/raft/types.js';
import type { Genesis } from '../../../src/replica/types.js';

/** The inputs of a bootstrap. */
export interface BootstrapSettings {
  readonly members: readonly Member[];
  /** Returns a member's wall clock, in milliseconds since 1970. */
  readonly unixMs: (member: Member) => number;
  /** A revision that the first revision must exceed. */
  readonly floor: Revision | undefined;
  readonly holdMs: number;
  readonly finishedRequests: number;
  /** The number of the incarnation within the scenario, starting at 1. */
  readonly generation: number;
}

/** The members send their requests at the first tick, and one of them writes Genesis at the next. */
const ROUNDS = 3;
const ROUND_MS = 1000;

/** Returns the Genesis that all members accept. Throws if a member fails to bootstrap or they disagree. */
export function bootstrapIncarnation(settings: BootstrapSettings): Genesis {
  const { members, unixMs, floor, holdMs, finishedRequests, generation } = settings;
  const formed = new Map<string, Genesis>();
  const machines = new Map<string, Bootstrap>();
  for (const [at, self] of members.entries()) {
    const id = String(generation * 100 + at).padStart(32, '0');
    machines.set(
      self.node,
      createBootstrap({
        self,
        boot: id as BootId,
        cluster: 'scenario',
        members: members.map(({ node }) => ({ node, peerAddress: `${node}:1` })),
        form: true,
        floor,
        holdMs,
        limits: { ...STATE_LIMITS, finishedRequests },
        incarnation: id as Incarnation,
        genesis: undefined,
      }),
    );
  }
  let asks = 0;
  const askers = new Map<number, { readonly self: Member; readonly peer: MemberAddress }>();
  const handleEvent = (self: Member, nowMs: number, event: BootstrapEvent): void => {
    for (const effect of machines.get(self.node)?.step({ nowMs, unixMs: unixMs(self) }, [event]) ?? []) {
      if (effect.type === 'refused') throw new Error(`${self.node} failed to bootstrap: ${effect.message}`);
      if (effect.type === 'formed') formed.set(self.node, effect.genesis);
      if (effect.type === 'store') handleEvent(self, nowMs, { type: 'stored' });
      if (effect.type === 'ask') {
        asks++;
        askers.set(asks, { self, peer: effect.peer });
        const asked = members.find(({ node }) => node === effect.peer.node);
        if (asked !== undefined) handleEvent(asked, nowMs, { type: 'asked', id: asks, request: effect.request });
      }
      if (effect.type === 'respond') {
        const asker = askers.get(effect.id);
        if (asker !== undefined)
          handleEvent(asker.self, nowMs, { type: 'answered', peer: asker.peer, response: effect.response });
      }
    }
  };
  for (let round = 0; round < ROUNDS; round++) {
    for (const self of members) handleEvent(self, round * ROUND_MS, { type: 'tick' });
  }
  const [genesis] = formed.values();
  const incarnations = new Set([...formed.values()].map(({ incarnation }) => incarnation));
  if (genesis === undefined || formed.size < members.length || incarnations.size > 1) {
    throw new Error(`${formed.size} of ${members.length} members bootstrapped ${incarnations.size} incarnations`);
  }
  return genesis;
}
