# Each linter here finds bugs, except lll. `make lint` runs them.
version: "2"

linters:
  default: none
  enable:
    - govet         # what `go vet` finds
    - staticcheck   # misused APIs, and code without effect
    - unused        # dead code
    - ineffassign   # a value, often an error, that is overwritten before it is read
    - errcheck      # an ignored error; write `_ =` if you mean it
    - exhaustive    # a switch that misses a new kind of step, event or record
    - durationcheck # a duration multiplied by a duration: a timeout of years
    - testifylint   # an assertion that cannot fail, or whose failure says too little
    - lll           # a line with too many thoughts: name a condition, or split the function
  settings:
    lll:
      line-length: 120
      tab-width: 1
    testifylint:
      disable: [float-compare] # The tests compare floats that are exact.
    exhaustive:
      default-signifies-exhaustive: true
      ignore-types: # of libraries: ballast uses a few of their values
        - github.com/hashicorp/hcl/v2/hclsyntax.TokenType
        - github.com/twmb/franz-go/pkg/kmsg.ConfigResourceType
        - github.com/twmb/franz-go/pkg/kmsg.ConfigSource
        - github.com/twmb/franz-go/pkg/kmsg.IncrementalAlterConfigOp
    errcheck:
      exclude-functions: # Flush returns their errors
        - (*bufio.Writer).WriteByte
        - (*bufio.Writer).WriteString
    staticcheck:
      # Staticcheck's own defaults, without suggestions for editors (QF).
      checks: [all, -QF*, -ST1000, -ST1003, -ST1016, -ST1020, -ST1021, -ST1022, -ST1023]
  exclusions:
    presets: [std-error-handling] # errors of Close, Remove and printing
    rules:
      - path: _test\.go
        linters: [errcheck, exhaustive, lll]
      - source: 'https?://\S{40}|`json:"' # A long URL and a struct tag cannot be split.
        linters: [lll]

formatters:
  enable: [gofmt]

issues:
  max-issues-per-linter: 0
  max-same-issues: 0
