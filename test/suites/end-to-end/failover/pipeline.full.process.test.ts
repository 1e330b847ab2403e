/** Tests pipeline streams across a leader kill. Every operation gets exactly one result, and none is reordered. */
import { describe, expect, it } from 'vitest';
import type { AcquireCall, AcquireAnswer, Answer, Call } from '../../../../src/base/api.js';
import type { Domain } from '../../../../src/base/ids.js';
import type { Revision } from '../../../../src/base/revision.js';
import type { Channel, Reply } from '../../../../src/client/rpc/channel.js';
import { openPipelineChannel } from '../../../../src/client/rpc/pipeline-channel.js';
import type { ProcessNode } from '../../../../src/testing/processes/nodes.js';
import { until } from '../../../support/until.js';
import { acquireOf } from '../../../support/processes/calls.js';
import { ProcessCluster } from '../../../support/processes/cluster.js';

const WORKERS = 100;

/** Sends operations over one stream to a node. If the node does not respond, it retries at the next, like a client. */
class Caller {
  /** The counts of operations by result. `open` counts those in flight and must end at 0. */
  open = 0;
  answered = 0;
  unknown = 0;
  notDone = 0;
  readonly #channels: readonly Channel[];
  #at = 0;

  constructor(nodes: readonly ProcessNode[]) {
    this.#channels = nodes.map(({ clientAddress }) => openPipelineChannel(clientAddress));
  }

  send(call: Call, timeoutMs = 20_000): Promise<Reply> {
    return new Promise((resolve) => {
      this.open++;
      let replies = 0;
      const channel = this.#channels[this.#at % this.#channels.length];
      channel?.send(call, timeoutMs, (reply) => {
        replies++;
        if (replies > 1) throw new Error('an operation was answered twice');
        this.open--;
        resolve(reply);
      });
    });
  }

  /** Retries the call until it succeeds, and returns the response. */
  async until<C extends Call>(call: C): Promise<Extract<Answer, { readonly type: C['type'] }>> {
    for (let tries = 0; tries < 200; tries++) {
      const at = this.#at;
      const reply = await this.send(call);
      if (reply.type === 'answer') {
        this.answered++;
        expect(reply.answer.type).toBe(call.type);
        return reply.answer as Extract<Answer, { readonly type: C['type'] }>;
      }
      if (reply.type === 'unexpected') throw new Error(reply.why);
      if (reply.type === 'failure' ? reply.failure.outcome === 'unknown' : reply.reached) this.unknown++;
      else this.notDone++;
      if (reply.type === 'noResponse' && this.#at === at) this.#at++;
      await new Promise((resolve) => setTimeout(resolve, 20));
    }
    throw new Error(`no answer to ${call.type}`);
  }

  close(): void {
    for (const channel of this.#channels) channel.close();
  }
}

function tokenOf({ outcome }: AcquireAnswer): number {
  if (outcome.type !== 'granted') throw new Error(`not granted: ${JSON.stringify(outcome)}`);
  return outcome.lease.token;
}

/**
 * Releases each acquire's lease as soon as it is granted, and returns the tokens. Returns undefined if an acquire
 * failed, because it then lost its queue position and the others may have overtaken it.
 */
async function takeTurns(
  caller: Caller,
  domain: Domain,
  calls: readonly AcquireCall[],
  replies: readonly Promise<Reply>[],
): Promise<readonly number[] | undefined> {
  const tokens: number[] = [];
  const failed = { any: false };
  await Promise.all(
    calls.map(async (call, at) => {
      const first = await replies[at];
      let answer = first?.type === 'answer' && first.answer.type === 'acquire' ? first.answer : undefined;
      failed.any ||= answer === undefined;
      while (answer?.outcome.type !== 'granted') {
        // After a failure, the first acquire, which does not wait, may find the domain held.
        if (answer?.outcome.type === 'notGranted' && failed.any) return;
        answer = await caller.until(call);
      }
      const token = tokenOf(answer);
      tokens[at] = token;
      const lease = { domain, token: token as Revision };
      expect(await caller.until({ type: 'release', lease })).toMatchObject({ released: true });
    }),
  );
  return failed.any ? undefined : tokens;
}

describe('while the leader is killed, a stream under load', () => {
  it.each(['a follower', 'the leader'])(
    'to %s gets one result for every operation, and retries take effect once',
    async (to) => {
      await using cluster = await ProcessCluster.started();
      const leader = await cluster.untilLeader();
      const others = cluster.others(leader);
      const caller = new Caller(to === 'the leader' ? [leader, ...others] : others);
      let cycles = 0;
      const last = new Map<string, number>();
      let over = false;
      const work = Promise.all(
        Array.from({ length: WORKERS }, async (_, n) => {
          const domain = `kill/${n}`;
          while (!over) {
            const token = tokenOf(await caller.until(acquireOf(domain)));
            expect(token).toBeGreaterThan(last.get(domain) ?? 0);
            last.set(domain, token);
            const lease = { domain: domain as Domain, token: token as Revision };
            // `released` is also true if an earlier attempt of this release succeeded.
            expect(await caller.until({ type: 'release', lease })).toMatchObject({ released: true });
            cycles++;
          }
        }),
      );
      await until('cycles before the kill', () => cycles >= 500);
      await cluster.kill(leader);
      const before = cycles;
      await until('cycles after it', () => cycles >= before + 1_000);
      over = true;
      await work;
      expect(caller.open).toBe(0);
      expect(caller.answered).toBe(2 * cycles);
      // At a follower, a failover is only a delay. At the leader, the operations in flight have an unknown outcome.
      if (to === 'a follower') expect([caller.unknown, caller.notDone]).toEqual([0, 0]);
      else expect(caller.unknown).toBeGreaterThan(0);
      const [entry] = others;
      if (entry === undefined) throw new Error('three nodes expected');
      const { answer } = await cluster.call(entry, {
        type: 'list',
        prefix: 'kill/',
        after: '',
        pageSize: 1_000,
        freshness: 'linearizable',
      });
      expect(answer.domains).toEqual([]);
      caller.close();
    },
  );

  it('keeps the order within a domain: three acquires sent at once are granted in that order', async () => {
    await using cluster = await ProcessCluster.started();
    const leader = await cluster.untilLeader();
    const caller = new Caller(cluster.others(leader).slice(0, 1));
    const rounds = 150;
    const tokens: (readonly number[] | undefined)[] = [];
    const work: Promise<void>[] = [];
    let killed: Promise<void> | undefined;
    for (let round = 0; round < rounds; round++) {
      const domain = `order/${round}` as Domain;
      const calls = [0, 60_000, 60_000].map((waitMs) => acquireOf(domain, { waitMs }));
      const replies = calls.map((call) => caller.send(call));
      work.push(
        takeTurns(caller, domain, calls, replies).then((granted) => {
          tokens[round] = granted;
        }),
      );
      // The delay spreads the rounds over the old leader, the election and the new leader.
      await new Promise((resolve) => setTimeout(resolve, 10));
      if (round === 50) killed = cluster.kill(leader);
    }
    await Promise.all([killed, ...work]);
    const judged = tokens.filter((granted) => granted !== undefined);
    for (const granted of judged) expect(granted).toEqual([...granted].sort((left, right) => left - right));
    expect(judged.length).toBeGreaterThan(rounds / 2);
    expect(caller.open).toBe(0);
    caller.close();
  });
});
