-- Takes over the tables that were protected earlier.

create procedure fencing_install()
begin
  declare v_table varchar(64) character set utf8mb4;
  declare c_tables cursor for
    select min(p.relation) from fencing_protected p group by hex(p.relation);
  declare exit handler for not found begin end;
  open c_tables;
  loop
    fetch c_tables into v_table;
    call fencing_record(v_table);
  end loop;
end //
call fencing_install() //
drop procedure fencing_install //

-- Lists the owner of procedures that would store a fence on a read-only server if that owner is privileged. The catalog
-- does not show every account the privileges of its roles, so any owner counts.
create or replace sql security invoker view fencing_read_only_unchecked as
  select r.definer as owner from information_schema.routines r
  where r.routine_schema = database() and r.routine_name = 'fencing_try_advance' and r.routine_comment = ''
    and not exists (select 1 from information_schema.triggers t
      where t.event_object_schema = database() and t.trigger_name = 'fencepost_read_only') //

-- Plans the trigger that keeps fences off a read-only server, if this database needs it. MySQL keeps the procedures of
-- earlier versions, which do not call fencing_require_writable. The server itself stops them, unless their owner is
-- privileged. Every raise begins with an insert.
create /*!999999 " */ procedure if not exists
fencing_plan_read_only(out o_plan longtext character set utf8mb4)
comment 'planner'
begin
  set o_plan = '[]';
  /*!80029
  -- The trigger belongs to the account that runs the plan, which must be the owner.
  if exists (select 1 from fencing_read_only_unchecked) and hex(trim(trailing substring_index(user(), '@', -1) from user()))
    = hex(trim(trailing substring_index(current_user(), '@', -1) from current_user())) then
    set o_plan = json_array('set @fencing_ddl_wait = @@session.lock_wait_timeout, session lock_wait_timeout = 1',
      concat('create trigger if not exists fencepost_read_only before insert on fencing_fence for each row',
        ' call fencing_require_writable()'),
      'set session lock_wait_timeout = @fencing_ddl_wait');
  end if;
  */
end /*!999999 " */ //

-- Plans the current triggers for the protection that a table has. The plan is empty if that protection is unclear or
-- names a missing column, which `fence doctor` reports.
--
-- It also plans the trigger above. fencing_upgrade_tables_sql cannot, because replacing it would revoke its grants.
-- `migrate` takes the comment as proof that the files of this version were applied to their end.
drop procedure if exists fencing_plan_upgrade //
create /*!999999 " */ procedure if not exists
fencing_plan_upgrade(p_table varchar(64) character set utf8mb4, out o_plan longtext character set utf8mb4)
comment 'since version 8'
begin
  declare v_count integer;
  declare v_definition, v_old, v_exempt, v_unchecked, v_column, v_read_only longtext character set utf8mb4;
  declare exit handler for sqlstate '22023' begin end;
  set o_plan = '[]';
  call fencing_read_triggers(p_table, v_count, v_definition);
  if v_definition is not null then
    set v_old = json_unquote(json_extract(v_definition, '$.old')), v_exempt = json_unquote(json_extract(v_definition, '$.exempt'));
    set v_unchecked = concat(v_old, ' ', v_exempt);
    while locate('`', v_unchecked) > 0 do
      set v_column = regexp_substr(v_unchecked, '(?:`[^`]*`)+');
      set v_unchecked = substring(v_unchecked, locate('`', v_unchecked) + char_length(v_column));
      call fencing_quote_column(p_table, replace(substring(v_column, 2, char_length(v_column) - 2), '``', '`'), v_column);
    end while;
    call fencing_plan_table(p_table, v_old, json_unquote(json_extract(v_definition, '$.new')),
      json_contains(v_definition, '1', '$.insert'), v_exempt, json_contains(v_definition, '1', '$.delete'), o_plan);
    call fencing_plan_locks(p_table, o_plan);
    call fencing_plan_read_only(v_read_only);
    set o_plan = json_merge_preserve(o_plan, v_read_only);
  end if;
end /*!999999 " */ //

-- Whether the binary log lets the caller create triggers. A role counts if the caller may read the database mysql.
create /*!999999 " */ procedure if not exists
fencing_may_create_triggers(out o_may boolean)
sql security invoker
comment 'planner'
begin
  declare exit handler for 1142, 1143 begin end;
  set o_may = not @@global.log_bin or @@global.log_bin_trust_function_creators or exists (
    select 1 from information_schema.user_privileges u
    where u.privilege_type = 'SUPER' and hex(replace(u.grantee, '''', '')) = hex(current_user()));
  if not o_may then
    select count(*) > 0 into o_may from mysql.user u join information_schema.enabled_roles r
      on hex(r.role_name) = hex(u.user) and /*M! length(u.host) = 0 */ /*!80029 hex(r.role_host) = hex(u.host) */
    where hex(u.super_priv) = hex('Y');
  end if;
end /*!999999 " */ //

-- Returns the statements that bring the triggers of all protected tables up to date. It returns none if the binary log
-- forbids the caller to create triggers, so that a migration that changes no settings still passes.
create /*!999999 " */ procedure if not exists
fencing_upgrade_tables_sql()
sql security invoker
comment 'planner'
begin
  declare v_may boolean;
  declare v_table varchar(64) character set utf8mb4;
  declare v_plan, v_all longtext character set utf8mb4 default '[]';
  declare c_tables cursor for
    select min(p.relation) from fencing_protected p group by hex(p.relation) order by 1;
  call fencing_may_create_triggers(v_may);
  if v_may then begin
    declare exit handler for not found begin end;
    open c_tables;
    loop
      fetch c_tables into v_table;
      call fencing_plan_upgrade(v_table, v_plan);
      set v_all = json_merge_preserve(v_all, v_plan);
    end loop;
  end; end if;
  call fencing_plan_sql(v_all);
end /*!999999 " */ //

delimiter ;

set session sql_mode = @fencing_mode, lock_wait_timeout = @fencing_ddl_wait, innodb_lock_wait_timeout = @fencing_row_wait;
