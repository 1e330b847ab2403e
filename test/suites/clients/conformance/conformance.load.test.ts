/** Runs every client through the same faults and features. */
import { createHash, randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, type TestContext, vi } from 'vitest';
import { NO_KUBERNETES } from '../../../support/third-party/control-plane.js';
import { haproxyMissing } from '../../../support/third-party/haproxy.js';
import { filesIn, issuedIn, SERVER, writeCertificateFiles } from '../../../support/certificates.js';
import { FULL_TAG, runOf } from '../../../support/gate.js';
import { SURVIVED_PICKS } from '../../../support/survived-picks.js';
import { until } from '../../../support/until.js';
import { ProcessCluster } from '../../../support/processes/cluster.js';
import { buildAdapter, goMissing } from '../go/toolchain.js';
import { patchedPackage, ROOT } from '../../../support/processes/package.js';
import { javaAdapter, javaMissing } from '../java/toolchain.js';
import { installedWheel, pythonMissing } from '../python/environment.js';
import * as features from './features.js';
import { failedLeader } from './failed-leader.js';
import { largeFleet } from './fleet.js';
import { fullQuota, GROUP_RULES } from './groups.js';
import { LIFELINE_FAULTS, outlast } from './lifelines.js';
import { outcomes } from './outcomes.js';
import { cutOffAddress, cutOnSlowLink, keepsLeaseThroughPicks, manyWaiters } from './one-address.js';
import { permanentSemaphores } from './permanent-semaphores.js';
import * as scenarios from './scenarios.js';
import { schedules } from './schedules.js';
import { serviceAccounts } from './service-accounts.js';
import { shortTimeout } from './short-timeout.js';
import { Stage, type Subject } from './stage.js';
import { STOPPING } from './stopping.js';
import { nodeRestart, oldCluster, secureSuccessor, TAKEOVER } from './takeover.js';
import { tokenCallback } from './token-callback.js';
import * as transport from './transport.js';
import { companyCas } from './trust.js';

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
  return { command: [adapter.path], port: 'clientAddress' };
}

interface Candidate {
  readonly name: string;
  /** Why the client cannot be tested on this machine. */
  readonly missing?: string | undefined;
  readonly build: () => Subject | Promise<Subject>;
}

/** This client wraps Python's other one, so the gate leaves out its copy of the faults. */
const ASYNCIO = 'Python asyncio';

const OURS: readonly Candidate[] = [
  { name: 'TypeScript', build: () => typescript(ROOT) },
  { name: 'Python', missing: pythonMissing, build: () => python() },
  { name: ASYNCIO, missing: pythonMissing, build: () => python('asyncio') },
  { name: 'Go', missing: goMissing, build: go },
  { name: 'Java', missing: javaMissing, build: async () => ({ command: await javaAdapter(), port: 'clientAddress' }) },
];

/** The author of another client names its adapter in a variable. Only that client is then tested. */
function named(variable: string, port: Subject['port']): Candidate[] {
  const name = process.env[variable];
  return name === undefined ? [] : [{ name, build: () => ({ command: ['sh', '-c', `exec ${name}`], port }) }];
}

const OTHERS = [...named('FENCEPOST_GRPC_ADAPTER', 'clientAddress'), ...named('FENCEPOST_HTTP_ADAPTER', 'apiAddress')];
const CANDIDATES = OTHERS.length > 0 ? OTHERS : OURS;
const INCOMPLETE = 'the adapter is not complete';

const subjects = new Map<string, Subject>();
/** The subjects whose adapters have the commands of all features. */
const completeSubjects = new Map<string, Subject>();
let cluster: ProcessCluster;

beforeAll(async () => {
  for (const { name, missing, build } of CANDIDATES) if (missing === undefined) subjects.set(name, await build());
  built.push((cluster = await ProcessCluster.started({ config: { apiHosts: ['nodes.test'] } })));
  for (const [name, subject] of subjects)
    if (OTHERS.length === 0 || (await isComplete(subject))) completeSubjects.set(name, subject);
});

