name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
  # These two run the stages of `npm run check:full`.
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  stages:
    runs-on: ubuntu-24.04
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - id: list
        run: echo "names=$(.ci/run "$LIST" | jq --raw-input --null-input --compact-output '[inputs]')" >> "$GITHUB_OUTPUT"
        env:
          LIST: ${{ (github.event_name == 'schedule' || github.event_name == 'workflow_dispatch') && '--list-full' || '--list' }}

  check:
    name: ${{ matrix.stage }}
    needs: stages
    strategy:
      fail-fast: false
      matrix:
        stage: ${{ fromJSON(needs.stages.outputs.names) }}
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ (github.event_name == 'schedule' || github.event_name == 'workflow_dispatch') && 360 || 20 }}
    # .ci/run installs Debian packages. The tests kill processes, which an init process has to reap.
    container:
      image: node:20-bookworm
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
      - name: Install what .ci/run needs
        run: |
          chown -R root: .
          apt-get update -qq
          apt-get install -y -qq python3-venv
          npm install --global npm@11
      - run: .ci/run "$STAGE"
        env:
          STAGE: ${{ matrix.stage }}
