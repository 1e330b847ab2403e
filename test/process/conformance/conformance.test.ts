/** Runs every client through the same faults, on one cluster. */
import { join, resolve } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { patchedPackage, ProcessCluster } from '../cluster.js';
import * as scenarios from './scenarios.js';
import { Stage, type Subject } from './stage.js';

const ROOT = resolve(import.meta.dirname, '../../..');

function typescript(root: string): Subject {
  return {
    command: [process.execPath, join(import.meta.dirname, 'typescript-adapter.mjs'), root],
    port: 'clientAddress',
  };
}

/** The clients by name. A string is the reason why a client cannot be tested on this machine. */
const subjects = new Map<string, Subject | string>([['TypeScript', typescript(ROOT)]]);
const NAMES = ['TypeScript'];

// The author of another client names its adapter in one of these variables. Only that client is then tested.
for (const [variable, port] of [
  ['FENCEPOST_GRPC_ADAPTER', 'clientAddress'],
  ['FENCEPOST_HTTP_ADAPTER', 'apiAddress'],
] as const) {
  const command = process.env[variable];
  if (command === undefined) continue;
  subjects.clear();
  subjects.set(command, { command: ['sh', '-c', `exec ${command}`], port });
  NAMES.splice(0, Infinity, command);
}

let cluster: ProcessCluster;
const built: AsyncDisposable[] = [];

beforeAll(async () => {
  cluster = await ProcessCluster.started();
  built.push(cluster);
});

afterAll(async () => {
  for (const each of built) await each[Symbol.asyncDispose]();
});

describe.concurrent.each([
  { fault: 'a silent node', scenario: scenarios.silentNode },
  { fault: 'a silent node behind one address', scenario: scenarios.silentNode, balanced: true },
  { fault: 'a late response', scenario: scenarios.lateResponse },
  { fault: 'a response after the deadline', scenario: scenarios.responseAfterDeadline },
  { fault: 'a pause past the TTL', scenario: scenarios.pausePastTtl },
  { fault: 'a lost acquire response', scenario: scenarios.lostAcquireResponse },
  { fault: 'a cancellation at the moment of the grant', scenario: scenarios.cancelAtGrant },
])('$fault', ({ scenario, balanced }) => {
  it.for(NAMES)('%s', async (name, context) => {
    const subject = subjects.get(name) ?? 'its adapter was not built';
    if (typeof subject === 'string') return context.skip(subject);
    await using stage = await Stage.start(cluster, subject, balanced);
    await scenario(stage);
  });
});

describe.concurrent('the suite catches a client', () => {
  it.for([
    {
      bug: 'that counts its deadline from the response',
      patch: {
        file: 'client/rpc/retry.js',
        text: 'done(reply, sentAt);',
        replacement: 'done(reply, this.#ports.timeline.now());',
      },
      scenario: scenarios.lateResponse,
      message: 'the safe deadline must count from the request',
    },
    {
      bug: 'that retries with a new request id',
      patch: {
        file: 'client/rpc/retry.js',
        text: 'this.#send(endpoint, run.call,',
        replacement:
          'this.#send(endpoint, run.attempts > 1 ? { ...run.call, requestId: crypto.randomUUID() } : run.call,',
      },
      scenario: scenarios.lostAcquireResponse,
      message: 'not_granted',
    },
  ])('$bug', async ({ patch, scenario, message }) => {
    await using broken = await patchedPackage(patch);
    await using stage = await Stage.start(cluster, typescript(broken.path));
    await expect(scenario(stage)).rejects.toThrow(message);
  });
});

it('every client keeps its lease and its wait through a leader kill', async () => {
  const available = [...subjects.values()].filter((subject) => typeof subject !== 'string');
  const stages = await Promise.all(available.map((subject) => Stage.start(cluster, subject)));
  built.unshift(...stages);
  await scenarios.leaderKill(cluster, stages);
});
