# Jobs that review, apply and watch the Kafka configuration in a directory. Include this file once
# per cluster. The review needs the variable GITLAB_TOKEN: a token with the role Reporter and the
# scope api.
#
# These jobs take inputs, not variables. Allow no one to use pipeline variables: they can replace
# any other variable, such as PATH, and so choose the program that gets Kafka's credentials.
spec:
  inputs:
    image:
      description: The image of a release of ballast, with its tag or digest. Write it out, without variables.
      regex: ^[\w:/.@-]+$
    dir:
      description: The directory with the configuration.
      default: .
      regex: ^[\w.][\w./-]*$
    cluster:
      description: The label of the cluster block. It also names the jobs, and the environments that have its secrets.
      regex: ^\w[\w.-]*$
    after:
      description: A cluster that gets each merge first. This one then gets the same commit, unless that job fails.
      default: ""
      regex: ^[\w.-]*$
    runner:
      description: The tag of the runners that can reach Kafka.
      default: kafka
    traffic:
      description: The period of the snapshot's traffic. It is day, a time such as 60s, or none.
      default: day
      regex: ^\w+$
    metrics-dir:
      description: A directory of the runner for Prometheus metrics.
      default: ""
      regex: ^[\w./-]*$
    schedule:
      description: What a scheduled pipeline does before it looks for drift.
      default: nothing
      options: [nothing, apply, balance]
    since:
      description: For the manual job, the last commit that was applied. The first run needs it.
      default: ""
      regex: ^[\w~^]*$
    targets:
      description: For the manual job, the addresses to apply without a review.
      default: ""
      regex: ^[\w.*:=@/, -]*$
    cancel:
      description: For the manual job, whether to cancel the moves in progress. Cancel a running apply job first.
      type: boolean
      default: false
---
workflow:
  auto_cancel:
    on_new_commit: interruptible # a merge interrupts the running apply, and takes over its work

".ballast $[[ inputs.cluster ]]":
  image: { name: "$[[ inputs.image ]]", entrypoint: [""] }
  variables:
    GIT_DEPTH: 0
  before_script:
    # ballast gets neither the token, nor flags from variables.
    - token=$GITLAB_TOKEN; unset GITLAB_TOKEN "${!BALLAST_@}"
    - dir='$[[ inputs.dir ]]' cluster='$[[ inputs.cluster ]]' after='$[[ inputs.after ]]'
    # The files that ballast trusts are outside of the checkout, where a merge request cannot put them.
    - work=$(mktemp -d)
    - export BALLAST_JOURNAL_DIR="$HOME/.local/state/ballast/$CI_PROJECT_ID/${dir//[^A-Za-z0-9_]/-}" # if it is not in the cluster
    - |
      ballast() { command ballast "$@" -cluster "$cluster" "$dir"; }
    - |
      if [ "$CI_COMMIT_BRANCH" = "$CI_DEFAULT_BRANCH" ]; then # with the merges since this job was created
        git fetch --quiet origin "$CI_DEFAULT_BRANCH"
        commit=FETCH_HEAD
        if [ -n "$after" ] && [ -f .ballast-out/commit ]; then # but none that the earlier cluster has not got
          commit=$(git merge-base FETCH_HEAD "$(cat .ballast-out/commit)")
        fi
        git checkout --quiet --force --detach "$commit"
      fi
    - rm -rf .ballast-out # GitLab takes artifacts only from the checkout
    - mkdir -p .ballast-out "$BALLAST_JOURNAL_DIR"
  artifacts:
    when: always
    paths: [.ballast-out]
    expire_in: 30 days

