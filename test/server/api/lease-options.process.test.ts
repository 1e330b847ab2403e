/** Follows every option of a lease through a real node. A new option is covered as soon as it is listed. */
import { isDeepStrictEqual } from 'node:util';
import { expect, it } from 'vitest';
import { type Audience, LEASE_OPTIONS } from '../../../src/base/lease-options.js';
import { acquireOf } from '../../support/processes/calls.js';
import { ProcessCluster } from '../../support/processes/cluster.js';
import { firstEnd } from '../../support/processes/history.js';

type Json = Record<string, unknown>;

/** These two are valid only together. Every other option gets a request of its own. */
const isOfLifeline = ({ name }: (typeof LEASE_OPTIONS)[number]) => name === 'crashGraceMs' || name === 'lifelineId';
const GROUPS = Map.groupBy(LEASE_OPTIONS, (option) => (isOfLifeline(option) ? 'lifeline' : option.name));

/** Returns the messages of a call's response as they arrive. */
async function* responsesOf(address: string, method: string, request: Json): AsyncGenerator<Json> {
  const init = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(request) };
  const { ok, body } = await fetch(`http://${address}/fencepost.v1.LeaseService/${method}`, init);
  let text = '';
  for await (const chunk of body?.pipeThrough(new TextDecoderStream()) ?? []) {
    const lines = (text + chunk).split('\n');
    text = lines.pop() ?? '';
    for (const line of lines) yield JSON.parse(line) as Json;
  }
  expect(ok, `${method}: ${text}`).toBe(true);
  if (text !== '') yield JSON.parse(text) as Json;
}

/** Returns the first value of `field` in the messages of a call's response. */
async function fieldOf(field: string, messages: AsyncIterable<Json>): Promise<Json> {
  const seen: Json[] = [];
  for await (const message of messages) {
    if (message[field] !== undefined) return message[field] as Json;
    seen.push(message);
  }
  throw new Error(`no ${field} in ${JSON.stringify(seen)}`);
}

it('each option reaches the grant, get and a watch of past changes, and its lease enters the history', async () => {
  await using cluster = await ProcessCluster.started({ nodes: 1 });
  await cluster.callUntilSuccess(cluster.node(), acquireOf('ready'));
  const call = (method: string, request: Json) => responsesOf(cluster.node().apiAddress, method, request);

  for (const [domain, options] of GROUPS) {
    const expectShown = (place: string, lease: Json, audiences: Audience[]): void => {
      // JSON has the default value for a hidden option.
      for (const { name, shownTo, example } of options)
        expect(isDeepStrictEqual(lease[name], example), `${name} in ${place}`).toBe(audiences.includes(shownTo));
    };

    const fields = Object.fromEntries(options.map(({ field, example }) => [field, example]));
    const grant = await fieldOf(
      'granted',
      call('Acquire', { domain, holder: 'test', ttlMs: 60_000, waitMs: 60_000, ...fields }),
    );
    expectShown('the grant', grant, ['everyone', 'holder']);
    const found = await fieldOf('domain', call('Get', { domain }));
    expectShown('get', found['lease'] as Json, ['everyone']);

    const watch = call('Watch', { prefix: domain, startRevision: grant['token'] });
    const { events } = (await fieldOf('events', watch)) as { events: { granted: Json }[] };
    expectShown('a watch', events[0]?.granted ?? {}, ['everyone']);

    const lease = grant['share'] ?? { domain, token: grant['token'] };
    await fieldOf('released', call('Release', { lease, outcome: 'WORK_OUTCOME_SUCCEEDED' }));
    expect(await firstEnd(cluster, domain)).toEqual(['released', '']);
  }
});
