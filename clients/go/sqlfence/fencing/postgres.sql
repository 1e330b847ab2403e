-- Generated from src/guard by `npm run generate`. Do not edit.
-- Fencing for PostgreSQL 14 and later, for clients in any language. Version 5.
--
-- This file is idempotent: it creates missing objects and upgrades older ones. It fails if a newer version is
-- installed. To make tables reject unfenced writes, also apply protect.sql:
--   psql --single-transaction -v ON_ERROR_STOP=1 -f fencing.sql -f protect.sql
-- The role that applies the file owns all its objects. Prefer a role without login that also owns the guarded tables.
-- Never use the application's role.
--
--   select fencing.advance('orders/eu', 1796000000000041);    -- first in every guarded transaction; FT001 if stale
--
-- Error codes (SQLSTATE):
--   FT001  The token is stale.
--   FT002  A protected table was written without advancing the fence (protect.sql).
--   FT003  The fence belongs to another issuer.
--   FT004  The token equals the fence but is from another incarnation.
--   FT005  The token is too far above the fence.
--   FT008  The work left the transaction of fencing.start.

-- Serializes concurrent runs of this file.
select pg_catalog.pg_advisory_xact_lock(1718969203, 0);

create schema if not exists fencing;
revoke all on schema fencing from public;

create table if not exists fencing.settings (
  only_row boolean primary key default true check (only_row),
  version integer not null,
  -- The largest allowed raise. Tokens count microseconds, so this is 20 years: twice the maximum lead of a floor.
  max_jump bigint not null default 631152000000000 check (max_jump > 0)
);
do $$
begin
  if exists (select from fencing.settings s where s.version > 5) then
    raise exception 'this database has a newer version of fencing than this file: apply the newer file';
  end if;
  insert into fencing.settings (version) values (5) on conflict (only_row) do update set version = 5;
  -- `id` tells this database and its replicas from others. ALTER TABLE would lock the table even if the column exists.
  if not exists (select from pg_catalog.pg_attribute a where a.attrelid = 'fencing.settings'::regclass and a.attname = 'id') then
    alter table fencing.settings add id uuid not null default pg_catalog.gen_random_uuid();
  end if;
end
$$;

-- The highest token accepted in each domain. A fence must outlive the data, so it has no foreign key and never expires.
create table if not exists fencing.fence (
  domain text collate "C" primary key check (pg_catalog.octet_length(domain) between 1 and 255),
  token bigint not null check (token > 0),
  issuer text collate "C",
  incarnation text collate "C",
  raised_at timestamptz not null default pg_catalog.clock_timestamp()
) with (fillfactor = 50);

-- The last raise that fencing.check_snapshot rolled back: the tenure that it ended, and its token. That tenure stays
-- stale, or a busy holder would make every repetition of the raise fail too. Only a sequence survives a rollback.
create sequence if not exists fencing.ended_tenure minvalue -9223372036854775808;
create sequence if not exists fencing.ended_by;

-- Identifies one raise of a fence.
create or replace function fencing.tenure_id(domain text, raised_at timestamptz) returns bigint language sql stable as $$
  select pg_catalog.hashtextextended(domain, (extract(epoch from raised_at) operator(pg_catalog.*) 1000000)::bigint)
$$;

-- The audit log of fencing.reset and fencing.allow_issuer.
create table if not exists fencing.history (
  at timestamptz not null default pg_catalog.clock_timestamp(),
  role name not null default session_user,
  domain text not null,
  token_before bigint,
  token_after bigint,
  issuer_before text,
  issuer_after text,
  note text not null
);

-- Limits how long this transaction can block the next holder to `ms` milliseconds, even if the client hangs.
-- PostgreSQL 17 and later limit the whole transaction. Older versions allow a third each for one statement (including
-- lock waits), for one idle period, and for the client's work. Returns the time for the work, which the client must
-- enforce itself. If it does not, a raise ends the transaction (fencing.evict). Existing lower limits are kept.
create or replace function fencing.limit_transaction(ms integer) returns integer
language plpgsql set search_path = pg_catalog, pg_temp as $$
declare
  part integer := greatest(ms / 3, 1);
  -- Both deadlines are in seconds since 1970.
  wanted numeric;
  running numeric;
  each text;
  -- Takes unused results. An assignment costs a tenth of a PERFORM, and this function runs in every transaction.
  was text;
begin
  if ms is null or ms < 1 then
    raise exception 'limit_transaction: ms must be at least 1' using errcode = '22023';
  end if;
  wanted := extract(epoch from clock_timestamp()) + ms / 1000.0;
  running := nullif(current_setting('fencing.deadline', true), '');
  if current_setting('server_version_num')::integer >= 170000 then
    running := coalesce(running,
      extract(epoch from transaction_timestamp() + nullif(current_setting('transaction_timeout'), '0')::interval));
    if running is null or wanted < running then
      -- A new value does not shorten a timer that is running. Zero stops that timer.
      was := set_config('transaction_timeout', '0', true);
      was := set_config('transaction_timeout', ms::text, true);
      was := set_config('fencing.deadline', wanted::text, true);
    end if;
    return ms;
  end if;
  foreach each in array array['statement_timeout', 'idle_in_transaction_session_timeout'] loop
    was := current_setting(each);
    if was = '0' or extract(epoch from was::interval) * 1000 > part then
      was := set_config(each, part::text, true);
    end if;
  end loop;
  -- Other sessions cannot read this one's settings, but can read its locks. The key holds the deadline's low 32 bits, in
  -- milliseconds. The margin spares the lock table when many domains give almost the same deadline.
  if running is null or wanted < running - 0.05 then
    was := pg_try_advisory_xact_lock_shared((1718969204::bigint << 32) | ((wanted * 1000)::bigint & 4294967295));
    was := set_config('fencing.deadline', wanted::text, true);
  end if;
  return part;
end
$$;

-- Waits to raise a fence, and ends the sessions that block it beyond their own limit. Before PostgreSQL 17, no timeout
-- stops a transaction that keeps sending short statements. The caller needs the rights of their role or of
-- pg_signal_backend. The function returns without the fence's lock if it cannot end any of them.
create or replace function fencing.evict(domain text) returns void
language plpgsql set search_path = pg_catalog, pg_temp as $$
declare
  key integer := hashtext(evict.domain);
  timeout text := current_setting('lock_timeout');
  give_up timestamptz := clock_timestamp() + nullif(timeout, '0')::interval;
  holder record;
  wait bigint;
