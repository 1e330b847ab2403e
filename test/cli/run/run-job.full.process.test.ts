/** Tests `fencepost run` as a job: its terminal, its descriptors, a hang-up, and its own death. Needs Linux. */
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import type { Domain } from '../../../src/base/ids.js';
import { readProcess, readProcesses } from '../../../src/base/os/watchdog/process-table.js';
import type { ProcessNode } from '../../../src/testing/processes/nodes.js';
import { until } from '../../support/until.js';
import { Child } from '../../support/processes/child.js';
import { ProcessCluster } from '../../support/processes/cluster.js';
import { firstEnd } from '../../support/processes/history.js';
import { commandOf } from '../../support/processes/package.js';

const IDLES = 'echo $PPID > wrapper; echo $$ > pid; while :; do sleep 0.05; done';
/** Starts an orphan that ignores SIGTERM. `prefix` can change its environment. */
const orphan = (name: string, prefix = ''): string =>
  `(${prefix} sh -c 'trap "" TERM; echo $$ > ${name}; exec sleep 60' &)`;

let cluster: ProcessCluster;
let node: ProcessNode;
let folder = '';
let domain = '' as Domain;
let domains = 0;
let run = '';
const shells: Child[] = [];

beforeAll(async () => {
  cluster = await ProcessCluster.started({
    nodes: 1,
    config: { heartbeatMs: 50, electionMinMs: 200, electionMaxMs: 400 },
  });
  node = await cluster.untilLeader();
});
afterAll(() => cluster[Symbol.asyncDispose]());
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'fencepost-job-'));
  domain = `jobs/${++domains}` as Domain;
  run = `"$NODE" "$MAIN" run ${domain} --kill-after-ms 100`;
});
afterEach(async () => {
  // The watchdog then ends the command.
  const wrapper = existsSync(join(folder, 'wrapper')) ? await pidIn('wrapper') : undefined;
  if (wrapper !== undefined && runs(wrapper)) process.kill(wrapper, 'SIGKILL');
  for (const child of shells.splice(0)) child.signal('SIGKILL');
  rmSync(folder, { recursive: true, force: true });
});

/** Starts a program in its own session, in a folder whose file `job` contains `script`. */
function start(script: string, program: string, ...args: string[]): Child {
  writeFileSync(join(folder, 'job'), script);
  const variables = { FENCEPOST_ENDPOINTS: node.clientAddress, NODE: process.execPath, MAIN: commandOf() };
  const env = { ...process.env, ...variables, SHELL: '/bin/sh', HISTFILE: '', TERM: 'dumb' };
  const child = new Child(program, args, { cwd: folder, detached: true, env, stdio: 'pipe' });
  shells.push(child);
  return child;
}

/** Types `line` into an interactive shell on a new terminal. Returns a function that types more. */
function terminal(script: string, line: string): (keys: string) => void {
  const { stdin } = start(script, 'script', '-qec', 'exec bash --norc --noediting -i', '/dev/null').process;
  stdin?.write(`${line}\n`);
  return (keys) => stdin?.write(keys);
}

const output = (): string => shells.map((shell) => shell.output).join('');
const shows = (text: string): Promise<unknown> => until(JSON.stringify(text), () => output().includes(text));
const runs = (pid: number): boolean => readProcess(pid)?.zombie === false;
const ends = (pid: number): Promise<unknown> => until(`the end of ${pid}`, () => !runs(pid));
const isSuspended = (pid: number): boolean => readFileSync(`/proc/${pid}/stat`, 'latin1').includes(') T ');
const state = async () => (await cluster.call(node, { type: 'get', domain, freshness: 'linearizable' })).answer;

async function pidIn(name: string): Promise<number> {
  const path = join(folder, name);
  await until(path, () => existsSync(path) && readFileSync(path, 'utf8') !== '');
  return Number(readFileSync(path, 'utf8'));
}

