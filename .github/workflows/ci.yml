name: ci

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  # A change runs .ci/run. The nightly run has one job for each part of `make test-all`.
  commands:
    runs-on: ubuntu-24.04
    outputs:
      list: ${{ steps.list.outputs.list }}
    env:
      NIGHTLY: ${{ github.event_name == 'schedule' || github.event_name == 'workflow_dispatch' }}
    steps:
      - uses: actions/checkout@v7
      - id: list
        run: |
          if [ "$NIGHTLY" = true ]; then make -s test-parts | sed 's/^/make /'; else echo .ci/run; fi |
            jq -Rnr '"list=" + ([inputs] | tojson)' >>"$GITHUB_OUTPUT"

  test:
    needs: commands
    name: ${{ matrix.command }}
    strategy:
      fail-fast: false
      matrix:
        command: ${{ fromJSON(needs.commands.outputs.list) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    # The labs need Debian's routers, and the privileges to create namespaces and mounts.
    container:
      image: golang:1.27-bookworm
      options: --privileged --init --tmpfs /tmp:exec
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # the compatibility tests build the latest release
      - name: Trust the checkout
        run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/cache@v6
        with:
          path: |
            /go/pkg/mod
            /root/.cache/go-build
            /root/.cache/golangci-lint
          key: go-${{ hashFiles('**/go.sum') }}-${{ github.sha }} # a cache is saved only under a new key
          restore-keys: go-${{ hashFiles('**/go.sum') }}-
      - run: HOME=/root ${{ matrix.command }}
