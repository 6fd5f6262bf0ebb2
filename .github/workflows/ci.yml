name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  ci:
    # Together, these are `.ci/run --all`.
    strategy:
      fail-fast: false
      matrix:
        checks: [lint types, test extended, integration, installs, guarantees, other-slow, postgres-15, postgres-18]
    runs-on: ubuntu-latest
    # `npm run test:setup` installs Debian's packages, which needs root.
    container:
      image: node:24-bookworm
      options: --init --shm-size=2g
    timeout-minutes: 90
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
