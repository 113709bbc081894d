# Every step runs a command of the project; docs/internals/DEVELOPMENT.md describes them.
name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: true

defaults:
  run:
    shell: bash

env:
  THEMIS_REQUIRE_NATIVE: '1'

jobs:
  linux:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - uses: mamba-org/setup-micromamba@v3
      - run: .ci/run

  # The addons for macOS and Windows are built on Linux, as for a release.
  pack:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - uses: mamba-org/setup-micromamba@v3
      - run: npm ci
      # These suites need the cross compilers, MinGW and zig. With --list, no test runs.
      - run: npm run test:nightly -- --install --list windows darwin
      - run: npm pack
      - uses: actions/upload-artifact@v7
        with:
          name: tarball
          path: themis-engine-*.tgz
          if-no-files-found: error
          retention-days: 7

  # The tests run on the packed addon: Visual C++ cannot build it.
  test:
    needs: pack
    strategy:
      fail-fast: false
      matrix:
        os: [macos-15, macos-15-intel, windows-2025]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - uses: actions/download-artifact@v8
        with:
          name: tarball
      - run: node scripts/take-addon.mjs themis-engine-*.tgz
      - run: npm ci
      - run: npm test

  tarball:
    needs: pack
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-24.04, macos-15, macos-15-intel, windows-2025]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - uses: actions/download-artifact@v8
        with:
          name: tarball
      - run: npm ci --ignore-scripts
      - run: npm run test:tarball -- themis-engine-*.tgz

  # A checkout on a Mac, and an install from a git URL, build the addon with Apple's compiler.
  apple-compiler:
    runs-on: macos-15
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: npm ci
      - run: npm test
