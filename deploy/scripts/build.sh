#!/usr/bin/env bash
# Builds a self-contained, ahead-of-time compiled program for one platform. The target machine does not need .NET.
set -euo pipefail
root=$(cd "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/../.." && pwd)
# shellcheck source=deploy/scripts/requirements.sh
. "$root/deploy/scripts/requirements.sh"
# shellcheck source=deploy/scripts/service.sh
. "$root/deploy/scripts/service.sh"

output=$root/.run/build runtime=linux-x64
[ "$(uname -m)" = aarch64 ] && runtime=linux-arm64
usage() {
  cat <<END
Build a self-contained program for one platform.

Usage: build.sh [--output FOLDER] [--runtime linux-x64|linux-arm64|osx-x64|osx-arm64]

  --output   Output directory [default: .run/build in the checkout]
  --runtime  Target platform [default: the platform of this machine]
END
}
while [ $# -gt 0 ]; do
  case $1 in
    --output) wants_value "$@"; output=$2; shift ;;
    --runtime) wants_value "$@"; runtime=$2; shift ;;
    -h | --help) usage; exit ;;
    *) refuse "$1" ;;
  esac
  shift
done

case $runtime in linux-x64 | linux-arm64 | osx-x64 | osx-arm64) ;; *) refuse "--runtime $runtime" ;; esac
require_dotnet
say "Building for $runtime..."
# Delete the output directory only if it contains an earlier build.
if [ -e "$output" ] && [ ! -f "$output/analytics.dll" ] && [ -n "$(ls -A "$output")" ]; then
  fail "--output $output: The directory contains other files. Specify a new or empty directory."
fi
rm -rf "$output"
if ! log=$(dotnet publish "$root/src/Analytics.Actors.Tool" -c Release -r "$runtime" --self-contained -o "$output" --nologo -v quiet 2>&1); then
  fail "$log"
fi
install -d "$output/deploy"
cp -r "$root/deploy/scripts" "$root/deploy/systemd" "$output/deploy/"
# A reader may have built the example of the README.
tar -C "$root" --exclude=bin --exclude=obj -c docs | tar -C "$output" -x --no-same-owner
install -m 0644 "$root"/cluster-config/{production,pipeline,pipeline.ocpp,node.schema,pipeline.schema}.json "$output/deploy/"
say "Build written to $output"
