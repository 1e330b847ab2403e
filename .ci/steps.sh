# shellcheck shell=bash
# Runs the steps of .ci/run and sums up their results. Every step runs, even after a failure.

logs=$(mktemp -d)
engine=
trap '[ -z "$engine" ] || { kill "$engine" && wait "$engine"; } 2>/dev/null; rm -rf "$logs"' EXIT

# stop MESSAGE ends a run that cannot begin.
stop() {
  echo "$1"
  echo '0 passed, 1 failed, 0 skipped'
  exit 1
}

# is_among WORD CANDIDATE… succeeds if the word is one of the candidates.
is_among() {
  local candidate
  for candidate in "${@:2}"; do [ "$candidate" != "$1" ] || return 0; done
  return 1
}

# Prints the commit of the working tree, and says if the tree differs from it.
describe_commit() {
  local commit
  commit=$(git rev-parse HEAD 2>/dev/null) || commit=unknown
  [ -z "$(git status --porcelain 2>/dev/null)" ] || commit+=' with uncommitted changes'
  echo "$commit"
}

# Starts a Docker engine for this run. An engine that already runs belongs to the machine and is left alone.
start_docker() {
  docker version &>/dev/null && return
  dockerd &>"$logs/engine" &
  engine=$!
  for _ in $(seq 120); do
    docker version &>/dev/null && return
    kill -0 "$engine" 2>/dev/null || break
    sleep 1
  done
  stop "dockerd did not start: $(tail -n 20 "$logs/engine")"
}

# step NAME COMMAND… runs the command and records its output, exit code, wall time and CPU time.
step() {
  local name=$1 start=$SECONDS TIMEFORMAT=%0U+%0S
  shift
  echo "=== $name"
  local -x FENCEPOST_DURATIONS=$PWD/.cache/durations/$name.tsv
  { time "$@" 2>&1; } 2>"$logs/$name.cpu" | tee "$logs/$name"
  echo "$name ${PIPESTATUS[0]} $((SECONDS - start)) $(($(tail -n 1 "$logs/$name.cpu")))" >>"$logs/steps"
}

# Like step, but returns at once. wait_for_background prints the output.
background=()
background_step() {
  step "$@" >"$logs/$1.background" &
  background+=($!)
}

wait_for_background() {
  [ ${#background[@]} -gt 0 ] || return 0
  wait "${background[@]}"
  background=()
  cat "$logs"/*.background
  rm "$logs"/*.background
}

# summarize COMMIT ends with `N passed, N failed, N skipped`: the sum of the test runner's reports, plus one failure for
# each other step that failed. Returns 0 only if nothing failed.
summarize() {
  local passed=0 failed=0 skipped=0 name code seconds cpu step_passed step_failed step_skipped
  while read -r name code seconds cpu; do
    read -r step_passed _ step_failed _ step_skipped _ < <(
      grep -aE '^[0-9]+ passed, [0-9]+ failed, [0-9]+ skipped$' "$logs/$name" | tail -n 1
    )
    [ "$code" -eq 0 ] || [ "${step_failed:-0}" -gt 0 ] || step_failed=1
    passed=$((passed + ${step_passed:-0}))
    failed=$((failed + ${step_failed:-0}))
    skipped=$((skipped + ${step_skipped:-0}))
    echo "$name: exit code $code after $seconds s, with $cpu s of CPU"
    grep -aE '^(failed|skipped|outdated): ' "$logs/$name"
  done <"$logs/steps"
  echo "whole run: $SECONDS s, on commit $1"
  echo "$passed passed, $failed failed, $skipped skipped"
  [ "$failed" -eq 0 ]
}
