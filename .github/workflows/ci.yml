name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  ci:
    # The first three jobs are `.ci/run`.
    strategy:
      fail-fast: false
      matrix:
        checks: [lint types, test, extended, slow]
    runs-on: ubuntu-latest
    # `npm run test:setup` installs Debian's packages, which needs root.
    container:
      image: node:26-bookworm
      options: --init --shm-size=2g
    timeout-minutes: 150
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
          persist-credentials: false
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: .ci/run ${{ matrix.checks }}
      # The container's own PostgreSQL is 15, the oldest that we support.
      - if: matrix.checks == 'extended'
        run: npm run test:suite -- extended --tagsFilter '!SQLite'
        env:
          BLOCKWATCHER_TEST_POSTGRES_VERSION: "18"
