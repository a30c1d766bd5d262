# Anyone on call can pause and unpause at once. The commands apply and cancel do what nobody has reviewed,
# so environments such as prod-manual must require an approval.
name: manual
run-name: ${{ inputs.command }} ${{ inputs.cluster }}, targets "${{ inputs.targets }}", since "${{ inputs.since }}", ignore-pause ${{ inputs.ignore-pause }}

on:
  workflow_dispatch:
    inputs:
      cluster:
        description: Cluster
        type: choice
        options: [staging, prod]
      command:
        description: pause slows the moves in progress and starts no more; cancel reverts them
        type: choice
        options: [pause, unpause, cancel, apply]
      duration:
        description: With pause, for how long
        default: 4h
      reason:
        description: With pause, why
      targets:
        description: With apply, revert the drift of these addresses, such as topic.orders.events or team.search
      since:
        description: With apply, the last commit that was applied. Only if a job asks for it
      ignore-pause:
        description: With apply, copy despite a pause or a closed window. With targets, this covers only those
        type: boolean

permissions: {}

jobs:
  pause: # ballast itself stops the running job
    if: inputs.command != 'apply' && inputs.command != 'cancel'
    runs-on: [self-hosted, kafka]
    environment: ${{ inputs.cluster }}
    permissions:
      contents: read
    env:
      KAFKA_USER: ${{ secrets.KAFKA_USER }}
      KAFKA_PASSWORD: ${{ secrets.KAFKA_PASSWORD }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          ref: main
          fetch-depth: 0
          persist-credentials: false

      - name: Pause or unpause
        uses: OWNER/ballast@v0.1.0
        with:
          command: ${{ inputs.command }}
          dir: kafka
          cluster: ${{ inputs.cluster }}
          duration: ${{ inputs.duration }}
          reason: ${{ inputs.reason }}

  approve: # A job with a concurrency group would interrupt the running apply before its approval.
    if: inputs.command != 'pause' && inputs.command != 'unpause'
    runs-on: ubuntu-24.04
    environment: ${{ inputs.cluster }}-manual
    outputs:
      attempt: ${{ github.run_attempt }}
    steps:
      - run: echo Approved.

  manual:
    needs: approve
    if: needs.approve.outputs.attempt == github.run_attempt # each re-run needs a new approval
    concurrency: # it interrupts the running apply, and takes over its work
      group: apply-${{ inputs.cluster }}
      cancel-in-progress: true
    runs-on: [self-hosted, kafka]
    environment: ${{ inputs.cluster }}
    timeout-minutes: 4320
    permissions:
      contents: read
      pull-requests: write # the results
    env:
      KAFKA_USER: ${{ secrets.KAFKA_USER }}
      KAFKA_PASSWORD: ${{ secrets.KAFKA_PASSWORD }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          ref: main
          fetch-depth: 0
          persist-credentials: false

      - name: Cancel the moves
        if: inputs.command == 'cancel'
        uses: OWNER/ballast@v0.1.0
        with:
          command: cancel
          dir: kafka
          cluster: ${{ inputs.cluster }}

      - name: Revert drift
        if: inputs.command == 'apply' && inputs.targets != ''
        uses: OWNER/ballast@v0.1.0
        with:
          command: apply
          dir: kafka
          cluster: ${{ inputs.cluster }}
          targets: ${{ inputs.targets }}
          ignore-pause: ${{ inputs.ignore-pause }}
          scram-passwords: ${{ secrets.SCRAM_PASSWORDS }}

      - name: Apply what was merged
        if: ${{ !cancelled() && inputs.command == 'apply' }} # this job can have interrupted a drain
        uses: OWNER/ballast@v0.1.0
        with:
          command: apply
          dir: kafka
          cluster: ${{ inputs.cluster }}
          since: ${{ inputs.since }}
          ignore-pause: ${{ inputs.targets == '' && inputs.ignore-pause }}
          scram-passwords: ${{ secrets.SCRAM_PASSWORDS }}
