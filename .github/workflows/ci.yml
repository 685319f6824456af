name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  stage:
    name: ${{ matrix.stage }}
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        stage: [lint, test, race, rigs]
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # The linter tells new lines from old ones, and rigs build earlier releases.
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version-file: .github/go-version
      - uses: mamba-org/setup-micromamba@v3
        if: matrix.stage == 'lint' || matrix.stage == 'rigs'
      - run: .ci/run ${{ matrix.stage }}
        if: matrix.stage != 'rigs'
      - run: sudo --preserve-env env "PATH=$PATH" .ci/run rigs # The rigs make loop devices and network namespaces.
        if: matrix.stage == 'rigs'
