#!/usr/bin/env bash
# Builds the packages, then uses them as a new user would, in a directory outside the checkout.
set -uo pipefail
root=$(cd "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/../.." && pwd)
# shellcheck source=tests/runner/common.sh
. "$root/tests/runner/common.sh"
usage() {
  cat <<END
Build the packages for this platform and install the tool. Generate a Python module and a C# module, and run both with their tests.
Build and test the sample application against the packages. Then run check-wheel.sh.
All files are in a temporary directory, which is deleted afterwards.

Usage: check-packages.sh [--build FOLDER]

  --build  Output directory of build.sh for the current sources [default: build first]
END
}
build=''
while [ $# -gt 0 ]; do
  case $1 in
    --build) build=$(readlink -f "${2:?--build requires a folder}"); shift ;;
    *) help_or_refuse "$1" ;;
  esac
  shift
done
# shellcheck source=tests/packaging/installed.sh
. "$root/tests/packaging/installed.sh"
require_dotnet
offer_packages python3-venv
can_check "packages" python3-venv || exit 0

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

runtime=$(native_runtime)
demo=(demo --duration 3s --stations 20)

# Use a separate package cache, because previously cached packages may have the same version as the new ones.
# The usual cache supplies only the packages of other projects.
prepare() {
  local cache
  cache=$(dotnet nuget locals global-packages --list | sed 's/^[^:]*: *//')
  mkdir -p "$work/own" "$work/third-party"
  find "${cache%/}/" -mindepth 1 -maxdepth 1 ! -name 'analytics.actors.*' -exec ln -s -t "$work/third-party" {} +
  cat >"$work/own/nuget.config" <<END
<configuration>
  <packageSources><add key="built" value="$work/packages" /></packageSources>
  <fallbackPackageFolders><add key="third-party" value="$work/third-party" /></fallbackPackageFolders>
</configuration>
END
  export NUGET_PACKAGES=$work/cache
}

install_workshop() { # runs the command that the tool prints
  local said
  said=$(analytics bench mix 2>&1)
  [[ $? -eq 2 && $said == *"Install it with: dotnet tool install "* ]] || { printf '%s\n' "$said"; return 1; }
  eval "${said#*Install it with: }" --source '"$work/packages"'
}

# build.sh has already compiled the libraries, and the tool for this platform.
compiles_nothing_again() {
  ! find "$root"/src/Analytics.Actors.{Core,Engine,Charging,Kafka,Storage,Modules,Samples,Node}/obj/Release "$root/src/Analytics.Actors.Tool/obj/Release/net11.0/$runtime" \
    -name '*.dll' -newer "$work/started" 2>&1 | grep .
}

packs_without_python() {
  local python
  mkdir "$work/no-python" || return
  for python in python python3; do ln -s /bin/false "$work/no-python/$python"; done
  PATH=$work/no-python:$PATH "$root/deploy/scripts/pack.sh" --runtime "$runtime" --no-wheel --output "$work/packages"
}

refuses_unused_build() {
  local output
  output=$("$root/deploy/scripts/pack.sh" --runtime "$runtime" --build "$build" --no-wheel --output "$work/refused" 2>&1) && return 1
  grep -F "Remove --build or --no-wheel" <<<"$output"
}

has_documentation() {
  local library
  for library in Core Engine Charging Kafka Storage Modules Node; do
    has "lib/net11.0/Analytics.Actors.$library.xml" python3 -m zipfile -l "$work/packages/Analytics.Actors.$library".*.nupkg || return
  done
}

# The module's assembly then needs a part of ASP.NET Core that the program itself never loads.
use_mvc_in_module() {
  local folder=cluster-config/modules/TopPower
  sed -i 's|</Project>|<ItemGroup><FrameworkReference Include="Microsoft.AspNetCore.App" /></ItemGroup></Project>|' "$folder/TopPower.csproj" \
    && sed -i 's|PeakKw|Status|; s|known.Max()|new Microsoft.AspNetCore.Mvc.OkResult().StatusCode|' "$folder/TopPower.cs" \
    && dotnet build "$folder" --nologo -v quiet
}

