name: unavailable
description: Stands in for the actions that the short workflow must work without, such as actions/upload-artifact.
runs:
  using: composite
  steps:
    - shell: bash
      run: exit 1
