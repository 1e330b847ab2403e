import type { DomainView } from '../../base/api.js';
import { roughDuration } from '../../base/rough-duration.js';
import type { CommandSpec } from '../arguments/command.js';
import { requestStatus } from '../connection/cluster.js';
import { CLUSTER_OPTIONS, LOCAL_OPTION, readFreshness, runOnCluster } from '../connection/options.js';
import { EXIT } from '../io.js';
import { print } from '../output/print.js';
import type { Cell } from '../output/table.js';
import { readScheduleForHint } from '../schedules/read.js';
import { scheduleJson } from '../schedules/views.js';
import { EARLIER_HOLDERS, grantFreezeLeftMs } from './grant-freeze.js';
import { slotCount, takenSlots } from './slots.js';
import { domainJson, leaseJson, leaseRows, waiterJson } from './views.js';

/** `fencepost get <domain>`. */
export const spec: CommandSpec = {
  operands: '<domain>',
  options: [LOCAL_OPTION, ...CLUSTER_OPTIONS],
  notes: `For a semaphore, which allows several holders, the command shows each slot that is held or in a cool-down. --json
then lists those slots in "slots", and "lease" is null.

A domain with a schedule is not free between its runs. The command then points to fencepost schedule show, and --json
adds "schedule". With --local, the command does not look for a schedule.

During the grant freeze that follows a restore, an earlier holder may still be working, so "held" is "unknown". --json
then gives the remaining time of the freeze in "grantFreezeLeftMs".`,
  exitCodes:
    'Exit codes: 0 success, whether the domain is held or free; 2 usage error;\n3 the cluster was unreachable or returned an error.',
  async run(input, io) {
    const domain = input.leasedDomain();
    const freshness = readFreshness(input);
    return await runOnCluster(input, io, async (cluster) => {
      const { answer } = await cluster.call({ type: 'get', domain, freshness });
      const { lease, leftMs, queueLength, waiters, coolDownLeftMs } = answer;
      // A domain without a lease raises three more questions, two of which begin with the status.
      const status = lease === undefined ? requestStatus(cluster) : undefined;
      const slots = lease === undefined ? await takenSlots(cluster, domain, freshness) : [];
      const isHeld = lease !== undefined || slots.some((slot) => slot.lease !== undefined);
      const [freezeLeftMs, schedule] = await Promise.all([
        isHeld ? undefined : grantFreezeLeftMs(cluster, io, status),
        // Only the leader describes a schedule, and a local read must work without it.
        isHeld || freshness === 'local' ? undefined : readScheduleForHint(cluster, domain, status),
      ]);
      print(
        io,
        input.has('json'),
        {
          domain,
          lease: lease === undefined ? null : leaseJson(lease),
          leftMs: lease === undefined ? null : leftMs,
          queueLength,
          waiters: waiters.map(waiterJson),
          coolDownLeftMs,
          ...(slots.length > 0 && { slots: slots.map(domainJson) }),
          ...(schedule !== undefined && { schedule: scheduleJson(schedule) }),
          ...(freezeLeftMs !== undefined && { grantFreezeLeftMs: freezeLeftMs }),
        },
        [
          ...(lease === undefined
            ? ([
                ['domain', domain],
                ...(freezeLeftMs === undefined ? slotRows(slots) : freezeRows(freezeLeftMs)),
              ] as const)
            : ([
                ['held', { text: 'yes', tone: 'good' }],
                ...leaseRows(lease),
                ['time left', leftMs === 0 ? 'known to the leader only' : `${Math.round(leftMs)} ms without a renewal`],
              ] as const)),
          ...(schedule === undefined ? [] : ([['scheduled', scheduledText(domain)]] as const)),
          ...(coolDownLeftMs === 0 ? [] : ([['closed for', `${coolDownLeftMs} ms more`]] as const)),
          ['waiting', String(queueLength)],
          ...waiters.map(({ holder, queuedAtUnixMs }, at): [string, string] => [
            `waiter ${at + 1}`,
            `${holder}, since ${new Date(queuedAtUnixMs).toISOString()}`,
          ]),
          ...(freshness === 'local' ? ([['note', "this is one node's local state, which may be stale"]] as const) : []),
        ],
      );
      return EXIT.ok;
    });
  },
};

function scheduledText(domain: string): string {
  return `yes, so it is granted only for a run; see fencepost schedule show ${domain}`;
}

function freezeRows(leftMs: number): (readonly [string, Cell])[] {
  return [
    ['held', { text: `unknown: ${EARLIER_HOLDERS}`, tone: 'strong' }],
    ['grant freeze', `${roughDuration(leftMs)} more`],
  ];
}

/** Describes a name that has no lease of its own. */
function slotRows(slots: readonly DomainView[]): (readonly [string, Cell])[] {
  const held = slots.filter(({ lease }) => lease !== undefined).length;
  return [
    ['held', held === 0 ? 'no' : { text: `yes, ${slotCount(held)} of this semaphore`, tone: 'good' }],
    ...slots.map((slot) => [slot.domain, slotText(slot)] as const),
  ];
}

function slotText({ lease, coolDownLeftMs }: DomainView): string {
  if (lease === undefined) return coolDownLeftMs === 0 ? 'closed' : `closed for ${coolDownLeftMs} ms more`;
  const grant = `${lease.holder}, token ${lease.token}, since ${new Date(lease.grantedAtUnixMs).toISOString()}`;
  return lease.lifeline === undefined ? grant : `${grant}; ${lease.lifeline.explanation}`;
}
