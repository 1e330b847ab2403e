/** Runs tasks in the order of virtual time. Tasks with the same time run in the order in which they were scheduled. */

interface Task {
  readonly at: number;
  readonly order: number;
  /** Undefined once the task is cancelled. */
  run: (() => void) | undefined;
}

/** A clock in milliseconds that advances only in {@link runNext}. */
export class VirtualTime {
  now = 0;
  /** The number of tasks that have run. */
  count = 0;
  #order = 0;
  /** A binary heap. */
  readonly #queue: Task[] = [];

  /** Schedules `run` for `ms` from now. Returns a function that cancels it. */
  after(ms: number, run: () => void): () => void {
    const task: Task = { at: this.now + Math.max(0, ms), order: this.#order++, run };
    const queue = this.#queue;
    let index = queue.length;
    queue.push(task);
    while (index > 0) {
      const parent = (index - 1) >> 1;
      const above = queue[parent];
      if (above === undefined || !isLater(above, task)) break;
      queue[index] = above;
      index = parent;
    }
    queue[index] = task;
    return () => {
      task.run = undefined;
    };
  }

  /** Advances to the next task and runs it. If no task is due by `end`, advances to `end` and returns false. */
  runNext(end: number): boolean {
    for (;;) {
      const next = this.#queue[0];
      if (next === undefined || next.at > end) {
        this.now = Math.max(this.now, end);
        return false;
      }
      this.#removeFirst();
      if (next.run === undefined) continue;
      this.now = next.at;
      this.count++;
      next.run();
      return true;
    }
  }

  #removeFirst(): void {
    const queue = this.#queue;
    const last = queue.pop();
    if (last === undefined || queue.length === 0) return;
    let index = 0;
    for (;;) {
      let child = 2 * index + 1;
      const left = queue[child];
      if (left === undefined) break;
      const right = queue[child + 1];
      if (right !== undefined && isLater(left, right)) child++;
      const smaller = queue[child];
      if (smaller === undefined || !isLater(last, smaller)) break;
      queue[index] = smaller;
      index = child;
    }
    queue[index] = last;
  }
}

function isLater(left: Task, right: Task): boolean {
  return left.at > right.at || (left.at === right.at && left.order > right.order);
}
