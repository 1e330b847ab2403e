-- Fencing for MariaDB 10.6 and later with InnoDB, for clients in any language. Version 1.
--
-- Apply this file to the database that holds the guarded tables, with a client that supports `delimiter`. It is
-- idempotent: it creates missing objects and replaces the procedures. It fails if a newer version is installed.
-- To make tables reject unfenced writes, also apply protect.sql:
--   cat fencing.sql protect.sql | mariadb app
-- The procedures run with the privileges of the account that applies the file. Do not use the account of the
-- application.
--
--   start transaction;
--   call fencing_advance('orders/eu', 1796000000000041, null, null);    -- the first statement; FT001 if stale
--   update stock set qty = qty - 1 where sku = 'a';
--   commit;
--
-- Error codes (SQLSTATE):
--   FT001  The token is stale.
--   FT002  A protected table was written without advancing the fence (protect.sql).
--   FT003  The fence belongs to another issuer.
--   FT004  The token equals the fence but is from another incarnation.
--   FT005  The token is too far above the fence.
--   FT006  fencing_advance was called outside a transaction.

set @fencing_mode = @@session.sql_mode;
-- A procedure always runs in the SQL mode in which it was created, regardless of its caller.
set session sql_mode = 'STRICT_ALL_TABLES,NO_ENGINE_SUBSTITUTION,ERROR_FOR_DIVISION_BY_ZERO';

create table if not exists fencing_settings (
  only_row tinyint not null default 1 primary key check (only_row = 1),
  version integer not null,
  -- The largest allowed raise. Tokens count microseconds, so this is 20 years: twice the maximum lead of a floor.
  max_jump bigint not null default 631152000000000 check (max_jump > 0)
) engine = InnoDB;

-- The highest token accepted in each domain, or 0 if none was. A fence must outlive the data, so it has no foreign key
-- and never expires. Names are stored as UTF-8 bytes, because a collation could treat two names as equal.
create table if not exists fencing_fence (
  domain varbinary(255) not null primary key check (domain <> ''),
  token bigint not null check (token >= 0),
  issuer varbinary(512),
  incarnation varbinary(512),
  -- Incremented so that using the fence is a write. Multi-primary replication orders only conflicting writes.
  writes bigint unsigned not null default 0,
  raised_at timestamp(6) not null default current_timestamp(6)
) engine = InnoDB;

-- The audit log of fencing_reset and fencing_allow_issuer.
create table if not exists fencing_history (
  id bigint unsigned not null auto_increment primary key,
  at timestamp(6) not null default current_timestamp(6),
  account varchar(255) not null,
  domain varbinary(255) not null,
  token_before bigint,
  token_after bigint,
  issuer_before varbinary(512),
  issuer_after varbinary(512),
  note text character set utf8mb4 not null
) engine = InnoDB;

-- The fences in readable form. Some clients display binary columns in hexadecimal.
create or replace view fencing_fences as
  select convert(domain using utf8mb4) collate utf8mb4_nopad_bin as domain, token, convert(issuer using utf8mb4) as issuer,
    convert(incarnation using utf8mb4) as incarnation, raised_at
  from fencing_fence where token > 0;

delimiter //

drop procedure if exists fencing_install //
create procedure fencing_install()
begin
  if exists (select 1 from fencing_settings s where s.version > 1) then
    signal sqlstate '45000' set message_text = 'this database has a newer version of fencing: apply the newer file';
  end if;
  insert into fencing_settings (version) values (1) on duplicate key update version = 1;
end //
call fencing_install() //
drop procedure fencing_install //

