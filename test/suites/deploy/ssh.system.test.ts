/**
 * Tests the decisions of `deploy`. Scripts stand in for ssh, systemd and the server, and a file records the calls to the
 * cluster. `year` runs the real programs.
 */
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import {
  cpSync,
  existsSync,
  globSync,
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

const serverIn = (folder: string): string => `#!/bin/sh
if [ -n "$FENCEPOST_BEARER_TOKEN" ]; then
  echo "$FENCEPOST_ENDPOINTS $*" >>${folder}/calls
  [ "$1" != snapshot ] || echo backup >"$3"
  cd ${folder} && . ./result
fi
[ "$1" = start ] || exit 0
echo started
touch /var/lib/fencepost/MARK
trap '' HUP
systemd-notify
exec sleep 600`;
const FIRST = '--cluster shop --node n1=a.test --node n2=b.test --node n3=c.test --client billing=billing/';
const CREATE = `create ${FIRST}`;
const FAILS_SECOND_CALL = '[ $(wc -l <calls) != 2 ] || exit 1';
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
  mkdirSync(join(folder, 'fencepost-0.8.0-linux-x64/bin'), { recursive: true });
  writeFileSync(join(folder, 'fencepost-0.8.0-linux-x64/bin/fencepost'), serverIn(folder), { mode: 0o755 });
  await execute('tar', ['-czf', ARCHIVE, 'fencepost-0.8.0-linux-x64'], { cwd: folder });

  const read = (name: string): string => readFileSync(join(folder, name), 'utf8');
  /** `answers` are typed at the terminal. The shell code `result` runs at each call to the cluster, and may fail it. */
  const deploy = async (words: string, answers?: string[], result = '') => {
    writeFileSync(join(folder, 'calls'), '');
    writeFileSync(join(folder, 'result'), result);
    const questions: string[] = [];
    const ask = (question: string): Promise<string> => {
      questions.push(question);
      return Promise.resolve(answers?.shift() ?? '');
    };
    const line = `deploy ${words.replace(/( -- |$)/, ' --dir shop$1')}`;
    const outcome = await run(line, NOTHING, { folder, environment, ask: answers && ask });
    return { ...outcome, commands: read('calls').match(/(?<= ).+/g) ?? [], questions };
  };
  const starts = (): number[] => Object.values(hosts).map(({ log }) => log.split('started').length - 1);
  const running = (): boolean[] => Object.values(hosts).map(({ runsNode }) => runsNode);
  return { folder, environment, hosts, read, deploy, starts, running };
}

function tracesOn(host: Host): string[] {
  const traces = ['etc/fencepost', 'var/lib/fencepost', 'etc/systemd/system/fencepost.service'];
  return [...traces.filter((path) => existsSync(host.path(path))), ...readdirSync(host.path('opt'))];
}

async function site(context: TestContext) {
  const empty = await emptySite(context);
  const deployment = await empty.deploy(`${CREATE} --skip-checks`);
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
  expect(created.commands).toContain('health --wait 2m');
  expect(await deploy('exec -- get a')).toMatchObject({ code: 0 });
  expect(read('calls')).toMatch(/^n1.test:7101,.* get a\n$/);

  expect(await deploy('remove-node n3 --yes')).toMatchObject({ code: 0 });
  expect(tracesOn(hosts.c)).toEqual([]);
  expect([(await deploy('destroy')).code, running()]).toEqual([1, [true, true, false, false]]);
  expect([(await deploy('destroy --yes')).code, running()]).toEqual([0, [false, false, false, false]]);
  expect(tracesOn(hosts.a)).toEqual([]);
});

