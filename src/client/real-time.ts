/**
 * Real timers and clocks in a process whose tests fake them. The cluster runs in real time, so the client must too.
 *
 * The client's own timers come from {@link real}. grpc-js and the test server read the globals instead, so they run in a
 * {@link RealTimeScope}. A client opens one only after it has seen a fake, so production programs never have one.
 */
import { createHook, executionAsyncId, executionAsyncResource } from 'node:async_hooks';
import { InvalidOptionsError } from './errors.js';

/** Returns `owner[name]`, or its original if `@sinonjs/fake-timers` has replaced it, as under Jest and Vitest. */
function unfaked<O, K extends keyof O & string>(owner: O, name: K): O[K] {
  const { clock } = Object(owner[name]) as { clock?: Partial<Record<string, O[K]>> };
  return clock?.[`_${name}`] ?? owner[name];
}

/** The globals without fakes. The mocks of `node:test` hide their originals, so this module must load before them. */
export const real = {
  setTimeout: unfaked(globalThis, 'setTimeout'),
  clearTimeout: unfaked(globalThis, 'clearTimeout'),
  setInterval: unfaked(globalThis, 'setInterval'),
  clearInterval: unfaked(globalThis, 'clearInterval'),
  setImmediate: unfaked(globalThis, 'setImmediate'),
  clearImmediate: unfaked(globalThis, 'clearImmediate'),
  queueMicrotask: unfaked(globalThis, 'queueMicrotask'),
  performance: unfaked(globalThis, 'performance'),
  Date: unfaked(globalThis, 'Date'),
};

/** `Date.now` without fakes. A test may also replace just this method. */
export const unixMs = real.Date.now;

type Property = readonly [owner: object, name: string, value: unknown];

const REAL_PROPERTIES: readonly Property[] = [
  ...Object.entries(real).map(([name, value]): Property => [globalThis, name, value]),
  [real.Date, 'now', unixMs],
  [process, 'nextTick', unfaked(process, 'nextTick')],
  [process, 'hrtime', unfaked(process, 'hrtime')],
];

/** Recognises the fakes of Sinon, of Jest's legacy mode and of `node:test`, but not the wrappers of tracing agents. */
function isFake(timer: { readonly name: string }): boolean {
  return 'clock' in timer || '_isMockFunction' in timer || timer.name.startsWith('bound #');
}

/** Whether a test library has replaced the timers now. */
export function timersAreFaked(): boolean {
  return isFake(setTimeout) || isFake(setImmediate);
}

/** Throws if the real timers were already out of reach when this module loaded. Every call would then hang. */
export function requireRealTimers(): void {
  if (!isFake(real.setTimeout) && !isFake(real.setImmediate)) return;
  throw new InvalidOptionsError('Fencepost needs real timers. Import it before the test enables its mock timers.');
}

/** A closed scope stays active for this many milliseconds, while its connections shut down. */
const LINGER_MS = 1_000;

/** The timers, sockets and promises that were created in a scope. */
const scoped = new WeakSet<object>();
let openScopes = 0;
/** The number of nested callbacks since the real globals were put in place, or 0 outside a scope. */
let depth = 0;
let fakes: Property[] = [];
let incomingStream: object | undefined;

function enter(): void {
  if (depth++ > 0) return;
  for (const [owner, name, value] of REAL_PROPERTIES) {
    const current: unknown = Reflect.get(owner, name);
    if (current !== value && Reflect.set(owner, name, value)) fakes.push([owner, name, current]);
  }
}

function leave(): void {
  if (depth === 0 || --depth > 0) return;
  for (const [owner, name, value] of fakes) Reflect.set(owner, name, value);
  fakes = [];
}

const hook = createHook({
  init(_id, type, _trigger, resource) {
    if (depth > 0) scoped.add(resource);
    // Node creates an incoming stream outside any callback. The next callback is that of the stream's session.
    else if (type === 'HTTP2STREAM' && executionAsyncId() === 0) incomingStream = resource;
  },
  before() {
    if (depth > 0 || scoped.has(executionAsyncResource())) {
      if (incomingStream !== undefined) scoped.add(incomingStream);
      enter();
    }
    incomingStream = undefined;
  },
  after: leave,
});

/** Puts the real globals in place around some code, and around every callback that descends from it. */
export class RealTimeScope {
  #closed = false;

  constructor() {
    if (openScopes++ === 0) hook.enable();
  }

  /** Runs `work` in the scope. It must not call the test's code, but may resolve a promise that the test awaits. */
  run<T>(work: () => T): T {
    enter();
    try {
      return work();
    } finally {
      leave();
    }
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    const timer = real.setTimeout(() => {
      if (--openScopes === 0) hook.disable();
    }, LINGER_MS);
    // A callback in the scope must not disable the hook, which would then never put the fakes back.
    scoped.delete(timer.unref());
  }
}
