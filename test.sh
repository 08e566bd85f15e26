#!/usr/bin/env bash
# Installs what the tests need, builds, and runs every test: unit and property tests, the node on an embedded broker, real
# processes, the simulator and its planted bugs. Ends with one line: N passed, N failed, N skipped.
set -uo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
usage() {
  cat <<'END'
Builds, and runs every test. With --quick, for work in between, it takes about two minutes: only the unit tests that are not of the category Slow.

Usage: test.sh [--quick]
END
}
quick=false
case "$#:${1-}" in
  0:) ;;
  1:--quick) quick=true ;;
  1:--help | 1:-h) usage; exit 0 ;;
  *) echo "$0: no such option: $* (see --help)" >&2; exit 2 ;;
esac
cd "$root" || exit 2
# shellcheck source=deploy/scripts/requirements.sh
. "$root/deploy/scripts/requirements.sh"
require_dotnet
require_postgresql
require_command python3 python3
# Where that is a version manager's script, each start costs five times as much, and many tests start it.
[ "$(head -c 2 "$(command -v python3)")" != '#!' ] || PATH=$(dirname "$(python3 -c 'import sys; print(sys.executable)')"):$PATH
[ -z "${ANALYTICS_TEST_KAFKA-}" ] || require_command java default-jre-headless
for shell in zsh fish; do (require_command "$shell" "$shell") || echo "without it the tests of its completion are skipped" >&2; done
(require_command ip iproute2) || echo "without it the tests on several hosts are skipped" >&2
(require_command chromium chromium) || echo "without it the tests of the dashboard are skipped" >&2

passed=0 failed=0 skipped=0
count() { # count passed|failed|skipped NUMBER
  case $1 in
    passed) passed=$((passed + $2)) ;;
    failed) failed=$((failed + $2)) ;;
    skipped) skipped=$((skipped + $2)) ;;
  esac
}
finish() {
  echo "$passed passed, $failed failed, $skipped skipped"
  [ "$failed" -eq 0 ] && [ "$passed" -gt 0 ]
  exit
}

echo "== build"
if ! dotnet build Analytics.Actors.sln -c Release --nologo -v quiet; then
  count failed 1
  finish
fi

results=$(mktemp -d)
trap 'kill $(jobs -p) 2>/dev/null; rm -rf "$results"' EXIT
run_tests() { # run_tests PROJECT OPTION...: options of dotnet test
  echo "== $1"
  dotnet test "tests/$1" "${@:2}" -c Release --no-build --nologo -v quiet --logger "console;verbosity=minimal" \
    --logger "trx;LogFileName=$1.trx" --results-directory "$results"
  local counters
  counters=$(grep -o '<Counters [^>]*' "$results/$1.trx" 2>/dev/null | head -n 1)
  if [ -z "$counters" ]; then
    echo "no results of $1"
    count failed 1
    return
  fi
  local total executed good
  total=$(sed -n 's/.* total="\([0-9]*\)".*/\1/p' <<<"$counters")
  executed=$(sed -n 's/.* executed="\([0-9]*\)".*/\1/p' <<<"$counters")
  good=$(sed -n 's/.* passed="\([0-9]*\)".*/\1/p' <<<"$counters")
  count passed "$good"
  count failed $((executed - good))
  count skipped $((total - executed))
  echo "those that took longest:"
  sed -n 's/.* testName="\([^"]*\)".* duration="\([0-9:]*\)\..*/  \2 \1/p' "$results/$1.trx" | sort -r | sed -n 1,10p | cut -c1-160
}

check() { # check NAME COMMAND...: a program whose exit code is the verdict
  local name=$1
  shift
  echo "== $name"
  if "$@"; then count passed 1; else count failed 1; fi
}

if "$quick"; then
  run_tests Analytics.Actors.Tests --filter "Category!=Slow"
  sed -n 's/.* testName="\([^"]*\)".* duration="00:\(0[1-9]:..\|00:[1-5].\)\..*/of the category Slow, if it always takes this long: \1 (\2)/p' "$results"/*.trx
  finish
fi
beside() { # programs that say themselves whether all is well
  passed=0 failed=0
  check "files of deploy/" deploy/check.sh
  check "the program as it is installed" nice -n 10 deploy/scripts/build.sh
  check "the service, under a systemd of its own" deploy/check-service.sh
  check "packages and a clone, elsewhere" deploy/check-packages.sh
  check "shipped modules in Python" python3 -B -m unittest discover -q cluster-config/modules
  local simulate=(nice -n 10 dotnet run -c Release --no-build --project tests/Analytics.Actors.Simulation --)
  check "simulator: 300 seeds" "${simulate[@]}" --seeds 300
  check "simulator: five planted bugs, others every day" "${simulate[@]}" --bugs 5
  echo "$passed $failed" >"$results/beside"
}
# Unit tests wait more than they work. Those of processes do not, and some of them measure.
beside >"$results/beside.log" 2>&1 &
run_tests Analytics.Actors.Tests
wait
cat "$results/beside.log"
read -r good bad <"$results/beside" || good=0 bad=1
count passed "$good"
count failed "$bad"
# What runs as a process there is the program that users install.
[ ! -x .run/build/analytics ] || export ANALYTICS_TEST_PROGRAM=$root/.run/build/analytics
run_tests Analytics.Actors.Integration
finish
