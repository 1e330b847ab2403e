/** Tests what the tasks of `deploy` write and reject. `test/suites/deploy/year` follows their steps. */
import { createHash, X509Certificate } from 'node:crypto';
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { checkNamedFiles } from '../../../src/server/credentials/named-files.js';
import { configAt, deployed, NODES } from './kit.js';

const DAY_US = 86_400_000_000;
const sha256 = (text: string): string => createHash('sha256').update(text).digest('hex');

describe('bootstrap settings', () => {
  it('allow a first start after several runs, until mark-started', async () => {
    const { deploy, first } = await deployed();
    expect(first.out.match(/install.sh \S+ --form$/gm)).toHaveLength(3);
    for (const flags of ['renew', 'add-client a=a/']) expect((await deploy(flags)).out).toContain('mark-started');
    expect((await deploy('add-node n4=d.test')).out).toMatch(/n4\/install.sh \S+ --form\n.*mark-started/s);
    for (const flags of ['mark-started', 'add-node n5=e.test', 'replace-host n5=f.test', 'reinstall n1', 'upgrade'])
      expect((await deploy(flags)).out, flags).not.toMatch(/mark-started|--form/);
  });

  it('of 0.8.0 are removed by an upgrade, without a warning', async () => {
    const { deploy, edit, read } = await deployed();
    const converted = read('n1/node.yaml');
    for (const node of NODES) edit(`${node}/node.yaml`, /clientAddress.*/s, 'form: true\n$&requireHold: true\n');
    expect(await deploy('upgrade')).toMatchObject({ code: 0, err: '' });
    expect(read('n1/node.yaml')).toBe(converted);
  });

  it('are repaired in a directory that 0.4.0 has grown, beside an edit', async () => {
    const { deploy, edit, path, read } = await deployed('--node n1=a.test --node n2=b.test');
    edit('cluster.json', /(b\.test.*"joins": )false/s, '$1true');
    edit('n1/node.yaml', ',n2=b.test:7201', '\nlogLevel: warn # quiet');
    edit('n2/node.yaml', /n1=a.test:7201,(.*)/, '$1\nform: false');
    await deploy('mark-started');
    for (const node of ['n1', 'n2']) expect(configAt(path(node))).toMatchObject({ members: [{}, {}] });
    expect(read('n1/node.yaml')).toContain('logLevel: warn # quiet');
  });

  it('get a floor above the base of every earlier attempt, and above an edited floor', async () => {
    const { deploy, edit, path } = await deployed();
    const edited = Date.now() * 1_000 + 30 * DAY_US;
    edit('n2/node.yaml', /$/, `floor: "${edited}"\n`);
    onTestFinished(() => void vi.useRealTimers());
    const start = Date.now();
    // The tokens of the first attempt keep their lead through the ten days.
    for (const [elapsedDays, days] of [
      [0, 2],
      [10, 14],
    ] as const) {
      vi.setSystemTime(start + (elapsedDays * DAY_US) / 1_000);
      await deploy('bootstrap --grant-freeze 1m');
      for (const node of NODES)
        expect(configAt(path(node))).toMatchObject({ floor: edited + days * DAY_US, holdMs: 60_000 });
    }
  });

  it('are not installed on new hosts for a majority, and a move still knows the old hosts', async () => {
    const { deploy } = await deployed('--node n1=a.test');
    const { out } = await deploy('replace-host n1=b.test');
    expect(out).toContain('  move ');
    expect(out).not.toContain('install.sh');
    expect((await deploy('move n1=b.test')).out).toMatch(/root@a.test tar .* ssh root@b.test/);
  });
});

