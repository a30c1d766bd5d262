# Applies merged changes. Every hour it retries those that are pending, and at night it balances.
name: apply

on:
  push:
    branches: [main]
  schedule:
    - cron: "47 * * * *"
    - cron: "30 1 * * *"

permissions: {}

jobs:
  apply:
    strategy:
      fail-fast: false
      matrix:
        dir: [staging, prod]
    concurrency: # a merge interrupts the running job, and takes over its work
      group: apply-${{ matrix.dir }}
      cancel-in-progress: ${{ github.event_name == 'push' }}
    runs-on: [self-hosted, kafka]
    environment: ${{ matrix.dir }}
    timeout-minutes: 4320 # three days, for plans that copy a lot
    permissions:
      contents: read
    env:
      KAFKA_USER: ${{ secrets.KAFKA_USER }}
      KAFKA_PASSWORD: ${{ secrets.KAFKA_PASSWORD }}
    steps:
      - uses: actions/checkout@11bd71901bbe5b1630ceea73d27597364c9af683 # v4.2.2
        with:
          ref: main # with the merges since this run was started
          fetch-depth: 0
          persist-credentials: false

      - name: Apply what was merged
        uses: OWNER/ballast@v0.1.0
        with:
          command: apply
          dir: ${{ matrix.dir }}

      - name: Balance, up to max_copy
        if: github.event.schedule == '30 1 * * *'
        uses: OWNER/ballast@v0.1.0
        with:
          command: apply
          dir: ${{ matrix.dir }}
          targets: balance
