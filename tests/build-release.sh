#!/usr/bin/env bash
# Builds released versions from the git history, for the upgrade tests and the benchmarks.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
# shellcheck source=tests/runner/common.sh
. "$root/tests/runner/common.sh"
# The commits of all releases, oldest first.
releases=(9b3b363 777a7d7 85c1fdb2 978e3610 9f47ebef e719140a cb597572 7d826edc cd216856 5177b834)
usage() {
  cat <<'END'
Build the last release into .run/releases, and print the value for ANALYTICS_TEST_RELEASE. An existing build is reused.

Usage: build-release.sh [--all | --published]

  --all         Build every release. The first release needs the Debian package librdkafka1, which this option offers to install.
  --published   Build the self-contained program and the workshop instead, and print the value for ANALYTICS_TEST_PUBLISHED_RELEASE.
END
}
case $* in
  "" | --published) releases=("${releases[-1]}") ;;
  --all) ;;
  *) help_or_refuse "$@" ;;
esac
require_dotnet
if [ "${1-}" = --all ]; then
  offer_packages librdkafka1
  have_package librdkafka1 || fail_missing "the Debian package librdkafka1, without which the first release does not start."
fi

# A second call waits for a build that is in progress.
mkdir -p "$root/.run/releases"
exec 9>"$root/.run/releases/lock"
flock 9
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# A build server would keep the lock's file descriptor, and would not inherit the priority of this process.
# A vulnerability that was published after the release must not fail its build.
export MSBUILDDISABLENODEREUSE=1 UseSharedCompilation=false RunAnalyzers=false NuGetAudit=false

# The current SDK builds a release, but the build contains the runtime for which the release was written.
build_with_runtime() { # build_with_runtime PROJECT
  dotnet_build "$1" --self-contained --use-current-runtime -p:AppendRuntimeIdentifierToOutputPath=false -p:RestoreLockedMode=false
}

check_out() { # check_out COMMIT FOLDER
  git -C "$root" cat-file -e "$1^{commit}" 2>/dev/null \
    || fail_missing "the commit $1. Run the tests in a git clone with the whole history (git fetch --unshallow)."
  # Early releases take their version from the git history.
  git clone --quiet --shared --no-checkout "$root" "$2"
  git -C "$2" checkout --quiet --detach "$1"
  # These files name the required SDK.
  cp "$root/global.json" "$2"
  cp "$root/deploy/scripts/requirements.sh" "$2/deploy/scripts"
}

publish() { # publish SOURCE FOLDER
  (cd "$1" && build_with_runtime src/Analytics.Actors.Workshop && deploy/scripts/build.sh) >&2
  mkdir "$2"
  cp -r "$1/.run/build" "$2/build"
  copy_workshop "$1" "$(ls "$1/src/Analytics.Actors.Workshop/bin/Release")" "$2/workshop"
}

build() { # build SOURCE FOLDER
  local project=$1/src/Analytics.Actors.Tool
  [ -d "$project" ] || project=$1/src/Analytics.Actors.Node
  (cd "$1" && build_with_runtime "$project") >&2
  cp -r "$project"/bin/Release/net* "$2"
}

provide() { # provide publish|build COMMIT FOLDER: the folder appears only when it is complete
  local step=$1 commit=$2 folder=$3
  if [ -d "$folder" ]; then return; fi
  check_out "$commit" "$work/$commit"
  rm -rf "$folder.partial"
  "$step" "$work/$commit" "$folder.partial"
  mv "$folder.partial" "$folder"
}

if [ "${1-}" = --published ]; then
  folder=$root/.run/releases/${releases[0]}-published
  provide publish "${releases[0]}" "$folder"
  echo "$folder"
  exit
fi

programs=()
for release in "${releases[@]}"; do
  folder=$root/.run/releases/$release
  provide build "$release" "$folder"
  programs+=("$folder/analytics.dll")
done
(IFS=:; echo "${programs[*]}")
