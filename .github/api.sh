#!/usr/bin/env bash
# Calls the REST API of GitHub or Gitea for the job's repository, and prints the answer: api.sh PATH [CURL_OPTION...]
# If the variable NOT_FOUND is set, its value stands for the answer 404.
# It uses curl, because a self-hosted runner often lacks gh.
set -euo pipefail
path=$1
shift

# The token goes through a pipe, because other processes can read a command's arguments. The answer ends with its status.
answer=$(printf 'Authorization: Bearer %s\n' "$GH_TOKEN" |
  curl --silent --show-error --header @- --header 'Content-Type: application/json' --write-out '%{http_code}' "$@" \
    "$GITHUB_API_URL/repos/$GITHUB_REPOSITORY/$path")
status=${answer: -3}
if [[ $status == 2?? ]]; then
  printf '%s' "${answer:0:${#answer}-3}"
elif [ "$status" = 404 ] && [ -n "${NOT_FOUND:-}" ]; then
  echo "$NOT_FOUND"
else
  echo "The request for $path got the status $status. Check that the job has the permission pull-requests: write." >&2
  exit 1
fi
