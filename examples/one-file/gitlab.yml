spec:
  inputs:
    targets: { default: "", regex: '^[\w.*?%:=@/,''+ -]*$', description: "To undo drift: the targets from its report" }
    since: { default: "", regex: '^[\w~^]*$', description: "Only if a job asks for -since: the last applied commit" }
    ignore-pause: { default: "false", options: ["false", "true"], description: "Copy despite a pause or a window" }
---
workflow: { auto_cancel: { on_new_commit: interruptible } }
variables: { GIT_DEPTH: "0", KAFKA_USER: ballast-reader, KAFKA_PASSWORD: $KAFKA_READER_PASSWORD }
default:
  image: { name: "REGISTRY/ballast:v0.1.0", entrypoint: [""] } # A shell executor uses the installed ballast.
  tags: [kafka]
  interruptible: true # A merge interrupts the running apply, and takes over its work.

review: # Plans what a merge request changes. Its Kafka user can only read.
  rules: [{ if: $CI_PIPELINE_SOURCE == "merge_request_event" }]
  script:
    - git fetch --quiet origin "refs/heads/$CI_MERGE_REQUEST_TARGET_BRANCH_NAME"
    - ballast plan -base "${CI_MERGE_REQUEST_TARGET_BRANCH_SHA:-FETCH_HEAD}" -comment -full kafka

undo: # Undoes drift. GitLab interrupts a job only for a new commit, so the shortest pause stops the running apply.
  rules: [{ if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH && $TARGETS }]
  stage: build # before apply, which continues the interrupted work
  timeout: 3 days
  variables: { KAFKA_USER: ballast-writer, KAFKA_PASSWORD: $KAFKA_WRITER_PASSWORD, TARGETS: "$[[ inputs.targets ]]" }
  environment: &writer { name: kafka, action: access } # Only these jobs get the optional file SCRAM_PASSWORDS.
  before_script: &passwords # If that variable is not of the type File, its content must not reach ballast.
    - if [ -f "$SCRAM_PASSWORDS" ]; then set -- -scram-passwords "$SCRAM_PASSWORDS"; else set --; fi
    - unset SCRAM_PASSWORDS
    # A shell executor cancels only the outer shell. This line passes that on to the command that follows `exec`.
    - job=$BASHPID; (while kill -0 $$ && kill -0 $job; do sleep 1; done; kill $job) > /dev/null 2>&1 &
  script:
    - ballast pause -for 1ms -lock-timeout 5m kafka
    - exec ballast apply -auto-approve "-target=$TARGETS" "-ignore-pause=$[[ inputs.ignore-pause ]]" "$@"
      -lock-timeout 5m kafka

apply: # Applies what was merged, and retries pending changes.
  rules: [{ if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH, when: always }]
  resource_group: kafka
  timeout: 3 days # for a long drain
  variables: { KAFKA_USER: ballast-writer, KAFKA_PASSWORD: $KAFKA_WRITER_PASSWORD, SINCE: "$[[ inputs.since ]]" }
  environment: *writer
  before_script: *passwords
  script: # Nothing runs after `exec`, so put your own lines before it.
    - if [ -z "$[[ inputs.targets ]]" ]; then set -- "$@" "-ignore-pause=$[[ inputs.ignore-pause ]]"; fi
    - exec ballast apply -changed ${SINCE:+-since "$SINCE"} -comment "$@" -lock-timeout 5m kafka

drift: # Fails if the cluster differs from its configuration.
  rules: [{ if: $CI_PIPELINE_SOURCE == "schedule" }]
  script: [ballast drift kafka] # With -include undeclared, it also fails for topics and principals without a block.