# Plans what a merge request changes from the latest snapshot, without access to Kafka.
"review $[[ inputs.cluster ]]":
  extends: ".ballast $[[ inputs.cluster ]]"
  stage: test
  interruptible: true
  rules:
    - if: $CI_PIPELINE_SOURCE == "merge_request_event" # also in a merge train
  script:
    - |
      gitlab() {
        path=$1; shift
        curl --fail --silent --show-error --location --header "PRIVATE-TOKEN: $token" "$@" "$CI_API_V4_URL/projects/$CI_PROJECT_ID/$path"
      }
    - >-
      gitlab "jobs/artifacts/${CI_DEFAULT_BRANCH//\//%2F}/raw/.ballast-out/snapshot.json"
      --get --data-urlencode "job=drift $cluster" --output "$work/snapshot.json" ||
      echo "No snapshot was found. Unless this cluster is new, run the job drift $cluster first." >&2
    - base=${CI_MERGE_REQUEST_TARGET_BRANCH_SHA:-$CI_MERGE_REQUEST_DIFF_BASE_SHA}
    - gate=0 unchanged=false
    - >-
      ballast plan -base "$base" -snapshot "$work/snapshot.json" -max-snapshot-age 24h
      -out "$work/plan" -format markdown > "$work/plan.md" || gate=$?
    - marker="<!-- ballast-plan $cluster -->" # also if the plan does not know its cluster
    - sed "1s/.*/$marker/" "$work/plan.md" > "$work/comment.md"
    - |
      if [ -f "$work/plan" ]; then
        unchanged=$(jq '(.errored | not) and .review.keys + .review.blocks + .steps == []' "$work/plan")
        command ballast show -format html "$work/plan" > .ballast-out/plan.html
        printf '\n[The whole plan as a web page](%s)\n' "$CI_JOB_URL/artifacts/file/.ballast-out/plan.html" >> "$work/comment.md"
      fi
    - notes=merge_requests/$CI_MERGE_REQUEST_IID/notes
    - note=$(gitlab "$notes?sort=asc&per_page=100" | jq --arg marker "$marker" '[.[] | select(.body | startswith($marker)) | .id][0] // empty')
    - |
      if [ -n "$note" ]; then
        gitlab "$notes/$note" --request PUT --data-urlencode "body@$work/comment.md" --output /dev/null
      elif [ "$unchanged" != true ]; then # only for a cluster that the request changes
        gitlab "$notes" --data-urlencode "body@$work/comment.md" --output /dev/null
      fi
    - exit "$gate"

# Applies what was merged, and retries the pending changes.
"apply $[[ inputs.cluster ]]":
  extends: ".ballast $[[ inputs.cluster ]]"
  stage: deploy
  tags: ["$[[ inputs.runner ]]"]
  interruptible: true
  resource_group: ballast-$[[ inputs.cluster ]]
  environment: $[[ inputs.cluster ]]
  timeout: 3 days
  needs:
    - { job: "apply $[[ inputs.after ]]", optional: true }
  rules:
    - if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH && ($CI_PIPELINE_SOURCE == "push" || "$[[ inputs.schedule ]]" == "apply")
  script:
    - ballast apply -changed -lock-timeout 5m -report .ballast-out/report.md
    - git rev-parse HEAD > .ballast-out/commit

# Evens out the load, up to max_copy.
"balance $[[ inputs.cluster ]]":
  extends: "apply $[[ inputs.cluster ]]"
  rules:
    - if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH && "$[[ inputs.schedule ]]" == "balance"
  script:
    - ballast apply -auto-approve -target balance -lock-timeout 5m -report .ballast-out/report.md

# Nobody has reviewed the inputs of this job. Protect its environment, and require an approval for it.
"manual $[[ inputs.cluster ]]":
  extends: "apply $[[ inputs.cluster ]]"
  environment: $[[ inputs.cluster ]]-manual
  rules:
    - if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH && $CI_PIPELINE_SOURCE == "web"
      when: manual
  script:
    - targets='$[[ inputs.targets ]]' since='$[[ inputs.since ]]' cancel='$[[ inputs.cancel ]]'
    - if [ "$cancel" = true ]; then ballast cancel -auto-approve -lock-timeout 5m; fi
    - if [ -n "$targets" ]; then ballast apply -auto-approve -target "$targets" -lock-timeout 5m -report .ballast-out/targets.md; fi
    - ballast apply -changed ${since:+-since "$since"} -lock-timeout 5m -report .ballast-out/report.md

# Takes the snapshot for reviews, and warns if the cluster differs from its configuration.
"drift $[[ inputs.cluster ]]":
  extends: ".ballast $[[ inputs.cluster ]]"
  stage: deploy
  tags: ["$[[ inputs.runner ]]"]
  needs:
    - { job: "apply $[[ inputs.cluster ]]", optional: true, artifacts: false }
  environment: { name: "$[[ inputs.cluster ]]", action: verify }
  rules:
    - if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH
  allow_failure: # GitLab serves the snapshot only from pipelines that succeed
    exit_codes: [2]
  script:
    - ballast snapshot -traffic '$[[ inputs.traffic ]]' -out .ballast-out/snapshot.json
    - metrics='$[[ inputs.metrics-dir ]]'
    # An error of one topic must not keep the snapshot from everybody's reviews.
    - ballast drift ${metrics:+-metrics "$metrics/ballast-$cluster.prom"} || exit 2