async function isComplete(subject: Subject): Promise<boolean> {
  await using stage = await Stage.start(cluster, subject);
  return stage.adapter.isComplete;
}

/** Runs a scenario that the clients share, with those that are `able` to. It passes only if no client was left out. */
async function withEveryClient<T>(
  context: TestContext,
  able: ReadonlyMap<string, T>,
  scenario: (clients: T[]) => Promise<void>,
): Promise<void> {
  if (able.size > 0) await scenario([...able.values()]);
  const leftOut = CANDIDATES.filter(({ name }) => !able.has(name));
  const reasons = leftOut.map(({ name, missing = INCOMPLETE }) => `${name}: ${missing}`);
  context.skip(leftOut.length > 0, reasons.join('; '));
}

afterAll(async () => {
  for (const each of built) await each[Symbol.asyncDispose]();
});

describe.concurrent.each([
  { fault: 'a silent node', scenario: scenarios.silentNode },
  { fault: 'a silent node behind one address', scenario: scenarios.silentNode, balanced: true },
  { fault: 'a late response', scenario: scenarios.lateResponse },
  { fault: 'a slow link', scenario: scenarios.slowLink },
  { fault: 'a slow link to one address', scenario: scenarios.slowLink, balanced: true },
  { fault: 'a response after the deadline', scenario: scenarios.responseAfterDeadline },
  { fault: 'a pause past the TTL', scenario: scenarios.pausePastTtl },
  { fault: 'a late grant', scenario: scenarios.lateGrant, balanced: true },
  { fault: 'a lost acquire response', scenario: scenarios.lostAcquireResponse },
  { fault: 'a cancellation at the moment of the grant', scenario: scenarios.cancelAtGrant },
])('$fault', ({ scenario, balanced }) => {
  for (const { name, missing } of CANDIDATES)
    it(name, runOf({ full: name === ASYNCIO }), async (context) => {
      const subject = subjects.get(name) ?? context.skip(missing);
      await using stage = await Stage.start(cluster, subject, { balanced });
      await scenario(stage);
    });
});

for (const row of SURVIVED_PICKS)
  describe.concurrent(
    `a balancer picks a silent node ${row.picks} more times, with a TTL of ${row.ttlMs} ms`,
    runOf({ full: row.ttlMs !== 10_000 }),
    () => {
      it.for(CANDIDATES)('$name', async ({ name, missing }, context) => {
        expect(await keepsLeaseThroughPicks(cluster, subjects.get(name) ?? context.skip(missing), row)).toBe(true);
      });
    },
  );

describe.concurrent('a connection breaks on a slow link', { tags: [FULL_TAG] }, () => {
  it.for(CANDIDATES)('$name', async ({ name, missing }, context) => {
    await cutOnSlowLink(cluster, subjects.get(name) ?? context.skip(missing));
  });
});

for (const [title, scenario] of [...Object.entries(transport), ...Object.entries({ tokenCallback })])
  describe.concurrent(
    `transport: ${title}`,
    { tags: ['proxyRestart', 'silentWatch', 'deployedFolder'].includes(title) ? [] : [FULL_TAG] },
    () => {
      it.for(CANDIDATES)('$name', async ({ name, missing }, context) => {
        context.skip(OTHERS.length > 0, 'the scenario needs watches, elections and credential files');
        await scenario(cluster, subjects.get(name) ?? context.skip(missing));
      });
    },
  );

it("transport: every client trusts a company's CAs", { tags: [FULL_TAG] }, async (context) => {
  context.skip(OTHERS.length > 0, "the scenario needs the settings of the client's runtime");
  await withEveryClient(context, subjects, companyCas);
});

it('transport: every client leaves the address of a cut-off node', { tags: [FULL_TAG] }, async (context) => {
  context.skip(OTHERS.length > 0, 'the scenario needs a fake resolver');
  await withEveryClient(context, subjects, cutOffAddress);
});

describe('transport: waiters delay no renewal behind HAProxy', { tags: [FULL_TAG] }, () => {
  it.for(CANDIDATES)('$name', async ({ name, missing = INCOMPLETE }, context) => {
    context.skip(haproxyMissing !== undefined, haproxyMissing);
    await manyWaiters(cluster, completeSubjects.get(name) ?? context.skip(missing));
  });
});

