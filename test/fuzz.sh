#!/usr/bin/env bash
# Runs each fuzzer of the module for the given time, such as 1m. `go test` runs only one at once.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

grep -rHoE --include='*_test.go' '^func Fuzz[A-Za-z0-9_]*' . | sort | while read -r file fuzzer; do
  package=$(dirname "$file")
  echo "$fuzzer in $package"
  # By default, Go can spend a minute on shrinking each input that reaches new code.
  "${GO:-go}" test -run '^$' -fuzz "^$fuzzer\$" -fuzztime "$1" -fuzzminimizetime 50x "$package" </dev/null
done
