/** The file in a node's folder that has the milliseconds between two scheduled backups, or 0 after the end of the schedule. */
export const BACKUP_INTERVAL_FILE = 'backup-interval-ms';
