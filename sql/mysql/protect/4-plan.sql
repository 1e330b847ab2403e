-- Plans the statements that change the triggers of a table. docs/internals/mysql-triggers.md gives the design.

-- Writes the statement of one trigger, such as that for `before insert`, or null if the table needs none. `p_handled`
-- says that the table is in fencing_handled. A zero byte, which no name contains, stands for each semicolon.
--
-- MySQL must not keep the planner of version 6. No guard calls this one, and its callers need no grant on it.
drop procedure if exists fencing_write_trigger //
create /*!999999 " */ procedure if not exists
fencing_write_trigger(
  p_event varchar(13), p_table varchar(64) character set utf8mb4, p_old text character set utf8mb4,
  p_new text character set utf8mb4, p_exempt mediumtext character set utf8mb4, p_handled boolean,
  out o_body longtext character set utf8mb4
)
comment 'since version 7'
begin
  declare v_by_column boolean default hex(p_old) <> hex(p_new);
  declare v_is_after boolean default p_event like 'after%';
  declare v_first text character set utf8mb4 default if(p_event like '%insert', p_new, p_old);
  declare v_second text character set utf8mb4 default if(p_event = 'after update', p_new, v_first);
  declare v_moved text character set utf8mb4 default
    concat('(cast(', p_old, ' as binary) = cast(', p_new, ' as binary)) is not true');
  declare v_condition longtext character set utf8mb4 default concat('(row_count() = 1 and @fencing_judged is not null',
    ' and cast(@fencing_pass as binary) = cast(concat(now(6), sysdate(2), ', v_first, ') as binary)) is not true');
  declare v_action longtext character set utf8mb4 default concat(
    'call ', if(v_is_after and p_handled, 'fencing_admit_or_interrupt', 'fencing_admit'),
    '(', quote(p_table), ', ', v_first, ', ', v_second, ')');
  -- The keyword IGNORE follows INSERT, a priority, a comment or a line break. Elsewhere the word is the application's data.
  declare v_may_skip text character set utf8mb4 default concat('p.info like ''%load%infile%'' or p.info like ''%ignore%''',
    ' and p.info regexp ''(insert|priority|delayed|[*]/|[*]m*![0-9]*|[^ -~]) *ignore[^a-z]''');
  declare v_defer text character set utf8mb4 default 'set @fencing_deferred = concat(now(6), sysdate(1))';
  declare v_on_rejection text character set utf8mb4;

  if p_event = 'before insert' then
    if v_by_column then
      set v_action = concat('call fencing_admit_holder(', quote(p_table), ', ', p_new, ')');
    end if;
    -- An upsert may become an update that needs no lease. The process list truncates a long statement.
    if p_exempt <> 'false' then
      set v_may_skip = concat(v_may_skip, ' or p.info like ''%duplicate%key%update%'' or length(p.info) > 20000');
    end if;
    -- MariaDB lists a session without its statement while another session reads the list.
    /*M! set v_may_skip = concat(v_may_skip, ' or p.info is null'); */
    -- A statement that may skip the insert is left to the AFTER trigger. Only a condition in the trigger itself sees
    -- the statement's text, because CALL and SET replace it.
    set v_condition = concat(v_condition, ' and (cast(@fencing_deferred as binary) = concat(now(6), sysdate(1))) is not true');
    set v_on_rejection = concat('if exists (select 1 from information_schema.processlist p where p.id = connection_id() and (',
      v_may_skip, ')) then ', v_defer, '\0 else resignal\0 end if');
    -- MySQL cannot list the sessions while any visible statement contains an emoji or binary data. This one may then
    -- be of either kind.
    /*!80029
    set v_on_rejection = concat('begin declare exit handler for 1300, 1366, 3854 ', v_defer, '\0 ', v_on_rejection, '\0 end');
    */
    set v_action = concat('begin declare exit handler for sqlstate ''FT001'', sqlstate ''FT002'' ', v_on_rejection, '\0 ',
      v_action, '\0 end');
  elseif p_event = 'after update' then
    -- If all updates are covered, the BEFORE trigger has checked the old domain.
    set v_condition = case
      when p_exempt = 'false' then if(v_by_column, v_moved, null)
      when v_by_column then concat('(', v_moved, ' or ', v_condition, ')')
      else v_condition
    end;
  elseif p_event = 'after delete' then
    set v_condition = null;
  end if;
  if p_event like '%update' and p_exempt <> 'false' then
    set v_condition = concat('(', p_exempt, ') is not true and ', v_condition);
  end if;
  set o_body = concat('if ', v_condition, ' then ', v_action, '\0 end if');
