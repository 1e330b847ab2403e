-- Generated from sql and src/guard by `npm run generate`. Do not edit.
-- Fencing for PostgreSQL 14 and later, for clients in any language. Version 11.
--
-- This file is idempotent: it creates missing objects and upgrades older ones, and otherwise runs no DDL. If a newer
-- version is installed, it changes nothing, and fails unless that version is compatible. To make tables reject unfenced
-- writes, also apply protect.sql:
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
--   FT009  The fence does not match the lease of a batch.
--   FT010  fencing.start found the transaction of an earlier call still open.

-- The file is one block, so that it can skip itself.
do $file$
begin

-- Serializes concurrent runs of this file.
perform pg_catalog.pg_advisory_xact_lock(1718969203, 0);

-- Even with IF NOT EXISTS, the statement needs the privilege to create a schema.
if not exists (select from pg_catalog.pg_namespace n where n.nspname = 'fencing') then
  if not pg_catalog.has_database_privilege(pg_catalog.current_database(), 'create') then
    raise insufficient_privilege using message = pg_catalog.format('permission denied to create the schema fencing: connect as '
      'the owner of your tables, and never as the application. If this role is that owner, let the owner of the database '
      'run "create schema fencing authorization %I", and try again', current_user);
  end if;
  create schema if not exists fencing;
end if;
if pg_catalog.to_regprocedure('fencing.compatible_from(integer)') is not null
  and pg_catalog.to_regclass('fencing.settings') is not null then
  if exists (select from fencing.settings s where s.version > 11 and fencing.compatible_from(s.version) <= 11) then
    return;
  end if;
end if;

