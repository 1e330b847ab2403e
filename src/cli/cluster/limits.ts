import {
  LIMIT_NAMES,
  LIMIT_RANGES,
  type LimitsChange,
  oneQuotaProblems,
  type PrefixQuota,
  quotaPrefixProblems,
  quotaProblems,
  type SharedLimits,
} from '../../base/shared-limits.js';
import { errorWith } from '../../client/errors.js';
import { FIELDS, flagName } from '../../server/config/fields.js';
import { formatQuotas, parseSetting } from '../../server/config/values.js';
import type { CommandSpec } from '../arguments/command.js';
import type { Input } from '../arguments/input.js';
import type { Cluster } from '../connection/cluster.js';
import { CLUSTER_OPTIONS, runOnCluster } from '../connection/options.js';
import { EXIT, type Io } from '../io.js';
import { print } from '../output/print.js';
import type { Cell } from '../output/table.js';
import { queryEndpoints } from './survey.js';

const NAMES = [...LIMIT_NAMES, 'prefixQuotas'] as const;
const ONE_QUOTA_FLAGS = ['set-quota', 'remove-quota'];
const FLAGS = [...NAMES.map((name) => flagName(name).slice(2)), ...ONE_QUOTA_FLAGS];

/** `fencepost limits` and `fencepost limits set …`. */
export const spec: CommandSpec = {
  operands: '[set]',
  subcommands: [{ name: 'set', operands: '', about: 'change the limits that you give as flags, and keep the others.' }],
  options: [
    ...NAMES.map((name) => ({
      flag: flagName(name).slice(2),
      value: name === 'prefixQuotas' ? 'PREFIX=LEASES/WAITERS,…|none' : 'NUMBER',
      about: `with set: ${FIELDS[name].about.replace('at bootstrap: ', '')}`,
    })),
    { flag: 'set-quota', value: 'PREFIX=LEASES/WAITERS', about: 'with set: add or replace the quota of one prefix' },
    { flag: 'remove-quota', value: 'PREFIX', about: 'with set: remove the quota of one prefix' },
    ...CLUSTER_OPTIONS,
  ],
  notes: `Shows the cluster-wide limits, as reported by the most up-to-date node.

A principal is the identity of a caller, such as the name of its bearer token or certificate.

A quota limits the number of leases and waiters under one domain prefix. --prefix-quotas replaces the whole list of
quotas, whereas --set-quota and --remove-quota keep the other quotas.

Lowering a limit does not affect existing leases or waiters; only new requests are rejected. After a change, put the
new value into the configuration of each node too, or the node will report a mismatch.`,
  exitCodes: 'Exit codes: 0 success; 2 usage error; 3 the cluster was unreachable or returned an error.',
  async run(input, io) {
    const operand = input.optionalOperand();
    if (operand !== undefined && operand !== 'set')
      input.addProblem(`the only subcommand of limits is set, not ${JSON.stringify(operand)}`);
    const change = readChange(input);
    const given = FLAGS.filter((flag) => input.value(flag) !== undefined);
    if (operand === 'set' && given.length === 0) input.addProblem(`set needs at least one of --${FLAGS.join(', --')}`);
    if (operand === undefined && given.length > 0)
      input.addProblem(`${input.asTyped(given[0] ?? '')} needs set: fencepost limits set …`);
    if (given.length > 1 && given.some((flag) => ONE_QUOTA_FLAGS.includes(flag)))
      input.addProblem(`--${given.join(' and --')} cannot be combined: change one quota in a command of its own`);
    const json = input.has('json');
    return await runOnCluster(input, io, (cluster) =>
      operand === 'set' ? set(cluster, change, io, json) : show(cluster, io, json),
    );
  },
};

