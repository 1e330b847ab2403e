import type { CommandSpec } from '../arguments/command.js';
import { CLUSTER_OPTIONS, JSON_OPTION, readEndpoints } from '../connection/options.js';
import { EXIT } from '../io.js';
import { ACQUIRE_OPTIONS } from '../leases/acquire-options.js';
import { FORWARDED } from '../supervise/signals.js';
import { HOLD_OPTIONS, JOB_OPTIONS, readHoldArgs, readJob, RUN_EXIT } from './job.js';
import { Session } from './session.js';
import { withLease } from './with-lease.js';

/** `fencepost run <domain> -- <command> [argument…]`. */
export const spec: CommandSpec = {
  operands: '<domain> -- <command> [argument…]',
  options: [
    ...HOLD_OPTIONS,
    ...ACQUIRE_OPTIONS,
    ...JOB_OPTIONS,
    ...CLUSTER_OPTIONS.filter((option) => option !== JSON_OPTION),
  ],
  notes: `The command receives the lease in FENCING_DOMAIN (with --slots, the slot's name), FENCING_TOKEN, FENCING_CLUSTER,
FENCING_ISSUER and FENCING_INCARNATION. It must pass the token to every resource that it changes. The lease is released
when the command and its descendants have exited. These signals are forwarded to them:
${FORWARDED.join(', ')}.
On Linux the command keeps the terminal and the open descriptors. Under nohup it survives a hang-up.

With --fence, the command needs no change: it gets the lease in PGOPTIONS, and the protected tables of that database
check it with each write. The command connects with its own settings, and must not use a pooler such as PgBouncer.

If renewals fail, --signal is sent --kill-after-ms before the lease's safe deadline, so that SIGKILL arrives in time.
If an operator ends the lease, the signal is sent as soon as the loss is detected.
If this process dies, even by SIGKILL, a watchdog process stops the command in the same way. It then releases
the lease, unless that has a cool-down. With --crash-grace, its SIGKILL comes after half the grace at the latest.
Ctrl-Z also suspends the renewals: a command that is still suspended at the deadline gets SIGKILL.
fencepost history shows the exit code or signal of a command that failed, and a time limit that passed.`,
  exitCodes: `Exit codes: the command's own; ${RUN_EXIT.signalled}+N signal N ended the command or the wait for the lease; ${RUN_EXIT.notGranted} not granted;
${RUN_EXIT.lost} the lease was lost or the time limit passed; ${RUN_EXIT.failed} the cluster or the database was unreachable or returned an error;
${RUN_EXIT.notExecutable} the command cannot be executed; ${RUN_EXIT.notFound} the command was not found; ${EXIT.usage} usage error, nothing was run.`,
  async run(input, io) {
    const command = input.afterDashes();
    const args = readHoldArgs(input);
    if (command.length === 0)
      input.addProblem('the command is missing: fencepost run <domain> -- <command> [argument…]');
    const job = readJob(input, command, args.ttlMs);
    const connection = readEndpoints(input, io);
    input.finish();
    return await Session.use({ name: 'run', connection, holder: args.holder, json: false }, io, async (session) => {
      const run = await session.prepare(job, args);
      return typeof run === 'number' ? run : await withLease(session, args, run);
    });
  },
};
