/** Tests `fencepost run` with the built command, a real node and real child commands. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import type { LeaseView } from '../../../src/base/api.js';
import type { Domain } from '../../../src/base/ids.js';
import { freePort } from '../../../src/testing/processes/ports.js';
import type { ProcessNode } from '../../../src/testing/processes/nodes.js';
import { endWithTest, temporaryFolder } from '../../support/cleanup.js';
import { until } from '../../support/until.js';
import { acquireOf } from '../../support/processes/calls.js';
import type { Child } from '../../support/processes/child.js';
import { ProcessCluster } from '../../support/processes/cluster.js';
import { fencepost } from '../../support/processes/package.js';

/** The client detects a loss within a third of this TTL. The node allows three election timeouts as the lowest TTL. */
const TTL = '--ttl-ms 1500';

let cluster: ProcessCluster;
let node: ProcessNode;
const folder = temporaryFolder(afterAll);
let domain = '' as Domain;
let domains = 0;

beforeAll(async () => {
  cluster = await ProcessCluster.started({
    nodes: 1,
    config: { heartbeatMs: 50, electionMinMs: 200, electionMaxMs: 400 },
  });
  node = await cluster.untilLeader();
});
afterAll(async () => {
  await cluster[Symbol.asyncDispose]();
});
beforeEach(() => {
  domain = `jobs/${++domains}` as Domain;
});

/** Starts `fencepost run <flags> <domain> -- <command>`. Scripts write their files to $DIR. */
function start(flags: string, ...command: string[]): Child {
  const words = ['run', ...flags.split(' ').filter((word) => word !== ''), domain, '--', ...command];
  const env = { FENCEPOST_ENDPOINTS: node.clientAddress, DIR: join(folder, String(domains)) };
  return endWithTest(fencepost(words, { detached: true, env }));
}

const sh = (flags: string, script: string): Child => start(flags, 'sh', '-c', `mkdir -p "$DIR"; ${script}`);

/** Waits until a script has written the file, and returns its content. */
async function file(name: string): Promise<string> {
  const path = join(folder, String(domains), name);
  await until(path, () => existsSync(path) && readFileSync(path, 'utf8') !== '');
  return readFileSync(path, 'utf8').trim();
}

async function held(): Promise<LeaseView | undefined> {
  return (await cluster.call(node, { type: 'get', domain, freshness: 'linearizable' })).answer.lease;
}

/** Acquires the domain as another holder, which must succeed at once. */
async function take(): Promise<void> {
  const { answer } = await cluster.call(node, acquireOf(domain, { holder: 'somebody else' }));
  expect(answer.outcome.type).toBe('granted');
}

async function forceRelease(): Promise<void> {
  const lease = await held();
  if (lease === undefined) throw new Error('nobody holds it');
  await cluster.call(node, { type: 'forceRelease', domain, token: lease.token, note: 'stuck for an hour' });
}

const WAITS = 'echo $$ > "$DIR/pid"; while :; do sleep 0.02; done';

describe('a command that ends by itself', () => {
  it('receives the domain and token, passes its exit code through, and frees the domain', async () => {
    const run = sh(
      '--holder worker-a',
      'echo "$FENCING_DOMAIN $FENCING_TOKEN $FENCING_CLUSTER $FENCING_ISSUER"; exit 7',
    );
    expect(await run.exited).toBe(7);
    expect(run.stdout).toMatch(new RegExp(`^${domain} \\d{16} test fencepost:test\\n$`));
    expect(run.stderr).toBe('');
    await take();
  });

  it('keeps its lease past the TTL, with the requested holder and metadata', async () => {
    const run = sh(`${TTL} --holder worker-a --meta app=x`, 'until [ -e "$DIR/stop" ]; do sleep 0.02; done');
    await until('a grant', async () => (await held()) !== undefined);
    const lease = await held();
    expect(lease).toMatchObject({ holder: 'worker-a', metadata: [['app', 'x']], ttlMs: 1_500 });
    const granted = Date.now();
    await until('two TTLs', () => Date.now() - granted > 3_000);
    expect(await held()).toEqual(lease);
    expect(run.process.kill('SIGTERM')).toBe(true);
    expect(await run.exited).toBe('SIGTERM');
  });

  it('may have its own flags, even those that fencepost also has', async () => {
    const run = start('', 'sh', '-c', 'echo "$@"', 'name', '--json', '--help', '--', '-x');
    expect(await run.exited).toBe(0);
    expect(run.stdout).toBe('--json --help -- -x\n');
  });

  it('receives the name of the granted slot', async () => {
    const run = sh('--slots 2', 'echo "$FENCING_DOMAIN"');
    expect(await run.exited).toBe(0);
    expect(run.stdout).toBe(`${domain}#0\n`);
  });
});

