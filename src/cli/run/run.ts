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
  notes: `The command receives the lease in the environment variables FENCING_DOMAIN (with --slots, the slot's name),
FENCING_TOKEN, FENCING_CLUSTER, FENCING_ISSUER and FENCING_INCARNATION. The last three identify the cluster to a
guard. The command must pass the token to every resource that it changes. The lease is released when the command and
its descendants have exited. These signals are forwarded to them:
${FORWARDED.join(', ')}.
On Linux, the command keeps the terminal and the open file descriptors, but npx does not pass descriptors on.
Under nohup, the command survives a hang-up.

With --fence, a command that writes to PostgreSQL needs no change. It gets the lease in PGOPTIONS, and each table
that you have protected with "fencepost fence migrate --protect" checks the token on every write. The command
connects with its own settings, and must not use a connection pooler such as PgBouncer. Dropping and renaming a
table are not fenced. Unless a table is protected and none has lost its protection, the command does not start. If
the command replaces a table, the exit code is ${RUN_EXIT.failed}. The URL of --fence
may have sslmode, sslrootcert, several hosts and target_session_attrs. docs/guides/run.md says how each is used.

If renewals fail, the command gets SIGKILL at the safe deadline, which is shortly before the lease can expire. The
command first gets the signal that --signal names, so that it can clean up; --kill-after sets the time between the
two signals. If an operator ends the lease, the first signal is sent as soon as the loss is detected.

If this process dies, even by SIGKILL, a watchdog process stops the command with the same two signals. The watchdog
then releases the lease, or leaves it to expire if it has a cool-down. With --crash-grace, the watchdog sends SIGKILL
after half of the crash grace at the latest, so that the command stops before a successor starts.

Ctrl-Z suspends the renewals together with the command. A command that is still suspended at the safe deadline gets
SIGKILL.

If the command fails or exceeds --time-limit, fencepost history shows how it ended.`,
  exitCodes: `Exit codes: the command's own exit code;
${RUN_EXIT.signalled}+N signal N ended the command or the wait for the lease; ${RUN_EXIT.notGranted} not granted;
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
    const options = { name: 'run', connection, holder: args.holder, json: false, hasJob: true };
    return await Session.use(options, io, async (session) => {
      const run = await session.prepare(job, args);
      return typeof run === 'number' ? run : await withLease(session, args, run);
    });
  },
};