describe.runIf(process.platform === 'linux')('without a terminal, fencepost run', () => {
  it.each(['SIGKILL', 'SIGALRM'])('leaves no process behind when its group gets %s', async (signal) => {
    start(`${orphan('orphan')}; trap 'echo stopped; exit' TERM; ${IDLES}`, 'sh', '-c', `exec ${run} -- sh job`);
    const pids = [await pidIn('pid'), await pidIn('orphan')];
    process.kill(-(await pidIn('wrapper')), signal);
    await Promise.all([...pids.map(ends), shows('stopped'), shows('run has died')]);
  });

  it.each([
    ['', true],
    ['--shared', true],
    ['--cool-down 1s', false],
  ])('is killed with the flags "%s", and its watchdog releases after the command: %s', async (flags, releases) => {
    const cleanUp = "trap 'echo stopping; until [ -e go ]; do sleep 0.05; done; exit' TERM";
    // The echo shows that `run` has left the start of the command, and so has instructed the watchdog.
    const script = `${cleanUp}; trap 'echo supervised' USR2; kill -USR2 $PPID; ${IDLES}`;
    const line = `${run} --ttl 1h --kill-after-ms 600000 --endpoints ${node.clientAddress} ${flags} -- sh job`;
    const shell = start(script, 'sh', '-c', `FENCEPOST_ENDPOINTS=invalid exec ${line}`);
    await shows('supervised');
    shell.signal('SIGKILL');
    await shows('stopping');
    expect((await state()).lease).toBeDefined();
    writeFileSync(join(folder, 'go'), '');
    // The watchdog keeps the output open.
    await shell.exited;
    expect((await state()).lease === undefined).toBe(releases);
    if (releases) expect(await firstEnd(cluster, domain)).toEqual(['released', 'abandoned']);
  });

  it('stops a command at its time limit, even one that ignores the signal, and releases', async () => {
    const shell = start(`trap '' TERM; exec sleep 600`, 'sh', '-c', `exec ${run} --ttl 1h --time-limit 0.3s -- sh job`);
    expect(await shell.untilExit()).toBe(124);
    expect(shell.stderr).toContain('The time limit of 300 ms has passed');
    expect(await firstEnd(cluster, domain)).toEqual(['released', 'time limit']);
  });

  it.each([
    ['run', 'exit 0', ''],
    ['lock', 'exit 3', 'failed with exit code 3'],
    ['elect', 'kill -KILL $$', 'failed with signal SIGKILL'],
  ])('records the outcome under %s of "%s"', async (name, script, note) => {
    await start(script, 'sh', '-c', `exec "$NODE" "$MAIN" ${name} ${domain} -- sh job`).exited;
    expect(await firstEnd(cluster, domain)).toEqual(['released', note]);
  });

  it.each(['run', 'elect'])('ends the command of a killed %s within the crash grace', async (name) => {
    // With a cool-down the watchdog does not release, so only the grace can end the lease.
    const line = `exec "$NODE" "$MAIN" ${name} ${domain} --ttl 1h --cool-down 1ms --crash-grace 3s`;
    const holder = start(`trap '' TERM; ${IDLES}`, 'sh', '-c', `${line} -- sh job`);
    const pid = await pidIn('pid');
    const successor = start('', 'sh', '-c', `${line} ${name === 'run' ? '--wait 1h' : ''} -- true`);
    await until('the successor to queue', async () => (await state()).queueLength === 1);
    holder.signal('SIGKILL');
    expect(await firstEnd(cluster, domain)).toEqual(['expired', expect.stringContaining('crash grace')]);
    expect(runs(pid)).toBe(false);
    expect(await successor.untilExit()).toBe(0);
  });

  it('lets a lease with a cool-down expire after the time limit', async () => {
    const shell = start('', 'sh', '-c', `exec ${run} --ttl 1h --cool-down 1s --time-limit 0.1s -- sleep 600`);
    expect(await shell.untilExit()).toBe(124);
    expect(shell.stderr).not.toContain('progress');
    expect((await state()).lease).toBeDefined();
  });

  it('replaces a watchdog that was killed', async () => {
    start(IDLES, 'sh', '-c', `exec ${run} -- sh job`);
    const [pid, wrapper] = [await pidIn('pid'), await pidIn('wrapper')];
    const watchdog = (): number | undefined =>
      readProcesses().find((one) => one.parent === wrapper && one.pid === one.session && one.pid !== pid)?.pid;
    const first = watchdog() ?? expect.unreachable();
    process.kill(first, 'SIGKILL');
    await until('another watchdog', () => (watchdog() ?? first) !== first);
    // `run` handles this signal only after it has instructed the new watchdog.
    process.kill(pid, 'SIGSTOP');
    // SIGUSR1 would overtake a pending SIGSTOP, and end the command.
    await until('the stop', () => isSuspended(pid));
    process.kill(wrapper, 'SIGUSR1');
    // SIGUSR1 is the bit 0x200. A SIGCHLD may be pending too.
    await until('SIGUSR1', () => /ShdPnd:\s*\w+200\n/.test(readFileSync(`/proc/${pid}/status`, 'latin1')));
    process.kill(wrapper, 'SIGKILL');
    await ends(pid);
  });

  it('survives a hang-up under nohup, and so does its command', async () => {
    start(`trap 'exit 9' TERM; ${IDLES}`, 'sh', '-c', `trap : HUP; nohup ${run} -- sh job; echo code=$?`);
    const wrapper = await pidIn('wrapper');
    await pidIn('pid');
    process.kill(-(readProcess(wrapper)?.group ?? expect.unreachable()), 'SIGHUP');
    // A forwarded SIGHUP would end the command within this time.
    const sent = Date.now();
    await until('a pause', () => Date.now() - sent > 500);
    process.kill(wrapper, 'SIGTERM');
    await shows('code=9');
  });

  it('passes on inherited descriptors, and none of its own', async () => {
    const script = 'cat <&3; cat <&7; echo nine >&9; ls /proc/$$/fd; exit';
    start('', 'bash', '-c', `${run} -- sh -c '${script}' 3<<<three 7< <(echo seven) 9>&1; echo code=$?`);
    await shows('code=');
    // Node's own descriptors are below 30. Higher ones come from bash, or from whatever started the tests.
    const words = output()
      .split('\n')
      .filter((word) => !(Number(word) >= 30));
    expect(words.join(' ')).toBe('three seven nine 0 1 2 3 7 9 code=0 ');
  });
});

