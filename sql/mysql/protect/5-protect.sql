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
