#!/usr/bin/env bash
# Adds or replaces a cluster's comment on a pull request: comment.sh NUMBER KIND NAME FILE UNCHANGED
# KIND is plan or apply. The first line of FILE is replaced by a marker, which finds the comment again.
# If UNCHANGED is true, it comments only if an earlier plan has shown changes of this cluster.
set -euo pipefail
number=$1 kind=$2 name=$3 file=$4 unchanged=$5
api=$(dirname "${BASH_SOURCE[0]}")/api.sh

page_size=100
: > "$file.comments"
for ((page = 1; ; page++)); do
  "$api" "issues/$number/comments?per_page=$page_size&page=$page" > "$file.page"
  jq '.[]' "$file.page" >> "$file.comments"
  if [ "$(jq length "$file.page")" -lt "$page_size" ]; then break; fi
done

# find_comment KIND prints the id of the cluster's comment of that kind, if there is one.
find_comment() {
  jq --arg marker "<!-- ballast-$1 $name -->" \
    'select(.user.login == "github-actions[bot]" and (.body | startswith($marker))) | .id' "$file.comments" | tail -n 1
}

sed "1s/.*/<!-- ballast-$kind $name -->/" "$file" | jq --raw-input --slurp '{body: .}' > "$file.json"
comment=$(find_comment "$kind")
if [ -n "$comment" ]; then
  "$api" "issues/comments/$comment" --request PATCH --data-binary "@$file.json" --output /dev/null
elif [ "$unchanged" != true ] || [ -n "$(find_comment plan)" ]; then
  "$api" "issues/$number/comments" --data-binary "@$file.json" --output /dev/null
fi
