spec:
  inputs:
    targets: { default: "", regex: '^[\w.*?:=@/, -]*$', description: "To undo drift: the targets from its report" }
    since: { default: "", regex: '^[\w~^]*$', description: "Only if a job asks for -since: the last applied commit" }
---
workflow: { auto_cancel: { on_new_commit: interruptible } }
variables: { GIT_DEPTH: "0", KAFKA_USER: ballast-reader, KAFKA_PASSWORD: $KAFKA_READER_PASSWORD }
default:
  image: { name: "REGISTRY/ballast:v0.1.0", entrypoint: [""] } # A shell executor uses the installed ballast.
  tags: [kafka]
  interruptible: true # A merge interrupts the running apply, and takes over its work.
  after_script: # Comments on merge requests, also if the job has failed or was interrupted.
    - |
      if [ ! -s .comment.md ]; then exit 0; fi
      call() { curl --fail --silent --show-error --header "PRIVATE-TOKEN: $GITLAB_TOKEN" "$CI_API_V4_URL/$1" "${@:2}"; }
      api() { call "projects/$CI_PROJECT_ID/$1" "${@:2}"; }
      own_notes() { api "merge_requests/$1/notes" | jq ".[] | select(.author.id == $(call user | jq .id)) | .body"; }
      post() { api "merge_requests/$1/notes" --data-urlencode body@- --output /dev/null; }
      is_open() { [ -n "$1" ] && [ "$(api "merge_requests/$1" | jq -r .state)" != merged ]; }
      if is_open "$CI_MERGE_REQUEST_IID"; then post "$CI_MERGE_REQUEST_IID" < .comment.md; fi
      if [ "$CI_PIPELINE_SOURCE" = push ]; then sed -i.old "1s/=pushed/=$CI_COMMIT_SHA/" .comment.md; fi
      for c in $(sed -n 's/^<!-- ballast-apply .* commits=\([0-9a-f ]*\) -->.*/\1/p' .comment.md); do
        api "repository/commits/$c/merge_requests" | jq -r '.[] | select(.state == "merged") | "\(.iid) '"$c"'"'
      done | awk '!seen[$1]++' | while read -r n c; do # A request gets its first result. A failed rerun adds none.
        if grep -q 'time=0 ' .comment.md && [[ $(own_notes "$n") = *ballast-apply* ]]; then continue; fi
        awk -v c="$c" '/^<!-- ballast-apply / { wanted = index($0, c) } wanted' .comment.md | post "$n"
      done

review: # Plans what a merge request changes. Its Kafka user can only read.
  rules: [{ if: $CI_PIPELINE_SOURCE == "merge_request_event" }]
  script:
    - test "${GITLAB_TOKEN:?is not set. Add this variable, and do not protect it.}"
    - git fetch --quiet origin "refs/heads/$CI_MERGE_REQUEST_TARGET_BRANCH_NAME"
    - ballast plan -base "${CI_MERGE_REQUEST_TARGET_BRANCH_SHA:-FETCH_HEAD}" -format markdown kafka > .comment.md

undo: # Undoes drift. GitLab interrupts a job only for a new commit, so the shortest pause stops the running apply.
  rules: [{ if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH && $TARGETS }]
  stage: build # before apply, which continues the interrupted work
  timeout: 3 days
  variables: { KAFKA_USER: ballast-writer, KAFKA_PASSWORD: $KAFKA_WRITER_PASSWORD, TARGETS: "$[[ inputs.targets ]]" }
  script:
    - ballast pause -for 1ms -lock-timeout 5m kafka
    - ballast apply -auto-approve "-target=$TARGETS" -lock-timeout 5m kafka

apply: # Applies what was merged, and retries pending changes.
  rules: [{ if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH, when: always }]
  resource_group: kafka
  timeout: 3 days # for a long drain
  variables: { KAFKA_USER: ballast-writer, KAFKA_PASSWORD: $KAFKA_WRITER_PASSWORD, SINCE: "$[[ inputs.since ]]" }
  script:
    - ballast apply -changed ${SINCE:+-since "$SINCE"} -lock-timeout 5m -report .comment.md kafka

drift: # Fails if the cluster differs from its configuration.
  rules: [{ if: $CI_PIPELINE_SOURCE == "schedule" }]
  script: [ballast drift kafka] # With -include undeclared, it also fails for topics and principals without a block.
