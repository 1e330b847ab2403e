/** Runs workload.mjs under strace, which also sees the file operations of LevelDB's native code. */
import { execFile } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { join, relative } from 'node:path';
import { promisify } from 'node:util';

/** What a start finds in a data directory. */
export interface State {
  /** The stage of the directory's life, and its id. */
  readonly directory: string;
  /** The hard state, the snapshot and the log. */
  readonly member?: string;
  /** The same for the member in the folder `set-aside`. */
  readonly setAside?: string;
}

/** The start of a step of the workload. It also acknowledges the step before it. */
export interface Step {
  readonly type: 'step';
  readonly name: string;
  /** The state after the step. */
  readonly state: State;
  /** The states that the step passes through. */
  readonly meanwhile: readonly State[];
}

/** A system call that has succeeded. Paths are relative to the traced root. */
export type Call = { readonly path: string } & (
  | { readonly type: 'open'; readonly fd: number; readonly flags: readonly string[] }
  | { readonly type: 'write'; readonly fd: number; readonly bytes: Buffer; readonly position: number | undefined }
  | { readonly type: 'truncate'; readonly fd: number; readonly length: number }
  /** A sync covers only the events before `startedAt`, because other threads keep writing while it runs. */
  | { readonly type: 'sync'; readonly fd: number; readonly startedAt: number }
  | { readonly type: 'rename'; readonly to: string }
  | { readonly type: 'mkdir' | 'remove' }
);

export type TraceEvent = Step | Call;

/** The question mark lets strace skip a call that the processor's architecture lacks. */
const CALLS = ['openat', 'write', 'pwrite64', 'ftruncate', 'fsync', 'fdatasync', 'mkdirat', 'unlinkat', 'renameat2']
  .concat(['?open', '?mkdir', '?unlink', '?rmdir', '?rename', '?renameat'])
  .join();
const UNFINISHED = ' <unfinished ...>';

/** Runs the workload on `dataPath` within `root`, and returns the events in the order in which they ended. */
export async function traceWorkload(root: string, dataPath: string, traceFile: string): Promise<TraceEvent[]> {
  const options = ['-f', '--seccomp-bpf', '-qq', '-y', '-xx', '-s', '4000000', '-e', `trace=${CALLS}`, '-o', traceFile];
  const workload = [process.execPath, join(import.meta.dirname, 'workload.mjs'), join(root, dataPath)];
  // strace cannot see the operations of io_uring.
  await promisify(execFile)('strace', [...options, ...workload], { env: { ...process.env, UV_USE_IO_URING: '0' } });
  const events: TraceEvent[] = [];
  const unfinished = new Map<string, { readonly text: string; readonly startedAt: number }>();
  for (const line of (await readFile(traceFile, 'latin1')).split('\n')) {
    const [, thread = '', resumed, rest = ''] = /^(\d+) +(<\.\.\. \w+ resumed>)?(.*)$/.exec(line) ?? [];
    if (rest.endsWith(UNFINISHED)) {
      unfinished.set(thread, { text: rest.slice(0, -UNFINISHED.length), startedAt: events.length });
      continue;
    }
    const start = resumed === undefined ? undefined : unfinished.get(thread);
    const event = parseCall((start?.text ?? '') + rest, root, start?.startedAt ?? events.length);
    if (event !== undefined && (event.type === 'step' || !event.path.startsWith('..'))) events.push(event);
  }
  return events;
}

const decode = (escaped: string): Buffer => Buffer.from(escaped.replaceAll('\\x', ''), 'hex');

/** Returns undefined for a call that has failed, and for one on a pipe or a socket. */
function parseCall(text: string, root: string, startedAt: number): TraceEvent | undefined {
  const [, name, list = '', result] = /^(\w+)\((.*)\) += (\d+)/.exec(text) ?? [];
  if (name === undefined) return undefined;
  const args = list.split(', ').filter((arg) => !arg.startsWith('AT_FDCWD'));
  const [first = '', second = ''] = args;
  const quoted = (arg: string): Buffer => decode(arg.slice(1, arg.search(/[">][^">]*$/)));
  const fd = Number.parseInt(first, 10);
  if (name === 'write' && fd === 1) return { ...(JSON.parse(quoted(second).toString()) as Step), type: 'step' };
  const absolute = quoted(first.replace(/^\d+/, '')).toString();
  if (!absolute.startsWith('/')) return undefined;
  const path = relative(root, absolute) || '.';
  if (name.startsWith('open')) return { type: 'open', path, fd: Number(result), flags: second.split('|') };
  if (name.startsWith('mkdir')) return { type: 'mkdir', path };
  if (name.startsWith('rename')) return { type: 'rename', path, to: relative(root, quoted(second).toString()) };
  if (name.startsWith('unlink') || name === 'rmdir') return { type: 'remove', path };
  if (name.endsWith('sync')) return { type: 'sync', path, fd, startedAt };
  if (name === 'ftruncate') return { type: 'truncate', path, fd, length: Number(second) };
  const position = name === 'pwrite64' ? Number(args[3]) : undefined;
  return { type: 'write', path, fd, bytes: quoted(second).subarray(0, Number(result)), position };
}
