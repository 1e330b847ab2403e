/**
 * Tests the decisions of `deploy` and `init --ssh`. Scripts stand in for ssh, systemd and the server, and a list records the calls to the
 * cluster. `year` runs the real programs.
 */
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { expect, onTestFinished, test, type TestContext } from 'vitest';
import { archiveName } from '../../../src/cli/deploy/steps/on-host.js';
import { NOTHING, run } from '../../cli/kit.js';
import { temporaryFolder } from '../../support/cleanup.js';
import { loopbackNetwork } from '../../support/loopback.js';
import { Child, execute } from '../../support/processes/child.js';
import { Host, installStandIns } from './host.js';

const SERVER = `#!/bin/sh
[ -z "$FENCEPOST_BEARER_TOKEN" ] || echo "$FENCEPOST_ENDPOINTS $*" >>/var/lib/calls
[ "$1" = start ] || exit 0
echo started
touch /var/lib/fencepost/MARK
trap '' HUP
systemd-notify
exec sleep 600`;
const FIRST = '--cluster shop --node n1=a.test --node n2=b.test --node n3=c.test --client billing=billing/';
const ARCHIVE = archiveName(process.arch);

async function emptySite(context: TestContext) {
  context.skip(spawnSync('unshare', ['--mount', 'true']).status !== 0, 'needs root and unshare');
  const folder = temporaryFolder();
  const environment = { PATH: `${installStandIns(folder)}:/usr/sbin:/usr/bin:/bin`, HOSTS: folder };
  const hostOf = (name: string): Host => new Host(join(folder, `${name}.test`));
  const hosts = { a: hostOf('a'), b: hostOf('b'), c: hostOf('c'), d: hostOf('d') };
  onTestFinished(() => {
    for (const host of Object.values(hosts)) host.powerOff();
  });
  mkdirSync(join(folder, 'fencepost-0.0.1-linux-x64/bin'), { recursive: true });
  writeFileSync(join(folder, 'fencepost-0.0.1-linux-x64/bin/fencepost'), SERVER, { mode: 0o755 });
  await execute('tar', ['-czf', ARCHIVE, 'fencepost-0.0.1-linux-x64'], { cwd: folder });

  const read = (name: string): string => readFileSync(join(folder, name), 'utf8');
  /** `answers` are typed at the terminal, and `exitCode` gives the result of each call to the cluster. */
  const init = async (flags: string, answers?: string[], exitCode: (command: string) => number = () => 0) => {
    const [commands, questions]: [string[], string[]] = [[], []];
    const ask = (question: string): Promise<string> => {
      questions.push(question);
      return Promise.resolve(answers?.shift() ?? '');
    };
    const runCommand = (args: readonly string[]): Promise<number> => {
      commands.push(args.join(' '));
      return Promise.resolve(exitCode(args.join(' ')));
    };
    const io = { folder, environment, runCommand, ask: answers && ask };
    return { ...(await run(`init --dir shop ${flags}`, NOTHING, io)), commands, questions };
  };
  const deploy = (words: string) =>
    run(`deploy ${words.replace(/( -- |$)/, ' --dir shop$1')}`, NOTHING, { folder, environment });
  const starts = (): number[] => Object.values(hosts).map(({ log }) => log.split('started').length - 1);
  const running = (): boolean[] => Object.values(hosts).map(({ runsNode }) => runsNode);
  return { folder, environment, hosts, read, init, deploy, starts, running };
}

async function site(context: TestContext) {
  const empty = await emptySite(context);
  const deployment = await empty.init(`${FIRST} --ssh`);
  expect(deployment.code, deployment.out + deployment.err).toBe(0);
  return { ...empty, deployment };
}

