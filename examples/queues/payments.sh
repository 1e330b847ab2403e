#!/usr/bin/env bash
# Prints one payment on each line, as JSON. The same arguments give the same payments.
set -eu

if [[ $# -lt 2 || $# -gt 3 || ! $1 =~ ^[1-9][0-9]*$ || ! $2 =~ ^[1-9][0-9]*$ ]]; then
  echo 'usage: payments.sh PAYMENTS ACCOUNTS [SECONDS_BETWEEN]. The first two are whole numbers from 1.' >&2
  exit 2
fi

for ((number = 1; number <= $1; number++)); do
  printf '{"id":"payment-%d","account":"customer-%d","amount":10}\n' "$number" $((number % $2))
  [[ $# -eq 2 ]] || sleep "$3"
done
