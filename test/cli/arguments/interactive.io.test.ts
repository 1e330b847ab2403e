/** What a person at a shell sees: completion, an early notice, and Ctrl-C. These tests run the built command. */
import { execFileSync } from 'node:child_process';
import { expect, it, onTestFinished } from 'vitest';
import { connect } from '../../../src/client/index.js';
import { startTestServer } from '../../../src/testing/index.js';
import { freeAddress } from '../../../src/testing/processes/ports.js';
import { fencepost } from '../../support/processes/package.js';
import { endWithTest } from '../../support/cleanup.js';
import { until } from '../../support/until.js';
import { run } from '../kit.js';

const start = (...words: string[]) => endWithTest(fencepost(words));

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

// These tests mostly wait for the notice.
it.concurrent.each(['get a', 'watch', 'run a true', 'elect a'])(
  '%s reports an unreachable endpoint early',
  async (line) => {
    await using child = fencepost(['--timeout', '10m', '--endpoints', await freeAddress(), ...line.split(' ')]);
    await child.until('a notice', () => child.stderr !== '');
    expect(child.stderr).toMatch(/cannot reach 127\.0\.0\.1:\d+ .*still trying/);
  },
);

it('Ctrl-C withdraws a waiting acquire before the command ends', async () => {
  const server = await startTestServer();
  onTestFinished(() => server.stop());
  await using client = connect({ endpoints: server.endpoints });
  await client.acquire('a');
  const child = start('acquire', 'a', '--wait', 'forever', '--endpoints', server.endpoints.join(','));
  await until('the command waits', async () => (await client.get('a')).queueLength === 1);
  child.signal('SIGINT');
  expect(await child.exited).toBe('SIGINT');
  expect((await client.get('a')).queueLength).toBe(0);
});

it('member add gives up on an address without a node after --timeout', async () => {
  const server = await startTestServer();
  onTestFinished(() => server.stop());
  const address = await freeAddress();
  const child = start('member', 'add', 'n4', address, '--timeout', '8s', '--endpoints', server.endpoints.join(','));
  expect((await child.result()).stderr).toContain('TIMED_OUT: member: n4 did not respond within 8000 ms');
});
