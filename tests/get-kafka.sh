#!/usr/bin/env bash
# Finds or downloads the Kafka distributions for the tests, and prints the variables that name them.
set -uo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
# shellcheck source=tests/runner/common.sh
. "$root/tests/runner/common.sh"
current=4.4.0 oldest=2.2.2 zookeeper=3.5.10
# The archive has every version, but it throttles and bans CI addresses. The CDN has only the latest releases.
default_mirrors='https://dlcdn.apache.org https://archive.apache.org/dist'
usage() {
  cat <<END
Find or download Apache Kafka $current and $oldest, and print one NAME=FOLDER line for each distribution.

Usage: get-kafka.sh [--current]

  --current   Omit Kafka $oldest, which only the suite "faults" needs.

A distribution is taken from the first of these places:
  1. The folder in ANALYTICS_TEST_KAFKA, or in ANALYTICS_TEST_OLD_KAFKA.
  2. The folder ../shared/kafka beside the checkout.
  3. An earlier download in .run/kafka.
  4. The first server in APACHE_MIRROR that has it. Separate the URLs with spaces (default: $default_mirrors).
A download must match the SHA-512 checksum that the server publishes.
Exit codes: 0 success, 1 a download failed, 2 invalid arguments.
END
}
[ $# -eq 0 ] || [ "$*" = --current ] || help_or_refuse "$@"
read -ra mirrors <<<"${APACHE_MIRROR:-$default_mirrors}"
cache=$root/.run/kafka
shared=$root/../shared

fetch() { # fetch URL FILE: downloads an archive and verifies it
  local url=$1 archive=$2 expected actual
  local curl=(curl --fail --silent --show-error --location --retry 2 --connect-timeout 20 --speed-limit 1000 --speed-time 60)
  echo "Downloading $url..." >&2
  # The file holds the archive's name and the checksum, in the format of either sha512sum or gpg.
  expected=$("${curl[@]}" "$url.sha512" | sed "s#[^ ]*${1##*/}##" | tr -dc '0-9a-fA-F' | tr A-F a-f) && "${curl[@]}" --output "$archive" "$url" || return
  actual=$(sha512sum <"$archive")
  [ "${actual%% *}" = "$expected" ] || { echo "$url does not match its SHA-512 checksum." >&2; return 1; }
}

unpack() { # unpack PATH FOLDER: unpacks the archive of the first mirror that has an intact copy
  local mirror
  for mirror in "${mirrors[@]}"; do
    fetch "$mirror/$1" "$2.tgz" || continue
    mkdir "$2" && tar -xzf "$2.tgz" -C "$2" --strip-components 1
    return
  done
  return 1
}

unpack_current() { unpack "kafka/$current/kafka_2.13-$current.tgz" "$1/kafka"; }

# The ZooKeeper client of this Kafka cannot resolve addresses on Java 14 and later (ZOOKEEPER-3779), so a later version replaces it.
unpack_oldest() {
  unpack "kafka/$oldest/kafka_2.12-$oldest.tgz" "$1/kafka" \
    && unpack "zookeeper/zookeeper-$zookeeper/apache-zookeeper-$zookeeper-bin.tar.gz" "$1/zookeeper" \
    && rm "$1"/kafka/libs/zookeeper-*.jar && cp "$1"/zookeeper/lib/{zookeeper,netty}-*.jar "$1/kafka/libs"
}

download() ( # download FOLDER FUNCTION: the folder appears only when it is complete
  offer_packages curl
  have_package curl || fail_missing "the command curl (Debian package curl)."
  mkdir -p "$cache" && work=$(mktemp -d "$cache/download.XXXXXX") || exit
  trap 'rm -rf "$work"' EXIT
  "$2" "$work" && mv -T "$work/kafka" "$1"
)

provide() { # provide VARIABLE SHARED_FOLDER VERSION FUNCTION
  if [ -n "${!1-}" ]; then
    echo "$1=${!1}"
  elif [ -d "$2" ]; then
    echo "$1=$2"
  elif [ -d "$cache/$3" ] || download "$cache/$3" "$4"; then
    echo "$1=$cache/$3"
  else
    echo "Cannot download Kafka $3. Set APACHE_MIRROR to another server, or set $1 to an unpacked distribution." >&2
    return 1
  fi
}

status=0
provide ANALYTICS_TEST_KAFKA "$shared/kafka/lib" "$current" unpack_current || status=1
[ "$*" = --current ] || provide ANALYTICS_TEST_OLD_KAFKA "$shared/kafka/lib-2.2" "$oldest" unpack_oldest || status=1
# A complete distribution includes Kafka Streams, but the shared folder has it separately.
[ ! -d "$shared/peers/kstreams/lib" ] || echo "ANALYTICS_TEST_KAFKA_STREAMS=${ANALYTICS_TEST_KAFKA_STREAMS:-$shared/peers/kstreams/lib}"
exit "$status"
