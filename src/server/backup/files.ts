/** The parts of the storage module that the command line needs for backups and moves. */
import { BackupRefused } from '../storage/backup/file.js';
import { DirectoryRefused } from '../storage/refused.js';

export {
  followLinks,
  headerOf,
  keepOtherIncarnation,
  type VerifiedBackup,
  writeBackup,
} from '../storage/backup/file.js';
export { moveMember } from '../storage/move.js';

/** An expected failure of a command that works on files. */
export interface FileFailure {
  readonly code: 'BACKUP_REJECTED' | 'DIRECTORY_REJECTED' | 'FILE_ERROR';
  readonly message: string;
}

/** Describes `error` if a file or directory caused it, and returns undefined for any other error. */
export function fileFailure(error: unknown): FileFailure | undefined {
  if (error instanceof BackupRefused) return { code: 'BACKUP_REJECTED', message: error.message };
  if (error instanceof DirectoryRefused) return { code: 'DIRECTORY_REJECTED', message: error.message };
  if (!(Error.isError(error) && 'syscall' in error)) return undefined;
  return { code: 'FILE_ERROR', message: `${error.message}. Check the path, its permissions and the free space` };
}
