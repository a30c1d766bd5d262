#!/usr/bin/env bash
# Posts each result in a report of `apply -changed` on the merged pull requests that it is for: results.sh NAME FILE
set -euo pipefail
name=$1 report=$2
scripts=$(dirname "${BASH_SOURCE[0]}")

# merged_request COMMIT prints the number of this repository's merged pull request that has brought a commit, if any.
merged_request() {
  if [ -n "${GITEA_ACTIONS:-}" ]; then
    NOT_FOUND='[]' "$scripts/api.sh" "commits/$1/pull" # Gitea answers with one request, or with 404.
  else
    "$scripts/api.sh" "commits/$1/pulls" # In a fork, GitHub can list requests of the parent.
  fi | jq --arg here "$GITHUB_REPOSITORY" \
    '[.] | flatten | map(select((.merged or .merged_at) and (.base.repo.full_name // $here) == $here)) | first.number // empty'
}

status=0 answered=' '
for target in $(sed -n 's/^<!-- ballast-apply .* commits=\([0-9a-z ]*\) -->.*/\1/p' "$report"); do
  commit=$target
  if [ "$target" = pushed ]; then
    if [ "$GITHUB_EVENT_NAME" != push ]; then continue; fi
    commit=$GITHUB_SHA
  fi
  if ! number=$(merged_request "$commit"); then
    status=1 # The other requests still get their results.
  elif [ -z "$number" ]; then
    echo "Commit ${commit:0:12} has no pull request."
  elif [[ $answered != *" $number "* ]]; then # A request with several commits gets the first of their results.
    answered+="$number "
    awk -v target="$target" '/^<!-- ballast-apply / { is_wanted = index($0, target) } is_wanted' "$report" > "$report.one"
    printf '\n[The job](%s)\n' "$JOB_URL" >> "$report.one"
    "$scripts/comment.sh" "$number" apply "$name" "$report.one" || status=1
  fi
done
exit "$status"
