spec:
  inputs:
    schedule:
      description: What a scheduled pipeline does before it looks for drift
      default: nothing
      options: [nothing, apply, balance]
    targets:
      description: For the manual jobs, revert the drift of these addresses, such as topic.orders.events or team.search
      default: ""
    since:
      description: For the manual jobs, the last commit that was applied. Only for a first run, or if a job asks for it
      default: ""
    cancel:
      description: For the manual jobs, cancel the moves in progress, such as those of a drain
      type: boolean
      default: false
---
include:
  - project: OWNER/ballast
    ref: v0.1.0
    file: .gitlab/ballast.yml
    inputs:
      dir: kafka
      cluster: staging
      image: REGISTRY/ballast:v0.1.0
      schedule: $[[ inputs.schedule ]]
      targets: $[[ inputs.targets ]]
      since: $[[ inputs.since ]]
      cancel: $[[ inputs.cancel ]]

  - project: OWNER/ballast
    ref: v0.1.0
    file: .gitlab/ballast.yml
    inputs:
      dir: kafka
      cluster: prod
      after: staging
      image: REGISTRY/ballast:v0.1.0
      schedule: $[[ inputs.schedule ]]
      targets: $[[ inputs.targets ]]
      since: $[[ inputs.since ]]
      cancel: $[[ inputs.cancel ]]
