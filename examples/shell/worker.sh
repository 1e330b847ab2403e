#!/usr/bin/env bash
# Acquires the lease on DOMAIN and writes STEPS rows to the ledger, one a second.
set -euo pipefail
# shellcheck source-path=SCRIPTDIR
source "$(dirname "$0")/lease.sh"

TTL_MS=6000
WAIT_MS=600000

# guarded SQL [PSQL_OPTION...] runs one transaction, which fails if the database has seen a higher token (rule 5).
# Any other error ends the script.
guarded() {
  local error
  # Use one statement for token and time limit, so that a paused worker never holds the fence's lock indefinitely.
  error=$(psql -X --single-transaction -v ON_ERROR_STOP=1 -v VERBOSITY=verbose "${@:2}" -v domain="$FENCING_DOMAIN" \
    -v token="$FENCING_TOKEN" -v issuer="fencepost:$FENCING_CLUSTER" -v incarnation="$FENCING_INCARNATION" -f - \
    <<<"select fencing.advance(:'domain', :'token', :'issuer', :'incarnation'), fencing.limit_transaction($TTL_MS); $1" \
    2>&1 >/dev/null) && return 0
  if [[ $error != *' FT001: '* ]]; then
    echo "$error" >&2
    exit 1
  fi
  echo "refused by the database: token $FENCING_TOKEN is stale"
  return 1
}

# work STEPS succeeds if every step was written.
work() {
  local step
  guarded '' || return 1 # Raise the fence before any read, to lock out earlier holders.
  for ((step = 1; step <= 10#$1; step++)); do
    lease_is_held || return 1
    echo "step $step under token $FENCING_TOKEN"
    sleep 1 # Your work. A pause can follow any check of the lease, so the database decides.
    guarded "insert into ledger (domain, token, worker, step) values (:'domain', :'token', 'shell', :step)" \
      -v step="$step" || return 1
  done
}

if [[ $# != 2 || ! $2 =~ ^[0-9]+$ ]]; then
  echo 'usage: worker.sh DOMAIN STEPS' >&2
  exit 2
fi
echo "waiting for $1"
lease_acquire "$1" $TTL_MS $WAIT_MS || exit 1
trap lease_release EXIT
code=0
work "$2" || code=3
if lease_is_held; then echo "releasing $1"; else echo "lost $1"; fi
exit $code