end /*!999999 " */ //

-- Lists, as a JSON array, the statements that give a table its triggers and its record, or remove them if `p_old` is
-- null. `p_old` and `p_new` are SQL expressions for the domain of the old and the new row, and `p_exempt` is one for an
-- update that needs no lease. Every new trigger is created before an old one is dropped, so a failure never weakens the
-- protection. An operation that is not covered gets an empty trigger, which tells it from one whose trigger was lost.
create /*!999999 " */ procedure if not exists
fencing_plan_table(
  p_table varchar(64) character set utf8mb4, p_old text character set utf8mb4, p_new text character set utf8mb4,
  p_insert boolean, p_exempt mediumtext character set utf8mb4, p_delete boolean, out o_plan longtext character set utf8mb4
)
comment 'planner'
begin
  declare v_at, v_copy, v_count integer default 0;
  declare v_timing, v_operation, v_base, v_name varchar(64) character set utf8mb4;
  declare v_wanted, v_found, v_definition longtext character set utf8mb4;
  declare v_drops longtext character set utf8mb4 default '[]';
  declare v_covered, v_handled, v_overtaken, v_recorded, v_current boolean;
  -- Between two of these comments, a command-line client takes a semicolon for part of a string. The server drops them.
  declare v_quote text character set utf8mb4 default concat('/', '*!999999 ', char(34 using utf8mb4), ' *', '/');
  -- On MariaDB the owner replaces the triggers of other accounts, because it cannot see whether those still exist.
  declare v_adopts boolean default false /*M! or hex(trim(trailing substring_index(user(), '@', -1) from user()))
    = hex(trim(trailing substring_index(current_user(), '@', -1) from current_user())) */;
  declare c_triggers cursor for
    select t.trigger_name, if(v_adopts and hex(t.definer) <> hex(current_user()), null, t.action_statement)
    from information_schema.triggers t
    where t.event_object_schema = database() and t.event_object_table = p_table
      and (@@lower_case_table_names > 0 or hex(t.event_object_table) = hex(p_table))
      and hex(lower(t.action_timing)) = hex(v_timing) and hex(lower(t.event_manipulation)) = hex(v_operation)
    order by t.action_order desc;
  select count(*) > 0 into v_handled from fencing_handled h where h.relation = p_table;
  set o_plan = '[]';
  while v_at < 6 do
    set v_timing = if(v_at < 3, 'before', 'after'), v_operation = elt(v_at % 3 + 1, 'insert', 'update', 'delete'),
      v_covered = elt(v_at % 3 + 1, p_insert, p_exempt <> 'true', p_delete);
    set v_at = v_at + 1, v_overtaken = false;
    if v_covered then
      call fencing_write_trigger(concat(v_timing, ' ', v_operation), p_table, p_old, p_new, p_exempt, v_handled, v_wanted);
    else
      set v_wanted = if(v_timing = 'before', 'do 0', null);
    end if;
    open c_triggers;
    begin
      declare exit handler for not found begin end;
      loop
        fetch c_triggers into v_name, v_found;
        if left(v_name, 8) <> 'fencing_' then
          -- The application's trigger may undo the change of a covered column, so it must run before the comparison.
          set v_overtaken = v_timing = 'before' and v_operation = 'update' and p_exempt not in ('true', 'false');
        elseif hex(v_found) = hex(replace(v_wanted, '\0', ';')) and not v_overtaken then
          set v_wanted = null;
        else
          set v_drops = json_array_append(v_drops, '$', concat('drop trigger `', replace(v_name, '`', '``'), '`'));
        end if;
      end loop;
    end;
    close c_triggers;
    if v_wanted is not null then
      -- MySQL has deprecated md5. The old trigger may have this name, and so may one of a renamed table.
      set v_base = concat('fencing_', /*M! md5(p_table) */ /*!80029 left(sha2(p_table, 256), 32) */, '_', v_operation,
        if(v_timing = 'after', '_after', ''));
      set v_name = v_base, v_copy = 1;
      while exists (select 1 from information_schema.triggers t where t.event_object_schema = database() and t.trigger_name = v_name) do
        set v_copy = v_copy + 1, v_name = concat(v_base, v_copy);
      end while;
      set o_plan = json_array_append(o_plan, '$', concat('create trigger ', v_name, ' ', v_timing, ' ', v_operation,
        ' on `', replace(p_table, '`', '``'), '` for each row ', replace(v_wanted, '\0', concat(v_quote, ';', v_quote))));
    end if;
  end while;
  set o_plan = json_merge_preserve(o_plan, v_drops);

  call fencing_read_triggers(p_table, v_count, v_definition);
  select count(*), max(hex(r.definition) <=> hex(v_definition)) into v_recorded, v_current from fencing_protection r
  where hex(r.relation) = hex(if(@@lower_case_table_names > 0, lower(p_table), p_table));
  if json_length(o_plan) > 0 or if(p_old is null, v_recorded, v_current is not true) then
    set o_plan = json_array_append(o_plan, '$', concat('call fencing_record(', quote(p_table), ')'));
  end if;
