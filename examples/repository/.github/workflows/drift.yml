# Fails if a cluster differs from its configuration. It also takes the snapshots for reviews.
name: drift

on:
  schedule:
    - cron: "17 * * * *"
  workflow_dispatch: # the apply workflow starts it after each merge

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
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          fetch-depth: 0 # with the last applied commit
          persist-credentials: false

      - name: Look for drift
        uses: OWNER/ballast@v0.1.0
        with:
          command: drift
          dir: kafka
          cluster: ${{ matrix.cluster }}
          pushgateway: ${{ secrets.PUSHGATEWAY }}
        env:
          KAFKA_USER: ${{ secrets.KAFKA_USER }}
          KAFKA_PASSWORD: ${{ secrets.KAFKA_PASSWORD }}
