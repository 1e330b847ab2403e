/** The `fence doctor` checks for MySQL and MariaDB settings that can lose a committed raise of a fence. */
import { fault, note } from '../../admin/findings.js';
import type { Finding } from '../../admin/store.js';
import type { MysqlConnection } from './connection.js';
import type { Server } from './server.js';

const SETTINGS = `
  select @@global.innodb_flush_log_at_trx_commit as flush, @@global.sync_binlog as sync_binlog, @@global.log_bin as log_bin,
    @@global.binlog_format as format,
    (select count(*) from information_schema.processlist p where p.command like 'Binlog Dump%') as replicas`;

/** MySQL has this setting only while a plugin is loaded, and its two plugins name it differently. */
const SEMI_SYNC = `show global variables
  where variable_name in ('rpl_semi_sync_master_enabled', 'rpl_semi_sync_source_enabled') and value = 'ON'`;

const DIALECTS = {
  MariaDB: { sources: 'show all slaves status', semiSyncSetting: 'rpl_semi_sync_master_enabled' },
  MySQL: { sources: 'show replica status', semiSyncSetting: 'rpl_semi_sync_source_enabled' },
};

/** Reports settings that lose commits on power failure, and replicas that may lack the latest raises. */
export async function diagnoseServer(connection: MysqlConnection, { product }: Server): Promise<readonly Finding[]> {
  const { sources, semiSyncSetting } = DIALECTS[product];
  const findings: Finding[] = [];
  const [settings] = await connection.query(SETTINGS);
  const { flush, sync_binlog: sync, log_bin: logs, format, replicas } = settings ?? {};
  if ((await connection.query(sources)).length > 0)
    findings.push(fault('standby', 'server', 'is a replica and may lag behind: connect to the primary'));
  // MariaDB's value 3 is durable too: it syncs at both prepare and commit.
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
  const failoverAdvice = 'after a failover, have every holder acquire a new lease';
  if (Number(replicas) > 0)
    findings.push(
      (await connection.query(SEMI_SYNC)).length > 0
        ? note(
            'semi-synchronous-replication',
            semiSyncSetting,
            `is on, but falls back to asynchronous replication when no replica responds in time: ${failoverAdvice}`,
          )
        : fault(
            'asynchronous-replication',
            semiSyncSetting,
            `is off, and the server has replicas (${Number(replicas)}): a promoted replica may lack the latest fence raises and accept stale tokens. Turn on semi-synchronous replication on the primary and the replicas; ${failoverAdvice}`,
          ),
    );
  return findings;
}
