/** The other clients still declare what each release declared, and their additions are recorded. */
import { join, relative } from 'node:path';
import { ROOT } from '../../../support/processes/package.js';
import { goMissing } from '../../clients/go/toolchain.js';
import { javaMissing } from '../../clients/java/toolchain.js';
import { pythonMissing } from '../../clients/python/environment.js';
import type { Finding } from '../../records/record.js';
import { RELEASES } from '../releases.js';
import { BASELINES, readFacts, releasedFacts } from './baselines.js';
import { draftFacts } from './facts.js';
import { SURFACES } from './surfaces/index.js';

const MISSING = { python: pythonMissing, go: goMissing, java: javaMissing };

export async function draftClient(language: keyof typeof MISSING): Promise<Finding> {
  const missing = MISSING[language];
  if (missing !== undefined) return { missing };
  const name = `unreleased-${language}.txt`;
  return draftFacts(relative(ROOT, join(BASELINES, name)), {
    released: releasedFacts(language, RELEASES),
    recorded: readFacts(name),
    current: await SURFACES[language].observe(ROOT),
  });
}
