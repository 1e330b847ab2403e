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
