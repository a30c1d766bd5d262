spec:
  inputs:
    schedule:
      description: What a scheduled pipeline does before it looks for drift
      default: nothing
      options: [nothing, apply, balance]
    duration:
      description: For the pause jobs, for how long
      default: 4h
    reason:
      description: For the pause jobs, why
      default: ""
    targets:
      description: For the manual jobs, revert the drift of these addresses, such as topic.orders.events or team.search
      default: ""
    since:
      description: For the manual jobs, the last commit that was applied. Only if a job asks for it
      default: ""
    ignore-pause:
      description: For the manual jobs, copy despite a pause or a closed window. With targets, this covers only those
      default: "false"
      options: ["false", "true"]
---
include:
  - project: OWNER/ballast
    ref: v0.1.0
    file: .gitlab/ballast.yml
    inputs:
      dir: kafka
      clusters: [staging, prod]
      image: REGISTRY/ballast:v0.1.0
      schedule: $[[ inputs.schedule ]]
      duration: $[[ inputs.duration ]]
      reason: $[[ inputs.reason ]]
      targets: $[[ inputs.targets ]]
      since: $[[ inputs.since ]]
      ignore-pause: $[[ inputs.ignore-pause ]]
