/** The series of backups that `snapshot save --keep` writes. Each name is the given one with the time in it. */
import { readdir, rm } from 'node:fs/promises';
import { join, parse } from 'node:path';
import { headerOf } from '../../server/backup/files.js';

export const MAX_KEPT = 100_000;

/** Returns the time in UTC for a file's name, such as 20270115T080000.000Z. The names sort by time. */
export function timeStamp(): string {
  return new Date().toISOString().replace(/[-:]/g, '');
}

export function pathInSeries(series: string, stamp = timeStamp()): string {
  const { dir, name, ext } = parse(series);
  return join(dir, `${name}-${stamp}${ext}`);
}

/**
 * Deletes all but `keep` files of the series. The file `saved` stays, even if the clock was set back. So does the newest file of
 * each other incarnation, or the backups of a cluster that has lost its data would displace all that have the data.
 */
export async function pruneSeries(series: string, saved: string, keep: number): Promise<void> {
  const { dir } = parse(series);
  const others = (await readdir(dir))
    .map((name) => join(dir, name))
    .filter((path) => {
      const stamp = path.match(/\d{8}T\d{6}\.\d{3}Z/g)?.at(-1);
      return stamp !== undefined && path === pathInSeries(series, stamp) && path !== saved;
    });
  const newestFirst = others.sort().reverse();
  const incarnations = new Set([(await headerOf(saved))?.incarnation]);
  for (const [at, path] of newestFirst.entries()) {
    const header = await headerOf(path).catch(() => 'unreadable' as const);
    // A file of a newer release, or of another user, may be the last of its incarnation.
    if (header === 'unreadable') continue;
    const isLastOfIncarnation = header !== undefined && !incarnations.has(header.incarnation);
    incarnations.add(header?.incarnation);
    if (at >= keep - 1 && !isLastOfIncarnation) await rm(path, { force: true });
  }
}
