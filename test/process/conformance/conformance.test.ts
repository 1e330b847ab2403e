/** Runs every client through the same faults, on one cluster. */
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { ProcessCluster } from '../harness/cluster.js';
import { buildAdapter, goMissing } from '../go/toolchain.js';
import { patchedPackage, ROOT } from '../harness/package.js';
import { installedWheel, pythonMissing } from '../python/environment.js';
import * as scenarios from './scenarios.js';
import { Stage, type Subject } from './stage.js';

// Most of the time goes into waiting for a renewal or an expiry.
vi.setConfig({ maxConcurrency: 8 });

function typescript(root: string): Subject {
  return {
    command: [process.execPath, join(import.meta.dirname, 'typescript-adapter.mjs'), root],
    port: 'clientAddress',
  };
}

const built: AsyncDisposable[] = [];
let wheel: Awaited<ReturnType<typeof installedWheel>> | undefined;

async function python(...args: string[]): Promise<Subject> {
  if (wheel === undefined) built.push((wheel = await installedWheel()));
  const adapter = join(ROOT, 'clients/python/tests/conformance_adapter.py');
  return { command: [wheel.python, adapter, ...args], port: 'clientAddress' };
}

async function go(): Promise<Subject> {
  const adapter = await buildAdapter();
  built.push(adapter);
  return { command: [adapter.path], port: 'apiAddress' };
}

interface Candidate {
  readonly name: string;
  /** Why the client cannot be tested on this machine. */
  readonly missing?: string | undefined;
  readonly build: () => Subject | Promise<Subject>;
}

const OURS: readonly Candidate[] = [
  { name: 'TypeScript', build: () => typescript(ROOT) },
  { name: 'Python', missing: pythonMissing, build: () => python() },
  { name: 'Python asyncio', missing: pythonMissing, build: () => python('asyncio') },
  { name: 'Go', missing: goMissing, build: go },
];

/** The author of another client names its adapter in a variable. Only that client is then tested. */
function named(variable: string, port: Subject['port']): Candidate[] {
  const name = process.env[variable];
  return name === undefined ? [] : [{ name, build: () => ({ command: ['sh', '-c', `exec ${name}`], port }) }];
}

const OTHERS = [...named('FENCEPOST_GRPC_ADAPTER', 'clientAddress'), ...named('FENCEPOST_HTTP_ADAPTER', 'apiAddress')];
const CANDIDATES = OTHERS.length > 0 ? OTHERS : OURS;

const subjects = new Map<string, Subject>();
let cluster: ProcessCluster;

beforeAll(async () => {
  for (const { name, missing, build } of CANDIDATES) if (missing === undefined) subjects.set(name, await build());
  built.push((cluster = await ProcessCluster.started()));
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
  it.for(CANDIDATES)('$name', async ({ name, missing }, context) => {
    const subject = subjects.get(name) ?? context.skip(missing);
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
  const stages = await Promise.all([...subjects.values()].map((subject) => Stage.start(cluster, subject)));
  built.unshift(...stages);
  await scenarios.leaderKill(cluster, stages);
});