test('one command deploys and records the start, and a task that cannot work changes nothing', async (context) => {
  const { folder, hosts, read, deploy, deployment, starts } = await site(context);
  expect(deployment.out).toMatch(/a.test has no node.*Left for you:\n\nGive each client its own folder.*task is done/s);
  expect(read('b.test/etc/fencepost/node.yaml')).toContain('nodeId: n2');
  expect(readdirSync(hosts.b.path('var/lib/fencepost'))).toContain('BOOTSTRAP');
  expect(JSON.parse(read('shop/cluster.json'))).toHaveProperty('started', true);
  expect(readdirSync(hosts.b.path('root')), 'no key stays in the home directory').toEqual([]);

  const refuses = async (words: string, problem: RegExp, result?: string): Promise<void> => {
    const record = read('shop/cluster.json');
    const { code, err } = await deploy(`${words} --yes --skip-checks`, undefined, result);
    expect(err, words).toMatch(problem);
    expect([code > 1, read('shop/cluster.json'), starts()], words).toEqual([true, record, [1, 1, 1, 0]]);
  };
  await refuses('replace-host n3=typo.test', /typo.test, the host of n3, cannot be asked.*Check the address/);
  await refuses('replace-host n3=b.test', /n3 would share b.test with n2/);
  await refuses('replace-host n2=d.test n3=e.test', /needs a majority/);
  await refuses('reinstall n3', /cannot spare n3/, 'exit 1');
  cpSync(hosts.b.path('etc/fencepost'), hosts.d.path('etc/fencepost'), { recursive: true, verbatimSymlinks: true });
  await refuses('add-node n4=d.test', /d.test is given for n4, but it has the stopped node n2/);
  hosts.d.reinstall();
  renameSync(join(folder, ARCHIVE), join(folder, 'elsewhere'));
  await refuses('upgrade', /archive fencepost-\S+ is missing/);

  writeFileSync(join(folder, 'shop/.fencepost-lock'), '');
  await refuses('renew', /another task is using it/);
  rmSync(join(folder, 'shop/.fencepost-lock'));

  cpSync(join(folder, 'shop'), join(folder, 'older'), { recursive: true });
  expect(await deploy('revoke billing')).toMatchObject({ code: 0 });
  expect(read('c.test/etc/fencepost/access.yaml')).not.toContain('billing');
  hosts.c.powerOff();
  await refuses('rotate-ca', /c.test, the host of n3, cannot be asked.*first run deploy replace-host n3=HOST/);
  rmSync(join(folder, 'shop'), { recursive: true });
  renameSync(join(folder, 'older'), join(folder, 'shop'));
  await refuses('renew', /this directory is out of date/);
});

test('a node stops only with consent and after its guard, and a repeated command goes on from the failure', async (context) => {
  const { read, deploy, starts, running } = await site(context);
  const record = read('shop/cluster.json');
  const unasked = await deploy('upgrade');
  const declined = await deploy('upgrade', ['n']);
  expect([unasked.code, unasked.err]).toEqual([1, expect.stringContaining('add --yes')]);
  expect([declined.code, declined.out]).toEqual([1, expect.stringContaining('n2 on b.test will restart.')]);
  expect(read('shop/cluster.json')).toBe(record);

  const failed = await deploy('upgrade', ['y'], FAILS_SECOND_CALL);
  expect([failed.code, failed.err]).toEqual([3, expect.stringContaining('so n2 was left as it is')]);
  expect(starts()).toEqual([2, 1, 1, 0]);
  expect(await deploy('upgrade --yes')).toMatchObject({ code: 0 });
  expect(starts()).toEqual([2, 2, 2, 0]);

  expect(await deploy('replace-host n3=d.test --yes --skip-checks', undefined, FAILS_SECOND_CALL)).toMatchObject({
    code: 3,
  });
  expect(running()).toEqual([true, true, true, false]);
  const { commands } = await deploy('replace-host n3=d.test --yes --skip-checks');
  expect(commands).toContain('member replace n3 d.test:7201 --timeout 2m');
  expect(running()).toEqual([true, true, false, true]);
});

test('a replacement erases the old host but never the same machine, and destroy erases one that was down', async (context) => {
  const { folder, hosts, deploy, running } = await site(context);
  symlinkSync('a.test', join(folder, 'alias.test'));
  expect(await deploy('replace-host n1=alias.test --yes --skip-checks')).toMatchObject({ code: 0 });
  expect(running()).toEqual([true, true, true, false]);

  const replaced = await deploy(
    'replace-host n3=d.test --yes --skip-checks',
    undefined,
    'echo no response from d.test',
  );
  expect([replaced.code, replaced.out]).toEqual([0, expect.not.stringMatching(/was not erased|no response from/)]);
  expect(tracesOn(hosts.c)).toEqual([]);
  expect((await deploy('bootstrap --grant-freeze 1s --dry-run --skip-checks')).out).not.toContain('c.test');

  hosts.b.powerOff();
  const left = /Left for you:.*b\.test was not erased, and may still have the keys/s;
  expect((await deploy('replace-host n2=c.test --yes --skip-checks')).out).toMatch(left);
  expect((await deploy('destroy --yes')).out).toMatch(left);
  mkdirSync(hosts.b.path('run'));
  expect((await deploy('destroy --yes')).out).not.toContain('was not erased');
  expect(Object.values(hosts).flatMap(tracesOn)).toEqual([]);
});

test('a rebuild that starts without a history leaves the old one on the host that it erases', async (context) => {
  const { hosts, deploy } = await site(context);
  mkdirSync(hosts.c.path('var/lib/fencepost/history'));
  writeFileSync(hosts.c.path('var/lib/fencepost/history/tenures'), 'who held what');

  const { code, out } = await deploy('bootstrap --grant-freeze 1s --node n3=d.test --yes --skip-checks');
  expect([code, tracesOn(hosts.c)]).toEqual([0, []]);
  expect(out).toContain('/var/lib/fencepost-history-');
  const kept = globSync(hosts.c.path('var/lib/fencepost-history-*/history/tenures'));
  expect(kept.map((path) => readFileSync(path, 'utf8'))).toEqual(['who held what']);
});

