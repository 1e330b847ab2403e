-- Makes MariaDB tables reject writes from any transaction that has not advanced the fence, including manual ones.
-- Apply it after fencing.sql from the same package, with the same account. It is idempotent.
--
--   call fencing_protect('stock', 'orders/eu');
--
-- Such a write fails with SQLSTATE FT002. The other codes are listed in fencing.sql.

set @fencing_mode = @@session.sql_mode;
-- A procedure always runs in the SQL mode in which it was created, regardless of its caller.
set session sql_mode = 'STRICT_ALL_TABLES,NO_ENGINE_SUBSTITUTION,ERROR_FOR_DIVISION_BY_ZERO';

delimiter //

drop procedure if exists fencing_install //
create procedure fencing_install()
begin
  declare v_version int;
  -- The table does not exist if fencing.sql has not been applied.
  declare continue handler for sqlstate '42S02' set v_version = null;
  set v_version = (select max(s.version) from fencing_settings s);
  if not v_version <=> 1 then
    signal sqlstate '45000' set message_text = 'this file needs version 1 of fencing: apply fencing.sql of the same package first';
  end if;
end //
call fencing_install() //
drop procedure fencing_install //

-- Checks one row for the triggers of a protected table. It compares the claimed token with the fence itself, under a
-- lock held until the transaction ends, so no session variable can let a stale token pass. Checking that the claim
-- belongs to this transaction is slow, so that runs once per statement; now() is constant within a statement.
create or replace procedure fencing_judge(p_relation varchar(192) character set utf8mb4, p_domain varchar(255) character set utf8mb4)
begin
  declare v_token, v_highest bigint;
  declare v_ends varchar(64);
  declare v_message text character set utf8mb4;
  declare v_claimed boolean default @fencing_claimed_in <=> 'fencing_enter' or @fencing_judged <=> concat(now(6));
  if not v_claimed then
    call fencing_count_ends(v_ends);
    set v_claimed = @fencing_claimed_in <=> v_ends;
  end if;
  if v_claimed then
    set v_token = cast(json_unquote(json_extract(@fencing_claims, concat('$."', p_domain, '"'))) as signed);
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
end //

-- Removes the protection from a table. The caller needs the TRIGGER privilege on it. Commits implicitly, like all DDL.
create or replace procedure fencing_unprotect(p_table varchar(64) character set utf8mb4)
sql security invoker
begin
  declare v_name varchar(64) default concat('fencing_', md5(p_table), '_');
  execute immediate concat('drop trigger if exists `', v_name, 'insert`');
  execute immediate concat('drop trigger if exists `', v_name, 'update`');
  execute immediate concat('drop trigger if exists `', v_name, 'delete`');
end //

-- Creates AFTER triggers, so that the check sees changes made by other triggers. `p_old` and `p_new` are SQL
-- expressions for the domain of the old and the new row.
create or replace procedure fencing_make_triggers(
  p_table varchar(64) character set utf8mb4, p_old text character set utf8mb4, p_new text character set utf8mb4
)
sql security invoker
begin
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
end //

-- Protects a table in this database: every insert, update and delete of a row then requires that the same transaction
-- has advanced the domain. TRUNCATE, foreign key cascades and DDL fire no triggers and are not checked. The caller
-- needs the TRIGGER privilege on the table. The triggers run as the caller, so that account must keep the privilege to
-- call fencing_judge.
create or replace procedure fencing_protect(
  p_table varchar(64) character set utf8mb4, p_domain varchar(255) character set utf8mb4
)
sql security invoker
begin
  if p_domain is null or p_domain not regexp '^[A-Za-z0-9._~:@+=/#-]+$' then
    signal sqlstate '22023' set message_text = 'fencing_protect: the domain must be a valid Fencepost domain';
  end if;
  call fencing_make_triggers(p_table, quote(p_domain), quote(p_domain));
end //

-- Like fencing_protect, but reads the domain from a column of each row. An update needs the old and the new domain.
create or replace procedure fencing_protect_by_column(
  p_table varchar(64) character set utf8mb4, p_column varchar(64) character set utf8mb4
)
sql security invoker
begin
  declare v_column text character set utf8mb4 default concat('`', replace(p_column, '`', '``'), '`');
  call fencing_make_triggers(p_table, concat('old.', v_column), concat('new.', v_column));
end //

-- The protected tables, with the statement of each trigger.
create or replace view fencing_protected as
  select t.event_object_table as relation, t.event_manipulation as operation, t.action_statement as judged_by
  from information_schema.triggers t where t.trigger_schema = database() and t.trigger_name like 'fencing\_%' //

delimiter ;

set session sql_mode = @fencing_mode;
