# Applies what nobody has reviewed. So its environments, such as prod-manual, must require an approval.
name: manual
run-name: ${{ inputs.cluster }}, targets "${{ inputs.targets }}", since "${{ inputs.since }}", cancel ${{ inputs.cancel }}

on:
  workflow_dispatch:
    inputs:
      cluster:
        description: Cluster
        type: choice
        options: [staging, prod]
      targets:
        description: Revert the drift of these addresses, such as topic.orders.events or team.search
      since:
        description: The last commit that was applied. Only for a first run, or if a job asks for it
      cancel:
        description: Cancel the moves in progress, such as those of a drain
        type: boolean

permissions: {}

jobs:
  manual:
    concurrency: # it interrupts the running apply, and takes over its work
      group: apply-${{ inputs.cluster }}
      cancel-in-progress: true
    runs-on: [self-hosted, kafka]
    environment: ${{ inputs.cluster }}-manual
    timeout-minutes: 4320
    permissions:
      contents: read
    env:
      KAFKA_USER: ${{ secrets.KAFKA_USER }}
      KAFKA_PASSWORD: ${{ secrets.KAFKA_PASSWORD }}
    steps:
      - uses: actions/checkout@11bd71901bbe5b1630ceea73d27597364c9af683 # v4.2.2
        with:
          ref: main
          fetch-depth: 0
          persist-credentials: false

      - name: Cancel the moves
        if: inputs.cancel
        uses: OWNER/ballast@v0.1.0
        with:
          command: cancel
          dir: kafka
          cluster: ${{ inputs.cluster }}

      - name: Revert drift
        if: inputs.targets != ''
        uses: OWNER/ballast@v0.1.0
        with:
          command: apply
          dir: kafka
          cluster: ${{ inputs.cluster }}
          targets: ${{ inputs.targets }}

      - name: Apply what was merged
        if: ${{ !cancelled() }} # this job can have interrupted a drain
        uses: OWNER/ballast@v0.1.0
        with:
          command: apply
          dir: kafka
          cluster: ${{ inputs.cluster }}
          since: ${{ inputs.since }}
