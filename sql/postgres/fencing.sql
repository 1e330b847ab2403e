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
