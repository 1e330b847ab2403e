import { MAX_NOTE_BYTES } from '../../base/limits.js';
import type { ResetRequest } from '../admin/store.js';
import type { CommandSpec } from '../arguments/command.js';
import type { Input } from '../arguments/input.js';
import { CLUSTER_OPTIONS, readEndpoints } from '../connection/options.js';
import { readAcceptances } from './accept.js';
import { doctor } from './doctor.js';
import { migrate, printMigration } from './migrate.js';
import { allowIssuer, prune, readIssuer, readPrune } from './prefix.js';
import { readProtections } from './protections.js';
import { ADDRESS_FORMS, readGrantee, readKind, readResource, withResource } from './resources.js';
import { reset, show } from './stored.js';

const ACTIONS = ['migrate', 'show', 'reset', 'doctor', 'prune', 'allow-issuer'] as const;
type Action = (typeof ACTIONS)[number];

/** The flags that apply to only some subcommands. */
const SUBCOMMAND_FLAGS: Readonly<Record<string, readonly Action[]>> = {
  print: ['migrate'],
  grant: ['migrate'],
  protect: ['migrate'],
  'protect-column': ['migrate'],
  'only-columns': ['migrate'],
  'only-operations': ['migrate'],
  'older-than-ms': ['prune'],
  note: ['reset', 'prune', 'allow-issuer'],
  incarnation: ['reset'],
  accept: ['doctor'],
  endpoints: ['doctor'],
  'ca-file': ['doctor'],
  'cert-file': ['doctor'],
  'key-file': ['doctor'],
};

const MAX_DOMAIN_BYTES = 255;

