# Provides what the tests need beyond the .NET SDK. test.sh sources this file.
# shellcheck disable=SC2154

packages_of() { # packages_of PART: prints the Debian packages that a tier or suite uses
  local component=(chromium postgresql python3-numpy) kafka=(curl default-jdk-headless)
  case $1 in
    default) echo "${component[@]}" ;;
    gate)
      echo "${component[@]}" "${kafka[@]}" fish gcc iproute2 libc6-dev pgbouncer python3-pandas zsh
      echo "${deployment_packages[@]}" "${lint_packages[@]}" "${website_packages[@]}"
      ;;
    faults) echo "${kafka[@]}" iproute2 nftables postgresql ;;
    tools) echo "${component[@]}" python3-pandas ;;
    performance) echo "${component[@]}" "${kafka[@]}" ;;
    # The server of another version also runs as the user that Debian's package creates.
    timing | versions) echo "${kafka[@]}" postgresql ;;
    scenarios | properties) echo "${component[@]}" "${kafka[@]}" ;;
    benchmarks) echo "${kafka[@]}" postgresql python3-numpy ;;
    # The tests of the manual use Debian's interpreter, whichever Python is first on the PATH.
    manual) echo "${kafka[@]}" postgresql python3-aiohttp python3-sklearn python3-venv ;;
    packaging)
      echo python3-venv
      [ "$(id -u)" -ne 0 ] || echo "${service_packages[@]}"
      ;;
  esac
}

install_for() { # install_for PART...: asks at most once, before the build
  local part packages=python3
  [ "$*" != quick ] || ANALYTICS_TEST_INSTALL=no
  for part; do packages+=" $(packages_of "$part")"; done
  # shellcheck disable=SC2086
  offer_packages $packages
  export ANALYTICS_TEST_INSTALL=no
  have_package python3 || fail_missing "the command python3 (Debian package python3)."
}

install_kafka() { # install_kafka [OPTION]...: takes the options of get-kafka.sh
  local variable variables
  if ! have_command java && [ -z "${JAVA_HOME-}" ]; then
    echo "Java is not installed, so the tests on a real Kafka will be skipped." >&2
    unset ANALYTICS_TEST_KAFKA ANALYTICS_TEST_OLD_KAFKA
    return
  fi
  variables=$(tests/get-kafka.sh "$@") || echo "The tests on a missing Kafka will be skipped${ANALYTICS_ALLOWED_SKIPS:+, which fails this run}." >&2
  while read -r variable; do [ -z "$variable" ] || export "${variable?}"; done <<<"$variables"
}

install_version() { # install_version PACKAGE VERSION [LIBRARY]...: installs from conda-forge into .run/versions/PACKAGE-VERSION
  local prefix=$root/.run/versions/$1-$2
  [ ! -f "$prefix/complete" ] || return 0
  rm -rf "$prefix"
  micromamba create --quiet --yes --prefix "$prefix" --override-channels --channel conda-forge "$1=$2" "${@:3}" && touch "$prefix/complete"
}

# Debian has only one version of each program.
install_versions() {
  local version
  for version in "${postgresql_versions[@]}"; do install_version postgresql "$version" || return; done
  install_version python 3.9 && install_version python 3.14 || return
  # conda-forge has no current aiokafka for those two.
  install_version python 3.10 'aiokafka>=0.10'
}
