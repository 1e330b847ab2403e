/** A worker's life in a group, from the join to the leave. docs/internals/group-protocol.md specifies the steps. */
import { errorMessage } from '../../base/error-message.js';
import { membersPrefix, shardsName } from '../../base/group.js';
import { MAX_GROUP_PERIOD_MS } from '../../base/protocol-times.js';
import { follow, onAbort } from '../abort.js';
import { ClosedError } from '../errors.js';
import { type Lease, markSelfReporting } from '../lease/lease.js';
import { Health } from './health.js';
import { checkAgreement, followWorkers, listLeases, pauseBeforeRetry, retry } from './listing.js';
import type { GroupSettings } from './options.js';
import { attend, callRoll } from './roll-call.js';
import { Shards } from './shards.js';
import { estimateSize, TargetShards } from './target-shards.js';
import type { GroupPorts, Worker } from './worker.js';

/** Implements `Client.group`, which documents the behaviour. */
export async function group(ports: GroupPorts, { signal, onError, ...settings }: GroupSettings): Promise<void> {
  const { name, shards, ttlMs, crashGraceMs } = settings;
  const quit = new AbortController();
  const failures: unknown[] = [];
  const fail = (error: unknown): void => {
    // A program may close its client while the worker is already leaving.
    if (!(quit.signal.aborted && error instanceof ClosedError)) failures.push(error);
    quit.abort(error);
  };
  const report = (error: unknown, shard?: number): void => {
    try {
      if (onError === undefined) warn(ports, name, error, shard);
      else onError(error, shard);
    } catch (thrown) {
      fail(thrown);
    }
  };
  const id = ports.runtime.newRequestId();
  const terms = { ttlMs, crashGraceMs, metadata: { member: id, shards: String(shards) } };
  let lastWarning = '';
  const warnOnce = (message: string): void => {
    if (message !== lastWarning) warn(ports, name, message, undefined);
    lastWarning = message;
  };
  const periodMs = Math.min(ttlMs, MAX_GROUP_PERIOD_MS);
  const worker: Worker = { ...ports, ...settings, id, terms, periodMs, warn: warnOnce, report, fail };
  const close = (): void => {
    fail(new ClosedError('The client was closed.'));
  };
  if (ports.closed.aborted) close();
  const unlink = [follow(signal, quit), onAbort(ports.closed, close)];
  await join(worker, quit.signal).catch(fail);
  for (const end of unlink) end();
  if (failures.length > 0) throw failures[0];
}

/** Holds a member lease until `quit` aborts. After a loss or a rest, the worker joins again as the youngest worker. */
async function join(worker: Worker, quit: AbortSignal): Promise<void> {
  const prefix = membersPrefix(worker.name);
  // A misconfigured worker must not join even briefly, because a correct one that starts meanwhile would give way to it.
  await retry(worker, quit, async () => {
    const { leases } = await listLeases(worker, prefix, quit);
    checkAgreement(worker, leases);
    await callRoll(worker, leases.length, quit);
  });
  const attending = attend(worker, quit);
  const health = new Health(worker);
  const options = { ...worker.terms, onRetry: worker.report, signal: quit };
  const lead = (memberLease: Lease, stop: AbortSignal): Promise<boolean> => serve(worker, health, memberLease, stop);
  while ((await worker.client.elect(prefix + worker.id, options, lead).catch(worker.fail)) === true)
    await health.rest(quit);
  await attending;
}

/** Holds the worker's target number of shards until `ended` aborts. Returns true if it gives way before that. */
async function serve(worker: Worker, health: Health, memberLease: Lease, ended: AbortSignal): Promise<boolean> {
  markSelfReporting(memberLease);
  const leave = new AbortController();
  const stop = leave.signal;
  follow(ended, leave);
  const shards = new Shards(worker, stop);
  const givesWay = health.watch(shards, stop).finally(() => {
    leave.abort();
  });
  let target: TargetShards | undefined;
  const listAndWatch = async (): Promise<void> => {
    const workers = await listLeases(worker, membersPrefix(worker.name), stop);
    if (target === undefined) {
      const { leases } = await listLeases(worker, shardsName(worker.name), stop);
      const older = workers.leases.filter(({ token }) => token < memberLease.token);
      checkAgreement(worker, [...older, ...leases]);
      const queued = worker.rebalanceDelayMs === 0 ? 0 : (await worker.client.get(shardsName(worker.name))).queueLength;
      target = new TargetShards(worker, estimateSize(worker, leases, older.length, queued), shards);
    }
    for await (const tokens of followWorkers(worker, workers, stop)) target.update(tokens, memberLease.token);
  };
  while (!stop.aborted) {
    await retry(worker, stop, listAndWatch).catch(worker.fail);
    await pauseBeforeRetry(worker, stop);
  }
  target?.close();
  if (memberLease.state === 'lost') worker.report(memberLease.signal.reason);
  // The member lease ends while the work stops. The others then already wait when each shard is released.
  const [mustRest] = await Promise.all([givesWay, memberLease.release(), shards.ended()]);
  return mustRest;
}

function warn({ logger }: GroupPorts, name: string, error: unknown, shard: number | undefined): void {
  const line = `fencepost: group ${name}${shard === undefined ? '' : `, shard ${shard}`}: ${errorMessage(error)}`;
  try {
    if (logger === undefined) process.emitWarning(line);
    else logger.warn(line);
  } catch {
    // A broken logger must not stop the work.
  }
}
