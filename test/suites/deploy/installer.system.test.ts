/** Runs `install.sh` out of order, twice and with interruptions. A script stands in for the server, and no node starts. */
import { spawnSync } from 'node:child_process';
import { cpSync, existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, type TestContext } from 'vitest';
import { deployed } from '../../cli/deploy/kit.js';
import { temporaryFolder } from '../../support/cleanup.js';
import { Child, execute, type Result } from '../../support/processes/child.js';
import { requireRelease } from '../compat/history.js';
import { Host, installStandIns } from './host.js';

/** Writes its second argument as the data. Like the real command, a move retires its source and rejects a retired one. */
const SERVER = `#!/bin/sh
case $1 in version | config) exit ;; esac
for to; do :; done
if [ "$1" = move ]; then
  [ -e /var/lib/fencepost/state ] && [ ! -e /var/lib/fencepost/RETIRED ] || exit 1
  echo "it was moved to $to; see the manual" >/var/lib/fencepost/RETIRED
fi
printf %s "$2" >"$to/state"`;

/** Kills the installer in place of the rename whose number is in the file `countdown`. */
const MV = `#!/bin/sh
left=$(($(cat countdown) - 1))
echo $left >countdown
[ $left != 0 ] || { kill -9 "$(cat installer)" && exit 1; }
exec /bin/mv "$@"`;

async function site(context: TestContext) {
  context.skip(spawnSync('unshare', ['--mount', 'true']).status !== 0, 'needs root and unshare');
  const shop = await deployed('--node n1=a.test --client billing=billing/');
  const cwd = temporaryFolder();
  const env = { PATH: `${installStandIns(cwd)}:/usr/bin:/bin`, HOSTS: cwd };
  const host = new Host(join(cwd, 'a.test'));
  for (const [name, text] of Object.entries({ fencepost: SERVER, mv: MV }))
    writeFileSync(host.path(`usr/local/bin/${name}`), text, { mode: 0o755 });
  const attempt = (words = '', killAt = 0): Promise<Result> => {
    cpSync(shop.path('n1'), host.path('root/n1'), { recursive: true });
    const script = `echo ${killAt} >countdown; sh -c 'echo $$ >installer; exec sh n1/install.sh --no-start ${words}'; exit`;
    return new Child('ssh', ['root@a.test', script], { env }).result();
  };
  const install = async (words = ''): Promise<void> => {
    const { code, stderr } = await attempt(words);
    if (code !== 0) throw new Error(stderr);
  };
  /** Returns a function that puts today's directory back. */
  const backUp = (): (() => void) => {
    const copy = temporaryFolder();
    cpSync(shop.folder, copy, { recursive: true });
    return () => {
      rmSync(shop.folder, { recursive: true });
      cpSync(copy, shop.folder, { recursive: true });
    };
  };
  const state = (): string => readFileSync(host.path('var/lib/fencepost/state'), 'utf8');
  return { ...shop, host, attempt, install, backUp, state };
}

test('a host rejects an older copy, however many runs it has had, until the operator gives up the newer one', async (context) => {
  const { deploy, install, backUp, host } = await site(context);
  const useOlder = backUp();
  await deploy('revoke billing');
  await install();
  const useNewer = backUp();
  useOlder();
  for (const words of ['', '--check', '--empty']) {
    await expect(install(words)).rejects.toThrow(/this host has:\n\n {2}\S+ deploy revoke billing\n\n.*is lost/);
    await deploy('renew');
  }
  expect(readFileSync(host.path('etc/fencepost/access.yaml'), 'utf8')).not.toContain('billing');
  rmSync(host.path('etc/fencepost/runs.txt'));
  await install();
  useNewer();
  await expect(install()).rejects.toThrow('out of date');
});

test('a host of 0.5.0 takes a new folder, and then rejects the access file of its old one', async (context) => {
  const { deploy, install, backUp, path } = await site(context);
  const release = { version: '0.5.0', commit: 'f1b77961661b31966cafff6af7449177e0d7a281' };
  await requireRelease(release, context);
  const { stdout } = await execute('git', ['show', `${release.commit}:cluster/systemd/install.sh`]);
  writeFileSync(path('n1/install.sh'), stdout);
  for (const file of ['runs.txt', 'n1/runs.txt']) rmSync(path(file));
  await install();
  const useOlder = backUp();
  rmSync(path('n1/install.sh'));
  await deploy('revoke billing');
  await install();
  useOlder();
  await expect(install()).rejects.toThrow('access.yaml');
  rmSync(path('n1/install.sh'));
  await deploy('renew');
  await expect(install()).rejects.toThrow('out of date');
});

test('only the first installation and a rebuild let a node bootstrap', async (context) => {
  const { install, host } = await site(context);
  const permit = host.path('var/lib/fencepost/BOOTSTRAP');
  for (const [words, permits] of [
    ['--form', true],
    ['--form', false],
    ['', false],
    ['--empty', false],
    ['--bootstrap=5', true],
    ['-- recover --from old', true],
    ['-- snapshot restore backup', true],
    ['-- snapshot restore backup', false],
    ['-- move there', false],
  ] as const) {
    await install(words);
    expect(existsSync(permit), words).toBe(permits);
    rmSync(permit, { force: true });
  }
});

test('the steps of an earlier rebuild keep the data after later tasks, but a cluster can move back', async (context) => {
  const { install, state } = await site(context);
  for (const words of [
    '--bootstrap=5',
    '-- snapshot first',
    '',
    '-- snapshot second',
    '-- snapshot first',
    '--bootstrap=5',
  ])
    await install(words);
  expect(state()).toBe('second');
  for (const place of ['here', 'there', 'here']) await install(`-- move ${place}`);
  expect(state()).toBe('here');
});

test(
  'an installer that is killed at any rename can be run again, also with newer files',
  { tags: ['full'], timeout: 300_000 },
  async (context) => {
    const { deploy, install, attempt, state, host } = await site(context);
    await install('-- snapshot 0');
    let rename = 0;
    for (let wasKilled = true; wasKilled;) {
      rename++;
      await deploy('renew');
      wasKilled = (await attempt(`-- move ${rename}`, rename)).code !== 0;
      await deploy('renew');
      await install(`-- move ${rename}`);
      expect(state()).toBe(String(rename));
      // Each move sets one directory aside, and leaves nothing else.
      expect(readdirSync(host.path('var/lib'))).toHaveLength(rename + 1);
    }
    expect(rename).toBeGreaterThan(10);
  },
);