test('deploy checks all hosts first, keeps three addresses apart, and removes what it has installed', async (context) => {
  const { folder, hosts, read, deploy, running } = await emptySite(context);
  const network = loopbackNetwork();
  const create = (third: string): string =>
    `create --cluster shop --client billing=billing/ --node n1=n1.test --node n2=n2.test --node n3=${third} ` +
    '--ssh-host n1=a.test --ssh-host n2=b.test --ssh-host n3=c.test --client-host n1=locks.test';
  const squatter = createServer().listen(7201, `${network}2`);
  await once(squatter, 'listening');
  for (const host of Object.values(hosts)) {
    writeFileSync(host.path('etc/nsswitch.conf'), 'hosts: files\n');
    writeFileSync(host.path('etc/hosts'), [1, 2, 3].map((at) => `${network}${at} n${at}.test\n`).join(''));
  }
  const refused = await deploy(create('unknown.test'));
  squatter.close();
  expect(refused.code).toBe(3);
  expect(refused.err).toMatch(/a.test cannot resolve unknown.test.*port 7201 is already in use on b.test/s);
  expect((await deploy(`${create('n3.test')} --dry-run`)).out).toMatch(/The plan:.*changed nothing/s);
  expect([existsSync(join(folder, 'shop/cluster.json')), readdirSync(hosts.a.path('opt'))]).toEqual([false, []]);

  const created = await deploy(create('n3.test'));
  expect([created.code, created.out]).toEqual([0, expect.stringContaining('has no backups yet')]);
  expect(read('shop/billing/endpoints')).toBe('locks.test:7101\nn2.test:7101\nn3.test:7101\n');
  expect(read('b.test/etc/fencepost/node.yaml')).toContain('n1=n1.test:7201');
  expect(await deploy('exec -- get a')).toMatchObject({ code: 0 });
  expect(read('a.test/var/lib/calls')).toMatch(/^n1.test:7101,.* health.* get a\n$/s);

  expect(await deploy('remove-node n3 --yes')).toMatchObject({ code: 0 });
  expect(readdirSync(hosts.c.path('etc/fencepost')).filter((name) => name.includes('key'))).toEqual([]);
  expect([(await deploy('destroy')).code, running()]).toEqual([1, [true, true, false, false]]);
  expect([(await deploy('destroy --yes')).code, running()]).toEqual([0, [false, false, false, false]]);
  const traces = ['etc/fencepost', 'var/lib/fencepost', 'etc/systemd/system/fencepost.service'];
  expect([...traces.filter((path) => existsSync(hosts.a.path(path))), ...readdirSync(hosts.a.path('opt'))]).toEqual([]);
});

test('one command deploys and records the start, and a task that cannot work changes nothing', async (context) => {
  const { folder, hosts, read, init, deployment, starts } = await site(context);
  expect(deployment.out).toMatch(/a.test has no node.*Left for you:\n\nGive each client its own folder.*task is done/s);
  expect(read('b.test/etc/fencepost/node.yaml')).toMatch(/nodeId: n2.*requireHold: true/s);
  expect(readdirSync(hosts.b.path('root')), 'no key stays in the home directory').toEqual([]);

  const refuses = async (flags: string, problem: RegExp, exitCode?: () => number): Promise<void> => {
    const record = read('shop/cluster.json');
    const { code, err } = await init(`${flags} --ssh --yes`, undefined, exitCode);
    expect(err, flags).toMatch(problem);
    expect([code > 1, read('shop/cluster.json'), starts()], flags).toEqual([true, record, [1, 1, 1, 0]]);
  };
  await refuses('--node n3=typo.test', /typo.test, the host of n3, cannot be asked.*Check the address/);
  await refuses('--node n3=b.test', /n3 would share b.test with n2/);
  await refuses('--node n2=d.test --node n3=e.test', /needs a majority/);
  await refuses('--replace n3', /cannot spare n3/, () => 1);
  cpSync(hosts.b.path('etc/fencepost'), hosts.d.path('etc/fencepost'), { recursive: true, verbatimSymlinks: true });
  await refuses('--node n4=d.test', /d.test is given for n4, but it has the stopped node n2/);
  hosts.d.reinstall();
  renameSync(join(folder, ARCHIVE), join(folder, 'elsewhere'));
  await refuses('--upgrade', /archive fencepost-\S+ is missing/);

  writeFileSync(join(folder, 'shop/.fencepost-lock'), '');
  await refuses('', /another task is using it/);
  rmSync(join(folder, 'shop/.fencepost-lock'));

  cpSync(join(folder, 'shop'), join(folder, 'older'), { recursive: true });
  expect(await init('--revoke billing --ssh')).toMatchObject({ code: 0 });
  expect(read('c.test/etc/fencepost/access.yaml')).not.toContain('billing');
  hosts.c.powerOff();
  await refuses('--rotate-ca', /c.test, the host of n3, cannot be asked.*first run deploy replace-host n3=HOST/);
  rmSync(join(folder, 'shop'), { recursive: true });
  renameSync(join(folder, 'older'), join(folder, 'shop'));
  await refuses('', /this directory is out of date/);
});

