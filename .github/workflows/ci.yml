name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
    inputs:
      release:
        description: Run the stages of `.ci/run --release` instead of the regular stages.
        type: boolean
        default: false
  # These two run the stages of `npm run check:full`.
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  stages:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@v5
        with:
          # The list of release stages depends on what has changed since the previous release.
          fetch-depth: 0
          persist-credentials: false
      - id: list
        run: |
          set -o pipefail
          names=$(.ci/run "$LIST" | jq --raw-input --null-input --compact-output '[inputs]')
          echo "names=$names" >> "$GITHUB_OUTPUT"
        env:
          LIST: ${{ inputs.release && '--list-release' || (github.event_name == 'schedule' || github.event_name == 'workflow_dispatch') && '--list-full' || '--list' }}

  check:
    name: ${{ matrix.stage }}
    needs: stages
    strategy:
      fail-fast: false
      matrix:
        stage: ${{ fromJSON(needs.stages.outputs.names) }}
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ (inputs.release || github.event_name == 'schedule' || github.event_name == 'workflow_dispatch') && 360 || 45 }}
    # .ci/run installs Debian packages. The tests kill processes, which an init process has to reap.
    container:
      image: node:26-bookworm
      options: --init
    steps:
      - uses: actions/checkout@v5
        with:
          # The upgrade tests build earlier releases from the history.
          fetch-depth: 0
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      - uses: actions/setup-go@v6
        with:
          go-version-file: examples/go/go.mod
          cache: false
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: 25
      - name: Install what .ci/run needs
        run: |
          chown -R root: .
          apt-get update -qq
      - run: .ci/run "$STAGE"
        env:
          STAGE: ${{ matrix.stage }}
