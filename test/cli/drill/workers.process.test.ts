/** Drills workers of many shapes, and checks that no process or folder is left. */
import { readdirSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { readProcesses, readVariable } from '../../../src/base/os/watchdog/process-table.js';
import { temporaryFolder } from '../../support/cleanup.js';
import { FULL_TAG } from '../../support/gate.js';
import { until } from '../../support/until.js';
import { type Child, execute } from '../../support/processes/child.js';
import { commandOf, fencepost, ROOT } from '../../support/processes/package.js';

/** Each of these would break a node, a worker or the drill's client if it got through. */
const INHERITED = {
  FENCEPOST_ENDPOINTS: 'not an address',
  FENCEPOST_API_ENDPOINTS: 'not an address',
  FENCEPOST_CLIENT_DIR: '/missing',
  FENCEPOST_CA_FILE: '/missing',
  FENCEPOST_BEARER_TOKEN_FILE: '/missing',
  FENCEPOST_ACCESS_FILE: '/missing',
};

interface Options {
  readonly check?: string;
  readonly duration?: string;
  readonly expiryOnly?: boolean;
  readonly meanwhile?: (child: Child) => Promise<void>;
}

/** Runs a drill to its end. Its commands share the scratch folder `$DATA`. */
async function drill(
  worker: readonly string[],
  { check = 'true', duration = '8s', expiryOnly = false, meanwhile }: Options = {},
): Promise<Child> {
  const env = { ...INHERITED, TMPDIR: temporaryFolder(), DATA: temporaryFolder() };
  const flags = ['--seed', '1', '--duration', duration, '--workers', '2', '--check', check];
  if (expiryOnly) flags.push('--expiry-only');
  await using child = fencepost(['drill', ...flags, '--', ...worker], { env, cwd: ROOT, detached: true });
  await meanwhile?.(child);
  await child.exited;
  await until('all processes to end', () => readProcesses().every(({ pid }) => readVariable(pid, 'DATA') !== env.DATA));
  await until('an empty temporary folder', () => readdirSync(env.TMPDIR).length === 0);
  return child;
}

function script(body: string): string[] {
  const head = `import { appendFileSync } from 'node:fs';
    import { setTimeout as sleep } from 'node:timers/promises';
    import { connect } from 'fencepost';
    const client = connect({ holder: 'the same in all copies' });
    const survive = (error) => { if (error.code !== 'LEASE_LOST') throw error; };
    const options = { ttlMs: 3000, waitMs: 60000 };
    const log = (line) => appendFileSync(process.env.DATA + '/log', line + '\\n');`;
  return [process.execPath, '--input-type=module', '--eval', `${head}\n${body}`];
}

const RUN = [process.execPath, commandOf(), 'run', 'job', '--ttl', '3s', '--wait', '1m', '--'];
/** Fails if a stale holder has logged its token after a successor. */
const IN_ORDER = 'LC_ALL=C sort -c "$DATA/log"';

it.each([
  ['is missing', ['./missing'], 2, /cannot start the worker.*missing ENOENT/s],
  ['exits at once', ['sh', '-c', 'sleep 600 & echo oops; exit 7'], 3, /\| oops.*code 7 before it took a lease/s],
])('reports a worker that %s', async (_, worker, code, message) => {
  const { exit, stderr } = await drill(worker);
  expect([exit, stderr]).toEqual([code, expect.stringMatching(message)]);
});

describe('a drill', { tags: [FULL_TAG] }, () => {
  it.each(['SIGINT', 'SIGKILL'] as const)('leaves nothing after %s during a pause', async (signal) => {
    const meanwhile = async (child: Child): Promise<void> => {
      await child.untilOutput(/is paused/);
      child.signalGroup(signal);
    };
    const { exit } = await drill([...RUN, 'env', '-u', 'FENCING_RUN', 'sleep', '600'], { meanwhile, expiryOnly: true });
    expect(exit).toBe(signal);
  });

  const CURL = `call() { curl -sS -H 'Content-Type: application/json' -d "$2" "\${FENCEPOST_API_ENDPOINTS%%,*}/fencepost.v1.LeaseService/$1"; }
    token=$(call 'Acquire?wait=true' '{"domain": "a/b", "holder": "h", "ttlMs": 3000, "waitMs": 60000}' | jq -er .granted.token)
    sleep 1; echo "$token" >> "$DATA/log"
    call Release '{"lease": {"domain": "a/b", "token": "'$token'"}}'`;

  it.each([
    ['a one-shot job over JSON', '8s', ['sh', '-ec', CURL]],
    [
      'leases of 20 ms beside a lease without a successor',
      '8s',
      script(`await client.acquire('members/' + process.pid, options);
        for (;;) await client.withLease('a', options, ({ token }) => sleep(20).then(() => log(token))).catch(survive);`),
    ],
    [
      'work that is much longer than its TTL',
      '30s',
      script(
        `for (;;) await client.withLease('a', options, ({ token }) => sleep(7000).then(() => log(token))).catch(survive);`,
      ),
    ],
    [
      'a leader that crashes after the loss',
      '8s',
      script(`await client.elect('a', { ttlMs: 3000 }, async (lease) => {
        while (lease.isHeld()) await sleep(100).then(() => log(lease.token));
        process.exit(1);
      });`),
    ],
    [
      'a scheduled job that never waits',
      '30s',
      script(`for (; ; await sleep(2000)) {
        const lease = await client.tryAcquire('a', { ttlMs: 3000 });
        if (lease) await sleep(200).then(() => log(lease.token)).then(() => lease.release());
      }`),
    ],
  ])('provokes a stale write from %s', async (_, duration, worker) => {
    const { exit, output } = await drill(worker, { check: IN_ORDER, duration });
    expect([exit, output]).toEqual([1, expect.stringContaining('disorder')]);
  });

  // Other faults can repeat a job too, so this worker reports where it was paused instead of running a queue.
  it.each([
    { kind: 'waits', waitMs: 60_000, steps: 'release wait', verdict: 'paused a waiter for 5 s' },
    { kind: 'never waits', waitMs: 0, steps: 'release', verdict: 'Not tested: a pause of a waiter' },
  ])('pauses a job that $kind outside its work', async ({ waitMs, steps, verdict }) => {
    const worker = script(`let step = 'idle', tickedAt = performance.now();
      const enter = (next) => {
        if (performance.now() - tickedAt > options.ttlMs) log(step);
        [step, tickedAt] = [next, performance.now()];
      };
      setInterval(() => enter(step), 100);
      for (; ; await sleep(50)) {
        enter('wait');
        const lease = await client.acquire('a', { ...options, waitMs: ${waitMs} }).catch(() => undefined);
        enter('work');
        if (lease === undefined) continue;
        await sleep(200);
        enter('release');
        await lease.release();
        enter('idle');
      }`);
    const check = `xargs < "$DATA/log" | grep '^${steps}'`;
    const { exit, output } = await drill(worker, { check, duration: '15s' });
    expect([exit, output]).toEqual([0, expect.stringContaining(verdict)]);
  });

  it('pauses the command of `run`, which has its own process group', async () => {
    const loop = 'while sleep 0.1; do echo "$FENCING_TOKEN" >> "$DATA/log"; done';
    // A command that kept running would alternate with its successor dozens of times.
    const { exit, output } = await drill([...RUN, 'sh', '-c', loop], {
      check: 'test "$(uniq "$DATA/log" | wc -l)" -lt 12',
      expiryOnly: true,
    });
    expect(exit, output).toBe(0);
  });

  // The longer hold leaves too few grants for a pass within the usual overtime.
  it.each([1_000, 6_000])('keeps the minimum hold of a scheduled job, %i ms', { timeout: 600_000 }, async (holdMs) => {
    const worker = script(`for (; ; await sleep(100)) {
      const lease = await client.tryAcquire('a', { minHoldMs: ${holdMs} });
      if (lease) await sleep(100, log(lease.grantedAt.getTime())).then(() => lease.release());
    }`);
    const check = `sort -n "$DATA/log" | awk '$1 - last < ${holdMs - 100} { exit 1 } { last = $1 }'`;
    const { exit, output } = await drill(worker, { check, duration: '20s' });
    expect(exit, output).toBe(0);
  });

  it('takes no lease by force with --expiry-only, and says what that leaves out', async () => {
    const worker = script(`await client.elect('a', { ttlMs: 3000 }, async (lease) => {
      while (lease.isHeld()) await sleep(50);
      log(lease.signal.reason.reason);
    });`);
    const check = 'test -s "$DATA/log" && ! grep force "$DATA/log"';
    const { exit, output } = await drill(worker, { check, expiryOnly: true });
    expect([exit, output]).toEqual([0, expect.stringContaining('Not tested: a stale holder that still trusts')]);
  });

  it('lets a worker behind a shell finish its work and its shutdown, beside a permanent lease', async () => {
    const worker = script(`let state = 'idle';
      await client.acquire('members/' + process.pid, options);
      process.on('SIGTERM', () => sleep(500, state).then(log).then(() => process.exit()));
      for (;;) await client.withLease('a', options, async () => {
        await sleep(100); state = 'busy'; await sleep(900); state = 'idle';
      }).catch(survive);`);
    const { exit, output } = await drill(['sh', '-c', '"$@"; :', 'sh', ...worker], {
      check: 'test "$(uniq "$DATA/log")" = idle',
    });
    expect(exit, output).toBe(0);
  });

  it.each([
    ['No worker took a lease', ['sleep', '600']],
    ['compete for a domain', script(`await client.acquire('own/' + process.pid, options); await sleep(600000);`)],
    ['too short for a TTL of 60000 ms', RUN.with(RUN.indexOf('3s'), '1m').concat('sleep', '600')],
  ])('has no result: %s', async (message, worker) => {
    const { exit, stderr } = await drill(worker, { expiryOnly: message.includes('TTL') });
    expect([exit, stderr]).toEqual([3, expect.stringContaining(message)]);
  });

  it('plays the demo', async () => {
    const { stdout, stderr } = await execute(process.execPath, ['scripts/demo/play.js']);
    expect(stdout).toMatch(/REJECTED as stale[^]*With the guard, the balance is correct[^]*the balance is wrong/);
    expect(stdout + stderr).not.toMatch(/ --[a-z]|Not tested|FAILED/);
  });
});
