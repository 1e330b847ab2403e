/**
 * A generic linearizability search. It looks for an order of all operations in which each takes effect between its
 * invocation and its return, and in which a sequential model gives every recorded response. The algorithm is that of
 * Wing and Gong, with Lowe's cache of (operations done, state), so no position is visited twice.
 *
 * `search` takes any {@link Model} and knows nothing about leases. For a history of lease calls, use `judge` in
 * `check-history.ts`.
 *
 * The cache identifies the set of operations done by a 64-bit hash. A collision could reject a valid history, but it
 * can never accept an invalid one.
 */

/** The time interval of an operation, on one monotonic clock. */
export interface Interval {
  readonly invokedAt: number;
  /** Undefined if the outcome is unknown. Such an operation takes effect at any time after its invocation, or never. */
  readonly returnedAt: number | undefined;
}

/** A sequential specification. States are immutable. */
export interface Model<State, Op> {
  readonly initial: State;
  /**
   * Returns the state after `operation`, or undefined if `state` cannot give the operation's response. Returning the
   * same object marks a read. The search takes a read as early as possible, because that rules out no other order.
   */
  apply(state: State, operation: Op): State | undefined;
  /**
   * Returns the states that can follow without an operation, at or before the time `latest`. A step with an earliest
   * time is offered only if that time is at most `latest`, because all later operations take effect after the step.
   */
  internal(state: State, latest: number): readonly State[];
  /** Returns a cache key that is equal exactly for states with the same behaviour. */
  key(state: State): string;
}

/** The result of a search. */
export type SearchResult<State, Op> =
  | { readonly type: 'linearizable' }
  /** No order exists. The longest attempt took `done` operations and was blocked at `operation` in `state`. */
  | { readonly type: 'impossible'; readonly state: State; readonly operation: Op; readonly done: number }
  /** The search ran out of steps. */
  | { readonly type: 'unknown' };

/** Searches for a linearization of `operations`. `budget` limits the number of calls to the model. */
export function search<State, Op extends Interval>(
  model: Model<State, Op>,
  operations: readonly Op[],
  budget: number,
): SearchResult<State, Op> {
  const open = new OpenOperations(operations);
  const seen = new Set<string>();
  const frames: Frame<State>[] = [];
  let steps = 0;
  let best: { state: State; operation: Op; done: number } | undefined;
  let next: { state: State; taken: number | undefined } | undefined = { state: model.initial, taken: undefined };
  while (next !== undefined) {
    const { state, taken } = next;
    const mark = open.done.length;
    if (taken !== undefined) open.take(taken);
    const moves: Move<State>[] = [];
    for (let index = open.first; open.canBeNext(index); index = open.after(index)) {
      steps++;
      const operation = at(operations, index);
      const after = model.apply(state, operation);
      if (after === undefined) continue;
      if (after !== state) moves.push({ state: after, taken: index });
      else if (operation.returnedAt !== undefined) open.take(index);
    }
    const blocked = open.nextToReturn;
    if (blocked === undefined) return { type: 'linearizable' };
    if (steps > budget) return { type: 'unknown' };
    const key = `${open.hash} ${model.key(state)}`;
    if (!seen.has(key)) {
      seen.add(key);
      if (best === undefined || open.done.length >= best.done) {
        best = { state, operation: at(operations, blocked), done: open.done.length };
      }
      for (const after of model.internal(state, open.latest)) moves.push({ state: after, taken: undefined });
      steps++;
    } else moves.length = 0;
    frames.push({ mark, moves, tried: 0 });
    next = nextMove(frames, open);
  }
  if (best === undefined) return { type: 'linearizable' };
  return { type: 'impossible', ...best };
}

/** One move of the search: the operation with the index `taken`, or an internal step of the model. */
interface Move<State> {
  readonly state: State;
  readonly taken: number | undefined;
}

interface Frame<State> {
  /** How many operations were done before this position. */
  readonly mark: number;
  readonly moves: readonly Move<State>[];
  tried: number;
}

function nextMove<State>(frames: Frame<State>[], open: OpenOperations): Move<State> | undefined {
  for (let frame = frames.at(-1); frame !== undefined; frame = frames.at(-1)) {
    const move = frame.moves[frame.tried++];
    if (move !== undefined) return move;
    open.putBack(frame.mark);
    frames.pop();
  }
  return undefined;
}

