# Checks system dependencies for the other scripts. Reports a missing dependency, and installs it if possible (on Debian, as root or
# with sudo). Source this file; do not run it.

fail_missing() {
  echo "Missing dependency: $1" >&2
  exit 2
}

require_dotnet() {
  command -v dotnet >/dev/null 2>&1 || fail_missing "the .NET SDK 11 (dotnet is not on the PATH). See https://learn.microsoft.com/dotnet/core/install/linux"
  case "$(cd "${root:-.}" && dotnet --version 2>/dev/null)" in
    11.*) ;;
    *) fail_missing "the .NET SDK 11. Installed SDKs: $(dotnet --list-sdks 2>/dev/null | tr '\n' ' ')" ;;
  esac
}

# require_command COMMAND PACKAGE
require_command() {
  command -v "$1" >/dev/null 2>&1 && return
  install_packages "$2"
  command -v "$1" >/dev/null 2>&1 || fail_missing "the command $1 (Debian package $2)."
}

# dotnet_release build|publish ARGUMENT...: with tiered compilation, the compiler spends most of a build in instrumented code. A large gen0 budget
# keeps its garbage collections rare.
dotnet_release() {
  DOTNET_TieredCompilation=0 DOTNET_gcServer=0 DOTNET_gcConcurrent=0 DOTNET_GCgen0size=0x10000000 dotnet "$1" -c Release --nologo -v quiet "${@:2}"
}

dotnet_build() { dotnet_release build "$@"; }

install_packages() {
  echo "Installing $*..." >&2
  apt_install "$@"
}

# apt_install [OPTION]... PACKAGE...: uses the cached package lists, and updates them only if the installation fails.
apt_install() {
  command -v apt-get >/dev/null 2>&1 || fail_missing "$*. apt-get is not available, so use your system's package manager."
  # The output is captured, so an interactive prompt would wait forever.
  local log apt=(env DEBIAN_FRONTEND=noninteractive apt-get)
  if [ "$(id -u)" -ne 0 ]; then
    command -v sudo >/dev/null 2>&1 || fail_missing "$*. Run as root: apt-get install -y $*"
    apt=(sudo "${apt[@]}")
  fi
  if ! log=$("${apt[@]}" install -y --no-install-recommends "$@" 2>&1 </dev/null) \
    && ! log=$("${apt[@]}" update 2>&1 && "${apt[@]}" install -y --no-install-recommends "$@" 2>&1 </dev/null); then
    printf '%s\n' "$log" >&2
    fail_missing "$*. The installation failed; see the apt-get output above."
  fi
}
