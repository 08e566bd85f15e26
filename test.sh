#!/usr/bin/env bash
# Installs missing test dependencies, builds the solution and runs one tier of tests. CONTRIBUTING.md describes the tiers.
set -uo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
usage() {
  cat <<'END'
Build the solution and run the tests. The last line is: N passed, N failed, N skipped.

Usage: test.sh [--quick | --ci | --full | --performance]

  (no option)    Run the unit tests, one end-to-end test per feature, and a short simulation.
  --quick        Run only the short unit tests that need no node, broker or database server. Install nothing.
  --ci           Also run long tests: fault tests, large property tests, analyzers, linters, packaging, systemd, real Kafka and upgrades.
  --full         Also run the extended tests, the longer fault tests, more simulator seeds, and an installation from a Git URL.
  --performance  Run only the tests that assert a time or a rate, one at a time. Use an idle machine.
END
}
case "$#:${1-}" in
  0:) tier=default ;;
  1:--quick | 1:--ci | 1:--full | 1:--performance) tier=${1#--} ;;
  1:--help | 1:-h) usage; exit 0 ;;
  *) echo "$0: no such option: $* (see --help)" >&2; exit 2 ;;
esac
cd "$root" || exit 2
# shellcheck source=deploy/scripts/requirements.sh
. "$root/deploy/scripts/requirements.sh"
require_dotnet
# The quick tier installs nothing.
[ "$tier" != quick ] || command -v python3 >/dev/null || fail_missing "the command python3 (Debian package python3)."
require_command python3 python3
# Many tests start Python. A version manager's wrapper script makes each start five times slower, so the real interpreter goes first.
[ "$(head -c 2 "$(command -v python3)")" != '#!' ] || PATH=$(dirname "$(python3 -c 'import sys; print(sys.executable)')"):$PATH

install_components() {
  local shell
  require_postgresql
  for shell in zsh fish; do (require_command "$shell" "$shell") || echo "The completion tests for $shell will be skipped." >&2; done
  (require_command chromium chromium) || echo "The dashboard tests will be skipped." >&2
  python3 -c 'import numpy' 2>/dev/null || /usr/bin/python3 -c 'import numpy' 2>/dev/null || (install_packages python3-numpy) \
    || echo "The NumPy tests will be skipped." >&2
}

install_kafka() {
  local variable variables
  variables=$(tests/get-kafka.sh) || echo "The tests on a missing Kafka will be skipped${ANALYTICS_ALLOWED_SKIPS:+, which fails this run}." >&2
  while read -r variable; do [ -z "$variable" ] || export "${variable?}"; done <<<"$variables"
  [ -n "${JAVA_HOME-}" ] || require_command javac default-jdk-headless
}

install_for_long_tests() {
  (require_command ip iproute2) || echo "The tests with network namespaces will be skipped." >&2
  # The tests of the manual use Debian's interpreter, whichever Python is first on the PATH.
  /usr/bin/python3 -c 'import sklearn' 2>/dev/null || install_packages python3-sklearn
  require_venv
  [ -x /usr/sbin/pgbouncer ] || require_command pgbouncer pgbouncer
  # Background steps install further packages, and cannot ask for a password.
  [ "$(id -u)" -eq 0 ] || ! command -v sudo >/dev/null || sudo -n true 2>/dev/null || [ ! -t 0 ] || sudo -v
}

[ "$tier" = quick ] || install_components
[ "$tier" = quick ] || [ "$tier" = default ] || install_kafka
case $tier in ci | full) install_for_long_tests ;; esac

# Each step leaves its output, its exit code and its test results in this folder. tests/runner/summarize.py reads them.
results=$(mktemp -d)
clean_up() {
  local job
  for job in $(jobs -p); do kill -- "-$job" 2>/dev/null; done
  rm -rf "$results"
}
trap clean_up EXIT

step() { # step ID TITLE COMMAND...
  local id=$1 title=$2 started=$SECONDS
  shift 2
  echo "== $title"
  printf '%s\t%s\n' "$id" "$title" >>"$results/steps"
  "$@" 2>&1 | tee "$results/$id.log"
  local code=${PIPESTATUS[0]}
  echo "$code $((SECONDS - started))" >"$results/$id.exit"
  echo "== $title: $((SECONDS - started)) s"
  return "$code"
}

finish() {
  python3 -B tests/runner/summarize.py "$results" "$tier" "$SECONDS"
  exit
}

side_by_side() { # side_by_side BACKGROUND FOREGROUND: runs two functions, and prints the output of the first one afterwards
  # Job control gives the background function its own process group, so that an interrupted run can stop all its processes.
  # That group cannot read the terminal, so sudo must not ask for a password in it.
  set -m
  SUDO_NO_PROMPT=1 "$1" </dev/null >"$results/$1.output" 2>&1 &
  local background=$!
  set +m
  "$2"
  wait "$background"
  cat "$results/$1.output"
}

