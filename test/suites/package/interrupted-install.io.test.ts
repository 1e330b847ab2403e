import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { temporaryFolder } from '../../support/cleanup.js';
import { ROOT } from '../../support/processes/package.js';
import { until } from '../../support/until.js';

/** Like npm, it carries on after a signal. It ends once the test has removed its folder. */
const STUBBORN_NPM = `#!/bin/sh
trap '' INT TERM HUP
echo unpacking
while [ -e "$0" ]; do sleep 0.1; done
`;

it.each(['SIGINT', 'SIGTERM', 'SIGHUP'])('%s during the first start leaves no installation running', async (signal) => {
  const clone = temporaryFolder();
  for (const name of ['scripts', 'package.json']) cpSync(join(ROOT, name), join(clone, name), { recursive: true });
  writeFileSync(join(clone, 'npm'), STUBBORN_NPM, { mode: 0o755 });
  const env = { ...process.env, PATH: [clone, process.env['PATH']].join(delimiter) };
  const start = spawn(process.execPath, ['scripts/start.js'], { cwd: clone, env, detached: true });
  onTestFinished(() => void start.kill());
  let output = '';
  start.stdout.on('data', (chunk) => (output += String(chunk)));
  await until('the installation', () => output.includes('unpacking'));

  process.kill(-Number(start.pid), signal);
  expect(await once(start, 'exit')).toEqual([null, signal]);
  await until('the end of every process that shares the output', () => start.stdout.closed);
});
