-- The record of the tables that should be protected, and what the catalog says about them.

-- Triggers vanish with their table, so `fence doctor` compares them with this record. `definition` is the result of
-- fencing_read_triggers. It only serves the doctor's advice, and is never run.
create table if not exists fencing_protection (
  relation varchar(64) character set utf8mb4 collate utf8mb4_bin not null primary key,
  definition longtext character set utf8mb4
) engine = InnoDB //

-- The protected tables, with the statement of the first trigger of each operation.
create or replace view fencing_protected as
  select t.event_object_table as relation, t.event_manipulation as operation, t.action_statement as judged_by
  from information_schema.triggers t
  where t.trigger_schema = database() and t.trigger_name like 'fencing\_%' and t.trigger_name not like '%\_after%' //

-- The application's stored programs. `body` is null if it is hidden from this account.
create or replace sql security invoker view fencing_programs as
  select r.routine_type = 'PROCEDURE' as is_procedure,
    lower(convert(r.routine_definition using utf8mb4)) collate utf8mb4_bin as body
  from information_schema.routines r where r.routine_schema = database() and left(r.routine_name, 8) <> 'fencing_'
  union all select false, lower(convert(t.action_statement using utf8mb4)) collate utf8mb4_bin
  from information_schema.triggers t
  where t.trigger_schema = database() and left(t.trigger_name, 8) <> 'fencing_'
    and t.trigger_name not in ('fencepost_floors', 'fencepost_read_only') //

-- The programs that can run inside a statement. The server does not undo their failed statements one by one.
create or replace sql security invoker view fencing_nested_programs as
  select p.body from fencing_programs p where not p.is_procedure
    or exists (select 1 from fencing_programs c where not c.is_procedure and (c.body regexp '\\bcall\\b') is not false) //

-- The tables that such a program may write under an error handler. The handler can be in a calling program.
create or replace sql security invoker view fencing_handled as
  select t.table_name as relation from information_schema.tables t
  where t.table_schema = database()
    and exists (select 1 from fencing_nested_programs p
      where (p.body regexp '\\bhandler\\s+for\\b(?!\\s+not\\s+found\\s+\\w)') is not false)
    and exists (select 1 from fencing_nested_programs p
      where p.body is null or locate(lower(convert(t.table_name using utf8mb4)) collate utf8mb4_bin, p.body) > 0) //

-- Reads a table's protection from its triggers, of any version. `o_definition` is a JSON object with the arguments of
-- fencing_plan_table: old, new, insert, exempt and delete. It is null if an operation has no trigger, or if the
-- triggers disagree, as after an interrupted change.
create /*!999999 " */ procedure if not exists
fencing_read_triggers(
  p_table varchar(64) character set utf8mb4, out o_count integer, out o_definition longtext character set utf8mb4
)
comment 'planner'
begin
  declare v_column text character set utf8mb4 default '(?:`[^`]*`)+';
  declare v_call_pattern text character set utf8mb4 default
    concat('call fencing_[a-z_]+[(]''[^'']*'', (?:''[^'']*''|(?:old|new)[.]', v_column, ')(?=[,)])');
  declare v_unchanged_pattern text character set utf8mb4 default
    replace('old[.]# <=> new[.]# and cast[(]old[.]# as binary[)] <=> cast[(]new[.]# as binary[)]', '#', v_column);
  declare v_operation, v_body, v_call, v_domain, v_exempt, v_facts longtext character set utf8mb4;
  declare v_agreed boolean default true;
  declare c_triggers cursor for
    select lower(t.event_manipulation), t.action_statement from information_schema.triggers t
    where t.event_object_schema = database() and t.event_object_table = p_table
      and (@@lower_case_table_names > 0 or hex(t.event_object_table) = hex(p_table)) and left(t.trigger_name, 8) = 'fencing_';
  set o_count = 0, o_definition = '{}';
  open c_triggers;
  begin
    declare exit handler for not found begin end;
    loop
      fetch c_triggers into v_operation, v_body;
      set o_count = o_count + 1;
      if v_body = 'do 0' then
        set v_facts = if(v_operation = 'update', json_object('exempt', 'true'), json_object(v_operation, 0));
      else
        set v_call = nullif(regexp_substr(v_body, v_call_pattern), '');
        set v_domain = substring(v_call, locate(''', ', v_call) + 3);
        set v_exempt = nullif(regexp_substr(v_body, concat(v_unchanged_pattern, '(?: and ', v_unchanged_pattern, ')*')), '');
        set v_facts = json_merge_patch(
          if(v_operation = 'update', json_object('exempt', coalesce(v_exempt, 'false')), json_object(v_operation, 1)),
          json_object('old', regexp_replace(v_domain, '^new', 'old'), 'new', regexp_replace(v_domain, '^old', 'new')));
        set v_agreed = v_agreed and v_domain is not null;
      end if;
      -- Facts that contradict earlier ones would overwrite them.
      set v_facts = json_merge_patch(o_definition, v_facts);
      set v_agreed = v_agreed and json_contains(v_facts, o_definition), o_definition = v_facts;
    end loop;
  end;
  close c_triggers;
  if not v_agreed or json_length(o_definition) < 5 then
    set o_definition = null;
  end if;
end /*!999999 " */ //

-- Records the protection that a table has now, or forgets a table without triggers. It commits, like the DDL before it.
create /*!999999 " */ procedure if not exists
fencing_record(p_table varchar(64) character set utf8mb4)
comment 'planner'
begin
  declare v_count integer;
  declare v_definition longtext character set utf8mb4;
  declare v_relation varchar(64) character set utf8mb4 collate utf8mb4_bin default
    if(@@lower_case_table_names > 0, lower(p_table), p_table);
  call fencing_read_triggers(p_table, v_count, v_definition);
  if v_count = 0 then
    delete from fencing_protection where relation = v_relation;
  else
    insert into fencing_protection (relation, definition) values (v_relation, v_definition)
    on duplicate key update definition = coalesce(v_definition, definition);
  end if;
  commit and no chain no release;
end /*!999999 " */ //
