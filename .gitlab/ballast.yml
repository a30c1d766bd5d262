# Jobs that review, apply and watch the Kafka configuration in a directory. Reviews and comments need the
# variable GITLAB_TOKEN: a token with the role Reporter and the scope api. Do not protect that variable.
# If the variable PUSHGATEWAY has the URL of a Prometheus Pushgateway, the drift job sends its metrics there.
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
    clusters:
      description: The labels of the cluster blocks. Each also names the environments that have its secrets.
      type: array
    runner:
      description: The tag of the runners that can reach Kafka.
      default: kafka
    traffic:
      description: The period of the snapshot's traffic. It is day, a time such as 60s, or none.
      default: day
      regex: ^\w+$
    include:
      description: What else counts as drift. It is undeclared, transient, or both with a comma.
      default: ""
      regex: ^[a-z,]*$
    schedule:
      description: What a scheduled pipeline does before it looks for drift.
      default: nothing
      options: [nothing, apply, balance]
    since:
      description: For the manual job, the last commit that was applied, if a job has asked for it.
      default: ""
      regex: ^[\w~^]*$
    targets:
      description: For the manual job, the addresses to apply without a review.
      default: ""
      regex: ^[\w.*?:=@/, -]*$
    duration:
      description: For the pause job, for how long.
      default: 4h
      regex: ^[\w.]+$
    reason:
      description: For the pause job, why. It cannot have quotes.
      default: ""
      regex: ^[\w .,:;!?%#@/()=+-]*$
---
workflow:
  auto_cancel:
    on_new_commit: interruptible # a merge interrupts the running apply, and takes over its work

.ballast:
  image: { name: "$[[ inputs.image ]]", entrypoint: [""] }
  parallel:
    matrix:
      - CLUSTER: $[[ inputs.clusters ]]
  variables:
    GIT_DEPTH: 0
  before_script:
    - &functions |
      # ballast gets neither the token, nor flags from variables.
      token=$GITLAB_TOKEN; unset GITLAB_TOKEN "${!BALLAST_@}"
      dir='$[[ inputs.dir ]]'
      # The files that ballast trusts are outside of the checkout, where a merge request cannot put them.
      work=$(mktemp -d)
      ballast() { command ballast "$@" -cluster "$CLUSTER" "$dir"; }
      api() { curl --fail --silent --show-error --location --header "PRIVATE-TOKEN: $token" "${@:2}" "$CI_API_V4_URL/$1"; }
      gitlab() { api "projects/$CI_PROJECT_ID/$1" "${@:2}"; }
      # require_token sets author to the id of the token's user. It ends the job with advice, unless GitLab accepts the token.
      require_token() {
        if [ -z "$token" ]; then
          echo "GITLAB_TOKEN is not set. Add this variable, and do not protect it: merge requests get no protected variables." >&2
          exit 1
        elif ! gitlab "merge_requests?per_page=1" --output /dev/null || ! author=$(api user | jq --exit-status .id); then
          echo "Cannot use GitLab's API. Check that GITLAB_TOKEN has the role Reporter and the scope api, and has not expired." >&2
          exit 1
        fi
      }
      # find_note KIND FIELD prints a field of this cluster's comment of that kind, if there is one.
      # Anybody can write a note with the marker, so only those of the token's user count.
      find_note() {
        gitlab "$notes?sort=asc&per_page=100" |
          jq --raw-output --argjson author "$author" --arg marker "<!-- ballast-$1 $CLUSTER -->" \
            "map(select(.author.id == \$author and (.body | startswith(\$marker))))[0].$2 // empty"
      }
      # time_of TEXT prints the time in the first line of a comment, or 0.
      time_of() { if [[ ${1%%$'\n'*} =~ '<!-- time='([0-9]+) ]]; then echo "${BASH_REMATCH[1]}"; else echo 0; fi; }
      # comment NUMBER KIND adds or replaces this cluster's comment. KIND is plan or apply.
      # ballast says in the first line how old a result is, and whether the comment is optional.
      comment() {
        notes=merge_requests/$1/notes
        first_line=$(head -n 1 "$work/comment.md")
        time=$(time_of "$first_line")
        sed "1s/.*/<!-- ballast-$2 $CLUSTER --><!-- time=$time -->/" "$work/comment.md" > "$work/marked.md"
        note=$(find_note "$2" id)
        if [ "$2" = apply ] && [ "$time" -lt "$(time_of "$(find_note apply body)")" ]; then
          echo "Merge request $1 keeps its result."
        elif [ -n "$note" ]; then
          gitlab "$notes/$note" --request PUT --data-urlencode "body@$work/marked.md" --output /dev/null
        elif [[ $first_line != *'<!-- optional -->' ]] || [ -n "$(find_note plan id)" ]; then
          gitlab "$notes" --data-urlencode "body@$work/marked.md" --output /dev/null
        fi
      }
    - export BALLAST_JOURNAL_DIR="$HOME/.local/state/ballast/$CI_PROJECT_ID/${dir//[^A-Za-z0-9_]/-}"
    - mkdir -p "$BALLAST_JOURNAL_DIR" 2> /dev/null || true # Only a local journal needs it, and then ballast reports the error.
    - |
      if [ "$CI_COMMIT_BRANCH" = "$CI_DEFAULT_BRANCH" ]; then # with the merges since this job was created
        git fetch --quiet origin "$CI_DEFAULT_BRANCH"
        git checkout --quiet --force --detach FETCH_HEAD
      fi
    - rm -rf .ballast-out # GitLab takes artifacts only from the checkout
    - mkdir .ballast-out
  artifacts:
    when: always
    paths: [.ballast-out]
    expire_in: 30 days

.kafka:
  extends: .ballast
  stage: deploy
  tags: ["$[[ inputs.runner ]]"]
  environment: $CLUSTER
  timeout: 3 days

# These jobs have no resource group, so that they start while an apply runs.
.by-hand:
  extends: .kafka
  rules:
    - if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH && $CI_PIPELINE_SOURCE == "web"
      when: manual
      allow_failure: true # the pipeline does not wait for the jobs that nobody starts

# Plans what a merge request changes from the latest snapshot, without access to Kafka.
review:
  extends: .ballast
  stage: test
  interruptible: true
  rules:
    - if: $CI_PIPELINE_SOURCE == "merge_request_event" # also in a merge train
  script:
    - require_token
    - >-
      gitlab "jobs/artifacts/${CI_DEFAULT_BRANCH//\//%2F}/raw/.ballast-out/snapshot.json"
      --get --data-urlencode "job=drift: [$CLUSTER]" --output "$work/snapshot.json" ||
      echo "No snapshot was found. If the review needs one, run the drift job first." >&2
    - git fetch --quiet origin "refs/heads/$CI_MERGE_REQUEST_TARGET_BRANCH_NAME"
    - base=${CI_MERGE_REQUEST_TARGET_BRANCH_SHA:-FETCH_HEAD} gate=0
    - >-
      ballast plan -base "$base" -snapshot "$work/snapshot.json" -max-snapshot-age 24h
      -out "$work/plan" -format markdown > "$work/comment.md" || gate=$?
    - |
      if [ -f "$work/plan" ]; then
        command ballast show -format html "$work/plan" > .ballast-out/plan.html
        printf '\n[The whole plan as a web page](%s)\n' "$CI_JOB_URL/artifacts/file/.ballast-out/plan.html" >> "$work/comment.md"
      fi
    # An old job can be run again after the merge. The plan that was approved must stay.
    - state=$(gitlab "merge_requests/$CI_MERGE_REQUEST_IID" | jq --raw-output .state)
    - if [ "$state" != merged ]; then comment "$CI_MERGE_REQUEST_IID" plan; fi
    - exit "$gate"

# Applies what was merged, and retries the pending changes.
apply:
  extends: .kafka
  interruptible: true
  resource_group: ballast-$CLUSTER
  rules:
    - if: &applies $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH && ($CI_PIPELINE_SOURCE == "push" || "$[[ inputs.schedule ]]" == "apply")
  script:
    - ballast apply -changed -lock-timeout 5m -report ".ballast-out/$CLUSTER.md"

# Comments on the merged requests that have a new result. It has no environment, and so no access to Kafka.
report:
  extends: .ballast
  stage: deploy
  needs: [{ job: apply }]
  rules:
    - if: *applies
      when: always
  variables:
    GIT_STRATEGY: empty # so that no committed file can pass for a result
  before_script: [*functions]
  script:
    - require_token
    - result=.ballast-out/$CLUSTER.md answered=' '
    - |
      if [ ! -f "$result" ]; then
        result=$work/result.md
        printf '%s\n' '<!-- ballast-apply --><!-- time=0 commits=pushed -->' "### $CLUSTER: the next job continues" \
          '' 'This job failed or was interrupted before it left a result.' > "$result"
      fi
      for target in $(sed -n 's/^<!-- ballast-apply .* commits=\([0-9a-z ]*\) -->.*/\1/p' "$result"); do
        if [ "$target" = pushed ] && [ "$CI_PIPELINE_SOURCE" != push ]; then continue; fi
        awk -v target="$target" '/^<!-- ballast-apply / { is_wanted = index($0, target) } is_wanted' "$result" > "$work/comment.md"
        printf '\n[The job](%s)\n' "$CI_PIPELINE_URL" >> "$work/comment.md"
        merged=$(gitlab "repository/commits/${target/pushed/$CI_COMMIT_SHA}/merge_requests" | jq '.[] | select(.state == "merged") | .iid')
        for number in $merged; do # A request with several commits gets the first of their results.
          if [[ $answered != *" $number "* ]]; then comment "$number" apply; fi
          answered+="$number "
        done
      done

# Evens out the load, up to max_copy.
balance:
  extends: apply
  rules:
    - if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH && "$[[ inputs.schedule ]]" == "balance"
  script:
    - ballast apply -auto-approve -target balance -lock-timeout 5m -report .ballast-out/report.md

# Stops the running job, slows the moves in progress, and starts no more.
pause:
  extends: .by-hand
  script:
    - reason='$[[ inputs.reason ]]'
    - ballast pause -for '$[[ inputs.duration ]]' ${reason:+"-reason=$reason"} -lock-timeout 5m

unpause:
  extends: .by-hand
  script:
    - ballast unpause -lock-timeout 5m

# Nobody has reviewed what the next two jobs do. Protect their environment, and require an approval for it.
cancel:
  extends: .by-hand
  environment: $CLUSTER-manual
  script:
    - ballast cancel -auto-approve -lock-timeout 5m

manual:
  extends: .by-hand
  environment: $CLUSTER-manual
  interruptible: true
  script:
    - targets='$[[ inputs.targets ]]' since='$[[ inputs.since ]]'
    - if [ -n "$targets" ]; then ballast apply -auto-approve -target "$targets" -lock-timeout 5m -report .ballast-out/targets.md; fi
    - ballast apply -changed ${since:+-since "$since"} -lock-timeout 5m # Without -report, the next apply job reports the results.

# Takes the snapshot for reviews, and warns if the cluster differs from its configuration.
drift:
  extends: .kafka
  timeout: 1 hour
  needs: [{ job: apply, optional: true, artifacts: false }]
  environment: { name: $CLUSTER, action: verify }
  rules:
    - if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH
      when: always
  # GitLab serves snapshots only from pipelines that succeed. One cluster must not stop the reviews of all.
  allow_failure:
    exit_codes: [2]
  script:
    - status=0 include='$[[ inputs.include ]]'
    - ballast snapshot -traffic '$[[ inputs.traffic ]]' -out .ballast-out/snapshot.json || status=2
    - ballast drift ${include:+"-include=$include"} -metrics "$work/metrics" || status=2
    - |
      # PUT replaces all metrics of the cluster. An empty POST keeps them, and makes the cluster known to the alerts.
      if [ -f "$work/metrics" ]; then set -- --request PUT --data-binary "@$work/metrics"; else set -- --data ''; fi
      if [ -n "$PUSHGATEWAY" ]; then
        curl --fail --silent --show-error --retry 3 --max-time 60 "$@" "${PUSHGATEWAY%/}/metrics/job/ballast/cluster/$CLUSTER" || status=2
      fi
    - exit "$status"