begin
  while not pg_try_advisory_xact_lock(1718969203, key) loop
    wait := null;
    for holder in
      with held as materialized (
        select l.* from pg_locks l join pg_database d on d.oid = l.database
        where l.locktype = 'advisory' and l.granted and l.pid <> pg_backend_pid() and d.datname = current_database()
      )
      select f.pid,
        min((d.objid::bigint - (extract(epoch from clock_timestamp()) * 1000)::bigint)::bit(32)::integer) as left_ms
      from held f join held d on d.pid = f.pid and d.classid = 1718969204 and d.objsubid = 1
      where f.classid = 1718969203 and f.objid = key::oid and f.objsubid = 2 group by f.pid
    loop
      begin
        if holder.left_ms < 0 then perform pg_terminate_backend(holder.pid); end if;
        -- Each timeout loses the place in the lock's queue, so the wait lasts until the latest deadline.
        wait := greatest(wait, case when holder.left_ms < 0 then 500 else holder.left_ms::bigint + 2 end);
      exception when insufficient_privilege then null;
      end;
    end loop;
    exit when wait is null;
    begin
      wait := least(wait, 3600000, ceil(extract(epoch from give_up - clock_timestamp()) * 1000));
      perform set_config('lock_timeout', greatest(wait, 1)::text, true);
      perform pg_advisory_xact_lock(1718969203, key);
      perform set_config('lock_timeout', timeout, true);
    exception when lock_not_available then
      if clock_timestamp() >= give_up then raise; end if;
    end;
  end loop;
end
$$;

-- Returns the full spelling of an issuer. A bare cluster name, such as `prod`, means `fencepost:prod`.
create or replace function fencing.full_issuer(issuer text) returns text language sql immutable as $$
  select case when pg_catalog.strpos(issuer, ':') = 0 then 'fencepost:' operator(pg_catalog.||) issuer else issuer end
$$;

-- Raises the fence of a domain to this token, unless a higher token was accepted. The fence stays locked until the
-- transaction ends. A rejection is returned, not raised as an error, and also applies to later writes to protected
-- tables. A null issuer or incarnation is not compared, and a null issuer keeps the stored one. Issuers are compared
-- in their full spelling. The results:
--   status               applied, stale (FT001), issuer (FT003), incarnation (FT004) or jump (FT005)
--   fence                the token of the fence after the call
--   earlier_incarnation  the previous incarnation, if this raise changed it
--   message              the reason for a rejection
--
-- Transactions with an equal token run concurrently: they take a shared lock, and every change of a fence takes an
-- exclusive one. The lock is advisory because advisory locks are fair: a raise waits only for earlier transactions.
-- With row locks, a stream of transactions from a stale holder could starve its successor.
create or replace function fencing.try_advance(
  domain text, token bigint, issuer text default null, incarnation text default null,
  out status text, out fence bigint, out earlier_incarnation text, out message text
) language plpgsql security definer set search_path = pg_catalog, pg_temp as $$
declare
  old fencing.fence;
  key integer := hashtext(try_advance.domain);
  cap bigint;
  ended boolean;
  noted text;
begin
  if try_advance.domain is null or try_advance.token is null or try_advance.token < 1
    or octet_length(try_advance.domain) not between 1 and 255 then
    raise exception 'not a lease: domain must have 1 to 255 bytes, token must be 1 to 2^63 - 1' using errcode = '22023';
  end if;

  -- This unlocked read only chooses the lock mode, and rejects stale tokens without waiting.
  select * into old from fencing.fence f where f.domain = try_advance.domain;
  if (old.token is null or old.token < try_advance.token) and not pg_try_advisory_xact_lock(1718969203, key) then
    begin
      perform fencing.evict(try_advance.domain);
      perform pg_advisory_xact_lock(1718969203, key);
      select * into old from fencing.fence f where f.domain = try_advance.domain;
      -- Another transaction has made the raise. Only an error frees the exclusive lock, which would stop its peers.
      if old.token >= try_advance.token then raise sqlstate 'FT100'; end if;
      if current_setting('transaction_isolation') in ('repeatable read', 'serializable') then
        noted := set_config('fencing.old_snapshot', 'on', true);
      end if;
    exception when sqlstate 'FT100' then null;
    end;
  end if;
  ended := old.token = try_advance.token
    and fencing.tenure_id(old.domain, old.raised_at) = pg_sequence_last_value('fencing.ended_tenure');
  if ended is not true and (old.token is null or old.token <= try_advance.token) then
    if old.token = try_advance.token and (old.incarnation is not null or try_advance.incarnation is null)
      and (old.issuer is not null or try_advance.issuer is null) then
      perform pg_advisory_xact_lock_shared(1718969203, key);
    else
      perform pg_advisory_xact_lock(1718969203, key);
    end if;
    -- At read committed, this new statement sees all commits made before the lock was granted. At stricter levels the
    -- snapshot may be older, so the row lock forces error 40001 if the fence has changed.
    if current_setting('transaction_isolation') = 'read committed' then
      select * into old from fencing.fence f where f.domain = try_advance.domain;
    else
      select * into old from fencing.fence f where f.domain = try_advance.domain for share;
    end if;
  end if;

  if ended or old.token = try_advance.token
    and fencing.tenure_id(old.domain, old.raised_at) = pg_sequence_last_value('fencing.ended_tenure') then
    old.token := greatest(pg_sequence_last_value('fencing.ended_by'), old.token + 1);
  end if;
  fence := old.token;
  if fencing.full_issuer(old.issuer) <> fencing.full_issuer(try_advance.issuer) then
    status := 'issuer';
    message := format('the fence of %s belongs to %s, but this lease is from %s, so their tokens are not comparable. '
      'If the domain has moved permanently and no holder from the old cluster still writes, call fencing.allow_issuer.',
      try_advance.domain, old.issuer, try_advance.issuer);
  elsif old.token > try_advance.token then
    status := 'stale';
    message := format('token %s of %s is stale: token %s has already been accepted. Stop the work of this lease.',
      try_advance.token, try_advance.domain, old.token);
  elsif old.token = try_advance.token and old.incarnation <> try_advance.incarnation then
    status := 'incarnation';
    message := format('token %s of %s was accepted from incarnation %s, but this lease is from %s: two incarnations '
      'are issuing the same tokens. Stop the obsolete cluster and acquire a new lease.',
      try_advance.token, try_advance.domain, old.incarnation, try_advance.incarnation);
  else
    if old.token < try_advance.token then
      select s.max_jump into cap from fencing.settings s;
      if cap is null then raise exception 'fencing.settings is empty: apply fencing.sql again'; end if;
    end if;
    if try_advance.token - old.token > cap then
      status := 'jump';
      message := format('token %s of %s is %s above its fence, more than max_jump in fencing.settings allows. If this '
        'really is the most recently granted token, call fencing.reset with it.',
        try_advance.token, try_advance.domain, try_advance.token - old.token);
    else
      status := 'applied';
      fence := try_advance.token;
    end if;
  end if;

  if status = 'applied' and (old.token is distinct from try_advance.token
    or old.issuer is null and try_advance.issuer is not null
    or old.incarnation is null and try_advance.incarnation is not null) then
    if old.incarnation <> try_advance.incarnation then earlier_incarnation := old.incarnation; end if;
    -- A transaction with an old snapshot can get here although another has created the fence since. The WHERE clause
    -- keeps it from lowering that fence.
    insert into fencing.fence as f (domain, token, issuer, incarnation)
      values (try_advance.domain, try_advance.token, try_advance.issuer, try_advance.incarnation)
      on conflict on constraint fence_pkey do update set token = excluded.token,
        -- A bare name does not replace the full spelling, which guards of the first release compare exactly.
        issuer = case when strpos(excluded.issuer, ':') > 0 then excluded.issuer
          else coalesce(f.issuer, excluded.issuer) end,
        incarnation = excluded.incarnation, raised_at = excluded.raised_at
      where f.token <= excluded.token;
    if not found then
      raise exception 'the fence of % was raised concurrently', try_advance.domain using errcode = '40001';
    end if;
  end if;

  -- Record the result for the rest of this transaction. It is tagged with the transaction id, so a value that leaks
  -- through a pooler or a session-level SET is ignored.
  noted := set_config('fencing.claims', format('%s %s', pg_current_xact_id(), coalesce(fencing.claims(), '{}')
    || jsonb_build_object(try_advance.domain, jsonb_build_object('status', status, 'presented', token,
      'highest', fence, 'message', message))), true);
  -- The previous token, for enter and start. A new column would change the result for existing callers.
  noted := set_config('fencing.found', coalesce(old.token, 0)::text, true);