test_project() { # test_project ID PROJECT: runs the tests that match $filter, and prints their progress
  dotnet test "tests/$2/bin/Release/net10.0/$2.dll" --filter "$filter" --logger "console;verbosity=normal" \
    --logger "trx;LogFileName=tests-$1.trx" --results-directory "$results" "${run_settings[@]}" 2>&1 | python3 -B tests/runner/progress.py "$1 tests"
}
run_tests() { step "tests-$1" "$1 tests" test_project "$@"; }
unit_tests() { run_tests unit Analytics.Actors.Tests; }
integration_tests() { run_tests integration Analytics.Actors.Integration; }

build() { step build "build" dotnet_build Analytics.Actors.sln "$@" || finish; }

# Tests that start the program as a process then use the self-contained build that users install.
publish() { step publish "self-contained build" deploy/scripts/build.sh && export ANALYTICS_TEST_PROGRAM=$root/.run/build/analytics; }

# Benchmarks start dozens of nodes. A copy of the workshop gets the libraries that the self-contained build has compiled ahead of time.
precompile_workshop() {
  local library
  cp -r src/Analytics.Actors.Workshop/bin/Release/net10.0 "$results/workshop" || return
  for library in "$results"/workshop/*.dll; do
    [ ! -f ".run/build/${library##*/}" ] || cp ".run/build/${library##*/}" "$library" || return
  done
  export ANALYTICS_TEST_WORKSHOP=$results/workshop/Analytics.Actors.Workshop.dll
}

fresh_clone() { step clone "a fresh clone" tests/packaging/check-clone.sh; }

packaging() {
  publish || return
  precompile_workshop
  step packages "packages" tests/packaging/check-packages.sh --build .run/build --venv "$results/venv"
  # The tests of the manual then follow it with only the wheel.
  [ ! -x "$results/venv/bin/analytics" ] || export ANALYTICS_TEST_VENV=$results/venv
}

# A second call waits for the first one, and reuses its build.
last_release() { printenv ANALYTICS_TEST_RELEASE | grep . || nice -n 19 tests/build-release.sh; }

python_tests() { nice -n 19 python3 -B -m unittest discover -v "$1"; }

# These checks have no timeouts, so they use the CPU time that other steps leave idle.
simulator_and_python() {
  local simulator=(nice -n 19 dotnet tests/Analytics.Actors.Simulation/bin/Release/net10.0/Analytics.Actors.Simulation.dll)
  step python "tests of the shipped Python modules" python_tests cluster-config/modules
  [ "$tier" = default ] || step release "build of the last release" last_release
  step seeds "simulator: $seeds seeds" "${simulator[@]}" --seeds "$seeds"
  if [ "$tier" = default ]; then
    step bugs "simulator: five planted bugs" "${simulator[@]}" --bugs 5
  else
    step bugs "simulator: all planted bugs" "${simulator[@]}" --bugs
  fi
}

static_checks() {
  step deploy "deployment files and shell scripts" tests/packaging/check-deployment.sh
  step wheel "tests of the wheel's tags" python_tests deploy/wheel
  step scripts "tests of the test scripts" python_tests tests
  step runner "tests of the test runner" python_tests tests/runner
  step manual "the manual as a website" tests/packaging/check-website.sh
  step lint "linters for Python and JavaScript" .ci/lint/run.sh
}

# Short tests spend much of their time in the optimizing compiler. This raises its threshold to 1,024 calls (the value is hexadecimal).
optimize_later() { export DOTNET_TC_CallCountThreshold=400; }

service() { step service "systemd service" tests/packaging/check-service.sh; }

# Both test projects contain cluster tests. A compiler or the other project would starve their nodes.
packaging_and_tests() {
  if [ "$tier" = full ]; then side_by_side fresh_clone packaging; else packaging; fi
  optimize_later
  side_by_side service unit_tests
  ANALYTICS_TEST_RELEASE=$(last_release)
  export ANALYTICS_TEST_RELEASE
  integration_tests
}

# The analyzers take half of the build time, so only --ci and --full run them.
run_settings=()
case $tier in
  quick)
    filter='Tier!=Component&Tier!=Full&Tier!=Extended&Tier!=Performance'
    # These tests never wait, so more threads than processors would only slow them.
    run_settings=(-- "xUnit.MaxParallelThreads=$(nproc)")
    build -p:RunAnalyzers=false
    optimize_later
    unit_tests
    ;;
  default)
    filter='Tier!=Full&Tier!=Extended&Tier!=Performance' seeds=12
    build -p:RunAnalyzers=false
    optimize_later
    unit_tests
    side_by_side simulator_and_python integration_tests
    ;;
  ci)
    filter='Tier!=Extended&Tier!=Performance' seeds=100
    side_by_side static_checks build
    side_by_side simulator_and_python packaging_and_tests
    ;;
  full)
    filter='Tier!=Performance' seeds=300
    export ANALYTICS_THOROUGH=1
    side_by_side static_checks build
    side_by_side simulator_and_python packaging_and_tests
    ;;
  performance)
    filter='Tier=Performance'
    run_settings=(-- xUnit.ParallelizeTestCollections=false)
    build -p:RunAnalyzers=false
    publish
    unit_tests
    integration_tests
    ;;
esac
finish
