/** The frozen baselines. Each release has a folder with the facts that no earlier release has. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../../../support/processes/package.js';
import { isBefore, type Release, RELEASES } from '../releases.js';
import { lostFacts } from './facts.js';
import { SURFACES } from './surfaces/index.js';

export const BASELINES = join(import.meta.dirname, 'baselines');
/** Only a broken run takes so long, even on a very busy machine. */
export const TEST_LIMIT_MS = 600_000;

export type SurfaceName = keyof typeof SURFACES;

/** Reads a file of facts, whose path is relative to the baselines. */
export function readFacts(path: string): string[] {
  return readFileSync(join(BASELINES, path), 'utf8').match(/.+/g) ?? [];
}

export function writeFacts(path: string, facts: readonly string[]): void {
  writeFileSync(join(BASELINES, path), facts.map((fact) => `${fact}\n`).join(''));
}

/** A release that added nothing to a surface has an empty file, so a missing file is an error. */
function baselinesOf(surface: SurfaceName, releases: readonly Release[]): { version: string; facts: string[] }[] {
  return releases
    .filter(({ version }) => !isBefore(version, SURFACES[surface].since))
    .map(({ version }) => ({ version, facts: readFacts(`${version}/${surface}.txt`) }));
}

export function releasedFacts(surface: SurfaceName, releases: readonly Release[]): string[] {
  return baselinesOf(surface, releases).flatMap(({ facts }) => facts);
}

/** Returns the observed facts that none of `releases` has, sorted and without repeats. */
export function newFacts(surface: SurfaceName, observed: readonly string[], releases: readonly Release[]): string[] {
  return lostFacts([...new Set(observed)], releasedFacts(surface, releases)).sort();
}

/** Returns the facts of any release that a surface of the current build no longer shows. */
export async function breaksOf(surface: SurfaceName): Promise<string[]> {
  const current = await SURFACES[surface].observe(ROOT);
  return baselinesOf(surface, RELEASES).flatMap(({ version, facts }) =>
    lostFacts(facts, current).map((fact) => `since ${version}: ${fact}`),
  );
}
