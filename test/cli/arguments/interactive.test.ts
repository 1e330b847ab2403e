/** What a person at a shell sees: completion, an early notice, and Ctrl-C. These tests run the built command. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { expect, it, onTestFinished } from 'vitest';
import { connect } from '../../../src/client/index.js';
import { startTestServer } from '../../../src/testing/index.js';
import { until } from '../../process/harness/cluster.js';
import { freePort } from '../../support/ports.js';
import { run } from '../kit.js';

function start(...args: string[]) {
  const child = spawn(process.execPath, ['dist/cli/main.js', ...args]);
  onTestFinished(() => void child.kill('SIGKILL'));
  return child;
}

it('bash completes commands, subcommands and flags, but nothing after --', async () => {
  const { out: script } = await run('completion bash');
  const complete = (line: string) => {
    const call = `COMP_WORDS=(fencepost ${line}); COMP_CWORD=$((\${#COMP_WORDS[@]} - 1)); _fencepost; echo "\${COMPREPLY[*]}"`;
    return execFileSync('bash', ['-c', `${script}\n${call}`], { encoding: 'utf8' }).trim();
  };
  expect(['acq', '--json member re', 'acquire a --tt', 'run a -- ls --he'].map(complete)).toEqual([
    'acquire',
    'replace remove',
    '--ttl-ms --ttl',
    '',
  ]);
});

it.each(['get a', 'watch', 'run a true', 'elect a'])('%s reports an unreachable endpoint early', async (line) => {
  const server = await startTestServer();
  await server.stop();
  const child = start('--timeout', '10m', '--endpoints', server.endpoints.join(','), ...line.split(' '));
  expect(String(await once(child.stderr, 'data'))).toMatch(/cannot reach 127\.0\.0\.1:\d+ .*still trying/);
});

it('Ctrl-C withdraws a waiting acquire before the command ends', async () => {
  const server = await startTestServer();
  onTestFinished(() => server.stop());
  await using client = connect({ endpoints: server.endpoints });
  await client.acquire('a');
  const child = start('acquire', 'a', '--wait', 'forever', '--endpoints', server.endpoints.join(','));
  await until('the command waits', async () => (await client.get('a')).queueLength === 1);
  child.kill('SIGINT');
  expect(await once(child, 'exit')).toEqual([null, 'SIGINT']);
  expect((await client.get('a')).queueLength).toBe(0);
});

it('member add gives up on an address without a node after --timeout', async () => {
  const server = await startTestServer();
  onTestFinished(() => server.stop());
  const address = `127.0.0.1:${await freePort()}`;
  const child = start('member', 'add', 'n4', address, '--timeout', '8s', '--endpoints', server.endpoints.join(','));
  expect(await text(child.stderr)).toContain('TIMED_OUT: member: n4 did not respond within 8000 ms');
});