test('a node stops only with consent and after its guard, and a repeated command goes on from the failure', async (context) => {
  const { read, init, starts, running } = await site(context);
  const record = read('shop/cluster.json');
  const unasked = await init('--upgrade --ssh');
  const declined = await init('--upgrade --ssh', ['n']);
  expect([unasked.code, unasked.err]).toEqual([1, expect.stringContaining('add --yes')]);
  expect([declined.code, declined.out]).toEqual([1, expect.stringContaining('n2 on b.test will restart.')]);
  expect(read('shop/cluster.json')).toBe(record);

  let checks = 0;
  const failed = await init('--upgrade --ssh', ['y'], () => (++checks === 2 ? 1 : 0));
  expect([failed.code, failed.err]).toEqual([3, expect.stringContaining('so n2 was left as it is')]);
  expect(starts()).toEqual([2, 1, 1, 0]);
  expect(await init('--upgrade --ssh --yes')).toMatchObject({ code: 0 });
  expect(starts()).toEqual([2, 2, 2, 0]);

  checks = 0;
  expect(await init('--node n3=d.test --ssh --yes', undefined, () => (++checks === 2 ? 1 : 0))).toMatchObject({
    code: 3,
  });
  expect(running()).toEqual([true, true, true, false]);
  const { commands } = await init('--node n3=d.test --ssh --yes');
  expect(commands).toContain('member replace n3 d.test:7201 --timeout 2m');
  expect(running()).toEqual([true, true, false, true]);
});

test('a continued rebuild keeps its token floor, and a finished one gets a higher floor', async (context) => {
  const { read, init, starts } = await site(context);
  const rebuild = '--bootstrap --grant-freeze 1s --ssh --yes';
  const floors = (): string[] => read('a.test/etc/fencepost/installed.command').match(/\d+/g) ?? [];
  expect((await init('--bootstrap --grant-freeze 1s --ssh', ['n'])).out).toMatch(
    /will stop.*As a time, that token floor/s,
  );
  expect(await init(rebuild, undefined, () => 3)).toMatchObject({ code: 3 });
  const [floor] = floors();
  const { code, out } = await init(rebuild);
  expect([code, out, starts()]).toEqual([0, expect.stringContaining(`above ${floor}`), [2, 2, 2, 0]]);
  await init(rebuild);
  expect(Number(floors()[1])).toBeGreaterThan(Number(floor));
});

test('one command changes the CAs, but only the operator can say that the clients are ready', async (context) => {
  const { read, init } = await site(context);
  const roots = (): string[] => read('a.test/etc/fencepost/ca.pem').match(/BEGIN[^-]*-+[^-]+/g) ?? [];
  const [old] = roots();
  const paused = await init('--rotate-ca --ssh --yes', ['y']);
  expect([paused.code, paused.questions, roots().length]).toEqual([0, [], 2]);
  expect(paused.out).toMatch(/run: fencepost init --dir shop --switch-ca --ssh$/);
  const { code, questions } = await init('--rotate-ca --ssh', ['yes', 'y']);
  expect([code, questions]).toEqual([0, ['Does every client have them? [y/N] ', 'Go on? [y/N] ']]);
  expect([roots().length, roots().includes(old ?? '')]).toEqual([1, false]);
});

test('the printed steps after a corrected address stop the node on its real host, and no other node', async (context) => {
  const { folder, environment, init, running } = await site(context);
  await init('--node n3=b.test');
  const { out } = await init('--node n3=d.test');
  const stops = out.match(/ssh .*systemctl disable.*/g) ?? [];
  expect(stops).toHaveLength(2);
  await new Child('sh', ['-c', stops.join('\n')], { cwd: folder, env: environment }).result();
  expect(running()).toEqual([true, true, false, false]);
});

