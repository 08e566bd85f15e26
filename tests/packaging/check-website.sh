#!/usr/bin/env bash
# Builds the manual as a website in .run/site. Any warning fails the build.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
# shellcheck source=tests/runner/common.sh
. "$root/tests/runner/common.sh"
offer_packages "${website_packages[@]}"
can_check "website" "${website_packages[@]}" || exit 0
cd "$root"
PYTHONDONTWRITEBYTECODE=1 mkdocs build --strict
