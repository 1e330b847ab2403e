/** A run of a schedule counts as done only if its job has returned under a live lease. */
import { expect } from 'vitest';
import type { ProcessCluster } from '../../../support/processes/cluster.js';
import { until } from '../../../support/until.js';
import type { Stage } from './stage.js';

const HOUR_MS = 3_600_000;
/** Runs fall due faster than the scenario ends them, so most of them are missed runs. */
const EVERY_MS = 200;

export async function schedules(stage: Stage, cluster: ProcessCluster): Promise<void> {
  const { adapter, observer, domain } = stage;
  const scheduleOf = async (prefix: string) =>
    (await cluster.call(cluster.node(), { type: 'listSchedules', prefix, after: '' })).answer.schedules[0];
  const [frequent, yearly] = [`${domain}/frequent`, `${domain}/yearly`];
  const cronTerms = { domain: yearly, ttlMs: HOUR_MS, timeZone: 'Europe/Berlin' };

  const invalid = await adapter.send('schedule', { ...cronTerms, cron: '61 * * * *' }).result();
  expect(invalid.error, 'an invalid schedule must end the call').toBe('failed');
  expect(invalid.message).toContain('61 * * * *');

  const waiting = adapter.send('schedule', { ...cronTerms, cron: '0 0 29 2 *', latestOnly: true });
  await until('the yearly schedule', () => scheduleOf(yearly));
  expect((await scheduleOf(yearly))?.spec).toEqual({
    cron: '0 0 29 2 *',
    timeZone: 'Europe/Berlin',
    everyMs: 0,
    latestOnly: true,
  });

  const running = adapter.send('schedule', { domain: frequent, ttlMs: HOUR_MS, everyMs: EVERY_MS });
  let started = 0;
  const nextJob = () => {
    const index = started++;
    return adapter.until(`job ${index + 1}`, () => adapter.events(running)[index]);
  };
  const endJob = (fails = false) => adapter.send('endJob', { target: running.id, fails }).result();

  const { dueAtMs: firstDueAtMs = NaN, attempt } = await nextJob();
  expect([firstDueAtMs % EVERY_MS, attempt]).toEqual([0, 1]);
  const dueAtMs = (run: number) => firstDueAtMs + run * EVERY_MS;
  await endJob();

  expect(await nextJob()).toMatchObject({ dueAtMs: dueAtMs(1), attempt: 1 });
  await endJob(true);
  expect(await nextJob(), 'a failed run must be repeated').toMatchObject({ dueAtMs: dueAtMs(1), attempt: 2 });
  expect((await scheduleOf(frequent))?.lastError).toMatchObject({ dueAtUnixMs: dueAtMs(1), note: 'failed' });
  await adapter.until('a warning with the error of the job', () => adapter.stderr.includes('the job failed'));
  await endJob();

  const lost = await nextJob();
  expect(lost).toMatchObject({ dueAtMs: dueAtMs(2), attempt: 1 });
  await observer.forceRelease(frequent, lost.token ?? '', 'a test');
  await endJob();
  const last = await nextJob();
  expect(last, 'a lost lease is no success').toMatchObject({ dueAtMs: dueAtMs(2), attempt: 2 });

  const closing = adapter.send('close', {});
  // This response shows that the close has begun.
  expect(await waiting.result(), 'a close must end a waiting call normally').toEqual({ id: waiting.id });
  expect(String(await stage.token(frequent)), 'the running job must keep its lease').toBe(last.token);
  expect(closing.response(), 'the close must wait for the job').toBeUndefined();
  await endJob();
  expect(await running.result()).toEqual({ id: running.id });
  expect(await closing.result()).toEqual({ id: closing.id });
  expect((await scheduleOf(frequent))?.lastSuccess?.dueAtUnixMs, 'the last run must count as done').toBe(dueAtMs(2));
  expect(adapter.events(running), 'no job may start after the close').toHaveLength(started);
}
