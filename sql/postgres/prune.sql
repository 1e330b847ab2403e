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
