import { MAX_SLOTS } from '../../base/domain.js';
import {
  type ChangeSemaphoreAnswer,
  MIN_SLOTS,
  type SemaphoreAction,
  type SemaphoreChange,
  type SemaphoreView,
} from '../../base/semaphores.js';
import type { CommandSpec } from '../arguments/command.js';
import type { Input } from '../arguments/input.js';
import type { Cluster } from '../connection/cluster.js';
import { CLUSTER_OPTIONS, runOnCluster } from '../connection/options.js';
import { EXIT, type Io } from '../io.js';
import { print, printLines } from '../output/print.js';
import { printableJson } from '../output/printable.js';
import { type Column, tableLines } from '../output/table.js';

const ACTIONS: readonly SemaphoreAction[] = ['grow', 'shrink', 'delete'];

const COLUMNS: readonly Column[] = [
  { title: 'name' },
  { title: 'slots', numeric: true },
  { title: 'taken', numeric: true },
  { title: 'waiting', numeric: true },
  { title: 'also accepts' },
];

/** `fencepost semaphore list`, `grow`, `shrink` and `delete`. */
export const spec: CommandSpec = {
  operands: 'list [prefix] | grow <name> <slots> | shrink <name> <slots> | delete <name>',
  subcommands: [
    {
      name: 'list',
      operands: '[prefix]',
      about: 'list the semaphores, including idle ones. --json prints one line for each.',
      takes: (flag) => flag !== 'yes' && flag !== 'encode',
    },
    {
      name: 'grow',
      operands: '<name> <slots>',
      about:
        'raise the number of slots. Programs that still ask for the old number keep working, and may get any slot.',
      takes: (flag) => flag !== 'yes',
    },
    {
      name: 'shrink',
      operands: '<name> <slots>',
      about: 'lower the number of slots of an idle semaphore. Programs that ask for more slots are then rejected.',
    },
    { name: 'delete', operands: '<name>', about: 'delete an idle semaphore, which frees its name for any use.' },
  ],
  options: [
    { flag: 'yes', about: 'with shrink and delete: confirm that no former holder of a dropped slot is still running' },
    { flag: 'encode', about: 'accept any text as the name, and encode it as a valid domain name' },
    ...CLUSTER_OPTIONS,
  ],
  notes: `A semaphore is a name that allows a limited number of holders at once. Each holder gets one slot, such as gpu#2,
which has its own tokens and its own fence. The first acquire with --slots creates the semaphore. A semaphore is
idle if it has no lease, cool-down or waiter.`,
  exitCodes: `Exit codes: 0 success; 1 the name is not a semaphore, the semaphore is not idle, or "grow" would remove slots or
"shrink" would add slots; 2 usage error, or --yes is missing; 3 the cluster was unreachable or returned an error.`,
  async run(input, io) {
    const word = input.optionalOperand() ?? 'list';
    const action = ACTIONS.find((each) => each === word);
    if (action === undefined && word !== 'list')
      input.addProblem(
        `the subcommand must be list, grow, shrink or delete, not ${JSON.stringify(word)}; an acquire with --slots creates a semaphore`,
      );
    const change = action === undefined ? undefined : readChange(input, action);
    const prefix = change === undefined ? (input.optionalOperand() ?? '') : '';
    const json = input.has('json');
    return await runOnCluster(input, io, (cluster) =>
      change === undefined ? list(cluster, prefix, io, json) : apply(cluster, change, io, json),
    );
  },
};

function readChange(input: Input, action: SemaphoreAction): SemaphoreChange {
  const change = { name: input.domain(), action, slots: action === 'delete' ? 0 : readSlots(input) };
  if (action !== 'grow' && !input.has('yes') && input.problems.length === 0) input.addProblem(fenceWarning(change));
  return change;
}

function readSlots(input: Input): number {
  const text = input.optionalOperand() ?? '';
  const slots = /^\d{1,4}$/.test(text) ? Number(text) : NaN;
  if (slots >= MIN_SLOTS && slots <= MAX_SLOTS) return slots;
  const hint = slots < MIN_SLOTS ? '; for an exclusive lease, delete the semaphore' : '';
  input.addProblem(`the number of slots must be from ${MIN_SLOTS} to ${MAX_SLOTS}, not ${JSON.stringify(text)}${hint}`);
  return MIN_SLOTS;
}

function fenceWarning({ name, slots }: SemaphoreChange): string {
  return (
    `this drops ${name}#${slots} and all higher slots. No new token will reach their fences, so guards will accept the ` +
    'writes of a paused former holder. Make sure that none is still running, then repeat the command with --yes'
  );
}

async function list(cluster: Cluster, prefix: string, io: Io, json: boolean): Promise<number> {
  const all: SemaphoreView[] = [];
  let after = '';
  do {
    const { answer } = await cluster.call({ type: 'listSemaphores', prefix, after });
    all.push(...answer.semaphores);
    after = answer.next;
  } while (after !== '');
  await printLines(io, json ? all.map(printableJson) : tableLines(COLUMNS, all.map(asRow), io.colour));
  return EXIT.ok;
}

function asRow({ name, slots, minSlots, taken, queueLength }: SemaphoreView): readonly string[] {
  return [name, String(slots), String(taken), String(queueLength), minSlots < slots ? `--slots from ${minSlots}` : ''];
}

async function apply(cluster: Cluster, change: SemaphoreChange, io: Io, json: boolean): Promise<number> {
  const { answer } = await cluster.call({ type: 'changeSemaphore', ...change });
  const { outcome, before } = answer;
  const done = outcome === 'done';
  print(io, json, { outcome, name: change.name, slots: done ? change.slots : null, before: before ?? null }, [
    ['semaphore', change.name],
    ['result', { text: describe(change, answer), tone: done ? 'good' : 'bad' }],
  ]);
  return done ? EXIT.ok : EXIT.no;
}

function describe({ action, slots }: SemaphoreChange, { outcome, before }: ChangeSemaphoreAnswer): string {
  if (before === undefined) return 'there is no semaphore of this name; see fencepost semaphore list';
  if (outcome === 'wrong_direction')
    return `unchanged: it has ${before.slots} slots; use ${action === 'grow' ? 'shrink' : 'grow'} to get ${slots}`;
  if (outcome === 'in_use') {
    const { taken, queueLength } = before;
    return taken + queueLength === 0
      ? 'unchanged: grants are frozen, and earlier holders may still be running; repeat this when the freeze has ended'
      : `unchanged: it is in use (${taken} taken, ${queueLength} waiting); stop its programs and repeat this`;
  }
  if (action === 'delete') return 'deleted';
  return slots === before.slots ? `it already has ${slots} slots` : `${slots} slots (was ${before.slots})`;
}
