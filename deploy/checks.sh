# Functions for the scripts that check the packages. Source this file; do not run it.

# The scripts that source this file exit with this value.
# shellcheck disable=SC2034
failed=0

check() { # check WHAT COMMAND...: prints the command's output only if it fails
  local what=$1 said begun=$SECONDS
  shift
  if said=$("$@" 2>&1); then
    echo "ok       $what ($((SECONDS - begun)) s)"
  else
    echo "FAILED   $what"
    printf '%s\n' "$said" | sed 's/^/         /'
    failed=1
  fi
}

has() { # has TEXT COMMAND...: the command must succeed and print TEXT
  local text=$1 said code=0
  shift
  said=$("$@" 2>&1) || code=$?
  printf '%s\n' "$said"
  [[ $said == *"$text"* ]] || {
    echo "Expected output: $text"
    return 1
  }
  return "$code"
}
