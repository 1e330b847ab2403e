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
