# Jobs that review, apply and watch the Kafka configuration in a directory. Reviews and comments need the
# variable GITLAB_TOKEN: a token with the role Reporter and the scope api. Do not protect that variable.
# If the variable PUSHGATEWAY has the URL of a Prometheus Pushgateway, the drift job sends its metrics there.
# The optional variable SCRAM_PASSWORDS, of the type File, has the passwords of scram_credential blocks.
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
      regex: ^[\w.*?%:=@/,'+ -]*$ # nothing that the shell expands between double quotes
    ignore-pause:
      description: For the manual job, whether to copy despite a pause or a closed window. With targets, only for those.
      default: "false"
      options: ["false", "true"]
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
    - |
      unset "${!BALLAST_@}" # ballast gets no flags from variables.
      dir='$[[ inputs.dir ]]'
      # The files that ballast trusts are outside of the checkout, where a merge request cannot put them.
      work=$(mktemp -d)
      passwords=$SCRAM_PASSWORDS
      unset SCRAM_PASSWORDS
      if [ ! -f "$passwords" ]; then passwords=""; fi # A variable of another type has the passwords themselves.
      case "$CI_JOB_NAME" in apply:* | manual:*) ;; *) rm -f "$passwords" ;; esac # All jobs of an environment get it.
      ballast() { command ballast "$@" -cluster "$CLUSTER" "$dir"; }
    - export BALLAST_JOURNAL_DIR="$HOME/.local/state/ballast/$CI_PROJECT_ID/${dir//[^A-Za-z0-9_]/-}"
    - mkdir -p "$BALLAST_JOURNAL_DIR" 2> /dev/null || true # Only a local journal needs it, and then ballast reports the error.
    - |
      if [ "$CI_COMMIT_BRANCH" = "$CI_DEFAULT_BRANCH" ]; then # with the merges since this job was created
        git fetch --quiet origin "refs/heads/$CI_DEFAULT_BRANCH" # a tag of that name would win over the short form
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
    # Unlike other headers, curl drops Authorization when GitLab redirects to another host.
    - >-
      curl --fail --silent --show-error --location --header "Authorization: Bearer $GITLAB_TOKEN"
      "$CI_API_V4_URL/projects/$CI_PROJECT_ID/jobs/artifacts/${CI_DEFAULT_BRANCH//\//%2F}/raw/.ballast-out/snapshot.json"
      --get --data-urlencode "job=drift: [$CLUSTER]" --output "$work/snapshot.json" ||
      echo "No snapshot was found. If the review needs one, run the drift job first." >&2
    - git fetch --quiet origin "refs/heads/$CI_MERGE_REQUEST_TARGET_BRANCH_NAME"
    - base=${CI_MERGE_REQUEST_TARGET_BRANCH_SHA:-FETCH_HEAD} gate=0
    - >-
      ballast plan -base "$base" -snapshot "$work/snapshot.json" -max-snapshot-age 24h
      -out "$work/plan" -comment || gate=$?
    - if [ -f "$work/plan" ]; then command ballast show -format html "$work/plan" > .ballast-out/plan.html; fi
    - exit "$gate"

# Applies what was merged, and retries the pending changes.
apply:
  extends: .kafka
  interruptible: true
  resource_group: ballast-$CLUSTER
  rules:
    - if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH && ($CI_PIPELINE_SOURCE == "push" || "$[[ inputs.schedule ]]" == "apply")
  script:
    - ballast apply -changed -comment ${passwords:+"-scram-passwords=$passwords"} -lock-timeout 5m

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
    - targets="$[[ inputs.targets ]]" since='$[[ inputs.since ]]' ignore='$[[ inputs.ignore-pause ]]'
    - set -- ${passwords:+"-scram-passwords=$passwords"} -lock-timeout 5m
    - |
      if [ -n "$targets" ]; then
        ballast apply -auto-approve "-target=$targets" "-ignore-pause=$ignore" "$@" -report .ballast-out/targets.md
        ignore=false
      fi
    - ballast apply -changed ${since:+-since "$since"} "-ignore-pause=$ignore" -comment "$@"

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
