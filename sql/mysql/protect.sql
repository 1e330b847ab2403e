-- Generated from sql/mysql/protect by `npm run generate`. Do not edit.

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

set @fencing_mode = @@session.sql_mode, @fencing_ddl_wait = @@session.lock_wait_timeout,
  @fencing_row_wait = @@session.innodb_lock_wait_timeout;
-- A procedure always runs in the SQL mode in which it was created, regardless of its caller. On an unsupported server
-- the invalid mode stops the script before it creates anything; SIGNAL cannot be conditional outside a procedure.
set session sql_mode = if(/*!999999 " */ /*M!100600 true or */ /*!80029 true or */ false /*!999999 " */,
  'STRICT_ALL_TABLES,NO_ENGINE_SUBSTITUTION,ERROR_FOR_DIVISION_BY_ZERO',
  'fencing needs MariaDB 10.6 or MySQL 8.0.29 or later and a client that sends version comments');
-- Other sessions queue behind a statement that waits for a lock. After error 1205, apply the file again.
set session lock_wait_timeout = 1, innodb_lock_wait_timeout = 1;

delimiter //

drop procedure if exists fencing_install //
create procedure fencing_install()
begin
  declare v_served boolean default false;
  begin
    -- The table or its column does not exist if fencing.sql has not been applied.
    declare exit handler for sqlstate '42S02', sqlstate '42S22' begin end;
    select count(*) into v_served from fencing_settings s where s.version between 5 and 9 and s.schema_version >= 9;
  end;
  if not v_served then
    signal sqlstate '45000' set message_text = 'this file needs version 9 of fencing: apply fencing.sql of the same package first';
  end if;
  -- This file replaces no procedure with the comment `planner`, because it may be of a newer version. Those of this
  -- version must still follow the others to a new owner.
  /*M!
  for planner in (
    select r.routine_name as name from information_schema.routines r, fencing_settings s
    where r.routine_schema = database() and left(r.routine_name, 8) = 'fencing_' and r.routine_comment = 'planner'
      and hex(r.definer) <> hex(current_user()) and s.schema_version = 9
  ) do
    execute immediate concat('drop procedure `', replace(planner.name, '`', '``'), '`');
  end for;
  */
end //
call fencing_install() //
drop procedure fencing_install //

-- The checks that the triggers of a protected table run.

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

-- Checks an updated row for the triggers of versions 2 to 4.
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_judge_update(
  p_relation varchar(192) character set utf8mb4, p_old varchar(255) character set utf8mb4,
  p_new varchar(255) character set utf8mb4
)
begin
  call fencing_judge(p_relation, p_old);
  call fencing_judge(p_relation, p_new);
end /*!999999 " */ //

-- Lets the owner write to protected tables without a lease until this transaction ends. For a whole connection, use
--   set @fencing_maintenance = 'on';
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_maintain()
begin
  declare v_ends varbinary(64);
  declare exit handler for sqlstate 'FT006' resignal set message_text =
    'call fencing_maintain inside a transaction, or set @fencing_maintenance = ''on'' for the connection';
  -- Without autocommit, only the use of a table begins the transaction.
  select max(s.version) into v_ends from fencing_settings s;
  call fencing_require_transaction();
  call fencing_count_ends(v_ends);
  if v_ends = 'unknown' then
    signal sqlstate '55000' set message_text =
      'fencing_maintain cannot see transactions: run fencepost fence doctor, or set @fencing_maintenance = ''on''';
  end if;
  set @fencing_maintained_in = v_ends;
end /*!999999 " */ //

-- Checks a row unless the owner has turned on maintenance. That never applies in a guard's transaction, whose lease may
-- be stale or shared. A trigger cannot see the account or the privileges of the session, only its user name.
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_judge_unless_maintained(p_relation varchar(192) character set utf8mb4, p_old blob, p_new blob)
judge: begin
  declare v_message text character set utf8mb4;
  declare exit handler for sqlstate 'FT002' begin
    if v_message is null then resignal; else resignal set message_text = v_message; end if;
  end;
  if @fencing_maintained_in is not null and not cast(@fencing_maintained_at as binary) <=> concat(now(6)) then begin
    declare v_ends varbinary(64);
    call fencing_count_ends(v_ends);
    set @fencing_maintained_at = concat(now(6)), @fencing_maintained_in =
      if(cast(@fencing_maintained_in as binary) = v_ends /*M! and @@session.in_transaction */, v_ends, null);
  end; end if;
  if cast(@fencing_maintenance as binary) = 'on' or @fencing_maintained_in is not null then
    if cast(@fencing_claimed_in as binary) = 'fencing_enter' then
      set v_message = left(concat('protected: maintenance does not apply in a guard''s transaction; pass it the lease for ', p_relation), 128);
    elseif hex(trim(trailing substring_index(user(), '@', -1) from user()))
      = hex(trim(trailing substring_index(current_user(), '@', -1) from current_user())) then
      leave judge;
    else
      set v_message = left(concat('protected: only the owner ', current_user(), ' can use maintenance to write to ', p_relation), 128);
    end if;
  end if;
  call fencing_judge(p_relation, p_old);
  if not p_old <=> p_new then
    call fencing_judge(p_relation, p_new);
  end if;
