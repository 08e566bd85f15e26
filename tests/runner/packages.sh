# Finds the Debian packages that the tests lack, and offers to install them. common.sh sources this file.

have_command() { PATH=$PATH:/usr/sbin:/sbin command -v "$1" >/dev/null; }
have_module() { /usr/bin/python3 -c "import importlib.util, sys; sys.exit(not importlib.util.find_spec('$1'))" 2>/dev/null; }

have_package() { # have_package PACKAGE: looks for its content, so that a program from another source also counts
  case $1 in
    # Debian does not put the PostgreSQL server programs on the PATH.
    postgresql) have_command pg_ctl || compgen -G '/usr/lib/postgresql/*/bin/pg_ctl' >/dev/null ;;
    python3-numpy | python3-pandas) have_module "${1#python3-}" || python3 -c "import ${1#python3-}" 2>/dev/null ;;
    python3-aiohttp | python3-sklearn) have_module "${1#python3-}" ;;
    python3-venv) have_module ensurepip ;;
    python3-pymdownx) have_module pymdownx || have_package mkdocs-material ;;
    # The help lists the installed themes.
    mkdocs-material) have_module material || [[ $(mkdocs build --help 2>/dev/null) == *material* ]] ;;
    default-jdk-headless) [ -n "${JAVA_HOME-}" ] || have_command javac ;;
    libc6-dev) [ -f /usr/include/stdio.h ] ;;
    librdkafka1) /sbin/ldconfig -p | grep librdkafka.so.1 >/dev/null ;;
    dbus) have_command dbus-daemon ;;
    iproute2) have_command ip ;;
    nftables) have_command nft ;;
    procps) have_command pgrep ;;
    prometheus) have_command promtool ;;
    systemd) have_command systemctl ;;
    *) have_command "$1" ;;
  esac
}

find_missing() { # find_missing PACKAGE...: sets the array "missing"
  local package
  missing=()
  for package in $(printf '%s\n' "$@" | sort -u); do have_package "$package" || missing+=("$package"); done
}

offer_packages() { # offer_packages PACKAGE...: installs the missing ones, unless ANALYTICS_TEST_INSTALL is "no" or the user declines
  local answer missing package services=()
  [ "${ANALYTICS_TEST_INSTALL-}" != no ] || return 0
  find_missing "$@"
  [ "${#missing[@]}" -gt 0 ] || return 0
  echo "The tests use these Debian packages, which are not installed: ${missing[*]}" >&2
  for package in "${missing[@]}"; do
    case $package in dbus | nginx | pgbouncer | postgresql | prometheus) services+=("$package") ;; esac
  done
  [ "${#services[@]}" -eq 0 ] || echo "On a machine with systemd, Debian also starts these as services: ${services[*]}" >&2
  if [ -t 0 ]; then
    # The question goes to the terminal, also if the output is redirected.
    read -r -p "Install ${missing[*]} with apt-get? Otherwise, the tests that need them are skipped. [y/N] " answer 2>&0 || true
    [[ ${answer,,} =~ ^(y|yes)$ ]] || return 0
  fi
  (install_packages "${missing[@]}") || echo "The tests that need these packages will be skipped." >&2
}

can_check() { # can_check WHAT PACKAGE...: reports the check as skipped, and fails, if a package is missing
  local missing
  find_missing "${@:2}"
  [ "${#missing[@]}" -gt 0 ] || return 0
  skip "$1" "needs the Debian packages: ${missing[*]}"
  return 1
}

# The packages of each script that test.sh runs. test.sh offers them all at its start, so that no later step asks.
# shellcheck disable=SC2034
{
  deployment_packages=(jq nginx openssl prometheus shellcheck yamllint)
  lint_packages=(flake8 mypy)
  website_packages=(mkdocs mkdocs-material python3-pymdownx)
  service_packages=(curl dbus iproute2 postgresql procps python3 sqlite3 systemd)
}
