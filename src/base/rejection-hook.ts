/** Connects a lease to the listener of its client, because guards and clients do not import each other. */

/** The symbol is registered, because a program may load both the ES modules and the CommonJS build. */
const HOOK = Symbol.for('fencepost.onRejection');

type Hook = (reason: string) => void;

/** Returns the function that reports a rejection of `lease` at a fence, if its client has a listener. */
export function rejectionHookOf(lease: object): Hook | undefined {
  return (lease as { readonly [HOOK]?: Hook })[HOOK];
}

/** Adds the hook as a property that is not enumerable, and returns `lease`. */
export function withRejectionHook<L extends object>(lease: L, hook: Hook | undefined): L {
  return hook === undefined ? lease : Object.defineProperty(lease, HOOK, { configurable: true, value: hook });
}
