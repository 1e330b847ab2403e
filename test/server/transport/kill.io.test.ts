/** Checks the events that other members see when a process is killed. `peerDown` relies on them. */
import { type ChildProcess, fork } from 'node:child_process';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, beforeAll, expect, test } from 'vitest';
import { build } from 'vite';
import type { MemberAddress } from '../../../src/core/raft/types.js';
import { until } from '../../support/until.js';
import { addresses, addressOf, closeAll, closeLater, member, TestNode, track } from './harness.js';

const here = dirname(fileURLToPath(import.meta.url));
// The bundle must be three directories below the root, because the code locates the proto files by a relative path.
const out = join(here, '../../../node_modules/.cache/fencepost-test');

beforeAll(async () => {
  await build({
    configFile: false,
    logLevel: 'error',
    build: {
      ssr: join(here, 'child.ts'),
      outDir: out,
      emptyOutDir: false,
      target: 'node26',
      rolldownOptions: { output: { entryFileNames: 'child.mjs' } },
    },
  });
}, 60_000);
afterEach(closeAll);

/** Runs n2 in a child process. */
function start(list: readonly MemberAddress[]): ChildProcess {
  const child = fork(join(out, 'child.mjs'), [JSON.stringify(list)], {
    stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
  });
  closeLater({
    close: () => {
      child.kill('SIGKILL');
      return Promise.resolve();
    },
  });
  return child;
}

test('killing a process ends its streams and makes a probe report refused, but pausing it does not', async () => {
  const list = await addresses('n1', 'n2');
  const n1 = track(await new TestNode('n1', addressOf(list, 'n1'), list).start());
  const n2 = member('n2');
  const child = start(list);
  await until('n2 speaks', () => n1.messages.length > 0);
  await until('n2 is reached', () => n1.lines.some(({ message }) => message === 'connected to a peer'));
  await until('every stream is open', () => n1.all('hello').length >= 4);
  const probe = async (): Promise<string> => {
    const before = n1.all('probed').length;
    n1.transport.perform({ type: 'probe', node: n2.node });
    return (await until('the probe is over', () => n1.all('probed')[before])).outcome;
  };

  child.kill('SIGSTOP');
  expect(await probe()).toBe('other');
  expect(n1.all('streamEnded')).toEqual([]);
  child.kill('SIGCONT');
  const before = n1.messages.length;
  await until('n2 speaks again', () => n1.messages.length > before);
  expect(n1.all('hello').length).toBe(4);

  child.kill('SIGKILL');
  await until('both streams have ended', () => n1.all('streamEnded').length === 2);
  const ended = n1.events.findLastIndex(({ type }) => type === 'streamEnded');
  expect(await probe()).toBe('refused');
  expect(n1.events.slice(ended).some(({ type }) => type === 'message')).toBe(false);
  expect(n1.all('forwarderLost')).toHaveLength(1);

  const boot = n1.all('hello')[0]?.boot;
  start(list);
  const again = await until('n2 is back', () => n1.all('hello').find((hello) => hello.boot !== boot));
  expect(again.directory).toBe(n2.directory);
});
