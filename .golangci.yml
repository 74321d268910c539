# What is checked beyond the compiler: `make lint`.
version: "2"

run:
  timeout: 20m

linters:
  default: standard
  enable:
    - bodyclose
    - copyloopvar
    - errorlint
    - exhaustive
    - gochecknoinits
    - intrange
    - misspell
    - noctx
    - revive
    - sloglint
    - unconvert
    - unparam
    - usestdlibvars
    - wastedassign

  settings:
    errcheck:
      exclude-functions:
        - (*text/tabwriter.Writer).Flush
    exhaustive:
      # A switch with a default has thought of the rest.
      default-signifies-exhaustive: true
    revive:
      enable-all-rules: false
      rules:
        - name: blank-imports
        - name: context-as-argument
        - name: dot-imports
        - name: error-naming
        - name: error-return
        - name: error-strings
        - name: exported
        - name: increment-decrement
        - name: indent-error-flow
        - name: package-comments
        - name: range
        - name: receiver-naming
        - name: superfluous-else
        - name: unexported-return
        - name: var-declaration
    sloglint:
      no-global: all
      key-naming-case: snake

  exclusions:
    warn-unused: false
    presets: [std-error-handling]
    rules:
      - path: _test\.go$
        linters: [errcheck, noctx, unparam, bodyclose, misspell, usestdlibvars]
      # The words of an enum read and write themselves.
      - text: exported method \w+\.(MarshalText|UnmarshalText) should have comment
        linters: [revive]

issues:
  uniq-by-line: false # one finding must not hide another
  max-issues-per-linter: 0
  max-same-issues: 0