end /*!999999 " */ //

-- Whether a table is already protected with these settings, so that `p_plan` would only replace the triggers of an earlier
-- version. Those of version 6 differ from today's in the trigger before an insert, and a plan for any other is a repair.
create /*!999999 " */ procedure if not exists
fencing_awaits_only_upgrade(
  p_table varchar(64) character set utf8mb4, p_old text character set utf8mb4, p_insert boolean,
  p_exempt mediumtext character set utf8mb4, p_delete boolean, p_plan longtext character set utf8mb4, out o_awaits boolean
)
comment 'planner'
begin
  declare v_count integer;
  declare v_definition longtext character set utf8mb4;
  declare v_repairs boolean default p_plan regexp 'create trigger fencing_[0-9a-z_]+ (after|before update|before delete) ';
  call fencing_read_triggers(p_table, v_count, v_definition);
  set o_awaits = hex(json_unquote(json_extract(v_definition, '$.old'))) = hex(p_old)
    and hex(json_unquote(json_extract(v_definition, '$.exempt'))) = hex(p_exempt)
    and json_contains(v_definition, '1', '$.insert') = p_insert and json_contains(v_definition, '1', '$.delete') = p_delete
    and exists (
      select 1 from information_schema.triggers t
      where t.event_object_schema = database() and t.event_object_table = p_table
        and (@@lower_case_table_names > 0 or hex(t.event_object_table) = hex(p_table)) and left(t.trigger_name, 8) = 'fencing_'
        and (t.action_statement regexp 'call fencing_(judge|check)'
          or not v_repairs and locate('information_schema.processlist', t.action_statement) > 0
            and locate(/*M! 'p.info is null' */ /*!80029 'handler for 1300' */, t.action_statement) = 0));
end /*!999999 " */ //

-- Fails if a write to a table could escape its triggers. The other arguments are those of fencing_plan_table. A cascade is
-- allowed from a table that is protected, or that fencing_protect_all_sql is about to protect.
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_require_protectable(p_table varchar(64) character set utf8mb4, p_exempt mediumtext character set utf8mb4, p_delete boolean)
begin
  declare v_others longtext character set utf8mb4 default coalesce(json_extract(@fencing_protecting, '$[*].table'), '[]');
  declare v_message text character set utf8mb4 default (
    select concat('its engine ', t.engine, ' cannot roll back. Run alter table ... engine = InnoDB')
    from information_schema.tables t
    where t.table_schema = database() and t.table_name = p_table and hex(lower(t.table_name)) = hex(lower(p_table))
      and t.engine <> 'InnoDB' limit 1);
  if v_message is null then
    select min(concat('a cascade from ', r.referenced_table_name, ' fires no trigger. Protect that table too, or use RESTRICT'))
    into v_message from information_schema.referential_constraints r
    join information_schema.key_column_usage k
      on k.table_schema = database() and k.table_name = p_table and hex(k.constraint_name) = hex(r.constraint_name)
    where r.constraint_schema = database() and r.table_name = p_table and hex(r.referenced_table_name) <> hex(r.table_name)
      and (p_delete and r.delete_rule = 'CASCADE'
        or (r.update_rule = 'CASCADE' or 'SET NULL' in (r.delete_rule, r.update_rule))
          and (p_exempt = 'false' or locate(hex(lower(concat('`', k.column_name, '`'))), hex(lower(p_exempt))) > 0))
      and not json_contains(v_others, json_quote(r.referenced_table_name))
      and not exists (select 1 from information_schema.triggers t where t.trigger_schema = database()
        and hex(t.event_object_table) = hex(r.referenced_table_name) and left(t.trigger_name, 8) = 'fencing_');
  end if;
  if v_message is not null then
    set @fencing_protecting = null, v_message = left(concat(p_table, ' cannot be protected: ', v_message), 128);
    signal sqlstate '22023' set message_text = v_message;
  end if;
