/**
 * Runs the commands of docs/operations/deploy.md from the server archive, without Node on the path. A host is a loopback
 * address and a folder. The scripts in `hosts` stand in for scp, ssh and systemctl.
 */
import { spawnSync } from 'node:child_process';
import { appendFileSync, cpSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { pathWithoutNode, serverArchive } from '../package/release-tools.js';
import { Child } from '../../support/processes/child.js';
import { POSTGRES, PostgresServer } from '../../support/third-party/postgres.js';
import { temporaryFolder } from '../../support/cleanup.js';
import { loopbackNetwork } from '../../support/loopback.js';
import { until } from '../../support/until.js';
import { Host, installStandIns } from './host.js';

const NETWORK = loopbackNetwork();
const PAGE = readFileSync('docs/operations/deploy.md', 'utf8')
  .replaceAll('192.0.2.', NETWORK)
  .replaceAll('linux-x64', `linux-${process.arch}`);
const [INSTALL = '', WRITE = '', BACK_UP = '', ...UNTESTED] = [...PAGE.matchAll(/^```sh\n(.*?)^```/gms)].map(
  ([, code]) => code,
);

test('the deployment page leads from three empty hosts to a fenced write and a backup', async (context) => {
  const [kind] = POSTGRES;
  if (kind?.bin === undefined) return context.skip('needs PostgreSQL');
  context.skip(spawnSync('unshare', ['--mount', 'true']).status !== 0, 'needs root and unshare');
  await using postgres = await PostgresServer.start(kind);
  const cwd = temporaryFolder();
  const standIns = installStandIns(cwd);
  const hosts = [1, 2, 3, 4].map((number) => new Host(join(cwd, `${NETWORK}${number}`)));
  onTestFinished(() => {
    for (const host of hosts) host.powerOff();
  });
  const archive = await serverArchive();
  cpSync(archive, join(cwd, basename(archive)));
  symlinkSync(join(kind.bin, 'psql'), join(standIns, 'psql'));
  const env = {
    PATH: `${standIns}:${pathWithoutNode(cwd)}:/usr/sbin`,
    HOSTS: cwd,
    DATABASE_URL: `postgres://postgres@127.0.0.1:${postgres.connection.port}/postgres`,
  };
  const start = (script: string): Child => new Child('sh', ['-ec', script], { cwd, env });
  const sh = async (script: string): Promise<string> => (await start(script).success()).stdout;
  const untilLogged = (text: string, count: number): Promise<boolean> =>
    until(text, () => hosts.slice(0, 3).every(({ log }) => log.split(text).length > count), {
      more: () => hosts.map(({ log }) => log).join(''),
    });

  expect([UNTESTED, INSTALL.match(/^\S/gm)?.length, await sh('command -v node || true')]).toEqual([[], 3, '']);
  await sh(INSTALL + WRITE + BACK_UP);
  env.PATH = `${cwd}/${basename(archive, '.tar.gz')}/bin:${env.PATH}`;
  const database = postgres.pool();
  await expect(database.query('insert into invoices values (1)')).rejects.toThrow('billing/run');
  expect(await sh('fencepost snapshot inspect shop.backup')).toMatch(/cluster +shop/);
  await expect(sh('export FENCEPOST_CLIENT_DIR=shop/billing; fencepost acquire orders/eu')).rejects.toThrow(
    'PERMISSION_DENIED',
  );
  expect(await sh(`curl -fsS --cacert shop/admin/ca.pem https://${NETWORK}1:7401/`)).toContain('<title>');

  await sh('fencepost deploy renew --dir shop; fencepost deploy add-client orders=orders/ --dir shop');
  await untilLogged('certificates reloaded', 1);
  await untilLogged('access file loaded', 2);
  await sh('export FENCEPOST_CLIENT_DIR=shop/orders; fencepost acquire orders/eu --ttl 1h --holder survivor');

  const [corrected, first] = ['corrected.tgz', `root@${NETWORK}1`];
  const program = (): Promise<string> => sh(`ssh ${first} readlink /usr/local/bin/fencepost`);
  const original = await program();
  expect(await sh(`scp -r shop/n1 ${first}: && ssh ${first} sh n1/install.sh`)).not.toContain('systemctl restart');
  await sh(`gzip </dev/null | cat ${basename(archive)} - >${corrected}; scp -r ${corrected} ${first}:`);
  for (const words of [corrected, ''])
    expect(await sh(`ssh ${first} sh n1/install.sh ${words}`)).toContain('systemctl restart');
  expect(await program()).not.toBe(original);
  await expect(sh(`ssh ${first} sh n1/install.sh --empty`)).rejects.toThrow('The node is running');

  const install = (folder: string): Promise<string> =>
    sh(`scp -r ${folder} root@${NETWORK}1:; ssh root@${NETWORK}1 sh ${basename(folder)}/install.sh`);
  await expect(install('shop/n2')).rejects.toThrow('This host runs another node');
  await sh(`fencepost deploy create --print-steps --dir again --cluster again --node n1=${NETWORK}1`);
  await expect(install('again/n1')).rejects.toThrow('with another CA');
  appendFileSync(join(cwd, `${NETWORK}1/etc/fencepost/access.yaml`), '# edited\n');
  await expect(install('shop/n1')).rejects.toThrow('access.yaml was edited on this host');

  const leader = await until('a leader', async () => {
    const { stdout } = await start('export FENCEPOST_CLIENT_DIR=shop/admin; fencepost status --json').result();
    return /"leader": ?"n(\d)"/.exec(stdout)?.[1];
  });
  hosts[Number(leader) - 1]?.powerOff();
  await sh(`export FENCEPOST_CLIENT_DIR=shop/billing\n${WRITE.slice(WRITE.indexOf('fencepost run'))}`);
  expect((await database.query('select amount from invoices')).rows).toEqual([{ amount: 100 }, { amount: 100 }]);
  expect(await sh('. shop/orders/env; fencepost get orders/eu')).toContain('survivor');

  const steps = await sh(`fencepost deploy replace-host n${leader}=${NETWORK}4 --print-steps --dir shop`);
  writeFileSync(join(cwd, `shop/n${leader}/keys.json`), '');
  await sh(
    `scp -r shop/n${leader} *.tar.gz root@${NETWORK}4:; ssh root@${NETWORK}4 sh n${leader}/install.sh --no-start *.tar.gz`,
  );
  expect(hosts[3]?.runsNode).toBe(false);
  expect(await sh(`stat -c %a ${NETWORK}4/etc/fencepost/keys.json ${NETWORK}4/var/lib/fencepost`)).toBe('640\n700\n');
  await sh(`ssh root@${NETWORK}4 systemctl enable --now fencepost`);
  await sh(`export FENCEPOST_CLIENT_DIR=shop/admin\n${/fencepost member replace.*/.exec(steps)?.[0] ?? 'false'}`);
  expect(await sh('export FENCEPOST_CLIENT_DIR=shop/admin; fencepost member list')).toContain(`${NETWORK}4:7201`);
}, 600_000);
