# The steps of each tier and suite. test.sh sources this file, and calls run_NAME, which fails only if there is nothing to test.
# shellcheck disable=SC2154

# A test with the trait "Suite" is in that suite. Every other test is in the gate, and its trait "Tier" may keep it out of the shorter tiers.
gate_filter=$(printf 'Suite!=%s&' "${suites[@]}")
gate_filter=${gate_filter%&}

# Each garbage collection stops all tests that share the process, so they get a large gen0 budget. The runtime reads it only from the environment.
unit_tests() { DOTNET_GCgen0size=${DOTNET_GCgen0size-0x8000000} run_tests "$part unit" Analytics.Actors.Tests "$@"; }
# The tests of the collection IsolatedTests run one at a time, and mostly wait. They get their own process beside the other unit tests.
isolated_tests() { run_tests "$part isolated" Analytics.Actors.Tests "$1&Collection=alone"; }
parallel_tests() { unit_tests "$1&Collection!=alone"; }
integration_tests() { run_tests "$part integration" Analytics.Actors.Integration "$@"; }
sample_tests() { run_tests "$part sample" Analytics.Actors.Sample.Tests "$gate_filter"; }

# The analyzers take half of the build time, so only the gate runs them.
build() { step build "build" dotnet_build Analytics.Actors.sln -p:RunAnalyzers=false; }
build_with_analyzers() { step build "build with analyzers" dotnet_build Analytics.Actors.sln; }

# Tests that start the program as a process then use the self-contained build that users install.
publish() { step publish "self-contained build" deploy/scripts/build.sh && export ANALYTICS_TEST_PROGRAM=$root/.run/build/analytics; }

precompile_workshop() { copy_workshop . net11.0 "$work/workshop" && export ANALYTICS_TEST_WORKSHOP=$work/workshop/Analytics.Actors.Workshop.dll; }

last_release() { printenv ANALYTICS_TEST_RELEASE | grep . || tests/build-release.sh; }
build_release() { step release "build of the last release" last_release; }

# Both test projects contain cluster tests, whose nodes a compiler would starve. All builds therefore end before the tests begin.
build_programs() {
  side_by_side build_release publish
  precompile_workshop
  passed release && ANALYTICS_TEST_RELEASE=$(tail -n 1 "$results/release.log") && export ANALYTICS_TEST_RELEASE
}

python_tests() { nice -n 19 python3 -B -m unittest discover -v "$1"; }

# The simulator has no timeouts, so it uses the CPU time that other steps leave idle.
simulate() { DOTNET_GCgen0size=0x4000000 nice -n 19 dotnet tests/Analytics.Actors.Simulation/bin/Release/net11.0/Analytics.Actors.Simulation.dll "$@"; }

static_checks() {
  step deploy "deployment files and shell scripts" tests/packaging/check-deployment.sh
  step wheel "tests of the wheel's tags" python_tests deploy/wheel
  step scripts "tests of the Kafka download" python_tests tests
  step runner "tests of the test runner" python_tests tests/runner
  step website "the manual as a website" tests/packaging/check-website.sh
  step lint "linters for Python and JavaScript" .ci/lint/run.sh
}

run_quick() {
  build || return
  # These tests never wait, so more threads than processors would only slow them.
  unit_tests "$gate_filter&Tier!=Gate&Tier!=Component" "xUnit.MaxParallelThreads=$(nproc)"
  return 0
}

default_background() {
  isolated_tests "$gate_filter&Tier!=Gate"
  step seeds "simulator: 12 seeds" simulate --seeds 12
}
default_tests() {
  parallel_tests "$gate_filter&Tier!=Gate"
  integration_tests "$gate_filter&Tier!=Gate"
}
run_default() {
  build || return
  side_by_side default_background default_tests
  return 0
}

gate_background() {
  isolated_tests "$gate_filter"
  sample_tests
  step python "tests of the shipped Python modules" python_tests cluster-config/modules
  step seeds "simulator: 36 seeds" simulate --seeds 36
  step bugs "simulator: one planted bug per invariant" simulate --bugs --one-per-invariant
}
gate_tests() {
  parallel_tests "$gate_filter"
  integration_tests "$gate_filter"
}
run_gate() {
  install_kafka --current
  side_by_side static_checks build_with_analyzers
  passed build || return
  build_programs
  side_by_side gate_background gate_tests
  return 0
}

run_tools() {
  build || return
  unit_tests Suite=tools
  return 0
}

