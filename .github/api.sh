#!/usr/bin/env bash
# Calls GitHub's REST API for the job's repository, and prints the answer: api.sh PATH [CURL_OPTION...]
# It uses curl, because a self-hosted runner often lacks gh.
set -euo pipefail
path=$1
shift

# The token goes through a pipe, because other processes can read a command's arguments.
printf 'Authorization: Bearer %s\n' "$GH_TOKEN" |
  curl --fail --silent --show-error --header @- --header 'Content-Type: application/json' "$@" \
    "$GITHUB_API_URL/repos/$GITHUB_REPOSITORY/$path" || {
  echo "GitHub did not accept the request for $path. Check that the job has the permission pull-requests: write." >&2
  exit 1
}
