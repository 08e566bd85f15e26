#!/usr/bin/env bash
# Builds the packages, then uses them and a fresh clone as a new user would, in a directory outside the checkout.
set -uo pipefail
root=$(cd "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/.." && pwd)
case ${1-} in
  "") ;;
  --venv) venv=$(readlink -f "${2:?--venv requires a folder}") ;;
  -h | --help)
    cat <<END
Build the packages for this platform and install the tool. Generate a Python module and a C# module, and run both with their tests.
Then run the demo from a clone of the last commit, and run check-wheel.sh. All files are in a temporary directory, which is deleted afterwards.

Usage: check-packages.sh [--venv FOLDER]

  --venv  Install the wheel in this virtual environment, and keep it.
END
    exit
    ;;
  *) echo "$0: Unknown option \"$1\". See --help." >&2; exit 2 ;;
esac
# shellcheck source=deploy/scripts/requirements.sh
. "$root/deploy/scripts/requirements.sh"
# shellcheck source=deploy/checks.sh
. "$root/deploy/checks.sh"
require_dotnet
require_command python3 python3

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

runtime=linux-x64
[ "$(uname -m)" = aarch64 ] && runtime=linux-arm64
demo=(demo --duration 3s --stations 20)

# Use a separate package cache, because previously cached packages may have the same version as the new ones.
prepare() {
  local cache
  cache=$(dotnet nuget locals global-packages --list | sed 's/^[^:]*: *//')
  mkdir -p "$work/own"
  cat >"$work/own/nuget.config" <<END
<configuration>
  <packageSources><add key="built" value="$work/packages" /></packageSources>
  <fallbackPackageFolders><add key="before" value="$cache" /></fallbackPackageFolders>
</configuration>
END
  export NUGET_PACKAGES=$work/cache
}

complete_by() { # complete_by PROGRAM: requests a completion as bash does
  # The inner shell expands the text in single quotes.
  # shellcheck disable=SC2016
  has status bash -c '
    source <("$1" completion bash)
    COMP_LINE="$1 cluster sta" COMP_WORDS=("$1" cluster sta) COMP_CWORD=2
    COMP_POINT=${#COMP_LINE}
    _analytics
    echo "${COMPREPLY[@]}"' bash "$1"
}

install_workshop() { # runs the command that the tool prints
  local said
  said=$(analytics bench mix 2>&1)
  [[ $? -eq 2 && $said == *"Install it with: dotnet tool install "* ]] || { printf '%s\n' "$said"; return 1; }
  eval "${said#*Install it with: }" --source '"$work/packages"'
}

cloned() {
  git clone -q "file://$root" "$work/clone" || return
  mkdir "$work/path" "$work/empty"
  ln -s "$work/clone/analytics" "$work/path/analytics"
  cd "$work/empty" && has passed "$work/path/analytics" "${demo[@]}" && has shuffle "$work/path/analytics" bench --list || return
  # A data file must be copied next to the program even if the file is older than the program.
  touch -d yesterday "$work/clone/cluster-config/modules/data.txt"
  has "$work/clone/analytics COMMAND" "$work/clone/analytics" --help && [ -n "$(find "$work/clone/src/Analytics.Actors.Tool/bin" -name data.txt)" ]
}

check "build the packages" "$root/deploy/scripts/pack.sh" --runtime "$runtime" --output "$work/packages"
prepare
cd "$work/own" || exit 2
check "install the tool" dotnet tool install Analytics.Actors.Tool --prerelease --source "$work/packages" --tool-path "$work/tools"
PATH=$work/tools:$PATH
check "generate a Python module" has cluster-config/pipeline.json analytics modules new peak_power
check "test the Python module" python3 -B -m unittest discover cluster-config/modules
check "generate a C# module" has TopPower.csproj analytics modules new top_power --csharp
check "test the C# module against the packages" dotnet test cluster-config/modules/TopPower.Tests --nologo -v quiet
check "run both modules in the demo" has "ok     top_power was called" has "ok     peak_power was called" analytics "${demo[@]}"
check "shell completion" complete_by "$work/tools/analytics"
check "install the workshop tool" install_workshop
check "forward a benchmark to the workshop tool" has "records" analytics bench decode --runs 1
unset NUGET_PACKAGES
if [ -e "$root/.git" ]; then
  check "run the demo and list the benchmarks of a clone through a symbolic link" cloned
  check "shell completion in the clone" complete_by "$work/path/analytics"
else
  echo "skipped  fresh clone: this folder is not a git checkout"
fi
"$root/deploy/check-wheel.sh" "$work/packages" "${venv:-$work/venv}" || failed=1
exit "$failed"
