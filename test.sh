#!/usr/bin/env bash
# Offers to install missing test dependencies, builds the solution and runs one tier or suite of tests. CONTRIBUTING.md describes them.
set -uo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# shellcheck source=tests/runner/common.sh
. "$root/tests/runner/common.sh"
usage() {
  cat <<'END'
Build the solution and run the tests. The last line is: N passed, N failed, N skipped.
If a test fails or is flaky, the results and the logs stay in .run/test-results.

Usage: test.sh [--quick | --ci | --suite NAME | --full] [--no-install]

  (no option)   Run the unit tests, the short end-to-end tests and a short simulation.
  --quick       Run only the short unit tests that need no node, broker or database server. Install nothing.
  --ci          Run the gate: also analyzers, linters, a real Kafka, crash points and the rolling upgrade.
  --suite NAME  Run one suite of the tests that are not in the gate.
  --full        Run the gate and all suites.
  --no-install  Install no system package, and skip the tests that need a missing one.

The script names the missing Debian packages before it installs them with apt-get. In a terminal, it asks first.

Suites:
  tools         The longer tests of the offline commands and of the demo's checks
  scenarios     Long variants of the tests of the gate: deployments, rollbacks, ACLs, the dashboard and others
  faults        Long fault tests with real processes, and further upgrades
  properties    Large property tests, backtests, more simulator seeds and all planted bugs
  manual        The tutorials, with the installed wheel
  packaging     NuGet packages, the wheel, the installation from a Git URL, and systemd
  versions      The oldest and the newest supported PostgreSQL and Python, which micromamba installs into .run
  benchmarks    A small run of each benchmark
  timing        The leak checks, and tests with relative or generous time limits, one at a time
  performance   Times and sizes beside those of the last release. Use an idle machine. Also: --performance.
END
}
options=()
for option; do
  if [ "$option" = --no-install ]; then ANALYTICS_TEST_INSTALL=no; else options+=("$option"); fi
done
set -- "${options[@]}"
suites=(tools scenarios faults properties manual packaging versions benchmarks timing performance)
case $* in
  "") parts=(default) ;;
  --quick) parts=(quick) ;;
  --ci) parts=(gate) ;;
  --full) parts=(gate "${suites[@]}") ;;
  --performance) parts=(performance) ;;
  *)
    printf -- '--suite %s\n' "${suites[@]}" | grep -qxF -- "$*" || help_or_refuse "$@"
    arguments=$*
    parts=("${arguments#--suite }")
    ;;
esac
cd "$root" || exit 2
require_dotnet
# shellcheck source=tests/runner/steps.sh
. tests/runner/steps.sh
# The tests start thousands of Python workers. Cached bytecode shortens each start, and a version manager's wrapper script would make it five times
# slower. Such a script is therefore replaced with the system's interpreter, for which Debian installs NumPy.
unset PYTHONDONTWRITEBYTECODE
if [ "$(head -c 2 "$(command -v python3)")" = '#!' ] && [ -x /usr/bin/python3 ]; then
  mkdir "$work/bin" && ln -s /usr/bin/python3 "$work/bin" && PATH=$work/bin:$PATH
  echo "The tests use /usr/bin/python3, because python3 is a wrapper script. To test another version, activate a virtual environment."
fi
# shellcheck source=tests/runner/install.sh
. tests/runner/install.sh
install_for "${parts[@]}"
# shellcheck source=tests/runner/parts.sh
. tests/runner/parts.sh

case ${parts[*]} in
  quick) not_run='component tests, integration tests and the simulator (./test.sh), the gate (--ci), and the suites (--suite NAME)' ;;
  default) not_run='the rest of the gate (./test.sh --ci), and the suites (--suite NAME)' ;;
  gate) not_run="the suites ${suites[*]} (./test.sh --suite NAME)" ;;
  gate\ *) not_run= ;;
  *) not_run='the gate (./test.sh --ci), and the other suites (--suite NAME)' ;;
esac
for part in "${parts[@]}"; do
  "run_$part" || step "$part" "$part: could not start its tests" false
  repeat_timeouts
  [ ! -f "$results/build.exit" ] || passed build || { not_run='the tests, because the build failed'; break; }
done
finish "$not_run"
