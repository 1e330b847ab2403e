-- Generated from sql and src/guard by `npm run generate`. Do not edit.
delimiter //
set @fencing_mode = @@session.sql_mode, @fencing_ddl_wait = @@session.lock_wait_timeout,
  @fencing_row_wait = @@session.innodb_lock_wait_timeout
//
set session sql_mode = if(/*!999999 " */ /*M!100600 true or */ /*!80029 true or */ false /*!999999 " */,
  'STRICT_ALL_TABLES,NO_ENGINE_SUBSTITUTION,ERROR_FOR_DIVISION_BY_ZERO',
  'fencing needs MariaDB 10.6 or MySQL 8.0.29 or later and a client that sends version comments')
//
set session lock_wait_timeout = 1, innodb_lock_wait_timeout = 1
//
create table if not exists fencing_settings (
  only_row tinyint not null default 1 primary key check (only_row = 1),
  -- The oldest version of this file that the schema serves. The schema's own is in `schema_version`, added below.
  version integer not null,
  -- The largest allowed raise. Tokens count microseconds, so this is 20 years: twice the maximum lead of a floor.
  max_jump bigint not null default 631152000000000 check (max_jump > 0)
) engine = InnoDB
//
create table if not exists fencing_fence (
  domain varbinary(255) not null primary key check (domain <> ''),
  token bigint not null check (token >= 0),
  issuer varbinary(512),
  incarnation varbinary(512),
  -- Incremented so that using the fence is a write. Multi-primary replication orders only conflicting writes.
  writes bigint unsigned not null default 0,
  raised_at timestamp(6) not null default current_timestamp(6)
) engine = InnoDB
//
create table if not exists fencing_prefix (
  prefix varbinary(246) not null primary key,
  writes bigint unsigned not null default 0
) engine = InnoDB
//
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
) engine = InnoDB
//
drop procedure if exists fencing_install
//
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
end
//
call fencing_install()
//
drop procedure fencing_install
//
create or replace view fencing_fences as
  select convert(domain using utf8mb4)
      collate /*!999999 " */ /*M! utf8mb4_nopad_bin */ /*!80029 utf8mb4_0900_bin */ /*!999999 " */ as domain,
    token, convert(issuer using utf8mb4) as issuer, convert(incarnation using utf8mb4) as incarnation, raised_at
  from fencing_fence where token > 0
//
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_same_issuer(p_one varbinary(2048), p_other varbinary(2048), out o_same boolean)
begin
  set o_same = if(locate(':', p_one) > 0, p_one, concat('fencepost:', p_one))
    = if(locate(':', p_other) > 0, p_other, concat('fencepost:', p_other));
end /*!999999 " */
//
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_require_writable()
begin
  -- MariaDB 12 has names for the values of this setting. On MySQL a trigger may call this procedure, also for a
  -- replicated statement. Only such a statement has the version of its origin.
  if concat(@@global.read_only) not in ('0', 'OFF') /*!80029 and @@session.original_server_version = 999999 */ then
    signal sqlstate 'HY000' set mysql_errno = 1290,
      message_text = 'the server is running with the --read-only option, so it stores no fence: connect to the primary';
  end if;
end /*!999999 " */
//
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
end /*!999999 " */
//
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
end /*!999999 " */
//
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_tag_claims()
begin
  declare v_tag varbinary(64) default @fencing_claimed_in;
  declare v_ends varbinary(64);
  call fencing_count_ends(v_ends);
  if v_tag is null or v_tag not in (v_ends, 'fencing_enter') then
    set @fencing_claims = '{}', @fencing_claimed_in = v_ends;
  end if;
end /*!999999 " */
//
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_claim(p_domain varchar(255) character set utf8mb4, p_token bigint)
begin
  declare v_claims longtext character set utf8mb4 default @fencing_claims;
  -- A further domain is added as text, because json_set would parse all earlier claims.
  set @fencing_claims = if(length(v_claims) = 2 or locate(cast(json_quote(p_domain) as binary), cast(v_claims as binary)),
      concat(json_set(v_claims, concat('$.', json_quote(p_domain)), cast(p_token as char))),
      insert(v_claims, 2, 0, concat(json_quote(p_domain), ': ', json_quote(concat(p_token)), ', '))),
    @fencing_judged = null;