test('a continued rebuild keeps its token floor, and a finished one gets a higher floor', async (context) => {
  const { read, deploy, starts } = await site(context);
  const rebuild = 'bootstrap --grant-freeze 1s --yes --skip-checks';
  const floors = (): string[] => read('a.test/etc/fencepost/installed.command').match(/\d+/g) ?? [];
  expect((await deploy('bootstrap --grant-freeze 1s --skip-checks', ['n'])).out).toMatch(
    /will stop.*As a time, that token floor/s,
  );
  expect(await deploy(rebuild, undefined, 'exit 3')).toMatchObject({ code: 3 });
  const [floor] = floors();
  const { code, out } = await deploy(rebuild);
  expect([code, out, starts()]).toEqual([0, expect.stringContaining(`above ${floor}`), [2, 2, 2, 0]]);
  await deploy(rebuild);
  expect(Number(floors()[1])).toBeGreaterThan(Number(floor));
});

test('one command changes the CAs, but only the operator can say that the clients are ready', async (context) => {
  const { read, deploy } = await site(context);
  const roots = (): string[] => read('a.test/etc/fencepost/ca.pem').match(/BEGIN[^-]*-+[^-]+/g) ?? [];
  const [old] = roots();
  const paused = await deploy('rotate-ca --yes', ['y']);
  expect([paused.code, paused.questions, roots().length]).toEqual([0, [], 2]);
  expect(paused.out).toMatch(/run: fencepost deploy switch-ca --dir shop$/);
  const { code, questions } = await deploy('rotate-ca', ['yes', 'y']);
  expect([code, questions]).toEqual([0, ['Does every client have them? [y/N] ', 'Go on? [y/N] ']]);
  expect([roots().length, roots().includes(old ?? '')]).toEqual([1, false]);
});