# Follows the manual: a new web project gets the package and the files of the sample, and a test project gets the sample's test.
tests_the_sample() (
  mkdir sample && cd sample || return
  dotnet new web --output Service --no-restore \
    && cp "$root"/tests/Analytics.Actors.Sample/{*.cs,appsettings.json,pipeline.json} Service \
    && dotnet add Service package Analytics.Actors.Node --version "$(version_of Analytics.Actors.Node)" --no-restore \
    && mkdir Tests && cp "$root"/tests/Analytics.Actors.Sample.Tests/*.cs Tests || return
  {
    echo '<Project Sdk="Microsoft.NET.Sdk"><PropertyGroup><TargetFramework>net11.0</TargetFramework><ImplicitUsings>enable</ImplicitUsings></PropertyGroup>'
    echo '<ItemGroup><ProjectReference Include="../Service/Service.csproj" />'
    grep -E '"(Akka.TestKit.Xunit2|Microsoft.NET.Test.Sdk|xunit|xunit.runner.visualstudio)"' "$root/Directory.Packages.props" | sed 's/PackageVersion/PackageReference/'
    echo '</ItemGroup></Project>'
  } >Tests/Tests.csproj
  has "Passed:     1" dotnet test Tests --nologo --disable-build-servers
)

version_of() { # version_of PACKAGE
  basename "$work/packages/$1".*.nupkg .nupkg | sed "s/^$1\.//"
}

tool_has_notices() { # tool_has_notices PACKAGE: takes the package id in lower case
  has_notices "$work/tools/.store/$1"/*/"$1.$runtime"/*/tools/*/"$runtime"
}

if [ -z "$build" ]; then
  build=$work/build
  check "build the program" "$root/deploy/scripts/build.sh" --output "$build"
fi
check "the build has a notice for each library" has_notices "$build"
touch "$work/started"
check "build the NuGet packages without Python" packs_without_python
check "refuse a build without a wheel" refuses_unused_build
check "build the wheel" "$root/deploy/scripts/pack.sh" --runtime "$runtime" --build "$build" --output "$work/wheel"
check "packing reuses the compiled assemblies" compiles_nothing_again
check "the libraries have their XML documentation" has_documentation
prepare
cd "$work/own" || exit 2
check "install the tool" dotnet tool install Analytics.Actors.Tool --source "$work/packages" --tool-path "$work/tools"
PATH=$work/tools:$PATH
check "the tool has a notice for each library" tool_has_notices analytics.actors.tool
check "the tool has the samples" has uptime analytics report --sample
check "generate a Python module" has cluster-config/pipeline.json analytics modules new peak_power
check "test the Python module" python3 -B -m unittest discover cluster-config/modules
check "generate and test a C# module against the packages" tests_a_csharp_module analytics
check "run both modules in the demo" has "ok     top_power was called" has "ok     peak_power was called" analytics "${demo[@]}"
check "build and test the sample application against the packages" tests_the_sample
check "shell completion" complete_by "$work/tools/analytics"
check "install the workshop tool" install_workshop
check "the workshop tool has a notice for each library" tool_has_notices analytics.actors.workshop
check "forward a benchmark to the workshop tool" has "allocated" analytics bench counts --cases main --runs 1
check "use ASP.NET Core MVC in the C# module" use_mvc_in_module
unset NUGET_PACKAGES
venv=$work/venv
"$root/tests/packaging/check-wheel.sh" "$work/wheel" "$venv" || failed=1
echo '{"realTimeData": [{"stationId": "S1", "sendTime": "2025-11-04T10:00:00Z", "gunPower": {"gunNo": ["01"], "outputPowerPerGunMax": [60]}}]}' >one.jsonl
check "run that module with the wheel" has "status: 200" "$venv/bin/analytics" modules try top_power --records one.jsonl
exit "$failed"
