/** The geometry of the charts. Coordinates run from 0 to 100 in both directions, with y pointing down. */

/** A value at a time. An undefined value leaves a gap in the line. */
export type Point = readonly [time: number, value: number | undefined];

/** The ranges of a chart. The value axis starts at 0. */
export interface Frame {
  readonly from: number;
  readonly to: number;
  readonly top: number;
}

/** Returns a round number at or above `max`, whose half is round too. */
export function axisTop(max: number): number {
  if (max <= 0) return 1;
  const unit = 10 ** Math.floor(Math.log10(max));
  return unit * ([1, 2, 3, 4, 6, 8].find((step) => step * unit >= max) ?? 10);
}

/** Returns the SVG paths of a line and of the area below it. */
export function pathsOf(points: readonly Point[], { from, to, top }: Frame): { line: string; area: string } {
  const runs: (readonly [string, string])[][] = [[]];
  for (const [time, value] of points) {
    if (value === undefined) runs.push([]);
    else runs.at(-1)?.push([(((time - from) / (to - from)) * 100).toFixed(2), (100 - (value / top) * 100).toFixed(2)]);
  }
  let line = '';
  let area = '';
  for (const run of runs) {
    const [first] = run;
    if (first === undefined) continue;
    const corners = run.map((corner) => corner.join(' ')).join('L');
    // A single point is drawn as a short dash.
    line += `M${corners}${run.length === 1 ? 'm-1 0h2' : ''}`;
    area += `M${first[0]} 100L${corners}V100Z`;
  }
  return { line, area };
}
