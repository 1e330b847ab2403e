/** Runs `fencepost fence` with the database drivers installed in `test/support/third-party`. */
import { resolve } from 'node:path';
import type { JudgedFinding } from '../../../src/cli/fence/accept.js';
import type { Finding } from '../../../src/cli/admin/store.js';
import type { PostgresServer } from '../../support/third-party/postgres.js';
import { type Replies, run, type Run } from '../kit.js';

/** The project folder from which the command loads its drivers. */
export const FOLDER = resolve('test/support/third-party');

/** Runs `fencepost fence …`. */
export function fence(line: string, replies?: Replies, folder = FOLDER): Promise<Run> {
  return run(`fence ${line}`, replies, { folder });
}

export function addressOf({ connection }: PostgresServer): string {
  return `postgres://${connection.user}@${connection.host}:${connection.port}/${connection.database}`;
}

interface Report {
  readonly resource: string;
  readonly fences: number | null;
  readonly cluster: { readonly name: string; readonly revision: string } | null;
  readonly floors: readonly { readonly issuer: string | null; readonly floor: string; readonly date: string | null }[];
  readonly findings: readonly JudgedFinding[];
}

/** Runs `fence doctor`. Returns its report, and its findings as sorted `code subject` strings. */
export async function doctor(at: string, more = '', replies?: Replies, folder = FOLDER) {
  const { code, out, err } = await fence(`doctor --json --at ${at} ${more}`, replies, folder);
  const report = JSON.parse(out === '' ? JSON.stringify({ findings: [], err }) : out) as Report;
  const named = (weight: Finding['weight']): string[] =>
    report.findings
      .filter((each) => each.weight === weight)
      .map((each) => `${each.code} ${each.subject}`)
      .sort();
  return { code, report, faults: named('fault'), notes: named('note') };
}
