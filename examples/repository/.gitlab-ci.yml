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
      description: For the manual jobs, the last commit that the cluster has got. Only for a first run, or after a force push
      default: ""
---
include:
  - project: OWNER/ballast
    ref: v0.1.0
    file: ci/gitlab.yml
    inputs:
      dir: staging
      image: REGISTRY/ballast:v0.1.0
      schedule: $[[ inputs.schedule ]]
      targets: $[[ inputs.targets ]]
      since: $[[ inputs.since ]]

  - project: OWNER/ballast
    ref: v0.1.0
    file: ci/gitlab.yml
    inputs:
      dir: prod
      image: REGISTRY/ballast:v0.1.0
      schedule: $[[ inputs.schedule ]]
      targets: $[[ inputs.targets ]]
      since: $[[ inputs.since ]]
