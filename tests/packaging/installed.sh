# Functions for the scripts that check an installed package. Source this file; do not run it.

native_runtime() { [ "$(uname -m)" = aarch64 ] && echo linux-arm64 || echo linux-x64; }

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

has_notices() { # has_notices PROGRAM_FOLDER: the notices must name every library that is not part of this project
  local unlisted
  [ -s "$1/LICENSE.txt" ] || { echo "$1/LICENSE.txt is missing."; return 1; }
  unlisted=$(find "$1" -type f \( -name '*.dll' -o -name '*.so' -o -name '*.dylib' \) ! -name 'Analytics.Actors.*' ! -name analytics.dll -printf '  File: %P\n' \
    | grep -vxFf "$1/THIRD-PARTY-NOTICES.txt" 2>&1)
  [ -z "$unlisted" ] || { printf 'THIRD-PARTY-NOTICES.txt has no entry for:\n%s\n' "$unlisted"; return 1; }
}

pip_install() { # pip_install VENV ARGUMENT...: creates the virtual environment, which sees Debian's Python packages
  # A reused environment may contain an earlier build with the same version.
  /usr/bin/python3 -m venv --system-site-packages "$1" && "$1/bin/pip" install --quiet --no-index --no-cache-dir --force-reinstall "${@:2}"
}

# Generates a C# module with the given command, runs its tests, and loads it in a worker process. MSBuild reads variables as properties.
tests_a_csharp_module() {
  "$@" modules new top_power --csharp &&
    ANALYTICS=analytics has "Passed!" dotnet test cluster-config/modules/TopPower.Tests --nologo -v quiet &&
    "$@" config check
}
