# Functions for all test scripts. Set $root to the checkout and source this file; do not run it.

# shellcheck source=deploy/scripts/requirements.sh
. "${root:?}/deploy/scripts/requirements.sh"
# shellcheck source=tests/runner/packages.sh
. "$root/tests/runner/packages.sh"

help_or_refuse() { # help_or_refuse ARGUMENT...: calls the script's function "usage" for --help, and rejects any other argument
  case $* in
    -h | --help) usage; exit ;;
    *) echo "$0: Invalid arguments \"$*\". See --help." >&2; exit 2 ;;
  esac
}

# A script that calls "check" exits with this value.
# shellcheck disable=SC2034
failed=0

check() { # check WHAT COMMAND...: prints the command's output only if it fails
  local what=$1 output started=$SECONDS
  shift
  if output=$("$@" 2>&1); then
    echo "ok       $what ($((SECONDS - started)) s)"
  else
    echo "FAILED   $what"
    printf '%s\n' "$output" | sed 's/^/         /'
    # shellcheck disable=SC2034
    failed=1
  fi
}

skip() { echo "skipped  $1: $2"; } # skip WHAT REASON

# Benchmarks start dozens of nodes. A copy of the workshop gets the libraries that the self-contained build has compiled ahead of time.
copy_workshop() { # copy_workshop CHECKOUT FRAMEWORK FOLDER
  local library
  cp -rT "$1/src/Analytics.Actors.Workshop/bin/Release/$2" "$3" || return
  for library in "$3"/*.dll; do
    [ ! -f "$1/.run/build/${library##*/}" ] || cp "$1/.run/build/${library##*/}" "$library" || return
  done
}
