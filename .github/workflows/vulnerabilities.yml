# Fails if the program calls code with a known vulnerability, in a dependency or in the Go version that releases are built with.
name: Vulnerabilities

on:
  schedule:
    - cron: '17 5 * * 1' # Mondays
  workflow_dispatch:
  workflow_call: # before each release

permissions:
  contents: read

jobs:
  govulncheck:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version-file: .github/go-version
      # GOTOOLCHAIN lets the newest govulncheck build even if it needs a newer Go than the one that it checks.
      - run: GOTOOLCHAIN=auto go install golang.org/x/vuln/cmd/govulncheck@latest
      - run: CGO_ENABLED=0 govulncheck ./cmd/holdfast