end /*!999999 " */
//
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_require_transaction()
begin
  declare exit handler for 1568 begin end;
  set transaction read write;
  signal sqlstate 'FT006' set message_text = 'call fencing_advance inside a transaction, as its first statement';
end /*!999999 " */
//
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
end /*!999999 " */
//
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
end /*!999999 " */
//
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
end /*!999999 " */
//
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
end /*!999999 " */
//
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
end /*!999999 " */
//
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
end /*!999999 " */
//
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
end /*!999999 " */
//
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
end /*!999999 " */
//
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
end /*!999999 " */
//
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
end /*!999999 " */
//
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_seal(p_commit boolean)
begin
  call fencing_leave(p_commit);
  start transaction read only;
end /*!999999 " */
//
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
end /*!999999 " */
//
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
end /*!999999 " */
//
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_show(p_domain varchar(255) character set utf8mb4)
begin
  select cast(f.token as char) as token, hex(f.issuer) as issuer, hex(f.incarnation) as incarnation
  from fencing_fence f where f.domain = p_domain and f.token > 0;
end /*!999999 " */
//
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
end /*!999999 " */
//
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
end /*!999999 " */
//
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
end /*!999999 " */
//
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
end /*!999999 " */
//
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
end /*!999999 " */
//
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
end /*!999999 " */
//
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
end /*!999999 " */
//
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
end /*!999999 " */
//
alter procedure fencing_reset sql security invoker
//
alter procedure fencing_allow_issuer sql security invoker
//
set session sql_mode = @fencing_mode, lock_wait_timeout = @fencing_ddl_wait, innodb_lock_wait_timeout = @fencing_row_wait
//
set @fencing_mode = @@session.sql_mode, @fencing_ddl_wait = @@session.lock_wait_timeout,
  @fencing_row_wait = @@session.innodb_lock_wait_timeout
//
set session sql_mode = if(/*!999999 " */ /*M!100600 true or */ /*!80029 true or */ false /*!999999 " */,
  'STRICT_ALL_TABLES,NO_ENGINE_SUBSTITUTION,ERROR_FOR_DIVISION_BY_ZERO',
  'fencing needs MariaDB 10.6 or MySQL 8.0.29 or later and a client that sends version comments')
//
set session lock_wait_timeout = 1, innodb_lock_wait_timeout = 1
//
drop procedure if exists fencing_install
//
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
end
//
call fencing_install()
//
drop procedure fencing_install
//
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
end /*!999999 " */
//
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_judge_update(
  p_relation varchar(192) character set utf8mb4, p_old varchar(255) character set utf8mb4,
  p_new varchar(255) character set utf8mb4
)
begin
  call fencing_judge(p_relation, p_old);
  call fencing_judge(p_relation, p_new);
end /*!999999 " */
//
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
end /*!999999 " */
//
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
end /*!999999 " */
//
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
end /*!999999 " */
//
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
end /*!999999 " */
//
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
end /*!999999 " */
//
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_admit_holder(p_relation varchar(192) character set utf8mb4, p_likely text character set utf8mb4)
begin
  declare v_claims longtext character set utf8mb4 default @fencing_claims;
  declare v_domain text character set utf8mb4 default
    if(locate(cast(concat(json_quote(p_likely), ':') as binary), cast(v_claims as binary)),
      p_likely, json_unquote(json_extract(json_keys(v_claims), '$[0]')));
  call fencing_admit(p_relation, v_domain, v_domain);
end /*!999999 " */
//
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
end /*!999999 " */
//
create table if not exists fencing_protection (
  relation varchar(64) character set utf8mb4 collate utf8mb4_bin not null primary key,
  definition longtext character set utf8mb4
) engine = InnoDB
//
create or replace view fencing_protected as
  select t.event_object_table as relation, t.event_manipulation as operation, t.action_statement as judged_by
  from information_schema.triggers t
  where t.trigger_schema = database() and t.trigger_name like 'fencing\_%' and t.trigger_name not like '%\_after%'
//
create or replace sql security invoker view fencing_programs as
  select r.routine_type = 'PROCEDURE' as is_procedure,
    lower(convert(r.routine_definition using utf8mb4)) collate utf8mb4_bin as body
  from information_schema.routines r where r.routine_schema = database() and left(r.routine_name, 8) <> 'fencing_'
  union all select false, lower(convert(t.action_statement using utf8mb4)) collate utf8mb4_bin
  from information_schema.triggers t
  where t.trigger_schema = database() and left(t.trigger_name, 8) <> 'fencing_'
    and t.trigger_name not in ('fencepost_floors', 'fencepost_read_only')
