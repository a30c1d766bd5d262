name: kafka
on:
  pull_request: { types: [opened, synchronize, reopened, edited] }
  push: { branches: [main] }
  schedule: [{ cron: "17 * * * *" }]
  workflow_dispatch:
    inputs:
      targets: { description: "To undo drift: the targets from its report" }
      since: { description: "Only if a job asks for -since: the last commit that was applied" }
      ignore-pause: { type: boolean, description: "Copy despite a pause or a window. With targets: only those" }
permissions: { contents: read, pull-requests: write }

jobs:
  check: # Its Kafka user can only read.
    name: review or drift
    if: github.event_name != 'push' && inputs.targets == ''
    runs-on: [self-hosted, kafka]
    concurrency: kafka-check-${{ github.ref }}
    env: { KAFKA_USER: ballast-reader, KAFKA_PASSWORD: "${{ secrets.KAFKA_READER_PASSWORD }}" }
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with: { fetch-depth: 0, persist-credentials: false }
      - name: Review the pull request
        if: github.event.pull_request.state == 'open'
        env: { GITHUB_TOKEN: "${{ github.token }}" }
        run: ballast plan -base "refs/remotes/origin/$GITHUB_BASE_REF" -comment -full kafka
      - name: Look for drift # With -include undeclared, it also fails for topics and principals without a block.
        if: github.event_name != 'pull_request'
        run: ballast drift -report "$GITHUB_STEP_SUMMARY" kafka

  apply: # Applies what was merged, and retries pending changes.
    if: github.event_name != 'pull_request'
    runs-on: [self-hosted, kafka]
    timeout-minutes: 4320 # three days, for a long drain
    concurrency: # A merge or a run with targets interrupts the running job, and takes over its work.
      group: kafka-apply
      cancel-in-progress: ${{ github.event_name == 'push' || inputs.targets != '' }}
    env: { KAFKA_USER: ballast-writer, KAFKA_PASSWORD: "${{ secrets.KAFKA_WRITER_PASSWORD }}" }
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        id: checkout
        with: { ref: main, fetch-depth: 0, persist-credentials: false }
      - env: { PASSWORDS: "${{ secrets.SCRAM_PASSWORDS }}" } # Optional. Only this step has them in a variable.
        run: umask 077 && printf %s "$PASSWORDS" > "$RUNNER_TEMP/passwords.json"
      - if: inputs.targets != '' # Undoes drift. With exec, ballast gets the signal if the job is cancelled.
        env: { TARGETS: "${{ inputs.targets }}", NOW: "${{ inputs.ignore-pause }}" }
        run: exec ballast apply -auto-approve "-target=$TARGETS" "-ignore-pause=${NOW:-false}" -lock-timeout 5m
          -scram-passwords "$RUNNER_TEMP/passwords.json" kafka
      - if: ${{ !cancelled() && steps.checkout.outcome == 'success' }} # A wrong target must not stop a drain.
        env: { GITHUB_TOKEN: "${{ github.token }}", SINCE: "${{ inputs.since }}",
          NOW: "${{ inputs.targets == '' && inputs.ignore-pause }}" }
        run: exec ballast apply -changed ${SINCE:+"-since=$SINCE"} "-ignore-pause=${NOW:-false}" -comment
          -lock-timeout 5m -scram-passwords "$RUNNER_TEMP/passwords.json" kafka
      - { if: always(), run: 'rm -f "$RUNNER_TEMP/passwords.json"' }
