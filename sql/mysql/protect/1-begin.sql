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
