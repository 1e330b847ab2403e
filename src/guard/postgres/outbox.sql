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
  if (select s.version from fencing.settings s) is distinct from 6 then
    raise exception 'this file needs version 6 of fencing: apply fencing.sql of the same package first';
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
-- CREATE INDEX IF NOT EXISTS and CREATE OR REPLACE VIEW would take their locks even with nothing to change.
do $$
begin
  if pg_catalog.to_regclass('fencing.outbox_pending') is null then
    create index outbox_pending on fencing.outbox (queue, domain, position) where state = 'pending';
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
  claim jsonb := fencing.claim_of(outbox_token.domain);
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
