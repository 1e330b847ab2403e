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
