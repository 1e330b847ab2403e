/**
 * The file that lists the runs of `fencepost deploy` behind a folder, oldest first. Each line starts with the id of a run:
 * its time and a random suffix. `cluster/systemd/install.sh` reads the file too.
 */
export const RUNS_FILE = 'runs.txt';

/** What a node reports if it has no such file. */
export const NO_RUN = 'none';

/** Returns the ids in the text of the file. */
export function runsIn(text: string): string[] {
  return text.match(/^\d{8}T\d{6}Z-[\da-f]{8}/gm) ?? [];
}
