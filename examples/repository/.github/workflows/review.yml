# Comments on each pull request with the plan of each cluster that it changes. It has no access to Kafka.
name: review

on:
  pull_request:
    types: [opened, synchronize, reopened, edited] # an edit can change the base, and with it the plan
  merge_group:

permissions: {}

jobs:
  review:
    strategy:
      fail-fast: false
      matrix:
        cluster: [staging, prod]
    # An edit starts a second job for the same commit. A cancelled one could block the merge, so the second waits.
    concurrency: review-${{ matrix.cluster }}-${{ github.ref }}
    runs-on: ubuntu-24.04
    permissions:
      actions: read # the snapshot
      contents: read
      pull-requests: write # the comment
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          fetch-depth: 0 # with the base
          persist-credentials: false

      - name: Review
        uses: OWNER/ballast@v0.1.0
        with:
          command: review
          dir: kafka
          cluster: ${{ matrix.cluster }}