end /*!999999 " */ //

-- Plans a table for fencing_protect_all_sql, which MySQL keeps from an earlier version. A table that only awaits an upgrade
-- is left to fencing_upgrade_tables_sql, so that an unchanged migration passes even if the triggers cannot be replaced.
--
-- MySQL must not keep this procedure or the next. No guard calls either. Their comment tells `migrate` that no older
-- file has replaced them.
drop procedure if exists fencing_plan_triggers //
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_plan_triggers(
  p_table varchar(64) character set utf8mb4, p_old text character set utf8mb4, p_new text character set utf8mb4,
  p_insert boolean, p_exempt mediumtext character set utf8mb4, p_delete boolean, out o_plan longtext character set utf8mb4
)
comment 'since version 9'
begin
  declare v_awaits boolean;
  call fencing_require_protectable(p_table, p_exempt, p_delete);
  call fencing_plan_table(p_table, p_old, p_new, p_insert, p_exempt, p_delete, o_plan);
  if json_length(o_plan) > 0 then
    call fencing_awaits_only_upgrade(p_table, p_old, p_insert, p_exempt, p_delete, o_plan, v_awaits);
  end if;
  if v_awaits then
    set o_plan = json_array(concat('call fencing_record(', quote(p_table), ')'));
  end if;
end /*!999999 " */ //

-- Surrounds a plan with its locks. A transaction that has read a table, and writes it while DDL waits for it, fails with
-- a deadlock. So guarded transactions must first end or queue at fencing_fence. LOCK TABLES takes its locks in the
-- order of the names, but those of a view's tables last.
drop procedure if exists fencing_plan_locks //
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_plan_locks(p_table varchar(64) character set utf8mb4, inout io_plan longtext character set utf8mb4)
comment 'since version 6'
begin
  declare v_last_path varchar(20) default concat('$[', greatest(json_length(io_plan) - 1, 0), ']');
  declare v_last longtext character set utf8mb4 default json_unquote(json_extract(io_plan, v_last_path));
  -- The record needs no lock, and its table may be gone.
  declare v_records boolean default v_last like 'call %';
  if v_records then
    set io_plan = json_remove(io_plan, v_last_path);
  end if;
  if json_length(io_plan) > 0 then
    set io_plan = json_merge_preserve(
      json_array('set @fencing_ddl_wait = @@session.lock_wait_timeout, session lock_wait_timeout = 1',
        concat('create or replace view fencing_locked as select 1 from `', replace(p_table, '`', '``'), '`'),
        'lock tables fencing_fence write, fencing_locked write'),
      io_plan,
      json_array('unlock tables', 'drop view fencing_locked', 'set session lock_wait_timeout = @fencing_ddl_wait'));
  end if;
  if v_records then
    set io_plan = json_array_append(io_plan, '$', v_last);
  end if;
end /*!999999 " */ //

-- Returns the statements of a plan, one in each row. Run them in order on one connection, and stop at an error.
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_plan_sql(p_plan longtext character set utf8mb4)
begin
  select concat(s.statement, ';') as statement
  from json_table(p_plan, '$[*]' columns (step for ordinality, statement mediumtext character set utf8mb4 path '$')) s
  order by s.step;
end /*!999999 " */ //

-- Quotes the name of a column, and fails unless the table has it.
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_quote_column(
  p_table varchar(64) character set utf8mb4, p_column text character set utf8mb4, out o_quoted text character set utf8mb4
)
begin
  declare v_message text character set utf8mb4 default
    left(concat_ws(' ', 'the table', p_table, 'has no column', p_column, 'in this database: pass one of its columns'), 128);
  if not exists (
    select 1 from information_schema.columns c where c.table_schema = database() and c.table_name = p_table
      and hex(lower(c.column_name)) = hex(lower(p_column))
  ) then
    signal sqlstate '22023' set message_text = v_message;
  end if;
  set o_quoted = concat('`', replace(p_column, '`', '``'), '`');
end /*!999999 " */ //
