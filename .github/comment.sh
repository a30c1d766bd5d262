#!/usr/bin/env bash
# Adds or replaces a cluster's comment on a pull request: comment.sh NUMBER KIND NAME FILE UNCHANGED
# KIND is plan or apply. The first line of FILE is replaced by a marker, which finds the comment again.
# If UNCHANGED is true, it comments only if an earlier plan has shown changes of this cluster.
set -euo pipefail
number=$1 kind=$2 name=$3 file=$4 unchanged=$5
issues="repos/{owner}/{repo}/issues"

find_comment() {
  gh api --paginate "$issues/$number/comments" \
    --jq ".[] | select(.user.login == \"github-actions[bot]\" and (.body | startswith(\"<!-- ballast-$1 $name -->\"))) | .id" | tail -n 1
}

sed "1s/.*/<!-- ballast-$kind $name -->/" "$file" > "$file.marked"
comment=$(find_comment "$kind")
if [ -n "$comment" ]; then
  gh api --method PATCH "$issues/comments/$comment" --field "body=@$file.marked" --silent
elif [ "$unchanged" != true ] || [ -n "$(find_comment plan)" ]; then
  gh api --method POST "$issues/$number/comments" --field "body=@$file.marked" --silent
fi
