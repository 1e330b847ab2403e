#!/usr/bin/env node
/** Starts the command from its bundle, which `scripts/build/bundle-command.js` makes of `entry.ts`. */

// An `import` of a built-in module would run all its lazy getters, which load much that the command never uses.
const { statSync } = process.getBuiltinModule('node:fs');
const { createRequire, enableCompileCache } = process.getBuiltinModule('node:module');

/**
 * Returns the user's folder for caches, if it exists. It is never created, because a service's home is its data directory. It
 * must be this user's own, because it will hold code: `sudo` may keep the home of another user, and Node's default is shared.
 */
function ownCacheFolder(): string | undefined {
  const { XDG_CACHE_HOME = '', HOME = '' } = process.env;
  const folder = XDG_CACHE_HOME || (HOME && `${HOME}/.cache`);
  try {
    const { uid, mode } = statSync(folder);
    const othersMayWrite = (mode & 0o022) !== 0;
    return uid === process.geteuid?.() && !othersMayWrite ? folder : undefined;
  } catch {
    return undefined;
  }
}

const cacheFolder = ownCacheFolder();
// Node caches only the functions that a file's first use has run, so commands that share a file need separate caches.
const command = /^[a-z-]{1,20}$/.exec(process.argv[2] ?? '')?.[0] ?? 'other';
if (cacheFolder !== undefined) enableCompileCache(`${cacheFolder}/fencepost/compiled/${command}`);
const { main } = createRequire(import.meta.url)('../command/entry.cjs') as typeof import('./entry.js');
await main();
