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