end
$$;

-- Fails the commit of a transaction that took its snapshot before it waited for earlier holders, and so missed their
-- last commits. A transaction that has used no table of the application may commit: that is the safe way to raise.
create or replace function fencing.check_snapshot() returns trigger
language plpgsql security definer set search_path = pg_catalog, pg_temp as $$
begin
  if exists (
    select from pg_locks l join pg_class c on c.oid = l.relation
    where l.pid = pg_backend_pid() and c.relkind in ('r', 'p', 'f', 'm')
      and c.relnamespace not in ('fencing'::regnamespace, 'pg_catalog'::regnamespace)
  ) then
    if old.token < new.token then
      perform setval('fencing.ended_by', new.token), setval('fencing.ended_tenure', fencing.tenure_id(old.domain, old.raised_at));
    end if;
    raise serialization_failure using message = format('this transaction''s snapshot may miss the last commit of the '
      'previous holder of %s. Repeat the transaction, or use fenced, which raises the fence first.', new.domain);
  end if;
  return null;
end
$$;
do $$
begin
  if not exists (select from pg_catalog.pg_trigger t where t.tgfoid = 'fencing.check_snapshot'::regproc) then
    create constraint trigger old_snapshot after insert or update on fencing.fence deferrable initially deferred
      for each row when (pg_catalog.current_setting('fencing.old_snapshot', true) = 'on')
      execute function fencing.check_snapshot();
  end if;
end
$$;

-- Left over from version 1.
drop function if exists fencing.note_claim(text, jsonb);

-- Returns this transaction's results of try_advance, by domain. Called only from functions that pin the search path.
create or replace function fencing.claims() returns jsonb
language plpgsql as $$
declare
  stored text := current_setting('fencing.claims', true);
begin
  if split_part(stored, ' ', 1) = pg_current_xact_id()::text then
    return substr(stored, strpos(stored, ' ') + 1);
  end if;
  return null;
end
$$;

create or replace function fencing.error_code(status text) returns text language sql immutable as $$
  select case status when 'stale' then 'FT001' when 'issuer' then 'FT003' when 'incarnation' then 'FT004'
    when 'jump' then 'FT005' else 'FT002' end
$$;

-- Like try_advance, but raises an error unless the token is accepted. The error's DETAIL is a JSON object with domain,
-- presented and highest. Returns the fence.
create or replace function fencing.advance(
  domain text, token bigint, issuer text default null, incarnation text default null
) returns bigint language plpgsql security definer set search_path = pg_catalog, pg_temp as $$
declare
  done record := fencing.try_advance(advance.domain, advance.token, advance.issuer, advance.incarnation);
begin
  if done.status <> 'applied' then
    raise exception using errcode = fencing.error_code(done.status), message = done.message,
      detail = jsonb_build_object('domain', advance.domain, 'presented', advance.token, 'highest', done.fence);
  end if;
  return done.fence;
end
$$;

-- Starts the guarded part of a transaction: waits up to `ms` for the fence, advances it and limits the transaction to
-- `ms`. Returns the results of try_advance as JSON, with `work_ms` from limit_transaction. A lower lock_timeout is kept.
--
-- For several domains, call it once for each. All clients must use the same order to avoid deadlocks. The limit starts
-- when the first fence is locked, and each later call waits for at most half of the remaining time.
create or replace function fencing.enter(ms integer, domain text, token bigint, issuer text, incarnation text)
returns json language plpgsql set search_path = pg_catalog, pg_temp as $$
declare
  done record;
  stood text := current_setting('fencing.stood', true);
  rest integer := ms;
  wait integer := ms;
  was text := current_setting('lock_timeout');
