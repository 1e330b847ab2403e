/** Divides the tests between the gate and the full run. docs/testing/README.md describes both. */

/** The tag of a test or suite that only the full run has. */
export const FULL_TAG = 'full';

/** The tag of a gate test that the full run repeats with more cases or with fresh seeds. */
export const EXTENDED_TAG = 'extended';

/** The full run sets this variable. */
export const IS_EXTENDED = process.env['FENCEPOST_EXTENDED'] === '1';

/** The soak run sets this variable. */
export const IS_SOAK = process.env['FENCEPOST_SOAK'] === '1';

/** Chooses how much work a test does. The test needs {@link EXTENDED_TAG}, or the full run would not repeat it. */
export function sized<Size>(usual: Size, extended: Size): Size {
  return IS_EXTENDED ? extended : usual;
}

/** A row of a test matrix, such as one version of a server. */
export interface Row {
  /** Whether only the full run has this row. */
  readonly full?: boolean | undefined;
}

/** Returns the options that put the tests of a row into their run. */
export function runOf({ full }: Row): { tags: string[] } {
  return { tags: full === true ? [FULL_TAG] : [] };
}
