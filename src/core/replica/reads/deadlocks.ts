/**
 * Finds holders that wait for each other. A holder's name stands for a whole process, whose tasks may be independent, so
 * a cycle is only a possible deadlock. {@link waitGraph} leaves out the waits that healthy programs have too.
 */
import type { Domain } from '../../../base/ids.js';
import { blockingLeases, queuedNames, queueOf, slotsOf } from '../../lease/lookup.js';
import type { State } from '../../lease/state.js';
import type { Lease, Waiter } from '../../lease/types.js';
import type { Steps } from '../../../base/steps.js';

/** Busy processes form short cycles all the time. */
const MIN_WAIT_MS = 5_000;
/** Only a holder's oldest waits count. The graph would otherwise grow with the product of its leases and waits. */
const MAX_WAITS_PER_HOLDER = 32;
/** The cost of adding a lease, a waiter or a name to the graph. */
const RECORD_COST = 3;

/** For each name in a cycle, a name in that cycle for which one of its holders waits. */
export type Deadlocks = ReadonlyMap<Domain, Domain>;

/** A name, which waits for its leases, or a lease, which waits for the names that its holder has queued for. */
interface Vertex {
  readonly name: Domain;
  /** Undefined for a name. */
  readonly holder: string | undefined;
  readonly next: Vertex[];
  readonly previous: Vertex[];
  /** How many of `next` must still finish before this vertex can. */
  blockers: number;
}

/** Searches in steps. The state may change between them, but the records of a real deadlock do not. */
export function* findDeadlocks(state: State, unixMs: number): Steps<Deadlocks> {
  const graph = yield* waitGraph(state, unixMs);
  yield* unblock(graph);
  // Kosaraju's algorithm finds the strongly connected components, which leaves out those who only wait behind a cycle.
  const order: Vertex[] = [];
  const [ordered, assigned] = [new Set<Vertex>(), new Set<Vertex>()];
  for (const vertex of graph) yield* visit(vertex, 'next', ordered, (each) => order.push(each));
  const found = new Map<Domain, Domain>();
  for (let root = order.pop(); root !== undefined; root = order.pop()) {
    const component = new Set<Vertex>();
    const holders = new Set<string>();
    yield* visit(root, 'previous', assigned, (each) => {
      component.add(each);
      if (each.holder !== undefined) holders.add(each.holder);
    });
    if (holders.size < 2) continue;
    for (const { name, holder, next } of component) {
      const awaited = holder === undefined ? undefined : next.find((each) => component.has(each));
      if (awaited !== undefined) found.set(name, awaited.name);
      yield 1;
    }
  }
  return found;
}

function* waitGraph(state: State, unixMs: number): Steps<Vertex[]> {
  const graph: Vertex[] = [];
  const add = (name: Domain, holder?: string): Vertex => {
    const vertex = { name, holder, next: [], previous: [], blockers: 0 };
    graph.push(vertex);
    return vertex;
  };
  const names = new Map<Domain, Vertex>();
  const waits = new Map<string, Waiter[]>();
  for (const name of queuedNames(state)) {
    const leases = blockingLeases(state, name);
    // The tasks of one process take turns at a lock or a semaphore. Readers that all want to write do block each other.
    const takingTurns = new Set(leases.filter(({ shared }) => shared !== true).map(holderOf));
    yield RECORD_COST * (1 + leases.length);
    for (const waiter of queueOf(state, name).slice()) {
      if (unixMs - waiter.queuedAtUnixMs < MIN_WAIT_MS) break;
      yield RECORD_COST + waiter.metadata.length / 50;
      const holder = holderOf(waiter);
      if (takingTurns.has(holder) || isGroupWorker(waiter) || waiter.schedule !== undefined) continue;
      const own = waits.get(holder) ?? [];
      const lastOlder = own.findLastIndex(({ queuedAt }) => queuedAt < waiter.queuedAt);
      own.splice(lastOlder + 1, 0, waiter);
      if (own.length > MAX_WAITS_PER_HOLDER) own.pop();
      waits.set(holder, own);
      if (!names.has(name)) names.set(name, add(name));
    }
  }
  for (const [name, vertex] of names) {
    for (const lease of blockingLeases(state, name)) {
      const held = add(name, holderOf(lease));
      link(vertex, held);
      for (const { domain, queuedAt } of waits.get(holderOf(lease)) ?? []) {
        const awaited = names.get(domain);
        // Work under a lease cannot have begun a wait that is older than the lease, such as a standby's campaign.
        if (awaited !== undefined && queuedAt > lease.token) link(held, awaited);
      }
      yield RECORD_COST + held.next.length;
    }
    const slots = slotsOf(state, name);
    // Any one slot serves the waiters of a semaphore.
    if (slots !== undefined) vertex.blockers = vertex.next.length < slots ? 0 : 1;
    yield 1;
  }
  return graph;
}

/** Holders choose their own names, so equal names of different subjects are different holders. */
function holderOf({ owner, holder }: Lease | Waiter): string {
  return `${owner}\0${holder}`;
}

/** A group's worker waits for shards while it works on others. docs/internals/group-protocol.md specifies these labels. */
function isGroupWorker({ metadata }: Waiter): boolean {
  return ['member', 'shards'].every((label) => metadata.some(([key]) => key === label));
}

function link(from: Vertex, to: Vertex): void {
  from.next.push(to);
  to.previous.push(from);
  from.blockers++;
}

/** Lets every vertex finish that can. Only those in or behind a cycle keep a blocker. */
function* unblock(graph: readonly Vertex[]): Steps<void> {
  const finished: Vertex[] = [];
  for (const vertex of graph) {
    if (vertex.blockers === 0) finished.push(vertex);
    yield 0.2;
  }
  for (const { previous } of finished) {
    for (const vertex of previous) {
      if (--vertex.blockers === 0) finished.push(vertex);
      yield 0.2;
    }
  }
}

/** Reports the blocked vertices that `root` reaches and that are not yet `seen`, in depth-first postorder. */
function* visit(
  root: Vertex,
  edges: 'next' | 'previous',
  seen: Set<Vertex>,
  report: (vertex: Vertex) => void,
): Steps<void> {
  const path: { readonly vertex: Vertex; at: number }[] = [];
  const enter = (vertex: Vertex): void => {
    if (vertex.blockers <= 0 || seen.has(vertex)) return;
    seen.add(vertex);
    path.push({ vertex, at: 0 });
  };
  enter(root);
  yield 1;
  for (let top = path.at(-1); top !== undefined; top = path.at(-1)) {
    const neighbour = top.vertex[edges][top.at++];
    if (neighbour === undefined) {
      path.pop();
      report(top.vertex);
    } else enter(neighbour);
    yield 1;
  }
}
