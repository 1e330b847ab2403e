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

-- Plans the current triggers for the protection that a table has. The plan is empty if that protection is unclear or
-- names a missing column, which `fence doctor` reports.
create /*!999999 " */ procedure if not exists
fencing_plan_upgrade(p_table varchar(64) character set utf8mb4, out o_plan longtext character set utf8mb4)
comment 'planner'
begin
  declare v_count integer;
  declare v_definition, v_old, v_exempt, v_unchecked, v_column longtext character set utf8mb4;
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
  end if;
end /*!999999 " */ //

-- Returns the statements that bring the triggers of all protected tables up to date. It returns none if the binary log
-- forbids the owner to create triggers, so that a migration that names no table still passes.
--
-- `migrate` skips the files if all their objects exist, so the last one must be new in this version.
create /*!999999 " */ procedure if not exists
fencing_upgrade_sql()
comment 'planner'
begin
  declare v_table varchar(64) character set utf8mb4;
  declare v_plan, v_all longtext character set utf8mb4 default '[]';
  declare c_tables cursor for
    select min(p.relation) from fencing_protected p group by hex(p.relation) order by 1;
  if not @@global.log_bin or @@global.log_bin_trust_function_creators or exists (
    select 1 from information_schema.user_privileges u
    where u.privilege_type = 'SUPER' and hex(replace(u.grantee, '''', '')) = hex(current_user())
  ) then begin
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