begin
  if stood <> '' then
    wait := greatest(ms - (extract(epoch from clock_timestamp() - stood::timestamptz) * 1000)::integer, 2) / 2;
  end if;
  if was = '0' or extract(epoch from was::interval) * 1000 > wait then
    was := set_config('lock_timeout', wait::text, true);
  end if;
  done := fencing.try_advance(enter.domain, enter.token, enter.issuer, enter.incarnation);
  if stood <> '' then
    rest := greatest(ms - (extract(epoch from clock_timestamp() - stood::timestamptz) * 1000)::integer, 1);
  else
    was := set_config('fencing.stood', clock_timestamp()::text, true);
  end if;
  return json_build_object('status', done.status, 'fence', done.fence::text, 'earlier', done.earlier_incarnation,
    'found', current_setting('fencing.found'), 'message', done.message, 'work_ms', fencing.limit_transaction(rest));
end
$$;

-- The first statement of a transaction of `fenced`. docs/internals/fenced.md specifies the arguments, the JSON result and
-- the client's part. The fences are locked and the limit is set in one statement, because the client may pause.
create or replace function fencing.start(ms integer, leases text) returns text
language plpgsql set search_path = pg_catalog, pg_temp as $$
declare
  lease record;
  done record;
  status text := 'ready';
  fences text[];
  earlier text;
  writes boolean := false;
  waited bigint;
  was text := current_setting('lock_timeout');
  statement_limit text := current_setting('statement_timeout');
  idle_limit text := current_setting('idle_in_transaction_session_timeout');
begin
  if ms is null or ms not between 1 and 86400000 or coalesce(json_array_length(leases::json), 0) = 0 then
    raise exception 'start: ms must be 1 to 86400000, and leases must not be empty' using errcode = '22023';
  end if;
  if was = '0' or extract(epoch from was::interval) * 1000 > ms then was := set_config('lock_timeout', ms::text, true); end if;
  for lease in
    select * from json_to_recordset(leases::json) as l(domain text, token bigint, issuer text, incarnation text, shared boolean)
  loop
    -- try_advance evicts with the rights of its owner, which the role of a stale holder need not have granted.
    if coalesce(fencing.highest(lease.domain), 0) < lease.token then
      begin
        perform fencing.evict(lease.domain);
        if fencing.highest(lease.domain) >= lease.token then raise sqlstate 'FT100'; end if;
      exception when sqlstate 'FT100' then null;
      end;
    end if;
    done := fencing.try_advance(lease.domain, lease.token, lease.issuer, lease.incarnation);
    fences := fences || current_setting('fencing.found');
    earlier := coalesce(earlier, done.earlier_incarnation);
    if done.status <> 'applied' then
      status := done.status;
      exit;
    end if;
    if current_setting('fencing.found')::bigint < lease.token then status := 'raised'; end if;
    if lease.shared then
      -- Beside an exclusive lease the transaction stays writable, so the protected tables of this domain must reject.
      was := set_config('fencing.claims', format('%s %s', pg_current_xact_id(), fencing.claims() || jsonb_build_object(lease.domain,
        jsonb_build_object('status', 'shared', 'message', format('the lease on %s is shared, so it cannot write', lease.domain)))), true);
    else
      writes := true;
    end if;
  end loop;

  waited := floor(extract(epoch from clock_timestamp() - statement_timestamp()) * 1000);
  was := fencing.limit_transaction(ms);
  -- The work gets the whole limit, not a third. A raise ends the transaction after that time.
  if current_setting('server_version_num')::integer < 170000 then
    was := set_config('statement_timeout', statement_limit, true);
    was := set_config('idle_in_transaction_session_timeout', idle_limit, true);
    was := fencing.limit_transaction(3 * ms);
  end if;
  if status = 'ready' and not writes then was := set_config('transaction_read_only', 'on', true); end if;
  return json_build_object('status', status, 'fences', fences, 'message', done.message, 'earlier', earlier, 'waited', waited,
    'database', concat((select s.id from fencing.settings s), '/', encode(convert_to(current_database(), 'UTF8'), 'hex')),
    'transaction', set_config('fencing.started', pg_current_xact_id()::text, true));
end
$$;

-- The last statement before the commit of `fenced`. `started` is the `transaction` that fencing.start returned. The
-- setting ends together with the fence's lock: at a commit, a rollback, or a rollback to an earlier savepoint.
create or replace function fencing.finish(started text) returns boolean
language plpgsql set search_path = pg_catalog, pg_temp as $$
begin
  if current_setting('fencing.started', true) = started then return true; end if;
  raise sqlstate 'FT008' using message = 'the work left its fenced transaction by a commit or a rollback. Some of its '
    'writes may be committed: check the data, and let fenced end the transaction.';
end
$$;

-- Returns the token of a domain's fence, or null if the domain has none.
create or replace function fencing.highest(domain text) returns bigint
language sql stable security definer set search_path = pg_catalog, pg_temp as $$
  select f.token from fencing.fence f where f.domain = $1
$$;

create or replace function fencing.show(domain text, out token bigint, out issuer text, out incarnation text)
language sql stable security definer set search_path = pg_catalog, pg_temp as $$
  select f.token, f.issuer, f.incarnation from fencing.fence f where f.domain = $1
$$;

-- For operators: raises or lowers a fence, for example after it accepted a token that was never granted. Lowering it
-- lets every holder of a token at or above the new value write again. `note` gives the reason. Returns the previous
-- token.
--
-- This function and the next run with the rights of their caller, who must be their owner or a member of that role.
-- EXECUTE is not enough: default privileges, or a restore without privileges, give it to the application too.
create or replace function fencing.reset(
  domain text, token bigint, note text, issuer text default null, incarnation text default null
) returns bigint language plpgsql set search_path = pg_catalog, pg_temp as $$
declare
  old fencing.fence;
