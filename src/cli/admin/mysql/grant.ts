/** The SQL that grants an application's account what it needs. */

/** The account as USER or USER@HOST. A user name that contains `@` needs the host. */
const ACCOUNT = /^(?<user>.*?)(?:@(?<host>[^@]*))?$/s;
/** Command-line clients interpret a backslash even inside a quoted name. */
const USABLE_PART = /^[^\p{Cc}\\]{1,255}$/u;

const PROCEDURES = [
  'enter',
  'join',
  'start',
  'leave',
  'seal',
  'probe',
  'advance',
  'advance_all',
  'limit_transaction',
  'show',
];
/** `fence show` reads these. */
const TABLES = ['fences', 'settings'];

/** Returns the grants for `account` in the current database. Throws a TypeError for an unusable name. */
export function grantSql(account: string): string {
  const to = quotedAccount(account);
  return withoutCreatingAccounts([
    ...PROCEDURES.map((name) => `grant execute on procedure fencing_${name} to ${to};`),
    ...TABLES.map((name) => `grant select on fencing_${name} to ${to};`),
  ]);
}

/** Returns SQL that grants nothing. It fails if the account is unknown, or if this connection may not grant. */
export function grantCheckSql(account: string): string {
  return withoutCreatingAccounts([`grant usage on * to ${quotedAccount(account)};`]);
}

/** Without this SQL mode, MariaDB creates an unknown account, with no password. MySQL never does. */
function withoutCreatingAccounts(grants: readonly string[]): string {
  return [
    'set @fencing_mode = @@session.sql_mode;',
    "set session sql_mode = if(version() like '%MariaDB%', 'NO_AUTO_CREATE_USER', @@session.sql_mode);",
    ...grants,
    'set session sql_mode = @fencing_mode;\n',
  ].join('\n');
}

/** Quotes an account. A name without a host stays so, because it may be a role. */
function quotedAccount(account: string): string {
  const { user = '', host } = ACCOUNT.exec(account)?.groups ?? {};
  const parts = host === undefined ? [user] : [user, host];
  if (!parts.every((part) => USABLE_PART.test(part)))
    throw new TypeError(
      'must be USER or USER@HOST, each of 1 to 255 characters without backslashes or control characters',
    );
  return parts.map(quoted).join('@');
}

export function quoted(name: string): string {
  return `\`${name.replaceAll('`', '``')}\``;
}
