#!/usr/bin/env bash
# Tests the service scripts against a real systemd, in separate namespaces over a copy-on-write view of this machine.
# The inner shell expands the text in single quotes.
# shellcheck disable=SC2016
set -euo pipefail
root=$(cd "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/../.." && pwd)
# shellcheck source=tests/runner/common.sh
. "$root/tests/runner/common.sh"
usage() {
  cat <<END
Test installation, upgrade, rollback, backup, restore and removal of the service in a disposable sandbox (systemd in separate namespaces).
The script offers to install missing Debian packages, and changes nothing else on this machine. The check requires these packages, root
and the output of deploy/scripts/build.sh. It is skipped without them.
END
}
[ $# -eq 0 ] || help_or_refuse "$@"

program=$root/.run/build
skip_all() {
  skip "systemd service" "$1"
  exit
}
[ "$(id -u)" -eq 0 ] || skip_all "the check needs root"
unshare --mount --pid --net --uts --ipc --cgroup --fork true 2>/dev/null || skip_all "this system does not allow namespaces"
[ -x "$program/analytics" ] || skip_all ".run/build is missing; run deploy/scripts/build.sh first"
offer_packages "${service_packages[@]}"
can_check "systemd service" "${service_packages[@]}" || exit 0

work=$(mktemp -d)
machine=""
cleanup() {
  [ -z "$machine" ] || kill -KILL "$machine" 2>/dev/null || true
  wait 2>/dev/null || true
  rm -rf "$work"
}
trap cleanup EXIT

# All mounts are in the sandbox's mount namespace and disappear with it.
cat >"$work/boot" <<'END'
set -e
mount --make-rprivate /
mount -t tmpfs tmpfs "$1"
mkdir "$1/upper" "$1/work" "$1/root"
mount -t overlay overlay -o "lowerdir=/,upperdir=$1/upper,workdir=$1/work" "$1/root"
mount -t proc proc "$1/root/proc"
mount --rbind /sys "$1/root/sys"
mount --rbind /dev "$1/root/dev"
mount -t tmpfs tmpfs "$1/root/run"
cp -r "$2" "$1/root/srv/build"
rm -rf "$1"/root/etc/systemd/system/*.wants "$1/root/etc/analytics" "$1/root/opt/analytics"*
ip link set lo up
cd "$1/root"
mkdir -p before
pivot_root . before
cd /
umount -l /before
exec env -i container=other PATH="$PATH" /lib/systemd/systemd --system --unit=multi-user.target
END

mkdir -p "$work/view" "$work/build/ssh/partial"
# Only download the SSH server, because installing it would start it on this machine. The sandbox, which has no network, installs it.
apt_install --download-only -o "Dir::Cache::archives=$work/build/ssh" openssh-server
cp -r "$program/." "$work/build"
cat >"$work/build/deploy/broken" <<'END'
#!/bin/sh
store=/var/lib/analytics/analytics.db
case "$1 $2" in
  "node "*) sqlite3 "$store" "INSERT INTO schema_version (version, name, applied_by) VALUES (99, 'later', 'later')"; echo cannot run; exit 1 ;;
  "store show") echo "\"schema_version\": $(sqlite3 "$store" "SELECT max(version) FROM schema_version")" ;;
  *) exec /srv/build/analytics "$@" ;;
esac
END
cat >"$work/build/deploy/broken-without-store" <<'END'
#!/bin/sh
# This program works while it is staged, and fails once it is installed.
[ "$0" != /opt/analytics/analytics ] || { echo cannot run; exit 1; }
exec /srv/build/analytics "$@"
END
cat >"$work/build/deploy/broken-postgresql" <<'END'
#!/bin/sh
sql() { psql -h 127.0.0.1 -U postgres -Atc "$1" analytics; }
case "$1 $2" in
  "node "*) sql "INSERT INTO schema_version (version, name, applied_by) VALUES (99, 'later', 'later') ON CONFLICT DO NOTHING"; echo cannot run; exit 1 ;;
  "store show") echo "\"schema_version\": $(sql "SELECT max(version) FROM schema_version")" ;;
  "store backup") exec pg_dump -h 127.0.0.1 -U postgres --format=custom analytics ;;
  *) exec /srv/build/analytics "$@" ;;
esac
END
# A short fetch wait makes the embedded broker respond sooner.
sed -i 's/"fetch.wait.max.ms": 500/"fetch.wait.max.ms": 5/' "$work/build/deploy/production.json"
unshare --mount --pid --net --uts --ipc --cgroup --fork --kill-child bash "$work/boot" "$work/view" "$work/build" >"$work/log" 2>&1 &
parent=$!
for _ in $(seq 100); do
  machine=$(pgrep -P "$parent" || true)
  [ -n "$machine" ] && [ "$(cat "/proc/$machine/comm" 2>/dev/null)" = systemd ] && break
  sleep 0.1
done
on() { # on COMMAND...: runs the command in the sandbox
  timeout 180 nsenter -t "$machine" -a -r -w env -i PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin HOME=/root TERM=dumb TIME_ZONE=Europe/Berlin \
    KAFKA_BOOTSTRAP_SERVERS="${brokers-}" "$@"
}
for _ in $(seq 1200); do
  case $(on systemctl is-system-running 2>/dev/null || true) in running | degraded) break ;; esac
  sleep 0.1
done

failed=0
step() { # step WHAT EXIT-CODE TEXT COMMAND...: the command must exit with EXIT-CODE and print TEXT
  local what=$1 code=$2 text=$3 said got=0
  shift 3
  said=$("$@" 2>&1) || got=$?
  if [ "$got" -eq "$code" ] && [[ $said == *"$text"* ]]; then
    echo "ok       $what"
  else
    echo "FAILED   $what: expected exit code $code and the text \"$text\"; the exit code was $got"
    printf '%s\n' "$said" | tail -n 30 | sed 's/^/         /'
    failed=1
  fi
}
scripts=/opt/analytics/deploy/scripts
restarts() { on systemctl show --property=NRestarts --value analytics-node; }

# An installed D-Bus that is not running must be started, without a call of the package manager.
on bash -c 'systemctl stop dbus.socket dbus.service; rm -f /run/dbus/system_bus_socket; ln -s /bin/false /usr/local/bin/apt-get'
step "installation without a time zone names the missing setting" 1 "Set TIME_ZONE" on env -u TIME_ZONE /srv/build/deploy/scripts/deploy.sh
step "installation without brokers names the missing setting" 1 "No Kafka brokers are configured" on /srv/build/deploy/scripts/deploy.sh
on rm /usr/local/bin/apt-get
on bash -c 'mkfifo /srv/in && systemd-run --quiet --unit=broker bash -c "/srv/build/analytics broker --group analytics <>/srv/in >/srv/broker 2>&1"'
for _ in $(seq 300); do brokers=$(on sed -n 's/^bootstrap: //p' /srv/broker 2>/dev/null || true); [ -n "$brokers" ] && break; sleep 0.1; done

step "one command installs a healthy service" 0 "healthy: " on /srv/build/deploy/scripts/deploy.sh
step "the pipeline has the given time zone" 0 Europe/Berlin on grep timeZone /etc/analytics/pipeline.json
step "the service runs as its own user" 0 analytics on bash -c 'ps -o user= -p "$(systemctl show --property=MainPID --value analytics-node)"'
step "a worker that runs out of memory does not stop the service" 0 continue on systemctl show --property=OOMPolicy --value analytics-node
step "the program is on the PATH" 0 "16 of 16 running" on analytics cluster status
step "reload the pipeline" 0 "" on "$scripts/manage-service.sh" reload
step "back up the store" 0 "Backup written to /srv/saved" on "$scripts/manage-service.sh" backup /srv/saved
copy_with() { on bash -c 'printf "BACKUP_COPY_COMMAND=%s\n" "$1" >>/etc/analytics/node.env' bash "$1"; }
copy_with "'cp \"\$1\" /srv/off-site/latest'"
step "a backup whose copy fails marks its unit as failed" 1 "" on systemctl start analytics-backup
step "the status names the failed backup" 0 "The last nightly backup has failed" on "$scripts/manage-service.sh" status
step "a failed copy names the local backup" 1 "exists only on this machine" on "$scripts/manage-service.sh" backup
on mkdir /srv/off-site
step "the timer's unit copies its backup" 0 "" on bash -c 'systemctl start analytics-backup && test -s /srv/off-site/latest'
step "restore the store" 0 "healthy" on "$scripts/manage-service.sh" restore /srv/saved
step "a second run upgrades the service" 0 "healthy: " on /srv/build/deploy/scripts/deploy.sh
on bash -c 'cp -r /srv/build /srv/broken && install /srv/build/deploy/broken /srv/broken/analytics'
step "a version that migrates the store and fails is rolled back" 1 "The previous version is running again" on /srv/build/deploy/scripts/deploy.sh --build /srv/broken --wait 5
step "the previous version is healthy" 0 "16 of 16 running" on analytics cluster status
on install /srv/build/deploy/broken-without-store /srv/broken/analytics
step "a version that fails and cannot read the store is rolled back" 1 "The previous version is running again" on /srv/build/deploy/scripts/deploy.sh --build /srv/broken --wait 5
before=$(restarts)
on systemctl kill --kill-whom=main --signal=STOP analytics-node
for _ in $(seq 450); do [ "$(restarts)" != "$before" ] && break; sleep 0.1; done
step "the watchdog restarts a frozen node" 0 "healthy" on "$scripts/manage-service.sh" start
step "install an SSH server" 0 "" on apt-get install -y --no-download --no-install-recommends -o Dir::Cache::archives=/srv/build/ssh openssh-server
on bash -c 'mkdir -p /root/.ssh && ssh-keygen -q -t ed25519 -N "" -f /root/.ssh/id_ed25519 <<<y >/dev/null &&
  cp /root/.ssh/id_ed25519.pub /root/.ssh/authorized_keys && printf "StrictHostKeyChecking no\nLogLevel ERROR\n" >/root/.ssh/config && chmod -R go= /root/.ssh && systemctl start ssh'
step "deploy over SSH" 0 "healthy: " on /srv/build/deploy/scripts/deploy.sh --remote-host 127.0.0.1
step "remote access creates tokens" 0 "secrets/ops" on /srv/build/deploy/scripts/deploy.sh --enable-remote
step "a request without a token is rejected" 0 401 on curl --silent --output /dev/null --write-out '%{http_code}' http://127.0.0.1:8000/api/v1/status
step "the health command uses the operators' token" 0 "16 of 16 running" on "$scripts/manage-service.sh" health
step "an unknown command is rejected" 2 "Invalid argument" on "$scripts/manage-service.sh" dance
step "uninstalling keeps the data" 0 "Uninstalled. Kept:" on "$scripts/manage-service.sh" uninstall

on bash -c 'rm -rf /etc/analytics && install -d -o postgres /srv/pg && cd /srv/pg && PATH=$(find /usr/lib/postgresql -name bin | tail -n 1):$PATH &&
  { runuser -u postgres -- initdb --auth=trust --encoding=UTF8 data && runuser -u postgres -- pg_ctl -D data -o "-k /srv/pg -h 127.0.0.1" -l log -w start &&
    runuser -u postgres -- createdb -h 127.0.0.1 analytics; } >/dev/null'
database="Host=127.0.0.1;Port=5432;Username=postgres;Database=analytics"
step "an installation without a start needs no database" 0 "Installed, but not started" on env DATABASE_URL="${database/5432/5433}" /srv/build/deploy/scripts/deploy.sh --no-start
step "the service does not start at the next boot" 1 disabled on systemctl is-enabled analytics-node
step "the check names the database that it cannot reach" 1 "127.0.0.1:5433" on "$scripts/manage-service.sh" check
on sed -i s/5433/5432/ /etc/analytics/node.env
step "the check passes, and the database is still empty" 0 "It has no store yet" on "$scripts/manage-service.sh" check
step "the first start makes the service healthy" 0 "healthy" on "$scripts/manage-service.sh" start
step "the first start enables the service" 0 enabled on systemctl is-enabled analytics-node
step "an installation without a start does not stop a running service" 1 "The service is running" on /srv/build/deploy/scripts/deploy.sh --no-start
on bash -c '/opt/analytics/deploy/scripts/manage-service.sh uninstall && rm -rf /etc/analytics' 2>/dev/null
step "one command installs a service with PostgreSQL" 0 "healthy: " on env DATABASE_URL="$database" /srv/build/deploy/scripts/deploy.sh
step "back up the PostgreSQL store" 0 "Backup written to /srv/saved.dump" on "$scripts/manage-service.sh" backup /srv/saved.dump
on "$scripts/manage-service.sh" stop
on bash -c 'dropdb -h 127.0.0.1 -U postgres analytics && createdb -h 127.0.0.1 -U postgres analytics'
on systemd-run --quiet --unit=exporter psql -h 127.0.0.1 -U postgres -c 'SELECT pg_sleep(600)' analytics
step "restore into an empty database while another client is connected" 0 "healthy" on "$scripts/manage-service.sh" restore /srv/saved.dump
step "all shards run after the restore" 0 "16 of 16 running" on analytics cluster status

# A session with the nodes' application name stands for the node of another host, which prevents a restore.
on systemd-run --quiet --unit=other-node --setenv=PGAPPNAME=analytics psql -h 127.0.0.1 -U postgres -c 'SELECT pg_sleep(600)' analytics
sql() { on psql -h 127.0.0.1 -U postgres -Atc "$1" analytics; }
saved=/var/backups/analytics/before-update-schema-$(sql 'SELECT max(version) FROM schema_version')
on install /srv/build/deploy/broken-postgresql /srv/broken/analytics
upgrade() { on /srv/build/deploy/scripts/deploy.sh --build /srv/broken --wait 10; }
is_new() { on cmp /srv/broken/analytics /opt/analytics/analytics; }
step "the first host of a cluster names the backup if it cannot restore the store" 1 "manage-service.sh rollback $saved" upgrade
step "the first host keeps the program that can open the migrated store" 0 "" is_new
step "a rollback without a backup is refused" 1 "The previous version cannot open the store" on "$scripts/manage-service.sh" rollback
# A later host has the previous program, and finds the store migrated.
on bash -c 'systemctl stop analytics-node && rm -rf /opt/analytics && mv /opt/analytics.previous /opt/analytics'
step "a later host explains why it does not roll back" 1 "the previous version cannot open the store (schema 99)" upgrade
step "the later host keeps the program that can open the migrated store" 0 "" is_new
sql "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = 'analytics'" >/dev/null
step "the backup from before the migration rolls back a stopped cluster" 0 "healthy" on "$scripts/manage-service.sh" rollback "$saved"
step "all shards run after the rollback" 0 "16 of 16 running" on analytics cluster status
exit "$failed"
