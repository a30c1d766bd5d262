name: checkout
description: Stands in for actions/checkout with fetch-depth 0.
inputs:
  ref: { description: "The branch to check out, instead of the event's commit.", default: "" }
  fetch-depth: { description: Ignored. }
  persist-credentials: { description: Ignored. }
runs:
  using: composite
  steps:
    - shell: bash
      env:
        BRANCH: ${{ inputs.ref }}
        TOKEN: ${{ github.token }}
      run: |
        git init --quiet
        git -c "http.extraHeader=Authorization: Bearer $TOKEN" fetch --quiet "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" \
          '+refs/heads/*:refs/remotes/origin/*' '+refs/pull/*:refs/remotes/pull/*'
        if [ -n "$BRANCH" ]; then commit=origin/$BRANCH; else commit=$GITHUB_SHA; fi
        git checkout --quiet --force --detach "$commit"
