#!/bin/sh
# Generates missing secrets, each readable only by the services that need it. compose.yaml runs this script as root at startup.
# secrets.sh [FOLDER [TLS-FOLDER]]
set -eu
secrets=${1:-/secrets}
tls=${2:-/tls}
node=10001 prometheus=65534 grafana=472

missing() { [ ! -e "$secrets/$1" ]; }

make() { # make NAME OWNER[:GROUP] MODE: writes standard input to the file
  umask 077
  cat > "$secrets/$1.new"
  chown "$2" "$secrets/$1.new"
  chmod "$3" "$secrets/$1.new"
  mv "$secrets/$1.new" "$secrets/$1"
  echo "Created the secret $1."
}

for name in cluster ops deploy; do
  if missing "$name"; then openssl rand -hex 32 | make "$name" "$node" 0400; fi
done
if missing prometheus; then openssl rand -hex 32 | make prometheus "$prometheus:$node" 0440; fi
if missing grafana; then openssl rand -hex 16 | make grafana "$grafana" 0400; fi
if missing postgres; then openssl rand -hex 32 | make postgres 0 0400; fi
if missing pgpass; then printf '*:*:*:analytics:%s\n' "$(cat "$secrets/postgres")" | make pgpass "$node" 0400; fi

if [ ! -e "$tls/analytics.pem" ]; then
  # A self-signed certificate for localhost. Replace it with your own certificate.
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 825 -subj /CN=localhost \
    -addext subjectAltName=DNS:localhost,IP:127.0.0.1 -keyout "$tls/analytics.key" -out "$tls/analytics.pem.new" 2>/dev/null
  chmod 0400 "$tls/analytics.key"
  mv "$tls/analytics.pem.new" "$tls/analytics.pem"
  echo "Created a self-signed certificate for localhost."
fi
