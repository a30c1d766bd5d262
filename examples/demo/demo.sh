#!/usr/bin/env bash
# Repairs and balances an embedded cluster: demo.sh BALLAST
# It writes only to a temporary directory.
set -euo pipefail

ballast=${1:?usage: demo.sh BALLAST}
[[ $ballast == /* ]] || ballast=$PWD/$ballast
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
work=$(mktemp -d)
sandbox=
clean_up() {
  [ -z "$sandbox" ] || kill "$sandbox" 2>/dev/null || true
  wait 2>/dev/null || true
  rm -rf "$work"
}
trap clean_up EXIT

bold= reset=
if [ -t 1 ] && [ -z "${NO_COLOR:-}" ]; then bold=$'\033[1m' reset=$'\033[0m'; fi
say() { printf '\n%s# %s%s\n' "$bold" "$1" "$reset"; }
run() {
  printf '%s$ ballast %s%s\n' "$bold" "$*" "$reset"
  "$ballast" "$@"
}

# Variables that are meant for a real cluster must not reach the demo.
unset "${!BALLAST_@}"
cp "$here/main.hcl" "$here/cluster.json" "$work"
cd "$work"

"$ballast" sandbox -snapshot cluster.json >bootstrap 2>sandbox.log &
sandbox=$!
until [ -s bootstrap ]; do
  kill -0 "$sandbox" || { cat sandbox.log >&2; exit 1; }
  sleep 0.1
done
export BALLAST_BOOTSTRAP
BALLAST_BOOTSTRAP=$(cat bootstrap)

say "An embedded cluster has three full brokers and three new ones. Can broker 1 restart?"
run check -without-broker 1 || [ $? = 2 ]

say "No. This is the whole configuration that repairs and balances it:"
cat main.hcl

say "The plan measures traffic without an agent, and shows what the change costs."
run plan -out demo.plan

say "Apply copies under a throttle, and keeps invoices writable meanwhile."
run apply demo.plan

say "Now the broker can restart, and the journal knows who did what."
run check -without-broker 1
run history

say "Plan again: is anything left to do?"
run plan
