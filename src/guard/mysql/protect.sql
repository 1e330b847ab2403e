-- Makes tables reject writes from any transaction that has not advanced the fence, including manual ones.
-- Apply it after fencing.sql from the same package, with the same account. It is idempotent.
--
--   call fencing_protect('stock', 'orders/eu');    -- on MariaDB
--
-- A MySQL procedure cannot create triggers. There, fencing_protect_sql returns the statements for you to run:
--
--   mysql app -Nrse "call fencing_protect_sql('stock', 'orders/eu')" | mysql app
--
-- Such a write fails with SQLSTATE FT002. fencing.sql lists the other codes and explains the version comments.

set @fencing_mode = @@session.sql_mode;
-- A procedure always runs in the SQL mode in which it was created, regardless of its caller. On an unsupported server
-- the invalid mode stops the script before it creates anything; SIGNAL cannot be conditional outside a procedure.
set session sql_mode = if(/*!999999 " */ /*M!100600 true or */ /*!80029 true or */ false /*!999999 " */,
  'STRICT_ALL_TABLES,NO_ENGINE_SUBSTITUTION,ERROR_FOR_DIVISION_BY_ZERO',
  'fencing needs MariaDB 10.6 or MySQL 8.0.29 or later and a client that sends version comments');

delimiter //

drop procedure if exists fencing_install //
create procedure fencing_install()
begin
  declare v_version int;
  -- The table does not exist if fencing.sql has not been applied.
  declare continue handler for sqlstate '42S02' set v_version = null;
  set v_version = (select max(s.version) from fencing_settings s);
  if not v_version <=> 4 then
    signal sqlstate '45000' set message_text = 'this file needs version 4 of fencing: apply fencing.sql of the same package first';
  end if;
end //
call fencing_install() //
drop procedure fencing_install //

-- Checks one row for the triggers of a protected table. It compares the claimed token with the fence itself, under a
-- lock held until the transaction ends, so no session variable can let a stale token pass. Checking that the claim
-- belongs to this transaction is slow, so that runs once per statement; now() is constant within a statement.
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_judge(p_relation varchar(192) character set utf8mb4, p_domain varchar(255) character set utf8mb4)
begin
  declare v_token, v_highest bigint;
  declare v_ends varbinary(64);
  declare v_tag varbinary(64) default @fencing_claimed_in;
  declare v_judged varbinary(64) default @fencing_judged;
  declare v_claims longtext character set utf8mb4 default @fencing_claims;
  declare v_message text character set utf8mb4;
  declare v_claimed boolean default v_tag <=> 'fencing_enter' or v_judged <=> concat(now(6));
  if not v_claimed then
    call fencing_count_ends(v_ends);
    set v_claimed = v_tag <=> v_ends;
  end if;
  if v_claimed then
    set v_token = cast(json_unquote(json_extract(v_claims, concat('$.', json_quote(p_domain)))) as signed);
  end if;
  if v_token is null then
    set v_message = left(concat('protected: call fencing_advance in this transaction before writing to ', p_relation), 128);
    signal sqlstate 'FT002' set message_text = v_message;
  end if;
  select f.token into v_highest from fencing_fence f where f.domain = p_domain lock in share mode;
  if not v_highest <=> v_token then
    set v_message = left(concat('stale: token ', v_token, ' differs from the fence ', coalesce(v_highest, 0), ' of ', p_domain), 128);
    signal sqlstate 'FT001' set message_text = v_message;
  end if;
  set @fencing_judged = concat(now(6));
end /*!999999 " */ //

-- Checks an updated row. One call lets the trigger be a single statement, which needs no change of delimiter.
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_judge_update(
  p_relation varchar(192) character set utf8mb4, p_old varchar(255) character set utf8mb4,
  p_new varchar(255) character set utf8mb4
)
begin
  call fencing_judge(p_relation, p_old);
  call fencing_judge(p_relation, p_new);
end /*!999999 " */ //

-- Removes the protection from a table. The caller needs the TRIGGER privilege on it. Commits implicitly, like all DDL.
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_unprotect(p_table varchar(64) character set utf8mb4)
sql security invoker
begin
  /*M!
  declare v_name varchar(64) default concat('fencing_', md5(p_table), '_');
  execute immediate concat('drop trigger if exists `', v_name, 'insert`');
  execute immediate concat('drop trigger if exists `', v_name, 'update`');
  execute immediate concat('drop trigger if exists `', v_name, 'delete`');
  */
  /*!80029
  signal sqlstate '0A000' set message_text =
    'MySQL procedures cannot drop triggers: run the statements that fencing_unprotect_sql returns';
  */
end /*!999999 " */ //

-- Creates AFTER triggers, so that the check sees changes made by other triggers. `p_old` and `p_new` are SQL
-- expressions for the domain of the old and the new row.
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_make_triggers(
  p_table varchar(64) character set utf8mb4, p_old text character set utf8mb4, p_new text character set utf8mb4
)
sql security invoker
begin
  /*M!
  declare v_name varchar(64) default concat('fencing_', md5(p_table), '_');
  declare v_rest text character set utf8mb4 default
    concat(' on `', replace(p_table, '`', '``'), '` for each row begin ');
  declare v_judge text character set utf8mb4 default concat('call fencing_judge(', quote(p_table), ', ');
  execute immediate
    concat('create or replace trigger `', v_name, 'insert` after insert', v_rest, v_judge, p_new, '); end');
  execute immediate
    concat('create or replace trigger `', v_name, 'update` after update', v_rest, v_judge, p_old, '); ', v_judge, p_new, '); end');
  execute immediate
    concat('create or replace trigger `', v_name, 'delete` after delete', v_rest, v_judge, p_old, '); end');
  */
  /*!80029
  signal sqlstate '0A000' set message_text =
    'MySQL procedures cannot create triggers: run the statements that fencing_protect_sql or fencing_protect_by_column_sql returns';
  */