async function set(cluster: Cluster, change: LimitsChange, io: Io, json: boolean): Promise<number> {
  const { answer } = await cluster.call({ type: 'changeLimits', change });
  const { before, after } = answer;
  const { removeQuota } = change;
  if (removeQuota !== undefined && !before.prefixQuotas.some(({ prefix }) => prefix === removeQuota))
    io.err(`nothing was removed: the prefix ${JSON.stringify(removeQuota)} has no quota`);
  const was = formatLimits(before);
  const rows = Object.entries(formatLimits(after)).map(([name, now]): readonly [string, Cell] => {
    const old = was[name] ?? '';
    return [name, old === now ? now : { text: `${now} (was ${old})`, tone: 'good' }];
  });
  print(io, json, { before, after }, rows);
  return EXIT.ok;
}

async function show(cluster: Cluster, io: Io, json: boolean): Promise<number> {
  const nodes = await queryEndpoints(cluster);
  let newest: { readonly limits: SharedLimits; readonly at: number } | undefined;
  for (const node of nodes) {
    if (!('answered' in node)) continue;
    const { limits, appliedRevision: at } = node.answered.answer;
    if (limits !== undefined && (newest === undefined || at > newest.at)) newest = { limits, at };
  }
  if (newest === undefined) {
    const why = nodes.map(
      (node) =>
        `${node.endpoint}: ${'error' in node ? node.error : 'belongs to no cluster yet, or is older than this command'}`,
    );
    throw errorWith('UNREACHABLE', `no node knows the limits (${why.join('; ')})`, { outcome: 'not-done' });
  }
  print(io, json, newest.limits, Object.entries(formatLimits(newest.limits)));
  return EXIT.ok;
}

/** Formats the limits in the syntax of the flags and environment variables. */
function formatLimits(limits: SharedLimits): Readonly<Record<string, string>> {
  return {
    ...Object.fromEntries(LIMIT_NAMES.map((name) => [name, String(limits[name])] as const)),
    prefixQuotas: formatQuotas(limits.prefixQuotas) || 'none',
  };
}

function readChange(input: Input): LimitsChange {
  const change: { -readonly [K in keyof LimitsChange]: LimitsChange[K] } = {};
  for (const name of LIMIT_NAMES) {
    const { least, most } = LIMIT_RANGES[name];
    const value = input.integer(flagName(name).slice(2), least, most);
    if (value !== undefined) change[name] = value;
  }
  const quotas = readQuotas(input);
  if (quotas !== undefined) change.prefixQuotas = quotas;
  return { ...change, ...readSetQuota(input), ...readRemoveQuota(input) };
}

function readSetQuota(input: Input): LimitsChange {
  const text = input.text('set-quota');
  if (text === undefined) return {};
  const [setQuota, ...more] = parseSetting('quotas', text) as readonly (PrefixQuota | string)[];
  if (typeof setQuota !== 'object' || more.length > 0) {
    input.addProblem(`--set-quota must be one PREFIX=LEASES/WAITERS, not ${JSON.stringify(text)}`);
    return {};
  }
  for (const problem of oneQuotaProblems('--set-quota', setQuota)) input.addProblem(problem);
  return { setQuota };
}

function readRemoveQuota(input: Input): LimitsChange {
  const removeQuota = input.text('remove-quota');
  if (removeQuota === undefined) return {};
  for (const problem of quotaPrefixProblems('--remove-quota', removeQuota)) input.addProblem(problem);
  return { removeQuota };
}

function readQuotas(input: Input): readonly PrefixQuota[] | undefined {
  const flag = flagName('prefixQuotas');
  const text = input.text(flag.slice(2));
  if (text === undefined) return undefined;
  if (text === 'none') return [];
  const read = parseSetting('quotas', text) as readonly (PrefixQuota | string)[];
  const quotas = read.filter((each) => typeof each !== 'string');
  for (const part of read) {
    if (typeof part === 'string')
      input.addProblem(`${flag} must be PREFIX=LEASES/WAITERS,… or none; ${JSON.stringify(part)} is not one`);
  }
  for (const problem of quotaProblems(flag, quotas)) input.addProblem(problem);
  return quotas;
}
