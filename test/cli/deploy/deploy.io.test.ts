/** The subcommands of `deploy`. The other files test the tasks themselves. */
import { describe, expect, it } from 'vitest';
import { parsePolicy } from '../../../src/server/credentials/access/parse.js';
import { outboxDomain } from '../../../src/guard/postgres/outbox.js';
import { type Action, missingRole } from '../../../src/core/replica/access/policy.js';
import { NOTHING, run } from '../kit.js';
import { configAt, deployed, NODES } from './kit.js';

const titleIn = (out: string): string => out.split('\n')[0] ?? '';

it('a task rejects what belongs to another task, and changes nothing', async () => {
  const { deploy } = await deployed();
  await deploy('mark-started');
  for (const [words, problem] of Object.entries({
    'add-node n3=d.test': 'n3 is already a node',
    'replace-host n4=d.test': 'must be one of n1, n2, n3',
    'create --node n1=d.test': 'already has the cluster',
    'renew --leaked': 'rotate-token',
    'remove-node': 'the node is missing',
    'renew n1': 'n1',
    'set-addresses': 'nothing is to change',
    'set-addresses --ssh-host n9=web': 'must be one of n1, n2, n3',
    'set-addresses --ssh-host n1=-oProxyCommand': '--ssh-host must be ID=HOST',
    'renew --dry-run': 'give one of them',
  })) {
    const { code, err, changed } = await deploy(words);
    expect([code, err, changed], words).toEqual([2, expect.stringContaining(problem), []]);
  }
});

it('the help of a task has only its own flags', async () => {
  const { out } = await run('deploy rotate-token --help', NOTHING);
  expect(out).toMatch(/^Usage: .*\n\nrotate-token: give a client .*--leaked/s);
  expect(out).not.toMatch(/--node|--floor|--keep/);
});

it('the steps of a removal do not advise keeping the directory', async () => {
  const { out } = await (await deployed()).deploy('destroy');
  expect(out).toMatch(/delete .*keys of the CAs/);
  expect(out).not.toMatch(/back it up|renew/);
});

it('printed steps use the remembered ssh address and user', async () => {
  const { deploy } = await deployed();
  await deploy('set-addresses --ssh-host n1=web1 --ssh-user ubuntu');
  const { out } = await deploy('apply');
  expect(out).toMatch(/ssh -n ubuntu@web1 sudo sh n1\/install\.sh --restart/);
  expect(out).not.toMatch(/root@|@a\.test|\.tar\.gz/);
});

it('a repetition is found by its task, however it is spelled', async () => {
  const { deploy } = await deployed();
  await deploy('add-client a=a/ b=b/');
  const { code, out } = await deploy('add-client b=b/ a=a/');
  expect([code, titleIn(out)]).toEqual([0, expect.stringMatching(/add [ab], [ab]/)]);
  expect(out).toContain('repeats the previous run');
});

it('a new node repairs itself, unless the others were edited not to', async () => {
  const { deploy, edit, path } = await deployed();
  await deploy('add-node n4=d.test');
  expect(configAt(path('n4')).autoRepair).toBe(true);
  for (const node of ['n1', 'n2', 'n3', 'n4']) edit(`${node}/node.yaml`, /$/, 'autoRepair: false\n');
  await deploy('add-node n5=e.test');
  expect(configAt(path('n5')).autoRepair).toBe(false);
});

it('apply rejects a default TTL that only some nodes have, and a new node inherits it', async () => {
  const { deploy, edit, path } = await deployed();
  edit('n1/node.yaml', /$/, 'defaultTtl: 30s\n');
  const { code, err } = await deploy('apply');
  expect([code, err]).toEqual([2, expect.stringContaining('defaultTtlMs (n1 has 30000, n2 has 15000, n3 has 15000)')]);
  for (const node of ['n2', 'n3']) edit(`${node}/node.yaml`, /$/, 'defaultTtlMs: 30000\n');
  expect((await deploy('apply')).code).toBe(0);
  await deploy('add-node n4=d.test');
  expect(configAt(path('n4')).defaultTtlMs).toBe(30_000);
});

it('a directory of 0.8.0, which turned the repairs on itself, is upgraded and grown without a warning', async () => {
  const { deploy, edit, path } = await deployed();
  edit('cluster.json', '{', '{ "repairs": true,');
  for (const node of ['n1', 'n2', 'n3']) edit(`${node}/node.yaml`, /$/, 'autoRepair: true\n');
  expect(await deploy('upgrade')).toMatchObject({ code: 0, err: '' });
  expect(await deploy('add-node n4=d.test')).toMatchObject({ code: 0, err: '' });
  expect(configAt(path('n4')).autoRepair).toBe(true);
});

it('the nodes learn the interval of the backups, and its end', async () => {
  const { deploy, read } = await deployed();
  await deploy('schedule-backups d.test --every 5m');
  expect(read('n2/backup-interval-ms')).toBe('300000\n');
  await deploy('revoke backup');
  expect(read('n2/backup-interval-ms')).toBe('0\n');
});

describe('the outbox', () => {
  const mayRun = (access: string, queue: string): boolean => {
    const parsed = parsePolicy('access.yaml', Buffer.from(access));
    const roles = 'policy' in parsed ? parsed.policy.roles.get('token:billing') : undefined;
    const acquire = { type: 'acquire', domain: outboxDomain(queue) } as Action;
    return roles !== undefined && missingRole(roles, acquire) === undefined;
  };

  it("of a client has the queues under that client's prefixes, and no others", async () => {
    const access = (await deployed()).read('n1/access.yaml');
    const queues = ['billing/mail', 'mail', 'orders/mail', 'billing-secret/mail'];
    expect(queues.filter((queue) => mayRun(access, queue))).toEqual(['billing/mail']);
  });

  it('is granted once by an upgrade from 0.8.0, for the prefixes that an edit has left', async () => {
    const { deploy, edit, read } = await deployed();
    const queues = (): string[] =>
      ['billing/eu/mail', 'billing/mail'].filter((queue) => mayRun(read('n3/access.yaml'), queue));
    edit('cluster.json', '"outboxes": true,', '');
    for (const node of NODES) edit(`${node}/access.yaml`, /- billing\/\n.*/, '- billing/eu/');
    expect([(await deploy('upgrade')).err, queues()]).toEqual(['', ['billing/eu/mail']]);

    for (const node of NODES) edit(`${node}/access.yaml`, /.*outbox.*\n/, '');
    await deploy('upgrade');
    expect(queues()).toEqual([]);
  });

  it.each([
    ['has a YAML anchor or alias', '&shared [billing/]'],
    ['would exceed 100 prefixes', `[billing/, ${Array.from({ length: 50 }, (_, at) => `team${at}/`).join(', ')}]`],
  ])('is not granted by an upgrade, which says so once, if the holder list %s', async (reason, list) => {
    const { deploy, edit, read } = await deployed();
    edit('cluster.json', '"outboxes": true,', '');
    for (const node of NODES) edit(`${node}/access.yaml`, /holder:\s+- billing\/\n.*/, `holder: ${list}`);
    const { err } = await deploy('upgrade');
    expect(err.split('\n')).toEqual([expect.stringMatching(`billing got no prefix .* ${reason};`)]);
    expect(mayRun(read('n3/access.yaml'), 'billing/mail')).toBe(false);
  });
});
