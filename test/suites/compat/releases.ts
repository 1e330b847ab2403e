/** The releases that the current build must stay compatible with. */
import { runOf } from '../../support/gate.js';

export interface Release {
  readonly version: string;
  readonly commit: string;
}

/** Oldest first. */
export const RELEASES = [
  { version: '0.1.0', commit: 'f5471482bbd05d9ff151bac69e74aceaaab07251' },
  { version: '0.2.0', commit: 'c1168f4814b509097ed450d39c125de3ec410ecc' },
  { version: '0.3.0', commit: 'a5f06ed2d3d7bda1e3ac3a9b00e7228a92b30acc' },
  { version: '0.4.0', commit: '0339cc1bd61f29f165ca86b7b4736cfa11f308b4' },
  { version: '0.5.0', commit: 'f1b77961661b31966cafff6af7449177e0d7a281' },
  { version: '0.6.0', commit: '5464c455b9654257c947346ea588a6dd319f0479' },
  { version: '0.7.0', commit: '7d07b5b1bd2153060d0a4caf2793e5a2c5b85213' },
  { version: '0.8.0', commit: 'eb9c640c426d397df27dd7ccf1468fedb4aea368' },
] as const satisfies readonly Release[];

export const LAST_RELEASE: Release = RELEASES.reduce((_, later) => later);

/** Returns the options of a test that builds a release. The gate builds only the last one. */
export function runOfRelease(release: Release): { tags: string[] } {
  return runOf({ full: release !== LAST_RELEASE });
}

export type Version = (typeof RELEASES)[number]['version'];

/** Whether `version` is older than `other`. */
export function isBefore(version: string, other: Version): boolean {
  return version.localeCompare(other, 'en', { numeric: true }) < 0;
}
