/** The `fence doctor` checks for MariaDB accounts and roles that can bypass the protection. */
import { fault, note } from '../../admin/findings.js';
import type { Finding } from '../../admin/store.js';
import { PROTECTED } from './check-tables.js';
import type { MysqlConnection, Row } from './connection.js';

/**
 * Collects the privileges of accounts and roles: global ones, those on this database (a grant may name it by pattern),
 * and those on a protected table or the fence table. Locked accounts are skipped: they may own procedures, but cannot
 * log in.
 */
const ACCOUNTS = `
  with protected as (select distinct p.relation from (${PROTECTED}) p),
  rights as (
    select u.grantee, u.privilege_type as what, null as relation from information_schema.user_privileges u
    union all select s.grantee, s.privilege_type, null from information_schema.schema_privileges s
      where database() like s.table_schema
    union all select t.grantee, t.privilege_type, t.table_name from information_schema.table_privileges t
      where t.table_schema = database()
    union all select c.grantee, c.privilege_type, c.table_name from information_schema.column_privileges c
      where c.table_schema = database()
  ),
  open as (
    select concat('\\'', g.user, '\\'@\\'', g.host, '\\'') as grantee from mysql.global_priv g
    where coalesce(json_value(g.priv, '$.account_locked'), 0) = 0
  )
  select r.grantee as account, max(r.what in ('SUPER', 'SET USER')) as superuser,
    max(r.what = 'TRIGGER' and if(r.relation is null, (select count(*) > 0 from protected), r.relation in (select * from protected)))
      as triggers,
    max(r.what = 'DROP' and if(r.relation is null, (select count(*) > 0 from protected), r.relation in (select * from protected)))
      as truncates,
    max(r.what in ('INSERT', 'UPDATE', 'DELETE', 'DROP', 'ALTER') and coalesce(r.relation, 'fencing_fence') = 'fencing_fence')
      as writes
  from rights r join open o on o.grantee = r.grantee group by 1 order by 1`;

/** Reports superusers, and accounts that can drop a trigger, truncate a protected table or write fences directly. */
export async function diagnoseAccounts(connection: MysqlConnection): Promise<readonly Finding[]> {
  return (await connection.query(ACCOUNTS)).flatMap(findingsOf);
}

function findingsOf({ account, ...privileges }: Row): readonly Finding[] {
  const can = (privilege: string): boolean => Number(privileges[privilege]) === 1;
  if (can('superuser'))
    return [
      // Every installation has these accounts.
      /^'(?:root|mysql)'@/.test(String(account))
        ? note('account-superuser', account, 'is a superuser and can bypass fencing: applications must not use it')
        : fault('account-superuser', account, 'has the SUPER or SET USER privilege and can bypass fencing: revoke it'),
    ];
  const findings: Finding[] = [];
  if (can('triggers'))
    findings.push(
      fault(
        'account-trigger',
        account,
        'has the TRIGGER privilege and can drop the triggers that check its writes: revoke it, or lock the account',
      ),
    );
  if (can('truncates'))
    findings.push(
      fault(
        'account-truncate',
        account,
        'has the DROP privilege on a protected table, which allows an unchecked TRUNCATE: revoke it, or lock the account',
      ),
    );
  if (can('writes'))
    findings.push(
      fault(
        'account-writes-fences',
        account,
        'can write to fencing_fence directly, bypassing the procedures: grant privileges per table instead of on the whole database, or lock the account',
      ),
    );
  return findings;
}