begin
  if not pg_has_role((select p.proowner from pg_proc p where p.oid = 'fencing.reset'::regproc), 'usage') then
    raise insufficient_privilege using message = 'permission denied: only the owner of fencing.reset may call it';
  end if;
  if reset.token is null or reset.token < 1 or coalesce(btrim(note), '') = '' then
    raise exception 'reset: token must be 1 to 2^63 - 1, and note must not be empty' using errcode = '22023';
  end if;
  perform pg_advisory_xact_lock(1718969203, hashtext(reset.domain));
  select * into old from fencing.fence f where f.domain = reset.domain for update;
  insert into fencing.fence as f (domain, token, issuer, incarnation)
    values (reset.domain, reset.token, reset.issuer, reset.incarnation)
    on conflict on constraint fence_pkey do update set token = excluded.token,
      issuer = coalesce(excluded.issuer, f.issuer), incarnation = excluded.incarnation, raised_at = excluded.raised_at;
  insert into fencing.history (domain, token_before, token_after, issuer_before, issuer_after, note)
    values (reset.domain, old.token, reset.token, old.issuer, coalesce(reset.issuer, old.issuer), reset.note);
  return old.token;
end
$$;

-- For operators: makes the fence accept tokens only from this issuer (such as `fencepost:prod` or `etcd:prod`). The
-- fence keeps its token, so the new issuer must grant higher ones. Returns false if there is no fence.
create or replace function fencing.allow_issuer(domain text, issuer text, note text) returns boolean
language plpgsql set search_path = pg_catalog, pg_temp as $$
declare
  old fencing.fence;
begin
  if not pg_has_role((select p.proowner from pg_proc p where p.oid = 'fencing.allow_issuer'::regproc), 'usage') then
    raise insufficient_privilege using message = 'permission denied: only the owner of fencing.allow_issuer may call it';
  end if;
  if coalesce(allow_issuer.issuer, '') = '' or coalesce(btrim(note), '') = '' then
    raise exception 'allow_issuer: issuer and note must not be empty' using errcode = '22023';
  end if;
  perform pg_advisory_xact_lock(1718969203, hashtext(allow_issuer.domain));
  select * into old from fencing.fence f where f.domain = allow_issuer.domain for update;
  if not found then return false; end if;
  update fencing.fence f set issuer = allow_issuer.issuer where f.domain = allow_issuer.domain;
  insert into fencing.history (domain, token_before, token_after, issuer_before, issuer_after, note)
    values (allow_issuer.domain, old.token, old.token, old.issuer, allow_issuer.issuer, allow_issuer.note);
  return true;
end
$$;

-- Lets an application's role advance and read fences, and use the outbox if it is installed. The role cannot lower a
-- fence or change a table's protection. Only the owner has access by default, and only the owner may call this.
create or replace function fencing.grant_access(role name) returns void
language plpgsql set search_path = pg_catalog, pg_temp as $$
declare
  object text;
begin
  if not exists (select from pg_roles r where r.rolname = grant_access.role) then
    raise exception 'role % does not exist: create it first', quote_ident(grant_access.role) using errcode = '42704';
  end if;
  for object in
    select 'usage on schema fencing'
    union all select 'execute on function ' || p.oid::regprocedure from pg_proc p
      where p.pronamespace = 'fencing'::regnamespace and p.proname in ('advance', 'try_advance', 'enter',
        'limit_transaction', 'start', 'finish', 'evict', 'claims', 'highest', 'show', 'outbox_put', 'outbox_claim', 'outbox_mark')
    union all select 'select on ' || c.oid::regclass from pg_class c
      where c.relnamespace = 'fencing'::regnamespace
        and c.relname in ('settings', 'fence', 'observation', 'observed', 'protected')
  loop
    execute format('grant %s to %I', object, grant_access.role);
  end loop;
end
$$;

-- The functions that an upgrade adds belong to the role that runs it, such as a superuser. The older functions run as
-- their own owner, who could not call them.
do $$
declare
  owner regrole := (select p.proowner from pg_catalog.pg_proc p where p.oid = 'fencing.try_advance'::regproc);
  each text;
begin
  foreach each in array array['full_issuer', 'grant_access', 'evict', 'tenure_id', 'check_snapshot', 'start', 'finish'] loop
    execute pg_catalog.format('alter function fencing.%I owner to %s', each, owner);
  end loop;
  foreach each in array array['ended_tenure', 'ended_by'] loop
    -- The statement would wait for every guarded transaction, even if it changes nothing.
    continue when owner = (select c.relowner from pg_catalog.pg_class c where c.oid = ('fencing.' || each)::regclass);
    execute pg_catalog.format('alter sequence fencing.%I owner to %s', each, owner);
  end loop;
  -- A role that was granted an older version may use `fenced` too.
  for each in
    select a.grantee::regrole from pg_catalog.pg_proc p, pg_catalog.aclexplode(p.proacl) a
    where p.oid = 'fencing.enter'::regproc and a.grantee not in (0, p.proowner)
  loop
    execute 'grant execute on function fencing.start, fencing.finish, fencing.evict, fencing.claims to ' || each;
  end loop;
end
$$;

revoke all on all tables in schema fencing from public;
revoke all on all functions in schema fencing from public;

-- A transactional outbox for irreversible effects, for clients in any language. The guarded transaction records a
-- message. After the commit, a dispatcher with its own lease delivers it. Apply this file after fencing.sql from the
-- same package. It is idempotent.
--
--   begin;                                                     -- the producer, under its own lease
--   select fencing.advance('orders/eu', 1796000000000041);
--   update ...;
--   select fencing.outbox_put('mail', 'orders/eu', '{"to": "ann"}');
--   commit;
--
--   begin;                                                     -- the dispatcher, under the lease on outbox/mail
--   select fencing.advance('outbox/mail', 1796000000000077);
--   select * from fencing.outbox_claim('mail', 16, 10);
--   commit;
--   -- Deliver each message with its id as the idempotency key. Then, in a transaction that also advances:
--   select fencing.outbox_mark('mail', 'ID');                  -- after a failure, pass the error as a third argument
--
-- These functions fail with FT001 if the lease is stale, and with FT002 if the transaction has not advanced the fence.

do $$
begin
  if (select s.version from fencing.settings s) is distinct from 5 then
    raise exception 'this file needs version 5 of fencing: apply fencing.sql of the same package first';
  end if;
