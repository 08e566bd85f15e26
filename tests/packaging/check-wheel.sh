#!/usr/bin/env bash
# Installs the wheel as a Python user would, and uses it in an empty folder on a PATH without .NET.
set -uo pipefail
root=$(cd "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/../.." && pwd)
# shellcheck source=tests/runner/common.sh
. "$root/tests/runner/common.sh"
usage() {
  cat <<END
Install the wheel in a new virtual environment, and run its commands without .NET.

Usage: check-wheel.sh PACKAGES VENV

  PACKAGES  The output directory of "pack.sh --runtime RUNTIME" for this platform
  VENV      The virtual environment to create. It is kept, and it sees Debian's Python packages.
END
}
[ $# -eq 2 ] || help_or_refuse "$@"
packages=$(readlink -f "$1") venv=$(readlink -f "$2")
# shellcheck source=tests/packaging/installed.sh
. "$root/tests/packaging/installed.sh"
offer_packages python3-venv
can_check "wheel" python3-venv || exit 0

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
wheel=$(echo "$packages"/analytics_actors-*.whl)

# The environment is not activated, and the PATH has neither dotnet nor Python.
alone() { env -i HOME="$work" PATH=/nonexistent "$venv/bin/$1" "${@:2}"; }

has_version() {
  local version
  version=$(alone analytics --version) && [ -f "$packages/Analytics.Actors.Core.$version.nupkg" ] || return
  [[ $wheel == */analytics_actors-$version-py3-none-manylinux_* ]] && has "$version" alone python -c 'import analytics_actors as a; print(a.__version__)'
}

states_glibc() {
  local minor=${wheel##*manylinux_2_}
  grep -q "glibc 2.${minor%%_*} or later" "$root/docs/installation.md"
}

sees_the_environment() {
  echo 'FACTOR = 2' >"$(alone python -c 'import sysconfig; print(sysconfig.get_path("purelib"))')/only_here.py"
  printf 'import only_here\n\ndef peak_power(station_id, module_input):\n    return {"factor": only_here.FACTOR}\n' >cluster-config/modules/peak_power.py
  has "factor: 2" alone analytics modules try peak_power --records records.jsonl
}

wheel_has_notices() {
  has_notices "$venv"/lib/python*/site-packages/analytics_actors/bin \
    && grep -q librdkafka "$venv"/lib/python*/site-packages/analytics_actors-*.dist-info/THIRD-PARTY-NOTICES.txt
}

# A C# module gets these assemblies from the node.
has_frameworks() {
  (cd "$venv"/lib/python*/site-packages/analytics_actors/bin && alone python -c '
import json, os, sys
libraries = [library for target in json.load(open("analytics.deps.json"))["targets"].values() for library in target.items()]
files = [file for name, library in libraries if name.startswith("runtimepack.") for file in library["runtime"]]
missing = [file for file in files if not os.path.exists(file)]
sys.exit(f"Missing: {missing}" if missing or not files else 0)')
}

writes_a_report() { has uptime alone analytics report --sample --out report.html && [ -s report.html ]; }

mkdir "$work/empty" && cd "$work/empty" || exit 2
check "the wheel is at least 5 MB below PyPI's limit of 100 MB" test "$(wc -c <"$wheel")" -lt 95000000
check "the manual states the wheel's glibc" states_glibc
check "install the wheel" pip_install "$venv" "$wheel"
check "the wheel has the version of the NuGet packages" has_version
check "the wheel has a notice for each library" wheel_has_notices
check "the wheel has every assembly of .NET and ASP.NET Core" has_frameworks
check "send an e-mail" has "To: ops@example.com" alone python -B "$root/tests/packaging/check_mail.py" "$venv/bin/analytics"
check "write the sample report" writes_a_report
check "copy the samples" has sessions.csv alone analytics samples
check "write a report for a sample" has "106 sessions" alone analytics report --records sessions.csv
cat >records.jsonl <<'END'
{"realTimeData": [{"stationId": "S1", "sendTime": "2025-11-04T10:00:00Z", "gunPower": {"gunNo": ["01"], "outputPowerPerGunMax": [60]}}]}
END
check "generate a Python module" has cluster-config/pipeline.json alone analytics modules new peak_power
check "a module sees the packages of the environment" sees_the_environment
check "the package finds the program" has "{'stationId'" \
  alone python -c 'from analytics_actors.examples import examples; print(next(examples("peak_power", "records.jsonl")).input)'
check "the nodes of the demo use the environment" has "ok     peak_power was called" alone analytics demo --duration 3s --stations 20 --nodes 2
check "generate and test a C# module" tests_a_csharp_module alone analytics
exit "$failed"
