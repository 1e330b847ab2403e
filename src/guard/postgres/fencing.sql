-- Fencing for PostgreSQL 14 and later, for clients in any language. Version 4.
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
  if exists (select from fencing.settings s where s.version > 4) then
    raise exception 'this database has a newer version of fencing than this file: apply the newer file';
  end if;
  insert into fencing.settings (version) values (4) on conflict (only_row) do update set version = 4;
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
-- enforce itself. Existing lower limits are kept.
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
  if current_setting('server_version_num')::integer >= 170000 then
    wanted := extract(epoch from clock_timestamp()) + ms / 1000.0;
    running := coalesce(nullif(current_setting('fencing.deadline', true), '')::numeric,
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
  return part;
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
  noted text;
begin
  if try_advance.domain is null or try_advance.token is null or try_advance.token < 1
    or octet_length(try_advance.domain) not between 1 and 255 then
    raise exception 'not a lease: domain must have 1 to 255 bytes, token must be 1 to 2^63 - 1' using errcode = '22023';
  end if;

  -- This unlocked read only chooses the lock mode, and rejects stale tokens without waiting.
  select * into old from fencing.fence f where f.domain = try_advance.domain;
  if old.token is null or old.token <= try_advance.token then
    if old.token = try_advance.token and (old.incarnation is not null or try_advance.incarnation is null)
      and (old.issuer is not null or try_advance.issuer is null) then
      perform pg_advisory_xact_lock_shared(1718969203, key);
    else
      perform pg_advisory_xact_lock(1718969203, key);
    end if;
    -- At read committed, this new statement sees all commits made before the lock was granted. At stricter levels the
    -- snapshot may be older, so the row lock forces error 40001 if the fence has changed. The caller's own reads can
    -- also miss commits made during the wait. Such callers should first raise the fence in a separate transaction.
    if current_setting('transaction_isolation') = 'read committed' then
      select * into old from fencing.fence f where f.domain = try_advance.domain;
    else
      select * into old from fencing.fence f where f.domain = try_advance.domain for share;
    end if;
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
    'message', done.message, 'work_ms', fencing.limit_transaction(rest));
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
        'limit_transaction', 'highest', 'show', 'outbox_put', 'outbox_claim', 'outbox_mark')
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
begin
  execute pg_catalog.format('alter function fencing.full_issuer owner to %s', owner);
  execute pg_catalog.format('alter function fencing.grant_access owner to %s', owner);
end
$$;

revoke all on all tables in schema fencing from public;
revoke all on all functions in schema fencing from public;
