#!/usr/bin/env bash
# Prints the licence and notice files of Go and of all modules in a released binary.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

for os in linux darwin windows; do
  GOOS=$os go list -deps -f '{{with .Module}}{{if not .Main}}{{.Path}} {{.Version}} {{.Dir}}{{end}}{{end}}' ./cmd/ballast
done | sort -u | while read -r module version dir; do
  # A subfolder has a licence of its own if its code was copied from another project.
  files=$(cd "$dir" && find . -type f ! -path '*/.*' ! -name '*.go' \
    \( -iname 'licen[cs]e*' -o -iname 'copying*' -o -iname 'notice*' \) | sort)
  [ -n "$files" ] || { echo "$module has no licence file" >&2; exit 1; }
  printf '======== %s %s\n\n' "$module" "$version"
  while read -r file; do printf -- '-------- %s\n\n%s\n\n' "${file#./}" "$(cat "$dir/$file")"; done <<< "$files"
done
printf '======== Go %s\n\n' "$(go env GOVERSION)"
cat "$(go env GOROOT)/LICENSE"