-- Raises the fence of a domain to this token, unless a higher token was accepted. The fence stays locked until the
-- transaction ends. A rejection is reported in `o_status`, not as an error: the values are applied, stale, issuer,
-- incarnation and jump. The other outputs hold the previous fence, with token 0 if there was none. A null issuer or
-- incarnation is not compared, and a null issuer keeps the stored one.
--
-- The row is first written, which locks it, and then read. The affected-rows count is not used, because it depends on
-- the connection flags of the client.
create or replace procedure fencing_try_advance(
  p_domain varchar(255) character set utf8mb4, p_token bigint, p_issuer varchar(512) character set utf8mb4,
  p_incarnation varchar(512) character set utf8mb4,
  out o_status varchar(16), out o_token bigint, out o_issuer varbinary(512), out o_incarnation varbinary(512)
)
begin
  declare v_cap bigint;
  if p_domain is null or p_domain = '' or p_token is null or p_token < 1 then
    signal sqlstate '22023' set message_text = 'not a lease: domain must have 1 to 255 bytes, token must be 1 to 2^63 - 1';
  end if;
  insert into fencing_fence (domain, token) values (p_domain, 0) on duplicate key update writes = writes + 1;
  select f.token, f.issuer, f.incarnation into o_token, o_issuer, o_incarnation
    from fencing_fence f where f.domain = p_domain for update;
  select s.max_jump into v_cap from fencing_settings s lock in share mode;
  if v_cap is null then
    signal sqlstate '45000' set message_text = 'fencing_settings is empty: apply fencing.sql again';
  end if;

  if o_issuer <> p_issuer then
    set o_status = 'issuer';
  elseif o_token > p_token then
    set o_status = 'stale';
  elseif o_token = p_token and o_incarnation <> p_incarnation then
    set o_status = 'incarnation';
  elseif o_token > 0 and p_token - o_token > v_cap then
    set o_status = 'jump';
  else
    set o_status = 'applied';
    if o_token < p_token or o_issuer is null and p_issuer is not null
      or o_incarnation is null and p_incarnation is not null then
      update fencing_fence f set f.token = p_token, f.issuer = coalesce(p_issuer, f.issuer),
        f.incarnation = p_incarnation, f.raised_at = current_timestamp(6)
      where f.domain = p_domain;
    end if;
  end if;
end //

-- Counts the statements that have begun or ended a transaction on this connection. An unchanged count identifies the
-- same transaction. DDL also ends a transaction, but is not counted.
create or replace procedure fencing_count_ends(out o_ends varchar(64))
begin
  select concat(sum(s.variable_value), '/', @@session.autocommit) into o_ends from information_schema.session_status s
  where s.variable_name in ('COM_BEGIN', 'COM_COMMIT', 'COM_ROLLBACK', 'COM_XA_START', 'COM_XA_COMMIT', 'COM_XA_ROLLBACK');
end //

-- Like fencing_try_advance, but raises an error unless the token is accepted. It must be the first statement of its
-- transaction: an earlier read would fix a snapshot that misses the last commits of the previous holder. Concurrent
-- first uses of a domain can deadlock (error 1213); retry the transaction in that case.
create or replace procedure fencing_advance(
  p_domain varchar(255) character set utf8mb4, p_token bigint, p_issuer varchar(512) character set utf8mb4,
  p_incarnation varchar(512) character set utf8mb4
)
begin
  declare v_status varchar(16);
  declare v_token bigint;
  declare v_issuer, v_incarnation varbinary(512);
  declare v_message text character set utf8mb4;
  declare v_ends varchar(64);
  if @@session.in_transaction = 0 and @@session.autocommit = 1 then
    signal sqlstate 'FT006' set message_text = 'call fencing_advance inside a transaction, as its first statement';
  end if;
  call fencing_try_advance(p_domain, p_token, p_issuer, p_incarnation, v_status, v_token, v_issuer, v_incarnation);
  if v_status = 'stale' then
    set v_message = left(concat('stale: token ', p_token, ' is below the fence ', v_token, ' of ', p_domain), 128);
    signal sqlstate 'FT001' set message_text = v_message;
  elseif v_status = 'issuer' then
    set v_message = left(concat('issuer ', convert(v_issuer using utf8mb4), ' owns the fence of ', p_domain), 128);
    signal sqlstate 'FT003' set message_text = v_message;
  elseif v_status = 'incarnation' then
    set v_message = left(concat('token ', p_token, ' was accepted from another incarnation for ', p_domain), 128);
    signal sqlstate 'FT004' set message_text = v_message;
  elseif v_status = 'jump' then
    set v_message = left(concat('token ', p_token, ' is too far above the fence ', v_token, ' of ', p_domain), 128);
    signal sqlstate 'FT005' set message_text = v_message;
  end if;
  -- Record the claim for the triggers of protected tables. Session variables outlive the transaction, so the claim is
  -- tagged with the current transaction.
  call fencing_count_ends(v_ends);
  if not @fencing_claimed_in <=> v_ends then
    set @fencing_claims = '{}', @fencing_claimed_in = v_ends;
  end if;
  set @fencing_claims = json_set(@fencing_claims, concat('$."', p_domain, '"'), cast(p_token as char)),
    @fencing_judged = null;
end //

