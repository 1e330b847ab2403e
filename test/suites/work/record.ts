/** Compares counts of work with `counts.json`. README.md says how to raise one. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** Figures by their names. */
export type Counts = Record<string, number>;

const FILE = join(import.meta.dirname, 'counts.json');
const MAX_GROWTH = 1.02;

/** Prints the counts of a subject, and returns what is wrong with them. `npm run fix -- work` records them first. */
export function judge(subject: string, measured: Counts): string[] {
  const record = JSON.parse(readFileSync(FILE, 'utf8')) as Record<string, Counts>;
  const counts = Object.fromEntries(Object.entries(measured).map(([name, count]) => [name, rounded(count)]));
  if (process.env['FENCEPOST_RECORD_WORK'] === '1') {
    record[subject] = counts;
    writeFileSync(FILE, `${JSON.stringify(record, undefined, 2)}\n`);
  }
  const recorded = record[subject] ?? {};
  const lines = Object.entries(counts).map(([name, count]) => {
    const hasFallen = count * MAX_GROWTH < (recorded[name] ?? 0);
    return `${subject}, ${name}: ${count}${hasFallen ? `, down from ${recorded[name]}; run npm run fix -- work` : ''}\n`;
  });
  process.stdout.write(lines.join(''));
  return problemsOf(counts, recorded);
}

/** A count that is missing or has become 0 means that the counting is broken. */
export function problemsOf(counts: Counts, recorded: Counts): string[] {
  return Object.keys({ ...recorded, ...counts }).flatMap((name) => {
    const [count, limit] = [counts[name] ?? 0, recorded[name]];
    if (limit === undefined) return `${name} has no record. Run npm run fix -- work.`;
    if (!(count > 0) && limit > 0) return `${name} was not counted.`;
    if (count <= limit * MAX_GROWTH) return [];
    return `${name} has grown from ${limit} to ${count}. Remove the work, or run npm run fix -- work and say why in the commit. See test/suites/work/README.md.`;
  });
}

function rounded(count: number): number {
  return Number(count.toPrecision(4));
}
