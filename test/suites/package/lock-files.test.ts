/** npm can write a lock file that lacks the native packages of other systems. `npm ci` then installs no compiler there. */
import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';

interface LockedPackage {
  readonly integrity?: string;
  readonly resolved?: string;
  readonly optionalDependencies?: Readonly<Record<string, string>>;
}

/** Returns the paths at which Node looks for the package `name` when the package at `from` imports it. */
function lookupPaths(from: string, name: string): string[] {
  const parents = from.split(/\/(?=node_modules\/)/).map((_, depth, parts) => parts.slice(0, depth + 1).join('/'));
  return [...parents.map((parent) => `${parent}/node_modules/${name}`), `node_modules/${name}`];
}

describe.each(['package-lock.json', 'site/package-lock.json'])('%s', (file) => {
  const { packages } = JSON.parse(readFileSync(file, 'utf8')) as { packages: Record<string, LockedPackage> };
  const installed = Object.entries(packages).filter(([path]) => path !== '');

  it('has an entry for every optional dependency', () => {
    const missing = installed.flatMap(([path, { optionalDependencies = {} }]) =>
      Object.keys(optionalDependencies).filter((name) => !lookupPaths(path, name).some((found) => found in packages)),
    );
    expect(missing).toEqual([]);
  });

  it('gives every package a hash and no registry', () => {
    const wrong = installed.filter(([, { integrity, resolved }]) => integrity === undefined || resolved !== undefined);
    expect(wrong.map(([path]) => path)).toEqual([]);
  });
});
