-- Fencing for MySQL 8.0.29 and later and MariaDB 10.6 and later, with InnoDB, for clients in any language. Version 9.
--
-- `fencepost fence migrate` applies this file to the database that holds the guarded tables. So can any client that
-- supports `delimiter`. The file is idempotent and keeps existing grants. It fails if a newer version is installed
-- that does not serve this one.
-- To make tables reject unfenced writes, also apply protect.sql:
--   cat fencing.sql protect.sql | mysql app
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
--
-- Version comments hold the code for one server: those marked M! run only on MariaDB, and those marked !80029 only on
-- MySQL. No server runs those marked !999999. Their quotes make a client take the statement for a string, because the
-- client of MySQL 8.0 would otherwise remove MariaDB's comments. Such a statement must contain no other double quote.
--
-- MariaDB replaces existing procedures. MySQL keeps them: it can only drop one, which would revoke its grants and
-- fail its callers. Each procedure must therefore work beside the earlier forms of the others.
--
-- A procedure runs each declared variable and each assignment of a SET as a statement of its own, and the number of
-- statements decides the cost of a guarded transaction. So rare paths declare their own variables, and MariaDB assigns
-- session variables with one DO. MySQL has deprecated that form.

set @fencing_mode = @@session.sql_mode, @fencing_ddl_wait = @@session.lock_wait_timeout,
  @fencing_row_wait = @@session.innodb_lock_wait_timeout;
-- A procedure always runs in the SQL mode in which it was created, regardless of its caller. On an unsupported server
-- the invalid mode stops the script before it creates anything; SIGNAL cannot be conditional outside a procedure.
set session sql_mode = if(/*!999999 " */ /*M!100600 true or */ /*!80029 true or */ false /*!999999 " */,
  'STRICT_ALL_TABLES,NO_ENGINE_SUBSTITUTION,ERROR_FOR_DIVISION_BY_ZERO',
  'fencing needs MariaDB 10.6 or MySQL 8.0.29 or later and a client that sends version comments');
-- Other sessions queue behind a statement that waits for a lock. After error 1205, apply the file again.
set session lock_wait_timeout = 1, innodb_lock_wait_timeout = 1;

