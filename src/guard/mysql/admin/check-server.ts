/** The `fence doctor` checks for MariaDB server settings that can lose a committed raise of a fence. */
import { fault, note } from '../../admin/findings.js';
import type { Finding } from '../../admin/store.js';
import type { MysqlConnection } from './connection.js';

const SETTINGS = `
  select @@global.innodb_flush_log_at_trx_commit as flush, @@global.sync_binlog as sync_binlog, @@global.log_bin as log_bin,
    @@global.binlog_format as format, @@global.rpl_semi_sync_master_enabled as semi_sync,
    (select count(*) from information_schema.processlist p where p.command like 'Binlog Dump%') as replicas`;

/** Reports settings that lose commits on power failure, and replicas that may lack the latest raises. */
export async function diagnoseServer(connection: MysqlConnection): Promise<readonly Finding[]> {
  const findings: Finding[] = [];
  const [settings] = await connection.query(SETTINGS);
  const { flush, sync_binlog: sync, log_bin: logs, format, semi_sync: semiSync, replicas } = settings ?? {};
  if ((await connection.query('show all slaves status')).length > 0)
    findings.push(fault('standby', 'server', 'is a replica and may lag behind: connect to the primary'));
  // The value 3 is durable too: it syncs at both prepare and commit.
  if (![1, 3].includes(Number(flush)))
    findings.push(
      fault(
        'not-durable',
        'innodb_flush_log_at_trx_commit',
        `is ${Number(flush)}: a power failure can undo the latest fence raises. Set it to 1`,
      ),
    );
  if (Number(logs) === 1) {
    // Crash recovery rolls back transactions that are missing from the binary log.
    if (Number(sync) !== 1)
      findings.push(
        fault(
          'not-durable',
          'sync_binlog',
          `is ${Number(sync)}: a power failure can undo the latest fence raises. Set it to 1`,
        ),
      );
    if (format !== 'ROW')
      findings.push(
        fault(
          'statement-replication',
          'binlog_format',
          `is ${String(format)}: a replica that replays statements has not advanced the fence, so protected writes fail there. Set it to ROW`,
        ),
      );
  }
  const reopenAdvice = 'after a failover, have every holder call open again';
  if (Number(replicas) > 0)
    findings.push(
      Number(semiSync) === 1
        ? note(
            'semi-synchronous-replication',
            'rpl_semi_sync_master_enabled',
            `is on, but falls back to asynchronous replication when no replica responds in time: ${reopenAdvice}`,
          )
        : fault(
            'asynchronous-replication',
            'rpl_semi_sync_master_enabled',
            `is off, and the server has replicas (${Number(replicas)}): a promoted replica may lack the latest fence raises and accept stale tokens. Turn on semi-synchronous replication on the primary and the replicas; ${reopenAdvice}`,
          ),
    );
  return findings;
}
