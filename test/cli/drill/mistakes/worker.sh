#!/bin/sh
# The job of table.ts that runs under `fencepost run`. The arguments are the mistake, and `wrong` or `twin`.
set -eu
fence=
[ "$2" = wrong ] || fence="select fencing.advance('$FENCING_DOMAIN', $FENCING_TOKEN, '$FENCING_ISSUER');"

rows=$(psql -Atqc "$fence select balance from ledger where id = 0")
old=$(echo "$rows" | tail -n 1)
sleep 0.5
psql -Atqc "$fence update ledger set balance = $old + 10, payments = payments + 1 where id = 0" >/dev/null