test('the printed steps after a corrected address stop the node on its real host, and no other node', async (context) => {
  const { folder, environment, deploy, running } = await site(context);
  await deploy('replace-host n3=b.test --print-steps');
  const { out } = await deploy('replace-host n3=d.test --print-steps');
  const stops = out.match(/ssh .*systemctl disable --now fencepost'/g) ?? [];
  expect(stops).toHaveLength(2);
  await new Child('sh', ['-c', stops.join('\n')], { cwd: folder, env: environment }).result();
  expect(running()).toEqual([true, true, false, false]);
});

test('a host that responds is never taken for dead, and a later release is never replaced unasked', async (context) => {
  const { hosts, deploy, starts } = await site(context);
  const rebuild = 'bootstrap --grant-freeze 1s --node n3=d.test --yes --skip-checks';
  for (const refusal of [
    'Host key verification failed.',
    'ssh: connect to host c.test port 22: Connection refused',
    'ssh: connect to host c.test port 22: Network is unreachable',
    'ssh: Could not resolve hostname c.test: Name or service not known',
  ]) {
    writeFileSync(hosts.c.path('refusal'), `${refusal}\n`);
    const { code, err } = await deploy(rebuild);
    expect([code, err, starts()]).toEqual([
      3,
      expect.stringMatching(/c\.test, the host of n3, cannot be asked.*--print-steps/s),
      [1, 1, 1, 0],
    ]);
  }
  const hung = 'Connection timed out during banner exchange\nConnection to c.test port 22 timed out\n';
  writeFileSync(hosts.c.path('refusal'), hung);
  expect((await deploy(rebuild.replace(' --yes', ''))).out).toContain('c.test counts as down');

  rmSync(hosts.c.path('refusal'));
  rmSync(hosts.b.path('usr/local/bin/fencepost'));
  symlinkSync('/opt/fencepost-10.0.0-linux-x64-0/bin/fencepost', hosts.b.path('usr/local/bin/fencepost'));
  const downgrade = await deploy('upgrade --yes');
  expect([downgrade.code, downgrade.err]).toEqual([3, expect.stringContaining('b.test has 10.0.0')]);
});

test('a bearer token is revoked while a host is down, and that host catches up later', async (context) => {
  const { hosts, read, deploy } = await site(context);
  hosts.c.powerOff();
  expect(await deploy('revoke billing')).toMatchObject({ code: 1 });
  const leaderless = await deploy('revoke billing --yes', undefined, 'exit 3');
  expect([leaderless.code, leaderless.err]).toEqual([3, expect.stringContaining('has no leader')]);
  const { code, out } = await deploy('revoke billing --yes', undefined, '[ $1 != health ] || exit 1');
  expect(code).toBe(0);
  expect(out).toMatch(
    /Left for you:.*keeps its old files.*revoked bearer tokens of billing.*run: fencepost deploy sync --dir shop/s,
  );
  const knowsBilling = (): boolean[] =>
    ['a', 'b', 'c'].map((host) => read(`${host}.test/etc/fencepost/access.yaml`).includes('billing'));
  expect(knowsBilling()).toEqual([false, false, true]);
  mkdirSync(hosts.c.path('run'));
  const denied = await deploy('exec -- health', undefined, 'echo UNAUTHENTICATED: health >&2; exit 3');
  expect([denied.code, denied.err]).toEqual([3, expect.stringContaining('Run: fencepost deploy sync --dir shop')]);
  expect(await deploy('sync')).toMatchObject({ code: 0 });
  expect(knowsBilling()).toEqual([false, false, false]);
});

test('what a login prints reaches no data, and a failed guard leaves no keys behind', async (context) => {
  const { hosts, read, deploy } = await site(context);
  for (const host of Object.values(hosts)) writeFileSync(host.path('greeting'), 'Welcome!\n');
  const failed = await deploy('upgrade --yes', undefined, 'exit 1');
  expect([failed.code, failed.commands]).toEqual([3, ['member can-stop --timeout 2m n1']]);
  expect(readdirSync(hosts.a.path('root'))).toEqual([]);

  writeFileSync(hosts.c.path('var/lib/fencepost/proof'), 'the data');
  expect(await deploy('move n3=d.test --yes --skip-checks')).toMatchObject({ code: 0 });
  const [copy = ''] = readdirSync(hosts.d.path('root'));
  expect(read(`d.test/root/${copy}/proof`)).toBe('the data');
  expect([tracesOn(hosts.c), (await deploy('move n3=d.test --dry-run --skip-checks')).code]).toEqual([[], 0]);
});

test("a restore leaves no backup on a host, and keeps a host's own file of that name", async (context) => {
  const { folder, hosts, read, deploy } = await emptySite(context);
  // The fixture is a backup of the cluster "test".
  await deploy(`${CREATE.replace('shop', 'test')} --skip-checks`);
  cpSync('test/server/storage/backup/fixtures/format-1.backup', join(folder, 'shop.backup'));
  writeFileSync(hosts.a.path('root/shop.backup'), 'mine');
  const { code, out, err } = await deploy('restore shop.backup --grant-freeze 62s --yes --skip-checks');
  expect(code, out + err).toBe(0);
  expect([read('a.test/root/shop.backup'), readdirSync(hosts.b.path('root'))]).toEqual(['mine', []]);

  const backup = read('shop.backup');
  const saved = await deploy('exec -- snapshot save shop.backup');
  expect([saved.code, saved.err, read('shop.backup')]).toEqual([
    1,
    expect.stringContaining('another incarnation'),
    backup,
  ]);
});

test('nodes before 0.8.0 are upgraded only if all are stopped', async (context) => {
  const { hosts, deploy, starts } = await site(context);
  const { a, b, c } = hosts;
  const [installed = ''] = readdirSync(b.path('opt'));
  symlinkSync(installed, b.path('opt/fencepost-0.7.0-linux-x64'));
  rmSync(b.path('usr/local/bin/fencepost'));
  symlinkSync('/opt/fencepost-0.7.0-linux-x64/bin/fencepost', b.path('usr/local/bin/fencepost'));
  for (const words of ['upgrade', 'add-node n4=d.test']) {
    const { code, err } = await deploy(`${words} --yes --skip-checks`);
    const advice = /b\.test runs 0\.7\.0.*command of 0\.8\.0, or stop all nodes/s;
    expect([code, err, starts()]).toEqual([3, expect.stringMatching(advice), [1, 1, 1, 0]]);
  }

  for (const host of [a, b, c]) {
    host.powerOff();
    mkdirSync(host.path('run'));
  }
  const { code, commands } = await deploy('upgrade --yes');
  expect([code, commands, starts()]).toEqual([0, ['health --wait 2m'], [2, 2, 2, 0]]);
});

test('a directory with an unfinished task of init opens, and says how to finish that task', async (context) => {
  const { folder, read, deploy } = await site(context);
  const record = JSON.parse(read('shop/cluster.json')) as { latest: object };
  // This is how 0.7.0 recorded the pause in a change of the CAs.
  const progress = {
    command: '--rotate-ca',
    laterRun: [['switch-ca']],
    repeats: false,
    fingerprint: '',
    done: 1,
    chores: [],
  };
  const latest = { ...record.latest, flags: '--rotate-ca', request: undefined, progress };
  writeFileSync(join(folder, 'shop/cluster.json'), JSON.stringify({ ...record, latest }));
  const { code, err } = await deploy('upgrade --dry-run');
  expect([code, err]).toEqual([0, expect.stringMatching(/unfinished task: init --rotate-ca.*command of 0\.8\.0/)]);
});