run_scenarios() {
  install_kafka --current
  build && publish || return
  unit_tests Suite=scenarios
  integration_tests Suite=scenarios
  return 0
}

run_faults() {
  # This suite also needs the oldest supported Kafka.
  install_kafka
  build || return
  build_programs
  integration_tests Suite=faults
  return 0
}

long_simulation() {
  step more-seeds "simulator: 300 further seeds" simulate --seeds 300 --seed 37
  step all-bugs "simulator: all planted bugs" simulate --bugs
}
property_tests() {
  unit_tests Suite=properties\|Size=Scaled
  integration_tests Suite=properties
}
run_properties() {
  install_kafka --current
  build || return
  # Some property tests of the gate run again, with more cases.
  local -x ANALYTICS_SCALE=${ANALYTICS_SCALE:-6}
  side_by_side long_simulation property_tests
  repeat_timeouts
  return 0
}

install_wheel() (
  # shellcheck source=tests/packaging/installed.sh
  . tests/packaging/installed.sh
  python3 -B deploy/wheel/wheel_builder.py "$(native_runtime)" "$work" .run/build && pip_install "$work/venv" "$work"/*.whl
)
run_manual() {
  has_packages python3-aiohttp python3-sklearn python3-venv || return 0
  install_kafka --current
  build && publish && step venv "installation of the wheel" install_wheel || return
  export ANALYTICS_TEST_VENV=$work/venv
  integration_tests Suite=manual
  return 0
}

fresh_clone() { step clone "a fresh clone" tests/packaging/check-clone.sh; }
packages() { publish && step packages "packages" tests/packaging/check-packages.sh --build .run/build; }
run_packaging() {
  # Users have the runtime's default.
  local -x DOTNET_EnableWriteXorExecute=1
  has_packages python3-venv || return 0
  side_by_side fresh_clone packages
  step service "systemd service" tests/packaging/check-service.sh
  return 0
}

postgresql_versions=(14 18)
run_versions() {
  local version
  if ! have_command micromamba; then
    step "$part" "$part" skip "$part" "micromamba is not installed"
    return 0
  fi
  install_kafka --current
  step versions-install "installation of PostgreSQL and Python" install_versions && build || return
  local -x ANALYTICS_TEST_VERSIONS=$root/.run/versions
  unit_tests Suite=versions
  integration_tests Suite=versions
  for version in "${postgresql_versions[@]}"; do
    local programs=$ANALYTICS_TEST_VERSIONS/postgresql-$version/bin
    ANALYTICS_TEST_POSTGRESQL=$programs PATH=$programs:$PATH \
      run_tests "$part PostgreSQL $version" Analytics.Actors.Tests "FullyQualifiedName~Analytics.Actors.Tests.Storage&FullyQualifiedName!~Sqlite&$gate_filter"
  done
  return 0
}

run_benchmarks() {
  install_kafka --current
  build && publish && precompile_workshop || return
  integration_tests Suite=benchmarks
  return 0
}

# Measures with the runtime settings that users have. With an empty threshold, each program uses its own.
with_default_runtime() { DOTNET_TC_CallCountThreshold='' DOTNET_EnableWriteXorExecute=1 DOTNET_GCgen0size=0 "$@"; }
one_at_a_time=xUnit.ParallelizeTestCollections=false

run_timing() {
  install_kafka --current
  build && publish || return
  with_default_runtime unit_tests Suite=timing "$one_at_a_time"
  with_default_runtime integration_tests Suite=timing "$one_at_a_time"
  with_default_runtime repeat_timeouts
  return 0
}

published_release() { printenv ANALYTICS_TEST_PUBLISHED_RELEASE | grep . || tests/build-release.sh --published; }
publish_release() { step published-release "self-contained build of the last release" published_release; }
print_figures() {
  printf '%-62s%14s%14s%7s  %s\n' figure 'last release' 'this version' ratio goal
  sort "$ANALYTICS_TEST_FIGURES"
}
run_performance() {
  install_kafka --current
  build || return
  side_by_side publish_release publish
  passed publish && passed published-release && precompile_workshop || return
  local -x ANALYTICS_TEST_FIGURES=$work/figures ANALYTICS_TEST_PUBLISHED_RELEASE
  ANALYTICS_TEST_PUBLISHED_RELEASE=$(tail -n 1 "$results/published-release.log")
  with_default_runtime integration_tests Suite=performance "$one_at_a_time"
  with_default_runtime repeat_timeouts
  step figures "figures beside the last release" print_figures
  return 0
}
