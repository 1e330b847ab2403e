-- Generated from sql and src/guard by `npm run generate`. Do not edit.
delimiter //
set @fencing_mode = @@session.sql_mode
//
set session sql_mode = if(version() like '%MariaDB%', 'NO_AUTO_CREATE_USER', @@session.sql_mode)
//
grant execute on procedure fencing_enter to `ACCOUNT`
//
grant execute on procedure fencing_join to `ACCOUNT`
//
grant execute on procedure fencing_start to `ACCOUNT`
//
grant execute on procedure fencing_leave to `ACCOUNT`
//
grant execute on procedure fencing_seal to `ACCOUNT`
//
grant execute on procedure fencing_probe to `ACCOUNT`
//
grant execute on procedure fencing_advance to `ACCOUNT`
//
grant execute on procedure fencing_advance_all to `ACCOUNT`
//
grant execute on procedure fencing_limit_transaction to `ACCOUNT`
//
grant execute on procedure fencing_show to `ACCOUNT`
//
grant select on fencing_fences to `ACCOUNT`
//
grant select on fencing_settings to `ACCOUNT`
//
set session sql_mode = @fencing_mode
//
