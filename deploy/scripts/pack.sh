#!/usr/bin/env bash
# Builds the NuGet packages: the program as a .NET tool, and the libraries for modules, module tests and embedded nodes.
# Also builds the Python wheels that contain the program.
set -euo pipefail
root=$(cd "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/../.." && pwd)
# shellcheck source=deploy/scripts/requirements.sh
. "$root/deploy/scripts/requirements.sh"
# shellcheck source=deploy/scripts/service.sh
. "$root/deploy/scripts/service.sh"

tool=$root/src/Analytics.Actors.Tool
all=$(sed -n 's:.*<ToolPackageRuntimeIdentifiers>\(.*\)</.*:\1:p' "$tool/Analytics.Actors.Tool.csproj")
output=$root/.run/packages runtimes=$all built='' wheels=yes
usage() {
  cat <<END
Build the NuGet packages: the tool and the workshop tool (one package per platform each), and the libraries.
Also build a Python wheel with the program for each platform except Windows.

Usage: pack.sh [--output FOLDER] [--runtime RUNTIME] [--build FOLDER | --no-wheel]

  --output    Output directory [default: .run/packages in the checkout]
  --runtime   Build the tools and the wheel for one platform only [default: all of $all]
  --build     Output directory of build.sh for the platform of --runtime, to put into the wheel [default: build first]
  --no-wheel  Build only the NuGet packages, which need no Python

Directory.Build.props defines the version. To install the program, run one of:
  pip install FOLDER/analytics_actors-*-manylinux_*_x86_64.whl    # or the wheel of your platform
  dotnet tool install -g Analytics.Actors.Tool --source FOLDER
END
}
while [ $# -gt 0 ]; do
  case $1 in
    --output) wants_value "$@"; output=$2; shift ;;
    --runtime) wants_value "$@"; runtimes=$2; shift ;;
    --build) wants_value "$@"; built=$2; shift ;;
    --no-wheel) wheels=no ;;
    -h | --help) usage; exit ;;
    *) refuse "$1" ;;
  esac
  shift
done

case ";$all;" in *";$runtimes;"*) ;; *) refuse "--runtime $runtimes" ;; esac
[ -z "$built" ] || [ "$wheels" = yes ] || fail "--build $built: Only a wheel contains the build. Remove --build or --no-wheel."
[ -z "$built" ] || [ "$runtimes" != "$all" ] || fail "--build $built: A build is for one platform. Add --runtime."
if [ -n "$built" ]; then
  [ -f "$built/analytics.deps.json" ] || fail "--build $built: The directory contains no build. Run build.sh --output $built first."
  built=$(cd "$built" && pwd)
fi
require_dotnet
[ "$wheels" = no ] || require_command python3 python3
mkdir -p "$output"
output=$(cd "$output" && pwd)
cd "$root"
pack() { # pack WHAT ARGUMENT...
  local log
  say "Packing $1..."
  shift
  log=$(dotnet pack "$@" -c Release -o "$output" --nologo -v quiet 2>&1) || fail "$log"
}
pack_wheels() {
  local runtime log
  for runtime in ${runtimes//;/ }; do
    [[ $runtime != win-* ]] || continue
    say "Packing the wheel for $runtime..."
    log=$(python3 -B deploy/wheel/wheel_builder.py "$runtime" "$output" ${built:+"$built"} 2>&1) || fail "$log"
  done
}
if [ -n "$(git status --porcelain -- cluster-config 2>/dev/null)" ]; then say "Note: The tool will include your uncommitted changes in cluster-config."; fi
if [ "$runtimes" = "$all" ]; then
  pack "the libraries and the tool"
else
  pack "the libraries and the tool for $runtimes" "-p:ToolPackageRuntimeIdentifiers=$runtimes"
  # These packages list all platforms, including those built elsewhere. dotnet tool install selects the matching one.
  pack "the tool" "$tool" --no-build -p:CreateRidSpecificToolPackages=false
  pack "the workshop tool" "$root/src/Analytics.Actors.Workshop" --no-build -p:CreateRidSpecificToolPackages=false
fi
[ "$wheels" = no ] || pack_wheels
say "Packages written to $output"
