/** Adds nodes with real disks and sockets to a running cluster, to test bootstrap, storage and transport together. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, expect, it } from 'vitest';
import type { MemberChange } from '../../../src/base/api.js';
import type { NodeId } from '../../../src/base/ids.js';
import { writeCertificates } from '../../../src/cli/cert/folder.js';
import type { StartConfig } from '../../../src/server/config/types.js';
import { createLog } from '../../../src/server/log/log.js';
import { Node } from '../../../src/server/node/node.js';
import { systemPorts } from '../../../src/server/node/ports.js';
import type { Replica } from '../../../src/core/replica/replica.js';
import type { Event } from '../../../src/core/replica/types.js';
import { freeAddress } from '../../../src/testing/processes/ports.js';
import { until } from '../../support/until.js';
import { configOf } from '../config/kit.js';

const cleanUp: (() => Promise<unknown>)[] = [];

afterEach(async () => {
  for (const each of cleanUp.splice(0).reverse()) await each();
});

/** A node that the test starts, stops and asks for membership changes. */
class TestNode {
  readonly config: StartConfig;
  log = '';
  replica: Replica | undefined;
  #dispatch: (event: Event) => void = () => undefined;
  #stop: () => Promise<void> = () => Promise.resolve();
  #calls = 1_000;

  constructor(config: StartConfig) {
    this.config = config;
  }

  async start(more: Partial<StartConfig> = {}): Promise<void> {
    let ends: () => void = () => undefined;
    const ended = new Promise<void>((resolve) => (ends = resolve));
    this.log = '';
    const log = createLog('info', {}, { write: (line) => (this.log += line) });
    const node = new Node({ ...this.config, ...more }, 'test', log, ends, {
      ...systemPorts,
      onReplicaStarted: (replica, dispatch) => {
        this.replica = replica;
        this.#dispatch = dispatch;
      },
    });
    await node.start();
    this.#stop = async () => {
      node.stop();
      await ended;
      this.replica = undefined;
    };
    cleanUp.push(this.#stop);
  }

  stop(): Promise<void> {
    return this.#stop();
  }

  /** Repeats the change until the members equal `members`. Learners are in parentheses. */
  async change(change: MemberChange, members: string): Promise<void> {
    await until(`${change.type} ${change.node} is done`, () => {
      if (this.replica?.context.routing.calls.size === 0)
        this.#dispatch({
          type: 'call',
          id: ++this.#calls,
          principal: { name: 'test', authenticated: false },
          timeoutMs: 10_000,
          call: { type: 'changeMembers', change, force: false },
        });
      return this.members === members;
    });
  }

  /** The members in this node's current configuration. */
  get members(): string {
    const configuration = this.replica?.context.membership.reportedMembers;
    if (configuration === undefined) return '';
    const { voters, outgoing, learners } = configuration;
    return [...voters, ...outgoing, ...learners.map(({ node }) => ({ node: `(${node})` }))]
      .map(({ node }) => node)
      .join(' ');
  }
}

async function nodeCalled(name: string): Promise<TestNode> {
  const directory = await mkdtemp(join(tmpdir(), 'fencepost-joining-'));
  cleanUp.push(() => rm(directory, { recursive: true }));
  const peerAddress = await freeAddress();
  return new TestNode(configOf(name as NodeId, join(directory, 'data'), peerAddress, await freeAddress()));
}

it('a node that lists only itself is added, rejoins after a restart, loses its disk and is replaced', async () => {
  const one = await nodeCalled('n1');
  const two = await nodeCalled('n2');
  const { nodeId: node, peerAddress, dataDir } = two.config;
  await one.start();
  await two.start({ form: false });
  await until('it says what it waits for', () => two.log.includes(`fencepost member add n2 ${peerAddress}`));
  await one.change({ type: 'add', node, peerAddress }, 'n1 (n2)');
  await until('it serves and has the log', () => two.log.includes('"serving"') && two.members === 'n1 (n2)');
  await two.stop();
  await two.start();
  await until('it serves again', () => two.log.includes('"serving"'));
  await two.stop();

  await rm(dataDir, { recursive: true });
  // These are the settings of a configuration file that was used for the bootstrap.
  await two.start({ form: true, members: [...two.config.members, ...one.config.members] });
  await until('it says what it waits for', () => two.log.includes('fencepost member replace n2'));
  expect(two.replica).toBeUndefined();
  await one.change({ type: 'replace', node, peerAddress: undefined }, 'n1 (n2)');
  await until('it serves with its new disk', () => two.log.includes('"serving"'));
  await one.change({ type: 'promote', node }, 'n1 n2');
  await until('it votes', () => two.members === 'n1 n2');
});

it('an emptied founder that lists only itself hears the member that joined later, and waits', async () => {
  const one = await nodeCalled('n1');
  const two = await nodeCalled('n2');
  const { nodeId: node, peerAddress } = two.config;
  await one.start();
  await two.start({ form: false });
  await one.change({ type: 'add', node, peerAddress }, 'n1 (n2)');
  await one.change({ type: 'promote', node }, 'n1 n2');
  await one.stop();
  await rm(one.config.dataDir, { recursive: true });
  await one.start({ formDelayMs: 3_600_000 });
  await until('it says what it waits for', () => one.log.includes('fencepost member replace n1'), {
    more: () => one.log,
  });
  expect(one.replica).toBeUndefined();
});

it('an emptied founder with the certificates of a dropped CA hears that a member dials it', async () => {
  const [one, two] = [await nodeCalled('n1'), await nodeCalled('n2')];
  const ownCa = async ({ config: { dataDir, nodeId: name } }: TestNode) => {
    await writeCertificates(`${dataDir}-tls`, [{ name, hosts: ['127.0.0.1'] }], []);
    const stem = `${dataDir}-tls/${name}/peer`;
    return { peerCaFile: `${stem}-ca.pem`, peerCertFile: `${stem}.pem`, peerKeyFile: `${stem}-key.pem` };
  };
  await one.start({ ...(await ownCa(one)), formDelayMs: 3_600_000 });
  await two.start({ ...(await ownCa(two)), members: [...one.config.members, ...two.config.members] });
  await until('it says what it waits for', () => one.log.includes('other certificates'));
  expect(one.replica).toBeUndefined();
});
