import { roughDuration } from '../../base/rough-duration.js';
import { answersOf, type ClusterStatus } from './survey.js';

/** Warns if the scheduled backups have stopped. A member that does not respond may have sent the latest one. */
export function backupWarnings(status: ClusterStatus): string[] {
  const answers = answersOf(status);
  const members = answers.flatMap((answer) => answer.members.map(({ node }) => node));
  const times = members.map((member) => answers.find(({ node }) => node === member)?.withoutBackupMs ?? 0);
  if (times.length === 0 || times.includes(0)) return [];
  return [
    `the scheduled backups have stopped: no node has sent one for at least ${roughDuration(Math.min(...times))}; on their host, run journalctl -u fencepost-backup`,
  ];
}
