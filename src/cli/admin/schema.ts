/** Admin helpers shared by the SQL databases that keep fences in a versioned schema. */
import { readdirSync, readFileSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import { fault, note } from './findings.js';
import type { EarlierProtection, Finding, Migration, StoredFence } from './store.js';

/** The other SQL files depend on this one, but not on each other. */
const BASE_FILE = 'fencing.sql';

/** Returns the contents of a guard's SQL files, in the order in which they must be applied. */
export function sqlFilesOf(guard: 'mysql' | 'postgres'): readonly string[] {
  const folder = new URL(`../../../sql/${guard}/`, import.meta.url);
  const others = readdirSync(folder).filter((name) => name.endsWith('.sql') && name !== BASE_FILE);
  return [BASE_FILE, ...others.sort()].map((name) => readFileSync(new URL(name, folder), 'utf8'));
}

/** Joins the files into one migration. Its version is parsed from the first `Version N.` in their comments. */
export function migrationOf(files: readonly string[]): Migration {
  const sql = files.join('\n');
  const version = Number(/Version (\d+)\./.exec(sql)?.[1]);
  if (!Number.isInteger(version)) throw new Error(`${BASE_FILE} does not state its version`);
  return { version, sql };
}

/** Runs `protect`, and returns the protections that it has changed. `read` lists those of the tables that it names. */
export async function replacedBy(
  protect: () => Promise<unknown>,
  read: () => Promise<readonly EarlierProtection[]>,
): Promise<readonly EarlierProtection[]> {
  const before = await read();
  await protect();
  const after = await read();
  return before.filter((earlier) => !after.some((present) => isDeepStrictEqual(earlier, present)));
}

/** Reports that the installed schema version differs from this package's. `subject` names where it is stored. */
export function versionFinding(subject: string, installed: number, shipped: number): Finding {
  return installed < shipped
    ? fault(
        'version-behind',
        subject,
        `the schema has version ${installed}, but this fencepost ships version ${shipped}: run fencepost fence migrate`,
      )
    : fault(
        'version-ahead',
        subject,
        `the schema has version ${installed}, but this fencepost supports only up to ${shipped}: upgrade fencepost`,
      );
}

/** Reports a newer schema that still serves this package, as while a deploy mixes two releases. */
export function compatibleVersionNote(subject: string, installed: number, shipped: number): Finding {
  return note(
    'version-ahead',
    subject,
    `the schema has version ${installed}, which also serves the version ${shipped} of this fencepost. A newer fencepost may check more`,
  );
}

/** Converts a row with the columns domain, token (as a string), issuer, incarnation and raised_at. */
export function fenceOf(row: Readonly<Record<string, unknown>>): StoredFence {
  const { domain, token, issuer, incarnation, raised_at: raisedAt } = row as Record<string, string | null>;
  return {
    domain: String(domain),
    token: BigInt(String(token)),
    issuer: issuer ?? undefined,
    incarnation: incarnation ?? undefined,
    raisedAt: raisedAt ?? undefined,
  };
}
