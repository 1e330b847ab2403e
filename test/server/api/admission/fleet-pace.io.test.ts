import { connect } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import type { Call } from '../../../../src/base/api.js';
import type { Domain } from '../../../../src/base/ids.js';
import type { Revision } from '../../../../src/base/revision.js';
import type { Event } from '../../../../src/core/replica/types.js';
import { CallTable } from '../../../../src/server/api/admission/call-table.js';
import { FleetPace } from '../../../../src/server/api/admission/fleet-pace.js';
import { FakeTime } from '../../../client/world.js';
import { until } from '../../../support/until.js';
import { HEADER, serve } from '../kit.js';
import { renewOf } from '../pipeline/kit.js';

const verify = (token: number): Call => ({
  type: 'verify',
  lease: { domain: 'd' as Domain, token: token as Revision },
  freshness: 'local',
});

function paceOf(clients: number, time = new FakeTime()): FleetPace {
  const nowMs = (): number => time.reading.monotonicMs;
  return new FleetPace(
    { clients },
    { nowMs, unixMs: nowMs, after: (ms, fire) => time.runtime.timers.set(ms, fire) },
    100,
  );
}

it('the pace grows with the clients', () => {
  const paces = [25, 26, 1_000, 10_000].map((clients) => paceOf(clients).stamp(HEADER).paceMs);
  expect(paces).toEqual([undefined, 260, 10_000, 20_000]);
});

it('the renewals of a large fleet reach the replica together, unless they are cancelled', async () => {
  const [time, calls, renewal] = [new FakeTime(), new CallTable(), renewOf('d')];
  const pace = paceOf(1_000, time);
  expect([pace.gathers(renewal, {}), pace.gathers(verify(1), {}), paceOf(100).gathers(renewal, {})]).toEqual([
    true,
    false,
    false,
  ]);
  const events: Event[] = [];
  calls.attach((event) => events.push(event));
  const open = (timeoutMs = 10_000) =>
    calls.open({ name: 'p', authenticated: false }, timeoutMs, renewal, { onResult: () => undefined }, pace.gather);
  open();
  await time.run(40);
  open(500);
  calls.cancel(open());
  await time.run(10);
  expect(events).toMatchObject([{ type: 'cancel' }, { id: 1, timeoutMs: 9_920 }, { id: 2 }]);
});

it('only the first of a series of renewals on one connection waits', () => {
  const [time, connection] = [new FakeTime(), {}];
  const pace = paceOf(1_000, time);
  const waits = [0, 200, 400, 5_000].map((gapMs) => {
    time.stall(gapMs);
    return pace.gathers(renewOf('d'), connection);
  });
  expect(waits).toEqual([true, false, false, true]);
});

it('JSON has the pace and the slack once there are many clients', async () => {
  const { server } = await serve(({ id, call }, calls) => {
    if (call.type !== 'acquire') return;
    const outcome = { type: 'queued', position: 1, current: undefined, slackMs: 7 } as const;
    const answer = { type: 'acquire', requestId: call.requestId, outcome } as const;
    calls.answer(id, HEADER, { type: 'answer', answer, revision: HEADER.revision });
  });
  const port = await server.serveApi({ address: '127.0.0.1:0', hosts: [], pages: new Map() }).listen();
  const acquire = async (): Promise<string> => {
    const request = {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: '{"domain":"d","holder":"h"}',
    };
    return (await fetch(`http://127.0.0.1:${port}/fencepost.v1.LeaseService/Acquire`, request)).text();
  };
  expect(await acquire()).toMatch(/"paceMs":0.*"slackMs":0/);
  const others = Array.from({ length: 40 }, () => connect(port, '127.0.0.1').on('error', () => undefined));
  onTestFinished(() => {
    for (const socket of others) socket.destroy();
  });
  await until('the pace', async () => /"paceMs":[1-9].*"slackMs":7/.test(await acquire()));
});
