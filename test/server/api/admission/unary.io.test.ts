/** Tests every method, from the bytes of a standard gRPC client to the replica and back. */
import type { ClientUnaryCall } from '@grpc/grpc-js';
import { afterEach, describe, expect, it } from 'vitest';
import { failure, type Reason } from '../../../../src/base/errors.js';
import type { Domain } from '../../../../src/base/ids.js';
import { type CallType, METHODS } from '../../../../src/wire/public/messages.js';
import { domainAnswer } from '../../../support/answers.js';
import { until } from '../../../support/until.js';
import {
  ANSWERING,
  ANSWERS,
  CALLS,
  clientOf,
  endAll,
  HEADER,
  REQUEST_ID,
  sendBytes,
  sendCall,
  serve,
  SILENT,
} from '../kit.js';

afterEach(endAll);

/** These responses of the cluster service have no header. */
const BARE = new Set<CallType>([
  'forceRelease',
  'transferLeadership',
  'changeLimits',
  'changeSemaphore',
  'listSemaphores',
  'changeSchedule',
  'listSchedules',
  'changeMembers',
  'getHistory',
  'getStateHash',
]);

describe('a call', () => {
  it.each(Object.values(CALLS))('of type $type reaches the replica unchanged', async (call) => {
    const { address, events } = await serve(ANSWERING);
    await sendCall(clientOf(address), call);
    expect(events[0]).toEqual({
      type: 'call',
      id: 1,
      principal: { name: 'addr:127.0.0.1', authenticated: false },
      timeoutMs: 30_000,
      call,
    });
  });

  it.each(ANSWERS.map((answer, at) => [`${answer.type} ${at}`, answer] as const))(
    'returns the response %s',
    async (_, answer) => {
      const { address } = await serve(({ id }, calls) => {
        calls.answer(id, HEADER, { type: 'answer', answer, revision: HEADER.revision });
      });
      const ended = await sendCall(clientOf(address), CALLS[answer.type]);
      const header = BARE.has(answer.type) ? undefined : HEADER;
      expect(ended).toEqual({ response: { header, answer, version: answer.type === 'getStatus' ? '1.2.3' : '' } });
    },
  );

  it('of Acquire without a request id gets a new one each time', async () => {
    const { address, events } = await serve(ANSWERING);
    const client = clientOf(address);
    // domain = 1 "d", holder = 3 "h"
    const bytes = Uint8Array.of(0x0a, 1, 0x64, 0x1a, 1, 0x68);
    for (let sent = 0; sent < 2; sent++) await sendBytes(client, METHODS.acquire.path, bytes);
    const ids = events.map((event) =>
      event.type === 'call' && event.call.type === 'acquire' ? event.call.requestId : '',
    );
    expect(new Set(ids).size).toBe(2);
    for (const id of ids) expect(id).toMatch(/^[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$/);
    expect(ids).not.toContain(REQUEST_ID);
  });

  it('gets its own response among a thousand concurrent calls', async () => {
    const { address, calls } = await serve(({ id, call }, table) => {
      // When the last call arrives, the script responds to all calls in reverse order.
      if (id < 1_000) return;
      for (let open = id; open >= 1; open--) {
        const answer = domainAnswer(`d/${open}` as Domain, undefined, open);
        expect(call.type).toBe('get');
        table.answer(open, HEADER, { type: 'answer', answer, revision: HEADER.revision });
      }
    });
    const client = clientOf(address);
    const all = await Promise.all(Array.from({ length: 1_000 }, () => sendCall(client, CALLS.get)));
    const seen = all.map((ended) =>
      'response' in ended && ended.response.answer.type === 'get' ? ended.response.answer.leftMs : 0,
    );
    expect(seen.toSorted((left, right) => left - right)).toEqual(Array.from({ length: 1_000 }, (_, at) => at + 1));
    expect(calls.size).toBe(0);
  });

  it('ignores a second response', async () => {
    const { address, calls, reported } = await serve((event, table) => {
      ANSWERING(event, table);
      ANSWERING(event, table);
    });
    const client = clientOf(address);
    expect(await sendCall(client, CALLS.get)).toHaveProperty('response');
    expect(await sendCall(client, CALLS.withdraw)).toHaveProperty('response');
    expect(reported).toEqual([]);
    expect(calls.size).toBe(0);
  });
});

describe('a departing client', () => {
  it('causes a cancel event at the replica, and a later response is dropped', async () => {
    const { address, calls, events, reported } = await serve(SILENT);
    const client = clientOf(address);
    const sent: ClientUnaryCall[] = [];
    const ended = sendCall(client, CALLS.acquire, {}, (call) => sent.push(call));
    await until('the call is open', () => calls.size === 1);
    sent[0]?.cancel();
    expect(await ended).toMatchObject({ error: { code: 1 } });
    await until('the cancel', () => events.length === 2);
    expect(events[1]).toEqual({ type: 'cancel', id: 1 });
    calls.answer(1, HEADER, { type: 'failure', failure: failure('NO_LEADER', 'late') });
    expect(calls.size).toBe(0);
    expect(reported).toEqual([]);
  });

  it('has all its calls cancelled when it closes its connection', async () => {
    const { address, calls, events } = await serve(SILENT);
    const client = clientOf(address);
    const ended = Promise.all([1, 2, 3].map(() => sendCall(client, CALLS.get)));
    await until('the calls are open', () => calls.size === 3);
    client.close();
    await ended;
    await until('the cancels', () => calls.size === 0);
    expect(events.slice(3).map((event) => (event.type === 'cancel' ? event.id : 0))).toEqual([1, 2, 3]);
  });

  it('causes no cancel event for a call that has its response', async () => {
    const { address, events } = await serve(ANSWERING);
    const client = clientOf(address);
    await sendCall(client, CALLS.get);
    client.close();
    await sendCall(clientOf(address), CALLS.get);
    expect(events.map(({ type }) => type)).toEqual(['call', 'call']);
  });
});

describe('the deadline of a call', () => {
  async function timeoutOf(deadline: number | undefined): Promise<number> {
    const { address, events } = await serve(ANSWERING);
    await sendCall(clientOf(address), CALLS.get, deadline === undefined ? {} : { deadline });
    const [event] = events;
    return event?.type === 'call' ? event.timeoutMs : 0;
  }

  it('reaches the replica as the remaining time', async () => {
    const left = await timeoutOf(Date.now() + 60_000);
    expect(left).toBeGreaterThan(30_000);
    expect(left).toBeLessThanOrEqual(60_000);
  });

  it('defaults to 30 s and is capped at an hour', async () => {
    expect(await timeoutOf(undefined)).toBe(30_000);
    expect(await timeoutOf(Date.now() + 86_400_000)).toBe(3_600_000);
  });

  it('ends the call if the replica does not respond, and cancels it at the replica', async () => {
    const { address, calls, events } = await serve(SILENT);
    const ended = sendCall(clientOf(address), CALLS.get, { deadline: Date.now() + 300 });
    await until('the call is open', () => events.length > 0);
    expect(await ended).toMatchObject({ error: { code: 4 } });
    await until('the cancel', () => calls.size === 0);
    expect(events.map(({ type }) => type)).toEqual(['call', 'cancel']);
  });

  it('ends the call and leaves nothing open if it has already passed', async () => {
    const { address, calls } = await serve(SILENT);
    expect(await sendCall(clientOf(address), CALLS.get, { deadline: Date.now() - 1 })).toMatchObject({
      error: { code: 4 },
    });
    await until('no call is open', () => calls.size === 0);
  });
});

describe('a failure', () => {
  it.each<[Reason, number, string | undefined]>([
    ['NO_LEADER', 14, '200'],
    ['REQUEST_ID_REUSED', 3, undefined],
    ['TIMED_OUT', 4, '50'],
    ['DISK_FULL', 8, '5000'],
    ['UNKNOWN_MEMBER', 5, undefined],
  ])('%s has its code, its message and its trailers', async (reason, code, delay) => {
    const fault = failure(reason, 'für Leute: 100 %\nnext line');
    const { address } = await serve(({ id }, calls) => {
      calls.answer(id, HEADER, { type: 'failure', failure: fault });
    });
    const ended = await sendCall(clientOf(address), CALLS.get);
    if (!('error' in ended)) throw new Error('an error was expected');
    expect(ended.error).toMatchObject({ code, details: 'für Leute: 100 %\nnext line' });
    expect(ended.error.metadata.get('fencepost-reason')).toEqual([reason]);
    expect(ended.error.metadata.get('fencepost-outcome')).toEqual([fault.outcome]);
    expect(ended.error.metadata.get('retry-delay-ms')).toEqual(delay === undefined ? [] : [delay]);
    expect(ended.error.metadata.get('fencepost-revision')).toEqual([]);
    expect(ended.error.metadata.get('grpc-status-details-bin')).toHaveLength(1);
  });

  it('that is meant only for other nodes reaches a client as INTERNAL', async () => {
    const { address } = await serve(({ id }, calls) => {
      calls.answer(id, HEADER, { type: 'notLeader', outcome: 'not-done' });
    });
    const ended = await sendCall(clientOf(address), CALLS.get);
    expect(ended).toMatchObject({ error: { code: 13 } });
    expect('error' in ended && ended.error.metadata.get('fencepost-outcome')).toEqual(['unknown']);
  });
});

describe('an internal error', () => {
  it('in dispatching a call is reported and returns INTERNAL, and no call stays open', async () => {
    const { address, calls, reported } = await serve(() => {
      throw new Error('boom');
    });
    const ended = await sendCall(clientOf(address), CALLS.get);
    expect(ended).toMatchObject({ error: { code: 13 } });
    expect('error' in ended && ended.error.metadata.get('fencepost-reason')).toEqual(['INTERNAL']);
    expect('error' in ended && ended.error.details).not.toContain('boom');
    expect(reported).toMatchObject([{ message: 'boom' }]);
    expect(calls.size).toBe(0);
  });

  it('in encoding a response is reported and returns INTERNAL, and does not reach the replica', async () => {
    const thrown: unknown[] = [];
    const { address, reported } = await serve(({ id }, calls) => {
      setImmediate(() => {
        try {
          // A failure without a message cannot be encoded.
          calls.answer(id, HEADER, { type: 'failure', failure: failure('NO_LEADER', undefined as never) });
        } catch (error) {
          thrown.push(error);
        }
      });
    });
    expect(await sendCall(clientOf(address), CALLS.get)).toMatchObject({ error: { code: 13 } });
    expect(reported).toHaveLength(1);
    expect(thrown).toEqual([]);
  });

  it('that gives a call the wrong type of response fails an assertion, and nothing is sent', async () => {
    const thrown: unknown[] = [];
    const { address, calls } = await serve(SILENT);
    const ended = sendCall(clientOf(address), CALLS.release, { deadline: Date.now() + 1_000 });
    await until('the call is open', () => calls.size === 1);
    try {
      calls.answer(1, HEADER, { type: 'answer', answer: { type: 'withdraw' }, revision: HEADER.revision });
    } catch (error) {
      thrown.push(error);
    }
    expect(thrown).toMatchObject([
      { name: 'AssertionFailed', message: 'expected a response to release, got withdraw' },
    ]);
    expect(await ended).toMatchObject({ error: { code: 4 } });
  });
});

describe('a node before bootstrap', () => {
  it('shows what it waits for', async () => {
    const { address } = await serve();
    const ended = await sendCall(clientOf(address), CALLS.getStatus);
    expect(ended).toMatchObject({
      response: {
        header: { cluster: 'test', incarnation: '', revision: 0, node: 'n1', leader: undefined },
        answer: {
          type: 'getStatus',
          node: 'n1',
          role: 'stopped',
          members: [],
          alarms: ['waits for n2', 'waits for n3'],
        },
        version: '1.2.3',
      },
    });
  });

  it.each(Object.values(CALLS).filter(({ type }) => type !== 'getStatus'))(
    'rejects $type with NOT_FORMED',
    async (call) => {
      const { address } = await serve();
      const ended = await sendCall(clientOf(address), call);
      expect(ended).toMatchObject({
        error: { code: 14, details: 'node n1 is not part of a cluster yet: waits for n2; waits for n3' },
      });
      expect('error' in ended && ended.error.metadata.get('fencepost-reason')).toEqual(['NOT_FORMED']);
      expect('error' in ended && ended.error.metadata.get('fencepost-outcome')).toEqual(['not-done']);
    },
  );
});
