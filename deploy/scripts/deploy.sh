#!/usr/bin/env bash
# Installs or upgrades the node's systemd service. The previous version is kept for a rollback. See docs/deployment.md and docs/upgrade.md.
set -euo pipefail
here=$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")
# shellcheck source=deploy/scripts/requirements.sh
. "$here/requirements.sh"
# shellcheck source=deploy/scripts/service.sh
. "$here/service.sh"

remote=() is_open=false starts=true built="" patience=120
usage() {
  cat <<END
Install or upgrade the node as a systemd service. The script builds the program, validates the configuration, starts the node and waits
until it is healthy. If an upgraded node does not become healthy, the script rolls back the program and the store. It keeps the new
program if the previous one cannot open the store. Run as root.

Usage: deploy.sh [--enable-remote] [--no-start] [--remote-host HOST]... [--build FOLDER] [--wait SECONDS]

  --enable-remote  Listen on all addresses, require tokens (in $configuration/secrets) and open the ports in ufw or firewalld.
  --no-start       Install the program and the configuration files, but neither start nor enable the service. Edit the files,
                   and then run "manage-service.sh check" and "manage-service.sh start". The service must not be running.
  --remote-host    Deploy to HOST over SSH, as root or as a user with sudo. Several hosts are upgraded one at a time.
  --build          Output directory of build.sh to install [default: build first]
  --wait           Seconds to wait for the node to become healthy [default: $patience]

For the first installation: TIME_ZONE=Europe/Berlin KAFKA_BOOTSTRAP_SERVERS=kafka-1:9092,... deploy.sh
TIME_ZONE is the zone of your stations, and is written into the pipeline.
For a cluster, also set DATABASE_URL=postgres://... Without it, the node stores its state in a local SQLite file.
The other two variables are saved in $configuration/node.env.
END
}
while [ $# -gt 0 ]; do
  case $1 in
    --enable-remote) is_open=true ;;
    --no-start) starts=false ;;
    --remote-host) wants_value "$@"; remote+=("$2"); shift ;;
    --build) wants_value "$@"; built=$2; shift ;;
    --wait) wants_value "$@"; patience=$2; shift ;;
    -h | --help) usage; exit ;;
    *) refuse "$1" ;;
  esac
  shift
done
case $patience in *[!0-9]* | "") refuse "--wait $patience" ;; esac

# In a checkout, build first. A build also contains this script, and that copy installs its own build.
if [ -z "$built" ]; then
  if [ -x "$here/../../analytics" ] && [ ! -d "$here/../../src" ]; then built=$here/../..; else
    built=$here/../../.run/build
    "$here/build.sh" --output "$built"
  fi
fi
[ -x "$built/analytics" ] || fail "--build $built: The directory does not contain the program. Run build.sh first."
built=$(readlink -f "$built")