//
create or replace sql security invoker view fencing_nested_programs as
  select p.body from fencing_programs p where not p.is_procedure
    or exists (select 1 from fencing_programs c where not c.is_procedure and (c.body regexp '\\bcall\\b') is not false)
//
create or replace sql security invoker view fencing_handled as
  select t.table_name as relation from information_schema.tables t
  where t.table_schema = database()
    and exists (select 1 from fencing_nested_programs p
      where (p.body regexp '\\bhandler\\s+for\\b(?!\\s+not\\s+found\\s+\\w)') is not false)
    and exists (select 1 from fencing_nested_programs p
      where p.body is null or locate(lower(convert(t.table_name using utf8mb4)) collate utf8mb4_bin, p.body) > 0)
//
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
end /*!999999 " */
//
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
end /*!999999 " */
//
drop procedure if exists fencing_write_trigger
//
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
end /*!999999 " */
//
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
end /*!999999 " */
//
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
end /*!999999 " */
//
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
end /*!999999 " */
//
drop procedure if exists fencing_plan_triggers
//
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
end /*!999999 " */
//
drop procedure if exists fencing_plan_locks
//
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
end /*!999999 " */
//
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_plan_sql(p_plan longtext character set utf8mb4)
begin
  select concat(s.statement, ';') as statement
  from json_table(p_plan, '$[*]' columns (step for ordinality, statement mediumtext character set utf8mb4 path '$')) s
  order by s.step;
end /*!999999 " */
//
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
end /*!999999 " */
//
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
end /*!999999 " */
//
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
end /*!999999 " */
//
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
end /*!999999 " */
//
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_protect_by_column(
  p_table varchar(64) character set utf8mb4, p_column varchar(64) character set utf8mb4
)
sql security invoker
begin
  declare v_column text character set utf8mb4;
  call fencing_quote_column(p_table, p_column, v_column);
  call fencing_make_triggers(p_table, concat('old.', v_column), concat('new.', v_column));
end /*!999999 " */
//
drop procedure if exists fencing_trigger_sql
//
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
end /*!999999 " */
//
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_protect_sql(
  p_table varchar(64) character set utf8mb4, p_domain varchar(255) character set utf8mb4
)
begin
  if p_table is null or p_domain is null or p_domain not regexp '^[A-Za-z0-9._~:@+=/#-]+$' then
    signal sqlstate '22023' set message_text = 'fencing_protect_sql: pass a table and a valid Fencepost domain';
  end if;
  call fencing_trigger_sql(p_table, quote(p_domain), quote(p_domain));
end /*!999999 " */
//
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_protect_by_column_sql(
  p_table varchar(64) character set utf8mb4, p_column varchar(64) character set utf8mb4
)
begin
  declare v_column text character set utf8mb4;
  call fencing_quote_column(p_table, p_column, v_column);
  call fencing_trigger_sql(p_table, concat('old.', v_column), concat('new.', v_column));
end /*!999999 " */
//
create /*!999999 " */ /*M! or replace */ procedure /*!80029 if not exists */
fencing_unprotect_sql(p_table varchar(64) character set utf8mb4)
begin
  call fencing_trigger_sql(p_table, null, null);
end /*!999999 " */
//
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
end /*!999999 " */
//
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
end
//
call fencing_install()
//
drop procedure fencing_install
//
create or replace sql security invoker view fencing_read_only_unchecked as
  select r.definer as owner from information_schema.routines r
  where r.routine_schema = database() and r.routine_name = 'fencing_try_advance' and r.routine_comment = ''
    and not exists (select 1 from information_schema.triggers t
      where t.event_object_schema = database() and t.trigger_name = 'fencepost_read_only')
//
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
end /*!999999 " */
//
drop procedure if exists fencing_plan_upgrade
//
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
end /*!999999 " */
//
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
end /*!999999 " */
//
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
end /*!999999 " */
//
set session sql_mode = @fencing_mode, lock_wait_timeout = @fencing_ddl_wait, innodb_lock_wait_timeout = @fencing_row_wait
//
