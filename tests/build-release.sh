#!/usr/bin/env bash
# Builds released versions from the git history, for the upgrade tests.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
# shellcheck source=tests/runner/common.sh
. "$root/tests/runner/common.sh"
# The commits of all releases, oldest first.
releases=(9b3b363 777a7d7 85c1fdb2 978e3610 9f47ebef e719140a cb597572 7d826edc cd216856)
usage() {
  cat <<'END'
Build the last release into .run/releases, and print the value for ANALYTICS_TEST_RELEASE. An existing build is reused.

Usage: build-release.sh [--all]

  --all   Build every release. The first release needs the Debian package librdkafka1, which this option offers to install.
END
}
case $* in
  "") releases=("${releases[-1]}") ;;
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

build() { # build COMMIT FOLDER: the folder appears only when it is complete
  local source=$work/$1 project
  git -C "$root" cat-file -e "$1^{commit}" 2>/dev/null \
    || fail_missing "the commit $1. Run the tests in a git clone with the whole history (git fetch --unshallow)."
  # Early releases take their version from the git history.
  git clone --quiet --shared --no-checkout "$root" "$source"
  git -C "$source" checkout --quiet --detach "$1"
  project=$source/src/Analytics.Actors.Tool
  [ -d "$project" ] || project=$source/src/Analytics.Actors.Node
  # A build server would keep the lock's file descriptor, and would not inherit the priority of this process.
  # A vulnerability that was published after the release must not fail its build.
  (cd "$source" && dotnet_build "$project" --disable-build-servers -p:RunAnalyzers=false -p:NuGetAudit=false) >&2
  rm -rf "$2.partial"
  cp -r "$project/bin/Release/net10.0" "$2.partial"
  mv "$2.partial" "$2"
}

programs=()
for release in "${releases[@]}"; do
  folder=$root/.run/releases/$release
  [ -d "$folder" ] || build "$release" "$folder"
  programs+=("$folder/analytics.dll")
done
(IFS=:; echo "${programs[*]}")