end
$$;

-- Delivered messages are deleted. The states of the others:
--   pending    The message is waiting for delivery.
--   parked     All attempts were used. An operator should check `error`.
--   cancelled  The producer was superseded before delivery.
-- Parked and cancelled messages stay until an operator retries or deletes them.
create table if not exists fencing.outbox (
  position bigint generated always as identity primary key,
  id uuid not null unique default pg_catalog.gen_random_uuid(),
  queue text collate "C" not null check (pg_catalog.octet_length(queue) between 1 and 200),
  -- The producer's domain. Messages of one domain are delivered in order of position.
  domain text collate "C" not null,
  token bigint not null,
  payload jsonb not null,
  cancel_if_superseded boolean not null,
  created_at timestamptz not null default pg_catalog.clock_timestamp(),
  state text not null default 'pending' check (state in ('pending', 'parked', 'cancelled')),
  -- The number of claims, and the dispatcher's token in the latest one.
  attempts integer not null default 0,
  claimed_by bigint,
  retry_at timestamptz not null default pg_catalog.clock_timestamp(),
  error text
);
create index if not exists outbox_pending on fencing.outbox (queue, domain, position) where state = 'pending';

-- Returns the token with which this transaction advanced the domain. Fails if it has not done so.
create or replace function fencing.outbox_token(domain text, what text) returns bigint
language plpgsql set search_path = pg_catalog, pg_temp as $$
declare
  claim jsonb := fencing.claims() -> outbox_token.domain;
begin
  if claim ->> 'status' is distinct from 'applied' then
    raise exception using errcode = fencing.error_code(claim ->> 'status'),
      message = coalesce(claim ->> 'message', format('%s: call fencing.advance(%L, token) first in the same transaction',
        what, outbox_token.domain)),
      detail = jsonb_build_object('domain', outbox_token.domain, 'presented', claim -> 'presented',
        'highest', claim -> 'highest');
  end if;
  return (claim ->> 'presented')::bigint;
end
$$;

-- Adds a message and returns its id. Once the transaction commits, the message is delivered even if the lease ends.
-- With `cancel_if_superseded`, it is cancelled if the domain accepts a higher token before a dispatcher claims it.
create or replace function fencing.outbox_put(
  queue text, domain text, payload jsonb, cancel_if_superseded boolean default false
) returns uuid language plpgsql security definer set search_path = pg_catalog, pg_temp as $$
declare
  given uuid;
begin
  insert into fencing.outbox as o (queue, domain, token, payload, cancel_if_superseded)
    values (outbox_put.queue, outbox_put.domain, fencing.outbox_token(outbox_put.domain, 'outbox_put'), outbox_put.payload,
      outbox_put.cancel_if_superseded)
    returning o.id into given;
  return given;
end
$$;

-- Claims the due messages of a queue. Only the oldest pending message of each domain is eligible, which preserves the
-- order. A claim counts as an attempt. A message that is still pending after `max_attempts` claims is parked.
create or replace function fencing.outbox_claim(
  queue text, max_rows integer, max_attempts integer,
  out id uuid, out domain text, out token bigint, out payload jsonb, out attempt integer
) returns setof record language plpgsql security definer set search_path = pg_catalog, pg_temp as $$
#variable_conflict use_column
declare
  by_token bigint := fencing.outbox_token('outbox/' || outbox_claim.queue, 'outbox_claim');
begin
  update fencing.outbox o set state = 'cancelled', error = concat(
      format('superseded by token %s before it was claimed', f.token),
      -- An earlier attempt may have reached the receiver.
      case when o.attempts > 0 then format(' again, after %s attempts', o.attempts) end, ': ' || o.error)
    from fencing.fence f
    where o.queue = outbox_claim.queue and o.state = 'pending' and o.cancel_if_superseded
      and f.domain = o.domain and f.token > o.token;
  update fencing.outbox o set state = 'parked', error = coalesce(o.error, 'claimed, and no dispatcher lived to mark it')
    where o.queue = outbox_claim.queue and o.state = 'pending' and o.attempts >= outbox_claim.max_attempts;
  return query
    with first as (
      select distinct on (o.domain) o.position, o.retry_at from fencing.outbox o
      where o.queue = outbox_claim.queue and o.state = 'pending' order by o.domain, o.position
    ), due as (
      select f.position from first f where f.retry_at <= clock_timestamp() order by f.position limit outbox_claim.max_rows
    ), claimed as (
      update fencing.outbox o set attempts = o.attempts + 1, claimed_by = by_token
      from due where o.position = due.position
      returning o.position, o.id, o.domain, o.token, o.payload, o.attempts
    )
    select c.id, c.domain, c.token, c.payload, c.attempts from claimed c order by c.position;
end
$$;

-- Records the result for a message that this token has claimed. Without `error`, the message is deleted. Otherwise it
-- is parked if this was the last attempt, or retried after a delay that doubles from one second up to five minutes.
-- Returns false if the message is not pending under this token's claim.
create or replace function fencing.outbox_mark(
  queue text, id uuid, error text default null, max_attempts integer default 10
) returns boolean language plpgsql security definer set search_path = pg_catalog, pg_temp as $$
declare
  by_token bigint := fencing.outbox_token('outbox/' || outbox_mark.queue, 'outbox_mark');
begin
  if outbox_mark.error is null then
    delete from fencing.outbox o where o.id = outbox_mark.id and o.queue = outbox_mark.queue and o.claimed_by = by_token
      and o.state = 'pending';
  else
    update fencing.outbox o set error = outbox_mark.error,
      state = case when o.attempts >= outbox_mark.max_attempts then 'parked' else 'pending' end,
      retry_at = clock_timestamp() + make_interval(secs => least(2.0 ^ least(o.attempts - 1, 9), 300))
    where o.id = outbox_mark.id and o.queue = outbox_mark.queue and o.claimed_by = by_token and o.state = 'pending';
  end if;
  return found;
end
$$;

-- For operators: the parked and cancelled messages. To discard one, delete its row from fencing.outbox.
create or replace view fencing.outbox_set_aside as
  select id, queue, domain, token, payload, created_at, state, attempts, error from fencing.outbox
  where state <> 'pending' order by position;

