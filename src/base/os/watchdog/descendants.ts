/** Finds and signals the processes of a command: the command itself and its descendants. */
import { setTimeout as pause } from 'node:timers/promises';
import { type ProcessEntry, readProcess, readProcesses, readVariable } from './process-table.js';

/** The environment variable that marks the processes of a command. It lists the ids of all enclosing runs. */
export const MARK_VARIABLE = 'FENCING_RUN';

/** A command that leads its own process group. */
interface GroupScope {
  readonly type: 'group';
  readonly id: number;
}

/**
 * A command that no single process group delimits. It shares its group with the rest of a pipeline, for example, or has
 * several groups. Only `groups` works on other systems than Linux.
 */
interface TreeScope {
  readonly type: 'tree';
  /** The id of this run in {@link MARK_VARIABLE}. */
  readonly mark: string;
  /** The processes that were found so far. They remain descendants when their parent exits. */
  readonly known: readonly Pick<ProcessEntry, 'pid' | 'started'>[];
  /** The process groups that contain only descendants. */
  readonly groups?: readonly number[];
  /** If set, a process outside this session is not a descendant, so a daemon that calls setsid leaves the command. */
  readonly session?: number | undefined;
  /**
   * The process group that `run` leads. Its orphans are descendants even without a mark, unless they started before the
   * command: the rest of a pipeline is orphaned when its shell exits, and waits for `run` to end.
   */
  readonly ownGroup?: { readonly id: number; readonly since: number } | undefined;
}

/** Processes that start no others, such as nodes. This scope works on every system. */
interface ListScope {
  readonly type: 'list';
  readonly pids: readonly number[];
}

/** Says which processes belong to a command. It is plain data, so that it can be sent to the watchdog. */
export type Scope = GroupScope | TreeScope | ListScope;

/** The first interval between checks for leftover processes, in milliseconds. It doubles up to the maximum. */
const FIRST_POLL_MS = 20;
const MAX_POLL_MS = 500;

/** The processes in a {@link Scope}. The command itself counts as one of them. */
export class Descendants {
  /** Undefined once all processes have exited. No signal is sent after that, because their ids may be reused. */
  #scope: Scope | undefined;
  /** The process groups that a descendant led in the last scan. */
  #ledGroups: readonly number[] = [];

  constructor(scope: Scope | undefined) {
    this.#scope = scope;
  }

  /** The scope, including the descendants that have started since the last call. */
  refresh(): Scope | undefined {
    if (this.#scope?.type === 'tree') this.#scan(this.#scope);
    return this.#scope;
  }

  /** Sends `signal` to every descendant. */
  signal(signal: NodeJS.Signals): void {
    if (this.#scope?.type === 'group') send(-this.#scope.id, signal);
    if (this.#scope?.type === 'list') for (const pid of this.#scope.pids) send(pid, signal);
    if (this.#scope?.type !== 'tree') return;
    const { groups = [] } = this.#scope;
    if (signal === 'SIGKILL' || signal === 'SIGSTOP') {
      // The groups come first, because a scan takes milliseconds.
      for (const id of groups) send(-id, 'SIGSTOP');
      this.#freeze();
    }
    for (const { pid, group } of this.#scan(this.#scope)) if (!groups.includes(group)) send(pid, signal);
    for (const id of groups) send(-id, signal);
  }

  /**
   * Signals the groups of a tree, and the descendants from the last scan. It takes microseconds, unlike a scan. A process
   * that has started since, such as the next command of a script, is reached through its group.
   */
  signalKnown(signal: 'SIGSTOP' | 'SIGCONT'): void {
    if (this.#scope?.type !== 'tree') return;
    for (const id of new Set([...(this.#scope.groups ?? []), ...this.#ledGroups])) send(-id, signal);
    for (const { pid } of this.#scope.known) send(pid, signal);
  }

  /** Whether all descendants have exited. */
  isGone(): boolean {
    const scope = this.#scope;
    if (scope === undefined) return true;
    if (scope.type === 'list') {
      const pids = scope.pids.filter((pid) => send(pid, 0) && readProcess(pid)?.zombie !== true);
      this.#scope = { ...scope, pids };
      return pids.length === 0;
    }
    // A scan is not atomic. It misses a process that forks and exits meanwhile, and the second scan finds the child.
    const runs =
      scope.type === 'group'
        ? groupRuns(scope.id)
        : scope.groups?.some(groupRuns) === true || this.#scan(scope).length + this.#scan(scope).length > 0;
    if (!runs) this.#scope = undefined;
    return !runs;
  }

  /** Resolves once {@link isGone} is true, or after `limitMs`. */
  async untilGone(limitMs = Infinity): Promise<void> {
    const endMs = performance.now() + limitMs;
    for (let ms = FIRST_POLL_MS; !this.isGone() && performance.now() < endMs; ms = Math.min(2 * ms, MAX_POLL_MS))
      await pause(ms);
  }

  /** Suspends all descendants, so that none can start a process between the last scan and SIGKILL. */
  #freeze(): void {
    const frozen = new Set<number>();
    for (let before = -1; frozen.size > before && this.#scope?.type === 'tree';) {
      before = frozen.size;
      for (const { pid } of this.#scan(this.#scope)) if (!frozen.has(pid) && send(pid, 'SIGSTOP')) frozen.add(pid);
    }
  }

  /** Returns the running descendants, and remembers them. */
  #scan(scope: TreeScope): ProcessEntry[] {
    const descendants = findTree(scope);
    this.#scope = { ...scope, known: descendants.map(({ pid, started }) => ({ pid, started })) };
    this.#ledGroups = descendants.filter(({ pid, group }) => pid === group).map(({ pid }) => pid);
    return descendants;
  }
}

function findTree({ mark, known, groups = [], session, ownGroup }: TreeScope): ProcessEntry[] {
  const candidates = readProcesses().filter((one) => !one.zombie && (session ?? one.session) === one.session);
  const isRoot = ({ pid, started, group, parent }: ProcessEntry): boolean => {
    if (groups.includes(group)) return true;
    if (known.some((one) => one.pid === pid && one.started === started)) return true;
    const marks = readVariable(pid, MARK_VARIABLE);
    if (marks !== undefined) return marks.split(',').includes(mark);
    if (group !== ownGroup?.id || started < ownGroup.since) return false;
    // As PID 1 of a container, `run` adopts the orphans itself.
    return parent === ownGroup.id || !candidates.some((one) => one.pid === parent);
  };
  const descendants = new Set(candidates.filter(isRoot));
  // The iteration also visits the descendants that it adds.
  for (const { pid } of descendants) for (const one of candidates) if (one.parent === pid) descendants.add(one);
  return [...descendants];
}

/**
 * Whether the group has a process that is not a zombie. Zombies stay in the group forever in a container whose PID 1
 * does not reap them. If `/proc` shows no process of the group, they are hidden (`hidepid`) and count as running.
 */
function groupRuns(id: number): boolean {
  try {
    process.kill(-id, 0);
  } catch (error) {
    return codeOf(error) !== 'ESRCH';
  }
  const descendants = readProcesses().filter(({ group }) => group === id);
  return descendants.length === 0 || descendants.some(({ zombie }) => !zombie);
}

/** Returns false if the target is gone or belongs to another user. */
function send(target: number, signal: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(target, signal);
  } catch (error) {
    if (codeOf(error) === 'ESRCH' || codeOf(error) === 'EPERM') return false;
    throw error;
  }
}

function codeOf(error: unknown): string | undefined {
  return (error as NodeJS.ErrnoException).code;
}
