# Paths and functions for the installed service, shared by the scripts in this directory. Source this file; do not run it.

program=/opt/analytics
previous=$program.previous
configuration=/etc/analytics
state=/var/lib/analytics
# Used by the scripts that source this file.
# shellcheck disable=SC2034
backups=/var/backups/analytics
unit=analytics-node

say() { echo "$*" >&2; }

fail() {
  say "$*"
  exit 1
}

refuse() { # refuse WORD: rejects an invalid argument
  say "$(basename "$0"): Invalid argument: $1. See $(basename "$0") --help."
  exit 2
}

wants_value() { # wants_value OPTION VALUE
  [ $# -ge 2 ] || {
    say "$(basename "$0"): The option $1 requires a value. See $(basename "$0") --help."
    exit 2
  }
}

require_installed() {
  [ -x "$program/analytics" ] || fail "The service is not installed. Install it with deploy.sh."
}

require_root() {
  [ "$(id -u)" -eq 0 ] || fail "This command changes the system. Run it as root, for example with sudo."
}

require_systemd() {
  [ -d /run/systemd/system ] || fail "systemd is not running on this machine. See docs/deployment.md for other ways to deploy."
  # systemd-run needs D-Bus to receive the exit status of the command.
  systemctl start dbus.socket 2>/dev/null && return
  install_packages dbus
  systemctl start dbus.socket
}

# Prints the value of a variable in the service's environment file, or nothing if it is not set.
setting() {
  { sed -n "s/^$1=//p" "$configuration/node.env" 2>/dev/null || true; } | tail -n 1 | sed -e "s/^\"\(.*\)\"$/\1/" -e "s/^'\(.*\)'$/\1/"
}

# Runs an analytics command with the service's user and environment.
as_service() {
  systemd-run --quiet --wait --collect --pipe --property=User=analytics --property=Group=analytics --property=UMask=0027 --property="EnvironmentFile=$configuration/node.env" \
    --working-directory="$state" "${from:-$program}/analytics" "$@"
}

# Queries the node's readiness endpoint. The certificate is not verified, because it names the network address and not loopback.
is_ready() {
  local port scheme
  port=$(setting ANALYTICS__Http__Port)
  for scheme in http https; do
    [ "$(curl --silent --insecure --max-time 5 --output /dev/null --write-out '%{http_code}' "$scheme://127.0.0.1:${port:-8000}/health/ready")" = 200 ] && return
  done
  return 1
}

wait_healthy() { # wait_healthy SECONDS: waits until the node is ready
  local until=$((SECONDS + $1))
  while [ "$SECONDS" -lt "$until" ]; do
    is_ready && return
    # systemd does not restart a node that exited because of an invalid configuration.
    systemctl is-failed --quiet "$unit" && return 1
    sleep 0.5
  done
  return 1
}

tell_trouble() {
  say "The service is not healthy: $(systemctl show --property=StatusText --value "$unit")"
  say "Latest log lines (journalctl -u $unit):"
  journalctl --unit "$unit" --output cat --lines 15 --no-pager >&2 || true
}

# The program parses the store's address, which has several forms. This function installs the client that a PostgreSQL backup needs.
store() { # store COMMAND ARGUMENT...
  case $(setting DATABASE_URL)$(setting ANALYTICS__Store__Url) in "" | sqlite:*) ;; *) require_command pg_dump postgresql-client ;; esac
  as_service store "$@" --config "$configuration/production.json"
}

# backup FILE: writes a consistent backup of the store, even while nodes run.
backup() {
  # Do not change the permissions of an existing directory.
  [ -d "$(dirname "$1")" ] || install -d -m 0700 "$(dirname "$1")"
  (umask 077 && store backup >"$1.part") || {
    rm -f "$1.part"
    fail "The backup failed. No file was written."
  }
  mv "$1.part" "$1"
}

# copy_backup FILE: runs the operator's command that copies a backup off this machine, if there is one.
copy_backup() {
  local command
  command=$(setting BACKUP_COPY_COMMAND)
  [ -n "$command" ] || return 0
  bash -e -o pipefail -c "$command" BACKUP_COPY_COMMAND "$1" </dev/null \
    || fail "BACKUP_COPY_COMMAND failed with exit code $?. The backup $1 exists only on this machine."
  say "Backup copied with BACKUP_COPY_COMMAND"
}

install_files() { # installs the systemd units and the JSON Schemas of the installed program
  local file
  # A rollback target may be a release without these files.
  for file in "$program"/deploy/{node,pipeline}.schema.json; do
    [ ! -f "$file" ] || install -m 0644 "$file" "$configuration/"
  done
  [ ! -d "$program/deploy/systemd" ] || install -m 0644 "$program"/deploy/systemd/* /etc/systemd/system/
  systemctl daemon-reload
}

schema() { # prints the store's schema version, or nothing if no store exists yet. Fails if the program cannot open the store.
  local said
  said=$(store show --json 2>&1) || [[ $said == *"No store was found"* ]] || fail "$said"
  sed -n 's/.*"schema_version": \([0-9]*\).*/\1/p' <<<"$said"
}

# roll_back [BACKUP]: restores the backup, reinstalls the previous program and starts it. The node must be stopped.
# If the previous program cannot open the store, the installed program is started again, and the function fails.
# Callers test the result, which disables "set -e" in this function.
roll_back() {
  local is_restored=false
  if [ $# -gt 0 ]; then
    # The installed program would migrate the store again if it renewed the id.
    if store restore --keep-id <"$1" >&2; then is_restored=true; else say "Cannot restore the store from $1."; fi
  fi
  if ! (from=$previous && schema >/dev/null); then
    if $is_restored; then store renew >&2 || fail "The store was restored from $1, but its id was not renewed. Restore the backup again."; fi
    systemctl restart --no-block "$unit"
    return 1
  fi
  if $is_restored; then
    (from=$previous && store renew >&2) || fail "The store was restored from $1, but its id was not renewed. Run: manage-service.sh rollback $1"
  fi
  { rm -rf "$program" && mv "$previous" "$program" && install_files; } || fail "Cannot move $previous to $program. Run deploy.sh again."
  systemctl restart --no-block "$unit"
}
