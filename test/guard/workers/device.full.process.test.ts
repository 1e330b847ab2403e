/** Kills and pauses a real device controller that keeps its fences in a file. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { outcomeOf } from '../../../src/guard/core/fenced.js';
import { createFenceFile, durableMemoryFence, fenceFile } from '../../../src/guard/memory.js';
import { builtModule } from '../killed.js';
import { D, lease, PROD } from '../lease.js';
import { temporaryFolder } from '../../support/cleanup.js';
import { Child } from '../../support/processes/child.js';

/** Acts under token 6. It prints each completed step, and sends itself a signal after the step with the given index. */
const CONTROLLER = `
import { promises as fs, writeSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
const [file, last, signal] = process.argv.slice(1);
let steps = 0;
function step(name) {
  writeSync(1, name + '\\n');
  if (steps++ === Number(last)) process.kill(process.pid, signal);
}
function trace(object, names) {
  for (const name of names) {
    const original = object[name].bind(object);
    object[name] = async (...args) => {
      const result = await original(...args);
      if (name === 'open') trace(result, ['writeFile', 'sync', 'close']);
      step(name);
      return result;
    };
  }
}
trace(fs, ['mkdir', 'readdir', 'open', 'rename']);
syncBuiltinESMExports();
const { durableMemoryFence, fenceFile } = await import('${builtModule('guard/memory.js')}');
const guard = await durableMemoryFence({}, fenceFile(file));
step('loaded');
await guard.fenced(${JSON.stringify({ ...PROD, domain: D, token: '6' })}, (act) => act(() => step('acted')));
await guard.close();
step('unlocked');`;

/** A kill loses no unsynced data, so only this order shows that the file and its folder are synced before the action. */
const STEPS = 'mkdir readdir loaded open writeFile sync close rename open sync close acted unlocked'.split(' ');

async function fileAtFive(): Promise<string> {
  const file = join(temporaryFolder(), 'f');
  await createFenceFile(file);
  const guard = await durableMemoryFence({}, fenceFile(file));
  await guard.fenced(lease(5), () => undefined);
  await guard.close();
  return file;
}

function controller(file: string, last: number, signal: NodeJS.Signals): Child {
  return new Child(process.execPath, ['--input-type=module', '-e', CONTROLLER, file, String(last), signal]);
}

it.each([...STEPS.entries()])('keeps its fence through kill -9 after step %i, %s', async (last) => {
  const file = await fileAtFive();
  await using killed = controller(file, last, 'SIGKILL');
  expect(await killed.untilExit(), killed.output).toBe('SIGKILL');
  expect(killed.lines).toEqual(STEPS.slice(0, last + 1));

  const guard = await durableMemoryFence({}, fenceFile(file));
  const fence = killed.lines.includes('rename') ? 6n : 5n;
  expect(await outcomeOf(guard.fenced(lease(fence - 1n), () => undefined))).toEqual({ status: 'stale', fence });
  expect((await outcomeOf(guard.fenced(lease(6), () => undefined))).status).toBe('applied');
  await guard.close();
  expect(readdirSync(`${file}.lock`)).toEqual([]);
});

it('keeps a second controller out while the first is paused', async () => {
  const file = await fileAtFive();
  await using paused = controller(file, STEPS.indexOf('loaded'), 'SIGSTOP');
  await paused.untilOutput(/loaded/);
  await expect(durableMemoryFence({}, fenceFile(file))).rejects.toThrow('is in use');
});