/** Starts a node that needs TLS and a bearer token. */
async function startSecure() {
  const folder = dirname(cluster.node().dataDir);
  const { caFile, certFile, keyFile } = writeCertificateFiles(await issuedIn(0, SERVER), undefined, filesIn(folder));
  const newToken = () => `fpbt_${randomBytes(32).toString('base64url')}`;
  const hashesOf = (token: string) => [`sha256:${createHash('sha256').update(token).digest('hex')}`];
  const [bearerToken, observerToken] = [newToken(), newToken()];
  const accessFile = join(folder, 'access.json');
  // Every feature must work with the holder role alone. Only the observer force-releases.
  const principals = [
    { name: 'app', tokenHashes: hashesOf(bearerToken), holder: ['conformance/'] },
    { name: 'observer', tokenHashes: hashesOf(observerToken), operator: true },
  ];
  writeFileSync(accessFile, JSON.stringify({ principals }));
  const nodes = await ProcessCluster.create({
    nodes: 1,
    config: { clientCertFile: certFile, clientKeyFile: keyFile, accessFile },
  });
  built.push(nodes);
  nodes.start(nodes.node());
  await until('a leader', () => nodes.logs().includes('raising the cluster version'), { more: () => nodes.logs() });
  return { nodes, secure: { caFile, bearerToken, observerToken } };
}

// The faults above run without TLS, so the gate runs the features only with it.
for (const tls of [true, false])
  describe(tls ? 'over TLS' : 'without TLS', { tags: tls ? [] : [FULL_TAG] }, () => {
    // The features share one process of each client, because its start costs more than they do.
    const stages = new Map<string, Stage>();

    beforeAll(async () => {
      const { nodes, secure } = tls ? await startSecure() : { nodes: cluster, secure: undefined };
      for (const [name, subject] of completeSubjects) {
        const stage = await Stage.start(nodes, subject, { secure });
        built.unshift(stage);
        stages.set(name, stage);
      }
    });

    const { oneGroup, ...single } = features;
    describe.each(Object.entries(single))('%s', (_, feature) => {
      it.concurrent.for(CANDIDATES)('$name', async ({ name, missing = INCOMPLETE }, context) => {
        await feature(stages.get(name) ?? context.skip(missing));
      });
    });

    for (const { rule, scenario, full } of tls ? GROUP_RULES : [])
      describe(`groups: ${rule}`, runOf({ full }), () => {
        it.concurrent.for(CANDIDATES)('$name', async ({ name, missing = INCOMPLETE }, context) => {
          await scenario(stages.get(name) ?? context.skip(missing));
        });
      });

    // Each client has two workers, so that each both gives up shards and takes them over.
    it('workers of all clients share one group', async (context) => {
      await withEveryClient(context, stages, (clients) => oneGroup([...clients, ...clients]));
    });
  });

describe('a quota that waiting cannot free ends the wait', { tags: [FULL_TAG] }, () => {
  it.for(CANDIDATES)('$name', async ({ name, missing }, context) => {
    context.skip(OTHERS.length > 0, 'the scenario needs semaphores');
    await permanentSemaphores(subjects.get(name) ?? context.skip(missing));
  });
});

describe('groups: optional leases yield to a full quota', { tags: [FULL_TAG] }, () => {
  it.concurrent.for(CANDIDATES)('$name', async ({ name, missing }, context) => {
    context.skip(OTHERS.length > 0, 'the scenario needs groups');
    await fullQuota(subjects.get(name) ?? context.skip(missing));
  });
});

for (const { rule, scenario, full } of STOPPING)
  describe.concurrent(`stopping: ${rule}`, runOf({ full }), () => {
    it.for(CANDIDATES)('$name', async ({ name, missing = INCOMPLETE }, context) => {
      await using stage = await Stage.start(cluster, completeSubjects.get(name) ?? context.skip(missing));
      await scenario(stage);
    });
  });