describe('a mistyped address', () => {
  const stopsIn = (out: string): string[] =>
    [...out.matchAll(/root@(\S+) .*nodeId:\\W\+(\w+).*systemctl disable --now fencepost'/g)].map(
      ([, host, node]) => `${node} on ${host}`,
    );

  it('leaves a rebuild the real host to stop, and the log the steps of each run', async () => {
    const { deploy, read } = await deployed();
    await deploy('mark-started');
    await deploy('bootstrap --grant-freeze 1m --node n3=b.test');
    const { out } = await deploy('bootstrap --grant-freeze 1m --node n3=d.test');
    expect(stopsIn(out)).toEqual(['n1 on a.test', 'n2 on b.test', 'n3 on b.test', 'n3 on c.test']);
    expect((await deploy('move n1=b.test n2=e.test')).out).toContain('n1=b.test:7201');
    expect(read('steps.log')).toContain(out);
  });

  it('of a first deployment is corrected on every host', async () => {
    const { deploy } = await deployed();
    const { out } = await deploy('replace-host n3=d.test');
    expect(out).toMatch(
      /n1\/install.sh fencepost-.*n2\/install.sh fencepost-.*root@d.test sh n3\/install.sh fencepost-/s,
    );
  });

  it('of a new node is corrected by steps that add every node of its run', async () => {
    const { deploy } = await deployed();
    await deploy('mark-started');
    await deploy('add-node n4=d.test n5=typo.test');
    await deploy('replace-host n5=another.test');
    const { out } = await deploy('replace-host n5=e.test');
    expect(stopsIn(out)).toEqual(['n5 on another.test', 'n5 on typo.test']);
    expect(out).toMatch(/add n4 d.test:7201 --timeout 2m\n.*add n5 e.test.* \|\| fencepost member replace n5 e.test/s);
  });

  it('at which a moved node has started leaves the other nodes their current data', async () => {
    const { deploy } = await deployed();
    await deploy('mark-started');
    await deploy('move n1=d.test n2=e.test n3=typo.test');
    const { out } = await deploy('move n1=d.test n2=e.test n3=f.test');
    expect(stopsIn(out)).toEqual(['n1 on d.test', 'n2 on e.test', 'n3 on typo.test']);
    expect(out.match(/root@\S+(?= tar )/g)).toEqual(['root@typo.test']);
  });

  it('of a move is corrected with --mistyped, also after a replacement', async () => {
    const { deploy } = await deployed();
    await deploy('mark-started');
    await deploy('replace-host n3=d.test');
    await deploy('move n1=e.test n2=typo.test n3=g.test');
    const { out } = await deploy(`move n1=e.test n2=f.test n3=g.test --mistyped typo.test`);
    expect(stopsIn(out)).toEqual(['n1 on a.test', 'n2 on b.test', 'n3 on d.test']);
  });

  it('leaves the certificate and the steps with --mistyped, also after the correction', async () => {
    const { deploy, read } = await deployed();
    await deploy('mark-started');
    await deploy('move n1=d.test n3=b.test');
    const corrected = 'move n1=d.test n3=e.test';
    expect((await deploy(corrected)).out).toContain('do not go on: repeat this command with --mistyped b.test');
    const { out } = await deploy(`${corrected} --mistyped b.test`);
    expect(out).toMatch(/root@a.test tar .* ssh root@d.test .*root@c.test tar .* ssh root@e.test/s);
    expect(stopsIn(out)).toEqual(['n1 on a.test', 'n2 on b.test', 'n3 on c.test']);
    expect(new X509Certificate(read('n3/server.pem')).subjectAltName).toBe('DNS:e.test, DNS:c.test');
    expect(new X509Certificate(read('n2/server.pem')).subjectAltName).toBe('DNS:b.test');
  });
});

it('prints a token floor as a date', async () => {
  const { deploy } = await deployed();
  const floorMs = Date.now() + 1_000 * 86_400_000;
  const { out } = await deploy(`bootstrap --grant-freeze 1m --floor ${floorMs}000`);
  expect(out).toContain(`${new Date(floorMs).toISOString().slice(0, 10)}, which is 1000 days from now`);
});

it('edits files whose lines end with a bare CR', async () => {
  const { deploy, edit, read, path } = await deployed();
  for (const file of ['n1/access.yaml', 'n1/node.yaml']) edit(file, /\n/g, '\r');
  for (const words of ['revoke billing', 'add-node n4=d.test'])
    expect(await deploy(words)).toMatchObject({ code: 0, err: '' });
  expect(read('n1/access.yaml')).toBe(read('n2/access.yaml'));
  expect(configAt(path('n1'))).toMatchObject({ nodeId: 'n1', members: [{}, {}, {}, {}] });
});

it('names the work of a grant freeze before it waits for the whole freeze', async () => {
  const { deploy } = await deployed();
  expect((await deploy('recover n1 --grant-freeze 1h')).out).toMatch(/grow each semaphore.*health --wait 62m/s);
});

it('updates an outdated installer, and names one that has an edit', async () => {
  const { deploy, edit, path, read } = await deployed();
  edit('cluster.json', /(n[12]\/install.sh": ")\w+/g, `$1${sha256('old').slice(0, 16)}`);
  writeFileSync(path('n1/install.sh'), 'old');
  writeFileSync(path('n2/install.sh'), 'old, edited');
  expect((await deploy('renew')).err).toMatch(/^warning: \S+n2\/install.sh is outdated[^\n]*$/);
  expect([read('n1/install.sh'), read('n2/install.sh')]).toEqual([read('n3/install.sh'), 'old, edited']);
});

describe('credentials', () => {
  it('overlap during a rotation, also if the folder is with its client', async () => {
    const { deploy, path, read } = await deployed();
    const hashes = [sha256(read('billing/token').trim())];
    const listed = (): boolean[] => hashes.map((hash) => read('n2/access.yaml').includes(hash));
    rmSync(path('billing'), { recursive: true });
    expect((await deploy('add-client billing=billing/')).err).toContain('its old bearer token still works');
    await deploy('rotate-token billing');
    hashes.push(sha256(read('billing/token').trim()));
    rmSync(path('billing'), { recursive: true });
    expect(listed()).toEqual([true, true]);
    await deploy('drop-old-token billing');
    expect(listed()).toEqual([false, true]);
    await deploy('rotate-token billing --leaked');
    hashes.push(sha256(read('billing/token').trim()));
    expect(listed()).toEqual([false, false, true]);
  });

  it('of a named operator take the place of the first one', async () => {
    const { deploy, path, read } = await deployed();
    await deploy('add-operator ann');
    expect((await deploy('revoke admin')).out).toContain(`export FENCEPOST_CLIENT_DIR=${path('ann')}`);
    expect(read('n1/access.yaml')).toMatch(/name: ann\n +operator: true/);
    expect([read('n1/access.yaml').includes('admin'), existsSync(path('admin'))]).toEqual([false, false]);
  });

  it('come from new CAs without the old keys, also for a node that is added between the stages', async () => {
    const { deploy, path, read } = await deployed();
    const old = read('billing/ca.pem');
    rmSync(path('ca'), { recursive: true });
    for (const flags of ['rotate-ca', 'rotate-ca', 'switch-ca', 'add-node n4=d.test'])
      expect(await deploy(flags)).toMatchObject({ code: 0, err: '' });
    for (const name of ['billing', 'n4']) expect(read(`${name}/ca.pem`)).toBe(old + read('ca/ca.pem'));
    await deploy('drop-old-ca');
    expect([read('billing/ca.pem'), read('n4/peer-ca.pem')]).toEqual([read('ca/ca.pem'), read('ca/peer-ca.pem')]);
    expect(new X509Certificate(read('n1/server.pem')).checkIssued(new X509Certificate(read('ca/ca.pem')))).toBe(true);
    expect(checkNamedFiles(configAt(path('n1')))).toEqual({ problems: [], warnings: [] });
  });
});

it('rejects a wrong task with the next step, and changes nothing', async () => {
  const { deploy } = await deployed();
  for (const [flags, problem] of Object.entries({
    'remove-node n9': 'must be one of n1, n2, n3',
    'remove-node n1 n2 n3': 'keep one',
    'revoke admin': 'no operator',
    'drop-old-token billing': 'rotate-token billing',
    'drop-old-ca': 'is deploy rotate-ca',
    'set-addresses --remove-name b.test': 'also give n2=HOST',
    'renew --ssh-user -oX': '--ssh-user',
    'schedule-backups --keep 3': 'the host is missing',
    'move n1=a.test': 'needs new addresses',
    'recover n1': '--grant-freeze is missing',
    'recover n1 --node n1=d.test --grant-freeze 1m': 'must be one of n2, n3',
    'restore cluster.json --grant-freeze 1m': 'the backup cannot be used',
    'bootstrap --grant-freeze 1m --floor 9000000000000000': '20 years',
  })) {
    const { code, err, changed } = await deploy(flags);
    expect(err, flags).toContain(problem);
    expect([code, changed], flags).toEqual([2, []]);
  }
});

describe('a repeated command', () => {
  const stepsIn = (out: string): string[] => out.match(/^(Task|\d+\.| {5}).*/gm) ?? [];

  it.each([
    ['replace-host n3=d.test', 'replace the host of n3'],
    ['add-node n4=d.test', 'add n4'],
    ['add-client a=a/', 'add a'],
    ['remove-node n3', 'remove n3'],
    ['revoke billing', 'revoke billing'],
    ['move n1=d.test n2=e.test', 'move it to new machines'],
    ['rotate-token billing;drop-old-token billing', 'drop the old bearer tokens of billing'],
    ['rotate-ca;switch-ca;drop-old-ca', 'drop the old CAs'],
  ])('prints the same task and changes no folder: %s', async (commands, title) => {
    const { deploy, read, path } = await deployed();
    // oxlint-disable-next-line no-useless-assignment -- The compiler cannot know that the loop runs.
    let [flags, first] = ['', ''];
    for (flags of commands.split(';')) first = (await deploy(flags)).out;
    expect(first.split('\n')[0]).toContain(title);
    const runs = read('n1/runs.txt');
    rmSync(path('ca'), { recursive: true });
    const [task = '', ...operands] = flags.split(' ');
    for (const typed of [flags, [task, ...operands.toReversed()].join(' ')]) {
      const { out, changed } = await deploy(typed);
      expect([stepsIn(out), changed, read('n1/runs.txt')]).toEqual([stepsIn(first), [], runs]);
    }
  });

  it('replaces a token that has leaked again', async () => {
    const { deploy, read } = await deployed();
    await deploy('rotate-token billing --leaked');
    const [leaked, runs] = [sha256(read('billing/token').trim()), read('runs.txt')];
    await deploy('rotate-token billing --leaked');
    expect(read('n1/access.yaml')).not.toContain(leaked);
    expect(read('n1/access.yaml')).toContain(sha256(read('billing/token').trim()));
    expect(read('runs.txt')).not.toBe(runs);
  });

  it('also stops the nodes that the first attempt at a rebuild has started', async () => {
    const { deploy } = await deployed();
    const flags = 'bootstrap --grant-freeze 1m --node n2=d.test --without n3';
    await deploy(flags);
    const { out } = await deploy(flags);
    for (const host of 'abcd') expect(out).toMatch(new RegExp(`root@${host}.test .*systemctl disable`));
  });
});

it.each([
  ['reinstall n2', 'can-stop --timeout 30s'],
  ['replace-host n2=d.test', 'can-stop --timeout 30s'],
  ['remove-node n2', 'remove'],
])('%s stops the node only if the cluster can spare it', async (flags, check) => {
  const { deploy } = await deployed();
  expect((await deploy(flags)).out.match(/\S.*systemctl disable --now fencepost'/g)).toEqual([
    expect.stringMatching(
      `^fencepost member ${check} n2 && ssh -n root@b.test 'grep .*nodeId:.*n2.* && systemctl disable`,
    ),
  ]);
});

it('prints the erasure of an old host behind a check of the cluster, and again for destroy', async () => {
  const { deploy } = await deployed();
  const erasedIn = async (words: string): Promise<string[]> =>
    (await deploy(words)).out.match(/\S.*root@\S+(?= 'if ! )/g) ?? [];
  await deploy('mark-started');
  expect(await erasedIn('move n1=d.test n2=a.test')).toEqual(['fencepost health --wait 2m && ssh -n root@b.test']);
  expect(await erasedIn('renew')).toEqual([]);
  expect(await erasedIn('readdress n3=e.test')).toEqual([]);
  expect(await erasedIn('destroy')).toEqual(['ssh -n root@b.test']);
});
