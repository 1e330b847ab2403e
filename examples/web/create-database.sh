#!/usr/bin/env bash
# Creates the database that the argument names, with the tables of the web services and three empty accounts.
set -euo pipefail
export PGDATABASE=${1:?Usage: create-database.sh NAME}
fencepost=(node "$(dirname "$0")/../../dist/cli/main.js")

createdb
psql --quiet --set ON_ERROR_STOP=on <<'SQL'
create table account (
  id integer primary key generated always as identity,
  balance bigint not null default 0,
  domain text generated always as ('account/' || id::text) stored
);
create table receipt (
  account_id integer not null references account,
  key text not null,
  amount integer not null,
  balance bigint not null,
  domain text generated always as ('account/' || account_id::text) stored,
  primary key (account_id, key)
);
create table report (due_at timestamptz primary key, total bigint not null);
insert into account (balance) values (0), (0), (0);
SQL

# Nobody can hold the lease of an account before its id is known, so an insert needs none.
"${fencepost[@]}" fence migrate --at postgres:// \
  --protect-column account=domain --only-operations account=update,delete \
  --protect-column receipt=domain --protect report=jobs/report
