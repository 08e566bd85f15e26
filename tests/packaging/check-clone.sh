#!/usr/bin/env bash
# Uses the last commit as a new user would: installs it from its Git URL, and runs it from a clone.
set -uo pipefail
root=$(cd "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/../.." && pwd)
# shellcheck source=tests/runner/common.sh
. "$root/tests/runner/common.sh"
usage() {
  cat <<END
Install the last commit from its Git URL with pip, and run the demo. Then run ./analytics in pip's clone through a symbolic link.
All files are in a temporary directory, which is deleted afterwards.

Usage: check-clone.sh
END
}
[ $# -eq 0 ] || help_or_refuse "$@"
if [ ! -e "$root/.git" ]; then
  skip "fresh clone" "this folder is not a git checkout"
  exit
fi
# shellcheck source=tests/packaging/installed.sh
. "$root/tests/packaging/installed.sh"
require_dotnet
offer_packages python3-venv
can_check "fresh clone" python3-venv || exit 0

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
demo=(demo --duration 3s --stations 20)

# pip keeps its clone, so that ./analytics can reuse the compiled libraries. check-packages.sh covers the ahead-of-time compilation.
install_from_git() { TMPDIR=$work PublishReadyToRun=false pip_install "$work/venv" --no-clean "git+file://$root"; }

copies_data_files() { # even if a file is older than the program
  touch -d yesterday "$clone/cluster-config/modules/data.txt"
  has "$clone/analytics COMMAND" "$clone/analytics" --help && [ -f "$clone/src/Analytics.Actors.Tool/bin/Release/net11.0/cluster-config/modules/data.txt" ]
}

is_precompiled() { # Native code more than doubles the size of an assembly.
  [ "$(wc -c <"$1")" -gt "$((2 * $(wc -c <"$clone/src/Analytics.Actors.Engine/bin/Release/net11.0/${1##*/}")))" ]
}

runs_the_readme_example() (
  cd "$clone" && output=$(bash -ec "$(grep -E '^(dotnet build|\./analytics trace) ' README.md)") || return
  printf '%s\n' "$output"
  [ "$(grep -c '"key":"METERS:0:1".*"cost":80' <<<"$output")" -eq 2 ] # one for each language
)

mkdir "$work/path" "$work/empty" && cd "$work/empty" || exit 2
check "install from a Git URL" install_from_git
check "run the demo of that installation" has passed "$work/venv/bin/analytics" "${demo[@]}"
clone=$(echo "$work"/pip-req-build-*)
# ./analytics must restore and build as in an untouched clone. Only the compiler's output stays.
rm -rf "$clone"/src/*/bin "$clone"/src/*/obj/*.*
ln -s "$clone/analytics" "$work/path/analytics"
check "run the demo of the clone through a symbolic link" has passed "$work/path/analytics" "${demo[@]}"
check "the demo of the clone is precompiled" is_precompiled "$clone/.run/precompiled/Analytics.Actors.Engine.dll"
check "run the example of the README in the clone" runs_the_readme_example
check "list the benchmarks of the clone" has latency "$work/path/analytics" bench --list
check "the clone copies data files next to the program" copies_data_files
check "shell completion in the clone" complete_by "$work/path/analytics"
cd "$clone" || exit
check "generate and test a C# module in the clone" tests_a_csharp_module ./analytics
exit "$failed"
