#!/usr/bin/env bash
# Manages the installed service, from a menu or with a command argument. See docs/operations.md.
set -euo pipefail
here=$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")
# shellcheck source=deploy/scripts/requirements.sh
. "$here/requirements.sh"
# shellcheck source=deploy/scripts/service.sh
. "$here/service.sh"

orders=(start stop restart reload status logs health backup restore rollback uninstall check)
usage() {
  cat <<END
Usage: manage-service.sh [COMMAND]

Manage the installed service. Without a command, the script shows a menu.

  check                 Validate the configuration, and test the brokers, the database, the other nodes and the clocks.
  start, stop, restart  Control the node. start enables the service and waits until the node is healthy. stop waits until
                        the node has released its shards.
  reload                Apply $configuration/pipeline.json.
  status, health        Print the systemd status, or the health that the node reports.
  logs [ARGUMENTS]      Print the log. Arguments are passed to journalctl, for example: logs --follow
  backup [FILE]         Write a consistent backup of the store, even while nodes run.
                        [default: a new file in $backups, where the latest 14 are kept. BACKUP_COPY_COMMAND in
                        $configuration/node.env then runs with the name of that file in \$1]
  restore FILE          Stop this node, restore the store and start the node again. Stop all other nodes first.
  rollback [FILE]       Return to the version before the last upgrade. If the upgrade migrated the store, stop all other
                        nodes first, and name the backup from before the migration.
  uninstall             Remove the program. The configuration and the store are kept.
END
}

carry_out() {
  local order=$1
  shift
  case " ${orders[*]} " in *" $order "*) ;; *) refuse "$order" ;; esac
  require_installed
  case $order in
    check) require_root; as_service config check --connect --config "$configuration/production.json" "$@" ;;
    start | restart)
      require_root
      [ "$order" = restart ] || systemctl enable --quiet "$unit"
      systemctl "$order" --no-block "$unit"
      wait_healthy 120 || { tell_trouble; exit 1; }
      say "healthy"
      ;;
    stop | reload) require_root; systemctl "$order" "$unit" ;;
    status)
      if systemctl is-failed --quiet analytics-backup; then say "The last nightly backup has failed. Run: journalctl -u analytics-backup"; fi
      systemctl status --no-pager --lines 0 "$unit"
      ;;
    logs) journalctl --unit "$unit" --output cat "$@" ;;
    health)
      if [ -z "${ANALYTICS_TOKEN-}" ] && [ -r "$configuration/secrets/ops" ]; then
        ANALYTICS_TOKEN=$(cat "$configuration/secrets/ops")
        export ANALYTICS_TOKEN
      fi
      "$program/analytics" cluster status "$@"
      ;;
    backup)
      require_root
      local file=${1:-$backups/$(date -u +%Y-%m-%dT%H-%M-%SZ)}
      backup "$file"
      say "Backup written to $file"
      [ $# -eq 0 ] || return 0
      find "$backups" -name '20??-*Z' | sort -r | tail -n +15 | xargs -r rm
      copy_backup "$file"
      ;;
    restore)
      require_root
      [ $# -eq 1 ] || refuse "restore without FILE"
      [ -f "$1" ] || fail "The backup file $1 was not found."
      systemctl stop "$unit"
      store restore <"$1" >&2
      carry_out start
      ;;
    rollback)
      require_root
      [ $# -le 1 ] || refuse "$2"
      [ $# -eq 0 ] || [ -f "$1" ] || fail "The backup file $1 was not found."
      [ -x "$previous/analytics" ] || fail "No previous version was found in $previous. Install the version that you need with deploy.sh."
      systemctl stop "$unit"
      roll_back "$@" || fail "The previous version cannot open the store, so the installed version was started again.
Stop the nodes on all other hosts, and name a backup from before the migration: manage-service.sh rollback $backups/before-update-schema-NUMBER"
      carry_out start
      ;;
    uninstall)
      require_root
      systemctl disable --quiet --now "$unit" analytics-backup.timer 2>/dev/null || true
      rm -rf "/etc/systemd/system/$unit.service" /etc/systemd/system/analytics-backup.* /usr/local/bin/analytics "$program" "$previous"
      systemctl daemon-reload
      say "Uninstalled. Kept: $configuration, $state, $backups and the user analytics."
      ;;
  esac
}

case ${1-} in
  -h | --help) usage ;;
  "")
    [ -t 0 ] || { usage; exit 2; }
    PS3="Command number: "
    select order in "${orders[@]}" "quit"; do
      case $order in
        "") ;;
        "quit") exit ;;
        restore)
          read -r -p "Backup file: " file
          (carry_out restore "$file") || true
          ;;
        *) (carry_out "$order") || true ;;
      esac
    done
    ;;
  *) carry_out "$@" ;;
esac
