#!/usr/bin/env bash
# Adds or replaces a cluster's comment on a pull request: comment.sh NUMBER KIND NAME FILE
# KIND is plan or apply. ballast says in the first line of FILE how old a result is, and whether the comment is optional.
# That line is replaced by a marker, which finds the comment again.
set -euo pipefail
number=$1 kind=$2 name=$3 file=$4
api=$(dirname "${BASH_SOURCE[0]}")/api.sh

page_size=100
: > "$file.comments"
for ((page = 1; ; page++)); do
  "$api" "issues/$number/comments?per_page=$page_size&page=$page" > "$file.page"
  jq '.[]' "$file.page" >> "$file.comments"
  if [ "$(jq length "$file.page")" -lt "$page_size" ] || [ -n "${GITEA_ACTIONS:-}" ]; then break; fi # Gitea has one page.
done

# find_comment KIND FIELD prints a field of the cluster's comment of that kind, if there is one.
find_comment() {
  local is_from_a_job='.user.login == "github-actions[bot]" or .user.id == -2' # The second is Gitea's.
  jq --slurp --raw-output --arg marker "<!-- ballast-$1 $name -->" \
    "map(select(($is_from_a_job) and (.body | startswith(\$marker)))) | last | .$2 // empty" "$file.comments"
}

# time_of TEXT prints the time in the first line of a comment, or 0.
time_of() { if [[ ${1%%$'\n'*} =~ '<!-- time='([0-9]+) ]]; then echo "${BASH_REMATCH[1]}"; else echo 0; fi; }

first_line=$(head -n 1 "$file")
time=$(time_of "$first_line")
sed "1s/.*/<!-- ballast-$kind $name --><!-- time=$time -->/" "$file" | jq --raw-input --slurp '{body: .}' > "$file.json"
comment=$(find_comment "$kind" id)
if [ "$kind" = apply ] && [ "$time" -lt "$(time_of "$(find_comment apply body)")" ]; then
  echo "Pull request $number keeps its result."
elif [ -n "$comment" ]; then
  "$api" "issues/comments/$comment" --request PATCH --data-binary "@$file.json" --output /dev/null
elif [[ $first_line != *'<!-- optional -->' ]] || [ -n "$(find_comment plan id)" ]; then
  "$api" "issues/$number/comments" --data-binary "@$file.json" --output /dev/null
fi