-- A run with nothing to change must run no DDL. `npm run generate` writes the arguments below from this file.
<<definitions>>
begin
if pg_catalog.to_regproc('fencing.is_installed') is not null then
  exit definitions when fencing.is_installed('73261d93650f6b0e67563cb13d15ff9f04c473d193b6e3dad7634296c76dc2be',
    'is_installed alter_briefly compatible_from tenure_id publish_deadline limit_transaction limit_work evict
    full_issuer floor_of rejects_raise flush rely_on try_advance check_snapshot add_snapshot_trigger
    drop_old_constraints claims_in store_claims set_claim claim_of connection_lease claim_for_write claims
    error_code advance enter database_id add_fence start_short start_general require_finish start finish
    advance_all start_batch finish_batch highest show reset allow_issuer rights_of grant_access own_like
    set_public_rights settings fence ended_tenure ended_by highest_floor flushed history old_snapshot');
end if;

-- Whether the schema has this version and the named objects, as a file defines them. `digest` covers the names of the
-- relations and triggers, and the bodies and settings of the functions. scripts/generate/postgres-digest.js computes it too.
create or replace function fencing.is_installed(digest text, names text) returns boolean
language plpgsql set search_path = pg_catalog, pg_temp as $$
declare
  wanted name[] := string_to_array(translate(names, chr(10), ' '), ' ');
  descriptions text[] := array(
    select concat_ws(' ', 'function', p.proname, p.provolatile, case when p.prosecdef then 'definer' end,
        case when p.proisstrict then 'strict' end, array_to_string(p.proconfig, ' '), p.prosrc) collate "C"
      from pg_proc p where p.pronamespace = 'fencing'::regnamespace and p.proname = any(wanted)
    union all select 'relation ' || c.relname
      from pg_class c where c.relnamespace = 'fencing'::regnamespace and c.relname = any(wanted)
    union all select 'trigger ' || t.tgname from pg_trigger t join pg_class c on c.oid = t.tgrelid
      where c.relnamespace = 'fencing'::regnamespace and t.tgname = any(wanted)
    order by 1);
begin
  if encode(sha256(convert_to(array_to_string(descriptions, chr(10)), 'UTF8')), 'hex') <> digest then return false; end if;
  return exists (select from fencing.settings s where s.version = 11 and jsonb_exists(to_jsonb(s), 'id'));
end
$$;

-- Runs a statement of an upgrade that needs a lock. Other sessions queue behind it, so each wait is short.
create or replace function fencing.alter_briefly(statement text) returns void
language plpgsql set search_path = pg_catalog, pg_temp set lock_timeout = '500ms' as $$
begin
  loop
    begin
      execute statement;
      return;
    exception when lock_not_available then
      if clock_timestamp() > statement_timestamp() + interval '5s' then
        raise lock_not_available using message = 'open transactions use the fencing schema, and the upgrade waits only '
          '500 ms at a time. Find them in pg_stat_activity, and try again';
      end if;
    end;
    perform pg_sleep(0.5);
  end loop;
end
$$;

create table if not exists fencing.settings (
  only_row boolean primary key default true check (only_row),
  version integer not null,
  -- The largest allowed raise. Tokens count microseconds, so this is 20 years: twice the maximum lead of a floor.
  max_jump bigint not null default 631152000000000 check (max_jump > 0)
);
if exists (select from fencing.settings s where s.version > 11) then
  raise exception 'this database has a newer version of fencing than this file: apply the newer file';
end if;
insert into fencing.settings (version) select 11 where not exists (select from fencing.settings);
update fencing.settings set version = 11 where version < 11;
-- `id` tells this database and its replicas from others. ALTER TABLE would lock the table even if the column exists.
if not exists (select from pg_catalog.pg_attribute a where a.attrelid = 'fencing.settings'::regclass and a.attname = 'id') then
  perform fencing.alter_briefly('alter table fencing.settings add id uuid not null default pg_catalog.gen_random_uuid()');
end if;

-- Returns the oldest version whose `migrate` may leave a schema of `version` as it is, or null if that is unknown. Each
-- version replaces this function. A new column of the settings would make the upgrade wait for every holder.
create or replace function fencing.compatible_from(version integer) returns integer language sql stable as $$
  select case when version in (8, 9, 10, 11) then 8 end
$$;

-- The highest token accepted in each domain. A fence must outlive the data, so it has no foreign key and never expires.
-- The row `floor of PREFIX` stands for the fences that prune.sql has deleted. It lives here so that it travels with them.
-- The functions validate each domain and token, because the server would parse a CHECK constraint at every raise.
create table if not exists fencing.fence (
  domain text collate "C" primary key,
  token bigint not null,
  issuer text collate "C",
  incarnation text collate "C",
  raised_at timestamptz not null default pg_catalog.clock_timestamp()
) with (fillfactor = 50);

-- The last raise that fencing.check_snapshot rolled back: the tenure that it ended, and its token. That tenure stays
-- stale, or a busy holder would make every repetition of the raise fail too. Only a sequence survives a rollback.
create sequence if not exists fencing.ended_tenure minvalue -9223372036854775808;
create sequence if not exists fencing.ended_by;

-- The highest floor. Unlike a row, a sequence is visible to a transaction with an older snapshot.
create sequence if not exists fencing.highest_floor;
-- Only fencing.flush writes this sequence, and nothing reads it.
create sequence if not exists fencing.flushed;

-- Identifies one raise of a fence.
create or replace function fencing.tenure_id(domain text, raised_at timestamptz) returns bigint language sql stable as $$
  select pg_catalog.hashtextextended(domain, (extract(epoch from raised_at) operator(pg_catalog.*) 1000000)::bigint)
$$;

-- The audit log of the functions for operators.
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

-- Lets a waiting raise end this transaction after `deadline`, in seconds since 1970. Other sessions cannot read this
-- one's settings, but can read its locks. The key holds the deadline's low 32 bits, in milliseconds.
create or replace function fencing.publish_deadline(deadline numeric) returns boolean language sql as $$
  select pg_try_advisory_xact_lock_shared((1718969204::bigint << 32) | ((deadline * 1000)::bigint & 4294967295))
$$;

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
  -- The margin spares the lock table when many domains give almost the same deadline.
  if running is null or wanted < running - 0.05 then
    was := fencing.publish_deadline(wanted);
    was := set_config('fencing.deadline', wanted::text, true);
  end if;
  return part;
end
$$;

-- Like limit_transaction, but the work gets the whole limit, not a third. A raise ends the transaction after that time.
-- This function, like every other without a search path of its own, is called only from those that pin one.
create or replace function fencing.limit_work(ms integer) returns boolean language plpgsql as $$
declare
  was text;
begin
  -- The usual case has no earlier limit to compare with.
  if current_setting('transaction_timeout', true) = '0' then
    return set_config('transaction_timeout', ms::text, true)
      || set_config('fencing.deadline', (date_part('epoch', clock_timestamp()) + ms / 1000::float8)::text, true) is not null;
  elsif concat(current_setting('statement_timeout'), current_setting('idle_in_transaction_session_timeout'),
    current_setting('transaction_timeout', true), current_setting('fencing.deadline', true)) = '00' then
    -- The same case before PostgreSQL 17, which lacks the third setting.
    return concat(set_config('statement_timeout', ms::text, true), set_config('idle_in_transaction_session_timeout', ms::text, true),
      fencing.publish_deadline(set_config('fencing.deadline',
        (date_part('epoch', clock_timestamp()) + ms / 1000::float8)::text, true)::numeric)) is not null;
  end if;
  declare
    statement_limit text := current_setting('statement_timeout');
    idle_limit text := current_setting('idle_in_transaction_session_timeout');
  begin
    was := fencing.limit_transaction(ms);
    if current_setting('server_version_num')::integer < 170000 then
      was := set_config('statement_timeout', case when statement_limit = '0'
          or date_part('epoch', statement_limit::interval) * 1000 > ms then ms::text else statement_limit end, true)
        || set_config('idle_in_transaction_session_timeout', case when idle_limit = '0'
          or date_part('epoch', idle_limit::interval) * 1000 > ms then ms::text else idle_limit end, true);
    end if;
  end;
  return true;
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

-- Returns what stands in for the fence of a domain that has none: the highest floor among its prefixes, and the issuer
-- of the longest. Read the fence first. In the other order, a prune in between would hide both.
create or replace function fencing.floor_of(domain text) returns fencing.fence language plpgsql as $$
declare
  key text collate "C" := 'floor of ' || domain;
  each record;
  floor fencing.fence;
begin
  for each in
    select f.token, f.issuer from fencing.fence f
    where f.domain between left(key, 10) and key and starts_with(key, f.domain) order by f.domain
  loop
    floor.token := greatest(floor.token, each.token);
    floor.issuer := coalesce(each.issuer, floor.issuer);
  end loop;
  return floor;
end
$$;

-- Whether the committed fence already rules out a raise to this lease. Such a lease must not wait for the fence's lock:
-- it would hold up the valid holder's next transactions, and end those that are past their deadline.
create or replace function fencing.rejects_raise(domain text, token bigint, issuer text) returns boolean
language plpgsql security definer set search_path = pg_catalog, pg_temp as $$
declare
  old fencing.fence;
begin
  select * into old from fencing.fence f where f.domain = rejects_raise.domain;
  if not found then old := fencing.floor_of(domain); end if;
  return (fencing.full_issuer(old.issuer) <> fencing.full_issuer(issuer) or token < old.token
    or token - old.token > (select s.max_jump from fencing.settings s)) is true;
end
$$;

-- Makes this transaction's commit wait until all earlier commits are durable. A commit waits only if its transaction
-- has written to the log. A sequence does that without a lock, a dead row or a message to logical decoders.
create or replace function fencing.flush() returns boolean
language plpgsql security definer set search_path = pg_catalog, pg_temp as $$
begin
  if current_setting('transaction_read_only') = 'on' then
    -- On a standby, this call fails with the SQLSTATE that makes a guard leave. The next one has only an internal error.
    perform pg_current_xact_id();
    return pg_logical_emit_message(true, 'fencing', '') is not null;
  end if;
  return setval('fencing.flushed', 1) = 1;
end
$$;

-- An early raise by fencing.start_short is visible before it is durable. A transaction that relies on a raise must therefore
-- flush it, even if it only reads. The setting spares later readers on this connection that wait: it holds the id below
-- which all commits are durable, and a rollback undoes it.
create or replace function fencing.rely_on(raised_by xid) returns boolean language plpgsql as $$
begin
  if pg_current_xact_id()::text::bigint - age(raised_by) < nullif(current_setting('fencing.durable', true), '')::bigint then
    return true;
  end if;
  return fencing.flush() and current_setting('synchronous_commit') not in ('off', 'local')
    and set_config('fencing.durable', pg_snapshot_xmin(pg_current_snapshot())::text, false) is not null;
end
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
  absent boolean;
  rejected boolean;
  noted text;
begin
  if try_advance.domain is null or try_advance.token is null or try_advance.token < 1
    or octet_length(try_advance.domain) not between 1 and 255 then
    raise exception 'not a lease: domain must have 1 to 255 bytes, token must be 1 to 2^63 - 1' using errcode = '22023';
  end if;

  -- This unlocked read only chooses the lock mode, and rejects stale tokens without waiting.
  select * into old from fencing.fence f where f.domain = try_advance.domain;
  if (old.token is null or old.token < try_advance.token) and not pg_try_advisory_xact_lock(1718969203, key) then
    rejected := fencing.rejects_raise(try_advance.domain, try_advance.token, try_advance.issuer);
    if rejected then
      select * into old from fencing.fence f where f.domain = try_advance.domain;
    else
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
  end if;
  ended := old.token = try_advance.token
    and fencing.tenure_id(old.domain, old.raised_at) = pg_sequence_last_value('fencing.ended_tenure');
  if ended is not true and rejected is not true and (old.token is null or old.token <= try_advance.token) then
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
  absent := old.token is null;
  if absent then old := fencing.floor_of(try_advance.domain); end if;
  fence := old.token;
  if fencing.full_issuer(old.issuer) <> fencing.full_issuer(try_advance.issuer) then
    status := 'issuer';
    message := format('the fence of %s belongs to %s, but this lease is from %s, so their tokens are not comparable. '
      'If the domain has moved permanently and no holder from the old cluster still writes, call fencing.%s.',
      try_advance.domain, old.issuer, try_advance.issuer, case when absent then 'allow_issuer_under' else 'allow_issuer' end);
  elsif absent and old.token > try_advance.token then
    status := 'stale';
    message := format('token %s of %s is stale: it is below %s, the floor of the pruned fences. Stop the work of this lease.',
      try_advance.token, try_advance.domain, old.token);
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
      if cap is null then
        raise exception 'fencing.settings is empty, as after loading a dump without data: run fencepost fence migrate, '
          'or apply fencing.sql again';
      end if;
    end if;
    if try_advance.token - old.token > cap then
      status := 'jump';
      message := format('token %s of %s is %s above its fence, more than max_jump in fencing.settings allows. If this '
        'really is the most recently granted token, call fencing.reset with it.',
        try_advance.token, try_advance.domain, try_advance.token - old.token);
    elsif rejected then
      -- An operator has changed the fence between the two reads, and this transaction lacks its lock.
      raise serialization_failure using message = format('the fence of %s was changed concurrently', try_advance.domain);
    else
      status := 'applied';
      fence := try_advance.token;
      if absent then old := null; end if;
    end if;
  end if;

  if status = 'applied' and (old.token is distinct from try_advance.token
    or old.issuer is null and try_advance.issuer is not null
    or old.incarnation is null and try_advance.incarnation is not null) then
    if old.incarnation <> try_advance.incarnation then earlier_incarnation := old.incarnation; end if;
    -- A transaction with an old snapshot can get here although another has created the fence since. The WHERE clause
    -- keeps it from lowering that fence, and keeps any transaction from undoing fencing.allow_issuer_under.
    insert into fencing.fence as f (domain, token, issuer, incarnation)
      values (try_advance.domain, try_advance.token, try_advance.issuer, try_advance.incarnation)
      on conflict on constraint fence_pkey do update set token = excluded.token,
        -- A bare name does not replace the full spelling, which guards of the first release compare exactly.
        issuer = case when strpos(excluded.issuer, ':') > 0 then excluded.issuer
          else coalesce(f.issuer, excluded.issuer) end,
        incarnation = excluded.incarnation, raised_at = excluded.raised_at
      where f.token <= excluded.token and f.issuer is not distinct from old.issuer;
    if not found then
      raise exception 'the fence of % was raised concurrently', try_advance.domain using errcode = '40001';
    end if;
    -- An old snapshot can miss both a fence and the floor that replaced it. Each prune updates the settings, so their
    -- row lock then forces error 40001.
    if absent and current_setting('transaction_isolation') <> 'read committed'
      and try_advance.token < pg_sequence_last_value('fencing.highest_floor') then
      perform from fencing.settings for share;
    end if;
  elsif status = 'applied' then
    perform fencing.rely_on(f.xmin) from fencing.fence f where f.domain = try_advance.domain;
  end if;

  noted := fencing.set_claim(try_advance.domain,
    jsonb_build_object('status', status, 'presented', token, 'highest', fence, 'message', message));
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

-- Every raise by try_advance assigns the incarnation. The short path does not, and so skips this trigger's condition.
create or replace function fencing.add_snapshot_trigger() returns void language sql as $$
  select fencing.alter_briefly($sql$
    create constraint trigger old_snapshot after insert or update of incarnation on fencing.fence deferrable initially deferred
    for each row when (pg_catalog.current_setting('fencing.old_snapshot', true) = 'on')
    execute function fencing.check_snapshot()$sql$)
$$;
if not exists (select from pg_catalog.pg_trigger t where t.tgname = 'old_snapshot' and t.tgrelid = 'fencing.fence'::regclass) then
  perform fencing.add_snapshot_trigger();
end if;

-- Before version 8, the fences had CHECK constraints, and that trigger on every column. Removing them blocks every holder
-- until the commit, so it is a migration's last step. Both only cost time, so busy fences keep them until the next one.
create or replace function fencing.drop_old_constraints() returns void
language plpgsql set search_path = pg_catalog, pg_temp set lock_timeout = '100ms' as $$
begin
  if exists (select from pg_constraint c where c.conrelid = 'fencing.fence'::regclass and c.conname = 'fence_token_check') then
    alter table fencing.fence drop constraint fence_token_check, drop constraint if exists fence_domain_check;
    drop trigger if exists old_snapshot on fencing.fence;
    perform fencing.add_snapshot_trigger();
  end if;
exception when lock_not_available or insufficient_privilege or object_in_use then
  null;
end
$$;

-- Left over from earlier versions.
drop function if exists fencing.try_start(integer, jsonb);
drop function if exists fencing.note_claim(text, jsonb);
drop function if exists fencing.try_raise(integer, text, bigint, jsonb);
drop function if exists fencing.try_resume(integer, text, bigint, jsonb);

-- A claim is the result of try_advance for a domain. Settings hold the claims until the transaction ends. Each is tagged
-- with the transaction's id, so a value that leaks through a pooler or a session-level SET is ignored.
--
-- The first claims are in `fencing.claims`. Every access parses a whole setting, so further claims are spread over 256
-- others. The key '' in the first setting says so.
--
-- A setting holds the id, a space and a JSON object. `fencing.claims` can instead have three lines: the id, one domain
-- whose claim is applied, and that object. A row trigger then only compares the first two lines. If that claim is the only
-- one, its token can stand for the object.
create or replace function fencing.claims_in(setting text) returns jsonb language plpgsql as $$
declare
  stored text := current_setting(setting, true);
  lines text[] := string_to_array(stored, chr(10));
  content jsonb;
begin
  if lines[1] is distinct from pg_current_xact_id()::text then
    return case when split_part(stored, ' ', 1) = pg_current_xact_id()::text then substr(stored, strpos(stored, ' ') + 1)::jsonb end;
  end if;
  content := lines[3];
  if jsonb_typeof(content) is distinct from 'number' then return content; end if;
  return jsonb_build_object(lines[2], jsonb_build_object('status', 'applied', 'presented', content, 'highest', content, 'message', null));
end
$$;

-- Writes `fencing.claims`. `admitted` is a domain whose claim is applied, or null.
create or replace function fencing.store_claims(claims jsonb, admitted text) returns text language plpgsql as $$
begin
  return set_config('fencing.claims', case when strpos(admitted, chr(10)) = 0
    then concat_ws(chr(10), pg_current_xact_id(), admitted, claims) else concat(pg_current_xact_id(), ' ', claims) end, true);
end
$$;

create or replace function fencing.set_claim(domain text, claim jsonb) returns text language plpgsql as $$
declare
  claims jsonb := coalesce(fencing.claims_in('fencing.claims'), '{}');
  added jsonb := jsonb_build_object(domain, claim);
  setting text;
begin
  if jsonb_exists(claims, '') and not jsonb_exists(claims, domain) then
    setting := 'fencing.claims_' || (hashtext(domain collate "C") & 255);
    perform set_config(setting, concat(pg_current_xact_id(), ' ', coalesce(fencing.claims_in(setting), '{}') || added), true);
  elsif pg_column_size(claims) > 1000 then
    claims := claims || added || '{"": {}}';
  else
    claims := claims || added;
  end if;
  return fencing.store_claims(claims, case when claim ->> 'status' = 'applied' then domain end);
end
$$;

create or replace function fencing.claim_of(domain text) returns jsonb language plpgsql as $$
declare
  claims jsonb := fencing.claims_in('fencing.claims');
begin
  if jsonb_exists(claims, domain) or jsonb_exists(claims, '') is not true then return claims -> domain; end if;
  return fencing.claims_in('fencing.claims_' || (hashtext(domain collate "C") & 255)) -> domain;
end
$$;

-- Returns the lease on a domain that this connection was opened with, as {domain, token, issuer, incarnation}, or null.
--
-- Only the value from the start of the connection counts. A transaction pooler passes a SET on to other clients, and so
-- would give a successor's lease to a stale holder.
create or replace function fencing.connection_lease(domain text) returns text[] language plpgsql as $$
declare
  -- A null restores that first value.
  leases text := set_config('fencing.lease', null, true);
  lease text;
begin
  foreach lease in array string_to_array(leases, ';') loop
    if lease !~ '^[^,]+,[1-9][0-9]{0,18},[^,]+,[^,]+$' then
      raise invalid_parameter_value using message = format('the connection option fencing.lease has %L, which is not a '
        'lease: write DOMAIN,TOKEN,ISSUER,INCARNATION, with a semicolon between two leases', left(lease, 600));
    end if;
    if split_part(lease, ',', 1) = domain then return string_to_array(lease, ','); end if;
  end loop;
  return null;
end
$$;

-- Like claim_of, for a write. Without a claim, it checks the connection's lease, and locks the fence for it.
--
-- It never raises the fence. The program may already have read, and an earlier holder could have written since then.
create or replace function fencing.claim_for_write(domain text) returns jsonb language plpgsql as $$
declare
  claim jsonb := fencing.claim_of(domain);
  lease text[];
  presented bigint;
  highest bigint;
begin
  if claim is not null or coalesce(current_setting('fencing.lease', true), '') = '' then return claim; end if;
  lease := fencing.connection_lease(domain);
  if lease is null then return null; end if;
  presented := lease[2];

  -- No timeout limits this transaction. Only a successor ends it, and first leaves it a second to finish.
  perform fencing.publish_deadline(extract(epoch from clock_timestamp()) + 1);
  -- This lock keeps a reset from lowering the fence between the comparison and try_advance.
  perform pg_advisory_xact_lock_shared(1718969203, hashtext(domain));
  highest := fencing.highest(domain);
  if presented <= coalesce(highest, (fencing.floor_of(domain)).token - 1) then
    perform fencing.try_advance(domain, presented, lease[3], lease[4]);
    return fencing.claim_of(domain);
  end if;
  return jsonb_build_object('status', 'unraised', 'presented', presented, 'highest', highest, 'message', format(
    'this connection has token %s of %s, but the fence is below it. Commit fencing.advance with that token before the '
    'first read, or name this database in --fence. If that was done, the database has lost commits: check the data, and '
    'acquire a new lease', presented, domain));
end
$$;

-- Returns all claims by domain, or null if there are none.
create or replace function fencing.claims() returns jsonb language plpgsql as $$
declare
  claims jsonb := fencing.claims_in('fencing.claims');
begin
  if jsonb_exists(claims, '') is not true then return claims; end if;
  return claims - '' || (select coalesce(jsonb_object_agg(c.key, c.value), '{}')
    from generate_series(0, 255) n, jsonb_each(fencing.claims_in('fencing.claims_' || n)) c);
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

-- Returns the `database` of a report. It is declared immutable, so that a session computes it once. A database with
-- sessions cannot be renamed, and only this file sets the id. It also replaces the callers, which clears their plans.
create or replace function fencing.database_id() returns text language sql immutable as $$
  select concat((select s.id from fencing.settings s), '/', encode(convert_to(current_database(), 'UTF8'), 'hex'))
$$;

-- Creates a domain's first fence for start_short, which holds its lock. Returns false if the general path must decide.
create or replace function fencing.add_fence(name text, presented bigint, lease jsonb) returns boolean language plpgsql as $$
declare
  floor fencing.fence;
begin
  perform from fencing.fence f where f.domain = name;
  if found or (presented > 0 and octet_length(name) between 1 and 255) is not true then return false; end if;
  floor := fencing.floor_of(name);
  insert into fencing.fence (domain, token, issuer, incarnation)
    select name, presented, lease ->> 'issuer', lease ->> 'incarnation' from fencing.settings s
    where floor.token is null or presented - floor.token between 0 and s.max_jump and floor.issuer = lease ->> 'issuer';
  return found;
end
$$;

-- The short path of fencing.start, for one exclusive lease at read committed without a competitor at its fence. It
-- returns null in any other case, and for every rejection.
--
-- The server prepares each expression again in every transaction, and each call of a helper adds to that. So this
-- function repeats the usual case of limit_work, rely_on and set_claim.
create or replace function fencing.start_short(ms integer, leases jsonb) returns text
language plpgsql security definer set search_path = pg_catalog, pg_temp as $$
declare
  lease jsonb := leases -> 0;
  name text := lease ->> 'domain';
  presented bigint := lease ->> 'token';
  raised_by xid;
  raised timestamptz;
  started text;
  waited bigint;
  was text;
begin
  if (ms between 1 and 86400000 and leases -> 1 is null and current_setting('transaction_isolation') = 'read committed') is not true then
    return null;
  end if;
  if current_setting('lock_timeout') = '0' then
    was := set_config('lock_timeout', ms::text, true);
  elsif extract(epoch from current_setting('lock_timeout')::interval) * 1000 > ms then
    was := set_config('lock_timeout', ms::text, true);
  end if;

  -- This transaction only raises the fence. The commit of the work flushes it: see fencing.rely_on.
  if lease @> '{"raise": true}' then
    if not (pg_try_advisory_xact_lock(1718969205, hashtext(name)) and pg_try_advisory_xact_lock(1718969203, hashtext(name))) then
      return null;
    end if;
    update fencing.fence f set token = presented, raised_at = clock_timestamp()
      where f.domain = name and f.issuer = lease ->> 'issuer' and f.incarnation = lease ->> 'incarnation'
        and f.token < presented and presented - f.token <= (select s.max_jump from fencing.settings s);
    if found and current_setting('transaction_timeout', true) = '0' then
      was := set_config('synchronous_commit', 'off', true) || set_config('transaction_timeout', ms::text, true);
    elsif found or fencing.add_fence(name, presented, lease) then
      was := set_config('synchronous_commit', 'off', true) || fencing.limit_work(ms);
    else
      return null;
    end if;
    return '{"status":"raised", "earlier": null, "waited": 0}';
  end if;

  -- The fence must already have this token. The attempt to lock fails while a raise holds or awaits the lock.
  begin
    if lease ->> 'shared' <> 'false' or current_setting('fencing.claims', true) <> '' or strpos(name, chr(10)) > 0
      or not pg_try_advisory_xact_lock_shared(1718969203, hashtext(name)) then
      return null;
    end if;
    select f.xmin, f.raised_at into strict raised_by, raised from fencing.fence f
      where f.domain = name and f.token = presented and f.issuer = lease ->> 'issuer' and f.incarnation = lease ->> 'incarnation';
  exception when no_data_found then
    -- The error frees the lock. Two transactions that kept it and then had to raise the fence would deadlock.
    return null;
  end;
  if pg_sequence_last_value('fencing.ended_tenure') is not null then
    if fencing.tenure_id(name, raised) = pg_sequence_last_value('fencing.ended_tenure') then return null; end if;
  end if;
  -- A job's first call directly follows its raise, so it flushes without asking whether the raise is durable. The times
  -- only choose the cheaper branch: both flush the raise and set the limit.
  if transaction_timestamp() - raised < '0.25 ms' and clock_timestamp() - statement_timestamp() < '1 ms'
    and current_setting('transaction_timeout', true) = '0' and current_setting('transaction_read_only') = 'off' then
    was := setval('fencing.flushed', 1) || set_config('transaction_timeout', ms::text, true);
  else
    waited := floor(date_part('epoch', clock_timestamp() - statement_timestamp()) * 1000);
    was := concat(fencing.rely_on(raised_by), fencing.limit_work(ms));
  end if;
  started := set_config('fencing.started', pg_current_xact_id()::text, true);
  was := set_config('fencing.claims', concat_ws(chr(10), started, name, presented), true);
  return format('{"status": "ready", "fences": ["%s"], "message": null, "earlier": null, "waited": %s, "database": "%s", '
    '"transaction": "%s"}', presented, coalesce(waited, 0), fencing.database_id(), started);
end
$$;

-- The general path of fencing.start.
create or replace function fencing.start_general(ms integer, leases text) returns text
language plpgsql set search_path = pg_catalog, pg_temp as $$
declare
  list jsonb := leases;
  lease record;
  done record;
  status text;
  fences text[];
  earlier text;
  writes boolean;
  waited bigint;
  was text;
begin
  if ms is null or ms not between 1 and 86400000 or coalesce(jsonb_array_length(list), 0) = 0 then
    raise exception 'start: ms must be 1 to 86400000, and leases must not be empty' using errcode = '22023';
  end if;
  if current_setting('lock_timeout') = '0' then
    was := set_config('lock_timeout', ms::text, true);
  elsif extract(epoch from current_setting('lock_timeout')::interval) * 1000 > ms then
    was := set_config('lock_timeout', ms::text, true);
  end if;

  status := 'ready';
  writes := false;
  for lease in
    select * from jsonb_to_recordset(list)
      as l(domain text, token bigint, issuer text, incarnation text, shared boolean, raise boolean)
  loop
    -- Early raises take turns. A second one would otherwise queue for the fence just after the first has committed, and
    -- so wait for all the work of its peer.
    if lease.raise is true and coalesce(fencing.highest(lease.domain), 0) < lease.token
      and not pg_try_advisory_xact_lock(1718969205, hashtext(lease.domain)) then
      perform pg_advisory_xact_lock(1718969205, hashtext(lease.domain));
      if current_setting('transaction_isolation') <> 'read committed' then
        raise serialization_failure using message = format('the fence of %s was raised concurrently', lease.domain);
      end if;
    end if;
    -- try_advance evicts with the rights of its owner, which the role of a stale holder need not have granted.
    if coalesce(fencing.highest(lease.domain), 0) < lease.token then
      begin
        if not pg_try_advisory_xact_lock(1718969203, hashtext(lease.domain))
          and not fencing.rejects_raise(lease.domain, lease.token, lease.issuer) then
          perform fencing.evict(lease.domain);
        end if;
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
      was := fencing.set_claim(lease.domain,
        jsonb_build_object('status', 'shared', 'message', format('the lease on %s is shared, so it cannot write', lease.domain)));
    else
      writes := true;
    end if;
  end loop;

  waited := floor(extract(epoch from clock_timestamp() - statement_timestamp()) * 1000);
  was := fencing.limit_work(ms);
  if status = 'ready' and not writes then was := set_config('transaction_read_only', 'on', true); end if;
  return json_build_object('status', status, 'fences', fences, 'message', done.message, 'earlier', earlier, 'waited', waited,
    'database', concat((select s.id from fencing.settings s), '/', encode(convert_to(current_database(), 'UTF8'), 'hex')),
    'transaction', set_config('fencing.started', pg_current_xact_id()::text, true));
end
$$;

-- Makes a commit fail unless fencing.finish comes first, and returns `report`. The work itself may commit, and so may the
-- next user of a connection whose rollback never reached the server. A commit runs every cursor WITH HOLD to its end, so
-- this rule needs no write.
create or replace function fencing.require_finish(report text, leases text) returns text
language plpgsql set search_path = pg_catalog, pg_temp as $$
declare
  was text;
begin
  if current_setting('fencing.unfinished', true) = 'on' then
    raise sqlstate 'FT010' using message = 'this connection is still in the transaction of another fenced call. Nothing '
      'of either call was committed. Give each call a connection of its own, from a pool';
  end if;
  if report::json ->> 'status' = 'ready' and not leases::jsonb @> '[{"raise": true}]' then
    execute 'declare fencing_unfinished no scroll cursor with hold for select fencing.finish(null)';
    was := set_config('fencing.unfinished', 'on', true);
  end if;
  return report;
end
$$;

-- The first statement of a transaction of `fenced`. docs/internals/fenced.md specifies the arguments, the JSON result and
-- the client's part. The fences are locked and the limit is set in one statement, because the client may pause.
--
-- The planner inlines this function. It runs as its caller, with whose rights the general path ends stale sessions.
create or replace function fencing.start(ms integer, leases text) returns text language sql as $$
  select fencing.require_finish(
    coalesce(fencing.start_short(ms, leases::pg_catalog.jsonb), fencing.start_general(ms, leases)), leases)
$$;

-- The last statement before the commit of `fenced`. `started` is the `transaction` that fencing.start returned. The
-- setting ends together with the fence's lock: at a commit, a rollback, or a rollback to an earlier savepoint.
create or replace function fencing.finish(started text) returns boolean language plpgsql as $$
declare
  unfinished pg_catalog.refcursor := 'fencing_unfinished';
  was pg_catalog.text;
begin
  if pg_catalog.current_setting('fencing.started', true) operator(pg_catalog.=) started then
    -- A transaction that began before an upgrade has no cursor.
    if pg_catalog.current_setting('fencing.unfinished', true) operator(pg_catalog.=) 'on' then
      close unfinished;
      was := pg_catalog.set_config('fencing.unfinished', '', true);
    end if;
    return true;
  end if;
  if started is null then
    raise sqlstate 'FT008' using message = 'only the guard may commit a fenced transaction, and only after its work has '
      'succeeded. The transaction was rolled back.';
  end if;
  raise sqlstate 'FT008' using message = 'the work left its fenced transaction by a commit or a rollback. Its later '
    'writes may be committed: check the data, and let fenced end the transaction.';
end
$$;

-- Like fencing.start, for a transaction that a framework has begun and will end. The status is `unsafe` if the rest of
-- that transaction would not be as safe as the work of `fenced`.
create or replace function fencing.advance_all(ms integer, leases text) returns text
language plpgsql set search_path = pg_catalog, pg_temp as $$
declare
  report jsonb := coalesce(fencing.start_short(ms, leases::jsonb), fencing.start_general(ms, leases));
  problem text;
  was text;
begin
  if report ->> 'status' <> 'raised' then return report; end if;
  if current_setting('transaction_isolation') in ('repeatable read', 'serializable') then
    problem := 'this transaction took its snapshot before the fence was raised, so it may miss the last commits of the '
      'previous holder. Use fenced, or read committed. Or call fenced with empty work before the transaction begins, once '
      'for each lease.';
  -- A savepoint that has written holds a transaction id of its own.
  elsif exists (select from pg_lock_status() l where l.pid = pg_backend_pid() and l.locktype = 'transactionid' offset 1) then
    problem := 'the fence cannot be raised in a savepoint, whose rollback would remove it. Use fenced, or join the '
      'outermost transaction.';
  elsif not exists (select from jsonb_array_elements(leases::jsonb) l where l -> 'shared' is distinct from 'true') then
    was := set_config('transaction_read_only', 'on', true);
  end if;
  if problem is null then return report; end if;
  return report || jsonb_build_object('status', 'unsafe', 'message', problem);
end
$$;

-- The two ends of a batch of `write`. The client has already sent its commit, so only an error can stop the batch.
create or replace function fencing.start_batch(ms integer, leases text) returns text
language plpgsql set search_path = pg_catalog, pg_temp as $$
declare
  report text := coalesce(fencing.start_short(ms, leases::jsonb), fencing.start_general(ms, leases));
begin
  if report::json ->> 'status' = 'ready' then return report; end if;
  raise sqlstate 'FT009' using message = 'the fence does not match the lease of this batch';
end
$$;

-- Before PostgreSQL 17, no timeout covers the sum of the statements.
create or replace function fencing.finish_batch() returns boolean
language plpgsql set search_path = pg_catalog, pg_temp as $$
begin
  if date_part('epoch', clock_timestamp()) > nullif(current_setting('fencing.deadline', true), '')::float8 then
    raise query_canceled using message = 'the fenced batch has passed its limit';
  end if;
  return true;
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
  elsif octet_length(reset.domain) not between 1 and 255 then
    raise check_violation using message = 'reset: domain must have 1 to 255 bytes';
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

-- Lists what a role was granted directly on the schema and its objects, in the words of GRANT. PUBLIC has the oid 0.
create or replace function fencing.rights_of(role oid) returns table (privilege text, object text)
language sql stable set search_path = pg_catalog, pg_temp as $$
  select concat(a.privilege_type, o.column_list), o.name from (
    select 'schema fencing', null, coalesce(n.nspacl, acldefault('n', n.nspowner)) from pg_namespace n where n.nspname = 'fencing'
    union all select 'function ' || p.oid::regprocedure, null, coalesce(p.proacl, acldefault('f', p.proowner))
      from pg_proc p where p.pronamespace = 'fencing'::regnamespace and p.prokind <> 'p'
    union all select 'table ' || c.oid::regclass, null, coalesce(c.relacl, acldefault('r', c.relowner))
      from pg_class c where c.relnamespace = 'fencing'::regnamespace and c.relkind in ('r', 'p', 'v', 'm', 'f')
    union all select 'table ' || c.oid::regclass, format(' (%I)', f.attname), f.attacl
      from pg_class c join pg_attribute f on f.attrelid = c.oid
      where c.relnamespace = 'fencing'::regnamespace and not f.attisdropped
  ) o (name, column_list, acl), aclexplode(o.acl) a
  where a.grantee = role
$$;

-- Lets an application's role advance and read fences, and use the outbox if it is installed. The role cannot lower a
-- fence or change a table's protection. Only the owner has access by default, and only the owner may call this.
create or replace function fencing.grant_access(role name) returns void
language plpgsql set search_path = pg_catalog, pg_temp as $$
declare
  grantee oid := (select r.oid from pg_roles r where r.rolname = grant_access.role);
  missing record;
begin
  if grantee is null then
    raise exception 'role % does not exist: create it first', quote_ident(grant_access.role) using errcode = '42704';
  end if;
  for missing in
    select 'USAGE' as privilege, 'schema fencing' as object
    union all select 'EXECUTE', 'function ' || p.oid::regprocedure from pg_proc p
      where p.pronamespace = 'fencing'::regnamespace and p.proname in ('advance', 'try_advance', 'enter',
        'limit_transaction', 'start', 'finish', 'evict', 'claims', 'highest', 'show', 'outbox_put', 'outbox_claim', 'outbox_mark',
        'limit_work', 'flush', 'claims_in', 'set_claim', 'start_batch', 'finish_batch',
        'start_short', 'start_general', 'store_claims', 'enqueue', 'outbox_queue_problem', 'outbox_status', 'outbox_failures',
        'outbox_stalls', 'outbox_note', 'rejects_raise', 'advance_all')
    union all select 'SELECT', 'table ' || c.oid::regclass from pg_class c
      where c.relnamespace = 'fencing'::regnamespace
        and c.relname in ('settings', 'fence', 'observation', 'observed', 'protected')
    except select * from fencing.rights_of(grantee)
  loop
    execute format('grant %s on %s to %I', missing.privilege, missing.object, grant_access.role);
  end loop;
end
$$;

-- Gives objects the owner of the function `model`, and with `grants` also its callers. What an upgrade adds belongs to the
-- role that runs it, such as a superuser. The older functions run as their own owner, who could not use it.
create or replace function fencing.own_like(model regproc, grants boolean, variadic names text[]) returns void
language plpgsql set search_path = pg_catalog, pg_temp as $$
declare
  owner regrole := (select p.proowner from pg_proc p where p.oid = model);
  statement text;
begin
  for statement in
    select format('alter function %s owner to %s', p.oid::regprocedure, owner) from pg_proc p
      where p.pronamespace = 'fencing'::regnamespace and p.proname = any(names) and p.proowner <> owner
    union all select format('alter table %s owner to %s', c.oid::regclass, owner) from pg_class c
      where c.relnamespace = 'fencing'::regnamespace and c.relname = any(names) and c.relowner <> owner
    union all select format('grant execute on function fencing.%I to %s', name, a.grantee::regrole)
        || case when a.is_grantable then ' with grant option' else '' end
      from pg_proc p, aclexplode(p.proacl) a, unnest(names) name
      where grants and p.oid = model and a.grantee not in (0, p.proowner) and not exists (
        select from pg_proc named, aclexplode(named.proacl) has
        where named.oid = to_regproc('fencing.' || name) and has.grantee = a.grantee and has.is_grantable >= a.is_grantable)
  loop
    perform fencing.alter_briefly(statement);
  end loop;
end
$$;

-- Leaves to the roles without a grant only what gives them no power over a fence. Every file ends with this call.
create or replace function fencing.set_public_rights() returns void
language plpgsql set search_path = pg_catalog, pg_temp as $$
declare
  statement text;
begin
  for statement in
    with wanted (privilege, object) as (
      select 'USAGE', 'schema fencing'
      union all select 'EXECUTE', 'function ' || p.oid::regprocedure from pg_proc p
        where p.pronamespace = 'fencing'::regnamespace and p.proname in (
          -- Work may end under any role, as with SET LOCAL ROLE for row-level security.
          'finish', 'finish_batch',
          -- The callers of the other functions may have grants for a fixed list, which lacks these helpers.
          'require_finish', 'publish_deadline', 'compatible_from', 'drop_old_constraints', 'rights_of', 'triggers', 'row_check',
          'trigger_changes', 'register', 'retired', 'drop_retired', 'protected_roots', 'trigger_args', 'has_random_value',
          'has_old_triggers', 'awaits_only_upgrade', 'holds_table_lock', 'upgrade_table', 'upgrade_sql', 'upgrade_tables')
      -- Every role can read the same settings in pg_trigger.
      union all select t.privilege, 'table ' || t.name
        from (values ('SELECT', 'fencing.protection'), ('SELECT', 'fencing.own_protection'), ('DELETE', 'fencing.own_protection'))
          t (privilege, name)
        where to_regclass(t.name) is not null
    ), present as (
      select * from fencing.rights_of(0)
    )
    select format('revoke %s on %s from public', r.privilege, r.object) from (table present except table wanted) r
    union all select format('grant %s on %s to public', r.privilege, r.object) from (table wanted except table present) r
  loop
    execute statement;
  end loop;
end
$$;

end definitions;

perform fencing.own_like('fencing.try_advance', false, 'full_issuer', 'grant_access', 'tenure_id', 'check_snapshot',
  'ended_tenure', 'ended_by', 'highest_floor', 'flushed', 'floor_of', 'rely_on', 'claim_of', 'alter_briefly', 'own_like',
  'compatible_from', 'publish_deadline', 'connection_lease', 'claim_for_write', 'add_fence', 'database_id',
  'add_snapshot_trigger', 'drop_old_constraints', 'set_public_rights', 'is_installed', 'rights_of', 'require_finish');
-- A role that was granted an older version may use `fenced` too.
perform fencing.own_like('fencing.enter', true, 'start', 'finish', 'evict', 'claims');
perform fencing.own_like('fencing.start', true, 'limit_work', 'flush', 'claims_in', 'set_claim',
  'start_batch', 'finish_batch', 'start_short', 'start_general', 'store_claims', 'rejects_raise', 'advance_all');
perform fencing.set_public_rights();

end
$file$;

-- A transactional outbox for irreversible effects, for clients in any language. The guarded transaction records a
-- message. After the commit, a dispatcher with its own lease delivers it. Apply this file after fencing.sql from the
-- same package. It is idempotent.
--
--   begin;                                                     -- the producer, under its own lease
--   select fencing.advance('orders/eu', 1796000000000041);
--   update ...;
--   select fencing.enqueue('mail', 'orders/eu', '{"to": "ann"}');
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

-- The file is one block, so that it can skip itself if a newer, compatible version is installed.
do $file$
declare
  installed integer;
begin

perform pg_catalog.pg_advisory_xact_lock(1718969203, 0);
select s.version into installed from fencing.settings s;
if installed > 11 then
  if fencing.compatible_from(installed) <= 11 then return; end if;
end if;
if installed is distinct from 11 then
  raise exception 'this file needs version 11 of fencing: apply fencing.sql of the same package first';
end if;

-- A run with nothing to change must run no DDL. `npm run generate` writes the arguments below from this file.
<<definitions>>
begin
if pg_catalog.to_regproc('fencing.is_installed') is not null then
  exit definitions when fencing.is_installed('5d98a07d45a66a889370033e813bc1a660e7792ab3a2a6f278a7fe658c35d01a',
    'outbox_keep_turn outbox_add_turns outbox_token outbox_queue_problem outbox_put enqueue outbox_setting
    outbox_report outbox_give_up outbox_pause_end outbox_heartbeat outbox_next outbox_requeue outbox_delete
    outbox_claim outbox_mark outbox_status outbox_failures outbox_note outbox_overdue outbox_stalls outbox_retry
    outbox outbox_turn outbox_large outbox_queue outbox_pending outbox_blocking outbox_turn_due outbox_set_aside
    added changed removed');
end if;

-- Delivered messages are deleted. The states of the others:
--   pending    The message is waiting for delivery.
--   parked     The dispatcher gave up. An operator should check `error`.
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
  -- The number of claims, and the dispatcher's token in the latest one until its failure is marked.
  attempts integer not null default 0,
  claimed_by bigint,
  retry_at timestamptz not null default pg_catalog.clock_timestamp(),
  error text
);

-- The domains that wait for a delivery, so that a claim need not search the messages. Every domain with a pending
-- message has a turn. It may have several, because a unique key would make producers wait for each other.
create table if not exists fencing.outbox_turn (
  queue text collate "C",
  domain text collate "C",
  id uuid default pg_catalog.gen_random_uuid(),
  -- The message for which the domain has queued. Null marks a turn that is about to end.
  position bigint,
  due_at timestamptz not null,
  primary key (queue, domain, id)
);

-- The domains whose next message is large, and found all places for large messages taken. Later claims skip them without
-- measuring the payload again. A new column of the turns would make the upgrade wait for every producer and every dump.
create table if not exists fencing.outbox_large (
  queue text collate "C",
  domain text collate "C",
  primary key (queue, domain)
);

-- What a queue's dispatchers leave for their successors and for fencing.outbox_stalls.
create table if not exists fencing.outbox_queue (
  queue text collate "C" primary key,
  -- The time of a recent claim, even an empty one. It is renewed every ten seconds.
  served_at timestamptz,
  -- The pause that the receiver has asked for, and the message that got this response.
  paused_until timestamptz,
  paused_by uuid,
  -- The last reason that a dispatcher gave for not serving the queue.
  note text,
  noted_at timestamptz
);

-- Keeps the turns right for every writer, including an operator's own statements.
create or replace function fencing.outbox_keep_turn() returns trigger
language plpgsql security definer set search_path = pg_catalog, pg_temp set enable_seqscan = off as $$
begin
  if tg_op <> 'INSERT' then
    update fencing.outbox_turn t set due_at = transaction_timestamp()
      where t.queue = old.queue and t.domain = old.domain and t.due_at <> transaction_timestamp() and t.id = (
        select u.id from fencing.outbox_turn u where u.queue = old.queue and u.domain = old.domain order by u.id limit 1);
  end if;
  if new.state is distinct from 'pending' then return null; end if;
  -- The lock keeps a claim from ending the turn before this message is visible. At a stricter level, it could fail the
  -- producer's transaction.
  if current_setting('transaction_isolation') = 'read committed' then
    perform from fencing.outbox_turn t where t.queue = new.queue and t.domain = new.domain and t.position is not null
      order by t.id limit 1 for key share skip locked;
    if found then return null; end if;
  end if;
  insert into fencing.outbox_turn (queue, domain, position, due_at)
    values (new.queue, new.domain, new.position, clock_timestamp());
  return null;
end
$$;

-- Adds the turns of messages that are from an older schema, or were copied without triggers.
create or replace function fencing.outbox_add_turns() returns void language sql set search_path = pg_catalog, pg_temp as $$
  insert into fencing.outbox_turn (queue, domain, position, due_at)
    select o.queue, o.domain, min(o.position), min(o.retry_at) from fencing.outbox o
    where o.state = 'pending'
      and not exists (select from fencing.outbox_turn t where t.queue = o.queue and t.domain = o.domain)
    group by o.queue, o.domain
$$;

-- CREATE INDEX IF NOT EXISTS and CREATE OR REPLACE VIEW would take their locks even with nothing to change.
do $$
begin
  if pg_catalog.to_regclass('fencing.outbox_pending') is null then
    create index outbox_pending on fencing.outbox (queue, domain, position) where state = 'pending';
  end if;
  if pg_catalog.to_regclass('fencing.outbox_blocking') is null then
    -- A message keeps the rules under which it was claimed, so they also hold during the turn of an older dispatcher.
    perform fencing.alter_briefly(
      'alter table fencing.outbox add keep_order boolean not null default false, add give_up_at timestamptz');
    create index outbox_blocking on fencing.outbox (queue, domain, position) where state = 'parked' and keep_order;
    -- The predicate is always true. It keeps the planner from using this index to find a domain.
    create index if not exists outbox_turn_due on fencing.outbox_turn (queue, due_at) where due_at < 'infinity';
    create trigger added after insert on fencing.outbox for each row execute function fencing.outbox_keep_turn();
    create trigger changed after update on fencing.outbox for each row
      when (new.state <> old.state or new.retry_at < old.retry_at or (new.queue, new.domain) <> (old.queue, old.domain))
      execute function fencing.outbox_keep_turn();
    create trigger removed after delete on fencing.outbox for each row
      when (old.state = 'parked' or old.retry_at > pg_catalog.clock_timestamp())
      execute function fencing.outbox_keep_turn();
    -- A subscriber of logical replication needs turns too.
    alter table fencing.outbox enable always trigger added, enable always trigger changed;
    -- An old snapshot misses the messages that committed before the lock. This row makes the next claim look again.
    if pg_catalog.current_setting('transaction_isolation') <> 'read committed' then
      insert into fencing.outbox_turn (queue, domain, due_at) values ('', '', 'infinity');
    end if;
  end if;
  -- For operators: the parked and cancelled messages. To discard one, delete its row from fencing.outbox.
  if pg_catalog.to_regclass('fencing.outbox_set_aside') is null then
    create view fencing.outbox_set_aside as
      select id, queue, domain, token, payload, created_at, state, attempts, error from fencing.outbox
      where state <> 'pending' order by position;
  end if;
end
$$;

-- Returns the token with which this transaction advanced the domain. Fails if it has not done so.
create or replace function fencing.outbox_token(domain text, what text) returns bigint
language plpgsql set search_path = pg_catalog, pg_temp as $$
declare
  claim jsonb := fencing.claim_for_write(outbox_token.domain);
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

-- Returns why no lease can name this queue, or null.
create or replace function fencing.outbox_queue_problem(queue text) returns text language sql stable as $$
  select case when queue is null or pg_catalog.octet_length(queue) > 200
      or queue collate "C" !~ '^[A-Za-z0-9._~:@+=-]+(/[A-Za-z0-9._~:@+=-]+)*$'
    then pg_catalog.format('no dispatcher can serve the queue %L: use 1 to 200 letters, digits and ._~:@+=- in segments '
      'separated by single slashes', pg_catalog.left(queue, 201)) end
$$;

-- Adds a message and returns its id. Once the transaction commits, the message is delivered even if the lease ends.
-- With `cancel_if_superseded`, it is cancelled if the domain accepts a higher token before a dispatcher claims it.
create or replace function fencing.outbox_put(
  queue text, domain text, payload jsonb, cancel_if_superseded boolean default false
) returns uuid language plpgsql security definer set search_path = pg_catalog, pg_temp as $$
declare
  given uuid;
  problem text := fencing.outbox_queue_problem(outbox_put.queue);
  bytes integer := octet_length(outbox_put.payload::text);
begin
  -- A dispatcher with the tokens of another coordinator can serve any name.
  if problem is not null then raise warning '%', problem; end if;
  -- A dispatcher may never finish reading a larger payload, which would block its domain.
  if bytes > 16 * 1024 * 1024 then
    raise program_limit_exceeded using message = format('a payload for the queue %s has %s bytes, but the limit is 16 MiB. '
      'Store the data elsewhere, and enqueue a reference', outbox_put.queue, bytes);
  end if;
  insert into fencing.outbox as o (queue, domain, token, payload, cancel_if_superseded)
    values (outbox_put.queue, outbox_put.domain, fencing.outbox_token(outbox_put.domain, 'outbox_put'), outbox_put.payload,
      outbox_put.cancel_if_superseded)
    returning o.id into given;
  return given;
end
$$;

-- Works like outbox_put, but takes the JSON as text, and rejects a queue that no dispatcher can serve.
create or replace function fencing.enqueue(
  queue text, domain text, payload text, cancel_if_superseded boolean default false
) returns text language plpgsql as $$
declare
  problem text := coalesce(fencing.outbox_queue_problem(queue),
    case when payload is null then 'the payload is missing: give a JSON text' end);
begin
  if problem is not null then raise invalid_parameter_value using message = problem; end if;
  return fencing.outbox_put(queue, domain, payload::jsonb, cancel_if_superseded);
end
$$;

-- outbox_claim and outbox_mark read further options from the JSON in the setting fencing.outbox_options, and add the
-- messages that they park to fencing.outbox_parked. New signatures would escape the grants and revocations of the old.
--   delivered       The ids of delivered messages, separated by spaces. A claim first deletes them.
--   busy            The domains with a delivery in flight, which a claim skips.
--   resume          Whether `busy` is complete. The dispatcher has then never received any other unmarked claim of its
--                   token, so repeating that claim is no new attempt.
--   keep_order      Whether a claimed message blocks its domain even when it is parked.
--   retry_for_ms    How long a claimed message is retried. It replaces max_attempts.
--   attempt         The attempt that is marked as failed. A mark that arrives during a later one changes nothing.
--   retry_after_ms  The shortest delay after that failure.
--   pause_ms        How long no message of the queue is claimed after that failure.
--   large_rows      How many of the claimed messages may be large. The claim then returns null for their payloads.
--   payload_of      The id of such a message. outbox_claim only returns it with its payload. That needs no fence, so a
--                   slow transfer blocks nobody.
create or replace function fencing.outbox_setting(name text) returns jsonb language sql as $$
  select nullif(current_setting('fencing.outbox_' || name, true), '')::jsonb
$$;

-- An empty report tells a dispatcher that the schema knows the options.
create or replace function fencing.outbox_report(parked jsonb) returns text language sql as $$
  select set_config('fencing.outbox_parked', (coalesce(fencing.outbox_setting('parked'), '[]') || parked)::text, true)
$$;

-- Parks messages and reports them. With a null `keeps_order`, each keeps the rule under which it was claimed.
create or replace function fencing.outbox_give_up(positions bigint[], keeps_order boolean) returns void
language plpgsql as $$
declare
  report jsonb;
begin
  with parked as (
    update fencing.outbox o set state = 'parked', keep_order = coalesce(keeps_order, o.keep_order),
        error = coalesce(o.error, 'claimed, and no dispatcher lived to mark it')
      where o.position = any(positions) returning o.id, o.domain, o.attempts, o.error
  )
  select jsonb_agg(p) into report from parked p;
  perform fencing.outbox_report(report);
end
$$;

-- Returns the end of a queue's pause, or null. An operator ends it early by retrying or discarding its message.
create or replace function fencing.outbox_pause_end(queue text) returns timestamptz language plpgsql as $$
begin
  return (select q.paused_until from fencing.outbox_queue q
    where q.queue = outbox_pause_end.queue and q.paused_until > clock_timestamp()
      and q.paused_until <= (select o.retry_at from fencing.outbox o where o.id = q.paused_by));
end
$$;

-- Records that a dispatcher serves the queue.
create or replace function fencing.outbox_heartbeat(queue text) returns void language plpgsql as $$
begin
  -- Concurrent claims must not wait for each other.
  if not pg_try_advisory_xact_lock(1718969207, hashtext(queue)) then return; end if;
  insert into fencing.outbox_queue (queue, served_at) values (outbox_heartbeat.queue, clock_timestamp())
    on conflict on constraint outbox_queue_pkey do update set served_at = excluded.served_at;
end
$$;

-- Left over from earlier versions.
drop function if exists fencing.outbox_park(fencing.outbox, text);
drop function if exists fencing.outbox_end_turn(fencing.outbox_turn, boolean);
drop function if exists fencing.outbox_head(fencing.outbox_turn);

-- Returns a domain's oldest pending message, and when it is due. A parked message that keeps the order blocks it.
-- The planner inlines this function. With an equality for the domain, it may search the whole primary key.
create or replace function fencing.outbox_next(of_queue text, of_domain text)
returns table (location tid, id uuid, "position" bigint, due_at timestamptz) language sql stable as $$
  select o.ctid, o.id, o.position, coalesce((
      select 'infinity'::timestamptz from fencing.outbox p
      where p.queue = o.queue and p.domain = o.domain and p.state = 'parked' and p.keep_order
        and (p.position < o.position) is true limit 1), o.retry_at)
  from fencing.outbox o
  where o.queue = of_queue and o.domain between of_domain and of_domain and o.state = 'pending'
  order by o.domain, o.position limit 1
$$;

-- Lets each domain queue again for its next message, behind the others and with one turn. A domain without a message
-- loses its turns. This function waits for no lock, so a turn on which an open producer relies stays.
create or replace function fencing.outbox_requeue(of_queue text, domains text[]) returns void language plpgsql as $$
declare
  moment timestamptz := clock_timestamp();
  -- For each domain. It bounds the time of one call, and a later claim meets the remaining turns.
  max_turns integer := greatest(100000 / cardinality(domains), 2);
  -- The turns that move, with their new values.
  moved tid[];
  positions bigint[];
  times timestamptz[];
  idle tid[];
  has_spares boolean;
begin
  select array_agg(t.ctid) filter (where n.position is not null), array_agg(n.position) filter (where n.position is not null),
      array_agg(n.due_at) filter (where n.position is not null), array_agg(t.ctid) filter (where n.position is null),
      bool_or(t.number > 1)
    into moved, positions, times, idle, has_spares
    from unnest(domains) d (domain)
    left join lateral fencing.outbox_next(of_queue, d.domain) n on true
    cross join unnest(case when n.position is null
      then array(select t.ctid from fencing.outbox_turn t
        where t.queue = of_queue and t.domain = d.domain limit max_turns for update skip locked)
      else array(select t.ctid from fencing.outbox_turn t
        where t.queue = of_queue and t.domain = d.domain limit max_turns for no key update skip locked)
      end) with ordinality t (ctid, number);

  if has_spares then
    delete from fencing.outbox_turn where ctid = any(array(select t.ctid from fencing.outbox_turn t
      where t.ctid = any(array(select unnest((array_agg(distinct m.turn))[2:])
        from unnest(moved, positions) m (turn, position) group by m.position))
      for update skip locked));
  end if;
  if moved is not null then
    -- The limit bounds the delay after a change that missed this turn.
    update fencing.outbox_turn t
      set position = positions[i], due_at = least(greatest(times[i], moment), moment + interval '5 minutes')
      from generate_subscripts(moved, 1) i where t.ctid = moved[i];
  end if;
  if idle is null then return; end if;

  -- An older snapshot misses a producer that committed just before the lock, so a later transaction looks once more.
  if current_setting('transaction_isolation') <> 'read committed' then
    insert into fencing.outbox_turn (queue, domain, due_at)
      select distinct t.queue, t.domain, moment from fencing.outbox_turn t
      where t.ctid = any(idle) and (t.position is not null or t.due_at >= transaction_timestamp());
  end if;
  -- At read committed, this new statement sees that commit.
  delete from fencing.outbox_turn t
    where t.ctid = any(idle) and (select n.position from fencing.outbox_next(of_queue, t.domain) n) is null;
end
$$;

-- Deletes the delivered messages that are pending under this token's claim. Returns whether there were any.
create or replace function fencing.outbox_delete(of_queue text, by_token bigint, ids uuid[]) returns boolean
language plpgsql as $$
declare
  domains text[];
begin
  with deleted as (
    delete from fencing.outbox o
    where o.id = any(ids) and (o.queue = of_queue and o.claimed_by = by_token and o.state = 'pending') is true
    returning o.domain
  )
  select array_agg(d.domain) into domains from deleted d;
  if domains is null then return false; end if;
  perform fencing.outbox_requeue(of_queue, domains);
  return true;
end
$$;

-- Claims the due messages of a queue. Only the oldest pending message of each domain is eligible, which preserves the
-- order. A claim counts as an attempt. A message that is still pending after `max_attempts` claims is parked.
-- A claim ends once it has returned 1 MiB or a large payload, so that the transfer fits the transaction's time limit.
--
-- Each round reads as many turns as messages are still wanted, sorts them into sets, and changes each set with one
-- statement. The planner's settings keep a plan that was made for an empty queue fit for a backlog.
create or replace function fencing.outbox_claim(
  queue text, max_rows integer, max_attempts integer,
  out id uuid, out domain text, out token bigint, out payload jsonb, out attempt integer
) returns setof record language plpgsql security definer set search_path = pg_catalog, pg_temp
set enable_seqscan = off set enable_bitmapscan = off set enable_sort = off set jit = off
set plan_cache_mode = force_generic_plan as $$
#variable_conflict use_column
declare
  large_bytes constant integer := 256 * 1024;
  options jsonb := fencing.outbox_setting('options');
  by_token bigint;
  resumed_token bigint;
  keeps_order boolean := options ->> 'keep_order';
  retry_for interval := (options ->> 'retry_for_ms')::bigint * interval '1 ms';
  large_rows integer := options ->> 'large_rows';
  bytes_left integer := 1024 * 1024;
  -- A long run of cancelled messages must not exceed the transaction's time limit. The next claim continues it.
  ends_at timestamptz := clock_timestamp() + interval '1 second';
  skipped text[];
  delivered uuid[] := string_to_array(options ->> 'delivered', ' ');
  has_large_waiting boolean;
  lacks_turns boolean;
  last_served timestamptz;
  pause_end timestamptz;
  was text;
begin
  if options ->> 'payload_of' is not null then
    return query select o.id, o.domain, o.token, o.payload, o.attempts from fencing.outbox o
      where o.id = (options ->> 'payload_of')::uuid and (o.queue = outbox_claim.queue and o.state = 'pending') is true;
    return;
  end if;
  by_token := fencing.outbox_token('outbox/' || outbox_claim.queue, 'outbox_claim');
  if (options ->> 'resume')::boolean then resumed_token := by_token; end if;
  was := fencing.outbox_report('[]');
  select array(select jsonb_array_elements_text(options -> 'busy')),
      exists (select from fencing.outbox_large l where l.queue = outbox_claim.queue),
      exists (select from fencing.outbox_turn t where t.queue = ''),
      q.served_at, q.paused_until
    into skipped, has_large_waiting, lacks_turns, last_served, pause_end
    from (select) one left join fencing.outbox_queue q on q.queue = outbox_claim.queue;
  if delivered <> '{}' then was := fencing.outbox_delete(outbox_claim.queue, by_token, delivered); end if;
  if lacks_turns then
    delete from fencing.outbox_turn t where t.queue = '';
    if found then perform fencing.outbox_add_turns(); end if;
  end if;
  if (clock_timestamp() - last_served between interval '0' and interval '10 seconds') is not true then
    perform fencing.outbox_heartbeat(outbox_claim.queue);
  end if;
  if pause_end > clock_timestamp() and fencing.outbox_pause_end(outbox_claim.queue) is not null then return; end if;

  while coalesce(max_rows, 1) > 0 and bytes_left > 0 and clock_timestamp() < ends_at loop
    declare
      moment timestamptz := clock_timestamp();
      turn record;
      bytes integer;
      claimed_rows integer;
      -- Domains.
      visited text[];
      requeued text[];
      deferred text[];
      -- Messages. A domain with two turns can add the same one twice.
      cancelled bigint[];
      parked bigint[];
      claimed tid[];
      omitted bigint[] := '{}';
    begin
      for turn in
        select t.domain, m.ctid, m.position, m.payload, case
            when n.position is null then 'empty'
            when m.state is distinct from 'pending' then 'locked'
            when m.cancel_if_superseded and m.token < (select f.token from fencing.fence f where f.domain = m.domain)
              then 'superseded'
            when m.attempts >= max_attempts and m.give_up_at is null and retry_for is null
              and (m.claimed_by = resumed_token) is not true then 'exhausted'
            when m.position is distinct from t.position or greatest(n.due_at, m.retry_at) > t.due_at then 'early'
            else 'due' end as verdict
        from (
          select t.domain, t.position, t.due_at from fencing.outbox_turn t
          where t.queue = outbox_claim.queue and t.due_at <= moment and t.due_at < 'infinity'
            and t.domain not in (select unnest(skipped))
            and (large_rows is distinct from 0
              or not exists (select from fencing.outbox_large l where l.queue = t.queue and l.domain = t.domain))
          order by t.due_at limit max_rows for no key update skip locked
        ) t
        left join lateral fencing.outbox_next(outbox_claim.queue, t.domain) n on true
        -- An operator's open transaction may hold the message.
        left join lateral (select o.ctid, o.* from fencing.outbox o where o.ctid = n.location for update skip locked) m on true
      loop
        visited := visited || turn.domain;
        case turn.verdict
          when 'due' then
            -- The stored size costs nothing to read, but compression can hide a large text.
            bytes := case when pg_column_size(turn.payload) > large_bytes then pg_column_size(turn.payload)
              else octet_length(turn.payload::text) end;
            if bytes <= large_bytes or large_rows is null then
              bytes_left := case when bytes > large_bytes then 0 else bytes_left - bytes end;
            elsif large_rows > 0 then
              large_rows := large_rows - 1;
              omitted := omitted || turn.position;
            else
              deferred := deferred || turn.domain;
              continue;
            end if;
            claimed := claimed || turn.ctid;
          when 'superseded' then cancelled := cancelled || turn.position;
          when 'exhausted' then parked := parked || turn.position;
          when 'early', 'empty' then requeued := requeued || turn.domain;
          when 'locked' then null;
        end case;
        if turn.verdict in ('due', 'empty', 'locked') then skipped := skipped || turn.domain; end if;
        exit when bytes_left <= 0 or clock_timestamp() >= ends_at;
      end loop;
      exit when visited is null;

      if has_large_waiting then
        delete from fencing.outbox_large l where l.queue = outbox_claim.queue and l.domain = any(visited);
      end if;
      if deferred is not null then
        insert into fencing.outbox_large select outbox_claim.queue, unnest(deferred) on conflict do nothing;
      end if;
      if cancelled is not null then
        update fencing.outbox o set state = 'cancelled', error = concat(
            format('superseded by token %s before it was claimed', fencing.highest(o.domain)),
            -- An earlier attempt may have reached the receiver.
            case when o.attempts > 0 then format(' again, after %s attempts', o.attempts) end, ': ' || o.error)
          where o.position = any(cancelled);
      end if;
      if parked is not null then
        perform fencing.outbox_give_up(parked, keeps_order);
      end if;
      if requeued is not null then
        perform fencing.outbox_requeue(outbox_claim.queue, array(select distinct unnest(requeued)));
      end if;
      if claimed is not null then
        return query update fencing.outbox o
          set attempts = case when o.claimed_by = resumed_token then greatest(o.attempts, 1) else o.attempts + 1 end,
            claimed_by = by_token, keep_order = coalesce(keeps_order, o.keep_order),
            give_up_at = coalesce(o.give_up_at, moment + retry_for)
          where o.ctid = any(claimed)
          returning o.id, o.domain, o.token, case when o.position <> all(omitted) then o.payload end, o.attempts;
        get diagnostics claimed_rows = row_count;
        max_rows := max_rows - claimed_rows;
      end if;
      -- With every turn claimed, the round has either met the limit or run out of turns.
      exit when claimed_rows = cardinality(visited);
    end;
  end loop;
end
$$;

-- Records the result for a message that this token has claimed. Without `error`, the message is deleted. Otherwise it
-- is parked if this was the last attempt, or retried after a delay that doubles from one second up to five minutes.
-- A `max_attempts` of 0 always parks it. Returns false if the message is not pending under this token's claim.
create or replace function fencing.outbox_mark(
  queue text, id uuid, error text default null, max_attempts integer default 10
) returns boolean language plpgsql security definer set search_path = pg_catalog, pg_temp
set enable_seqscan = off set enable_bitmapscan = off set enable_sort = off set jit = off
set plan_cache_mode = force_generic_plan as $$
declare
  options jsonb := fencing.outbox_setting('options');
  by_token bigint := fencing.outbox_token('outbox/' || outbox_mark.queue, 'outbox_mark');
  message fencing.outbox;
  delay interval;
  pause interval;
  failed_at timestamptz;
begin
  perform fencing.outbox_report('[]');
  if outbox_mark.error is null then return fencing.outbox_delete(outbox_mark.queue, by_token, array[outbox_mark.id]); end if;
  select * into message from fencing.outbox o where o.id = outbox_mark.id for update;
  if (message.queue, message.claimed_by, message.state) is distinct from (outbox_mark.queue, by_token, 'pending')
    or message.attempts <> (options ->> 'attempt')::integer then
    return false;
  end if;
  delay := make_interval(secs => least(2.0 ^ least(message.attempts - 1, 9), 300));
  -- Jitter spreads the retries after an outage. It would shorten the span that a number of attempts covers.
  if message.give_up_at is not null then delay := delay * (1 - random() / 4); end if;
  delay := greatest(delay, (options ->> 'retry_after_ms')::bigint * interval '1 ms');
  pause := (options ->> 'pause_ms')::bigint * interval '1 ms';
  failed_at := clock_timestamp();
  update fencing.outbox o set error = outbox_mark.error, claimed_by = null, retry_at = failed_at + greatest(delay, pause)
    where o.position = message.position;
  if pause > interval '0' then
    insert into fencing.outbox_queue (queue, paused_until, paused_by) values (message.queue, failed_at + pause, message.id)
      on conflict on constraint outbox_queue_pkey
      do update set paused_until = excluded.paused_until, paused_by = excluded.paused_by
      where excluded.paused_until > coalesce(fencing.outbox_pause_end(message.queue), failed_at);
  end if;
  if max_attempts = 0 or coalesce(message.give_up_at <= clock_timestamp(), message.attempts >= max_attempts) then
    perform fencing.outbox_give_up(array[message.position], null);
  end if;
  return true;
end
$$;

-- Describes one queue, or with null each queue that has messages. It reads all their messages, and shows no payload.
create or replace function fencing.outbox_status(
  only_queue text default null, out queue text, out pending bigint, out failing bigint, out parked bigint,
  out cancelled bigint, out oldest_id uuid, out oldest_domain text, out oldest_age interval
) returns setof record language sql stable security definer set search_path = pg_catalog, pg_temp as $$
  select q.queue, q.pending, q.failing, q.parked, q.cancelled, o.id, o.domain, statement_timestamp() - o.created_at
  from (
    select queue, count(*) filter (where state = 'pending') as pending,
      count(error) filter (where state = 'pending') as failing, count(*) filter (where state = 'parked') as parked,
      count(*) filter (where state = 'cancelled') as cancelled, min(position) filter (where state = 'pending') as oldest
    from fencing.outbox where only_queue is null or queue = only_queue group by queue
  ) q left join fencing.outbox o on o.position = q.oldest order by q.queue
$$;

-- Lists a queue's parked, failing and cancelled messages, in that order and without their payloads.
create or replace function fencing.outbox_failures(
  only_queue text, max_rows integer,
  out id uuid, out domain text, out state text, out blocks boolean, out attempts integer, out error text
) returns setof record language sql stable security definer set search_path = pg_catalog, pg_temp as $$
  select id, domain, state, state = 'pending' or state = 'parked' and keep_order, attempts, error from fencing.outbox
  where queue = only_queue and (state <> 'pending' or error is not null)
  order by state <> 'parked', state = 'cancelled', not keep_order, position limit max_rows
$$;

-- Stores why a dispatcher cannot serve a queue. It needs no lease, because the lack of one may be the reason.
create or replace function fencing.outbox_note(queue text, note text) returns void
language sql security definer set search_path = pg_catalog, pg_temp set lock_timeout = '1s' as $$
  insert into fencing.outbox_queue (queue, note, noted_at) values (queue, left(note, 1000), clock_timestamp())
    on conflict on constraint outbox_queue_pkey do update set note = excluded.note, noted_at = excluded.noted_at
$$;

-- Explains why a message has been due for over a minute, although a dispatcher serves its queue.
create or replace function fencing.outbox_overdue(only_queue text, out cause text, out detail text)
returns setof record language plpgsql as $$
declare
  turn fencing.outbox_turn;
  head record;
  backend integer;
begin
  select * into turn from fencing.outbox_turn t
    where t.queue = only_queue and t.due_at < clock_timestamp() - interval '1 minute'
      and exists (select from fencing.outbox o where o.queue = t.queue and o.domain = t.domain and o.state = 'pending')
    order by t.due_at limit 1;
  if not found then return; end if;
  select * into head from fencing.outbox_next(turn.queue, turn.domain);

  -- The dispatcher locks messages too, and its lock of the queue's fence identifies it.
  with locks as materialized (select * from pg_locks where granted)
  select l.pid into backend from locks l join fencing.outbox o on o.xmax = l.transactionid
    where o.position = head.position and not exists (select from locks f
      where f.pid = l.pid and f.locktype = 'advisory' and f.objid = hashtext('outbox/' || only_queue)::oid);
  if found then
    return query select 'locked', format('an open transaction of database process %s locks message %s: end it', backend, head.id);
    return;
  end if;

  return query select 'slow', format('message %s of %s has been due for %s s: the receiver or the database does not keep up',
    head.id, turn.domain, floor(extract(epoch from clock_timestamp() - turn.due_at)));
  return query select 'old_snapshot', format('database process %s holds a snapshot that is %s transactions old, which slows '
      'every claim: end its transaction or its dump', a.pid, age(a.backend_xmin))
    from pg_stat_activity a where a.datname = current_database() and age(a.backend_xmin) > 5000
    order by age(a.backend_xmin) desc limit 1;
end
$$;

-- Lists the reasons why pending messages of a queue are not being delivered.
-- docs/operations/outbox.md describes each cause.
create or replace function fencing.outbox_stalls(only_queue text, out cause text, out detail text)
returns setof record language plpgsql security definer set search_path = pg_catalog, pg_temp as $$
declare
  known fencing.outbox_queue;
  pause_end timestamptz := fencing.outbox_pause_end(only_queue);
begin
  if pg_is_in_recovery() or current_setting('default_transaction_read_only')::boolean then
    return query select 'read_only', 'this address leads to a standby or is read-only: a sender needs the primary';
  end if;
  if not exists (select from fencing.outbox o where o.queue = only_queue and o.state = 'pending') then return; end if;

  select * into known from fencing.outbox_queue q where q.queue = only_queue;
  if known.served_at is null or known.served_at < clock_timestamp() - interval '30 seconds' then
    return query select 'no_sender', concat('no sender has served this queue',
      ' for ' || floor(extract(epoch from clock_timestamp() - known.served_at)) || ' s',
      case when known.noted_at > coalesce(known.served_at, '-infinity')
        then format('. One reported %s s ago: %s', floor(extract(epoch from clock_timestamp() - known.noted_at)), known.note)
        else ': start fencepost outbox run, or read its log' end);
  elsif pause_end is null then
    return query select * from fencing.outbox_overdue(only_queue);
  end if;

  return query select 'paused', format('the queue pauses for another %s s, unless message %s is retried: %s',
      ceil(extract(epoch from pause_end - clock_timestamp())), o.id, o.error)
    from fencing.outbox o where o.id = known.paused_by and pause_end is not null;
  return query select 'failing', format('message %s of %s has failed: %s', o.id, o.domain, o.error)
    from fencing.outbox o where o.queue = only_queue and o.state = 'pending' and o.error is not null
    order by o.position limit 1;
  return query select 'parked', format('message %s blocks %s: run fencepost outbox retry or discard', p.id, p.domain)
    from fencing.outbox p where p.queue = only_queue and p.state = 'parked' and p.keep_order and exists (
      select from fencing.outbox o
      where o.queue = p.queue and o.domain = p.domain and o.state = 'pending' and o.position > p.position)
    order by p.position limit 1;
  return query select 'unscheduled', format('no claim can find the messages of %s, as after a partial restore: run '
      'fencepost fence migrate', o.domain)
    from fencing.outbox o where o.queue = only_queue and o.state = 'pending'
      and not exists (select from fencing.outbox_turn t where t.queue = o.queue and t.domain = o.domain) limit 1;
end
$$;

-- For operators: requeues a parked or cancelled message and resets its attempts. Returns false if there is none.
-- Unlike fencing.reset, this function changes no fence, so a grant of EXECUTE is enough to call it.
create or replace function fencing.outbox_retry(id uuid) returns boolean
language plpgsql security definer set search_path = pg_catalog, pg_temp as $$
begin
  update fencing.outbox o set state = 'pending', attempts = 0, cancel_if_superseded = false, give_up_at = null,
      retry_at = transaction_timestamp()
    where o.id = outbox_retry.id and o.state <> 'pending';
  return found;
end
$$;

end definitions;

perform fencing.outbox_add_turns();
perform fencing.own_like('fencing.outbox_claim', false, 'outbox_turn', 'outbox_keep_turn', 'outbox_setting',
  'outbox_report', 'outbox_give_up', 'outbox_next', 'outbox_requeue', 'outbox_delete', 'outbox_add_turns', 'outbox_large',
  'outbox_queue', 'outbox_pause_end', 'outbox_heartbeat', 'outbox_overdue');
perform fencing.own_like('fencing.outbox_claim', true, 'outbox_status', 'outbox_failures', 'outbox_note');
perform fencing.own_like('fencing.outbox_status', true, 'outbox_stalls');
perform fencing.own_like('fencing.outbox_put', true, 'enqueue', 'outbox_queue_problem');

-- Only the owner has access by default. fencing.grant_access lets a role produce and dispatch. A role that only produces
-- needs neither fencing.outbox_claim nor fencing.outbox_mark, so you may revoke those.
perform fencing.set_public_rights();

end
$file$;

-- Makes tables reject writes from any transaction that has not advanced the fence, including manual ones. Apply it
-- after fencing.sql from the same package. It is idempotent.
--
--   select fencing.protect('orders', domain => 'orders/eu', mode => 'observe');    -- then check fencing.observed
--   select fencing.protect('orders', domain => 'orders/eu', mode => 'enforce');
--
-- Such a write fails with SQLSTATE FT002. The other codes are listed in fencing.sql. A table's owner can write without a
-- lease after `set local fencing.maintenance = on`.
--
-- The file locks no protected table, so the tables keep the triggers of an earlier version, which still protect them.
-- `fencepost fence migrate` replaces those triggers. If you apply this file yourself, run this afterwards:
--   psql -Atc 'select fencing.upgrade_sql()' | psql
--
-- The file has four parts: the record of observe mode, the checks, the functions that install the checks, and the
-- upgrade. docs/internals/protected-tables.md gives the design.

-- The file is one block, so that it can skip itself if a newer, compatible version is installed.
do $file$
declare
  installed integer;
begin

perform pg_catalog.pg_advisory_xact_lock(1718969203, 0);
select s.version into installed from fencing.settings s;
if installed > 11 then
  if fencing.compatible_from(installed) <= 11 then return; end if;
end if;
if installed is distinct from 11 then
  raise exception 'this file needs version 11 of fencing: apply fencing.sql of the same package first';
end if;

-- A run with nothing to change must run no DDL. `npm run generate` writes the arguments below from this file.
<<definitions>>
begin
if pg_catalog.to_regproc('fencing.is_installed') is not null then
  exit definitions when fencing.is_installed('f5b4972bef6ee99183692d134036864c0bfba90ecbca098cb01074e98445601c',
    'add_observations add_tally observe judge writer_owns in_maintenance is_restoring missing_column admit
    domain_sql covered_sql admit_row check_row check_statement row_check triggers tables_of has_random_value
    trigger_changes retired drop_retired register unprotect trigger_args holds_table_lock protect protect_all
    has_old_triggers awaits_only_upgrade protected_roots upgrade_table upgrade_sql upgrade_tables observation tally
    protection observed protected own_protection');
end if;

-- Part 1: the record of observe mode

-- The writes that enforce mode would have rejected. The table grows with the writers, and not with their domains or
-- connections: `domain` is empty, and `pid` is the negative number of a slot. Only rows from before version 8 differ.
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

-- The later observations of open transactions. Each update of a row passes all the versions that its transaction has
-- made, so counting in fencing.observation alone would take quadratic time. A row stands for a series of equal
-- observations. `position` counts the transaction's observed writes, up to the first of that series. The key `previous`
-- in the detail is the ctid of the series before it.
create unlogged table if not exists fencing.tally (
  relation text, operation text, code text, domain text, count bigint, detail text, position bigint
);

-- A transaction locks a slot and writes only that slot's rows, so it never waits for another. It reads no other row, so
-- it adds no dependency between serializable transactions. The key `other_domains` in the detail says that a row counts
-- the writes of more than one domain.
create or replace function fencing.add_observations(seen fencing.tally[]) returns void language plpgsql as $$
begin
  for slot in 1..10000 loop
    begin
      continue when not pg_try_advisory_xact_lock(1718969206, slot);
      insert into fencing.observation as o (relation, operation, code, domain, role, application, pid, count, last_detail)
        select s.relation, s.operation, s.code, '', session_user, current_setting('application_name'), -slot, s.count, s.detail
        from unnest(seen) s
        on conflict on constraint observation_pkey do update
          set count = o.count + excluded.count, last_at = clock_timestamp(), last_detail = excluded.last_detail::jsonb || case
            when jsonb_exists(o.last_detail::jsonb, 'other_domains')
              or o.last_detail::jsonb -> 'domain' <> excluded.last_detail::jsonb -> 'domain'
            then '{"other_domains": true}' else '{}' end::jsonb;
      return;
    exception
      -- Another transaction has used this slot since this one's snapshot.
      when serialization_failure then null;
      when others then
        raise warning 'fencing could not record an observation: %', sqlerrm;
        return;
    end;
  end loop;
  raise warning 'fencing could not record an observation, because other transactions use every slot';
end
$$;

-- Runs at the commit. No row of the tally is ever committed, so a transaction sees only its own. It finds them by their
-- ctid, because a scan of the shared table would make serializable transactions fail each other.
create or replace function fencing.add_tally() returns trigger
language plpgsql security definer set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
declare
  next_position bigint := concat(0, current_setting('fencing.observations', true))::bigint + 1;
  place tid := nullif(current_setting('fencing.last_series', true), '');
  one fencing.tally;
  own fencing.tally[] := '{}';
begin
  while place is not null loop
    delete from fencing.tally t where t.ctid = place returning t.* into one;
    exit when not found;
    own := own || one;
    place := nullif(one.detail::jsonb ->> 'previous', '');
  end loop;
  -- The links are missing after RESET ALL, and in a transaction that was open during the upgrade to version 10.
  if one.position is distinct from new.position then
    for one in delete from fencing.tally where true returning * loop
      own := own || one;
    end loop;
  end if;

  perform fencing.add_observations(array(
    with series as (
      select t.*, lead(t.position, 1, next_position) over (order by t.position) - t.position as writes from unnest(own) t
    )
    select (s.relation, s.operation, s.code, '', sum(s.writes), max(s.detail)::jsonb - 'previous'
      || case when min(s.domain) <> max(s.domain) then '{"other_domains": true}' else '{}' end::jsonb, null)::fencing.tally
    from series s group by s.relation, s.operation, s.code));
  perform set_config('fencing.observations', '', true), set_config('fencing.series', '', true),
    set_config('fencing.last_series', '', true);
  return null;
end
$$;

-- Records writes that enforce mode would have rejected. A transaction's first 15 calls are stored at once.
create or replace function fencing.observe(relation text, operation text, domain text, count bigint) returns void
language plpgsql as $$
declare
  earlier bigint := concat(0, current_setting('fencing.observations', true));
  series text := current_setting('fencing.series', true);
  claim jsonb := case when current_setting('fencing.claims', true) <> '' then fencing.claim_of(domain) end;
  code text := fencing.error_code(claim ->> 'status');
  any_domain text := concat(code, ' ', operation, ' ', relation);
  this_domain text := concat(any_domain, ' of ', domain);
  seen fencing.tally;
  place tid;
  was text;
begin
  was := set_config('fencing.observations', (earlier + case when earlier < 15 then 1 else count end)::text, true);
  -- Most rows of a bulk update end here.
  if series in (this_domain, any_domain) then return; end if;

  seen := (relation, operation, code, coalesce(domain, ''), count,
    jsonb_build_object('domain', domain, 'presented', claim -> 'presented', 'highest', claim -> 'highest'), earlier + 1);
  if earlier < 15 then
    perform fencing.add_observations(array[seen]);
    return;
  elsif earlier = 15 then
    set constraints fencing.add_tally deferred;
  end if;
  seen.detail := seen.detail::jsonb || jsonb_build_object('previous', current_setting('fencing.last_series', true));
  insert into fencing.tally select seen.* returning ctid into place;
  was := set_config('fencing.last_series', place::text, true);
  -- Once a second domain has appeared, further ones add nothing to the record.
  was := set_config('fencing.series', case when starts_with(series, any_domain || ' of ') then any_domain else this_domain end, true);
end
$$;

-- Part 2: the checks

-- Rejects a write unless this transaction has advanced its domain. In observe mode it records the write instead.
create or replace function fencing.judge(mode text, relation text, operation text, domain text) returns void
language plpgsql security definer set search_path = pg_catalog, pg_temp as $$
declare
  claim jsonb := fencing.claim_for_write(domain);
begin
  if claim ->> 'status' = 'applied' then return; end if;
  if mode = 'enforce' then
    raise exception using errcode = fencing.error_code(claim ->> 'status'),
      detail = jsonb_build_object('domain', domain, 'presented', claim -> 'presented', 'highest', claim -> 'highest'),
      message = coalesce(claim ->> 'message', format('%s of %s is protected: call fencing.advance(%L, token) first in the '
        'same transaction. With a guard, write through its transaction, under a lease on that domain. Under '
        'fencepost run --fence, the lease is in PGOPTIONS: use no pooler, and if the driver ignores that variable, '
        'pass its value as the connection parameter "options"',
        operation, relation, coalesce(domain, 'the domain'))),
      hint = case when claim is not null then 'Roll the transaction back.'
        else 'In a migration, a test or a manual change, the table''s owner can run: set local fencing.maintenance = on' end;
  end if;
  perform fencing.observe(relation, operation, domain, 1);
end
$$;

-- Whether the writer owns the table. An owner could drop the triggers anyway.
create or replace function fencing.writer_owns(relation oid) returns boolean language plpgsql as $$
declare
  -- In a trigger, current_user is the owner of the schema.
  writer name := coalesce(nullif(current_setting('role'), 'none'), session_user);
  question text := concat(pg_current_xact_id(), ' ', relation, ' ', writer);
begin
  -- The setting spares the further rows of a bulk update the query.
  if current_setting('fencing.owned', true) = question then return true; end if;
  perform from pg_class c where c.oid = relation and pg_has_role(writer, c.relowner, 'usage');
  if not found then return false; end if;
  perform set_config('fencing.owned', question, true);
  return true;
end
$$;

-- Whether the writer owns the table, or null if it has not asked for maintenance.
create or replace function fencing.in_maintenance(relation oid) returns boolean language sql as $$
  select case when lower(current_setting('fencing.maintenance', true)) in ('on', 'true', 'yes', '1')
    then fencing.writer_owns(relation) end
$$;

-- Whether this session loads a dump. A parallel restore can create a partitioned table's trigger before it has loaded
-- the partitions. PGAPPNAME or the address can replace the program's name, but every dump makes these two settings.
-- A tool that has loaded a dump may keep them on a pooled connection, so an INSERT counts only from psql.
create or replace function fencing.is_restoring() returns boolean language sql as $$
  select current_setting('application_name') = 'pg_restore'
    or current_setting('check_function_bodies') = 'off' and current_setting('row_security') = 'off'
      and (starts_with(current_query(), 'COPY ')
        or starts_with(current_query(), 'INSERT INTO ') and current_setting('application_name') = 'psql')
$$;

-- The arguments of the triggers, from index 0, are the mode, 'domain' or 'column', and the domain or the column's name. A
-- partial protection adds its operations and its columns. They are names, because a dump renumbers the columns, and
-- because a trigger's own reference to a column would forbid a change of its type.
--
-- Returns a named column that was renamed or dropped, or null.
create or replace function fencing.missing_column(relation oid, args text[]) returns text language plpgsql stable as $$
begin
  return (select min(n) from unnest(args[4]::text[] || case when args[1] = 'column' then args[2] end) n where not exists (
    select from pg_attribute a where a.attrelid = relation and a.attname = n::name and a.attnum > 0));
end
$$;

-- Returns whether `count` writes of a domain may pass. If not, it rejects or records them.
create or replace function fencing.admit(relation oid, args text[], operation text, domain text, count bigint)
returns boolean language plpgsql set search_path = pg_catalog, pg_temp as $$
declare
  status text;
  reason text;
  was text;
begin
  if current_setting('fencing.claims', true) <> '' or current_setting('fencing.lease', true) <> '' then
    status := fencing.claim_for_write(domain) ->> 'status';
    if status = 'applied' then
      -- The next row probably has the same domain.
      was := fencing.store_claims(fencing.claims_in('fencing.claims'), domain);
      return true;
    end if;
  end if;
  if status is null then
    if fencing.in_maintenance(relation) then return true; end if;
    if operation = 'INSERT' and fencing.is_restoring() and fencing.writer_owns(relation) then return true; end if;
  end if;
  if args[0] = 'observe' then
    was := fencing.observe(relation::regclass::text, operation, domain, count);
    return false;
  end if;
  reason := coalesce(
    'its protection names the column ' || quote_ident(fencing.missing_column(relation, args))
      || ', which was renamed or dropped. Call fencing.protect with the current columns',
    case when not fencing.in_maintenance(relation) then
      'fencing.maintenance counts only for the table''s owner. Connect as that role, or write under a lease'
    when domain is null and operation <> 'TRUNCATE' then
      format('no lease covers a row whose column %I is null. Give each row a domain, in maintenance if necessary', args[2]) end);
  if status is null and reason is not null then
    raise sqlstate 'FT002' using message = format('%s of %s is protected, and %s', operation, relation::regclass, reason),
      detail = jsonb_build_object('domain', domain, 'presented', null, 'highest', null);
  end if;
  -- The message begins like that of fencing.judge, which programs may match. Only this function knows of the column.
  if status is null and operation = 'INSERT' and args[1] = 'column' then
    raise sqlstate 'FT002' using detail = jsonb_build_object('domain', domain, 'presented', null, 'highest', null),
      message = format('INSERT of %s is protected: call fencing.advance(%L, token) first in the same transaction. With a '
        'guard, write through its transaction, under a lease on that domain. If the column %I is not known before the '
        'insert, as with a serial id, choose the id first, or leave inserts unprotected with fencepost fence migrate '
        '--only-operations TABLE=update,delete. Under fencepost run --fence, check that PGOPTIONS reaches the server',
        relation::regclass, domain, args[2]),
      hint = 'In a migration, a test or a manual change, the table''s owner can run: set local fencing.maintenance = on';
  end if;
  perform fencing.judge(args[0], relation::regclass::text, operation, domain);
  return false;
end
$$;

-- Returns the SQL for the domain of a row, which is `%1$s` for format. A row has no domain if its column is missing.
create or replace function fencing.domain_sql(relation oid, args text[]) returns text language plpgsql stable as $$
declare
  type oid;
begin
  if args[1] = 'domain' then return replace(quote_literal(args[2]), '%', '%%') || '::text'; end if;
  select a.atttypid into type from pg_attribute a where a.attrelid = relation and a.attname = args[2]::name and a.attnum > 0;
  if not found then return 'null::text'; end if;
  if type >= 16384 then
    select coalesce(nullif(t.typbasetype, 0), t.oid) into type from pg_type t where t.oid = type;
  end if;
  -- to_jsonb and casts would run code that a type's creator chose, with the trigger's rights. So only built-in types,
  -- whose OIDs are below 16384, go through them. concat calls the type's output function, which only a superuser can
  -- define. The column's own collation could make two domains equal.
  return format(case when type = any('{text,varchar,int4,int8,uuid}'::regtype[]) then '%s::text'
    when type < 16384 then $sql$(to_jsonb(%s) #>> '{}')$sql$
    else $sql$nullif(concat(%s) collate "C", '')$sql$ end, '%1$s.' || replace(quote_ident(args[2]), '%', '%%')) || ' collate "C"';
end
$$;

-- Likewise returns the SQL for a record of the covered values. Returns null if every update is covered.
create or replace function fencing.covered_sql(relation oid, args text[]) returns text language plpgsql stable as $$
begin
  if args[3] is null then return null; end if;
  if 'update' = any(args[3]::text[]) and args[4] = '{}' or fencing.missing_column(relation, args) is not null then
    return null;
  end if;
  return (select format('row(%s)', string_agg('%1$s.' || replace(quote_ident(n), '%', '%%'), ', ')) from unnest(args[4]::text[]) n);
end
$$;

-- Checks one row of any table. It plans a query for each row, so it serves only where a generated function cannot.
create or replace function fencing.admit_row(relation oid, args text[], operation text, old_row anyelement, new_row anyelement)
returns void language plpgsql set search_path = pg_catalog, pg_temp as $$
declare
  domain text := fencing.domain_sql(relation, args);
  covered text := case when operation = 'UPDATE' then fencing.covered_sql(relation, args) end;
  old_domain text;
  new_domain text;
  differs boolean;
  was boolean;
begin
  execute format('select %s, %s, %s', format(domain, '($1)'), format(domain, '($2)'),
      coalesce('record_image_ne(' || format(covered, '($1)') || ', ' || format(covered, '($2)') || ')', 'true'))
    into old_domain, new_domain, differs using old_row, new_row;
  if operation <> 'INSERT' and (differs or new_domain is distinct from old_domain) then
    was := fencing.admit(relation, args, operation, old_domain, 1);
  end if;
  if operation <> 'DELETE' and (operation = 'INSERT' or new_domain is distinct from old_domain) then
    was := fencing.admit(relation, args, operation, new_domain, 1);
  end if;
end
$$;

-- The row trigger of a table without a generated function. Every row trigger is an AFTER trigger, so that it sees stored
-- generated columns and changes made by other triggers.
create or replace function fencing.check_row() returns trigger
language plpgsql security definer set search_path = pg_catalog, pg_temp as $$
declare
  was text;
begin
  if tg_argv[1] = 'domain' and coalesce(tg_argv[4], '{}') = '{}' then
    -- fencing.trigger_changes explains the setting.
    was := set_config('fencing.queued', '', true) || fencing.admit(tg_relid, tg_argv, tg_op, tg_argv[2], 1);
  else
    was := fencing.admit_row(tg_relid, tg_argv, tg_op, old, new);
  end if;
  return null;
end
$$;

-- Checks TRUNCATE. It also serves the statement triggers of older versions, until fencing.protect has replaced them.
create or replace function fencing.check_statement() returns trigger
language plpgsql security definer set search_path = pg_catalog, pg_temp set jit = off as $$
declare
  covered text;
  -- A query with a row for each version of a changed row. The weight counts each changed row once.
  changes text;
  written text;
  times bigint;
begin
  if tg_when = 'BEFORE' then
    if tg_nargs = 3 or 'delete' = any(tg_argv[3]::text[]) then
      perform fencing.admit(tg_relid, tg_argv, tg_op, case when tg_argv[1] = 'domain' then tg_argv[2] end, 1);
    end if;
    return null;
  end if;

  covered := case when tg_op = 'UPDATE' then format(fencing.covered_sql(tg_relid, tg_argv), 'r') end;
  changes := format(case
    when tg_op <> 'UPDATE' then 'select %1$s, 1 from changed r'
    when covered is null then 'select %1$s, 1 from changed r union all select %1$s, 0 from updated r'
    -- Both transition tables list the rows in the same order. `*<>` compares stored bytes, so it works for every type.
    else 'select d.* from (select row_number() over (), %1$s, %2$s from changed r) o (at, domain, covered) '
      'join (select row_number() over (), %1$s, %2$s from updated r) n (at, domain, covered) using (at), '
      'lateral (values (o.domain, 1), (n.domain, 0)) d where o.domain is distinct from n.domain or o.covered *<> n.covered'
    end, format(fencing.domain_sql(tg_relid, tg_argv), 'r'), covered);
  for written, times in
    execute format('select domain, greatest(sum(weight), count(*) - sum(weight)) from (%s) c (domain, weight) group by 1', changes)
  loop
    perform fencing.admit(tg_relid, tg_argv, tg_op, written, times);
  end loop;
  return null;
end
$$;

-- Returns the name and the body of a trigger function that reads the named columns directly. Returns nulls if the table
-- needs fencing.check_row: it has no named column, or domain_sql would read its domain through JSON.
--
-- The function runs with the rights of the schema's owner. A search path would cost time for every row, so the body must
-- qualify every function, operator and type. It must not cast a column, whose type can change: see domain_sql.
create or replace function fencing.row_check(relation oid, args text[], out name text, out body text)
language plpgsql stable set search_path = pg_catalog, pg_temp as $$
declare
  by_column boolean := args[1] = 'column';
  columns text[] := coalesce(args[4], '{}');
  covers_every_update boolean := columns = '{}' and 'update' = any(coalesce(args[3], '{update}')::text[]);
  -- Quoting is unconditional, because PL/pgSQL reserves more words than quote_ident knows.
  field text := '"' || replace(args[2], '"', '""') || '"';
  domain text := 'tg_argv[2]';
  keeps_domain text := 'true';
  skip_free_update text := '';
begin
  if by_column then
    perform from pg_attribute a join pg_type t on t.oid = a.atttypid, coalesce(nullif(t.typbasetype, 0), t.oid) base
      where a.attrelid = relation and a.attname = args[2]::name
        and (base >= 16384 or base = any('{text,varchar,bpchar,int2,int4,int8,numeric,uuid}'::regtype[]));
    if not found then return; end if;
    domain := format('coalesce(old.%1$s, new.%1$s)', field);
    keeps_domain := format($sql$(pg_catalog.texteq(pg_catalog.concat(old.%1$s) collate pg_catalog."C", pg_catalog.concat(new.%1$s))
      or pg_catalog.textne(tg_op, 'UPDATE'))$sql$, field);
  elsif columns = '{}' then
    return;
  end if;
  if not covers_every_update then
    select format($sql$if pg_catalog.texteq(tg_op, 'UPDATE') and pg_catalog.record_image_eq(row(%s), row(%s)) then
        return null;
      end if;$sql$, string_agg('old.' || quoted, ', '), string_agg('new.' || quoted, ', '))
      into skip_free_update from unnest(columns) c, concat('"', replace(c, '"', '""'), '"') quoted;
  end if;

  body := format($body$
declare
  domain pg_catalog.text;
  was boolean;
begin
  begin
    -- The usual row has the domain that the transaction has admitted last: see fencing.claims_in.
    if pg_catalog.starts_with(pg_catalog.current_setting('fencing.claims', true) collate pg_catalog."C",
        pg_catalog.concat(pg_catalog.pg_current_xact_id(), pg_catalog.chr(10), %3$s, pg_catalog.chr(10)))
      and %1$s then
      return null;
    elsif %1$s then
      %2$s
      domain := pg_catalog.concat(%3$s);
    end if;
  exception when undefined_column or datatype_mismatch then
    -- A column was renamed or dropped, or its type has changed since this session first ran this function.
    null;
  end;
  if pg_catalog.textne(domain, '') then
    was := fencing.admit(tg_relid, tg_argv, tg_op, domain, 1);
  else
    -- The row has changed its domain, has none, or could not be read above.
    perform fencing.admit_row(tg_relid, tg_argv, tg_op, old, new);
  end if;
  return null;
end
$body$, keeps_domain, skip_free_update, domain);
  -- Equal bodies share a function. A function never changes, so its triggers survive a rename, a dump and an upgrade.
  name := 'check_row_' || left(encode(sha256(convert_to(body, 'UTF8')), 'hex'), 24);
end
$$;

-- Part 3: installing the checks

-- The tables that should be protected. Triggers stay with a table that a migration replaces by a copy, so `fence doctor`
-- looks for them under these names. `is_partition` tells whether the table was a partition when it was first protected.
create table if not exists fencing.protection (
  table_schema text,
  table_name text,
  mode text not null,
  domain text,
  domain_column text,
  columns text[],
  operations text[],
  is_partition boolean not null,
  primary key (table_schema, table_name)
);

-- Lists the triggers that check writes. `args` starts at index 0, as in a trigger. A partition has a copy of its parent's
-- row trigger. `type` has the bits 1 for each row, 2 before, 4 insert, 8 delete, 16 update and 32 truncate.
create or replace function fencing.triggers() returns table (
  relation regclass, name text, function regproc, args text[], type smallint, enabled "char", has_condition boolean, is_copy boolean
) language sql stable as $$
  select t.tgrelid, t.tgname, t.tgfoid, (
      select format('[0:%s]=%s', count(*) - 1, array_agg(convert_from(decode(a[1], 'hex'), getdatabaseencoding())))::text[]
      from regexp_matches(encode(t.tgargs, 'hex'), '(([^0].|0[^0])*)00', 'g') a having count(*) > 0
    ), t.tgtype, t.tgenabled, t.tgqual is not null, t.tgparentid <> 0
  from pg_trigger t join pg_proc p on p.oid = t.tgfoid
  where p.pronamespace = 'fencing'::regnamespace and (p.proname = 'check_statement' or starts_with(p.proname, 'check_row'))
$$;

-- Returns the table, its partitions and the tables that inherit from it. An inheriting table that is protected with
-- other settings is left out, so that a change to its parent cannot weaken it.
create or replace function fencing.tables_of(relation regclass) returns setof regclass
language sql stable set search_path = pg_catalog, pg_temp as $$
  with recursive settings as not materialized (
    select t.relation as of, t.args from fencing.triggers() t
  ), family(member) as (
    select relation::oid
    union select c.oid from family f join pg_inherits i on i.inhparent = f.member join pg_class c on c.oid = i.inhrelid
    where c.relispartition or not exists (select s.args from settings s where s.of = c.oid
      except select s.args from settings s where s.of = relation)
  )
  select f.member::regclass from family f
$$;

-- Whether a trigger has a random name or a random condition, as before version 10. Two databases with the same
-- migrations then give different dumps, and two copies of a table from one dump suppress each other's checks.
create or replace function fencing.has_random_value(relation regclass, name text, args text[]) returns boolean
language sql stable set search_path = pg_catalog, pg_temp as $$
  select name ~ '^fencing_rows_[0-9a-f]{8}$' or case when args[1] = 'domain' and coalesce(args[4], '{}') = '{}' then exists (
    -- This condition names no column, so it can be printed without a lock on the table.
    select from pg_trigger t where t.tgrelid = relation and t.tgname = name
      and pg_get_expr(t.tgqual, 0) ~ $pattern$' [0-9a-f]{8}-[0-9a-f-]{27}'$pattern$
  ) else false end
$$;

-- Returns the statements that give `tables`, which are those of `relation`, the triggers for `args`. A new trigger must
-- then be enabled, and may wait for its generated function. So the caller asks again until no statement is left.
create or replace function fencing.trigger_changes(relation regclass, tables regclass[], args text[]) returns setof text
language plpgsql set search_path = pg_catalog, pg_temp set jit = off as $$
#variable_conflict use_variable
declare
  reads_rows boolean := args[1] = 'column' or coalesce(args[4], '{}') <> '{}';
  generated regproc := to_regproc('fencing.' || (fencing.row_check(relation, args)).name);
  row_function regproc := case when has_function_privilege(generated, 'execute') then generated else 'fencing.check_row' end;
  row_type integer;
  row_events text;
begin
  select 1 + sum(e.bit), 'after ' || string_agg(e.name, ' or ') into row_type, row_events
    from (values ('insert', 4), ('delete', 8), ('update', 16)) e (name, bit)
    where args[3] is null or e.name = any(args[3]::text[]) or e.name = 'update' and args[1] = 'column';

  return query
    with present as (
      select t.*, fencing.has_random_value(t.relation, t.name, t.args) as is_random, exists (select from pg_subscription_rel s
        where s.srrelid = t.relation or s.srrelid in (select pg_partition_ancestors(t.relation))) as subscribed
      from fencing.triggers() t where t.relation = any(tables)
    ), wanted (of, name, type, events, level, function, condition) as materialized (
      select c.oid::regclass,
        case
          -- Partitions get a copy of this trigger, so no table that is attached later may already use its name. Such a
          -- table may once have had this table's name, and so takes up the first candidate.
          when c.relkind = 'p' then coalesce(
            (select min(p.name) from present p
              where p.relation = c.oid and not p.is_copy and p.name ~ '^fencing_rows_[0-9a-f]{12}$'),
            (select candidate from generate_series(1, 1000) n,
                concat('fencing_rows_', left(encode(sha256(convert_to(c.oid::regclass || ' ' || n, 'UTF8')), 'hex'), 12)) candidate
              where not exists (select from pg_trigger t where t.tgname = candidate) order by n limit 1))
          when args[1] = 'domain' and not exists (select from pg_inherits i where i.inhrelid = c.oid) then 'fencing_writes'
          else 'fencing_rows'
        end,
        row_type, row_events, 'row', row_function,
        -- If all rows have one domain, a statement queues one check. That check clears the setting. The value is plain
        -- text, so that it changes with the table's name or domain when someone edits a dump.
        case when not reads_rows then format($sql$case when current_setting('fencing.queued', true) = %1$s then false
          else set_config('fencing.queued', %1$s, true) is not null end$sql$,
          format('pg_current_xact_id()::text || %L', concat_ws(' ', '', c.oid::regclass, args[0], args[2])))
        end
      from pg_class c where c.oid = any(tables) and (c.oid = relation or not c.relispartition)
        and not exists (select from present p where p.relation = c.oid and p.is_copy and p.args = args)
      union all
      -- Before PostgreSQL 16, a foreign table cannot have this trigger.
      select c.oid, 'fencing_truncate', 34, 'before truncate', 'statement', 'fencing.check_statement', null
      from pg_class c where c.oid = any(tables) and (c.relkind <> 'f' or current_setting('server_version_num')::integer >= 160000)
    ), replacements (of, statement) as (
      select p.relation, format('create or replace trigger %I after insert on %s for each %s when (false) '
        'execute function fencing.retired()', p.name, p.relation, case p.type & 1 when 1 then 'row' else 'statement' end)
      from present p
      where not p.is_copy and starts_with(p.name, 'fencing_') and (p.relation, p.name) not in (select w.of, w.name from wanted w)
      union all
      select w.of, format('create or replace trigger %I %s on %s for each %s %s execute function %s(%s)', w.name, w.events, w.of,
        w.level, 'when (' || w.condition || ')', w.function, (select string_agg(quote_literal(a), ', ') from unnest(args) a))
      from wanted w where not exists (select from present p where (p.relation, p.name, p.type, p.function, p.has_condition, p.args)
        = (w.of, w.name, w.type, w.function, w.condition is not null, args) and not p.is_random)
    ), steps (of, statement) as (
      table replacements
      union all
      select p.relation,
        format('alter table only %s enable %s trigger %I', p.relation, case when not p.subscribed then 'always' end, p.name)
      from present p where p.enabled <> case when p.subscribed then 'O' else 'A' end and not exists (table replacements)
    )
    select s.statement from steps s order by s.of <> relation;
end
$$;

-- Dropping a trigger waits for the table's readers, such as a dump, but replacing it does not. So a needless trigger
-- first gets this function, and is dropped when the table is free.
create or replace function fencing.retired() returns trigger language plpgsql as $$
begin
  return null;
end
$$;

-- Even the shortest wait could deadlock a writer that has read the table, and now queues behind the caller's own lock.
create or replace function fencing.drop_retired(tables regclass[]) returns void
language plpgsql set search_path = pg_catalog, pg_temp set lock_timeout = '1ms' as $$
declare
  each record;
begin
  for each in
    select t.tgname as name, t.tgrelid::regclass as of, c.relkind from pg_trigger t join pg_class c on c.oid = t.tgrelid
    where t.tgrelid = any(tables) and t.tgfoid = 'fencing.retired'::regproc and t.tgparentid = 0
  loop
    -- LOCK TABLE rejects a foreign table.
    if each.relkind <> 'f' then execute format('lock table %s in access exclusive mode nowait', each.of); end if;
    execute format('drop trigger if exists %I on %s', each.name, each.of);
  end loop;
exception when lock_not_available or insufficient_privilege then
  null;
end
$$;

-- Records a table's protection, and creates its generated function. Any role may call it, because it only follows the
-- triggers that the table's owner has created. It writes nothing if nothing has changed.
create or replace function fencing.register(relation regclass) returns void
language plpgsql security definer set search_path = pg_catalog, pg_temp as $$
declare
  -- The TRUNCATE trigger counts only if it is the last one left. A partition's own triggers count, but not its copies.
  args text[] := (select case when not t.is_copy then t.args end from fencing.triggers() t
    where t.relation = register.relation order by t.type & 28 = 0, t.is_copy, t.name limit 1);
  generated record;
begin
  if args is null then return; end if;
  generated := fencing.row_check(relation, args);
  if generated.name is not null then
    if to_regproc('fencing.' || generated.name) is null then
      perform pg_advisory_xact_lock(1718969203, 0);
      execute format('create or replace function fencing.%I() returns trigger language plpgsql security definer as %L',
        generated.name, generated.body);
      execute format('revoke all on function fencing.%I from public', generated.name);
    end if;
    perform fencing.own_like('fencing.check_row', true, generated.name);
  end if;

  insert into fencing.protection
    select w.*, c.relispartition from pg_class c join pg_namespace n on n.oid = c.relnamespace, lateral (
      select n.nspname::text, c.relname::text, args[0],
        case args[1] when 'domain' then args[2] end, case args[1] when 'column' then args[2] end,
        nullif(args[4], '{}')::text[], nullif(args[3], '{delete,insert,update}')::text[]
      except select p.table_schema, p.table_name, p.mode, p.domain, p.domain_column, p.columns, p.operations from fencing.protection p
    ) w
    where c.oid = relation and c.relpersistence <> 't'
    on conflict on constraint protection_pkey do update set mode = excluded.mode, domain = excluded.domain,
      domain_column = excluded.domain_column, columns = excluded.columns, operations = excluded.operations;
end
$$;

-- Removes the protection from a table, and its record. Returns false if it had no trigger. The caller must own the table.
create or replace function fencing.unprotect(relation regclass) returns boolean
language plpgsql set search_path = pg_catalog, pg_temp as $$
declare
  tables regclass[] := array(select fencing.tables_of(relation));
  each record;
  found_any boolean := false;
begin
  for each in
    select t.relation as of, t.name from fencing.triggers() t
    where t.relation = any(tables) and starts_with(t.name, 'fencing_') and not t.is_copy
    -- A writer locks a parent before its partitions. The opposite order would deadlock.
    order by t.relation <> unprotect.relation
  loop
    execute format('drop trigger %I on %s', each.name, each.of);
    found_any := true;
  end loop;
  perform fencing.drop_retired(tables);
  delete from fencing.own_protection p using pg_class c join pg_namespace n on n.oid = c.relnamespace
    where c.oid = any(tables) and (p.table_schema, p.table_name) = (n.nspname, c.relname);
  return found_any;
end
$$;

-- Version 6 adds two arguments. An overload would make calls and grants ambiguous, so the function is replaced below.
do $$
begin
  if pg_catalog.to_regprocedure('fencing.protect(regclass, text, name, text)') is not null then
    alter function fencing.protect(regclass, text, name, text) rename to protect_5;
  end if;
end
$$;

-- Validates the arguments of fencing.protect, and returns them as the arguments of the triggers.
create or replace function fencing.trigger_args(
  relation regclass, domain text, domain_column name, mode text, columns text[], operations text[]
) returns text[] language plpgsql stable set search_path = pg_catalog, pg_temp as $$
declare
  known constant text[] := '{delete,insert,update}';
  args text[];
  each record;
begin
  if mode is null or mode not in ('observe', 'enforce') then
    raise exception 'protect: mode must be ''observe'' or ''enforce''' using errcode = '22023';
  elsif (domain is null) = (domain_column is null) then
    raise exception 'protect: give either domain or domain_column' using errcode = '22023';
  elsif octet_length(domain) not between 1 and 255 then
    raise exception 'protect: domain must have 1 to 255 bytes' using errcode = '22023';
  elsif not exists (select from pg_class c where c.oid = relation and c.relkind in ('r', 'p')) then
    raise exception 'protect: % is not a table', relation using errcode = '42809';
  end if;
  operations := array(select distinct lower(o) from unnest(coalesce(operations, known)) o order by 1);
  if operations = '{}' or not operations <@ known then
    raise exception 'protect: operations must be some of insert, update and delete, not %', operations using errcode = '22023';
  elsif columns = '{}' or columns is not null and 'update' <> all(operations) then
    raise exception 'protect: columns must name a column, and needs update among the operations' using errcode = '22023';
  elsif 'delete' <> all(operations) and pg_partition_root(relation) is not null then
    raise exception 'protect: an update can move a row of % to another partition, which counts as a delete: add delete '
      'to the operations', relation using errcode = '22023';
  end if;
  if 'delete' = any(operations) and current_setting('server_version_num')::integer < 160000 then
    for each in select t from fencing.tables_of(relation) t join pg_class c on c.oid = t where c.relkind = 'f' loop
      raise exception 'protect: no trigger can check a TRUNCATE of the foreign table % before PostgreSQL 16: upgrade the '
        'server, or detach that table from %', each.t, relation using errcode = '0A000';
    end loop;
  end if;
  for each in
    select n, a.attgenerated from unnest(columns || array_remove(array[domain_column::text], null)) n
    left join pg_attribute a on a.attrelid = relation and a.attname = n and a.attnum > 0 and not a.attisdropped
  loop
    if each.attgenerated is null then
      raise exception 'protect: % has no column %', relation, each.n using errcode = '42703';
    elsif each.attgenerated = 'v' then
      raise exception 'protect: column % of % is virtual, so a trigger cannot read it: make it a stored generated column',
        each.n, relation using errcode = '0A000';
    end if;
  end loop;
  args[0] := mode;
  args[1] := case when domain is null then 'column' else 'domain' end;
  args[2] := coalesce(domain, domain_column);
  if operations <> known or columns is not null then
    args := args || operations::text || array(select distinct c collate "C" from unnest(columns) c order by 1)::text;
  end if;
  return args;
end
$$;

-- Whether this transaction blocks the writers of one of the application's tables.
create or replace function fencing.holds_table_lock() returns boolean language sql set search_path = pg_catalog, pg_temp as $$
  select exists (
    select from pg_locks l join pg_class c on c.oid = l.relation
    where l.pid = pg_backend_pid() and c.relkind in ('r', 'p') and c.relnamespace <> 'fencing'::regnamespace
      and l.mode in ('ShareLock', 'ShareRowExclusiveLock', 'ExclusiveLock', 'AccessExclusiveLock'))
$$;

-- Protects a table: a change of a row then requires `advance` in the same transaction. Pass either a fixed `domain`, or
-- the `domain_column` that holds each row's domain. With a column, TRUNCATE is rejected, because it has no domain.
--
-- `operations` limits the protection to some of 'insert', 'update' and 'delete', which includes TRUNCATE. `columns` limits
-- it to the updates that change one of them. A change of the domain column is always covered.
--
-- Mode 'observe' allows all writes, and records in fencing.observed those that 'enforce' would reject. Call the
-- function again to change the settings. The caller must own the table. A call that changes nothing takes no lock. Any
-- other waits up to 500 ms at a time, and fails with 55P03 after about five seconds.
--
-- The triggers fire even if session_replication_role is replica, except on a table that a subscription writes to. Logical
-- replication advances no fence, so they would stop it. The owners of tables have grants for a fixed list of
-- functions, so a new helper of this one must be listed in fencing.set_public_rights.
create or replace function fencing.protect(
  relation regclass, domain text default null, domain_column name default null, mode text default null,
  columns text[] default null, operations text[] default null
) returns void language plpgsql set search_path = pg_catalog, pg_temp set lock_timeout = '500ms' set jit = off as $$
declare
  args text[] := fencing.trigger_args(relation, domain, domain_column, mode, columns, operations);
  tables regclass[] := array(select fencing.tables_of(relation));
  statement text;
begin
  loop
    begin
      perform fencing.register(relation);
      if exists (select from fencing.trigger_changes(relation, tables, args)) then
        -- Autovacuum yields only to a longer wait. No reader or writer queues behind this lock.
        set local lock_timeout = '1500ms';
        execute format('lock table %s in share update exclusive mode', relation);
        set local lock_timeout = '500ms';
        -- A writer locks a parent before its partitions. The opposite order would deadlock.
        execute format('lock table only %s in share row exclusive mode', relation);
        -- The passes create the triggers, give them their generated function, and enable them.
        for pass in 1..3 loop
          for statement in select * from fencing.trigger_changes(relation, tables, args) loop
            execute statement;
          end loop;
          perform fencing.register(relation);
        end loop;
      end if;
      perform fencing.drop_retired(tables);
      return;
    exception when lock_not_available then
      -- Further attempts would also prolong the locks that this transaction has on other tables.
      if clock_timestamp() > statement_timestamp() + interval '4s' or fencing.holds_table_lock() then
        raise lock_not_available using message = format('protect: open transactions use %s, and a change of its triggers '
          'waits only 500 ms at a time. Its protection is unchanged. Find them in pg_stat_activity, and try again', relation);
      end if;
    end;
    perform pg_sleep(0.5);
  end loop;
end
$$;

-- Enforces the protection of several tables, or fails and changes nothing. `tables` is a JSON array of objects with
-- `table` and the other arguments of fencing.protect. The caller's search path resolves the names.
--
-- A table that already has its settings is left to fencing.upgrade_sql, which locks one table at a time.
create or replace function fencing.protect_all(tables text) returns void language plpgsql as $$
declare
  each record;
  args text[];
  busy text;
begin
  loop
    begin
      for each in
        select * from pg_catalog.json_to_recordset(tables::json)
          as t("table" text, domain text, domain_column name, columns text[], operations text[])
        order by t.table is distinct from busy
      loop
        args := fencing.trigger_args(each.table::regclass, each.domain, each.domain_column, 'enforce', each.columns, each.operations);
        if fencing.awaits_only_upgrade(each.table::regclass, args) then
          perform fencing.register(each.table::regclass);
        else
          perform fencing.protect(each.table::regclass, each.domain, each.domain_column, 'enforce', each.columns, each.operations);
        end if;
      end loop;
      -- This transaction of a migration ends with this function, and no wait for a table follows.
      perform fencing.drop_old_constraints();
      return;
    exception when lock_not_available then
      -- The error has freed the other tables, so their writers go on. The busy table comes first in the next attempt.
      if pg_catalog.clock_timestamp() > pg_catalog.statement_timestamp() + interval '4s' or busy = each.table then raise; end if;
      busy := each.table;
    end;
    perform pg_catalog.pg_sleep(0.5);
  end loop;
end
$$;

-- Part 4: the upgrade

-- Whether a table's own write triggers are those of an earlier version.
create or replace function fencing.has_old_triggers(relation regclass) returns boolean
language sql stable set search_path = pg_catalog, pg_temp set jit = off as $$
  select coalesce(bool_or(t.type & 1 = 0 or c.relkind = 'p' and t.name = 'fencing_rows'
    or t.function::text <> 'fencing.' || coalesce((fencing.row_check(t.relation, t.args)).name, 'check_row')
    or fencing.has_random_value(t.relation, t.name, t.args)), false)
  from fencing.triggers() t join pg_class c on c.oid = t.relation
  where t.relation = has_old_triggers.relation and t.type & 28 <> 0 and not t.is_copy
$$;

-- Whether a table and its partitions have working triggers for `args`, of which some are old or retired.
create or replace function fencing.awaits_only_upgrade(relation regclass, args text[]) returns boolean
language plpgsql stable set search_path = pg_catalog, pg_temp set jit = off as $$
#variable_conflict use_variable
declare
  tables regclass[] := array(select fencing.tables_of(relation));
begin
  if not fencing.has_old_triggers(relation)
    and not exists (select from pg_trigger t where t.tgrelid = any(tables) and t.tgfoid = 'fencing.retired'::regproc) then
    return false;
  end if;
  return not exists (select from pg_subscription_rel s where s.srrelid = any(tables)) and cardinality(tables) = (
    select count(*) from (
      select from fencing.triggers() t where t.relation = any(tables) group by t.relation
      having bool_and(t.args = args and t.enabled = 'A') and bool_or(t.type & 1 = 1) and bool_or(t.type & 32 <> 0)
    ) complete);
end
$$;

-- Lists the tables that were protected by name, and not through a parent.
--
-- A dump without this schema cannot create a row trigger whose generated function is missing. The TRUNCATE trigger then
-- still has all the settings. A detached partition has only that trigger too, but was never recorded, and stays free.
create or replace function fencing.protected_roots() returns table (relation regclass, args text[], is_outdated boolean)
language sql stable set search_path = pg_catalog, pg_temp set jit = off as $$
  with triggers as materialized (select * from fencing.triggers())
  select t.relation, t.args, fencing.has_old_triggers(t.relation)
  from triggers t join pg_class c on c.oid = t.relation join pg_namespace n on n.oid = c.relnamespace
  where not t.is_copy and c.relpersistence <> 't' and not exists (
    select from pg_inherits i join triggers p on p.relation = i.inhparent where i.inhrelid = c.oid and p.args = t.args)
  group by t.relation, t.args, n.nspname, c.relname
  having bool_or(t.type & 28 <> 0) or not exists (select from triggers w where w.relation = t.relation and w.type & 28 <> 0) and (
    exists (select from fencing.protection p where (p.table_schema, p.table_name) = (n.nspname::text, c.relname::text))
    or exists (select from fencing.row_check(t.relation, t.args) g where g.name is not null and to_regproc('fencing.' || g.name) is null))
$$;

-- Gives one table today's triggers for the settings that it has. The table keeps its triggers if it is busy, belongs to
-- another role or has a fault. The function then returns the reason, and otherwise null.
--
-- A writer that waits for this transaction may hold the next lock that it needs. PostgreSQL rolls such a writer back
-- once it has waited for deadlock_timeout. So all waits for a table and its partitions end before that, and a transaction
-- that has locked another table does not wait at all.
create or replace function fencing.upgrade_table(relation regclass) returns text
language plpgsql set search_path = pg_catalog, pg_temp set lock_timeout = 0 set jit = off as $$
declare
  settings text[];
  tables regclass[];
  member regclass;
  give_up timestamptz;
begin
  perform pg_advisory_xact_lock(1718969203, 0);
  settings := (select t.args from fencing.triggers() t
    where t.relation = upgrade_table.relation order by t.type & 28 = 0, t.is_copy limit 1);
  -- The table was dropped or unprotected meanwhile.
  if settings is null then return null; end if;
  tables := array(select fencing.tables_of(relation));
  if not exists (select from fencing.trigger_changes(relation, tables, settings)) then return null; end if;
  begin
    -- fencing.protect would also undo what an operator has chosen: a disabled trigger, or a partition's own settings.
    if exists (select from fencing.triggers() t where t.relation = any(tables) and (t.enabled in ('D', 'R') or t.args <> settings)) then
      raise exception 'a trigger is disabled or has other settings: call fencing.protect';
    end if;
    if fencing.holds_table_lock() then
      execute format('lock table %s in share row exclusive mode nowait', relation);
    else
      -- Autovacuum yields only to a longer wait. No reader or writer queues behind this lock.
      set local lock_timeout = '1500ms';
      execute format('lock table %s in share update exclusive mode', relation);
      give_up := clock_timestamp() + least(interval '500ms', current_setting('deadlock_timeout')::interval / 2);
      -- A writer locks a parent before its partitions.
      for member in select c.oid from unnest(tables) with ordinality t (oid, at) join pg_class c on c.oid = t.oid
        where c.relkind <> 'f' order by t.at
      loop
        perform set_config('lock_timeout', greatest(ceil(extract(epoch from give_up - clock_timestamp()) * 1000), 1)::text, true);
        execute format('lock table only %s in share row exclusive mode', member);
      end loop;
    end if;
    perform fencing.protect(relation,
      domain => case settings[1] when 'domain' then settings[2] end,
      domain_column => case settings[1] when 'column' then settings[2] end,
      mode => settings[0], columns => nullif(settings[4], '{}')::text[], operations => settings[3]::text[]);
    return null;
  exception when others then
    raise warning 'fencing could not update the triggers of %: %', relation, sqlerrm;
    return format('%s: %s', relation, case sqlstate when '55P03' then 'open transactions use it: try again' else sqlerrm end);
  end;
end
$$;

-- Returns the statements that finish an upgrade, or repair the tables of a dump. Run each in a transaction of its own.
-- Each locks one table, and can be repeated. It returns null, or a text that names a table and what kept it unchanged.
create or replace function fencing.upgrade_sql() returns setof text
language sql stable set search_path = pg_catalog, pg_temp set jit = off as $$
  select s.statement from (
    select 1, r.relation::oid, format('select fencing.upgrade_table(%s::oid);', r.relation::oid)
    from fencing.protected_roots() r
    where r.is_outdated or r.relation not in (select t.relation from fencing.triggers() t where t.type & 28 <> 0)
    union
    select 2, t.tgrelid, format('select nullif(fencing.drop_retired(array[%s::oid])::text, %L);', t.tgrelid, '')
    from pg_trigger t where t.tgfoid = 'fencing.retired'::regproc and t.tgparentid = 0
  ) s (stage, relation, statement) order by s.stage, s.relation
$$;

-- Runs those statements in the caller's transaction, for a tool that has only one. The writers of each upgraded table
-- wait until the commit. So the steps end after two seconds, and the next run continues them.
create or replace function fencing.upgrade_tables() returns void language plpgsql set search_path = pg_catalog, pg_temp as $$
declare
  statement text;
  give_up timestamptz;
begin
  for statement in select fencing.upgrade_sql() loop
    give_up := coalesce(give_up, clock_timestamp() + interval '2s');
    exit when clock_timestamp() > give_up;
    execute statement;
  end loop;
end
$$;

-- These statements would take their locks even with nothing to change.
do $$
begin
  if not exists (select from pg_catalog.pg_trigger t where t.tgfoid = 'fencing.add_tally'::regproc) then
    create constraint trigger add_tally after insert on fencing.tally deferrable initially deferred
      for each row when (new.position = 16) execute function fencing.add_tally();
    alter table fencing.tally enable always trigger add_tally;
  end if;
  if pg_catalog.to_regclass('fencing.own_protection') is null or pg_catalog.to_regclass('fencing.observed') is null
    or pg_catalog.to_regclass('fencing.protected') is null then
    -- `domain` is empty if the counted writes have several domains, or none.
    perform fencing.alter_briefly($sql$
      create or replace view fencing.observed as
      select relation, operation, code, written.domain, role, application, sum(count)::bigint as count,
        min(first_at) as first_at, max(last_at) as last_at, (array_agg(last_detail order by last_at desc))[1] as last_detail
      from fencing.observation o, lateral (select case when o.pid > 0 or jsonb_exists(o.last_detail::jsonb, 'other_domains')
        then o.domain else coalesce(o.last_detail::jsonb ->> 'domain', '') end) written (domain)
      group by relation, operation, code, written.domain, role, application$sql$);
    -- The triggers and their settings. `active` is false if the trigger is disabled or does not always fire. `operations`
    -- and `columns` are null if they do not limit the protection.
    perform fencing.alter_briefly($sql$
      create or replace view fencing.protected as
      select t.relation, t.name::name collate "C" as trigger, t.args[0] as mode, t.args[1] as by, t.args[2] as value,
        t.enabled = 'A' as active, nullif(t.args[3], '{delete,insert,update}')::text[] as operations,
        nullif(t.args[4], '{}')::text[] as columns
      from fencing.triggers() t$sql$);
    -- Through this view, the owner of a table can delete its record, and no other.
    perform fencing.alter_briefly($sql$
      create or replace view fencing.own_protection with (security_barrier) as
      select p.table_schema, p.table_name from fencing.protection p where exists (
        select from pg_class c join pg_namespace n on n.oid = c.relnamespace
        where (n.nspname, c.relname) = (p.table_schema, p.table_name) and pg_has_role(c.relowner, 'usage'))$sql$);
  end if;
end
$$;

end definitions;

perform fencing.own_like('fencing.judge', false, 'tally', 'add_observations', 'add_tally', 'observe', 'in_maintenance',
  'missing_column', 'admit', 'domain_sql', 'covered_sql', 'writer_owns', 'is_restoring', 'admit_row', 'row_check',
  'protection', 'own_protection', 'triggers', 'trigger_changes', 'retired', 'drop_retired', 'register',
  'protected_roots', 'upgrade_tables', 'has_random_value', 'trigger_args', 'holds_table_lock', 'has_old_triggers',
  'awaits_only_upgrade', 'upgrade_table', 'upgrade_sql');
if pg_catalog.to_regproc('fencing.protect_5') is not null then
  perform fencing.own_like('fencing.protect_5', true, 'protect', 'protect_all');
  drop function fencing.protect_5;
end if;

perform fencing.register(r.relation) from fencing.protected_roots() r;
-- An application needs no privileges on these objects to write to protected tables.
perform fencing.set_public_rights();

end
$file$;

-- For operators: functions that change all fences under a prefix. Apply this file after fencing.sql from the same
-- package. It is idempotent. Like fencing.reset, the functions run with the rights of their caller.

-- The file is one block, so that it can skip itself if a newer, compatible version is installed.
do $file$
declare
  installed integer;
begin

perform pg_catalog.pg_advisory_xact_lock(1718969203, 0);
select s.version into installed from fencing.settings s;
if installed > 11 then
  if fencing.compatible_from(installed) <= 11 then return; end if;
end if;
if installed is distinct from 11 then
  raise exception 'this file needs version 11 of fencing: apply fencing.sql of the same package first';
end if;

-- A run with nothing to change must run no DDL. `npm run generate` writes the arguments below from this file.
<<definitions>>
begin
if pg_catalog.to_regproc('fencing.is_installed') is not null then
  exit definitions when fencing.is_installed('be3235ba0f9640e36a0135aeeefabfcf969a384c7731bbe37a0a6104bc859416',
    'lock_prefix is_under prune allow_issuer_under');
end if;

-- Validates a call, and waits for any other. fencing.try_advance relies on the update of the settings.
create or replace function fencing.lock_prefix(caller text, prefix text, note text) returns void language plpgsql as $$
begin
  if not pg_has_role((select p.proowner from pg_proc p where p.oid = 'fencing.reset'::regproc), 'usage') then
    raise insufficient_privilege using message = format('permission denied: only the owner of fencing.%s may call it', caller);
  elsif coalesce(octet_length(prefix), 0) not between 1 and 246 or coalesce(btrim(note), '') = '' then
    raise exception '%: prefix must have 1 to 246 bytes, and note must not be empty', caller using errcode = '22023';
  end if;
  update fencing.settings set version = version where only_row;
end
$$;

-- Whether a row of fencing.fence is a fence or a floor under the prefix.
create or replace function fencing.is_under(domain text, prefix text) returns boolean language sql immutable as $$
  select starts_with(domain, 'floor of ' || prefix) or starts_with(domain, prefix) and not starts_with(domain, 'floor of ')
$$;

-- Deletes the fences under a prefix that were last raised over `older_than` ago, and raises the prefix's floor above
-- their tokens. A domain without a fence rejects every token below that floor. So `older_than` must exceed the longest
-- time for which a lease under the prefix is held.
--
-- One call examines 10 000 fences, so that its row locks are brief. Commit, and pass `resume` as `after` until it is null.
create or replace function fencing.prune(
  prefix text, older_than interval, note text, after text default null, out pruned bigint, out floor bigint, out resume text
) language plpgsql set search_path = pg_catalog, pg_temp as $$
declare
  old fencing.fence;
  issuers text[];
  batch text[];
begin
  perform fencing.lock_prefix('prune', prefix, note);
  if older_than is null or older_than < interval '0' then
    raise exception 'prune: older_than must be an interval of 0 or more, such as ''30 days''' using errcode = '22023';
  end if;
  select * into old from fencing.fence f where f.domain = 'floor of ' || prefix for update;
  if after is null then
    issuers := array(select distinct f.issuer from fencing.fence f where fencing.is_under(f.domain, prefix));
  end if;
  batch := array(select n.domain from (
    select f.domain from fencing.fence f where f.domain >= coalesce(after, prefix) order by f.domain limit 10000
  ) n where starts_with(n.domain, prefix) order by n.domain);
  resume := batch[10000];
  -- The fence decides whether a waiting message is superseded.
  if to_regclass('fencing.outbox') is not null then
    batch := array(select unnest(batch) except
      select o.domain from fencing.outbox o where o.state <> 'cancelled' and o.cancel_if_superseded);
  end if;

  -- No advisory lock is needed. A successor waits for the transactions of earlier holders whether or not the row exists.
  with deleted as (
    delete from fencing.fence d where d.domain = any(array(
      select f.domain from fencing.fence f
      where f.domain = any(batch) and not starts_with(f.domain, 'floor of ')
        and f.raised_at < clock_timestamp() - older_than and f.token < 9223372036854775807
      for update skip locked
    )) returning d.token, d.issuer
  )
  select count(*), greatest(max(d.token) + 1, old.token), issuers || array_agg(distinct d.issuer) || old.issuer
    into pruned, floor, issuers from deleted d;
  issuers := array(select distinct fencing.full_issuer(i) from unnest(issuers) i where i is not null order by 1);
  if cardinality(issuers) > 1 then
    raise exception 'prune: the fences under % belong to %, whose tokens are not comparable. Give a longer prefix, or '
      'change their issuer first', prefix, array_to_string(issuers, ' and ') using errcode = 'FT003';
  end if;
  if pruned = 0 then return; end if;

  insert into fencing.fence (domain, token, issuer) values ('floor of ' || prefix, floor, issuers[1])
    on conflict on constraint fence_pkey do update
    set token = excluded.token, issuer = excluded.issuer, raised_at = excluded.raised_at;
  perform setval('fencing.highest_floor', greatest(floor, pg_sequence_last_value('fencing.highest_floor')));
  insert into fencing.history (domain, token_before, token_after, issuer_before, issuer_after, note)
    values ('floor of ' || prefix, old.token, floor, old.issuer, issuers[1], prune.note);
end
$$;

-- Like fencing.allow_issuer, for all fences and floors under a prefix. Returns the number that changed.
create or replace function fencing.allow_issuer_under(prefix text, issuer text, note text) returns bigint
language plpgsql set search_path = pg_catalog, pg_temp as $$
declare
  changed bigint;
begin
  perform fencing.lock_prefix('allow_issuer_under', prefix, note);
  if coalesce(issuer, '') = '' then
    raise exception 'allow_issuer_under: issuer must not be empty' using errcode = '22023';
  end if;
  -- The floor of a shorter prefix would keep its issuer, and reject every new domain.
  insert into fencing.fence (domain, token, issuer)
    select 'floor of ' || prefix, f.token, f.issuer from fencing.floor_of(prefix) f where f.token is not null
    on conflict do nothing;
  insert into fencing.history (domain, issuer_before, issuer_after, note)
    select distinct 'fences under ' || prefix, f.issuer, allow_issuer_under.issuer, allow_issuer_under.note from fencing.fence f
    where fencing.is_under(f.domain, prefix) and f.issuer is distinct from allow_issuer_under.issuer;
  update fencing.fence f set issuer = allow_issuer_under.issuer
    where fencing.is_under(f.domain, prefix) and f.issuer is distinct from allow_issuer_under.issuer;
  get diagnostics changed = row_count;
  return changed;
end
$$;

end definitions;

perform fencing.own_like('fencing.reset', false, 'lock_prefix', 'is_under', 'prune', 'allow_issuer_under');
perform fencing.set_public_rights();

end
$file$;
