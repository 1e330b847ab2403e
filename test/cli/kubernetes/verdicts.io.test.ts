import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import type { Pod } from '../../../src/cli/kubernetes/api.js';
import { fetchVerdicts } from '../../../src/cli/kubernetes/verdicts.js';

const WORKING = { condition: 'working', reason: '' };

/** A pod without `verdicts` drops every request, as one behind a network policy does. */
async function pod(name: string, verdicts?: readonly object[], stopping?: true): Promise<Pod> {
  const server = createServer((_, response) => {
    if (verdicts === undefined) response.destroy();
    else response.end(JSON.stringify({ verdicts, stopping }));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server[Symbol.asyncDispose]());
  const containerPort = (server.address() as AddressInfo).port;
  return {
    metadata: { name, uid: name, labels: {} },
    spec: { containers: [{ ports: [{ name: 'http', containerPort }] }] },
    status: { conditions: [], podIP: '127.0.0.1' },
  };
}

const warn = (warning: string): void => expect.fail(warning);

it("the leader's verdicts suffice", async () => {
  const pods = [await pod('n0'), await pod('n1', [{ node: 'n0', ...WORKING }])];
  expect(await fetchVerdicts(pods, warn)).toEqual(new Map([['n0', { ...WORKING, leads: false, unreached: [] }]]));
});

it('an update waits while the leader may be a pod that cannot be asked', async () => {
  const pods = [await pod('n0'), await pod('n1', [])];
  await expect(fetchVerdicts(pods, warn)).rejects.toThrow('cannot be read from n0; let the updater reach');
});

it('an update waits while a member is shutting down, although its pod is still ready', async () => {
  const pods = [await pod('n0', [], true), await pod('n1', [{ node: 'n0', ...WORKING }])];
  await expect(fetchVerdicts(pods, warn)).rejects.toThrow('n0 is shutting down');
});
