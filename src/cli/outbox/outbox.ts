import { openFailure } from '../admin/open-failure.js';
import type { PostgresConnection } from '../admin/postgres/connection.js';
import { connectTo } from '../admin/postgres/libpq/connector.js';
import { postgres } from '../admin/postgres/store.js';
import type { CommandSpec } from '../arguments/command.js';
import { CLUSTER_OPTIONS, readEndpoints } from '../connection/options.js';
import { readResource, type Resource } from '../fence/resources.js';
import type { Io } from '../io.js';
import { change, readChange, status } from './operate.js';
import { readRun, run, RUN_OPTIONS } from './run.js';

const ACTIONS = ['run', 'status', 'retry', 'discard'] as const;
type Action = (typeof ACTIONS)[number];

const SUBCOMMAND_FLAGS: Readonly<Record<string, readonly Action[]>> = {
  ...Object.fromEntries([...RUN_OPTIONS, ...CLUSTER_OPTIONS].map(({ flag }) => [flag, ['run']])),
  'timeout-ms': ACTIONS,
  json: ACTIONS,
  all: ['retry'],
  parked: ['discard'],
  cancelled: ['discard'],
};

/** `fencepost outbox`. */
export const spec: CommandSpec = {
  operands: 'run <queue> | status [queue] | retry <queue> [id…] | discard <queue> [id…]',
  options: [
    { flag: 'at', value: 'ADDRESS', about: `the database: ${postgres.addressFormat} (default: DATABASE_URL)` },
    ...RUN_OPTIONS,
    { flag: 'all', about: 'with retry: retry all parked and failing messages' },
    { flag: 'parked', about: 'with discard: delete all parked messages' },
    { flag: 'cancelled', about: 'with discard: delete all cancelled messages' },
    ...CLUSTER_OPTIONS,
  ],
  subcommands: (
    [
      [
        'run',
        '<queue>',
        `post each message to the receiver in the Standard Webhooks format, and retry until the response is 2xx. If
  you run several copies of this command, they elect one sender.`,
      ],
      ['status', '[queue]', 'show the backlog, the messages that have failed, and the cause if delivery has stalled.'],
      [
        'retry',
        '<queue> [id…]',
        'make messages due for delivery now, and restart the period in which they are retried.',
      ],
      [
        'discard',
        '<queue> [id…]',
        'delete messages, and print their payloads. An earlier attempt may already have reached the receiver.',
      ],
    ] as const
  ).map(([name, operands, about]) => ({
    name,
    operands,
    about,
    takes: (flag) => SUBCOMMAND_FLAGS[flag]?.includes(name) ?? true,
  })),
  notes: `The outbox is a PostgreSQL table of messages that guarded transactions have queued for delivery. A message that
keeps failing is parked: it is not retried until an operator acts. A message that was queued with cancelIfSuperseded
is cancelled if a higher token reaches its domain before delivery.

For retry and discard, connect as the owner of the fencing schema. For run and status, use a database role that you
have named in "fencepost fence migrate --grant". Keep passwords off the command line: the PostgreSQL driver reads
PGPASSWORD and ~/.pgpass.`,
  exitCodes: `Exit codes: 0 success, or run was stopped by a signal; 2 usage error; 3 a message does not exist, or the database or
the cluster returned an error. While the database or the cluster is unreachable, run waits instead of exiting.`,
  async run(input, io) {
    const action = input.subcommand(ACTIONS, SUBCOMMAND_FLAGS);
    const resource = readResource(input, io.environment, [postgres]);
    const settings = action === 'run' ? readRun(input, io) : undefined;
    const queue = action === 'status' ? input.optionalOperand() : undefined;
    const request = action === 'retry' || action === 'discard' ? readChange(input, action) : undefined;
    const where = readEndpoints(input, io);
    input.finish();
    // Unreachable: `finish` throws if the address is missing or invalid.
    if (resource === undefined) throw new Error('no resource');
    const json = input.has('json');
    if (settings !== undefined) return await run(settings, resource, where, io, json);
    const db = await open(resource, io, where.timeoutMs);
    try {
      await db.requireFunction('fencing.outbox_status');
      return await (request === undefined ? status(db, queue, io, json) : change(db, request, io, json));
    } finally {
      await db.close();
    }
  },
};

async function open({ address, source }: Resource, { folder }: Io, timeoutMs: number): Promise<PostgresConnection> {
  try {
    return (await connectTo(address, { folder, timeoutMs })).connection;
  } catch (error) {
    throw openFailure(address, source, error);
  }
}
