#!/usr/bin/env bash
# Creates the service's system user and directories.
set -euo pipefail
here=$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")
# shellcheck source=deploy/scripts/service.sh
. "$here/service.sh"
case ${1-} in
  "") ;;
  -h | --help)
    echo "Create the system user and group analytics, and the directories $configuration and $state. The script is idempotent. Run as root."
    exit
    ;;
  *) refuse "$1" ;;
esac

require_root
getent group analytics >/dev/null || groupadd --system analytics
getent passwd analytics >/dev/null || useradd --system --gid analytics --home-dir "$state" --no-create-home --shell /usr/sbin/nologin analytics
install -d -m 0755 "$configuration" "$configuration/modules"
install -d -m 0750 -o analytics -g analytics "$state"
