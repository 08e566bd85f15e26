#!/usr/bin/env bash
# Checks the files in deploy/ (scripts, YAML, JSON, nginx, alerts, manifests) without a container engine or a cluster.
set -uo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
# shellcheck source=tests/runner/common.sh
. "$root/tests/runner/common.sh"

usage() {
  cat <<'END'
Check the files in deploy/ and every shell script in the repository.

The script offers to install the Debian packages shellcheck, yamllint, prometheus, nginx, jq and openssl, and skips the checks of a
package that stays missing. Kubernetes manifests are checked if kubectl is installed, and Compose files if docker compose is installed.
The GitHub workflows are checked with actionlint, which micromamba installs into .run if necessary.
Exit codes: 0 success, 1 a check failed, 2 invalid arguments.
END
}

[ $# -eq 0 ] || help_or_refuse "$@"

cd "$root" || exit 2
# Debian puts nginx only on root's PATH.
PATH=$PATH:/usr/sbin
offer_packages "${deployment_packages[@]}"

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

files() { # files FOLDER PATTERN...: lists matching files, excluding build output
  local folder=$1 names=(-name "$2")
  shift 2
  for pattern; do names+=(-o -name "$pattern"); done
  find "$folder" \( -name bin -o -name obj -o -name '.?*' \) -prune -o -type f \( "${names[@]}" \) -print
}

scripts() { # scripts -l lists the scripts with a shebang line, and scripts -L the sourced ones. Scripts in the root and in .ci may have no extension.
  local all
  mapfile -t all < <(files . '*.sh'; find .ci -name '*.sh'; find . .ci -maxdepth 1 -type f ! -name '*.*')
  grep "$1" -E '^#!.*sh\b' "${all[@]}"
}

shell_scripts() {
  local run sourced
  mapfile -t run < <(scripts -l | sort -u)
  mapfile -t sourced < <(scripts -L | grep '[.]sh$' | sort -u)
  # Functions that "check" calls look unreachable.
  shellcheck -x -e SC2317,SC2329 "${run[@]}" && shellcheck -x -s bash "${sourced[@]}"
}

kustomized() { # kustomized OVERLAY [SCRIPT]: builds the overlay with throwaway secrets, after sed has edited the overlay "production"
  local folder=$work/kubernetes
  mkdir -p "$folder"
  cp -r deploy/kubernetes/. "$folder"
  rm -rf "$folder/production/secrets"
  DATABASE_URL=postgres://none "$folder/secrets.sh" || return
  sed -i -E "${2-}" "$folder/production/kustomization.yaml"
  kubectl kustomize "$folder/$1"
}

with_deployed_code() {
  local built
  built=$(kustomized production 's/# (components:|- secrets\/deploy)/\1/') || return
  grep -q 'ANALYTICS__Code__Deploy' <<<"$built" && grep -q '^  deploy: ' <<<"$built" && [ "$(grep -c ANALYTICS__Http__Tokens <<<"$built")" = 1 ]
}

site() { # runs nginx -t with a temporary certificate and local addresses
  mkdir -p "$work/tls"
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 1 -subj /CN=localhost \
    -keyout "$work/tls/analytics.key" -out "$work/tls/analytics.pem" 2>/dev/null || return
  # Use the variant with static addresses, because Debian's nginx does not support "resolve".
  # nginx -t binds its listeners. A Unix socket needs neither root nor a free port.
  sed "s#/etc/nginx/tls#$work/tls#; s/server node:\([0-9]*\) resolve/server 127.0.0.1:\1/; /^ *resolver /d
    s#listen \([0-9][0-9]*\)#listen unix:$work/\1.sock#" deploy/nginx/analytics.conf >"$work/site.conf"
  {
    echo "pid $work/nginx.pid; error_log stderr; events {} http { access_log off;"
    for kind in client_body proxy fastcgi uwsgi scgi; do echo "${kind}_temp_path $work/$kind;"; done
    echo "include $work/site.conf; }"
  } >"$work/nginx.conf"
  nginx -t -e stderr -c "$work/nginx.conf"
}

prometheus_files() { # promtool requires the token file to exist
  mkdir -p "$work/secrets"
  cp deploy/monitoring/prometheus.yml deploy/monitoring/alerts.yaml "$work"
  echo no-secret >"$work/secrets/prometheus"
  promtool check config "$work/prometheus.yml"
}

scaling() { # the autoscaling query must count each partition once, include keyed topics and exclude stopped partitions
  {
    cat <<'END'
tests:
  - input_series:
      - { series: 'data_analysis_lag_records{job="analytics", instance="a", topic="T", partition="0"}', values: 100 }
      - { series: 'data_analysis_lag_records{job="analytics", instance="b", topic="T", partition="0"}', values: 90 }
      - { series: 'data_analysis_lag_records{job="analytics", instance="b", topic="KEYED", partition="3"}', values: 7 }
      - { series: 'data_analysis_lag_records{job="analytics", instance="a", topic="T", partition="1"}', values: 1000000 }
      - { series: 'data_analysis_partition_stopped{job="analytics", instance="b", topic="T", partition="1"}', values: 1 }
    promql_expr_test:
      - exp_samples: [{ labels: '{}', value: 107 }]
        expr: >-
END
    sed '1,/query: >-/d' deploy/kubernetes/autoscaling/scaledobject.yaml
  } >"$work/scaling.yaml"
  promtool test rules "$work/scaling.yaml"
}

mapfile -t yaml < <(files . '*.yaml' '*.yml')
mapfile -t json < <(files deploy '*.json')
can_check "shell scripts" shellcheck && check "scripts (shellcheck)" shell_scripts
can_check "YAML files" yamllint && check "YAML (yamllint)" yamllint --strict -c deploy/yamllint.yaml "${yaml[@]}"
can_check "JSON files" jq && check "JSON (jq)" jq -e . "${json[@]}"
if can_check "Prometheus files" prometheus; then
  check "scrape configuration (promtool)" prometheus_files
  check "alert rule tests (promtool)" promtool test rules deploy/monitoring/alerts.test.yaml
  check "lag for autoscaling (promtool)" scaling
fi
can_check "nginx site" nginx openssl && check "nginx" site
if command -v kubectl >/dev/null 2>&1; then
  for overlay in production autoscaling; do check "manifests: $overlay (kustomize)" kustomized "$overlay"; done
  check "manifests: production with deployed code (kustomize)" with_deployed_code
else
  skip "Kubernetes manifests" "kubectl is not installed"
fi
# Debian 12 has no package of actionlint, but conda-forge has one.
PATH=$PATH:$root/.run/actionlint/bin
command -v actionlint >/dev/null 2>&1 || ! command -v micromamba >/dev/null 2>&1 \
  || micromamba create --quiet --yes --prefix "$root/.run/actionlint" --channel conda-forge actionlint >&2
if command -v actionlint >/dev/null 2>&1; then
  check "GitHub workflows (actionlint)" actionlint .github/workflows/*.yml
else
  skip "GitHub workflows" "actionlint is not installed"
fi
if docker compose version >/dev/null 2>&1; then
  compose=(env TIME_ZONE=UTC docker compose -f deploy/containers/compose.yaml)
  check "compose file" "${compose[@]}" config --quiet
  for overlay in dev test deploy; do check "compose file: $overlay" "${compose[@]}" -f "deploy/containers/compose.$overlay.yaml" config --quiet; done
else
  skip "compose files" "docker compose is not installed"
fi
exit "$failed"