describe('fencepost run exits with', () => {
  it('123 when another holder has the domain', async () => {
    await take();
    const run = sh('', 'exit 0');
    expect(await run.exited).toBe(123);
    expect(run.stderr).toContain('was not granted: the domain is held by the lease below');
    expect(run.stderr).toContain('held by somebody else, token 1');
  });

  it('123 when the wait times out', async () => {
    await take();
    const run = sh('--wait-ms 1500', 'exit 0');
    expect(await run.exited).toBe(123);
    expect(run.stderr).toContain('the domain did not become free within --wait-ms');
  });

  it('125 when no node responds', async () => {
    const port = await freePort();
    const run = sh(`--endpoints 127.0.0.1:${port} --timeout-ms 500`, 'exit 0');
    expect(await run.exited).toBe(125);
    expect(run.stderr).toContain('UNREACHABLE: run:');
  });

  it('126 or 127 when the command cannot be run, and releases the lease', async () => {
    const missing = start('', './no-such-command');
    expect(await missing.exited).toBe(127);
    expect(missing.stderr).toContain('./no-such-command was not found');
    const directory = start('', '/');
    expect(await directory.exited).toBe(126);
    await take();
  });

  it('126 or 127 before the acquire if the lease has a minimum hold', async () => {
    expect(await start('--min-hold 1h', 'no-such-command').exited).toBe(127);
    expect(await start('--min-hold 1h', '/').exited).toBe(126);
    await take();
  });

  it('2 when the cluster rejects the request as invalid', async () => {
    const run = sh('--ttl-ms 500', 'exit 0');
    expect(await run.exited).toBe(2);
    expect(run.stderr).toContain('INVALID_REQUEST');
  });
});

describe('on a lost lease, fencepost run', () => {
  it('sends SIGTERM to the command after a force-release, and prints the operator and the note', async () => {
    const run = sh(TTL, `trap 'exit 0' TERM; ${WAITS}`);
    await file('pid');
    await forceRelease();
    expect(await run.exited).toBe(124);
    expect(run.stderr).toContain('ended by an operator (addr:127.0.0.1: stuck for an hour). The command gets SIGTERM');
    expect(run.stderr, 'the client must not repeat the message').not.toContain('Warning');
  });

  it('kills a command that ignores SIGTERM, and its child processes', async () => {
    const inner = 'trap "" TERM; echo $$ > "$DIR/inner"; while :; do sleep 0.02; done';
    const run = sh(`${TTL} --kill-after-ms 100`, `sh -c '${inner}' & trap '' TERM; ${WAITS}`);
    const pids = [Number(await file('pid')), Number(await file('inner'))];
    await forceRelease();
    expect(await run.exited).toBe(124);
    for (const pid of pids) await until(`the end of ${pid}`, () => !exists(pid));
  });

  it('stops the command while the cluster does not respond', async () => {
    const run = sh(TTL, `trap 'echo yes > "$DIR/stopped"; exit 0' TERM; ${WAITS}`);
    await file('pid');
    cluster.signal(node, 'SIGSTOP');
    try {
      expect(await file('stopped')).toBe('yes');
    } finally {
      cluster.signal(node, 'SIGCONT');
    }
    expect(await run.exited).toBe(124);
    expect(run.stderr).toContain('The lease is nearly lost: no renewal was confirmed');
  });
});

describe('fencepost run', () => {
  it.each(['SIGINT', 'SIGHUP', 'SIGQUIT', 'SIGUSR1', 'SIGUSR2'] as const)(
    'forwards %s to the command and exits with its code',
    async (name) => {
      const run = sh('', `trap 'exit 9' ${name.slice(3)}; ${WAITS}`);
      await file('pid');
      run.signal(name);
      expect(await run.exited).toBe(9);
      await take();
    },
  );

  it('leaves the queue and dies of a signal that arrives while it waits', async () => {
    await take();
    const run = sh('--wait-ms 60000', 'exit 0');
    await until('a place in the queue', async () => {
      return (await cluster.call(node, { type: 'get', domain, freshness: 'linearizable' })).answer.queueLength === 1;
    });
    run.signal('SIGINT');
    expect(await run.exited).toBe('SIGINT');
    expect((await cluster.call(node, { type: 'get', domain, freshness: 'linearizable' })).answer.queueLength).toBe(0);
  });

  it('ignores SIGTSTP without a terminal', async () => {
    const run = sh('', 'trap "exit 3" TERM; kill -TSTP $PPID; ' + WAITS);
    await file('pid');
    run.signal('SIGTERM');
    expect(await run.exited).toBe(3);
  });

  it('survives a closed standard error', async () => {
    const run = sh(TTL, `trap 'exit 0' TERM; ${WAITS}`);
    await file('pid');
    run.process.stderr?.destroy();
    await forceRelease();
    expect(await run.exited).toBe(124);
  });
});

function exists(pid: number): boolean {
  try {
    return !readFileSync(`/proc/${pid}/stat`, 'latin1').includes(') Z ');
  } catch {
    return false;
  }
}
