/** No loss or outage is silent, and a close stops the work before it releases. */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';
import type { Stage } from './stage.js';

const KINDS = ['withLease', 'elect', 'group'];
const HOUR_MS = 3_600_000;
/** A short TTL makes the renewal that reveals a loss come soon. */
const SHORT_MS = 6_000;
/** A close may release the lease of running work after 2 s. Timers may fire slightly early. */
const GRACE_MS = 1_900;

/** Starts work that reports its stop signal, but ends only at the command `finish`. */
async function startWork({ adapter, domain: base }: Stage, kind: string, fields: object = {}) {
  const command = adapter.send('slowWork', { kind, domain: `${base}/${kind}`, ttlMs: HOUR_MS, ...fields });
  const untilEvent = (name: string, at = 0) =>
    adapter.until(`"${name}" of ${kind}`, () => adapter.events(command).filter(({ event }) => event === name)[at]);
  const { domain = '', token = '' } = await untilEvent('started');
  return { domain, token, untilEvent };
}

function warnings({ adapter }: Stage, domain: string, text: RegExp): string[] {
  return adapter.stderr.split('\n').filter((line) => line.includes(domain) && text.test(line));
}

async function untilWarned(stage: Stage, domain: string, text: RegExp): Promise<void> {
  await stage.adapter.until(`the warning ${text} about ${domain}`, () => warnings(stage, domain, text).length > 0);
}

/** A renewal reveals one loss, and the release another. Each causes one warning, and a normal release causes none. */
async function lossIsReported(stage: Stage): Promise<void> {
  const { adapter, observer, domain } = stage;
  await adapter.release(await adapter.hold(`${domain}/kept`, HOUR_MS));
  const released = await adapter.hold(`${domain}/released`, HOUR_MS);
  await observer.forceRelease(`${domain}/released`, released.token, 'a test');
  await adapter.release(released);
  await untilWarned(stage, `${domain}/released`, /force_released/);
  const renewed = await adapter.hold(`${domain}/renewed`, SHORT_MS);
  await observer.forceRelease(`${domain}/renewed`, renewed.token, 'a test');
  await untilWarned(stage, `${domain}/renewed`, /force_released|deadline/);
  await adapter.release(renewed);
  expect(warnings(stage, domain, /released|deadline/)).toHaveLength(2);
}

async function closeStopsWorkFirst(stage: Stage): Promise<void> {
  const { adapter } = stage;
  const works = await Promise.all(KINDS.map((kind) => startWork(stage, kind)));
  const closedAt = performance.now();
  // A stalled machine can use up the grace period, after which a release and a warning are right.
  const isInGrace = () => performance.now() - closedAt < GRACE_MS;
  const closing = adapter.send('close', {});
  for (const work of works) await work.untilEvent('stopping');
  // A release that was sent too early needs time to arrive.
  await sleep(200);
  const tokens = await Promise.all(works.map(({ domain }) => stage.token(domain)));
  if (isInGrace()) {
    expect(tokens.map(String), 'running work must keep its lease').toEqual(works.map(({ token }) => token));
    expect(closing.response(), 'the close must wait for the work').toBeUndefined();
  }
  await adapter.send('finish', {}).result();
  const finishedEarly = performance.now() - closedAt < GRACE_MS / 3;
  expect(await closing.result()).toEqual({ id: closing.id });
  for (const { domain } of works) await stage.untilFree(domain);
  if (finishedEarly) expect(warnings(stage, stage.domain, /still runs/)).toEqual([]);
}

async function closeInSignalHandler(stage: Stage): Promise<void> {
  const works = await Promise.all(KINDS.map((kind) => startWork(stage, kind)));
  stage.adapter.signal('SIGTERM');
  await stage.adapter.untilExit();
  for (const { domain, untilEvent } of works) {
    await untilEvent('stopping');
    expect(warnings(stage, domain, /still runs/), stage.adapter.stderr).toHaveLength(1);
    await stage.untilFree(domain);
  }
}

/** Returns the scenario in which work of one kind closes its own client. */
function closeInWork(kind: string) {
  return async (stage: Stage): Promise<void> => {
    const { domain, untilEvent } = await startWork(stage, kind, { closes: true });
    await untilEvent('stopping');
    await untilWarned(stage, domain, /still runs/);
    await stage.untilFree(domain);
  };
}

async function slowLeaderIsReported(stage: Stage): Promise<void> {
  const { domain, token, untilEvent } = await startWork(stage, 'elect', { ttlMs: SHORT_MS });
  await stage.observer.forceRelease(domain, token, 'a test');
  await untilWarned(stage, domain, /blocks the next campaign/);
  expect(await stage.token(domain)).toBeUndefined();
  stage.adapter.send('finish', {});
  await untilEvent('started', 1);
}

/** Only the release reveals the loss of the first term. The second term fails under a live lease. */
async function staleLeader({ adapter, observer, domain }: Stage): Promise<void> {
  const election = adapter.send('staleLeader', { domain, ttlMs: HOUR_MS });
  const { token = '' } = await adapter.until('the first term', () => adapter.events(election)[0]);
  await observer.forceRelease(domain, token, 'a test');
  adapter.send('finish', {});
  expect((await election.result()).message).toContain('stale');
  expect(adapter.events(election), 'a deposed leader must get a second term').toHaveLength(2);
}

/** Returns the scenario in which a command waits for closed ports, which must not look like a healthy standby. */
function outageIsReported(op: string, fields: object) {
  return async ({ adapter, links, domain }: Stage): Promise<void> => {
    const addresses = links.map(({ address }) => address);
    await Promise.all(links.map((link) => link.refuse()));
    const wait = adapter.send(op, { domain, ttlMs: HOUR_MS, ...fields });
    await adapter.until(
      'a warning that names an endpoint',
      () => adapter.stderr.includes('waiting') && addresses.some((address) => adapter.stderr.includes(address)),
    );
    expect(wait.response()).toBeUndefined();
  };
}

/** The rules. Those that wait for a time limit of the client belong to the full run. */
export const STOPPING = [
  { rule: 'a loss causes one warning', scenario: lossIsReported, full: false },
  { rule: 'a close stops the work before it releases', scenario: closeStopsWorkFirst, full: false },
  { rule: 'a stale error ends an election only under a live lease', scenario: staleLeader, full: false },
  { rule: 'a close in a signal handler warns of work that still runs', scenario: closeInSignalHandler, full: true },
  ...KINDS.map((kind) => ({ rule: `a close in the work of ${kind} returns`, scenario: closeInWork(kind), full: true })),
  { rule: 'a leader that ignores its loss causes a warning', scenario: slowLeaderIsReported, full: true },
  { rule: 'a waiter without a cluster warns', scenario: outageIsReported('acquire', { waitMs: HOUR_MS }), full: true },
  { rule: 'a candidate without a cluster warns', scenario: outageIsReported('elect', {}), full: true },
];
