# shellcheck shell=bash
# Holds one Fencepost lease by the five rules in lease.proto, with buf curl and jq. Source this file. Linux only.
# FENCEPOST_ENDPOINTS lists the nodes. FENCEPOST_SCHEMA is the path of lease.proto; without it, buf uses reflection.

IFS=, read -ra _endpoints <<<"${FENCEPOST_ENDPOINTS:-127.0.0.1:7101,127.0.0.1:7102,127.0.0.1:7103}"
_node=0

# Prints the milliseconds since boot. This clock never goes back, and keeps running during a suspend.
_now() {
  local seconds
  read -r seconds _ </proc/uptime
  echo $((10#${seconds/./} * 10))
}

# _call METHOD JSON makes one attempt and sets _answer. On failure it switches nodes and returns buf's exit code.
_call() {
  _answer=$(buf curl --protocol grpc --http2-prior-knowledge --timeout "${_timeout_ms}ms" \
    ${FENCEPOST_SCHEMA:+--schema "$FENCEPOST_SCHEMA"} --data "$2" \
    "http://${_endpoints[_node]}/fencepost.v1.LeaseService/$1" 2>"$_state/error") && return 0
  local code=$?
  _node=$(((_node + 1) % ${#_endpoints[@]}))
  return $code
}

# _confirm SENT TTL_MS extends the deadline. The renewer is another process, so this replaces a file atomically.
_confirm() {
  echo $(($1 + $2 * 99 / 100 - 50 - 10)) >"$_state/next" # Rule 1, minus the clock's resolution of 10 ms.
  mv "$_state/next" "$_state/deadline"
  _renew_at=$(($1 + $2 / 3)) # rule 2
}

_before_deadline() {
  (($(<"$_state/deadline") > $(_now)))
}

_renew() {
  local sent ttl_ms
  # Stop if the script was killed. Sleep in short steps, because a sleep does not count the time of a suspend.
  while sleep 0.1 && kill -0 $$ 2>/dev/null && lease_is_held; do
    sent=$(_now)
    ((sent >= _renew_at)) || continue
    _call Renew "{\"leases\": [$_ref]}" || continue # Rule 2: an error does not lose the lease.
    ttl_ms=$(jq -e '.results[0].live.ttlMs' <<<"$_answer") || break
    lease_is_held || break # Rule 1: a late response does not revive the lease.
    _confirm "$sent" "$ttl_ms"
  done
  : >"$_state/over"
  kill -0 $$ 2>/dev/null || rm -r "$_state"
}

# lease_acquire DOMAIN TTL_MS WAIT_MS waits in the domain's queue, then renews the lease in the background. If the lease
# is not granted, it prints the reason and fails. TTL_MS is 3000 or more. It exports FENCING_DOMAIN, FENCING_TOKEN,
# FENCING_CLUSTER and FENCING_INCARNATION. Send these to the resource (rule 5). They never change (rule 4).
lease_acquire() {
  hash buf jq || return 1
  local id domain sent outcome ttl_ms give_up=$(($(_now) + $3 + 10000))
  _state=$(mktemp -d) || return 1
  # A node can hang while it stays connected. A short timeout leaves time to try the others before the lease expires,
  # or before a waiter loses its queue position after 5 s.
  _timeout_ms=$(($2 / 6 < 2000 ? $2 / 6 : 2000))
  id=$(</proc/sys/kernel/random/uuid)
  domain=$(jq -n --arg text "$1" '$text')
  while sent=$(_now) && ((sent < give_up)); do # Rule 1: read the clock before the call.
    _call Acquire "{\"domain\": $domain, \"requestId\": \"$id\",
      \"holder\": \"$HOSTNAME/pid-$$\", \"ttlMs\": $2, \"waitMs\": $3}" || {
      (($? != 8 * 3)) || break # buf exits with 8 times the gRPC code. A retry cannot fix INVALID_ARGUMENT (3).
      sleep 0.2
      continue # Rule 3: retry with the same request id.
    }
    read -r outcome ttl_ms FENCING_DOMAIN FENCING_TOKEN FENCING_INCARNATION FENCING_CLUSTER < <(jq -r '
      if .granted then ["granted", (.granted | .ttlMs, .domain, .token), (.header | .incarnation, .cluster)] | @tsv
      elif .queued then "queued" elif .ended then "ended" else "refused" end' <<<"$_answer")
    case $outcome in
      granted)
        _confirm "$sent" "$ttl_ms"
        # If the grant is already due for renewal, repeat the call, which renews it.
        (($(_now) < _renew_at)) || continue
        export FENCING_DOMAIN FENCING_TOKEN FENCING_CLUSTER FENCING_INCARNATION
        _ref="{\"domain\": $domain, \"token\": \"$FENCING_TOKEN\"}"
        _renew &
        _renewer=$!
        return 0
        ;;
      queued) ;;
      ended) id=$(</proc/sys/kernel/random/uuid) ;; # That request has ended, and no work began under it.
      *) break ;;
    esac
  done
  echo "not granted: $_answer$(<"$_state/error")" >&2
  # A call without a response may have been granted (rule 3). If the withdrawal fails too, that lease expires.
  for _ in "${_endpoints[@]}"; do
    _call Withdraw "{\"domain\": $domain, \"requestId\": \"$id\"}" && break
  done
  rm -r "$_state"
  return 1
}

# Reads the clock and succeeds if work may continue. Once it has failed, it always fails.
lease_is_held() {
  [[ -d $_state && ! -e $_state/over ]] || return 1
  _before_deadline && return 0
  : >"$_state/over"
  return 1
}

# Releases the lease. If no node responds, it retries until the safe deadline and then lets the lease expire.
lease_release() {
  : >"$_state/over"
  wait "$_renewer" || true
  while _before_deadline && ! _call Release "{\"lease\": $_ref}"; do sleep 0.1; done
  rm -r "$_state"
}
