/** Follows the steps that `deploy` prints for loopback addresses, where a node runs from its folder. */
import { readdirSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { expect, test } from 'vitest';
import { Child } from '../../support/processes/child.js';
import { fencepost } from '../../support/processes/package.js';
import { endWithTest, temporaryFolder } from '../../support/cleanup.js';
import { loopbackNetwork } from '../../support/loopback.js';
import { until } from '../../support/until.js';

test('one node is marked as started, backed up, moved, restored and recovered by the printed steps', async () => {
  const [cwd, network] = [temporaryFolder(), loopbackNetwork()];
  const env = { PATH: process.env['PATH'], FENCEPOST_FORM_DELAY_MS: '1', FENCEPOST_DISK_FLOOR_BYTES: '0' };
  const program = `'${process.execPath}' '${resolve('dist/cli/main.js')}' `;
  const shell = (line: string): Child =>
    new Child('sh', ['-ec', `export FENCEPOST_CLIENT_DIR=shop/admin; ${line.replaceAll('fencepost ', program)}`], {
      cwd,
      env,
    });
  const sh = async (line: string): Promise<string> => (await shell(line).success()).stdout;
  let node: Child | undefined;
  const follow = async (words: string): Promise<void> => {
    for (const line of (await sh(`fencepost deploy ${words} --dir shop --print-steps`)).split('\n')) {
      if (/^\d+\. Stop/.test(line)) await node?.[Symbol.asyncDispose]();
      else if (line.startsWith('     fencepost start')) node = endWithTest(shell(`exec ${line}`));
      else if (/^ {5}(?!fencepost deploy)/.test(line)) await sh(line);
    }
  };
  const acquire = async (): Promise<number> =>
    Number(await sh('fencepost acquire job --ttl 1h --wait 1m --token-only'));

  await follow(`create --cluster shop --node n1=${network}1`);
  await follow('mark-started');
  await follow(`schedule-backups ${network}1`);
  await until('the warning ends without a restart', async () => !(await sh('fencepost health')).includes('warning'));
  let token = await acquire();
  await follow(`move n1=${network}2`);
  await sh(`fencepost verify job ${token}`);
  const backup = readdirSync(join(cwd, 'shop')).find((name) => name.endsWith('.backup'));
  for (const task of [`restore shop/${backup ?? ''}`, 'recover n1']) {
    await follow(`${task} --grant-freeze 0s`);
    const earlier = token;
    token = await acquire();
    expect(token).toBeGreaterThan(earlier);
    expect(await sh('fencepost health')).not.toContain('warning');
  }
}, 180_000);

test('a node that boots before its clock is set waits, and then serves', async () => {
  const cwd = temporaryFolder();
  const create = `deploy create --print-steps --dir shop --cluster shop --node n1=${loopbackNetwork()}1`;
  await fencepost(create.split(' '), { cwd }).success();
  const clock = `const now = Date.now; Date.now = () => (require('fs').existsSync('clock-is-set') ? now() : 1e12);`;
  writeFileSync(join(cwd, 'clock.cjs'), clock);
  const env = { NODE_OPTIONS: '--require ./clock.cjs', FENCEPOST_FORM_DELAY_MS: '1', FENCEPOST_DISK_FLOOR_BYTES: '0' };
  const boot = async (): Promise<Child> => {
    const node = endWithTest(fencepost(['start', '--form', '--config', 'shop/n1/node.yaml'], { cwd, env }));
    await node.until('the wait', () => node.output.includes('waiting until the certificates are valid'));
    return node;
  };

  const stopped = await boot();
  await stopped.kill('SIGTERM');
  expect(stopped.exit).toBe(0);

  const node = await boot();
  node.signal('SIGHUP');
  writeFileSync(join(cwd, 'clock-is-set'), '');
  await fencepost(['health', '--wait', '1m'], { cwd, env: { FENCEPOST_CLIENT_DIR: 'shop/admin' } }).success();
}, 120_000);
