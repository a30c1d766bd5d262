# Applies merged changes, first to staging. Every hour it retries those that are pending, and at night it balances.
name: apply

on:
  push:
    branches: [main]
  schedule:
    - cron: "47 * * * *"
    - cron: "30 1 * * *"

permissions: {}

jobs:
  staging:
    concurrency: # a merge interrupts the running job, and takes over its work
      group: apply-staging
      cancel-in-progress: ${{ github.event_name == 'push' }}
    runs-on: [self-hosted, kafka]
    environment: staging
    timeout-minutes: 4320 # three days, for plans that copy a lot
    permissions:
      contents: read
    env:
      KAFKA_USER: ${{ secrets.KAFKA_USER }}
      KAFKA_PASSWORD: ${{ secrets.KAFKA_PASSWORD }}
    outputs:
      commit: ${{ steps.checkout.outputs.commit }}
    steps:
      - id: checkout
        uses: actions/checkout@11bd71901bbe5b1630ceea73d27597364c9af683 # v4.2.2
        with:
          ref: main # with the merges since this run was started
          fetch-depth: 0
          persist-credentials: false

      - name: Apply what was merged
        uses: OWNER/ballast@v0.1.0
        with:
          command: apply
          dir: kafka
          cluster: staging

      - name: Balance, up to max_copy
        if: github.event.schedule == '30 1 * * *'
        uses: OWNER/ballast@v0.1.0
        with:
          command: apply
          dir: kafka
          cluster: staging
          targets: balance

  prod:
    needs: staging
    concurrency:
      group: apply-prod
      cancel-in-progress: ${{ github.event_name == 'push' }}
    runs-on: [self-hosted, kafka]
    environment: prod
    timeout-minutes: 4320
    permissions:
      contents: read
    env:
      KAFKA_USER: ${{ secrets.KAFKA_USER }}
      KAFKA_PASSWORD: ${{ secrets.KAFKA_PASSWORD }}
    steps:
      - uses: actions/checkout@11bd71901bbe5b1630ceea73d27597364c9af683 # v4.2.2
        with:
          ref: ${{ needs.staging.outputs.commit }} # no later merge, which staging has not got
          fetch-depth: 0
          persist-credentials: false

      - name: Apply what was merged
        uses: OWNER/ballast@v0.1.0
        with:
          command: apply
          dir: kafka
          cluster: prod

      - name: Balance, up to max_copy
        if: github.event.schedule == '30 1 * * *'
        uses: OWNER/ballast@v0.1.0
        with:
          command: apply
          dir: kafka
          cluster: prod
          targets: balance
