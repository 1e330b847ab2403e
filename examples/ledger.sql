-- The database of the example workers: the guard's functions, and one table that rejects writes without a token.
\set ON_ERROR_STOP on
\out /dev/null
begin;
set local client_min_messages = warning;
\ir ../sql/postgres/fencing.sql
\ir ../sql/postgres/protect.sql

create table if not exists ledger (
  id bigint generated always as identity primary key,
  domain text not null,
  token bigint not null,
  worker text not null,
  step integer not null
);
select fencing.protect('ledger', domain_column => 'domain', mode => 'enforce');
commit;