end /*!999999 " */ //

-- Checks a row for the triggers of version 5. The usual row passes the checks of fencing_judge in one query,
-- which searches the claims without parsing them.
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_check(
  p_relation varchar(192) character set utf8mb4, p_old text character set utf8mb4, p_new text character set utf8mb4,
  p_exempt boolean
)
check_row: begin
  -- A statement that waits while `migrate` replaces these triggers can run the new ones, although MariaDB has loaded only
  -- the procedures that the old ones mention.
  /*M! if false then
    call fencing_admit_holder(null, null);
    call fencing_admit_or_interrupt(null, null, null);
  end if; */
  if p_exempt then
    leave check_row;
  elseif cast(@fencing_judged as binary) = concat(now(6)) or cast(@fencing_claimed_in as binary) = 'fencing_enter' then
    if exists (
      select 1 from fencing_fence f where f.domain = cast(p_old as binary) and f.domain = cast(p_new as binary)
        and locate(cast(concat(json_quote(p_old), ': ', json_quote(concat(f.token))) as binary), cast(@fencing_claims as binary))
      lock in share mode
    ) then
      leave check_row;
    end if;
  end if;
  call fencing_judge_unless_maintained(p_relation, p_old, p_new);
end /*!999999 " */ //


-- Lets the owner's scheduled event write without a lease until that run ends. To a trigger, all events have the user
-- event_scheduler. Only a procedure with the privileges of its caller can see whose event it is.
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_maintain_event()
sql security invoker
begin
  if substring_index(user(), '@', 1) <> 'event_scheduler' or not exists (
    select 1 from information_schema.routines r
    where r.routine_schema = database() and r.routine_name = 'fencing_check' and hex(r.definer) = hex(current_user())
  ) then
    signal sqlstate 'FT002' set message_text =
      'call fencing_maintain_event in an event whose definer is the owner of the fencing procedures';
  end if;
  set @fencing_maintained_event = true;
end /*!999999 " */ //

-- Checks a row, and leaves a pass for the further rows of this statement and domain. The fence stays locked until the
-- transaction ends, so their triggers need no check. docs/internals/mysql-triggers.md explains when a pass is valid.
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_admit(p_relation varchar(192) character set utf8mb4, p_old text character set utf8mb4, p_new text character set utf8mb4)
begin
  -- The query of fencing_check is repeated here, because a further call would slow every statement.
  check_row: begin
    if cast(@fencing_judged as binary) = concat(now(6)) or cast(@fencing_claimed_in as binary) = 'fencing_enter' then
      if exists (
        select 1 from fencing_fence f where f.domain = cast(p_old as binary) and f.domain = cast(p_new as binary)
          and locate(cast(concat(json_quote(p_old), ': ', json_quote(concat(f.token))) as binary), cast(@fencing_claims as binary))
        lock in share mode
      ) then
        leave check_row;
      end if;
    end if;
    if @fencing_maintained_event is null or substring_index(user(), '@', 1) <> 'event_scheduler'
      or cast(@fencing_claimed_in as binary) = 'fencing_enter' then
      call fencing_judge_unless_maintained(p_relation, p_old, p_new);
    end if;
  end;
  -- Every claim and fencing_leave revoke the pass, by setting @fencing_judged to null.
  -- A whole second or a future time shows that the session has set its clock. Outside ASCII, equal bytes could be
  -- different names in two character sets. SELECT INTO must come last, because it sets row_count() to 1.
  select if(microsecond(now(6)) > 0 and now(6) < sysdate(6) and length(p_new) = char_length(p_new),
    cast(concat(now(6), sysdate(2), p_new) as binary), null), coalesce(cast(@fencing_judged as binary), '')
  into @fencing_pass, @fencing_judged;
end /*!999999 " */ //