-- Limits how long a transaction can block the next holder to `p_ms` milliseconds (at least 1500), even if the client
-- hangs. The idle timeout is a third of `p_ms`, in whole seconds and at least one. Half of the remainder is the
-- statement timeout. The other half, `o_work_ms`, is the time for the work, which the client must enforce itself.
-- Existing lower limits are kept. The limits apply to this connection from its next statement on.
create or replace procedure fencing_limit_transaction(p_ms integer, out o_work_ms integer)
begin
  declare v_idle integer default greatest(floor(p_ms / 3000), 1);
  if p_ms is null or p_ms < 1500 then
    signal sqlstate '22023' set message_text = 'fencing_limit_transaction: the limit must be at least 1500 milliseconds';
  end if;
  set o_work_ms = floor((p_ms - 1000 * v_idle) / 2);
  set session
    idle_transaction_timeout = if(@@session.idle_transaction_timeout between 1 and v_idle, @@session.idle_transaction_timeout, v_idle),
    -- If set, these two override idle_transaction_timeout.
    idle_write_transaction_timeout = if(@@session.idle_write_transaction_timeout between 1 and v_idle,
      @@session.idle_write_transaction_timeout, v_idle),
    idle_readonly_transaction_timeout = if(@@session.idle_readonly_transaction_timeout between 1 and v_idle,
      @@session.idle_readonly_transaction_timeout, v_idle),
    max_statement_time = if(@@session.max_statement_time > 0 and @@session.max_statement_time < o_work_ms / 1000,
      @@session.max_statement_time, o_work_ms / 1000);
end //

