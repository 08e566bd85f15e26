#!/usr/bin/env bash
# Builds the manual as a website in .run/site. Any warning fails the build.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
# shellcheck source=deploy/scripts/requirements.sh
. "$root/deploy/scripts/requirements.sh"
# The help lists the installed themes.
[[ $(mkdocs build --help 2>/dev/null) == *material* ]] || install_packages mkdocs mkdocs-material python3-pymdownx
cd "$root"
PYTHONDONTWRITEBYTECODE=1 mkdocs build --strict
