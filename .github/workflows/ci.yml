name: CI
"on":
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
permissions:
  contents: read
concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: true
jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    # A push or a pull request runs the gate. A nightly or manual run adds the suites of "test.sh --full", each in its own job.
    strategy:
      fail-fast: false
      matrix:
        part: >-
          ${{ fromJSON((github.event_name == 'schedule' || github.event_name == 'workflow_dispatch')
          && '["--ci", "--suite tools", "--suite scenarios", "--suite faults", "--suite properties",
          "--suite manual", "--suite packaging", "--suite versions", "--suite benchmarks",
          "--suite timing", "--suite performance"]'
          || '["--ci"]') }}
    # The scripts install Debian packages. The tests of systemd, full disks and network partitions need root and namespaces.
    container:
      image: debian:12
      options: --privileged --init
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates curl git libatomic1 libicu72
      - uses: actions/checkout@v4
        with:
          # The upgrade tests build the last release from the history.
          fetch-depth: 0
      - run: git config --global --add safe.directory '*'
      - uses: actions/setup-dotnet@v4
        with:
          dotnet-version: 11.0.x
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - uses: actions/setup-go@v5
        with:
          go-version: stable
          cache: false
      - run: GOBIN=/usr/local/bin go install github.com/rhysd/actionlint/cmd/actionlint@v1.7.12
      - uses: mamba-org/setup-micromamba@v2
        if: matrix.part == '--suite versions'
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
          generate-run-shell: false
      - uses: actions/cache@v4
        with:
          path: .run/kafka
          # Only the suite "faults" also downloads the oldest Kafka.
          key: kafka-${{ matrix.part == '--suite faults' && 'all' || 'current' }}-${{ hashFiles('tests/get-kafka.sh') }}
      - uses: actions/cache@v4
        if: matrix.part == '--ci' || matrix.part == '--suite faults' || matrix.part == '--suite performance'
        with:
          path: .run/releases
          # The script lists the releases. The suite "performance" needs another build of the last one.
          key: releases-${{ matrix.part == '--suite performance' && 'published' || 'plain' }}-${{ hashFiles('tests/build-release.sh', 'global.json') }}
      - run: bash .ci/run ${{ matrix.part }}
      - name: Run the suite "tools" if its code has changed
        if: github.event_name == 'push' || github.event_name == 'pull_request'
        env:
          BASE: ${{ github.event.pull_request.base.sha || github.event.before }}
        # The comparison also fails if the base is unknown, as after a forced push.
        run: >-
          git diff --quiet "$BASE" HEAD -- src/Analytics.Actors.Tool src/Analytics.Actors.Charging src/Analytics.Actors.Core/Charging
          src/Analytics.Actors.Node/Offline src/Analytics.Actors.Engine/Forecasts cluster-config
          tests/Analytics.Actors.Tests/Tool || bash .ci/run --suite tools
      # The folder is empty unless a test has failed or was flaky.
      - uses: actions/upload-artifact@v4
        if: always()
        with:
          name: test-results-${{ strategy.job-index }}
          path: .run/test-results
          include-hidden-files: true
          if-no-files-found: ignore
  # This job needs Docker and kubectl, which only the runner itself has.
  containers:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
      - run: tests/packaging/check-deployment.sh
      - run: docker build -f deploy/containers/Dockerfile -t analytics-actors .
      - run: docker run --rm analytics-actors --version
