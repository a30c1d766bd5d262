# Fails if a cluster differs from its configuration. It also takes the snapshots for reviews.
name: drift

on:
  schedule:
    - cron: "17 * * * *"
  workflow_run:
    workflows: [apply, manual]
    types: [completed]
  workflow_dispatch:

permissions: {}

jobs:
  drift:
    strategy:
      fail-fast: false
      matrix:
        cluster: [staging, prod]
    concurrency:
      group: drift-${{ matrix.cluster }}
    runs-on: [self-hosted, kafka]
    environment: ${{ matrix.cluster }}
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@11bd71901bbe5b1630ceea73d27597364c9af683 # v4.2.2
        with:
          persist-credentials: false

      - name: Look for drift
        uses: OWNER/ballast@v0.1.0
        with:
          command: drift
          dir: kafka
          cluster: ${{ matrix.cluster }}
          metrics-dir: ${{ vars.METRICS_DIR }}
        env:
          KAFKA_USER: ${{ secrets.KAFKA_USER }}
          KAFKA_PASSWORD: ${{ secrets.KAFKA_PASSWORD }}
