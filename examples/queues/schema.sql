-- The database of the queue workers. Each row names its account's domain, and only that domain's holder may write it.
\set ON_ERROR_STOP on
\out /dev/null
begin;
set local client_min_messages = warning;
\ir ../../sql/postgres/fencing.sql
\ir ../../sql/postgres/protect.sql

-- An account's statement. Each entry carries the balance forward, so two jobs of one account must not overlap.
create table if not exists entries (
  domain text not null,
  position bigint generated always as identity,
  payment text not null,
  amount integer not null,
  balance integer not null,
  primary key (domain, position)
);

-- The record of job ids, which makes a second delivery harmless.
create table if not exists applied_jobs (
  domain text not null,
  id text not null,
  applied_at timestamptz not null default now(),
  primary key (domain, id)
);

select fencing.protect('entries', domain_column => 'domain', mode => 'enforce');
select fencing.protect('applied_jobs', domain_column => 'domain', mode => 'enforce');
commit;
