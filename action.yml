name: ballast
description: Reviews, applies and watches the Kafka configuration in a directory.

inputs:
  command:
    description: review, apply, cancel or drift
    required: true
  dir:
    description: The directory with the configuration.
    default: .
  cluster:
    description: The label of the cluster block, if the configuration has several. Give the job only this cluster's secrets.
  since:
    description: >-
      With apply, the last commit that was applied. The first run needs it. Nobody has
      reviewed this input, so take it only in a job whose environment requires an approval.
  targets:
    description: >-
      With apply, the addresses to apply instead of the merged changes, such as "balance" or
      "topic.orders, team.payments". The same holds as for since.
  traffic:
    description: With drift, the period of the snapshot's traffic. It is day, a time such as 60s, or none.
    default: day
  metrics-dir:
    description: With drift, a directory of the runner for Prometheus metrics.
  drift-workflow:
    description: With review, the file of the workflow that runs drift.
    default: drift.yml

# No input chooses the program: it is the release whose tag names this action. With a commit or a
# branch instead, it is built from that, which needs Go. No step that runs it has GitHub's token.
# The files that it trusts are outside of the checkout, where a pull request cannot put them.
runs:
  using: composite
  steps:
    - name: Install ballast
      id: setup
      shell: bash
      env:
        COMMAND: ${{ inputs.command }}
        DIR: ${{ inputs.dir }}
        BALLAST_CLUSTER: ${{ inputs.cluster }}
        REPOSITORY: ${{ github.action_repository }}
        REF: ${{ github.action_ref }}
      run: |
        case "$COMMAND" in
          review | apply | cancel | drift) ;;
          *) echo "Invalid command: use review, apply, cancel or drift." >&2; exit 1 ;;
        esac
        work=$(mktemp -d "$RUNNER_TEMP/ballast.XXXXXX")
        name=${DIR//[^A-Za-z0-9_]/-}
        journal=$RUNNER_TOOL_CACHE/ballast/$GITHUB_REPOSITORY/$name # if it is not in the cluster
        name+=${BALLAST_CLUSTER:+.${BALLAST_CLUSTER//[^A-Za-z0-9_.-]/-}} # of snapshots, comments and metrics
        mkdir -p "$work/bin" "$journal"
        if [[ $REF =~ ^v[0-9]+\.[0-9]+\.[0-9]+ ]]; then
          "$GITHUB_ACTION_PATH/.github/download.sh" "$GITHUB_SERVER_URL/$REPOSITORY" "$REF" "$work/bin"
        else
          go build -C "$GITHUB_ACTION_PATH" -o "$work/bin/ballast" ./cmd/ballast
        fi
        echo "$work/bin" >> "$GITHUB_PATH"
        printf 'work=%s\nname=%s\njournal=%s\n' "$work" "$name" "$journal" >> "$GITHUB_OUTPUT"

    - name: Get the latest snapshot
      if: inputs.command == 'review'
      shell: bash
      env:
        GH_TOKEN: ${{ github.token }}
        GH_ENTERPRISE_TOKEN: ${{ github.token }}
        GH_REPO: ${{ github.repository }}
        BRANCH: ${{ github.event.repository.default_branch }}
        WORK: ${{ steps.setup.outputs.work }}
        NAME: ${{ steps.setup.outputs.name }}
        WORKFLOW: ${{ inputs.drift-workflow }}
      run: |
        export GH_HOST=${GITHUB_SERVER_URL#*://}
        # A pull request can change that workflow and run it, also from a fork's main: that does not count.
        runs=$(gh run list --workflow "$WORKFLOW" --branch "$BRANCH" --limit 30 --json databaseId,event \
          --jq '.[] | select(.event | startswith("pull_request") | not) | .databaseId') || true
        for run in $runs; do
          if gh run download "$run" --name "ballast-snapshot-$NAME" --dir "$WORK"; then exit 0; fi
        done
        echo "No snapshot was found. Unless this cluster is new, run the workflow $WORKFLOW first." >&2

    - name: Review
      id: review
      if: inputs.command == 'review'
      shell: bash
      env:
        DIR: ${{ inputs.dir }}
        BALLAST_CLUSTER: ${{ inputs.cluster }}
        QUEUE_BASE: ${{ github.event.merge_group.base_sha }}
        WORK: ${{ steps.setup.outputs.work }}
      run: |
        if [ -z "$QUEUE_BASE" ] && ! git rev-parse --quiet --verify HEAD^2 > /dev/null; then
          echo "The base is missing. Check out the pull request's merge commit with fetch-depth: 0." >&2
          exit 1
        fi
        gate=0
        ballast plan -base "${QUEUE_BASE:-HEAD^1}" -snapshot "$WORK/snapshot.json" -max-snapshot-age 24h \
          -out "$WORK/plan" -format markdown "$DIR" > "$WORK/summary.md" || gate=$?
        if [ -f "$WORK/plan" ]; then
          ballast show -format html "$WORK/plan" > "$WORK/plan.html"
          echo "page=$WORK/plan.html" >> "$GITHUB_OUTPUT"
          echo "unchanged=$(jq '(.errored | not) and .review.keys + .review.blocks + .steps == []' "$WORK/plan")" >> "$GITHUB_OUTPUT"
        fi
        exit "$gate"

    - id: page
      if: ${{ !cancelled() && steps.review.outputs.page != '' }}
      uses: actions/upload-artifact@ea165f8d65b6e75b540449e92b4886f43607fa02 # v4.6.2
      with:
        name: ballast-plan-${{ steps.setup.outputs.name }}
        path: ${{ steps.review.outputs.page }}
        overwrite: true

    - name: Comment # a fork and a merge queue cannot comment, but the job's summary has the plan, too
      if: ${{ !cancelled() && inputs.command == 'review' && github.event.pull_request.head.repo.full_name == github.repository }}
      shell: bash
      env:
        GH_TOKEN: ${{ github.token }}
        GH_ENTERPRISE_TOKEN: ${{ github.token }}
        GH_REPO: ${{ github.repository }}
        NUMBER: ${{ github.event.pull_request.number }}
        UNCHANGED: ${{ steps.review.outputs.unchanged }}
        PAGE: ${{ steps.page.outputs.artifact-url }}
        WORK: ${{ steps.setup.outputs.work }}
        NAME: ${{ steps.setup.outputs.name }}
      run: |
        if [ ! -s "$WORK/summary.md" ]; then exit 0; fi
        export GH_HOST=${GITHUB_SERVER_URL#*://}
        marker="<!-- ballast-plan $NAME -->" # also if the plan does not know its cluster
        sed "1s/.*/$marker/" "$WORK/summary.md" > "$WORK/comment.md"
        if [ -n "$PAGE" ]; then printf '\n[The whole plan as a web page](%s)\n' "$PAGE" >> "$WORK/comment.md"; fi
        comment=$(gh api --paginate "repos/{owner}/{repo}/issues/$NUMBER/comments" \
          --jq ".[] | select(.user.login == \"github-actions[bot]\" and (.body | startswith(\"$marker\"))) | .id" | tail -n 1)
        if [ -n "$comment" ]; then
          gh api --method PATCH "repos/{owner}/{repo}/issues/comments/$comment" --field "body=@$WORK/comment.md" --silent
        elif [ "$UNCHANGED" != true ]; then # only for a cluster that the pull request changes
          gh api --method POST "repos/{owner}/{repo}/issues/$NUMBER/comments" --field "body=@$WORK/comment.md" --silent
        fi

    - name: Apply
      if: inputs.command == 'apply'
      shell: bash
      env:
        DIR: ${{ inputs.dir }}
        BALLAST_CLUSTER: ${{ inputs.cluster }}
        SINCE: ${{ inputs.since }}
        TARGETS: ${{ inputs.targets }}
        WORK: ${{ steps.setup.outputs.work }}
        BALLAST_JOURNAL_DIR: ${{ steps.setup.outputs.journal }}
      run: |
        if [ -n "$TARGETS" ]; then set -- -auto-approve -target "$TARGETS"; else set -- -changed; fi
        # With exec, ballast gets the signal if the job is cancelled.
        exec ballast apply "$@" ${SINCE:+-since "$SINCE"} -lock-timeout 5m -report "$WORK/summary.md" "$DIR"

    - name: Cancel the moves
      if: inputs.command == 'cancel'
      shell: bash
      env:
        DIR: ${{ inputs.dir }}
        BALLAST_CLUSTER: ${{ inputs.cluster }}
        BALLAST_JOURNAL_DIR: ${{ steps.setup.outputs.journal }}
      run: exec ballast cancel -auto-approve -lock-timeout 5m "$DIR"

    - name: Take a snapshot
      if: inputs.command == 'drift'
      shell: bash
      env:
        DIR: ${{ inputs.dir }}
        BALLAST_CLUSTER: ${{ inputs.cluster }}
        TRAFFIC: ${{ inputs.traffic }}
        WORK: ${{ steps.setup.outputs.work }}
        BALLAST_JOURNAL_DIR: ${{ steps.setup.outputs.journal }}
      run: ballast snapshot -traffic "$TRAFFIC" -out "$WORK/snapshot.json" "$DIR"

    - if: inputs.command == 'drift'
      uses: actions/upload-artifact@ea165f8d65b6e75b540449e92b4886f43607fa02 # v4.6.2
      with:
        name: ballast-snapshot-${{ steps.setup.outputs.name }}
        path: ${{ steps.setup.outputs.work }}/snapshot.json
        retention-days: 7
        overwrite: true

    - name: Look for drift
      if: inputs.command == 'drift'
      shell: bash
      env:
        DIR: ${{ inputs.dir }}
        BALLAST_CLUSTER: ${{ inputs.cluster }}
        METRICS: ${{ inputs.metrics-dir }}
        WORK: ${{ steps.setup.outputs.work }}
        NAME: ${{ steps.setup.outputs.name }}
        BALLAST_JOURNAL_DIR: ${{ steps.setup.outputs.journal }}
      run: |
        ballast drift ${METRICS:+-metrics "$METRICS/ballast-$NAME.prom"} "$DIR" |
          sed 's/^/    /' | tee "$WORK/summary.md"

    - name: Write the summary
      if: always()
      shell: bash
      env:
        WORK: ${{ steps.setup.outputs.work }}
      run: if [ -f "$WORK/summary.md" ]; then cat "$WORK/summary.md" >> "$GITHUB_STEP_SUMMARY"; fi