if [ ${#remote[@]} -gt 0 ]; then
  require_command ssh openssh-client
  arguments=(--wait "$patience")
  $is_open && arguments+=(--enable-remote)
  $starts || arguments+=(--no-start)
  for host in "${remote[@]}"; do
    say "== $host"
    tar -C "$built" -cz . | ssh "$host" 'rm -rf .analytics-build && mkdir -p .analytics-build && tar -xz -C .analytics-build' ||
      fail "Cannot copy the build to $host. The remaining hosts were not changed."
    # Pass the settings on standard input, so that secrets do not appear in the process list.
    order=$(printf 'export TIME_ZONE=%q KAFKA_BOOTSTRAP_SERVERS=%q DATABASE_URL=%q\nexec .analytics-build/deploy/scripts/deploy.sh --build .analytics-build%s' \
      "${TIME_ZONE-}" "${KAFKA_BOOTSTRAP_SERVERS-}" "${DATABASE_URL-}" "$(printf ' %q' "${arguments[@]}")")
    # shellcheck disable=SC2016
    ssh "$host" 'if [ "$(id -u)" -eq 0 ]; then exec bash -s; else exec sudo -n bash -s; fi' <<<"$order" ||
      fail "Deployment to $host failed. The remaining hosts were not changed."
  done
  exit
fi

require_root
require_systemd
require_command curl curl
# A node that waits for its cluster is still "activating".
if ! $starts && [[ $(systemctl show --property=ActiveState --value "$unit") == activ* ]]; then
  fail "The service is running, so --no-start would stop it. Run deploy.sh without --no-start, or stop the service first."
fi
if [ ! -f "$configuration/pipeline.json" ] && [[ ! ${TIME_ZONE-} =~ ^[A-Za-z0-9_/:+-]+$ ]]; then
  fail "The first installation needs the time zone of your stations. Set TIME_ZONE to a name such as Europe/Berlin, or to an offset such as +01:00."
fi
"$here/setup-user.sh"

# Create the configuration at the first installation. An upgrade does not overwrite it.
[ -f "$configuration/production.json" ] || install -m 0644 "$built/deploy/production.json" "$configuration/production.json"
for pipeline in pipeline.json pipeline.ocpp.json; do
  if [ -f "$configuration/$pipeline" ] || [ -z "${TIME_ZONE-}" ]; then continue; fi
  sed "s|^  \"timeZone\": .*|  \"timeZone\": \"$TIME_ZONE\",|" "$built/deploy/$pipeline" | install -m 0644 /dev/stdin "$configuration/$pipeline"
done
[ -f "$configuration/node.env" ] || install -m 0600 /dev/null "$configuration/node.env"
keep() { # keep NAME VALUE: adds the variable to node.env unless it is already set there
  if [ -n "$2" ] && [ -z "$(setting "$1")" ]; then printf '%s=%s\n' "$1" "$2" >>"$configuration/node.env"; fi
}
keep KAFKA_BOOTSTRAP_SERVERS "${KAFKA_BOOTSTRAP_SERVERS-}"
keep DATABASE_URL "${DATABASE_URL-}"
[ -n "$(setting KAFKA_BOOTSTRAP_SERVERS)" ] ||
  fail "No Kafka brokers are configured. Run KAFKA_BOOTSTRAP_SERVERS=host:9092,... deploy.sh, or set the variable in $configuration/node.env."
[ -n "$(setting DATABASE_URL)$(setting ANALYTICS__Store__Url)" ] || keep ANALYTICS__Store__Path "$state/analytics.db"
keep ANALYTICS__NodeId "$(hostname)"

if $is_open; then
  install -d -m 0750 -g analytics "$configuration/secrets"
  for name in cluster ops; do
    [ -f "$configuration/secrets/$name" ] || (umask 027 && head -c 32 /dev/urandom | od -An -tx1 | tr -d ' \n' >"$configuration/secrets/$name" && chgrp analytics "$configuration/secrets/$name")
  done
  for section in Http Metrics Grpc; do keep "ANALYTICS__${section}__Host" 0.0.0.0; done
  keep ANALYTICS__Http__Tokens "[{\"name\":\"ops\",\"tokenFile\":\"$configuration/secrets/ops\",\"rights\":\"steer\"}]"
  keep ANALYTICS__Cluster__TokenFile "$configuration/secrets/cluster"
  ports=(8000 8001 8002 50051)
  if command -v ufw >/dev/null && ufw status | grep -q "^Status: active"; then
    for port in "${ports[@]}"; do ufw allow "$port/tcp" >/dev/null; done
    say "Opened the ports ${ports[*]} in ufw."
  elif command -v firewall-cmd >/dev/null && firewall-cmd --state >/dev/null 2>&1; then
    for port in "${ports[@]}"; do firewall-cmd --quiet --permanent --add-port="$port/tcp"; done
    firewall-cmd --quiet --reload
    say "Opened the ports ${ports[*]} in firewalld."
  fi
fi

# Validate the configuration with the new program before the old one stops. Stage the program where the service user can read it.
from=$program.new
rm -rf "$from"
install -d -m 0755 "$from"
cp -r "$built/." "$from/"
chown -R root:root "$from"
chmod -R go+rX "$from"
as_service config check --pipeline "$configuration/pipeline.json" --config "$configuration/production.json" >&2 ||
  fail "The configuration check failed, so the new version was not installed. Fix the errors above and run deploy.sh again."

is_update=false
if [ -x "$program/analytics" ]; then is_update=true; fi
# A first installation that starts nothing needs no database yet.
before=
if $starts || $is_update; then before=$(schema); fi

# The name includes the schema version, so that a second attempt does not overwrite the backup from before the migration.
saved=$backups/before-update-schema-$before
if $is_update; then
  # The new version may migrate the store, and the old version cannot open a migrated store.
  if [ -n "$before" ]; then backup "$saved"; fi
  systemctl stop "$unit"
  rm -rf "$previous"
  mv "$program" "$previous"
fi

rm -rf "$program"
mv "$from" "$program"
from=
install_files
ln -sfn "$program/analytics" /usr/local/bin/analytics
if ! $starts; then
  say "Installed, but not started. Edit the files in $configuration, and then run:
  $program/deploy/scripts/manage-service.sh check
  $program/deploy/scripts/manage-service.sh start"
  exit
fi

systemctl enable --quiet "$unit"
systemctl restart --no-block "$unit"
if wait_healthy "$patience"; then
  say "healthy: $(analytics --version 2>/dev/null | head -n 1) at 127.0.0.1:$(setting ANALYTICS__Http__Port | grep . || echo 8000). For details, run: analytics cluster status"
  if $is_open; then say "The API token for operators and tools is in $configuration/secrets/ops"; fi
  exit
fi

tell_trouble
$is_update || fail "The service is installed but not healthy. Fix the errors above, then run: systemctl restart $unit"
say "Rolling back to the previous version..."
systemctl stop "$unit"
# A failure exits the subshell, so it must be handled outside.
after=$(schema) || after=
# Restore the store only if it was migrated, because a restore recomputes all results since the backup.
restored=()
if [ -n "$before" ] && [ -n "$after" ] && [ "$after" != "$before" ]; then restored=("$saved"); fi
if ! roll_back "${restored[@]}"; then
  fail "The upgrade failed and was not rolled back, because the previous version cannot open the store${after:+ (schema $after)}.
The new version stays installed and was started again. Nodes of the previous version that are still running may not survive a restart.
To continue the upgrade, fix the errors above and run: systemctl restart $unit
To go back instead, stop the nodes on all hosts and run: $program/deploy/scripts/manage-service.sh rollback ${restored[0]:-BACKUP}
Run this command on the host that migrated the store. That host has the backup in $backups. The results since the backup are computed again.
Then run \"manage-service.sh rollback\" on the other upgraded hosts, and start the remaining nodes."
fi
wait_healthy 120 || { tell_trouble; fail "The upgrade failed, and the previous version is not healthy either."; }
fail "The upgrade failed. The previous version is running again."