end /*!999999 " */ //

-- Protects a table in this database: every insert, update and delete of a row then requires that the same transaction
-- has advanced the domain. TRUNCATE, foreign key cascades and DDL fire no triggers and are not checked. The caller
-- needs the TRIGGER privilege on the table. The triggers run as the caller, so that account must keep the privilege to
-- call fencing_judge.
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_protect(
  p_table varchar(64) character set utf8mb4, p_domain varchar(255) character set utf8mb4
)
sql security invoker
begin
  if p_domain is null or p_domain not regexp '^[A-Za-z0-9._~:@+=/#-]+$' then
    signal sqlstate '22023' set message_text = 'fencing_protect: the domain must be a valid Fencepost domain';
  end if;
  call fencing_make_triggers(p_table, quote(p_domain), quote(p_domain));
end /*!999999 " */ //

-- Like fencing_protect, but reads the domain from a column of each row. An update needs the old and the new domain.
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_protect_by_column(
  p_table varchar(64) character set utf8mb4, p_column varchar(64) character set utf8mb4
)
sql security invoker
begin
  declare v_column text character set utf8mb4 default concat('`', replace(p_column, '`', '``'), '`');
  call fencing_make_triggers(p_table, concat('old.', v_column), concat('new.', v_column));
end /*!999999 " */ //

-- Returns the statements that replace the triggers of a table, or only drop them if `p_old` is null. Run them in order
-- on one connection. The table stays locked in between, so no write passes unchecked.
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_trigger_sql(
  p_table varchar(64) character set utf8mb4, p_old text character set utf8mb4, p_new text character set utf8mb4
)
begin
  -- MariaDB needs the names that fencing_make_triggers uses. MySQL has deprecated md5.
  declare v_name varchar(64) character set utf8mb4 default
    concat('fencing_', /*M! md5(p_table) */ /*!80029 left(sha2(p_table, 256), 32) */, '_');
  declare v_table text character set utf8mb4 default concat('`', replace(p_table, '`', '``'), '`');
  declare v_rest text character set utf8mb4 default concat(' on ', v_table, ' for each row call fencing_judge');
  declare v_first text character set utf8mb4 default concat('(', quote(p_table), ', ');
  select concat(s.statement, ';') as statement from (
    select 1 as step, concat('lock tables ', v_table, ' write') as statement
    union all select 2, concat('drop trigger if exists ', v_name, 'insert')
    union all select 3, concat('create trigger ', v_name, 'insert after insert', v_rest, v_first, p_new, ')')
    union all select 4, concat('drop trigger if exists ', v_name, 'update')
    union all select 5, concat('create trigger ', v_name, 'update after update', v_rest, '_update', v_first, p_old, ', ', p_new, ')')
    union all select 6, concat('drop trigger if exists ', v_name, 'delete')
    union all select 7, concat('create trigger ', v_name, 'delete after delete', v_rest, v_first, p_old, ')')
    union all select 8, 'unlock tables'
  ) s where s.statement is not null order by s.step;
end /*!999999 " */ //

-- Returns the statements that do what fencing_protect does, one in each row. They need the TRIGGER and LOCK TABLES
-- privileges. The triggers run as the account that creates them, which must keep the privilege to call fencing_judge
-- and fencing_judge_update.
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_protect_sql(
  p_table varchar(64) character set utf8mb4, p_domain varchar(255) character set utf8mb4
)
begin
  if p_table is null or p_domain is null or p_domain not regexp '^[A-Za-z0-9._~:@+=/#-]+$' then
    signal sqlstate '22023' set message_text = 'fencing_protect_sql: pass a table and a valid Fencepost domain';
  end if;
  call fencing_trigger_sql(p_table, quote(p_domain), quote(p_domain));
end /*!999999 " */ //

-- Returns the statements that do what fencing_protect_by_column does. A wrong column is rejected here, because the
-- statements would fail only after they have dropped a trigger.
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_protect_by_column_sql(
  p_table varchar(64) character set utf8mb4, p_column varchar(64) character set utf8mb4
)
begin
  declare v_column text character set utf8mb4 default concat('`', replace(p_column, '`', '``'), '`');
  if not exists (
    select 1 from information_schema.columns c where c.table_schema = database()
      and lower(convert(c.table_name using utf8mb4)) collate utf8mb4_bin = lower(p_table)
      and lower(convert(c.column_name using utf8mb4)) collate utf8mb4_bin = lower(p_column)
  ) then
    signal sqlstate '22023' set message_text = 'fencing_protect_by_column_sql: pass a table of this database and one of its columns';
  end if;
  call fencing_trigger_sql(p_table, concat('old.', v_column), concat('new.', v_column));
end /*!999999 " */ //

-- Returns the statements that do what fencing_unprotect does.
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_unprotect_sql(p_table varchar(64) character set utf8mb4)
begin
  call fencing_trigger_sql(p_table, null, null);
end /*!999999 " */ //

-- The protected tables, with the statement of each trigger.
create or replace view fencing_protected as
  select t.event_object_table as relation, t.event_manipulation as operation, t.action_statement as judged_by
  from information_schema.triggers t where t.trigger_schema = database() and t.trigger_name like 'fencing\_%' //

delimiter ;

set session sql_mode = @fencing_mode;
