/** The release that the current build must stay compatible with. */

export interface Release {
  readonly version: string;
  readonly commit: string;
}

export const LAST_RELEASE: Release = { version: '0.8.0', commit: 'eb9c640c426d397df27dd7ccf1468fedb4aea368' };
