/** Reads the frozen baselines: one folder for each release. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../../process/harness/package.js';
import { isBefore, RELEASES } from '../releases.js';
import { lostFacts } from './facts.js';
import { SURFACES } from './surfaces/index.js';

export const BASELINES = join(import.meta.dirname, 'baselines');
export const DECLARATIONS_FILE = 'declarations.txt';
/** Only a broken run takes so long, even on a very busy machine. */
export const TEST_LIMIT_MS = 600_000;

/** The versions of all releases. Each must have a baseline. */
export function releases(): string[] {
  return RELEASES.map(({ version }) => version);
}

export function readBaseline(release: string, file: string): string {
  return readFileSync(join(BASELINES, release, file), 'utf8');
}

/** Returns the facts of any release that a surface of the current build no longer shows. */
export async function breaksOf(surface: keyof typeof SURFACES, observed?: readonly string[]): Promise<string[]> {
  const { since, observe } = SURFACES[surface];
  const current = observed ?? (await observe(ROOT));
  return releases().flatMap((release) => {
    if (isBefore(release, since)) return [];
    const released = readBaseline(release, `${surface}.txt`).trimEnd().split(/\r?\n/);
    return lostFacts(released, current).map((fact) => `release ${release}: ${fact}`);
  });
}
