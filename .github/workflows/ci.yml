# Provides the toolchains and calls .ci/run, so that a contributor can run the same checks with one command.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:
    inputs:
      parts:
        description: The arguments of .ci/run
        default: --all

permissions:
  contents: read

concurrency:
  # A push does not wait for the nightly run.
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  plan:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      parts: ${{ steps.list.outputs.parts }}
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - id: list
        shell: bash
        env:
          PARTS: ${{ github.event_name == 'schedule' && '--all' || inputs.parts }}
        run: xargs .ci/run --list <<<"$PARTS" | jq -Rnr '"parts=" + ([inputs] | tojson)' >>"$GITHUB_OUTPUT"

  test:
    name: ${{ matrix.part }}
    needs: plan
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.plan.outputs.parts) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 80
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
          # The tests of upgrades build the previous release.
          fetch-depth: 0
      - uses: actions/setup-node@v7
        with:
          node-version-file: .node-version
          cache: npm
      # .ci/run installs other missing tools with apt-get; the runner has no micromamba.
      - uses: actions/setup-java@v6
        with:
          distribution: temurin
          java-version: 25
          cache: maven
      - name: Install Maven
        run: |
          curl -fsS https://repo.maven.apache.org/maven2/org/apache/maven/apache-maven/3.10.3/apache-maven-3.10.3-bin.tar.gz | tar -xz -C "$RUNNER_TEMP"
          echo "$RUNNER_TEMP/apache-maven-3.10.3/bin" >>"$GITHUB_PATH"
      - uses: actions/setup-python@v7
        with:
          python-version-file: .python-version
      - uses: actions/setup-go@v6
        with:
          go-version: '1.27'
          cache-dependency-path: jepsen-tests/interop-go/go.sum
      - run: go install github.com/rhysd/actionlint/cmd/actionlint@v1.7.12
      # Tests with namespaces need root, because Ubuntu 24.04 restricts user namespaces.
      - name: Run the part
        timeout-minutes: 70
        env:
          PART: ${{ matrix.part }}
        run: |
          case "$PART" in
          suite | platforms-unprivileged-*) .ci/run "$PART" ;;
          *) sudo -E env "PATH=$PATH" "MAVEN_OPTS=-Duser.home=$HOME" .ci/run "$PART" ;;
          esac
      - uses: actions/upload-artifact@v7
        if: always()
        with:
          name: logs-${{ matrix.part }}-${{ github.run_attempt }}
          path: |
            .ci/logs
            node_modules/.test-logs
          include-hidden-files: true

  # The quick start of the README on the systems that .ci/run can only imitate.
  quick-start:
    name: quick start on ${{ matrix.runner }}
    strategy:
      fail-fast: false
      matrix:
        runner: [macos-15, windows-2025, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    defaults:
      run:
        working-directory: My Clone
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
          path: My Clone
      - uses: actions/setup-node@v7
        with:
          node-version-file: My Clone/.node-version
      - run: npm run setup
      - run: node scripts/platforms/quick-start.mjs
      - run: npm test
        if: ${{ !cancelled() }}
      - run: npm run chaos
        if: ${{ !cancelled() && github.event_name == 'schedule' }}
      - uses: actions/upload-artifact@v7
        if: always()
        with:
          name: logs-${{ matrix.runner }}-${{ github.run_attempt }}
          path: My Clone/node_modules/.test-logs
          include-hidden-files: true
