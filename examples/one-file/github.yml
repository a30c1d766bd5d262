name: kafka
on:
  pull_request: { types: [opened, synchronize, reopened, edited] }
  push: { branches: [main] }
  schedule: [{ cron: "17 * * * *" }]
  workflow_dispatch:
    inputs:
      targets: { description: "To undo drift: the targets from its report" }
      since: { description: "Only if a job asks for -since: the last commit that was applied" }
permissions: { contents: read, pull-requests: write }

jobs:
  check: # Reviews a pull request, or looks for drift. Its Kafka user can only read.
    if: github.event_name != 'push' && inputs.targets == ''
    runs-on: [self-hosted, kafka]
    concurrency: kafka-check-${{ github.ref }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with: { fetch-depth: 0, persist-credentials: false }
      - uses: OWNER/ballast@v0.1.0
        env: { KAFKA_USER: ballast-reader, KAFKA_PASSWORD: "${{ secrets.KAFKA_READER_PASSWORD }}" }
        with:
          command: ${{ github.event_name == 'pull_request' && 'review' || 'drift' }}
          dir: kafka
          snapshot: none # read the live cluster
          installed: true # use the runner's ballast
          # include: undeclared # also fail for topics and principals that have no block

  apply: # Applies what was merged, and retries pending changes.
    if: github.event_name != 'pull_request'
    runs-on: [self-hosted, kafka]
    timeout-minutes: 4320 # three days, for a long drain
    concurrency: # A merge or a run with targets interrupts the running job, and takes over its work.
      group: kafka-apply
      cancel-in-progress: ${{ github.event_name == 'push' || inputs.targets != '' }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        id: checkout
        with: { ref: main, fetch-depth: 0, persist-credentials: false }
      - if: inputs.targets != '' # Undoes drift.
        uses: OWNER/ballast@v0.1.0
        env: { KAFKA_USER: ballast-writer, KAFKA_PASSWORD: "${{ secrets.KAFKA_WRITER_PASSWORD }}" }
        with: { command: apply, dir: kafka, installed: true, targets: "${{ inputs.targets }}" }
      - if: ${{ !cancelled() && steps.checkout.outcome == 'success' }} # A wrong target must not stop a drain.
        uses: OWNER/ballast@v0.1.0
        env: { KAFKA_USER: ballast-writer, KAFKA_PASSWORD: "${{ secrets.KAFKA_WRITER_PASSWORD }}" }
        with: { command: apply, dir: kafka, installed: true, since: "${{ inputs.since }}" }
      - if: always() # Comments on the merged pull requests that have a new result.
        uses: OWNER/ballast@v0.1.0
        with: { command: report, dir: kafka }