/** The operations that are not done yet, in two doubly linked lists: by invocation time and by return time. */
class OpenOperations {
  /** Indices in the order in which they were taken. */
  readonly done: number[] = [];
  readonly #operations: readonly Interval[];
  readonly #byInvocation: Links;
  readonly #byReturn: Links;
  #high = 0;
  #low = 0;

  constructor(operations: readonly Interval[]) {
    this.#operations = operations;
    const indices = operations.map((_, index) => index);
    const invokedAt = (index: number): number => at(operations, index).invokedAt;
    const returnedAt = (index: number): number => at(operations, index).returnedAt ?? Infinity;
    const end = operations.length;
    this.#byInvocation = new Links(
      indices.toSorted((left, right) => invokedAt(left) - invokedAt(right)),
      end,
    );
    const returned = indices.filter((index) => at(operations, index).returnedAt !== undefined);
    this.#byReturn = new Links(
      returned.sort((left, right) => returnedAt(left) - returnedAt(right)),
      end,
    );
  }

  /** The index of the open operation that was invoked first, or `operations.length` if there is none. */
  get first(): number {
    return this.#byInvocation.after(this.#operations.length);
  }

  /** Returns the next open operation in invocation order. `index` may be the operation that was just taken. */
  after(index: number): number {
    return this.#byInvocation.after(index);
  }

  /** The open operation that returned first. The next step must take effect before its return. */
  get nextToReturn(): number | undefined {
    const index = this.#byReturn.after(this.#operations.length);
    return index === this.#operations.length ? undefined : index;
  }

  /** The latest time at which the next step can take effect. */
  get latest(): number {
    const index = this.nextToReturn;
    return index === undefined ? Infinity : (at(this.#operations, index).returnedAt ?? Infinity);
  }

  /** False at the end of the list and for operations invoked after another open one returned. */
  canBeNext(index: number): boolean {
    return index < this.#operations.length && at(this.#operations, index).invokedAt <= this.latest;
  }

  take(index: number): void {
    this.done.push(index);
    this.#byInvocation.remove(index);
    if (at(this.#operations, index).returnedAt !== undefined) this.#byReturn.remove(index);
    this.#toggle(index);
  }

  /** Undoes `take` in reverse order until only `mark` operations are done. */
  putBack(mark: number): void {
    while (this.done.length > mark) {
      const index = this.done.pop();
      if (index === undefined) return;
      this.#byInvocation.putBack(index);
      if (at(this.#operations, index).returnedAt !== undefined) this.#byReturn.putBack(index);
      this.#toggle(index);
    }
  }

  get hash(): string {
    return `${this.done.length} ${this.#high} ${this.#low}`;
  }

  #toggle(index: number): void {
    this.#high ^= hash32(index, 0x9e3779b9);
    this.#low ^= hash32(index, 0x85ebca6b);
  }
}

/** A circular doubly linked list of indices below `end`. The index `end` is the sentinel. */
class Links {
  readonly #next: Int32Array;
  readonly #previous: Int32Array;

  constructor(order: readonly number[], end: number) {
    this.#next = new Int32Array(end + 1);
    this.#previous = new Int32Array(end + 1);
    let last = end;
    for (const index of [...order, end]) {
      this.#next[last] = index;
      this.#previous[index] = last;
      last = index;
    }
  }

  after(index: number): number {
    return at(this.#next, index);
  }

  /** The removed element keeps its own links, which `after` and `putBack` rely on. */
  remove(index: number): void {
    const next = at(this.#next, index);
    const previous = at(this.#previous, index);
    this.#next[previous] = next;
    this.#previous[next] = previous;
  }

  putBack(index: number): void {
    this.#next[at(this.#previous, index)] = index;
    this.#previous[at(this.#next, index)] = index;
  }
}

/** Hashes a number to 32 bits with the finaliser of MurmurHash3. */
function hash32(value: number, seed: number): number {
  let bits = (value + 1) ^ seed;
  bits = Math.imul(bits ^ (bits >>> 16), 0x85ebca6b);
  bits = Math.imul(bits ^ (bits >>> 13), 0xc2b2ae35);
  return bits ^ (bits >>> 16);
}

function at<T>(list: ArrayLike<T>, index: number): T {
  const value = list[index];
  if (value === undefined) throw new Error(`index ${index} is outside a list of length ${list.length}`);
  return value;
}
