/**
 * The demo scenario. Worker A holds a lease and is paused until it expires. B takes over, the leader is killed, and C
 * takes over. A then resumes and writes its stale result. The scenario runs once with a guard at the store and once
 * without. The exit code is 0 only if every check passes.
 */
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { performance } from 'node:perf_hooks';
import { setTimeout as pause } from 'node:timers/promises';
import { callStore } from './ask.js';
import { startCluster } from './cluster.js';
import { removeAtEnd, startProgram } from './processes.js';

const TTL_MS = 3_000;
/** The duration of A's simulated computation, in milliseconds. It must be long enough for SIGSTOP to arrive. */
const COMPUTING_MS = 2_000;

const startedAt = performance.now();
let failed = 0;

/** @param {string} text */
function log(text) {
  const seconds = ((performance.now() - startedAt) / 1_000).toFixed(1).padStart(5);
  console.log(`${seconds} s  ${text}`);
}

/**
 * @param {boolean} held
 * @param {string} text
 */
function check(held, text) {
  if (!held) failed++;
  log(`${held ? '  ok    ' : '  FAILED'}  ${text}`);
}

/** @param {string} text */
function title(text) {
  console.log(`\n${text}\n${'-'.repeat(text.length)}`);
}

const directory = mkdtempSync(join(tmpdir(), 'fencepost-demo-'));
removeAtEnd(directory);

title('Three nodes, a store, and workers that pay from one account');
const store = startProgram('store.js', [join(directory, 'store')]);
const [{ port }, cluster] = await Promise.all([store.next('listening'), startCluster(directory)]);
const url = `http://127.0.0.1:${port}`;
log(`three nodes are running and ${await cluster.leader()} is the leader; the store listens on ${url}`);

/**
 * Returns the balance of an account. Sets it first if `value` is given.
 * @param {string} key
 * @param {string} [value]
 * @returns {Promise<string>}
 */
async function balance(key, value) {
  const name = encodeURIComponent(key);
  if (value !== undefined) await callStore(url, '/plain/write', { key: name, value });
  return (await callStore(url, `/${name}`)).value;
}

/**
 * @param {'guarded' | 'plain'} mode
 * @param {string} domain
 */
async function runScenario(mode, domain) {
  const guarded = mode === 'guarded';
  await balance(domain, '100');
  const [a, b, c] = ['A', 'B', 'C'].map((name) =>
    startProgram('worker.js', [name, cluster.endpoints.join(','), url, mode, domain]),
  );
  if (a === undefined || b === undefined || c === undefined) throw new Error('no workers');
  /** @param {ReturnType<typeof startProgram>} worker @param {object} order @param {string} answer */
  const order = (worker, order, answer) => {
    const result = worker.next(answer);
    worker.tell(order);
    return result;
  };

  const grantA = await order(a, { do: 'acquire', ttlMs: TTL_MS }, 'acquired');
  log(`A holds ${domain} under token ${grantA.token}, with a TTL of ${TTL_MS} ms`);
  const wokenA = a.next('paid');
  const computed = await order(a, { do: 'pay', amount: 10, pauseMs: COMPUTING_MS }, 'computed');
  a.child.kill('SIGSTOP');
  log(
    `A has read ${computed.before}, has checked its lease (held: ${computed.believes}), and is about to write ${computed.after} …`,
  );
  log('… when it is paused (SIGSTOP). It cannot renew its lease and does not know that it is paused');

  const grantB = await order(b, { do: 'acquire', ttlMs: TTL_MS }, 'acquired');
  log(`A's lease has expired; B holds ${domain} under token ${grantB.token}`);
  check(BigInt(grantB.token) > BigInt(grantA.token), "B's token is greater than A's");
  const paidB = await order(b, { do: 'pay', amount: 30 }, 'paid');
  check(paidB.outcome.status === 'applied', `B pays 30: ${paidB.outcome.status}, balance ${await balance(domain)}`);

  const killed = await cluster.killLeader();
  const killedAt = performance.now();
  log(`the leader ${killed} is killed (kill -9)`);
  const still = await cluster.client.get(domain);
  log(
    `${await cluster.leader()} is the new leader; it responded ${Math.round(performance.now() - killedAt)} ms after the kill`,
  );
  check(still.lease?.token === BigInt(grantB.token), "B's lease has survived the leader change");
  await order(b, { do: 'release' }, 'released');

  const grantC = await order(c, { do: 'acquire', ttlMs: TTL_MS }, 'acquired');
  log(`B released; C holds ${domain} under token ${grantC.token}`);
  check(BigInt(grantC.token) > BigInt(grantB.token), "C's token, from the new leader, is greater than B's");
  const paidC = await order(c, { do: 'pay', amount: 20 }, 'paid');
  check(paidC.outcome.status === 'applied', `C pays 20: ${paidC.outcome.status}, balance ${await balance(domain)}`);

  log(`A resumes (SIGCONT) and immediately writes ${computed.after} under token ${grantA.token}`);
  a.child.kill('SIGCONT');
  const paidA = await wokenA;
  const end = await balance(domain);
  if (guarded) {
    check(
      paidA.outcome.status === 'stale',
      `the store rejects A's write: ${paidA.outcome.status}, its fence is at ${paidA.outcome.fence}`,
    );
    check(paidA.outcome.fence === grantC.token, "the fence is C's token");
    check(end === '50', `the balance is ${end}: 100 − 30 − 20`);
  } else {
    check(paidA.outcome.status === 'applied', `the store does not check A's token: ${paidA.outcome.status}`);
    check(end === '90', `the balance is ${end}, not 50: the payments of B and C are lost`);
  }
  check(paidA.state === 'lost', "A's client now also knows that the lease is lost");
  await order(c, { do: 'release' }, 'released');
  for (const worker of [a, b, c]) worker.end();
  return killed;
}

title('With a guard at the store');
const killed = await runScenario('guarded', 'accounts/guarded');

log(`${killed} restarts with its data, so that the cluster can survive losing the next leader`);
cluster.restart(killed);
await caughtUp(killed);

title('The same without the guard: the lease alone protects nothing');
await runScenario('plain', 'accounts/plain');

/**
 * Waits until a restarted node has caught up with the others.
 * @param {string} name
 */
async function caughtUp(name) {
  for (;;) {
    const nodes = (await cluster.client.status()).flatMap((one) => (one.type === 'answered' ? [one.status] : []));
    const back = nodes.find((status) => status.node === name);
    const level = back !== undefined && nodes.every((status) => back.appliedRevision >= status.appliedRevision);
    if (level && back.leader !== undefined && nodes.length === 3) return;
    await pause(50);
  }
}

console.log(
  failed === 0
    ? '\nAll checks passed. A lease keeps running workers apart; only the token check at the resource stops a paused one.'
    : `\n${failed} checks failed.`,
);
await cluster.client.close();
process.exit(failed === 0 ? 0 : 1);
