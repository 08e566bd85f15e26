#!/usr/bin/env bash
# Runs an embedded broker and one node for development, until Ctrl-C.
set -euo pipefail
root=$(cd "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/../.." && pwd)
# shellcheck source=deploy/scripts/service.sh
. "$root/deploy/scripts/service.sh"

usage() {
  cat <<END
Run one node for development until you press Ctrl-C. The node uses the brokers in KAFKA_BOOTSTRAP_SERVERS. If that variable is not set,
the script starts an in-memory broker, which loses its records when it stops. The state is stored in .run/development.db.

Usage: run.sh [ARGUMENTS OF analytics node]

Example: run.sh --set log.level=DEBUG
END
}
case ${1-} in -h | --help) usage; exit ;; esac

cd "$root"
mkdir -p .run
exec 8>.run/run.lock
flock --nonblock 8 || fail "run.sh is already running. Stop it first, because both instances would use .run/development.db."
if [ -z "${KAFKA_BOOTSTRAP_SERVERS-}" ]; then
  # A separate process session lets Ctrl-C stop the node first. The broker exits when its standard input closes.
  coproc broker { exec setsid ./analytics broker 8>&-; }
  line=""
  until [[ $line == "bootstrap: "* ]]; do read -r line <&"${broker[0]}" || fail "The embedded broker did not start."; done
  export KAFKA_BOOTSTRAP_SERVERS=${line#bootstrap: }
  # The stored offsets refer to the previous broker, whose records are gone.
  rm -f .run/development.db* .run/development.history.db*
  say "The embedded broker listens on $KAFKA_BOOTSTRAP_SERVERS"
fi
./analytics node --config cluster-config/development.json "$@" 8>&- &
node=$!
trap 'kill "$node" 2>/dev/null || true' INT TERM
# A signal interrupts the first wait. The second wait lasts until the node exits.
wait "$node" || wait "$node"
