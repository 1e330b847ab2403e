import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { expect, it, onTestFinished } from 'vitest';
import { Descendants, MARK_VARIABLE } from '../../../src/base/os/watchdog/descendants.js';
import { until } from '../../support/until.js';

it.runIf(process.platform === 'linux')(
  'a step pauses a command that a script started after the last scan',
  async () => {
    const mark = randomUUID();
    // The script leads a group of its own, as under `fencepost run`.
    const options = { detached: true, env: { ...process.env, [MARK_VARIABLE]: mark } };
    const script = spawn('sh', ['-c', 'echo; read line; sleep 600 & echo $!; wait'], options);
    const descendants = new Descendants({ type: 'tree', mark, known: [] });
    onTestFinished(() => {
      descendants.signal('SIGKILL');
    });
    await once(script.stdout, 'data');
    descendants.refresh();
    script.stdin.write('\n');
    const pid = Number(String(await once(script.stdout, 'data')));
    const isStopped = () => readFileSync(`/proc/${pid}/stat`, 'latin1').includes(') T ');

    descendants.signalKnown('SIGSTOP');
    await until('the command to stop', isStopped, { limitMs: 20_000 });
    descendants.signalKnown('SIGCONT');
    expect(isStopped()).toBe(false);
  },
);
