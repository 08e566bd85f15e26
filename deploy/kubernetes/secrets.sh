#!/bin/sh
# Generates the secret files that production/kustomization.yaml reads. Existing tokens are kept.
# DATABASE_URL=postgres://USER:PASSWORD@HOST:5432/DATABASE secrets.sh
set -eu
folder=$(dirname "$0")/production/secrets
umask 077
mkdir -p "$folder"
for name in cluster ops deploy prometheus; do
  [ -s "$folder/$name" ] || openssl rand -hex 32 >"$folder/$name"
done
if [ -n "${DATABASE_URL-}" ]; then
  printf 'DATABASE_URL=%s\n' "$DATABASE_URL" >"$folder/database.env"
elif [ ! -s "$folder/database.env" ]; then
  echo "$0: DATABASE_URL is not set. Set it to postgres://USER:PASSWORD@HOST:5432/DATABASE." >&2
  exit 2
fi
