/** Starts the next run of a schedule for a test, and waits for the end of that attempt. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Call } from '../base/api.js';
import type { Domain } from '../base/ids.js';
import { CALL_TIMEOUT_MS } from '../base/protocol-times.js';
import type { RunEnd, ScheduleView } from '../base/schedules.js';
import { Timeline } from '../client/clock.js';
import { checkedDomain } from '../client/options.js';
import { Authentication } from '../client/rpc/authentication.js';
import type { ResponseTo } from '../client/rpc/open-call.js';
import { Transport } from '../client/rpc/retry.js';
import { openGrpcChannel } from '../client/rpc/unary-channel.js';
import { systemRuntime } from '../client/runtime.js';

/** How long a replica may take to appear, in milliseconds. The manual gives a whole test 30 s. */
const REPLICA_MS = 20_000;
/** The limit of the whole call, in milliseconds. The other languages' test kits give up on a command after two minutes. */
const TOTAL_MS = 90_000;
const POLL_MS = 20;

/** Implements `TestServer.trigger`, which documents the behaviour. It needs real timers. */
export async function trigger(endpoints: readonly string[], domain: string): Promise<Date> {
  using schedule = new Schedule(endpoints, checkedDomain(domain));
  const { dueAtUnixMs, earlierError } = await openRun(schedule);
  const dueAt = new Date(dueAtUnixMs);
  const run = `the run of ${domain} that is due at ${dueAt.toISOString()}`;
  for (;;) {
    const { lastSuccess, lastError, state } = (await schedule.read()) ?? {};
    // The failure comes first, because a later attempt may have succeeded since.
    if (lastError !== undefined && lastError.atUnixMs !== earlierError?.atUnixMs)
      throw new Error(`trigger: ${run} has not succeeded (${lastError.note}). See the log of ${lastError.by}.`);
    if (lastSuccess !== undefined && lastSuccess.dueAtUnixMs >= dueAtUnixMs) return dueAt;
    if (state === 'running') await schedule.pauseForJob();
    else await schedule.pauseForReplica(`no replica has taken ${run}`);
  }
}

/** Waits until the schedule exists and runs no job, and opens its oldest unfinished run. */
async function openRun(schedule: Schedule): Promise<{ dueAtUnixMs: number; earlierError: RunEnd | undefined }> {
  for (;;) {
    const view = await schedule.read();
    if (view === undefined) await schedule.pauseForReplica(`${schedule.domain} has no schedule`);
    else if (view.state === 'running') await schedule.pauseForJob();
    else {
      const { outcome, dueAtUnixMs } = await schedule.trigger();
      if (outcome === 'done') return { dueAtUnixMs, earlierError: view.lastError };
      // A run has begun by itself since the read.
      await schedule.pauseForJob();
    }
  }
}

/** The calls and waits of one trigger. The public client has no method for these calls. */
class Schedule implements Disposable {
  readonly domain: Domain;
  readonly #transport: Transport;
  readonly #endsAt = performance.now() + TOTAL_MS;
  #replicaDueAt = performance.now() + REPLICA_MS;

  constructor(endpoints: readonly string[], domain: Domain) {
    const { clocks, timers } = systemRuntime();
    const { security } = new Authentication(undefined, {}, () => undefined);
    this.domain = domain;
    this.#transport = new Transport(endpoints, {
      open: (endpoint, dialing) => openGrpcChannel(endpoint, security, dialing),
      timeline: new Timeline(clocks),
      timers,
      random: Math.random,
    });
  }

  async read(): Promise<ScheduleView | undefined> {
    const { schedules } = await this.#call({ type: 'listSchedules', prefix: this.domain, after: '', exact: true });
    return schedules[0];
  }

  trigger() {
    return this.#call({ type: 'changeSchedule', domain: this.domain, action: 'trigger', note: '', dueAtUnixMs: 0 });
  }

  async pauseForReplica(problem: string): Promise<void> {
    if (performance.now() > this.#replicaDueAt)
      throw new Error(
        `trigger: ${problem} after ${REPLICA_MS / 1_000} s. Start the code that schedules the job, with a client of this cluster.`,
      );
    await sleep(POLL_MS);
  }

  async pauseForJob(): Promise<void> {
    if (performance.now() > this.#endsAt)
      throw new Error(`trigger: the job of ${this.domain} still runs after ${TOTAL_MS / 1_000} s.`);
    this.#replicaDueAt = performance.now() + REPLICA_MS;
    await sleep(POLL_MS);
  }

  [Symbol.dispose](): void {
    this.#transport.close();
  }

  async #call<C extends Call>(call: C): Promise<ResponseTo<C>> {
    const outcome = await this.#transport.call(call, CALL_TIMEOUT_MS).result;
    if (outcome.type === 'failed') throw outcome.error;
    return outcome.answer;
  }
}
