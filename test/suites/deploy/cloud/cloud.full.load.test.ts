/** Deploys as in a cloud: the operator's machine reaches only a jump host, and the nodes have private addresses. */
import { chmodSync, cpSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { expect, test, type TestContext } from 'vitest';
import { temporaryFolder } from '../../../support/cleanup.js';
import { execute } from '../../../support/processes/child.js';
import { until } from '../../../support/until.js';
import { buildCommit, requireRelease } from '../../compat/history.js';
import { LAST_RELEASE } from '../../compat/releases.js';
import { archiveOfBuild, serverArchive } from '../../package/release-tools.js';
import { type CloudHost, IMAGE, Lab } from './lab.js';

const NUMBERS = [1, 2, 3];
const NODES = NUMBERS.map((at) => `--node n${at}=10.0.1.1${at}`).join(' ');
const ALIASES = NUMBERS.map((at) => `--ssh-host n${at}=web${at}`).join(' ');
const SSH_CONFIG = `UserKnownHostsFile /share/known-hosts
${NUMBERS.map((at) => `Host web${at}\n  HostName 10.0.1.1${at}\n  ProxyJump 10.0.0.1`).join('\n')}`;
const BLOCK_PEERS = 'table inet wall { chain input { type filter hook input priority 0; tcp dport 7201 drop; }; }';
const TIMEOUT = { timeout: 900_000 };

async function cloud(context: TestContext) {
  context.skip(IMAGE === undefined, 'needs root, systemd-nspawn, and the image of .ci/install in FENCEPOST_HOST_IMAGE');
  const lab = new Lab(temporaryFolder());
  context.onTestFinished(() => lab[Symbol.asyncDispose]());
  const [laptop, jump] = [await lab.add('laptop', '10.0.0.2'), await lab.add('jump', '10.0.0.1', '10.0.1.1')];
  const webs = [
    await lab.add('weba', '10.0.1.11'),
    await lab.add('webb', '10.0.1.12'),
    await lab.add('webc', '10.0.1.13'),
  ] as const;
  writeFileSync(join(lab.share, 'known-hosts'), `* ${readFileSync(join(lab.share, 'host-key.pub'), 'utf8')}`);
  for (const host of [laptop, jump]) await host.asUser(`echo '${SSH_CONFIG}' >~/.ssh/config`);

  /** Returns the path of the archive's command on a host. */
  const unpack = async (archive: string): Promise<string> => {
    cpSync(archive, join(lab.share, basename(archive)));
    chmodSync(join(lab.share, basename(archive)), 0o644);
    await execute('tar', ['-xf', archive, '-C', lab.share]);
    return `/share/${basename(archive, '.tar.gz')}/bin/fencepost`;
  };
  const program = await unpack(await serverArchive());
  const attempt = (words: string) =>
    laptop.asUser(`${program} deploy ${words.replace(/( -- |$)/, ' --dir shop$1')} 2>&1`);
  const deploy = async (words: string): Promise<string> => {
    const { code, stdout } = await attempt(words);
    expect(code, stdout).toBe(0);
    return stdout;
  };
  /** Returns the arguments with which `verify` checks the lease. */
  const acquire = async (domain: string): Promise<string> => {
    const { lease } = JSON.parse(await deploy(`exec -- acquire ${domain} --ttl 1h --json`)) as {
      lease: { token: string };
    };
    return `${domain} ${lease.token}`;
  };
  return { lab, laptop, jump, webs, unpack, attempt, deploy, acquire };
}

async function logins(host: CloudHost): Promise<number> {
  return (await host.root('journalctl -u ssh')).split('Accepted publickey').length - 1;
}

test(
  'a cluster behind a jump host is deployed, survives reboots and lost disks, and is removed',
  TIMEOUT,
  async (context) => {
    const { jump, webs, attempt, deploy, acquire } = await cloud(context);
    const [first, second, third] = webs;
    const create = `create --cluster shop --client billing=billing/ --ssh-user ops ${NODES} ${ALIASES}`;
    second.filter(BLOCK_PEERS);
    const blocked = await attempt(create);
    expect([blocked.code, blocked.stdout]).toEqual([3, expect.stringContaining('web1 cannot reach port 7201 of n2')]);
    expect(await first.root('ls /opt')).toBe('');
    second.filter('flush ruleset');

    const before = await logins(first);
    await deploy(create);
    expect(await logins(first)).toBe(before + 1);
    const lease = await acquire('billing/run');
    const isWhole = async (): Promise<string> => {
      const health = await deploy('exec -- health --wait 1m');
      await deploy(`exec -- verify ${lease}`);
      return health;
    };

    for (const host of webs) await host.powerOff();
    for (const host of webs) await host.boot();
    await until('a node to start', async () => (await attempt('exec -- health')).code === 0, { everyMs: 1_000 });
    await isWhole();

    await third.root('systemctl stop fencepost; rm -r /var/lib/fencepost/*; systemctl start fencepost');
    expect(await isWhole()).toContain('n3: repaired at');
    const warnings = await third.root('journalctl -u fencepost -p warning -o cat');
    expect(warnings).toContain('empty');
    expect(warnings).not.toContain('"level":"info"');

    await second.reinstall();
    await deploy('reinstall n2 --yes');
    await deploy('schedule-backups 10.0.0.1');
    await deploy('apply --yes');
    await isWhole();

    await deploy('exec -- snapshot save shop.backup');
    await deploy('restore shop.backup --grant-freeze 1s --yes');
    for (const host of webs) expect(await host.root('ls /root')).toBe('');

    await deploy('destroy --yes');
    const traces =
      'find /opt /etc /usr/local /var/lib /root -name "*fencepost*" -prune; grep fencepost /etc/passwd || :';
    for (const host of webs) expect(await host.root(traces)).toBe('');
    expect(await jump.root('ls /var/lib/fencepost-backup')).toMatch(/^shop.*backup$/);
    expect(await jump.root('systemctl list-timers --all')).not.toContain('fencepost');
  },
);

test('a cluster of the last release is upgraded through the jump host', TIMEOUT, async (context) => {
  await requireRelease(LAST_RELEASE, context);
  const { lab, laptop, jump, webs, unpack, deploy, acquire } = await cloud(context);
  const earlier = await unpack(
    await archiveOfBuild((await buildCommit(LAST_RELEASE.commit)).root, join(lab.folder, 'earlier')),
  );
  const created = await jump.asUser(`${earlier} deploy create --dir shop --cluster shop ${NODES} 2>&1`);
  expect(created.code, created.stdout).toBe(0);

  await deploy(`set-addresses ${ALIASES}`);
  const lease = await acquire('billing/run');
  // An operator whose login needs a second factor opens the connection beforehand.
  await laptop.asUser("sed -i '1i ControlPath ~/.ssh/%C' ~/.ssh/config; ssh -fNM web1 >/dev/null 2>&1");
  const before = await logins(webs[0]);
  await deploy('upgrade --yes');
  expect(await logins(webs[0])).toBe(before);
  await deploy(`exec -- verify ${lease}`);
  for (const host of webs) {
    const commandLine = await host.root('cat /proc/$(systemctl show -p MainPID --value fencepost)/cmdline');
    expect(commandLine).toContain('/opt/fencepost-');
    expect(commandLine).not.toContain(LAST_RELEASE.version);
  }
});