create table if not exists fencing_settings (
  only_row tinyint not null default 1 primary key check (only_row = 1),
  -- The oldest version of this file that the schema serves. The schema's own is in `schema_version`, added below.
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

-- The prefixes that have a floor, which is the row `floor of PREFIX` in fencing_fence. Searching that table for floors
-- would lock the gaps around them, and the first uses of two domains would deadlock there. The empty prefix has no
-- floor: every reader locks its row, and fencing_add_prefix writes it.
create table if not exists fencing_prefix (
  prefix varbinary(246) not null primary key,
  writes bigint unsigned not null default 0
) engine = InnoDB;

-- The audit log of the operator's procedures.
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

delimiter //

drop procedure if exists fencing_install //
create procedure fencing_install()
begin
  -- A replica that replays statements gets the value of a variable, but would call uuid() again.
  declare v_id char(36) default uuid();
  if exists (select 1 from fencing_settings s where s.version > 9) then
    signal sqlstate '45000' set message_text = 'this database has a newer version of fencing: apply the newer file';
  end if;
  -- `id` tells this database and its replicas from others.
  if not exists (select 1 from information_schema.columns c
    where c.table_schema = database() and c.table_name = 'fencing_settings' and c.column_name = 'id') then
    alter table fencing_settings add id char(36) character set ascii;
  end if;
  if not exists (select 1 from information_schema.columns c
    where c.table_schema = database() and c.table_name = 'fencing_settings' and c.column_name = 'schema_version') then
    alter table fencing_settings add schema_version integer not null default 0;
  end if;
  -- The trigger for floors follows the procedures to a new owner.
  /*M!
  if exists (select 1 from information_schema.triggers t where t.event_object_schema = database()
    and t.trigger_name = 'fencepost_floors' and hex(t.definer) <> hex(current_user())) then
    execute immediate concat('create or replace trigger fencepost_floors before insert on fencing_fence for each row',
      ' call fencing_apply_floors(new.domain, new.token, new.issuer)');
  end if;
  */
  insert ignore into fencing_prefix (prefix) values ('');
  -- Every raise holds a shared lock on this row.
  if not exists (select 1 from fencing_settings s where s.version >= 5 and s.schema_version >= 9 and s.id is not null) then
    insert into fencing_settings (version, schema_version, id) values (5, 9, v_id) on duplicate key update
      version = greatest(version, 5), schema_version = greatest(schema_version, 9), id = coalesce(id, v_id);
  end if;
end //
call fencing_install() //
drop procedure fencing_install //

-- The fences in readable form. Some clients display binary columns in hexadecimal.
create or replace view fencing_fences as
  select convert(domain using utf8mb4)
      collate /*!999999 " */ /*M! utf8mb4_nopad_bin */ /*!80029 utf8mb4_0900_bin */ /*!999999 " */ as domain,
    token, convert(issuer using utf8mb4) as issuer, convert(incarnation using utf8mb4) as incarnation, raised_at
  from fencing_fence where token > 0 //

-- Whether two issuers are the same; null if either is null. A bare cluster name, such as prod, means fencepost:prod.
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_same_issuer(p_one varbinary(2048), p_other varbinary(2048), out o_same boolean)
begin
  set o_same = if(locate(':', p_one) > 0, p_one, concat('fencepost:', p_one))
    = if(locate(':', p_other) > 0, p_other, concat('fencepost:', p_other));
end /*!999999 " */ //

-- Fails on a read-only server, as the server itself does unless the owner of these procedures is privileged. A fence
-- that was stored on a replica would stop its replication when the primary stores the same domain.
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_require_writable()
begin
  -- MariaDB 12 has names for the values of this setting. On MySQL a trigger may call this procedure, also for a
  -- replicated statement. Only such a statement has the version of its origin.
  if concat(@@global.read_only) not in ('0', 'OFF') /*!80029 and @@session.original_server_version = 999999 */ then
    signal sqlstate 'HY000' set mysql_errno = 1290,
      message_text = 'the server is running with the --read-only option, so it stores no fence: connect to the primary';
  end if;
end /*!999999 " */ //

-- Raises the fence of a domain to this token, unless a higher token was accepted. The fence stays locked until the
-- transaction ends. A rejection is reported in `o_status`, not as an error: the values are applied, stale, issuer,
-- incarnation and jump. The other outputs hold the previous fence, with token 0 if there was none. A null issuer or
-- incarnation is not compared, and a null issuer keeps the stored one.
--
-- The row is first written, which locks it, and then read. The affected-rows count is not used, because it depends on
-- the connection flags of the client.
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_try_advance(
  p_domain varchar(255) character set utf8mb4, p_token bigint, p_issuer varchar(512) character set utf8mb4,
  p_incarnation varchar(512) character set utf8mb4,
  out o_status varchar(16), out o_token bigint, out o_issuer varbinary(512), out o_incarnation varbinary(512)
)
comment 'since version 7'
begin
  declare v_cap bigint;
  declare v_same boolean;
  if p_domain is null or p_domain = '' or p_token is null or p_token < 1 then
    signal sqlstate '22023' set message_text = 'not a lease: domain must have 1 to 255 bytes, token must be 1 to 2^63 - 1';
  end if;
  call fencing_require_writable();
  insert into fencing_fence (domain, token) values (p_domain, 0) on duplicate key update writes = writes + 1;
  select f.token, f.issuer, f.incarnation into o_token, o_issuer, o_incarnation
    from fencing_fence f where f.domain = p_domain for update;
  select s.max_jump into v_cap from fencing_settings s lock in share mode;
  if v_cap is null then
    signal sqlstate '45000' set message_text =
      'fencing_settings is empty, as after loading a dump without data: run fencepost fence migrate, or apply fencing.sql again';
  end if;

  call fencing_same_issuer(o_issuer, p_issuer, v_same);
  if not v_same then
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
      -- A bare name does not replace the full spelling, which guards of the first release compare exactly.
      update fencing_fence f set f.token = p_token,
        f.issuer = coalesce(if(locate(':', p_issuer) > 0, p_issuer, f.issuer), p_issuer),
        f.incarnation = p_incarnation, f.raised_at = current_timestamp(6)
      where f.domain = p_domain;
    end if;
  end if;
end /*!999999 " */ //

-- Identifies the current transaction of this connection. MariaDB counts the statements that have begun or ended one;
-- DDL also ends a transaction, but is not counted. MySQL has no such counters in a table, so there the Performance
-- Schema gives the transaction's number. The result is `unknown` if that is off, or hidden from the owner.
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_count_ends(out o_ends varchar(64))
begin
  /*M!
  select concat(sum(s.variable_value), '/', @@session.autocommit) into o_ends from information_schema.session_status s
  where s.variable_name in ('COM_BEGIN', 'COM_COMMIT', 'COM_ROLLBACK', 'COM_XA_START', 'COM_XA_COMMIT', 'COM_XA_ROLLBACK');
  */
  /*!80029
  declare continue handler for 1142, 1143 begin end;
  set o_ends = 'unknown';
  if @@global.performance_schema then
    select coalesce(max(t.event_id), 'unknown') into o_ends from performance_schema.events_transactions_current t
    where t.thread_id = ps_current_thread_id() and t.state = 'ACTIVE';
  end if;
  */
end /*!999999 " */ //

-- Discards the claims of earlier transactions. A claim tells the triggers of protected tables which token a domain was
-- advanced to. Session variables outlive the transaction, so the claims are tagged with the current one.
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_tag_claims()
begin
  declare v_tag varbinary(64) default @fencing_claimed_in;
  declare v_ends varbinary(64);
  call fencing_count_ends(v_ends);
  if v_tag is null or v_tag not in (v_ends, 'fencing_enter') then
    set @fencing_claims = '{}', @fencing_claimed_in = v_ends;
  end if;
end /*!999999 " */ //

-- Records a claim. MySQL fixes the type of a session variable at a statement's first run, so the procedures copy
-- session variables into local ones or cast them.
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_claim(p_domain varchar(255) character set utf8mb4, p_token bigint)
begin
  declare v_claims longtext character set utf8mb4 default @fencing_claims;
  -- A further domain is added as text, because json_set would parse all earlier claims.
  set @fencing_claims = if(length(v_claims) = 2 or locate(cast(json_quote(p_domain) as binary), cast(v_claims as binary)),
      concat(json_set(v_claims, concat('$.', json_quote(p_domain)), cast(p_token as char))),
      insert(v_claims, 2, 0, concat(json_quote(p_domain), ': ', json_quote(concat(p_token)), ', '))),
    @fencing_judged = null;
end /*!999999 " */ //

-- Fails with FT006 unless a transaction is open. MySQL has no variable for that, but both servers reject SET
-- TRANSACTION inside a transaction, with error 1568.
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_require_transaction()
begin
  declare exit handler for 1568 begin end;
  set transaction read write;
  signal sqlstate 'FT006' set message_text = 'call fencing_advance inside a transaction, as its first statement';
end /*!999999 " */ //

-- Like fencing_try_advance, but raises an error unless the token is accepted. It must be the first statement of its
-- transaction: an earlier read would fix a snapshot that misses the last commits of the previous holder. Concurrent
-- first uses of a domain can deadlock (error 1213); retry the transaction in that case.
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_advance(
  p_domain varchar(255) character set utf8mb4, p_token bigint, p_issuer varchar(512) character set utf8mb4,
  p_incarnation varchar(512) character set utf8mb4
)
begin
  declare v_status varchar(16);
  declare v_token bigint;
  declare v_issuer, v_incarnation varbinary(512);
  declare v_message text character set utf8mb4;
  if @@session.autocommit = 1 then
    call fencing_require_transaction();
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
  call fencing_tag_claims();
  call fencing_claim(p_domain, p_token);
end /*!999999 " */ //

-- Limits how long a transaction can block the next holder to `p_ms` milliseconds (at least 1500), even if the client
-- hangs. The idle timeout is a third of `p_ms`, in whole seconds and at least one. Half of the remainder is the
-- statement timeout. The other half, `o_work_ms`, is the time for the work, which the client must enforce itself.
-- Existing lower limits are kept. The limits apply to this connection from its next statement on.
--
-- MySQL has weaker means. Its idle timeout also closes a connection that idles outside a transaction. Its statement
-- timeout covers only SELECT, so for other statements only each wait for a lock is limited.
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_limit_transaction(p_ms integer, out o_work_ms integer)
begin
  declare v_idle integer default greatest(floor(p_ms / 3000), 1);
  if p_ms is null or p_ms < 1500 then
    signal sqlstate '22023' set message_text = 'fencing_limit_transaction: the limit must be at least 1500 milliseconds';
  end if;
  set o_work_ms = floor((p_ms - 1000 * v_idle) / 2);
  /*M!
  -- Each of these timeouts overrides the more general ones, so it must not exceed them.
  set v_idle = least(v_idle, coalesce(nullif(@@session.idle_transaction_timeout, 0), @@session.wait_timeout));
  set session idle_transaction_timeout = v_idle,
    idle_write_transaction_timeout = least(v_idle, coalesce(nullif(@@session.idle_write_transaction_timeout, 0), v_idle)),
    idle_readonly_transaction_timeout = least(v_idle, coalesce(nullif(@@session.idle_readonly_transaction_timeout, 0), v_idle)),
    max_statement_time = if(@@session.max_statement_time > 0 and @@session.max_statement_time < o_work_ms / 1000,
      @@session.max_statement_time, o_work_ms / 1000);
  */
  /*!80029
  set session wait_timeout = cast(least(@@session.wait_timeout, v_idle) as unsigned),
    max_execution_time = cast(least(o_work_ms, coalesce(nullif(@@session.max_execution_time, 0), o_work_ms)) as unsigned),
    innodb_lock_wait_timeout = cast(least(@@session.innodb_lock_wait_timeout, (o_work_ms + 999) div 1000) as unsigned),
    lock_wait_timeout = cast(least(@@session.lock_wait_timeout, (o_work_ms + 999) div 1000) as unsigned);
  */
end /*!999999 " */ //

-- Ends the transaction of fencing_enter, fencing_join or fencing_start, and restores the connection. A commit fails
-- with error 1305 (no such savepoint) if a statement has already ended that transaction. Later writes are then not
-- committed.
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_leave(p_commit boolean)
begin
  if p_commit then
    release savepoint fencing_guard;
    commit and no chain no release;
  else
    rollback and no chain no release;
  end if;
  if @fencing_autocommit is not null then
    set session autocommit = cast(@fencing_autocommit as unsigned),
      innodb_lock_wait_timeout = cast(@fencing_lock_wait as unsigned);
    /*M!
    set session idle_transaction_timeout = @fencing_idle, idle_write_transaction_timeout = @fencing_idle_write,
      idle_readonly_transaction_timeout = @fencing_idle_readonly, max_statement_time = @fencing_statement;
    */
    /*!80029
    set session wait_timeout = cast(@fencing_idle as unsigned), max_execution_time = cast(@fencing_statement as unsigned),
      lock_wait_timeout = cast(@fencing_table_wait as unsigned);
    */
  end if;
  -- These are not saved if the transaction began under version 1, during an upgrade.
  if @fencing_completion is not null then
    set session completion_type = cast(@fencing_completion as char),
      net_read_timeout = cast(@fencing_net_read as unsigned), net_write_timeout = cast(@fencing_net_write as unsigned);
  end if;
  -- The library still treats its transaction as open, and failed work may have statements in flight. Without a new
  -- transaction for the library to roll back, those statements would commit outside the fence.
  if @fencing_joined and not p_commit then
    start transaction;
  end if;
  /*M! do */ /*!80029 set */ @fencing_autocommit := null, @fencing_completion := null, @fencing_joined := null,
    @fencing_claims := null, @fencing_claimed_in := null, @fencing_judged := null;
end /*!999999 " */ //

-- Saves the settings that fencing_leave restores, and prepares the connection to wait up to `p_ms` for a fence.
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_prepare(p_ms integer)
begin
  /*M!
  do @fencing_idle := @@session.idle_transaction_timeout, @fencing_idle_write := @@session.idle_write_transaction_timeout,
    @fencing_idle_readonly := @@session.idle_readonly_transaction_timeout, @fencing_statement := @@session.max_statement_time;
  */
  /*!80029
  set @fencing_idle = @@session.wait_timeout, @fencing_statement = @@session.max_execution_time,
    @fencing_table_wait = @@session.lock_wait_timeout;
  */
  /*M! do */ /*!80029 set */
    @fencing_lock_wait := @@session.innodb_lock_wait_timeout, @fencing_autocommit := @@session.autocommit,
    @fencing_net_read := @@session.net_read_timeout, @fencing_net_write := @@session.net_write_timeout,
    @fencing_completion := @@session.completion_type,
    -- These claims are valid until fencing_leave.
    @fencing_claims := '{}', @fencing_claimed_in := 'fencing_enter', @fencing_judged := null;
  -- A deadlock or DDL ends the transaction. With autocommit on, later statements would commit without a fence. With it
  -- off they stay uncommitted, and fencing_leave rolls them back.
  set session autocommit = 0;
  set session innodb_lock_wait_timeout = cast(least(@@session.innodb_lock_wait_timeout, (p_ms + 999) div 1000) as unsigned);
  -- Whether only this server accepts writes. Cached for the session, because the query is slow.
  if @fencing_local is null then
    select count(*) = 0 into @fencing_local from /*M! information_schema.global_variables */ /*!80029 performance_schema.global_variables */ g
    where g.variable_name = 'wsrep_on' and g.variable_value = 'ON'
      or g.variable_name = 'group_replication_single_primary_mode' and g.variable_value = 'OFF';
  end if;
end /*!999999 " */ //

-- Reads the lease at index `p_at` of a JSON array.
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_lease_at(
  p_leases longtext character set utf8mb4, p_at integer, out o_domain varchar(255) character set utf8mb4, out o_token bigint,
  out o_issuer varchar(512) character set utf8mb4, out o_incarnation varchar(512) character set utf8mb4
)
begin
  set o_domain = json_unquote(json_extract(p_leases, concat('$[', p_at, '].domain'))),
    o_token = cast(json_unquote(json_extract(p_leases, concat('$[', p_at, '].token'))) as signed),
    o_issuer = json_unquote(json_extract(p_leases, concat('$[', p_at, '].issuer'))),
    o_incarnation = json_unquote(json_extract(p_leases, concat('$[', p_at, '].incarnation')));
end /*!999999 " */ //

-- Advances and claims the fences of `p_leases` up to the first rejection. `o_at` is the index of the last lease that
-- was tried, and the next three outputs hold its previous fence. Unless `p_ms` is null, the transaction is then limited
-- to `p_ms`; once the first fence is locked, the wait for the others counts towards that limit.
--
-- `p_raised` says that the fence is probably at the lease's token already. Such transactions take a shared lock and run
-- concurrently, whereas a raise takes an exclusive one. New requests queue behind a waiting one, so a stream of stale
-- holders cannot starve their successor. With several primaries a lock covers only one server, so there every
-- transaction writes the fence row.
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_lock(
  p_ms integer, p_raised boolean, p_leases longtext character set utf8mb4,
  out o_status varchar(16), out o_at integer, out o_fence bigint, out o_issuer varbinary(512),
  out o_incarnation varbinary(512), out o_earlier varbinary(512), out o_work_ms integer
)
begin
  declare v_left integer default p_ms;
  -- The usual case is a single lease that equals its fence byte for byte. The loop below decides every other case.
  if p_raised and json_length(p_leases) = 1 and @fencing_local then
    select if(cast(f.token as binary) = json_unquote(json_extract(p_leases, '$[0].token'))
        and f.issuer = json_unquote(json_extract(p_leases, '$[0].issuer'))
        and f.incarnation = json_unquote(json_extract(p_leases, '$[0].incarnation')), 'applied', null),
      0, f.token, f.issuer, f.incarnation into o_status, o_at, o_fence, o_issuer, o_incarnation
    from fencing_fence f where f.domain = cast(json_unquote(json_extract(p_leases, '$[0].domain')) as binary)
    lock in share mode;
  end if;
  if o_status = 'applied' then
    call fencing_claim(json_unquote(json_extract(p_leases, '$[0].domain')), o_fence);
  else begin
    declare v_count integer default json_length(p_leases);
    declare v_domain varchar(255) character set utf8mb4;
    declare v_token bigint;
    declare v_issuer, v_incarnation varchar(512) character set utf8mb4;
    declare v_same boolean;
    declare v_stood datetime(6);
    set o_status = 'applied', o_at = -1;
    while o_at < v_count - 1 and o_status = 'applied' do
      set o_at = o_at + 1, v_same = false;
      call fencing_lease_at(p_leases, o_at, v_domain, v_token, v_issuer, v_incarnation);
      if p_raised and v_count = 1 and @fencing_local then
        -- The statement above has read and locked this fence.
        call fencing_same_issuer(o_issuer, v_issuer, v_same);
        set v_same = coalesce(v_same, o_issuer <=> v_issuer);
      end if;
      if v_same and o_fence > v_token then
        set o_status = 'stale';
      elseif not (v_same and o_fence <=> v_token and o_incarnation <=> v_incarnation) then
        call fencing_try_advance(v_domain, v_token, v_issuer, v_incarnation, o_status, o_fence, o_issuer, o_incarnation);
      end if;
      if o_status = 'applied' then
        call fencing_claim(v_domain, v_token);
        if o_earlier is null and o_incarnation <> v_incarnation then
          set o_earlier = o_incarnation;
        end if;
        if v_count > 1 and p_ms is not null then
          set v_stood = coalesce(v_stood, sysdate(6)),
            v_left = least(p_ms, p_ms - timestampdiff(microsecond, v_stood, sysdate(6)) div 1000);
          if v_left < 1500 then
            signal sqlstate 'HY000' set mysql_errno = 1205, message_text = 'fencing_enter: timed out waiting for the fences';
          end if;
          set session innodb_lock_wait_timeout =
            cast(least(@@session.innodb_lock_wait_timeout, greatest((v_left - 1500) div 1000, 1)) as unsigned);
        end if;
      end if;
    end while;
  end; end if;
  if o_status = 'applied' and p_ms is not null then
    call fencing_limit_transaction(v_left, o_work_ms);
    -- A client that pauses in the middle of a statement or a result is not idle, so it needs these limits.
    set session net_read_timeout = cast(least(@@session.net_read_timeout, greatest(v_left div 3000, 1)) as unsigned),
      net_write_timeout = cast(least(@@session.net_write_timeout, greatest(v_left div 3000, 1)) as unsigned);
  end if;
end /*!999999 " */ //

-- Begins a guarded transaction, which the client must end with fencing_leave. It waits up to `p_ms` for the fences,
-- advances them and limits the transaction to `p_ms`.
--
-- `p_leases` is a JSON array of objects with domain, token (as a string), issuer and incarnation. The domains must be
-- distinct, and all clients must list them in the same order to avoid deadlocks.
--
-- Returns one row. Names in it are hex-encoded, so the character set of the connection cannot alter them. Unless the
-- status is `applied`, the transaction has already been rolled back.
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_enter(
  p_ms integer, p_isolation varchar(20), p_leases longtext character set utf8mb4
)
comment 'since version 7'
begin
  declare v_token bigint default cast(json_unquote(json_extract(p_leases, '$[0].token')) as signed);
  declare v_fence bigint;
  declare v_fence_issuer, v_fence_incarnation varbinary(512);
  declare v_work integer;
  -- After an error, a client that pauses would keep the fences locked so far without a limit.
  declare exit handler for sqlexception begin call fencing_leave(false); resignal; end;

  call fencing_prepare(p_ms);
  -- Do not commit a transaction that a previous user left open on this connection.
  rollback and no chain no release;

  -- The usual case is a single lease that equals its fence byte for byte. It needs only one read under a shared lock, as
  -- in fencing_lock. The read skips a fence that a raise has locked or waits for, so a stale token does not wait here.
  -- With a lock timeout of 0, MariaDB would fail with error 1180 instead of skipping it.
  if json_length(p_leases) = 1 and @fencing_local and @@session.innodb_lock_wait_timeout > 0 then
    if p_isolation = 'serializable' then set transaction isolation level serializable;
    elseif p_isolation = 'read committed' then set transaction isolation level read committed;
    else set transaction isolation level repeatable read;
    end if;
    start transaction;
    -- The savepoint disappears if the transaction ends early, which fencing_leave detects.
    savepoint fencing_guard;
    select f.token, f.issuer, f.incarnation into v_fence, v_fence_issuer, v_fence_incarnation
    from fencing_fence f where f.domain = cast(json_unquote(json_extract(p_leases, '$[0].domain')) as binary)
    /*M! lock in share mode */ /*!80029 for share */ skip locked;
  end if;

  if v_fence = v_token and v_fence_issuer = json_unquote(json_extract(p_leases, '$[0].issuer'))
    and v_fence_incarnation = json_unquote(json_extract(p_leases, '$[0].incarnation')) then
    call fencing_claim(json_unquote(json_extract(p_leases, '$[0].domain')), v_fence);
    call fencing_limit_transaction(p_ms, v_work);
    set session net_read_timeout = cast(least(@@session.net_read_timeout, greatest(p_ms div 3000, 1)) as unsigned),
      net_write_timeout = cast(least(@@session.net_write_timeout, greatest(p_ms div 3000, 1)) as unsigned);
    select 'applied' as status, 0 as at, cast(v_fence as char) as fence, hex(v_fence_issuer) as issuer,
      hex(v_fence_incarnation) as incarnation, hex(null) as earlier, v_work as work_ms;
  else begin
    declare v_at integer default -1;
    declare v_domain varchar(255) character set utf8mb4;
    declare v_issuer, v_incarnation varchar(512) character set utf8mb4;
    declare v_earlier varbinary(512);
    declare v_status varchar(16);
    declare v_same boolean;
    -- Two raises that kept their shared locks would deadlock.
    rollback and no chain no release;

    -- A separate transaction chooses the lock mode, rejects stale tokens without waiting, and creates missing rows. Two
    -- transactions that both lock a missing row would deadlock on inserting it. The isolation level is set explicitly,
    -- because at read uncommitted this check could see a raise that is later rolled back.
    -- A fence that the read above found below the token needs none of this.
    if v_fence is null or v_fence >= v_token then
      set transaction isolation level read committed;
      while v_at < json_length(p_leases) - 1 and v_status is null do
        set v_at = v_at + 1, v_fence = null, v_fence_issuer = null, v_fence_incarnation = null;
        call fencing_lease_at(p_leases, v_at, v_domain, v_token, v_issuer, v_incarnation);
        select f.token, f.issuer, f.incarnation into v_fence, v_fence_issuer, v_fence_incarnation
          from fencing_fence f where f.domain = v_domain;
        call fencing_same_issuer(v_fence_issuer, v_issuer, v_same);
        if v_fence is null then
          call fencing_require_writable();
          insert ignore into fencing_fence (domain, token) values (v_domain, 0);
          commit and no chain no release;
          set transaction isolation level read committed;
        elseif v_fence > v_token and (v_same or v_fence_issuer is null) then
          set v_status = 'stale';
        end if;
      end while;
      commit and no chain no release;
    end if;

    if v_status is null then
      if p_isolation = 'serializable' then set transaction isolation level serializable;
      elseif p_isolation = 'read committed' then set transaction isolation level read committed;
      else set transaction isolation level repeatable read;
      end if;
      start transaction;
      savepoint fencing_guard;
      call fencing_lock(p_ms,
        v_fence <=> v_token and coalesce(v_same, v_fence_issuer <=> v_issuer) and v_fence_incarnation <=> v_incarnation,
        p_leases, v_status, v_at, v_fence, v_fence_issuer, v_fence_incarnation, v_earlier, v_work);
    end if;
    if v_status <> 'applied' then
      call fencing_leave(false);
    end if;
    select v_status as status, v_at as at, cast(v_fence as char) as fence, hex(v_fence_issuer) as issuer,
      hex(v_fence_incarnation) as incarnation, hex(v_earlier) as earlier, v_work as work_ms;
  end; end if;
end /*!999999 " */ //

-- Like fencing_enter, for a transaction that a library such as an ORM has begun. Not every library can read the rows of
-- a procedure, so the result is stored as JSON in @fencing_report. `p_raised` is described at fencing_lock.
--
-- If `p_ms` is null, no setting changes and nothing is rolled back, and the library ends the transaction. Otherwise
-- fencing_leave must end it.
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_join(p_ms integer, p_raised boolean, p_leases longtext character set utf8mb4)
begin
  declare v_status varchar(16);
  declare v_at, v_work integer;
  declare v_fence bigint;
  declare v_issuer, v_incarnation, v_earlier varbinary(512);
  call fencing_require_transaction();
  if p_ms is null then
    call fencing_tag_claims();
    call fencing_lock(null, false, p_leases, v_status, v_at, v_fence, v_issuer, v_incarnation, v_earlier, v_work);
  else
    begin
      declare exit handler for sqlexception begin call fencing_leave(false); resignal; end;
      call fencing_prepare(p_ms);
      -- Some libraries roll back on their own, after a deadlock or a timeout, and return the connection to their pool.
      -- This setting makes such a rollback close the connection, so that no later user inherits the changed settings.
      set session completion_type = 'RELEASE';
      set @fencing_joined = true;
      savepoint fencing_guard;
      call fencing_lock(p_ms, p_raised, p_leases, v_status, v_at, v_fence, v_issuer, v_incarnation, v_earlier, v_work);
      if v_status <> 'applied' then
        call fencing_leave(false);
      end if;
    end;
  end if;
  set @fencing_report = json_object('status', v_status, 'at', v_at, 'fence', cast(v_fence as char), 'issuer', hex(v_issuer),
    'incarnation', hex(v_incarnation), 'earlier', hex(v_earlier));
end /*!999999 " */ //

-- Locks the fences of fencing_start. With `p_raise` it takes exclusive locks and raises the fences.
-- Otherwise it takes shared locks, and reports `raise` if a fence differs from its lease and is not simply higher.
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_start_locks(
  p_leases longtext character set utf8mb4, p_raise boolean, out o_status varchar(16),
  out o_fences longtext character set utf8mb4, out o_message text character set utf8mb4, out o_earlier varbinary(512)
)
begin
  declare v_at integer default 0;
  declare v_domain varchar(255) character set utf8mb4;
  declare v_token, v_fence bigint;
  declare v_issuer, v_incarnation varchar(512) character set utf8mb4;
  declare v_fence_issuer, v_fence_incarnation varbinary(512);
  declare v_same boolean;
  declare v_status varchar(16);
  declare v_count integer default json_length(p_leases);
  declare v_shared boolean default json_contains(p_leases, 'true', '$[0].shared');
  -- fencing_lease_at parses the whole list for each lease. A cursor parses it once, but needs a temporary table.
  declare c_leases cursor for
    select l.domain, l.token, l.issuer, l.incarnation, l.shared in ('true', '1') from json_table(p_leases, '$[*]' columns (
      step for ordinality, domain text character set utf8mb4 path '$.domain', token varchar(30) path '$.token',
      issuer text character set utf8mb4 path '$.issuer',
      incarnation text character set utf8mb4 path '$.incarnation', shared varchar(5) path '$.shared'
    )) l order by l.step;
  declare continue handler for not found set v_fence = 0, v_fence_issuer = null;
  savepoint fencing_guard;
  set o_status = 'ready', o_fences = '[]';
  while v_at < v_count and o_status in ('ready', 'raised') do
    if v_count = 1 then
      call fencing_lease_at(p_leases, 0, v_domain, v_token, v_issuer, v_incarnation);
    else
      if v_at = 0 then open c_leases; end if;
      fetch c_leases into v_domain, v_token, v_issuer, v_incarnation, v_shared;
    end if;
    if p_raise then
      call fencing_try_advance(v_domain, v_token, v_issuer, v_incarnation, v_status, v_fence, v_fence_issuer, v_fence_incarnation);
      if v_status <> 'applied' then
        set o_status = v_status;
      elseif v_fence < v_token then
        set o_status = 'raised', o_earlier = coalesce(o_earlier, nullif(v_fence_incarnation, cast(v_incarnation as binary)));
      end if;
    else
      select f.token, f.issuer, f.incarnation into v_fence, v_fence_issuer, v_fence_incarnation
      from fencing_fence f where f.domain = cast(v_domain as binary) lock in share mode;
      call fencing_same_issuer(v_fence_issuer, v_issuer, v_same);
      set o_status = case when v_same and v_fence > v_token then 'stale'
        when v_same and v_fence = v_token and v_fence_incarnation = v_incarnation then 'ready' else 'raise' end;
    end if;
    -- Without a claim, the protected tables of a shared lease reject writes beside an exclusive lease too.
    if o_status = 'ready' and v_shared is not true then
      call fencing_claim(v_domain, v_token);
    end if;
    set o_fences = insert(o_fences, length(o_fences), 0, concat(if(v_at = 0, '', ','), json_quote(concat(v_fence)))),
      v_at = v_at + 1;
  end while;
  set o_message = case o_status
    when 'stale' then concat('token ', v_token, ' of ', v_domain, ' is stale: token ', v_fence,
      ' has already been accepted. Stop the work of this lease.')
    when 'issuer' then concat('the fence of ', v_domain, ' belongs to ', convert(v_fence_issuer using utf8mb4),
      ', but this lease is from ', v_issuer, ', so their tokens are not comparable. If the domain has moved permanently ',
      'and no holder from the old cluster still writes, call fencing_allow_issuer.')
    when 'incarnation' then concat('token ', v_token, ' of ', v_domain, ' was accepted from another incarnation: two ',
      'incarnations are issuing the same tokens. Stop the obsolete cluster and acquire a new lease.')
    when 'jump' then concat('token ', v_token, ' of ', v_domain, ' is further above its fence than max_jump in ',
      'fencing_settings allows. If this really is the most recently granted token, call fencing_reset with it.')
  end;
end /*!999999 " */ //

-- Begins a transaction of `fenced`, which the client must end with fencing_leave. docs/internals/fenced.md specifies the
-- arguments, the JSON result and the client's part.
--
-- The usual call has one exclusive lease, whose fence has the same issuer and incarnation. One statement then raises the
-- fence, and one locks it. fencing_start_locks decides every other case, and every rejection.
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_start(p_ms integer, p_leases longtext character set utf8mb4, p_isolation varchar(20), p_joined boolean)
begin
  declare v_began datetime(6) default utc_timestamp(6);
  declare v_seconds integer default (p_ms + 999) div 1000;
  declare v_read_only boolean default
    not json_contains(coalesce(json_extract(p_leases, '$[*].shared'), '[false]'), 'false');
  declare v_status varchar(16);
  declare v_database varchar(600);
  declare v_fences, v_message longtext character set utf8mb4;
  declare v_earlier varbinary(512);
  declare v_work integer;
  declare v_token, v_fence, v_max_jump bigint;
  declare v_durable boolean;
  declare exit handler for sqlexception begin call fencing_leave(false); resignal; end;
  if p_ms is null or p_ms not between 1 and 86400000 or coalesce(json_length(p_leases), 0) = 0 then
    signal sqlstate '22023' set message_text = 'fencing_start: ms must be 1 to 86400000, and leases must not be empty';
  end if;
  if p_joined then call fencing_require_transaction(); end if;
  call fencing_prepare(p_ms);
  -- The reason is given in fencing_join.
  if p_joined then set session completion_type = 'RELEASE', @fencing_joined = true; end if;
  -- Inside the fenced transaction, this read would fix its snapshot early. `v_token` is null unless the call is the
  -- usual one. `v_fence` only chooses the next statement, which compares the fence again under its lock.
  select concat_ws('/', max(s.id), hex(database())), max(s.max_jump), coalesce(max(f.token), 0),
      if(json_length(p_leases) = 1 and not v_read_only and @fencing_local,
        cast(json_unquote(json_extract(p_leases, '$[0].token')) as signed), null)
    into v_database, v_max_jump, v_fence, v_token
    from fencing_settings s
    left join fencing_fence f on f.domain = cast(json_unquote(json_extract(p_leases, '$[0].domain')) as binary);
  if p_isolation is not null then
    rollback and no chain no release;
    if p_isolation = 'serializable' then set transaction isolation level serializable;
    elseif p_isolation = 'read committed' then set transaction isolation level read committed;
    else set transaction isolation level repeatable read;
    end if;
  end if;

  -- The new transaction has no snapshot yet. It keeps the isolation level of the one that it replaces, except that
  -- MariaDB gives a read-only one the level of the session.
  if v_read_only then start transaction read only;
  elseif p_isolation is null then commit and chain no release;
  else start transaction;
  end if;

  -- An early raise has its own commit, so it remains if the work fails, and the work's snapshot follows it.
  if v_fence < v_token and json_contains(p_leases, 'true', '$[0].raise') then
    if v_fence > 0 then
      call fencing_require_writable();
      update fencing_fence f set f.token = v_token, f.raised_at = current_timestamp(6)
      where f.domain = cast(json_unquote(json_extract(p_leases, '$[0].domain')) as binary)
        and f.token > 0 and v_token - f.token between 1 and v_max_jump
        and f.issuer = cast(json_unquote(json_extract(p_leases, '$[0].issuer')) as binary)
        and f.incarnation = cast(json_unquote(json_extract(p_leases, '$[0].incarnation')) as binary);
      set v_durable = row_count() = 1;
    end if;
    if v_durable is not true then
      call fencing_start_locks(p_leases, true, v_status, v_fences, v_message, v_earlier);
      set v_durable = v_status = 'raised', v_status = null;
    end if;
    if v_durable then commit and chain no release; else rollback and chain no release; end if;
  end if;

  if v_durable or v_fence = v_token then
    select if(count(*) = 1, 'ready', null), json_array(concat(v_token)) into v_status, v_fences from fencing_fence f
    where f.domain = cast(json_unquote(json_extract(p_leases, '$[0].domain')) as binary) and f.token = v_token
      and f.issuer = cast(json_unquote(json_extract(p_leases, '$[0].issuer')) as binary)
      and f.incarnation = cast(json_unquote(json_extract(p_leases, '$[0].incarnation')) as binary)
    lock in share mode;
  end if;
  if v_status = 'ready' then
    savepoint fencing_guard;
    call fencing_claim(json_unquote(json_extract(p_leases, '$[0].domain')), v_token);
  else begin
    declare v_replaced varbinary(512) default v_earlier;
    -- With several primaries, only a write of the fence row conflicts with a raise on another server.
    call fencing_start_locks(p_leases, not (@fencing_local or v_read_only), v_status, v_fences, v_message, v_earlier);
    if v_status = 'raise' then
      -- Two raises that kept their shared locks would deadlock.
      start transaction read write;
      call fencing_start_locks(p_leases, true, v_status, v_fences, v_message, v_earlier);
      -- Even if a peer has made the raise meanwhile, the work must not run under the exclusive lock.
      if v_status = 'ready' then set v_status = 'raised'; end if;
    end if;
    set v_earlier = coalesce(v_earlier, v_replaced);
  end; end if;

  -- Each statement and each idle period gets the whole limit. The client ends a transaction that stays busy.
  call fencing_limit_transaction(3000 * v_seconds, v_work);
  set session net_read_timeout = cast(least(@@session.net_read_timeout, v_seconds) as unsigned),
    net_write_timeout = cast(least(@@session.net_write_timeout, v_seconds) as unsigned);
  set @fencing_report = json_object('status', v_status, 'fences', json_extract(v_fences, '$'), 'message', v_message,
    'earlier', convert(v_earlier using utf8mb4), 'database', v_database,
    'durable', json_extract(if(v_durable, 'true', 'false'), '$'),
    'waited', greatest(timestampdiff(microsecond, v_began, utc_timestamp(6)) div 1000, 0),
    -- On another server, the same id belongs to another connection.
    'cancel', concat('kill if(hex(concat(@@hostname, @@port, @@server_id)) = ''',
      hex(concat(@@hostname, @@port, @@server_id)), ''', ', connection_id(), ', 0)'));
  if not p_joined then select cast(@fencing_report as char character set utf8mb4) as report; end if;
end /*!999999 " */ //

-- Like fencing_leave, for a transaction that a library still treats as open. Until the library ends it, no statement can
-- write, because such a write would be outside the fence.
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_seal(p_commit boolean)
begin
  call fencing_leave(p_commit);
  start transaction read only;
end /*!999999 " */ //

-- Stores in @fencing_used whether the open transaction has read or written a table. A savepoint raises the counter once
-- for each storage engine that the transaction has used.
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_probe()
begin
  declare v_before varchar(30);
  select s.variable_value into v_before
  from /*M! information_schema.session_status */ /*!80029 performance_schema.session_status */ s
  where s.variable_name = 'Handler_savepoint';
  savepoint fencing_probe;
  select cast(s.variable_value as binary) <> cast(v_before as binary) into @fencing_used
  from /*M! information_schema.session_status */ /*!80029 performance_schema.session_status */ s
  where s.variable_name = 'Handler_savepoint';
end /*!999999 " */ //

-- Like fencing_start, for a transaction that a framework has begun and will end. The result is in @fencing_report. Its
-- status is `unsafe` if the rest of that transaction would not be as safe as the work of `fenced`.
--
-- Nobody would restore a setting after the transaction, so the connection must already have the time limit.
-- `p_session_level` says that the transaction has the session's isolation level. No variable shows that of SET TRANSACTION.
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_advance_all(p_ms integer, p_leases longtext character set utf8mb4, p_session_level boolean)
begin
  declare v_seconds integer default (p_ms + 999) div 1000;
  declare v_idle bigint unsigned default coalesce(
    /*M! nullif(@@session.idle_write_transaction_timeout, 0), nullif(@@session.idle_transaction_timeout, 0), */
    @@session.wait_timeout, 0);
  declare v_level varchar(20) default /*M! @@session.tx_isolation */ /*!80029 @@session.transaction_isolation */;
  declare v_status varchar(16) default 'unsafe';
  declare v_database varchar(600);
  declare v_fences, v_message, v_unused longtext character set utf8mb4;
  declare v_earlier varbinary(512);
  if p_ms is null or p_ms not between 1 and 86400000 or coalesce(json_length(p_leases), 0) = 0 then
    signal sqlstate '22023' set message_text = 'fencing_advance_all: ms must be 1 to 86400000, and leases must not be empty';
  end if;
  if @@session.autocommit = 1 then
    call fencing_require_transaction();
  end if;

  if not json_contains(coalesce(json_extract(p_leases, '$[*].shared'), '[false]'), 'false') then
    set v_message = 'a shared lease cannot join a transaction on this server, which cannot make it read-only. Use fenced.';
  elseif v_idle > v_seconds then
    set v_message = concat('a paused holder would block the next one for ', v_idle, ' s, but the time limit is ', v_seconds,
      ' s. Use fenced, or set ', /*M! 'idle_transaction_timeout' */ /*!80029 'wait_timeout' */, ' to at most ', v_seconds,
      ' on these connections.');
  elseif v_level = 'REPEATABLE-READ' or p_session_level is not true then
    call fencing_probe();
    -- A snapshot that has the raise has every commit of the earlier holders.
    if cast(@fencing_used as unsigned) then begin
      declare v_missing integer;
      select count(*) into v_missing from json_table(p_leases, '$[*]' columns (
        domain text character set utf8mb4 path '$.domain', token varchar(30) path '$.token')) l
      left join fencing_fence f on f.domain = cast(l.domain as binary)
      where coalesce(f.token, 0) < cast(l.token as signed);
      if v_missing > 0 then
        set v_message = concat('this transaction has used a table before the fence was raised, so its snapshot may miss the ',
          'last commits of the previous holder. Use fenced, or join before the first statement.');
      end if;
    end; end if;
  end if;

  -- A locking read fixes no snapshot. With autocommit off, it also begins the transaction whose id tags the claims.
  select concat_ws('/', max(s.id), hex(database())) into v_database from fencing_settings s lock in share mode;
  if v_message is null then
    call fencing_tag_claims();
    call fencing_start_locks(p_leases, true, v_status, v_fences, v_message, v_earlier);
    -- Only a fence that already has the token gets its claim.
    if v_status = 'raised' then
      call fencing_start_locks(p_leases, true, v_unused, v_unused, v_unused, v_unused);
    end if;
  end if;
  -- The client needs a further statement to learn the result, and the application may have queued a commit meanwhile.
  if v_status not in ('ready', 'raised') then
    call fencing_seal(false);
  end if;
  set @fencing_report = json_object('status', v_status, 'fences', json_extract(coalesce(v_fences, '[]'), '$'),
    'message', v_message, 'earlier', convert(v_earlier using utf8mb4), 'database', v_database);
end /*!999999 " */ //

-- Returns the fence of a domain, with hex-encoded names. Returns no row if the domain has no fence.
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_show(p_domain varchar(255) character set utf8mb4)
begin
  select cast(f.token as char) as token, hex(f.issuer) as issuer, hex(f.incarnation) as incarnation
  from fencing_fence f where f.domain = p_domain and f.token > 0;
end /*!999999 " */ //

-- For operators: raises or lowers a fence, for example after it accepted a token that was never granted. Lowering it
-- lets every holder of a token at or above the new value write again. `p_note` gives the reason. Returns one row with
-- `token_before`, which is null if there was no fence. Runs in its own transaction.
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_reset(
  p_domain varchar(255) character set utf8mb4, p_token bigint, p_note text character set utf8mb4,
  p_issuer varchar(512) character set utf8mb4, p_incarnation varchar(512) character set utf8mb4
)
sql security invoker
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
end /*!999999 " */ //

-- For operators: makes the fence accept tokens only from this issuer (such as fencepost:prod or etcd:prod). The
-- fence keeps its token, so the new issuer must grant higher ones. Returns one row with `done`, which is 0 if there is
-- no fence. Runs in its own transaction.
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_allow_issuer(
  p_domain varchar(255) character set utf8mb4, p_issuer varchar(512) character set utf8mb4, p_note text character set utf8mb4
)
sql security invoker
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
end /*!999999 " */ //

-- Starts a new fence at the highest floor that covers its domain, with the issuer of the longest prefix. A trigger on
-- fencing_fence calls it, so the procedures of every version obey floors. The locks keep fencing_prune from deleting
-- the fence between this call and the insert. Locking reads also see the latest commit, and fix no snapshot.
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_apply_floors(p_domain varbinary(255), inout io_token bigint, inout io_issuer varbinary(512))
begin
  declare v_prefix varbinary(246);
  declare c_prefixes cursor for
    select p.prefix from fencing_prefix p where p.prefix = left(p_domain, length(p.prefix))
    order by p.prefix lock in share mode;
  declare exit handler for not found begin end;
  if io_token = 0 and left(p_domain, 9) <> 'floor of ' then
    open c_prefixes;
    loop
      fetch c_prefixes into v_prefix;
      if v_prefix <> '' then
        select greatest(io_token, coalesce(max(f.token), 0)), coalesce(max(f.issuer), io_issuer) into io_token, io_issuer
        from fencing_fence f where f.domain = concat('floor of ', v_prefix) lock in share mode;
      end if;
    end loop;
  end if;
end /*!999999 " */ //

-- Returns the statements that create the trigger for floors, or none if it exists. Run them before the first
-- fencing_prune. This file does not, because a trigger can need SUPER, and it slows every raise. The trigger belongs to
-- the owner, so it outlives an operator's account. A name that starts with fencing_ would mark a protected table.
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_enable_floors_sql()
begin
  declare v_host text character set utf8mb4 default substring_index(current_user(), '@', -1);
  declare v_user text character set utf8mb4 default left(current_user(), char_length(current_user()) - char_length(v_host) - 1);
  select s.statement from (
    select 1 as step, 'set @fencing_ddl_wait = @@session.lock_wait_timeout, session lock_wait_timeout = 1;' as statement
    union all select 2, concat('create definer = ', quote(v_user), '@', quote(v_host),
      ' trigger if not exists fencepost_floors before insert on fencing_fence for each row',
      ' call fencing_apply_floors(new.domain, new.token, new.issuer);')
    union all select 3, 'set session lock_wait_timeout = @fencing_ddl_wait;'
  ) s where not exists (select 1 from information_schema.triggers t where t.event_object_schema = database()
    and t.event_object_table = 'fencing_fence' and t.trigger_name = 'fencepost_floors')
  order by s.step;
end /*!999999 " */ //

-- Gives a prefix its row for a floor, and commits. It waits for the transactions that have read the prefixes without it.
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_add_prefix(p_prefix varbinary(246))
sql security invoker
begin
  declare v_known boolean;
  select count(*) into v_known from fencing_prefix p, fencing_fence f
  where p.prefix = p_prefix and f.domain = concat('floor of ', p_prefix);
  if not v_known then
    update fencing_prefix p set p.writes = p.writes + 1 where p.prefix = '';
    insert ignore into fencing_prefix (prefix) values (p_prefix);
    insert ignore into fencing_fence (domain, token) values (concat('floor of ', p_prefix), 0);
  end if;
  commit and chain no release;
end /*!999999 " */ //

-- Begins the transaction for the next 1000 fences under a prefix, which lie from `o_first` to `o_last`. `o_next` is the
-- cursor of the following batch, or null. The caller restores innodb_lock_wait_timeout.
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_begin_batch(
  p_prefix blob, p_note text character set utf8mb4, p_cursor varchar(512),
  out o_first varbinary(256), out o_last varbinary(256), out o_next varchar(512)
)
sql security invoker
begin
  if coalesce(length(p_prefix), 0) not between 1 and 246 or coalesce(trim(p_note), '') = '' then
    signal sqlstate '22023' set message_text = 'the prefix must have 1 to 246 bytes, and the note must not be empty';
  end if;
  set session innodb_lock_wait_timeout = 1;
  commit and no chain no release;
  -- This level locks no gaps.
  set transaction isolation level read committed;
  start transaction;
  set o_first = greatest(p_prefix, coalesce(unhex(p_cursor), p_prefix));
  -- UTF-8 never contains the byte ff.
  select max(b.domain), if(count(*) = 1000, concat(hex(max(b.domain)), '00'), null) into o_last, o_next from (
    select f.domain from fencing_fence f where f.domain >= o_first and f.domain < concat(p_prefix, x'ff')
    order by f.domain limit 1000
  ) b;
end /*!999999 " */ //

-- For operators: deletes the fences under a prefix that were last raised over `p_older_than_ms` ago, and raises the
-- prefix's floor above their tokens. It skips fences in use. Each call commits one batch, and returns one row with
-- `pruned`, `floor` and `next`. Pass null as the first cursor, and then `next` until that is null. The call waits one
-- second for open transactions that have raised a fence; repeat it after error 1205 or 1213.
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_prune(
  p_prefix text character set utf8mb4, p_older_than_ms bigint, p_note text character set utf8mb4, p_cursor varchar(512)
)
sql security invoker
begin
  declare v_wait bigint unsigned default @@session.innodb_lock_wait_timeout;
  declare v_prefix blob default p_prefix;
  declare v_name blob default concat('floor of ', v_prefix);
  declare v_cutoff decimal(30, 6) default @@session.timestamp - p_older_than_ms / 1000;
  declare v_first, v_last, v_domain varbinary(256);
  declare v_next varchar(512);
  declare v_count, v_pruned integer default 0;
  declare v_token, v_floor, v_floor_before bigint;
  declare v_issuer, v_floor_issuer, v_issuer_before varbinary(512);
  declare v_same boolean;
  -- No floor is above the highest possible token.
  declare c_old cursor for
    select f.domain, f.token, f.issuer from fencing_fence f
    where f.domain between v_first and v_last and left(f.domain, 9) <> 'floor of '
      and unix_timestamp(f.raised_at) <= v_cutoff and f.token < 9223372036854775807
    for update skip locked;
  declare exit handler for sqlexception begin rollback; set session innodb_lock_wait_timeout = v_wait; resignal; end;
  if p_older_than_ms is null or p_older_than_ms < 0 then
    signal sqlstate '22023' set message_text = 'fencing_prune: the age must be 0 or more milliseconds';
  end if;
  call fencing_begin_batch(v_prefix, p_note, p_cursor, v_first, v_last, v_next);
  if not exists (select 1 from information_schema.triggers t where t.event_object_schema = database()
    and t.event_object_table = 'fencing_fence' and t.trigger_name = 'fencepost_floors') then
    signal sqlstate '55000' set message_text =
      'fencing_prune: no trigger checks floors. As the owner, run the statements that fencing_enable_floors_sql returns';
  end if;
  if p_cursor is null then
    select count(distinct if(locate(':', f.issuer) > 0, f.issuer, concat('fencepost:', f.issuer))) into v_count
    from fencing_fence f
    where f.domain between v_prefix and concat(v_prefix, x'ff') and left(f.domain, 9) <> 'floor of '
      or f.domain between v_name and concat(v_name, x'ff');
    if v_count > 1 then
      signal sqlstate 'FT003' set message_text =
        'the fences under this prefix have several issuers: prune a longer prefix, or run fencepost fence allow-issuer';
    end if;
  end if;

  call fencing_add_prefix(v_prefix);
  select count(*) into v_count from fencing_fence f
  where f.domain between v_first and v_last and unix_timestamp(f.raised_at) <= v_cutoff;
  if v_count > 0 then
    -- A raise also locks the floor before its fence.
    select f.token, f.issuer, f.token, f.issuer into v_floor, v_floor_issuer, v_floor_before, v_issuer_before
    from fencing_fence f where f.domain = v_name for update;
    open c_old;
    begin
      declare exit handler for not found begin end;
      loop
        fetch c_old into v_domain, v_token, v_issuer;
        -- Another issuer may have appeared since the first batch.
        call fencing_same_issuer(v_issuer, v_floor_issuer, v_same);
        if v_same is not false then
          delete from fencing_fence where domain = v_domain;
          if v_token > 0 then
            set v_pruned = v_pruned + 1, v_floor = greatest(v_floor, v_token + 1),
              v_floor_issuer = coalesce(v_floor_issuer, v_issuer);
          end if;
        end if;
      end loop;
    end;
    close c_old;
  end if;
  if v_pruned > 0 then
    update fencing_fence f set f.token = v_floor, f.issuer = v_floor_issuer, f.raised_at = current_timestamp(6)
    where f.domain = v_name;
    insert into fencing_history (account, domain, token_before, token_after, issuer_before, issuer_after, note)
      values (session_user(), v_name, nullif(v_floor_before, 0), v_floor, v_issuer_before, v_floor_issuer, p_note);
  end if;
  select max(f.token) into v_floor from fencing_fence f where f.domain = v_name;
  commit and no chain no release;
  set session innodb_lock_wait_timeout = v_wait;
  select v_pruned as pruned, cast(nullif(v_floor, 0) as char) as floor, v_next as next;
end /*!999999 " */ //

-- For operators: does what fencing_allow_issuer does for the floors and fences under a prefix. If a shorter prefix has
-- a floor, this one gets its own. It works in batches like fencing_prune, and returns `changed` and `next`.
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_allow_issuer_under(
  p_prefix text character set utf8mb4, p_issuer varchar(512) character set utf8mb4, p_note text character set utf8mb4,
  p_cursor varchar(512)
)
sql security invoker
begin
  declare v_wait bigint unsigned default @@session.innodb_lock_wait_timeout;
  declare v_prefix blob default p_prefix;
  declare v_name blob default concat('floor of ', v_prefix);
  declare v_first, v_last, v_domain varbinary(256);
  declare v_next varchar(512);
  declare v_changed integer default 0;
  declare v_token bigint default 0;
  declare v_issuer varbinary(512);
  -- A locking scan would also wait for the first fence after the range. Floors come first, as in a raise.
  declare c_others cursor for
    select f.domain from fencing_fence f
    where (f.domain between v_first and v_last and left(f.domain, 9) <> 'floor of '
        or p_cursor is null and f.domain between v_name and concat(v_name, x'ff'))
      and f.token > 0 and not f.issuer <=> cast(p_issuer as binary)
    order by left(f.domain, 9) <> 'floor of ', f.domain;
  declare exit handler for sqlexception begin rollback; set session innodb_lock_wait_timeout = v_wait; resignal; end;
  if coalesce(p_issuer, '') = '' then
    signal sqlstate '22023' set message_text = 'fencing_allow_issuer_under: the issuer must not be empty';
  end if;
  call fencing_begin_batch(v_prefix, p_note, p_cursor, v_first, v_last, v_next);
  if p_cursor is null then
    call fencing_apply_floors(v_prefix, v_token, v_issuer);
    if v_token > 0 then
      call fencing_add_prefix(v_prefix);
      update fencing_fence f set f.token = v_token, f.issuer = v_issuer where f.domain = v_name and f.token = 0;
    end if;
  end if;
  open c_others;
  begin
    declare exit handler for not found begin end;
    loop
      fetch c_others into v_domain;
      select max(f.token), max(f.issuer) into v_token, v_issuer from fencing_fence f where f.domain = v_domain for update;
      if v_token is not null then
        update fencing_fence f set f.issuer = p_issuer where f.domain = v_domain;
        insert into fencing_history (account, domain, token_before, token_after, issuer_before, issuer_after, note)
          values (session_user(), v_domain, v_token, v_token, v_issuer, p_issuer, p_note);
        set v_changed = v_changed + 1;
      end if;
    end loop;
  end;
  close c_others;
  commit and no chain no release;
  set session innodb_lock_wait_timeout = v_wait;
  select v_changed as changed, v_next as next;
end /*!999999 " */ //

delimiter ;

-- The operator's procedures run with the privileges of their caller, because EXECUTE on the whole database would
-- otherwise let an application lower a fence. MySQL has kept those of version 2, and ALTER keeps their grants.
alter procedure fencing_reset sql security invoker;
alter procedure fencing_allow_issuer sql security invoker;

set session sql_mode = @fencing_mode, lock_wait_timeout = @fencing_ddl_wait, innodb_lock_wait_timeout = @fencing_row_wait;

-- `fencepost fence migrate --grant USER` grants an application what it needs: EXECUTE on fencing_enter, fencing_join,
-- fencing_start, fencing_leave, fencing_seal, fencing_probe, fencing_advance, fencing_advance_all, fencing_limit_transaction
-- and fencing_show, and SELECT on fencing_fences and fencing_settings. Reserve the other procedures and tables for the owner.
