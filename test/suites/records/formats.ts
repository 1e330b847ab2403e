/** Notices a change of what is stored that has no fixture yet. */
import { readFileSync } from 'node:fs';
import { placesOf, releasedFiles } from '../compat/history.js';
import { readFixtures } from '../compat/manifest.js';
import type { Finding } from './record.js';

/** For each file that defines stored data, the parts of its text that make a format. */
const FORMATS: Readonly<Record<string, RegExp>> = {
  'src/base/cluster-version.ts': /LATEST_CLUSTER_VERSION = \d+/g,
  // The fields and the values of enumerations.
  'proto/fencepost/internal/v1/record.proto': /^ *[\w.<>, ]+ = \d+/gm,
  'sql/postgres/fencing.sql': /set version = \d+/g,
  'sql/mysql/fencing.sql': /greatest\(schema_version, \d+\)/g,
};

/** Returns the parts of a format that `current` has, and `recorded` lacks. Throws if `current` has none at all. */
export function newParts(file: string, recorded: string, current: string): string[] {
  const partsOf = (text: string): string[] => (text.match(FORMATS[file] ?? /$^/) ?? []).map((part) => part.trim());
  const [known, parts] = [partsOf(recorded), partsOf(current)];
  if (parts.length === 0) throw new Error(`${file} no longer shows its format: update test/suites/records/formats.ts`);
  // Two messages may have equal fields, so each known part accounts for only one.
  return parts.filter((part) => {
    const at = known.indexOf(part);
    if (at !== -1) known.splice(at, 1);
    return at === -1;
  });
}

export async function unrecordedFormats(): Promise<Finding[]> {
  const { format, commit } = readFixtures().reduce((_, later) => later);
  const recorded = await releasedFiles({ commit }, ...Object.keys(FORMATS).flatMap(placesOf));
  if (recorded.size === 0) return [{ missing: `the commit of format ${format}: git fetch --unshallow` }];
  const advice = [
    `The newest fixture, format ${format}, lacks that. Record format ${format + 1},`,
    'as "Adding a format" in test/suites/compat/README.md describes.',
  ];
  return Object.keys(FORMATS).flatMap((file) => {
    const recordedText = placesOf(file).map((path) => recorded.get(path) ?? '');
    const parts = newParts(file, recordedText.join(''), readFileSync(file, 'utf8'));
    return parts.length === 0 ? [] : [{ file, problems: [...parts.map((part) => `stores: ${part}`), ...advice] }];
  });
}
