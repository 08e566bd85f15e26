#!/usr/bin/env bash
# Lints every Python and JavaScript file that exempt.txt does not list.
set -uo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
root=$(cd "$here/../.." && pwd)
# shellcheck source=tests/runner/common.sh
. "$root/tests/runner/common.sh"
usage() {
  cat <<'END'
Run flake8 on Python files, mypy on Python files other than tests, and ESLint on JavaScript files. Files in .ci/lint/exempt.txt are left out.

The script needs Node.js 26 or later, and offers to install flake8 and mypy with apt-get. If one is missing, the script skips the linters.
It installs ESLint with npm into .run/lint.
Exit codes: 0 no findings, 1 findings, 2 bad arguments or a failed installation of ESLint.
END
}
[ $# -eq 0 ] || help_or_refuse "$@"

offer_packages "${lint_packages[@]}"
can_check "linters" "${lint_packages[@]}" || exit 0
node_version=$(node -p 'parseInt(process.versions.node)' 2>/dev/null)
if [ "${node_version:-0}" -lt 26 ]; then
  skip "linters" "needs Node.js 26 or later with npm, from https://nodejs.org"
  exit 0
fi

# ESLint comes from npm, because Debian 12 has ESLint 6, which predates the operators ?. and ?? of the dashboard.
tools=$root/.run/lint
if ! cmp -s "$here/package-lock.json" "$tools/installed.json"; then
  echo "installing: eslint" >&2
  mkdir -p "$tools"
  cp "$here/package.json" "$here/package-lock.json" "$tools"
  (cd "$tools" && npm ci --include=dev --ignore-scripts --no-audit --no-fund --loglevel=error >&2) || fail_missing "ESLint (npm ci failed; its output is above)"
  cp "$here/package-lock.json" "$tools/installed.json"
fi
# The configuration imports packages, so it must lie beside node_modules.
cp "$here/eslint.config.mjs" "$tools"

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

source_files() { # Lists the files below the current folder, without build output and hidden folders other than .ci.
  find . \( -name bin -o -name obj -o -name node_modules -o -path ./src/python/build -o -name '.?*' ! -name .ci \) -prune \
    -o -type f \( -name '*.py' -o -name '*.js' -o -name '*.mjs' -o -name '*.cjs' \) -printf '%P\n' | sort
}

run_on() { # run_on LINES COMMAND...: passes each line as an argument, and does nothing without lines
  [ -z "$1" ] || xargs -d '\n' "${@:2}" <<<"$1"
}

in_folder() { # in_folder FOLDER: prints the paths of the input that are directly in the folder
  local file
  while read -r file; do [ "${file%/*}" != "$1" ] || echo "$file"; done
}

lint() ( # lint FOLDER EXEMPT_LIST
  cd "$1" || exit
  exempt=$(grep -v '^#' "$2" | sort)
  status=0
  while read -r file; do
    if [ -n "$file" ] && [ ! -f "$file" ]; then
      echo "$2: $file does not exist. Update or remove this line."
      status=1
    fi
  done <<<"$exempt"
  files=$(comm -23 <(source_files) <(echo "$exempt"))
  run_on "$(grep '[.]py$' <<<"$files")" flake8 --config "$here/flake8.ini" || status=1
  run_on "$(grep -v '[.]py$' <<<"$files")" "$tools/node_modules/.bin/eslint" --config "$tools/eslint.config.mjs" --max-warnings 0 || status=1
  typed=$(grep '[.]py$' <<<"$files" | grep -Ev '(^|/)test_[^/]*$' | sed 's|^|./|')
  # Each folder gets its own run, because mypy rejects two top-level modules with the same name.
  while read -r folder; do
    run_on "$(in_folder "$folder" <<<"$typed")" mypy --config-file "$here/mypy.ini" --cache-dir "$work/mypy" --no-error-summary || status=1
  done < <(run_on "$typed" dirname | sort -u)
  exit "$status"
)

lint_sample() { # lint_sample FILE CONTENT [EXEMPT]: lints a folder that holds only this file
  local folder
  folder=$(mktemp -d -p "$work")
  printf '%b\n' "$2" >"$folder/$1"
  echo "${3-}" >"$folder/exempt.txt"
  lint "$folder" "$folder/exempt.txt"
}

rejects() { # rejects FINDING FILE CONTENT [EXEMPT]
  local output
  if output=$(lint_sample "${@:2}" 2>&1) || [[ $output != *"$1"* ]]; then
    printf 'Expected a failure with "%s", but the output was:\n%s\n' "$1" "$output"
    return 1
  fi
}

check "self-check: flake8 rejects an unused import in a test" rejects F401 test_sample.py 'import os'
check "self-check: mypy rejects a function without types" rejects no-untyped-def sample.py 'def double(value):\n    return 2 * value'
check "self-check: ESLint rejects an undefined name" rejects no-undef sample.js 'missing();'
check "self-check: a stale exemption is an error" rejects "gone.py does not exist" sample.js 'export const one = 1;' gone.py
check "self-check: an exempt file is not linted" lint_sample sample.py 'import os' sample.py
check "self-check: a test needs no types" lint_sample test_sample.py 'def double(value):\n    return 2 * value'
check "self-check: current JavaScript syntax is accepted" lint_sample sample.js 'export const title = document.body?.title ?? "";'
check "Python and JavaScript files (flake8, mypy, ESLint)" lint "$root" "$here/exempt.txt"
exit "$failed"
