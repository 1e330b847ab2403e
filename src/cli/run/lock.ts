import type { CommandSpec } from '../arguments/command.js';
import { FOREVER } from '../arguments/durations.js';
import { CLUSTER_OPTIONS, readEndpoints } from '../connection/options.js';
import { EXIT } from '../io.js';
import { ACQUIRE_OPTIONS } from '../leases/acquire-options.js';
import { leaseJson, leaseRows, viewOf } from '../leases/views.js';
import { print } from '../output/print.js';
import { HOLD_OPTIONS, JOB_OPTIONS, readHoldArgs, readOptionalJob, RUN_EXIT } from './job.js';
import { Session } from './session.js';
import { withLease } from './with-lease.js';

/** `fencepost lock <domain> [command [argument…]]`, which works like `etcdctl lock`. */
export const spec: CommandSpec = {
  operands: '<domain> [command [argument…]]',
  options: [
    ...HOLD_OPTIONS,
    {
      flag: 'wait-ms',
      value: 'MS',
      about: `how long to wait for the domain (default ${FOREVER}, or 0s with --min-hold)`,
    },
    ...ACQUIRE_OPTIONS.filter(({ flag }) => flag !== 'wait-ms'),
    ...JOB_OPTIONS,
    ...CLUSTER_OPTIONS,
  ],
  notes: `Waits for the lease, prints it with its token, renews it until you interrupt this process, and then releases it.

With a command, lock does the same as "fencepost run --wait ${FOREVER}"; see fencepost run --help. The command gets
the token in FENCING_TOKEN. --json is not available with a command.`,
  exitCodes: `Exit codes: ${EXIT.ok} released after a signal; ${EXIT.usage} usage error; ${RUN_EXIT.notGranted} not granted; ${RUN_EXIT.lost} the lease was lost;
${RUN_EXIT.failed} the cluster was unreachable or returned an error; ${RUN_EXIT.signalled}+N signal N ended the wait.
With a command, the exit codes of "fencepost run" apply.`,
  async run(input, io) {
    const command = input.afterDashes();
    const given = readHoldArgs(input);
    // With a wait, every host would run its scheduled job as soon as the hold has ended.
    const args = input.has('wait-ms') || given.minHoldMs !== undefined ? given : { ...given, waitMs: Infinity };
    const job = readOptionalJob(input, command, args.ttlMs);
    const connection = readEndpoints(input, io);
    input.finish();
    const json = input.has('json');
    const options = { name: 'lock', connection, holder: args.holder, json, hasJob: job !== undefined };
    return await Session.use(options, io, async (session) => {
      if (job !== undefined) {
        const run = await session.prepare(job, args);
        return typeof run === 'number' ? run : await withLease(session, args, run);
      }
      return await withLease(session, args, (lease) => {
        const view = viewOf(lease);
        print(io, json, { outcome: 'granted', lease: leaseJson(view) }, [
          ['granted', { text: 'yes', tone: 'good' }],
          ...leaseRows(view),
        ]);
        return session.hold(lease);
      });
    });
  },
};
