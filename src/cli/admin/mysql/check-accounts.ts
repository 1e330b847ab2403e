/** The `fence doctor` checks for MySQL and MariaDB accounts and roles that can bypass the protection. */
import { fault, note } from '../../admin/findings.js';
import type { Finding, InheritedFinding } from '../../admin/store.js';
import { PROTECTED } from './check-tables.js';
import type { MysqlConnection, Row } from './connection.js';
import type { Server } from './server.js';

/** Lists each role of MySQL that every account has. The setting names a role as `name` or `name@host`, with any quotes. */
const MANDATORY_ROLES = `select u.user, u.host from mysql.user u,
    (select regexp_replace(@@global.mandatory_roles, '[\`''" ]', '') as names) m
  where find_in_set(cast(concat(u.user, '@', u.host) as binary), cast(m.names as binary))
    or u.host = '%' and find_in_set(cast(u.user as binary), cast(m.names as binary))`;

/** Lists the accounts that can log in, and the roles. A MySQL role is a locked account that was granted to another. */
const UNLOCKED = {
  MariaDB: `select g.user, g.host from mysql.global_priv g where coalesce(json_value(g.priv, '$.account_locked'), 0) = 0`,
  MySQL: `select u.user, u.host from mysql.user u where u.account_locked = 'N'
    union select e.from_user, e.from_host from mysql.role_edges e union ${MANDATORY_ROLES}`,
};

/** MariaDB's information schema omits the global privileges of roles. */
const GLOBAL_PRIVILEGES_OF_ROLES = Object.entries({
  SUPER: 'super_priv',
  TRIGGER: 'trigger_priv',
  DROP: 'drop_priv',
  ALTER: 'alter_priv',
  INSERT: 'insert_priv',
  UPDATE: 'update_priv',
  DELETE: 'delete_priv',
})
  .map(
    ([privilege, column]) => `union all select concat('''', r.user, '''@'''''), '${privilege}', null from mysql.user r
      where cast(r.is_role as binary) = 'Y' and cast(r.${column} as binary) = 'Y'`,
  )
  .join('\n');

/**
 * Collects the privileges of accounts and roles: global ones, those on this database (a grant may name it by pattern),
 * and those on a protected table or the fence table. Locked accounts are skipped: they may own procedures, but cannot
 * log in.
 */
const accountsSql = ({ product }: Server): string => `
  with protected as (select distinct p.relation from (${PROTECTED}) p),
  rights as (
    select u.grantee, u.privilege_type as what, null as relation from information_schema.user_privileges u
    union all select s.grantee, s.privilege_type, null from information_schema.schema_privileges s
      where database() like s.table_schema
    union all select t.grantee, t.privilege_type, t.table_name from information_schema.table_privileges t
      where t.table_schema = database()
    union all select c.grantee, c.privilege_type, c.table_name from information_schema.column_privileges c
      where c.table_schema = database()
    ${product === 'MariaDB' ? GLOBAL_PRIVILEGES_OF_ROLES : ''}
  ),
  unlocked as (select concat('''', a.user, '''@''', a.host, '''') as grantee from (${UNLOCKED[product]}) a)
  select r.grantee as account, max(r.what in ('SUPER', 'SET USER', 'SET_USER_ID', 'SET_ANY_DEFINER')) as superuser,
    max(r.what = 'TRIGGER' and if(r.relation is null, (select count(*) > 0 from protected), r.relation in (select * from protected)))
      as triggers,
    max(r.what = 'DROP' and if(r.relation is null, (select count(*) > 0 from protected), r.relation in (select * from protected)))
      as truncates,
    max(r.what in ('INSERT', 'UPDATE', 'DELETE', 'DROP', 'ALTER') and coalesce(r.relation, 'fencing_fence') in ('fencing_fence', 'fencing_prefix'))
      as writes
  from rights r join unlocked o on o.grantee = r.grantee group by 1 order by 1`;

/** Finds the owner of the procedures, if another account was granted them. Otherwise the application uses the owner. */
const SEPARATE_OWNER = `
  select r.definer as owner from information_schema.routines r
  where r.routine_schema = database() and r.routine_name = 'fencing_advance' and exists (select 1 from mysql.procs_priv p
    where p.db = database() and p.routine_name in ('fencing_advance', 'fencing_enter')
      and hex(concat(p.user, '@', p.host)) <> hex(r.definer))`;

/** Lists each grant of a role. MariaDB also grants a role to its creator, with the option to administer it. */
const GRANTED_ROLES = {
  MariaDB: `select m.role as from_user, '' as from_host, m.user as to_user, m.host as to_host from mysql.roles_mapping m`,
  MySQL: `select e.from_user, e.from_host, e.to_user, e.to_host from mysql.role_edges e
    union select r.user, r.host, u.user, u.host from (${MANDATORY_ROLES}) r, mysql.user u`,
};

const CAN_LOG_IN = {
  MariaDB: `${UNLOCKED.MariaDB} and g.host <> ''`,
  MySQL: `select u.user, u.host from mysql.user u where u.account_locked = 'N'`,
};

/** Lists each role with the accounts that can log in and have it, directly or through other roles. */
const membersSql = ({ product }: Server): string => `
  with recursive edges as (${GRANTED_ROLES[product]}),
  members as (
    select e.from_user, e.from_host, e.to_user, e.to_host from edges e
    union select m.from_user, m.from_host, e.to_user, e.to_host
    from members m join edges e on e.from_user = m.to_user and e.from_host = m.to_host
  )
  select concat('''', m.from_user, '''@''', m.from_host, '''') as role, concat('''', u.user, '''@''', u.host, '''') as account
  from members m join (${CAN_LOG_IN[product]}) u on u.user = m.to_user and u.host = m.to_host order by 2, 1`;

/** Every installation has these accounts. */
const BUILT_IN = /^'(?:root|mysql)'@/;

/** Reports superusers, and accounts that can drop a trigger, truncate a protected table or write fences directly. */
export async function diagnoseAccounts(
  connection: MysqlConnection,
  server: Server,
): Promise<{ readonly findings: readonly Finding[]; readonly inherited: readonly InheritedFinding[] }> {
  const [row] = await connection.query(SEPARATE_OWNER);
  const owner = row && String(row['owner']).replace(/^(.*)@(.*)$/s, "'$1'@'$2'");
  const findings = (await connection.query(accountsSql(server))).flatMap((account) => findingsOf(account, owner));
  const members = await connection.query(membersSql(server));
  const inherited = members
    .filter(({ account }) => account !== owner && !BUILT_IN.test(String(account)))
    .flatMap(({ role, account }) =>
      findings
        .filter(({ subject, weight }) => subject === role && weight === 'fault')
        .map(({ code, subject }) => ({
          role: subject,
          finding: fault(code, account, `has the role ${subject}, and can bypass fencing as that role can: revoke it`),
        })),
    );
  return { findings, inherited };
}

function findingsOf({ account, ...privileges }: Row, owner: string | undefined): readonly Finding[] {
  const can = (privilege: string): boolean => Number(privileges[privilege]) === 1;
  if (can('superuser'))
    return [
      BUILT_IN.test(String(account))
        ? note('account-superuser', account, 'is a superuser and can bypass fencing: applications must not use it')
        : fault(
            'account-superuser',
            account,
            'has SUPER, or a privilege to set any definer such as SET USER, and can bypass fencing: revoke it',
          ),
    ];
  if (account === owner)
    return [note('account-owner', account, 'owns the procedures and can reset fences: applications must not use it')];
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
        'can write to fencing_fence, and so reset any fence: grant privileges per table instead of on the whole database, or lock the account',
      ),
    );
  return findings;
}