-- Begins a guarded transaction, which the client must end with fencing_leave. It waits up to `p_ms` for the fences,
-- advances them and limits the transaction to `p_ms`.
--
-- `p_leases` is a JSON array of objects with domain, token (as a string), issuer and incarnation. The domains must be
-- distinct, and all clients must list them in the same order to avoid deadlocks. Once the first fence is locked, the
-- wait for the others counts towards `p_ms`.
--
-- Returns one row. Names in it are hex-encoded, so the character set of the connection cannot alter them. Unless the
-- status is `applied`, the transaction has already been rolled back.
--
-- Transactions with an equal token run concurrently: they take a shared lock, and a raise takes an exclusive one.
-- InnoDB grants locks in request order, so a stream of stale holders cannot starve their successor. With Galera a lock
-- covers only one server, so there every transaction writes the fence row.
create or replace procedure fencing_enter(
  p_ms integer, p_isolation varchar(20), p_leases longtext character set utf8mb4
)
begin
  declare v_count integer default json_length(p_leases);
  declare v_at integer default 0;
  declare v_domain varchar(255) character set utf8mb4;
  declare v_token, v_fence bigint;
  declare v_issuer, v_incarnation varchar(512) character set utf8mb4;
  declare v_fence_issuer, v_fence_incarnation, v_earlier varbinary(512);
  declare v_status varchar(16);
  declare v_shared boolean default false;
  declare v_work integer;
  declare v_left integer default p_ms;
  declare v_stood datetime(6);

  -- Do not commit a transaction that a previous user left open on this connection.
  rollback and no chain no release;
  set @fencing_autocommit = @@session.autocommit,
    @fencing_lock_wait = @@session.innodb_lock_wait_timeout,
    @fencing_idle = @@session.idle_transaction_timeout,
    @fencing_idle_write = @@session.idle_write_transaction_timeout,
    @fencing_idle_readonly = @@session.idle_readonly_transaction_timeout,
    @fencing_statement = @@session.max_statement_time,
    -- These claims are valid until fencing_leave.
    @fencing_claims = '{}', @fencing_claimed_in = 'fencing_enter', @fencing_judged = null;
  -- A deadlock or DDL ends the transaction. With autocommit on, later statements would commit without a fence. With it
  -- off they stay uncommitted, and fencing_leave rolls them back.
  set session autocommit = 0;
  set session innodb_lock_wait_timeout = least(@@session.innodb_lock_wait_timeout, ceil(p_ms / 1000));
  if @fencing_local is null then
    -- Cached for the session, because this query takes longer than the rest of the procedure.
    select count(*) = 0 into @fencing_local from information_schema.global_variables g
      where g.variable_name = 'WSREP_ON' and g.variable_value = 'ON';
  end if;

  -- A separate transaction chooses the lock mode, rejects stale tokens without waiting, and creates missing rows. Two
  -- transactions that both lock a missing row would deadlock on inserting it. The isolation level is set explicitly,
  -- because at read uncommitted this check could see a raise that is later rolled back.
  set transaction isolation level read committed;
  while v_at < v_count and v_status is null do
    set v_domain = json_unquote(json_extract(p_leases, concat('$[', v_at, '].domain'))),
      v_token = cast(json_unquote(json_extract(p_leases, concat('$[', v_at, '].token'))) as signed),
      v_issuer = json_unquote(json_extract(p_leases, concat('$[', v_at, '].issuer'))),
      v_incarnation = json_unquote(json_extract(p_leases, concat('$[', v_at, '].incarnation'))),
      v_fence = null, v_fence_issuer = null, v_fence_incarnation = null;
    select f.token, f.issuer, f.incarnation into v_fence, v_fence_issuer, v_fence_incarnation
      from fencing_fence f where f.domain = v_domain;
    if v_fence is null then
      insert ignore into fencing_fence (domain, token) values (v_domain, 0);
      commit and no chain no release;
      set transaction isolation level read committed;
    elseif v_fence > v_token and coalesce(v_fence_issuer, v_issuer) <=> v_issuer then
      set v_status = 'stale';
    end if;
    set v_at = v_at + 1;
  end while;
  set v_shared = v_count = 1 and @fencing_local
    and v_fence <=> v_token and v_fence_issuer <=> v_issuer and v_fence_incarnation <=> v_incarnation;
  commit and no chain no release;

  if p_isolation = 'serializable' then set transaction isolation level serializable;
  elseif p_isolation = 'read committed' then set transaction isolation level read committed;
  else set transaction isolation level repeatable read;
  end if;
  start transaction;
  -- The savepoint disappears if the transaction ends early, which fencing_leave detects.
  savepoint fencing_guard;
  if v_shared and v_status is null then
    select f.token, f.issuer, f.incarnation into v_fence, v_fence_issuer, v_fence_incarnation
      from fencing_fence f where f.domain = v_domain lock in share mode;
    if v_fence = v_token and v_fence_issuer <=> v_issuer and v_fence_incarnation <=> v_incarnation then
      set v_status = 'applied', @fencing_claims = json_object(v_domain, cast(v_token as char));
    end if;
  end if;
  if v_status is null then
    set v_at = 0, v_status = 'applied';
    while v_at < v_count and v_status = 'applied' do
      set v_domain = json_unquote(json_extract(p_leases, concat('$[', v_at, '].domain'))),
        v_token = cast(json_unquote(json_extract(p_leases, concat('$[', v_at, '].token'))) as signed),
        v_issuer = json_unquote(json_extract(p_leases, concat('$[', v_at, '].issuer'))),
        v_incarnation = json_unquote(json_extract(p_leases, concat('$[', v_at, '].incarnation')));
      call fencing_try_advance(v_domain, v_token, v_issuer, v_incarnation, v_status, v_fence, v_fence_issuer,
        v_fence_incarnation);
      set @fencing_claims = json_set(@fencing_claims, concat('$."', v_domain, '"'), cast(v_token as char));
      if v_earlier is null and v_status = 'applied' and v_fence_incarnation <> v_incarnation then
        set v_earlier = v_fence_incarnation;
      end if;
      set v_at = v_at + 1;
      if v_count > 1 and v_status = 'applied' then
        set v_stood = coalesce(v_stood, sysdate(6)),
          v_left = least(p_ms, p_ms - timestampdiff(microsecond, v_stood, sysdate(6)) div 1000);
        if v_left < 1500 then
          signal sqlstate 'HY000' set mysql_errno = 1205, message_text = 'fencing_enter: timed out waiting for the fences';
        end if;
        set session innodb_lock_wait_timeout = least(@@session.innodb_lock_wait_timeout, greatest((v_left - 1500) div 1000, 1));
      end if;
    end while;
  end if;

  if v_status = 'applied' then
    call fencing_limit_transaction(v_left, v_work);
  else
    call fencing_leave(false);
  end if;
  select v_status as status, v_at - 1 as at, cast(v_fence as char) as fence, hex(v_fence_issuer) as issuer,
    hex(v_fence_incarnation) as incarnation, hex(v_earlier) as earlier, v_work as work_ms;
end //