test('a host that responds is never taken for dead, and a later release is never replaced unasked', async (context) => {
  const { hosts, init, starts } = await site(context);
  const rebuild = '--bootstrap --grant-freeze 1s --node n3=d.test --ssh --yes';
  for (const refusal of [
    'Host key verification failed.',
    'ssh: connect to host jump.test port 22: No route to host\nConnection closed by UNKNOWN port 65535',
  ]) {
    writeFileSync(hosts.c.path('refusal'), `${refusal}\n`);
    const { code, err } = await init(rebuild);
    expect([code, err, starts()]).toEqual([
      3,
      expect.stringMatching(/c\.test, the host of n3, cannot be asked.*--print-steps/s),
      [1, 1, 1, 0],
    ]);
  }
  const behindJumpHost =
    'channel 0: open failed: connect failed: No route to host\nConnection closed by UNKNOWN port 65535\n';
  const hung = 'Connection timed out during banner exchange\nConnection to c.test port 22 timed out\n';
  for (const failure of [behindJumpHost, hung]) {
    writeFileSync(hosts.c.path('refusal'), failure);
    expect((await init(rebuild.replace(' --yes', ''))).out).toContain('c.test counts as down');
  }

  rmSync(hosts.c.path('refusal'));
  rmSync(hosts.b.path('usr/local/bin/fencepost'));
  symlinkSync('/opt/fencepost-10.0.0-linux-x64-0/bin/fencepost', hosts.b.path('usr/local/bin/fencepost'));
  const downgrade = await init('--upgrade --ssh --yes');
  expect([downgrade.code, downgrade.err]).toEqual([3, expect.stringContaining('b.test has 10.0.0')]);
});

test('a bearer token is revoked while a host is down, and that host catches up later', async (context) => {
  const { hosts, read, init } = await site(context);
  hosts.c.powerOff();
  expect(await init('--ssh --yes'), 'a renewal of an unattended script').toMatchObject({ code: 3 });
  expect(await init('--revoke billing --ssh')).toMatchObject({ code: 1 });
  const leaderless = await init('--revoke billing --ssh --yes', undefined, () => 3);
  expect([leaderless.code, leaderless.err]).toEqual([3, expect.stringContaining('has no leader')]);
  const { code, out } = await init('--revoke billing --ssh --yes', undefined, (command) =>
    Number(command.startsWith('health')),
  );
  expect(code, 'a script must not take the token for revoked everywhere').toBe(3);
  expect(out).toMatch(
    /Left for you:.*still accepts the revoked bearer tokens of billing.*run: fencepost deploy sync --dir shop/s,
  );
  const knowsBilling = (): boolean[] =>
    ['a', 'b', 'c'].map((host) => read(`${host}.test/etc/fencepost/access.yaml`).includes('billing'));
  expect(knowsBilling()).toEqual([false, false, true]);
  mkdirSync(hosts.c.path('run'));
  expect(await init('--ssh')).toMatchObject({ code: 0 });
  expect(knowsBilling()).toEqual([false, false, false]);
});

test('what a login prints reaches no data, and a failed guard leaves no keys behind', async (context) => {
  const { hosts, read, init } = await site(context);
  for (const host of Object.values(hosts)) writeFileSync(host.path('greeting'), 'Welcome!\n');
  const failed = await init('--upgrade --ssh --yes', undefined, () => 1);
  expect([failed.code, failed.commands]).toEqual([3, ['member can-stop --timeout 2m n1']]);
  expect(readdirSync(hosts.a.path('root'))).toEqual([]);

  writeFileSync(hosts.c.path('var/lib/fencepost/proof'), 'the data');
  expect(await init('--move --node n3=d.test --ssh --yes')).toMatchObject({ code: 0 });
  const [copy = ''] = readdirSync(hosts.d.path('root'));
  expect(read(`d.test/root/${copy}/proof`)).toBe('the data');
});

test("a restore leaves no backup on a host, and keeps a host's own file of that name", async (context) => {
  const { folder, hosts, read, init } = await emptySite(context);
  // The fixture is a backup of the cluster "test".
  await init(`${FIRST.replace('shop', 'test')} --ssh`);
  cpSync('test/storage/backup/fixtures/format-1.backup', join(folder, 'shop.backup'));
  writeFileSync(hosts.a.path('root/shop.backup'), 'mine');
  const { code, out, err } = await init('--restore shop.backup --grant-freeze 62s --ssh --yes');
  expect(code, out + err).toBe(0);
  expect([read('a.test/root/shop.backup'), readdirSync(hosts.b.path('root'))]).toEqual(['mine', []]);
});