-- For operators: requeues a parked or cancelled message and resets its attempts. Returns false if there is none.
-- Unlike fencing.reset, this function changes no fence, so a grant of EXECUTE is enough to call it.
create or replace function fencing.outbox_retry(id uuid) returns boolean
language plpgsql security definer set search_path = pg_catalog, pg_temp as $$
begin
  update fencing.outbox o set state = 'pending', attempts = 0, cancel_if_superseded = false, retry_at = clock_timestamp()
    where o.id = outbox_retry.id and o.state <> 'pending';
  return found;
end
$$;

-- Only the owner has access by default. fencing.grant_access lets a role produce and dispatch. A role that only produces
-- needs neither fencing.outbox_claim nor fencing.outbox_mark, so you may revoke those.
revoke all on all tables in schema fencing from public;
revoke all on all functions in schema fencing from public;

-- Makes tables reject writes from any transaction that has not advanced the fence, including manual ones. Apply it
-- after fencing.sql from the same package. It is idempotent.
--
--   select fencing.protect('orders', domain => 'orders/eu', mode => 'observe');    -- then check fencing.observed
--   select fencing.protect('orders', domain => 'orders/eu', mode => 'enforce');
--
-- Such a write fails with SQLSTATE FT002. The other codes are listed in fencing.sql.

do $$
begin
  if (select s.version from fencing.settings s) is distinct from 5 then
    raise exception 'this file needs version 5 of fencing: apply fencing.sql of the same package first';
  end if;
end
$$;

-- The writes that enforce mode would have rejected. Each server process has its own rows, so recording an observation
-- never makes one transaction wait for another.
create table if not exists fencing.observation (
  relation text not null,
  operation text not null,
  code text not null,
  domain text not null,
  role name not null,
  application text not null,
  pid integer not null,
  count bigint not null default 1,
  first_at timestamptz not null default pg_catalog.clock_timestamp(),
  last_at timestamptz not null default pg_catalog.clock_timestamp(),
  last_detail text,
  primary key (relation, operation, code, domain, role, application, pid)
);

create or replace view fencing.observed as
  select relation, operation, code, domain, role, application, pg_catalog.sum(count)::bigint as count,
    pg_catalog.min(first_at) as first_at, pg_catalog.max(last_at) as last_at,
    (pg_catalog.array_agg(last_detail order by last_at desc))[1] as last_detail
  from fencing.observation
  group by relation, operation, code, domain, role, application;

-- Rejects a write unless this transaction has advanced its domain. In observe mode it records the write instead.
create or replace function fencing.judge(mode text, relation text, operation text, domain text) returns void
language plpgsql security definer set search_path = pg_catalog, pg_temp as $$
declare
  claim jsonb := fencing.claims() -> judge.domain;
  code text;
  detail jsonb;
  message text;
begin
  if claim ->> 'status' = 'applied' then return; end if;
  code := fencing.error_code(claim ->> 'status');
  detail := jsonb_build_object('domain', judge.domain, 'presented', claim -> 'presented', 'highest', claim -> 'highest');
  message := coalesce(claim ->> 'message', format('%s of %s is protected: call fencing.advance(%L, token) first in the '
    'same transaction. With a guard, write through its transaction, under a lease on that domain', judge.operation, judge.relation, coalesce(judge.domain, 'the domain')));
  if mode = 'enforce' then
    raise exception using errcode = code, message = message, detail = detail;
  end if;
  begin
    insert into fencing.observation as o (relation, operation, code, domain, role, application, pid, last_detail)
      values (judge.relation, judge.operation, code, coalesce(judge.domain, ''), session_user,
        current_setting('application_name'), pg_backend_pid(), detail)
      on conflict on constraint observation_pkey do update
        set count = o.count + 1, last_at = clock_timestamp(), last_detail = excluded.last_detail;
  exception when others then
    raise warning 'fencing could not record an observation: %', sqlerrm;
  end;
end
$$;

-- Both trigger functions take three arguments: the mode, 'domain' or 'column', and the domain or the column's name.
create or replace function fencing.check_statement() returns trigger
language plpgsql security definer set search_path = pg_catalog, pg_temp as $$
begin
  perform fencing.judge(tg_argv[0], format('%I.%I', tg_table_schema, tg_table_name), tg_op,
    case when tg_argv[1] = 'domain' then tg_argv[2] end);
  return null;
end
$$;

-- Runs as an AFTER trigger, so that it sees stored generated columns and changes made by other triggers.
create or replace function fencing.check_row() returns trigger
language plpgsql security definer set search_path = pg_catalog, pg_temp as $$
declare
  relation text := format('%I.%I', tg_table_schema, tg_table_name);
  before_domain text;
  after_domain text;
  reader text;
begin
  if tg_argv[1] = 'domain' then
    before_domain := tg_argv[2];
    after_domain := tg_argv[2];
  else
    -- to_jsonb and casts would run code that a type's creator chose, with this function's rights. So only built-in
    -- types, whose OIDs are below 16384, go through to_jsonb. format calls the type's output function, which only a
    -- superuser can define.
    select case when coalesce(nullif(t.typbasetype, 0), t.oid) < 16384
        then $sql$select to_jsonb(($1).%1$I) #>> '{}', to_jsonb(($2).%1$I) #>> '{}'$sql$
        else $sql$select nullif(format('%%s', ($1).%1$I), ''), nullif(format('%%s', ($2).%1$I), '')$sql$ end
      into reader from pg_attribute a join pg_type t on t.oid = a.atttypid
      where a.attrelid = tg_relid and a.attname = tg_argv[2]::name and a.attnum > 0;
    -- If the column was renamed or dropped, the row has no domain.
    if found then execute format(reader, tg_argv[2]) into before_domain, after_domain using old, new; end if;
  end if;
  if tg_op <> 'INSERT' then perform fencing.judge(tg_argv[0], relation, tg_op, before_domain); end if;
  if tg_op <> 'DELETE' and (tg_op = 'INSERT' or after_domain is distinct from before_domain) then
    perform fencing.judge(tg_argv[0], relation, tg_op, after_domain);
  end if;
  return null;
end
$$;