-- Checks a row before its insert. Another trigger or AUTO_INCREMENT can still change the domain, and an upsert may
-- update a row of another one. So any lease of the transaction is enough until the row is written.
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_admit_holder(p_relation varchar(192) character set utf8mb4, p_likely text character set utf8mb4)
begin
  declare v_claims longtext character set utf8mb4 default @fencing_claims;
  declare v_domain text character set utf8mb4 default
    if(locate(cast(concat(json_quote(p_likely), ':') as binary), cast(v_claims as binary)),
      p_likely, json_unquote(json_extract(json_keys(v_claims), '$[0]')));
  call fencing_admit(p_relation, v_domain, v_domain);
end /*!999999 " */ //

-- Checks a row that is already written. If a stored function or a trigger handled the rejection, the server would keep
-- the row. No handler catches an interruption, which undoes the client's whole statement.
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_admit_or_interrupt(
  p_relation varchar(192) character set utf8mb4, p_old text character set utf8mb4, p_new text character set utf8mb4
)
begin
  declare exit handler for sqlstate 'FT001', sqlstate 'FT002' begin
    get diagnostics condition 1 @fencing_rejection = message_text;
    kill query connection_id();
    resignal;
  end;
  call fencing_admit(p_relation, p_old, p_new);
end /*!999999 " */ //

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

-- The procedures with which an operator protects and unprotects tables.

-- Removes the protection from a table. The caller needs the TRIGGER privilege on it. Commits implicitly, like all DDL.
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_unprotect(p_table varchar(64) character set utf8mb4)
sql security invoker
begin
  /*M!
  call fencing_make_triggers(p_table, null, null);
  */
  /*!80029
  signal sqlstate '0A000' set message_text =
    'MySQL procedures cannot drop triggers: run the statements that fencing_unprotect_sql returns';
  */
end /*!999999 " */ //

-- Runs the statements of fencing_plan_table. A procedure cannot lock tables.
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_make_triggers(
  p_table varchar(64) character set utf8mb4, p_old text character set utf8mb4, p_new text character set utf8mb4
)
sql security invoker
begin
  /*M!
  declare v_plan longtext character set utf8mb4;
  declare v_wait bigint unsigned default @@session.lock_wait_timeout;
  declare exit handler for sqlexception begin set session lock_wait_timeout = v_wait; resignal; end;
  if p_old is not null then call fencing_require_protectable(p_table, 'false', true); end if;
  call fencing_plan_table(p_table, p_old, p_new, true, 'false', true, v_plan);
  set session lock_wait_timeout = 1;
  while json_length(v_plan) > 0 do
    execute immediate json_value(v_plan, '$[0]');
    set v_plan = json_remove(v_plan, '$[0]');
  end while;
  set session lock_wait_timeout = v_wait;
  */
  /*!80029
  signal sqlstate '0A000' set message_text =
    'MySQL procedures cannot create triggers: run the statements that fencing_protect_sql or fencing_protect_by_column_sql returns';
  */
end /*!999999 " */ //

-- Protects a table in this database: every insert, update and delete of a row then requires that the same transaction
-- has advanced the domain. TRUNCATE, foreign key cascades and DDL fire no triggers and are not checked. The caller
-- needs the TRIGGER privilege on the table. The triggers run as the caller, so that account must keep the privilege to
-- call the fencing_admit procedures.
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
  declare v_column text character set utf8mb4;
  call fencing_quote_column(p_table, p_column, v_column);
  call fencing_make_triggers(p_table, concat('old.', v_column), concat('new.', v_column));
end /*!999999 " */ //

-- Returns the statements that replace the triggers of a table, or only drop them if `p_old` is null. MySQL must not keep
-- its earlier form. Dropping it is harmless, because no guard calls it and its callers need no grant on it.
drop procedure if exists fencing_trigger_sql //
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_trigger_sql(
  p_table varchar(64) character set utf8mb4, p_old text character set utf8mb4, p_new text character set utf8mb4
)
begin
  declare v_plan longtext character set utf8mb4;
  if p_old is not null then call fencing_require_protectable(p_table, 'false', true); end if;
  call fencing_plan_table(p_table, p_old, p_new, true, 'false', true, v_plan);
  call fencing_plan_locks(p_table, v_plan);
  call fencing_plan_sql(v_plan);
end /*!999999 " */ //

-- Returns the statements that do what fencing_protect does, one in each row. They need the owner's
-- privileges. The triggers run as the account that creates them, which must keep the privilege to call the
-- fencing_admit procedures.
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

-- Returns the statements that do what fencing_protect_by_column does.
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_protect_by_column_sql(
  p_table varchar(64) character set utf8mb4, p_column varchar(64) character set utf8mb4
)
begin
  declare v_column text character set utf8mb4;
  call fencing_quote_column(p_table, p_column, v_column);
  call fencing_trigger_sql(p_table, concat('old.', v_column), concat('new.', v_column));