describe.concurrent('a renewal does not return to a node that has failed', () => {
  it.for(CANDIDATES)('$name', async ({ name, missing = INCOMPLETE }, context) => {
    await using stage = await Stage.start(cluster, completeSubjects.get(name) ?? context.skip(missing));
    await failedLeader(stage);
  });
});

it(
  'a short call timeout ends calls, but costs no client a lease or its place in a queue',
  { tags: [FULL_TAG] },
  async (context) => {
    context.skip(OTHERS.length > 0, 'the scenario needs a call timeout');
    await withEveryClient(context, subjects, shortTimeout);
  },
);

describe.concurrent('a release carries the outcome of its work', () => {
  it.for(CANDIDATES)('$name', async ({ name, missing = INCOMPLETE }, context) => {
    await using stage = await Stage.start(cluster, completeSubjects.get(name) ?? context.skip(missing));
    await outcomes(stage, cluster);
  });
});

describe.concurrent('a scheduled run is repeated until its job has succeeded', () => {
  it.for(CANDIDATES)('$name', async ({ name, missing = INCOMPLETE }, context) => {
    await using stage = await Stage.start(cluster, completeSubjects.get(name) ?? context.skip(missing));
    await schedules(stage, cluster);
  });
});

describe.concurrent.each(TAKEOVER)('takeover: $rule', ({ scenario }) => {
  it.for(CANDIDATES)('$name', async ({ name, missing = INCOMPLETE }, context) => {
    await using stage = await Stage.start(cluster, completeSubjects.get(name) ?? context.skip(missing));
    await scenario(stage, cluster);
  });
});

for (const { rule, fault, full } of LIFELINE_FAULTS)
  describe.concurrent(`takeover: ${rule}`, runOf({ full }), () => {
    it.for(CANDIDATES)('$name', async ({ name, missing = INCOMPLETE }, context) => {
      await outlast(fault, cluster, completeSubjects.get(name) ?? context.skip(missing));
    });
  });

it("takeover: every client keeps its lease through a node's restart", (context) =>
  withEveryClient(context, completeSubjects, nodeRestart));

it('takeover: every client reports what an old cluster lacks', (context) =>
  withEveryClient(context, completeSubjects, oldCluster));

it('takeover: every client replaces a killed holder over TLS', { tags: [FULL_TAG] }, (context) =>
  withEveryClient(context, completeSubjects, async (clients) => {
    const { nodes, secure } = await startSecure();
    const variables = { FENCEPOST_CA_FILE: secure.caFile, FENCEPOST_BEARER_TOKEN: secure.bearerToken };
    for (const subject of clients) {
      await using stage = await Stage.start(nodes, subject, { secure });
      await secureSuccessor(stage, subject, variables);
    }
  }),
);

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
          'this.#send(endpoint, run.state.attempts > 1 ? { ...run.call, requestId: crypto.randomUUID() } : run.call,',
      },
      scenario: scenarios.lostAcquireResponse,
      message: 'not_granted',
    },
  ])('$bug', async ({ patch, scenario, message }, context) => {
    context.skip(OTHERS.length > 0, 'the test runs only the TypeScript client');
    await using broken = await patchedPackage(patch);
    await using stage = await Stage.start(cluster, typescript(broken.path));
    await expect(scenario(stage)).rejects.toThrow(message);
  });
});

it('every client keeps its lease and its watch through new service-account tokens and a restart of their issuer', async (context) => {
  context.skip(OTHERS.length > 0, 'the scenario needs watches, elections and credential files');
  context.skip(NO_KUBERNETES !== undefined, NO_KUBERNETES);
  await withEveryClient(context, subjects, serviceAccounts);
});

it('every client spares a node with many clients, but leaves a dead connection', async (context) => {
  context.skip(OTHERS.length > 0, 'the scenario needs liveness checks');
  await withEveryClient(context, subjects, largeFleet);
});

it('every client keeps its lease and its wait through a leader kill', (context) =>
  withEveryClient(context, subjects, async (clients) => {
    const stages = await Promise.all(clients.map((subject) => Stage.start(cluster, subject)));
    built.unshift(...stages);
    await scenarios.leaderKill(cluster, stages);
  }));