-- Returns the table, its partitions and the tables that inherit from it. An inheriting table that is protected with
-- other settings is left out, so that a change to its parent cannot weaken it.
create or replace function fencing.tables_of(relation regclass) returns setof regclass
language sql stable set search_path = pg_catalog, pg_temp as $$
  with recursive settings as (
    select t.tgrelid, t.tgargs from pg_trigger t
    where t.tgfoid in ('fencing.check_statement'::regproc, 'fencing.check_row'::regproc)
  ), family(member) as (
    select relation::oid
    union select c.oid from family f join pg_inherits i on i.inhparent = f.member join pg_class c on c.oid = i.inhrelid
    where c.relispartition or not exists (select s.tgargs from settings s where s.tgrelid = c.oid
      except select s.tgargs from settings s where s.tgrelid = relation)
  )
  select f.member::regclass from family f
$$;

-- Removes the protection from a table. Returns false if it had none. The caller must own the table.
create or replace function fencing.unprotect(relation regclass) returns boolean
language plpgsql set search_path = pg_catalog, pg_temp as $$
declare
  each record;
  found_any boolean := false;
begin
  for each in
    select t.tgrelid::regclass as of, t.tgname as name from pg_trigger t
    where t.tgrelid in (select fencing.tables_of(unprotect.relation)) and t.tgname like 'fencing\_%' and t.tgparentid = 0
      and t.tgfoid in ('fencing.check_statement'::regproc, 'fencing.check_row'::regproc)
    -- A writer locks a parent before its partitions. The opposite order would deadlock.
    order by t.tgrelid <> unprotect.relation
  loop
    execute format('drop trigger %I on %s', each.name, each.of);
    found_any := true;
  end loop;
  return found_any;
end
$$;

-- Protects a table: every insert, update, delete and truncate then requires `advance` in the same transaction. Pass
-- either a fixed `domain`, or the `domain_column` that holds each row's domain. With a column, TRUNCATE is always
-- rejected, because it has no domain.
--
-- Mode 'observe' allows all writes, and records in fencing.observed those that 'enforce' would reject. Call the
-- function again to change the settings. The caller must own the table, which is locked briefly. The triggers fire even
-- if session_replication_role is replica, except on a table that a subscription writes to. Logical replication
-- advances no fence, so they would stop it.
create or replace function fencing.protect(
  relation regclass, domain text default null, domain_column name default null, mode text default null
) returns void language plpgsql set search_path = pg_catalog, pg_temp as $$
declare
  each record;
  tables regclass[];
  args text := format('%L, %L, %L', mode, case when domain is null then 'column' else 'domain' end,
    coalesce(domain, domain_column));
begin
  if mode is null or mode not in ('observe', 'enforce') then
    raise exception 'protect: mode must be ''observe'' or ''enforce''' using errcode = '22023';
  elsif (protect.domain is null) = (domain_column is null) then
    raise exception 'protect: give either domain or domain_column' using errcode = '22023';
  elsif octet_length(protect.domain) not between 1 and 255 then
    raise exception 'protect: domain must have 1 to 255 bytes' using errcode = '22023';
  elsif not exists (select from pg_class c where c.oid = relation and c.relkind in ('r', 'p')) then
    raise exception 'protect: % is not a table', relation using errcode = '42809';
  elsif domain_column is not null and not exists (select from pg_attribute a
    where a.attrelid = relation and a.attname = domain_column and a.attnum > 0 and not a.attisdropped) then
    raise exception 'protect: % has no column %', relation, domain_column using errcode = '42703';
  elsif exists (select from pg_attribute a
    where a.attrelid = relation and a.attname = domain_column and a.attgenerated = 'v') then
    raise exception 'protect: column % of % is virtual, so a trigger cannot read it: make it a stored generated column',
      domain_column, relation using errcode = '0A000';
  end if;
  perform fencing.unprotect(relation);
  tables := array(select fencing.tables_of(relation));
  for each in
    select c.oid::regclass as of, c.relkind, c.relispartition from pg_class c where c.oid = any(tables) order by c.oid <> relation
  loop
    -- Statement triggers fire only for the table that a statement names, not for its partitions or its parent. Such
    -- tables therefore need row triggers. A partition gets a copy of its parent's.
    if protect.domain is not null and each.relkind <> 'p'
      and not exists (select from pg_inherits i where i.inhrelid = each.of) then
      execute format('create trigger fencing_writes before insert or update or delete on %s '
        'for each statement execute function fencing.check_statement(%s)', each.of, args);
    elsif each.of = relation or not each.relispartition then
      execute format('create trigger fencing_rows after insert or update or delete on %s '
        'for each row execute function fencing.check_row(%s)', each.of, args);
    end if;
    -- Before PostgreSQL 16, a foreign table cannot have this trigger.
    if each.relkind <> 'f' or current_setting('server_version_num')::integer >= 160000 then
      execute format('create trigger fencing_truncate before truncate on %s '
        'for each statement execute function fencing.check_statement(%s)', each.of, args);
    end if;
  end loop;
  for each in
    select t.tgrelid::regclass as of, t.tgname as name from pg_trigger t
    where t.tgrelid = any(tables) and t.tgfoid in ('fencing.check_statement'::regproc, 'fencing.check_row'::regproc)
      and not exists (select from pg_subscription_rel s
        where s.srrelid = t.tgrelid or s.srrelid in (select pg_partition_ancestors(t.tgrelid)))
  loop
    execute format('alter table only %s enable always trigger %I', each.of, each.name);
  end loop;
end
$$;

-- The protected tables and their settings. `active` is false if the trigger is disabled or does not always fire.
create or replace view fencing.protected as
  select t.tgrelid::pg_catalog.regclass as relation, t.tgname as trigger, args[1] as mode, args[2] as by,
    args[3] as value, t.tgenabled = 'A' as active
  from pg_catalog.pg_trigger t,
    pg_catalog.string_to_array(pg_catalog.encode(t.tgargs, 'escape'), '\000') as args
  where t.tgfoid in ('fencing.check_statement'::pg_catalog.regproc, 'fencing.check_row'::pg_catalog.regproc);

-- Only the owner has access. An application needs no privileges on these objects to write to protected tables.
revoke all on all tables in schema fencing from public;
revoke all on all functions in schema fencing from public;
