/** A worker's life in a group, from the join to the leave. docs/group-protocol.md specifies the steps. */
import { errorMessage } from '../../base/error-message.js';
import { follow, onAbort } from '../abort.js';
import { ClosedError } from '../errors.js';
import type { Lease } from '../lease/lease.js';
import { checkAgreement, followMembers, listLeases, pauseBeforeRetry, retry } from './members.js';
import { membersPrefix, shardsName } from './names.js';
import type { GroupSettings } from './options.js';
import { Shards } from './shards.js';
import { Share } from './share.js';
import type { GroupPorts, Worker } from './worker.js';

/** Implements `Client.group`, which documents the behaviour. */
export async function group(ports: GroupPorts, { signal, onError, ...settings }: GroupSettings): Promise<void> {
  const { name, shards, ttlMs } = settings;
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
  const terms = { ttlMs, metadata: { member: id, shards: String(shards) }, onRetry: report };
  const worker: Worker = { ...ports, ...settings, terms, report, fail };
  const close = (): void => {
    fail(new ClosedError('The client was closed.'));
  };
  if (ports.closed.aborted) close();
  const unlink = [follow(signal, quit), onAbort(ports.closed, close)];
  await join(worker, id, quit.signal).catch(fail);
  for (const end of unlink) end();
  if (failures.length > 0) throw failures[0];
}

/** Holds a member lease until `quit` aborts. After a loss, the worker joins again as the youngest member. */
async function join(worker: Worker, id: string, quit: AbortSignal): Promise<void> {
  const prefix = membersPrefix(worker.name);
  // A misconfigured worker must not join even briefly, because a correct one that starts meanwhile would give way to it.
  await retry(worker, quit, async () => {
    checkAgreement(worker, (await listLeases(worker, prefix, quit)).leases);
  });
  await worker.client.elect(prefix + id, { ...worker.terms, signal: quit }, (member, stop) =>
    serve(worker, member, stop),
  );
}

/** Holds the worker's share of the shards until `stop` aborts. */
async function serve(worker: Worker, member: Lease, stop: AbortSignal): Promise<void> {
  const shards = new Shards(worker, stop);
  let share: Share | undefined;
  const listAndWatch = async (): Promise<void> => {
    const members = await listLeases(worker, membersPrefix(worker.name), stop);
    if (share === undefined) {
      const { leases } = await listLeases(worker, shardsName(worker.name), stop);
      checkAgreement(worker, [...members.leases.filter(({ token }) => token < member.token), ...leases]);
      share = new Share(worker, leases, shards);
    }
    for await (const tokens of followMembers(worker, members, stop))
      share.update(tokens.indexOf(member.token), tokens.length);
  };
  while (!stop.aborted) {
    await retry(worker, stop, listAndWatch).catch(worker.fail);
    await pauseBeforeRetry(worker, stop);
  }
  share?.close();
  // The member lease ends while the work stops. The others then already wait when each shard is released.
  await Promise.all([member.release(), shards.ended()]);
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