/** `fencepost fence`. */
export const spec: CommandSpec = {
  operands:
    'migrate | show [domain] | reset <domain> <token> | doctor | prune <prefix> | allow-issuer <prefix> <issuer>',
  options: [
    {
      flag: 'at',
      value: 'ADDRESS',
      about: `the resource that stores the fences: ${ADDRESS_FORMS} (default: DATABASE_URL)`,
    },
    { flag: 'print', about: 'with migrate: print the SQL instead of applying it, without connecting to the database' },
    { flag: 'grant', value: 'ROLE', about: "with migrate: let the application's database role use the guard" },
    {
      flag: 'protect',
      value: 'TABLE=DOMAIN',
      repeatable: true,
      about: 'with migrate: make the table reject every write whose transaction has not passed the guard for DOMAIN',
    },
    {
      flag: 'protect-column',
      value: 'TABLE=COLUMN',
      repeatable: true,
      about: 'with migrate: like --protect, but read the domain of each row from COLUMN',
    },
    {
      flag: 'only-columns',
      value: 'TABLE=COLUMNS',
      repeatable: true,
      about:
        'with migrate: an update needs a lease only if it changes one of these columns, such as total,status; this flag does not affect inserts and deletes',
    },
    {
      flag: 'only-operations',
      value: 'TABLE=OPERATIONS',
      repeatable: true,
      about: 'with migrate: protect only the listed operations, chosen from insert,update,delete',
    },
    {
      flag: 'older-than-ms',
      value: 'MS',
      about: 'with prune: keep the fences that were raised within this time (required)',
    },
    {
      flag: 'note',
      value: 'TEXT',
      about: `with reset, prune and allow-issuer: the reason, stored in the fence's history (required, 1–${MAX_NOTE_BYTES} bytes)`,
    },
    {
      flag: 'incarnation',
      value: 'ID',
      about:
        'with reset: the incarnation of the cluster that granted the new token, as "fencepost status" shows it (default: the fence keeps its incarnation)',
    },
    {
      flag: 'accept',
      value: 'CODE[=SUBJECT]',
      repeatable: true,
      about:
        'with doctor: still show this finding, such as not-durable=fsync, but do not count it as a problem. Without SUBJECT, accept every finding with this code',
    },
    ...CLUSTER_OPTIONS.map((option) =>
      option.flag === 'endpoints'
        ? {
            ...option,
            about: 'with doctor: check that no fence is higher than the tokens that this cluster can have granted',
          }
        : option,
    ),
  ],
  subcommands: [
    {
      name: 'migrate',
      operands: '',
      about: `create or upgrade the schema that stores the fences. The command is safe to repeat. Redis needs no schema.
  With --print, --at only chooses the SQL dialect, so a scheme such as mysql is enough. The dialect defaults to that
  of DATABASE_URL, or else to postgres.`,
      takes: takenBy('migrate'),
    },
    {
      name: 'show',
      operands: '[domain]',
      about: `list the fences. The column TOKEN TIME is the token read as a timestamp. Each newly elected leader
  starts its tokens at the current time and then counts up, so a token may have been granted long after its TOKEN TIME.
  A table in observe mode records unguarded writes instead of rejecting them, and the command also lists those writes.`,
      takes: takenBy('show'),
    },
    {
      name: 'reset',
      operands: '<domain> <token>',
      about: `raise or lower an existing fence. Lower a fence only if it has a token that no cluster granted.
  Give the token of the most recently granted lease, because an older token lets stale holders write.`,
      takes: takenBy('reset'),
    },
    {
      name: 'doctor',
      operands: '',
      about: `find problems that let a stale write through or block the next holder. The report also gives this
  resource's highest fence as "floor". When you rebuild the cluster, that value is only one lower bound for --floor,
  because a paused holder may have a higher token. See docs/operations/recovery.md for the other bounds.`,
      takes: takenBy('doctor'),
    },
    {
      name: 'prune',
      operands: '<prefix>',
      about: `delete the old fences under a prefix. One row replaces them, and rejects every token up to the highest
  deleted one. That can include the token of a current lease, if the lease has been held for longer than --older-than.
  The guard then rejects the writes of its holder.`,
      takes: takenBy('prune'),
    },
    {
      name: 'allow-issuer',
      operands: '<prefix> <issuer>',
      about: `make the fences under a prefix accept tokens only from the named cluster (their issuer), for example after
  you copy a production database to staging. The fences keep their tokens.`,
      takes: takenBy('allow-issuer'),
    },
  ],
  notes: `The database driver is loaded from the Node project in the current directory. If that project has no driver,
Fencepost uses its own. SQLite needs no driver.
Keep passwords off the command line where you can. The PostgreSQL driver reads PGPASSWORD and ~/.pgpass.`,
  exitCodes:
    'Exit codes: 0 success, and doctor found no problem; 1 the domain has no fence, or doctor found a problem; 2 usage\nerror; 3 the resource or the cluster was unreachable or returned an error, or the driver is not installed.',
  async run(input, io) {
    const action = input.subcommand(ACTIONS, SUBCOMMAND_FLAGS);
    const printing = action === 'migrate' && input.has('print');
    const resource = printing ? undefined : readResource(input, io.environment);
    const kind = printing ? readKind(input, io.environment) : resource?.kind;
    const setup = { grantee: readGrantee(input, kind), protections: readProtections(input, kind) };
    const domain = action === 'show' ? input.optionalOperand() : undefined;
    const request = action === 'reset' ? readReset(input) : undefined;
    const pruning = action === 'prune' ? readPrune(input) : undefined;
    const move = action === 'allow-issuer' ? readIssuer(input) : undefined;
    const acceptances = readAcceptances(input);
    const where = readEndpoints(input, io);
    input.finish();
    const json = input.has('json');
    // Unreachable: `finish` throws if the address is missing or invalid.
    if (kind === undefined) throw new Error('no resource');
    if (resource === undefined) return printMigration(kind, setup, io, json);
    const openOptions = { folder: io.folder, timeoutMs: where.timeoutMs };
    return await withResource(resource, openOptions, async (store) => {
      if (action === 'migrate') return await migrate(store, kind, setup, io, json);
      if (action === 'show') return await show(store, domain, io, json);
      if (request !== undefined) return await reset(store, request, io, json);
      if (pruning !== undefined) return await prune(store, pruning, io, json);
      if (move !== undefined) return await allowIssuer(store, move, io, json);
      const cluster = input.value('endpoints') === undefined ? undefined : where;
      return await doctor(store, { where: cluster, acceptances }, io, json);
    });
  },
};

function takenBy(action: Action): (flag: string) => boolean {
  return (flag) => SUBCOMMAND_FLAGS[flag]?.includes(action) ?? true;
}

function readReset(input: Input): ResetRequest {
  // A fence may belong to another issuer, so its domain need not follow Fencepost's syntax.
  const domain = input.operand('the domain');
  if (Buffer.byteLength(domain) > MAX_DOMAIN_BYTES)
    input.addProblem(`the domain must be at most ${MAX_DOMAIN_BYTES} bytes long`);
  const token = BigInt(input.token());
  return { domain, token, note: input.note(), incarnation: input.text('incarnation') };
}
