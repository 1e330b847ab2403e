/** `outbox status`, `retry` and `discard`. They accept any queue name, because `fencing.outbox_put` does. */
import { shellWord } from '../../base/shell-word.js';
import type { PostgresConnection } from '../admin/postgres/connection.js';
import {
  changeMessages,
  type FailedMessage,
  failuresOf,
  type QueueStatus,
  type Selection,
  type Stall,
  STALLS_UNKNOWN,
  stallsOf,
  statusOf,
} from '../admin/postgres/outbox.js';
import type { Input } from '../arguments/input.js';
import { EXIT, type Io } from '../io.js';
import { printLines } from '../output/print.js';
import { printable, printableJson } from '../output/printable.js';
import { pairs, table, tableLines } from '../output/table.js';

/** The number of failed messages that are listed for each queue. */
const LISTED = { text: 20, json: 1_000 };
const UUID = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/i;

interface Change {
  readonly action: 'retry' | 'discard';
  readonly queue: string;
  readonly selection: Selection;
}

type Report = QueueStatus & { readonly messages: readonly FailedMessage[]; readonly stalls: readonly Stall[] | null };

export async function status(
  db: PostgresConnection,
  queue: string | undefined,
  io: Io,
  json: boolean,
): Promise<number> {
  const queues: Report[] = [];
  for (const each of await statusOf(db, queue)) {
    const messages = await failuresOf(db, each.queue, json ? LISTED.json : LISTED.text);
    queues.push({ ...each, messages, stalls: await stallsOf(db, each.queue) });
  }
  if (queue !== undefined && queues[0]?.pending === 0) await suggestQueues(db, queue, io);
  if (json) io.out(printableJson({ queues }));
  else io.out(queues.flatMap((each) => sectionsOf(each, io.colour)).join('\n\n') || 'the outbox is empty');
  return EXIT.ok;
}

/** A misspelt queue looks like an empty one. */
async function suggestQueues(db: PostgresConnection, queue: string, io: Io): Promise<void> {
  const names = (await statusOf(db)).map((each) => each.queue);
  if (names.length > 0 && !names.includes(queue))
    io.err(
      printable(
        `the queue ${queue} has no messages; these queues have some: ${names.slice(0, LISTED.text).join(', ')}`,
      ),
    );
}

function sectionsOf(
  { queue, pending, failing, parked, cancelled, oldest, messages, stalls }: Report,
  colour: boolean,
): string[] {
  const causes = stalls ?? (pending > 0 ? [{ cause: 'unknown', detail: STALLS_UNKNOWN }] : []);
  const summary = pairs(
    [
      ['queue', { text: queue, tone: 'strong' }],
      ['pending', failing === 0 ? String(pending) : `${pending}, of which ${failing} failing`],
      ['oldest', oldest === null ? 'none' : `${ageOf(oldest.ageSeconds)}, ${oldest.id} of ${oldest.domain}`],
      ['parked', { text: String(parked), tone: parked > 0 ? 'bad' : 'plain' }],
      ['cancelled', String(cancelled)],
      ...causes.map(({ cause, detail }) => ['stalled', { text: `${cause}: ${detail}`, tone: 'bad' }] as const),
    ],
    colour,
  );
  if (messages.length === 0) return [summary];
  const rows = messages.map(({ id, domain, state, blocks, attempts, error }) => [
    id,
    domain,
    state === 'pending' ? 'failing' : state,
    blocks ? 'yes' : 'no',
    String(attempts),
    error ?? '',
  ]);
  const more = failing + parked + cancelled - messages.length;
  const list = table(columnsOf('id', 'domain', 'state', 'blocks', 'attempts', 'error'), rows, colour);
  const failures = more > 0 ? `${list}\nand ${more} more; --json lists up to ${LISTED.json}` : list;
  const blocker = messages.find(({ blocks }) => blocks);
  return blocker === undefined ? [summary, failures] : [summary, failures, unblockAdvice(queue, blocker)];
}

/** Only the operator knows whether a rejection is final, so both ways are named. */
function unblockAdvice(queue: string, { id, domain }: FailedMessage): string {
  const operands = `${shellWord(queue)} ${id}`;
  const lines = [
    `To unblock ${domain}, run one of these commands as the owner of the schema fencing:`,
    `  fencepost outbox retry ${operands}    # sends the message again now`,
    `  fencepost outbox discard ${operands}  # deletes it, if the receiver has it or must never get it`,
  ];
  return lines.map(printable).join('\n');
}

function ageOf(seconds: number): string {
  if (seconds < 120) return `${seconds} s`;
  return seconds < 7_200 ? `${Math.floor(seconds / 60)} min` : `${Math.floor(seconds / 3_600)} h`;
}

function columnsOf(...titles: string[]): { title: string }[] {
  return titles.map((title) => ({ title }));
}

export function readChange(input: Input, action: Change['action']): Change {
  const queue = input.operand('the queue');
  const ids: string[] = [];
  for (let id = input.optionalOperand(); id !== undefined; id = input.optionalOperand()) {
    if (!UUID.test(id)) input.addProblem(`${JSON.stringify(id)} is not a UUID: fencepost outbox status lists the ids`);
    ids.push(id.toLowerCase());
  }
  const allowed = action === 'retry' ? (['all'] as const) : (['parked', 'cancelled'] as const);
  const groups = allowed.filter((flag) => input.has(flag));
  const selections = groups.length + (ids.length > 0 ? 1 : 0);
  if (selections !== 1) input.addProblem(`after the queue, give either ids of messages or --${allowed.join(' or --')}`);
  return { action, queue, selection: groups[0] ?? ids };
}

export async function change(db: PostgresConnection, request: Change, io: Io, json: boolean): Promise<number> {
  const { action, queue, selection } = request;
  const messages = await changeMessages(db, action, queue, selection);
  if (messages.length === 0) await suggestQueues(db, queue, io);
  if (json) {
    io.out(printableJson({ queue, messages }));
    return EXIT.ok;
  }
  if (action === 'discard' && messages.length > 0) {
    const rows = messages.map(({ id, domain, payload = '' }) => [id, domain, payload]);
    await printLines(io, tableLines(columnsOf('id', 'domain', 'payload'), rows, io.colour));
  }
  io.out(pairs([[action === 'retry' ? 'due again' : 'discarded', String(messages.length)]], io.colour));
  return EXIT.ok;
}