-- Ends the transaction that fencing_enter began, and restores the settings of the connection. A commit fails with error
-- 1305 (no such savepoint) if a statement has already ended that transaction. Later writes are then not committed.
create or replace procedure fencing_leave(p_commit boolean)
begin
  if p_commit then
    release savepoint fencing_guard;
    commit and no chain no release;
  else
    rollback and no chain no release;
  end if;
  set session autocommit = @fencing_autocommit,
    innodb_lock_wait_timeout = @fencing_lock_wait,
    idle_transaction_timeout = @fencing_idle,
    idle_write_transaction_timeout = @fencing_idle_write,
    idle_readonly_transaction_timeout = @fencing_idle_readonly,
    max_statement_time = @fencing_statement;
  set @fencing_claims = null, @fencing_claimed_in = null, @fencing_judged = null;
end //

-- Returns the fence of a domain, with hex-encoded names. Returns no row if the domain has no fence.
create or replace procedure fencing_show(p_domain varchar(255) character set utf8mb4)
begin
  select cast(f.token as char) as token, hex(f.issuer) as issuer, hex(f.incarnation) as incarnation
  from fencing_fence f where f.domain = p_domain and f.token > 0;
end //

-- For operators: raises or lowers a fence, for example after it accepted a token that was never granted. Lowering it
-- lets every holder of a token at or above the new value write again. `p_note` gives the reason. Returns one row with
-- `token_before`, which is null if there was no fence. Runs in its own transaction.
create or replace procedure fencing_reset(
  p_domain varchar(255) character set utf8mb4, p_token bigint, p_note text character set utf8mb4,
  p_issuer varchar(512) character set utf8mb4, p_incarnation varchar(512) character set utf8mb4
)
begin
  declare v_token bigint;
  declare v_issuer varbinary(512);
  declare exit handler for sqlexception begin rollback; resignal; end;
  if p_domain is null or p_domain = '' or p_token is null or p_token < 1 or coalesce(trim(p_note), '') = '' then
    signal sqlstate '22023' set message_text = 'fencing_reset: token must be 1 to 2^63 - 1, and domain and note must not be empty';
  end if;
  start transaction;
  insert into fencing_fence (domain, token) values (p_domain, 0) on duplicate key update writes = writes + 1;
  select f.token, f.issuer into v_token, v_issuer from fencing_fence f where f.domain = p_domain for update;
  update fencing_fence f set f.token = p_token, f.issuer = coalesce(p_issuer, f.issuer), f.incarnation = p_incarnation,
    f.raised_at = current_timestamp(6) where f.domain = p_domain;
  insert into fencing_history (account, domain, token_before, token_after, issuer_before, issuer_after, note)
    values (session_user(), p_domain, nullif(v_token, 0), p_token, v_issuer, coalesce(p_issuer, v_issuer), p_note);
  commit;
  select cast(nullif(v_token, 0) as char) as token_before;
end //

-- For operators: makes the fence accept tokens only from this issuer (`fencepost:` followed by the cluster name). The
-- fence keeps its token, so the new issuer must grant higher ones. Returns one row with `done`, which is 0 if there is
-- no fence. Runs in its own transaction.
create or replace procedure fencing_allow_issuer(
  p_domain varchar(255) character set utf8mb4, p_issuer varchar(512) character set utf8mb4, p_note text character set utf8mb4
)
begin
  declare v_token bigint;
  declare v_issuer varbinary(512);
  declare exit handler for sqlexception begin rollback; resignal; end;
  if coalesce(p_issuer, '') = '' or coalesce(trim(p_note), '') = '' then
    signal sqlstate '22023' set message_text = 'fencing_allow_issuer: issuer and note must not be empty';
  end if;
  start transaction;
  select f.token, f.issuer into v_token, v_issuer from fencing_fence f where f.domain = p_domain and f.token > 0 for update;
  if v_token is not null then
    update fencing_fence f set f.issuer = p_issuer, f.writes = f.writes + 1 where f.domain = p_domain;
    insert into fencing_history (account, domain, token_before, token_after, issuer_before, issuer_after, note)
      values (session_user(), p_domain, v_token, v_token, v_issuer, p_issuer, p_note);
  end if;
  commit;
  select v_token is not null as done;
end //

delimiter ;

set session sql_mode = @fencing_mode;

-- Grant an application the procedures that it needs:
--   grant execute on procedure app.fencing_enter to app;
-- Do the same for fencing_leave, fencing_advance and fencing_show, and for fencing_limit_transaction if the application
-- calls it directly. Reserve fencing_reset, fencing_allow_issuer and the tables for the owner.
