# All suites, in shares that each end within the six hours that a job may take.
name: Nightly

on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

env:
  THEMIS_REQUIRE_NATIVE: '1'

jobs:
  suites:
    strategy:
      fail-fast: false
      matrix:
        script: ['test:all', 'test:nightly']
        share: [1/3, 2/3, 3/3]
    runs-on: ubuntu-24.04
    timeout-minutes: 350
    steps:
      - uses: actions/checkout@v7
        with:
          # The suite `release` builds earlier releases from the history.
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - uses: mamba-org/setup-micromamba@v3
      - run: npm ci
      - run: npm run ${{ matrix.script }} -- --install --share ${{ matrix.share }}