end /*!999999 " */ //

-- Returns the statements that do what fencing_unprotect does.
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_unprotect_sql(p_table varchar(64) character set utf8mb4)
begin
  call fencing_trigger_sql(p_table, null, null);
end /*!999999 " */ //

-- Returns the statements that protect tables, and none for a table that is already protected in that way. `p_tables` is
-- a JSON array of objects with `table`, and either `domain` or `domain_column`. The optional array `operations` narrows
-- the protection to some of insert, update and delete. `columns` narrows updates to those that change one of them. A
-- change of the domain column is always covered. Run fencing_upgrade_tables_sql afterwards, for the triggers of earlier versions.
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_protect_all_sql(p_tables longtext character set utf8mb4)
begin
  declare v_at integer default 0;
  declare v_table varchar(64) character set utf8mb4;
  declare v_domain, v_column, v_old, v_new, v_message text character set utf8mb4;
  declare v_entry, v_columns, v_operations, v_exempt, v_plan longtext character set utf8mb4;
  declare v_all longtext character set utf8mb4 default '[]';
  if not json_type(p_tables) <=> 'ARRAY' then
    signal sqlstate '22023' set message_text = 'fencing_protect_all_sql: pass a JSON array with an object for each table';
  end if;
  set @fencing_protecting = p_tables;
  while v_at < json_length(p_tables) do
    -- The patch removes the members that are null.
    set v_entry = json_merge_patch('{}', json_extract(p_tables, concat('$[', v_at, ']'))), v_at = v_at + 1;
    set v_table = json_unquote(json_extract(v_entry, '$.table')), v_domain = json_unquote(json_extract(v_entry, '$.domain')),
      v_column = json_unquote(json_extract(v_entry, '$.domain_column')), v_columns = json_extract(v_entry, '$.columns'),
      v_operations = coalesce(json_extract(v_entry, '$.operations'), json_array('insert', 'update', 'delete'));
    set v_message = case
      when not exists (select 1 from information_schema.tables t
        where t.table_schema = database() and t.table_name = v_table and t.table_type <> 'VIEW')
        then 'this database has no such table'
      when (v_domain is null) = (v_column is null) then 'give it either a domain or a domain column'
      when v_domain not regexp '^[A-Za-z0-9._~:@+=/#-]{1,255}$' then 'pass a valid Fencepost domain'
      when json_length(v_operations) = 0 or not json_contains(json_array('insert', 'update', 'delete'), v_operations)
        then 'the operations must be one or more of insert, update and delete'
      when json_type(v_columns) <> 'ARRAY' or json_length(v_columns) = 0 then 'list one or more columns, or omit the list'
      when v_columns is not null and not json_contains(v_operations, json_quote('update'))
        then 'columns need update among the operations'
    end;
    if v_message is not null then
      set @fencing_protecting = null, v_message = left(concat(coalesce(v_table, 'null'), ' cannot be protected: ', v_message), 128);
      signal sqlstate '22023' set message_text = v_message;
    end if;

    set v_old = quote(v_domain), v_new = v_old,
      v_exempt = if(v_columns is null and json_contains(v_operations, json_quote('update')), 'false', 'true');
    if v_column is not null then
      if v_exempt = 'true' then
        set v_columns = json_array_append(coalesce(v_columns, '[]'), '$', v_column);
      end if;
      call fencing_quote_column(v_table, v_column, v_column);
      set v_old = concat('old.', v_column), v_new = concat('new.', v_column);
    end if;
    while json_length(v_columns) > 0 do
      call fencing_quote_column(v_table, json_unquote(json_extract(v_columns, '$[0]')), v_column);
      -- A collation can ignore case, and the text of a float is rounded, so neither comparison is enough.
      set v_exempt = concat_ws(' and ', nullif(v_exempt, 'true'), concat('old.', v_column, ' <=> new.', v_column),
          concat('cast(old.', v_column, ' as binary) <=> cast(new.', v_column, ' as binary)')),
        v_columns = json_remove(v_columns, '$[0]');
    end while;
    call fencing_plan_triggers(v_table, v_old, v_new, json_contains(v_operations, json_quote('insert')), v_exempt,
      json_contains(v_operations, json_quote('delete')), v_plan);
    call fencing_plan_locks(v_table, v_plan);
    set v_all = json_merge_preserve(v_all, v_plan);
  end while;
  set @fencing_protecting = null;
  call fencing_plan_sql(v_all);
end /*!999999 " */ //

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
