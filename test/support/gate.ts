/** The gate of `.ci/run` is a subset of the tests. Without its variable, every test runs. */
export const IN_GATE = process.env['FENCEPOST_GATE'] === '1';

/** The tag of a test or suite that the gate leaves out. */
export const FULL_TAG = 'full';

/** Returns the rows of a test matrix that the gate leaves out, such as further versions of a server. */
export function inFullRun<const Row>(...rows: Row[]): Row[] {
  return IN_GATE ? [] : rows;
}
