-- Makes tables reject writes from any transaction that has not advanced the fence, including manual ones. Apply it
-- after fencing.sql from the same package. It is idempotent.
--
--   select fencing.protect('orders', domain => 'orders/eu', mode => 'observe');    -- then check fencing.observed
--   select fencing.protect('orders', domain => 'orders/eu', mode => 'enforce');
--
-- Such a write fails with SQLSTATE FT002. The other codes are listed in fencing.sql.

do $$
begin
  if (select s.version from fencing.settings s) is distinct from 3 then
    raise exception 'this file needs version 3 of fencing: apply fencing.sql of the same package first';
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
  before_domain text := case when tg_argv[1] = 'domain' then tg_argv[2] else to_jsonb(old) ->> tg_argv[2] end;
  after_domain text := case when tg_argv[1] = 'domain' then tg_argv[2] else to_jsonb(new) ->> tg_argv[2] end;
begin
  if tg_op <> 'INSERT' then perform fencing.judge(tg_argv[0], relation, tg_op, before_domain); end if;
  if tg_op <> 'DELETE' and (tg_op = 'INSERT' or after_domain is distinct from before_domain) then
    perform fencing.judge(tg_argv[0], relation, tg_op, after_domain);
  end if;
  return null;
end
$$;

-- Returns the table and all its partitions, if it has any.
create or replace function fencing.tables_of(relation regclass) returns setof regclass
language sql stable set search_path = pg_catalog, pg_temp as $$
  select relation union select t.relid from pg_partition_tree(relation) t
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
-- if session_replication_role is replica.
create or replace function fencing.protect(
  relation regclass, domain text default null, domain_column name default null, mode text default null
) returns void language plpgsql set search_path = pg_catalog, pg_temp as $$
declare
  each regclass;
  args text := format('%L, %L, %L', mode, case when domain is null then 'column' else 'domain' end,
    coalesce(domain, domain_column));
  by_row boolean;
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
  -- Statement triggers fire only for the table that a statement names, not for its partitions or its parent. Such
  -- tables therefore need row triggers.
  by_row := protect.domain is null or exists (select from pg_class c where c.oid = relation and c.relkind = 'p')
    or exists (select from pg_inherits i where i.inhrelid = relation);
  if by_row then
    execute format('create trigger fencing_rows after insert or update or delete on %s '
      'for each row execute function fencing.check_row(%s)', relation, args);
  else
    execute format('create trigger fencing_writes before insert or update or delete on %s '
      'for each statement execute function fencing.check_statement(%s)', relation, args);
  end if;
  for each in select fencing.tables_of(relation) loop
    execute format('create trigger fencing_truncate before truncate on %s '
      'for each statement execute function fencing.check_statement(%s)', each, args);
    execute format('alter table %s enable always trigger fencing_truncate', each);
    execute format('alter table %s enable always trigger %I', each,
      case when by_row then 'fencing_rows' else 'fencing_writes' end);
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
