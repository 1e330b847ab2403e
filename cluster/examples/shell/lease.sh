# shellcheck shell=bash
# Holds one lease of Fencepost by the five rules on top of lease.proto, with buf curl and jq. To be sourced, on Linux.
# FENCEPOST_ENDPOINTS names the nodes. FENCEPOST_SCHEMA is the path of lease.proto; without it buf asks the node.

IFS=, read -ra _endpoints <<<"${FENCEPOST_ENDPOINTS:-127.0.0.1:7101,127.0.0.1:7102,127.0.0.1:7103}"
_node=0

# Milliseconds since the machine started: never set back, and goes on while it is suspended.
_now() {
  local seconds
  read -r seconds _ </proc/uptime
  echo $((10#${seconds/./} * 10))
}

# _call METHOD JSON: one attempt. Sets _answer; or fails with buf's exit code, and the next call goes to the next node.
_call() {
  _answer=$(buf curl --protocol grpc --http2-prior-knowledge --timeout "${_timeout_ms}ms" \
    ${FENCEPOST_SCHEMA:+--schema "$FENCEPOST_SCHEMA"} --data "$2" \
    "http://${_endpoints[_node]}/fencepost.v1.LeaseService/$1" 2>"$_state/error") && return 0
  local code=$?
  _node=$(((_node + 1) % ${#_endpoints[@]}))
  return $code
}

# _confirm SENT TTL_MS. The renewer is another process, so the deadline is a file, replaced in one step.
_confirm() {
  echo $(($1 + $2 * 99 / 100 - 50 - 10)) >"$_state/next" # rule 1, less one step of the clock
  mv "$_state/next" "$_state/deadline"
  _renew_at=$(($1 + $2 / 3)) # rule 2
}

_before_deadline() {
  (($(<"$_state/deadline") > $(_now)))
}

_renew() {
  local sent ttl_ms
  # Never for a script that was killed. Short sleeps, because a long one would not count a suspend.
  while sleep 0.1 && kill -0 $$ 2>/dev/null && lease_is_held; do
    sent=$(_now)
    ((sent >= _renew_at)) || continue
    _call Renew "{\"leases\": [$_ref]}" || continue # rule 2: an error is not a loss
    ttl_ms=$(jq -e '.results[0].live.ttlMs' <<<"$_answer") || break
    lease_is_held || break # rule 1: a late answer revives nothing
    _confirm "$sent" "$ttl_ms"
  done
  : >"$_state/over"
  kill -0 $$ 2>/dev/null || rm -r "$_state"
}

# lease_acquire DOMAIN TTL_MS WAIT_MS: waits in the domain's queue, then renews in the background; or says why not, and
# fails. TTL_MS is 3000 or more. Sets FENCING_DOMAIN, FENCING_TOKEN, FENCING_CLUSTER and FENCING_INCARNATION, to be shown
# to the resource (rule 5); they never change (rule 4).
lease_acquire() {
  hash buf jq || return 1
  local id domain sent outcome ttl_ms give_up=$(($(_now) + $3 + 10000))
  _state=$(mktemp -d) || return 1
  # A node can be silent without being gone: leave time to ask the others before the lease runs out, or the 5 s for
  # which a place in the queue is kept.
  _timeout_ms=$(($2 / 6 < 2000 ? $2 / 6 : 2000))
  id=$(</proc/sys/kernel/random/uuid)
  domain=$(jq -n --arg text "$1" '$text')
  while sent=$(_now) && ((sent < give_up)); do # rule 1: the clock first, then the call
    _call Acquire "{\"domain\": $domain, \"requestId\": \"$id\",
      \"holder\": \"$HOSTNAME/pid-$$\", \"ttlMs\": $2, \"waitMs\": $3}" || {
      (($? != 8 * 3)) || break # buf ends with eight times the gRPC code; no repetition cures INVALID_ARGUMENT
      sleep 0.2
      continue # rule 3: with the same request id
    }
    read -r outcome ttl_ms FENCING_DOMAIN FENCING_TOKEN FENCING_INCARNATION FENCING_CLUSTER < <(jq -r '
      if .granted then ["granted", (.granted | .ttlMs, .domain, .token), (.header | .incarnation, .cluster)] | @tsv
      elif .queued then "queued" elif .ended then "ended" else "refused" end' <<<"$_answer")
    case $outcome in
      granted)
        _confirm "$sent" "$ttl_ms"
        # A grant that is due for renewal already is asked for again, which confirms it anew.
        (($(_now) < _renew_at)) || continue
        export FENCING_DOMAIN FENCING_TOKEN FENCING_CLUSTER FENCING_INCARNATION
        _ref="{\"domain\": $domain, \"token\": \"$FENCING_TOKEN\"}"
        _renew &
        _renewer=$!
        return 0
        ;;
      queued) ;;
      ended) id=$(</proc/sys/kernel/random/uuid) ;; # that request is over, and no work was begun under it
      *) break ;;
    esac
  done
  echo "not granted: $_answer$(<"$_state/error")" >&2
  # A call without an answer may have been granted. If no node answers this (rule 3), that lease expires.
  for _ in "${_endpoints[@]}"; do
    _call Withdraw "{\"domain\": $domain, \"requestId\": \"$id\"}" && break
  done
  rm -r "$_state"
  return 1
}

# Whether work may go on. Reads the clock now; once false, it stays false.
lease_is_held() {
  [[ -d $_state && ! -e $_state/over ]] || return 1
  _before_deadline && return 0
  : >"$_state/over"
  return 1
}

# Releases. Takes until the deadline when no node answers; after that the lease ends by itself.
lease_release() {
  : >"$_state/over"
  wait "$_renewer" || true
  while _before_deadline && ! _call Release "{\"lease\": $_ref}"; do sleep 0.1; done
  rm -r "$_state"
}
