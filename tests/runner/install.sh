# Installs what the tests need beyond the .NET SDK and Python. test.sh sources this file.

install_components() {
  local shell
  require_postgresql
  for shell in zsh fish; do (require_command "$shell" "$shell") || echo "The completion tests for $shell will be skipped." >&2; done
  (require_command chromium chromium) || echo "The dashboard tests will be skipped." >&2
  python3 -c 'import numpy' 2>/dev/null || /usr/bin/python3 -c 'import numpy' 2>/dev/null || (install_packages python3-numpy) \
    || echo "The NumPy tests will be skipped." >&2
}

install_kafka() { # install_kafka [OPTION]...: takes the options of get-kafka.sh
  local variable variables
  variables=$(tests/get-kafka.sh "$@") || echo "The tests on a missing Kafka will be skipped${ANALYTICS_ALLOWED_SKIPS:+, which fails this run}." >&2
  while read -r variable; do [ -z "$variable" ] || export "${variable?}"; done <<<"$variables"
  [ -n "${JAVA_HOME-}" ] || require_command javac default-jdk-headless
}

install_for_long_tests() {
  install_components
  install_kafka --current
  python3 -c 'import pandas' 2>/dev/null || /usr/bin/python3 -c 'import pandas' 2>/dev/null || (install_packages python3-pandas) \
    || echo "The pandas tests will be skipped." >&2
  (require_command ip iproute2) || echo "The tests with network namespaces will be skipped." >&2
  [ -x /usr/sbin/pgbouncer ] || require_command pgbouncer pgbouncer
  # Background steps install further packages, and cannot ask for a password.
  [ "$(id -u)" -eq 0 ] || ! command -v sudo >/dev/null || sudo -n true 2>/dev/null || [ ! -t 0 ] || sudo -v
}

install_for_manual() {
  # The tests of the manual use Debian's interpreter, whichever Python is first on the PATH.
  /usr/bin/python3 -c 'import sklearn' 2>/dev/null || install_packages python3-sklearn
  require_venv
}