describe.runIf(process.platform === 'linux')('on a terminal, fencepost run', () => {
  it('lets the command read /dev/tty, and delivers each signal once', async () => {
    const script = `const fs = require('fs');
      let count = 0;
      process.on('SIGINT', () => console.log('interrupt', ++count)).on('SIGTERM', () => process.exit(count));
      fs.writeFileSync('wrapper', String(process.ppid));
      const line = Buffer.alloc(5);
      fs.readSync(fs.openSync('/dev/tty', 'r'), line);
      console.log('got', line.toString());
      setTimeout(() => {}, 60_000);`;
    const type = terminal(script, `${run} -- "$NODE" job; echo code=$?`);
    const wrapper = await pidIn('wrapper');
    type('word\n');
    await shows('got word');
    type('\x03');
    await shows('interrupt 1');
    process.kill(wrapper, 'SIGTERM');
    await shows('code=1\r');
  });

  it.each([
    ['on the terminal', ''],
    ['with redirected streams', '</dev/null >/dev/null 2>&1'],
  ])('suspends a command %s, and kills it at the deadline', async (_, streams) => {
    const script = 'echo $$ > pid; exec sleep 60';
    const type = terminal(script, `${run} --ttl-ms 3000 -- sh job ${streams}`);
    const pid = await pidIn('pid');
    type('\x1a');
    await shows('Stopped');
    await until('a suspended command', () => isSuspended(pid));
    type('fg\n');
    await until('a continued command', () => !isSuspended(pid));
    type('\x1a');
    await ends(pid);
    type('fg; echo code=$?\n');
    await shows('code=124');
  });

  it('stops the descendants at a loss, but not the rest of the pipeline', async () => {
    const script = `${orphan('marked')}; ${orphan('bare', 'env -i')}; ${IDLES}`;
    terminal(script, `${run} --ttl-ms 3000 -- sh job | (cat; echo reader=$?)`);
    const pids = [await pidIn('pid'), await pidIn('marked'), await pidIn('bare')];
    const { token } = (await state()).lease ?? expect.unreachable();
    await cluster.call(node, { type: 'forceRelease', domain, token, note: 'stuck' });
    await Promise.all([...pids.map(ends), shows('reader=0')]);
  });

  it('ends with its command when the terminal hangs up, unless nohup started it', async () => {
    const kept = `nohup ${run} --slots 2 -- sh -c 'echo $$ > kept; exec sleep 60' &`;
    terminal(IDLES, `${kept} ${run} --slots 2 -- sh job`);
    const [pid, wrapper, keptPid] = [await pidIn('pid'), await pidIn('wrapper'), await pidIn('kept')];
    shells.at(-1)?.signal('SIGKILL');
    await Promise.all([ends(pid), ends(wrapper)]);
    expect(runs(keptPid)).toBe(true);
    process.kill(keptPid, 'SIGTERM');
  });

  it('runs an interactive shell, which has its own job control', async () => {
    const type = terminal('echo $$ > pid; exec sleep 60', `${run} -- bash --norc --noediting -i; echo code=$?`);
    type('sh job\n');
    await pidIn('pid');
    type('\x03');
    await ends(await pidIn('pid'));
    type('exit 7\n');
    await shows('code=7');
    expect(output()).not.toContain('no job control');
  });

  it('does not wait for the rest of its pipeline when the shell is gone', async () => {
    const script = `trap 'exit' USR1; ${IDLES}`;
    const type = terminal(script, 'bash --norc --noediting -i');
    type(`${run} -- sh job | cat & disown\n`);
    const [pid, wrapper] = [await pidIn('pid'), await pidIn('wrapper')];
    const shell = readProcess(wrapper)?.parent ?? expect.unreachable();
    type('exit\n');
    await ends(shell);
    process.kill(pid, 'SIGUSR1');
    await ends(wrapper);
    expect((await state()).lease).toBeUndefined();
  });

  it('leaves no process behind after SIGKILL, and spares the script that started it', async () => {
    terminal(`${orphan('orphan')}; ${IDLES}`, `sh -c '${run} -- sh job; echo code=$?; read line; echo got=$line'`);
    const pids = [await pidIn('pid'), await pidIn('orphan')];
    const wrapper = await pidIn('wrapper');
    const script = readProcess(wrapper)?.parent ?? expect.unreachable();
    process.kill(wrapper, 'SIGKILL');
    await Promise.all([...pids.map(ends), shows('code=137')]);
    expect(runs(script)).toBe(true);
  });

  it('shows the holder and the position while it waits, and leaves the queue on Ctrl-C', async () => {
    start(IDLES, 'sh', '-c', `exec ${run} --holder first -- sh job`);
    await pidIn('pid');
    const ahead = start(IDLES, 'sh', '-c', `exec ${run} --wait-ms 60000 -- true`);
    await until('a waiter', async () => (await state()).queueLength === 1);
    const type = terminal(IDLES, `${run} --wait-ms 60000 -- true`);
    await shows('position 2 in the queue');
    ahead.signal('SIGTERM');
    await shows('position 1 in the queue');
    expect(output().match(new RegExp(`Waiting for ${domain}, held by first since`, 'g'))).toHaveLength(2);
    type('\x03');
    await until('an empty queue', async () => (await state()).queueLength === 0);
    type('echo code=$?\n');
    await shows('code=130');
  });

  it('releases the lease at Ctrl-C, and ends the loop of a script', async () => {
    const type = terminal(IDLES, `bash -c 'for job in job /dev/null; do ${run} -- sh $job; done'`);
    const [wrapper] = [await pidIn('wrapper'), await pidIn('pid')];
    type('\x03');
    await ends(wrapper);
    type('echo code=$?\n');
    await shows('code=130');
    expect((await state()).lease).toBeUndefined();
  });
});
