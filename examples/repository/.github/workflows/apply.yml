# Applies merged changes to each cluster. Every hour it retries those that are pending, and at night it balances.
name: apply

on:
  push:
    branches: [main]
  schedule:
    - cron: "47 * * * *"
    - cron: "30 1 * * *" # needs the balance block

permissions: {}

jobs:
  apply:
    strategy:
      fail-fast: false
      matrix:
        cluster: [staging, prod]
    concurrency: # a merge interrupts the running job, and takes over its work
      group: apply-${{ matrix.cluster }}
      cancel-in-progress: ${{ github.event_name == 'push' }}
    runs-on: [self-hosted, kafka]
    environment: ${{ matrix.cluster }}
    timeout-minutes: 4320 # three days, for plans that copy a lot
    permissions:
      contents: read
      pull-requests: write # the results
    env:
      KAFKA_USER: ${{ secrets.KAFKA_USER }}
      KAFKA_PASSWORD: ${{ secrets.KAFKA_PASSWORD }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          ref: main # with the merges since this run was started
          fetch-depth: 0
          persist-credentials: false

      - name: Apply what was merged
        uses: OWNER/ballast@v0.1.0
        with:
          command: apply
          dir: kafka
          cluster: ${{ matrix.cluster }}
          scram-passwords: ${{ secrets.SCRAM_PASSWORDS }}

      - name: Balance, up to max_copy
        if: github.event.schedule == '30 1 * * *'
        uses: OWNER/ballast@v0.1.0
        with:
          command: apply
          dir: kafka
          cluster: ${{ matrix.cluster }}
          targets: balance

  refresh: # It can start workflows, so it has no environment, and no access to Kafka.
    needs: apply
    if: always() && github.event_name == 'push'
    runs-on: ubuntu-24.04
    permissions:
      actions: write
      contents: read
    steps:
      - name: Refresh the snapshots
        env:
          GH_TOKEN: ${{ github.token }}
          GH_ENTERPRISE_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: GH_HOST=${GITHUB_SERVER_URL#*://} gh workflow run drift.yml
