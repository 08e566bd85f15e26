"""The behavior of a worker process that only rehearses a deployment."""

from __future__ import annotations

import os
import sys
from typing import Dict, Iterable, List

VARIABLE = "ANALYTICS_REHEARSAL"


def is_rehearsal() -> bool:
    """Return True if this process only compares two versions of a module. Its results and states are discarded, so skip any side effect."""
    return os.environ.get(VARIABLE) == "1"


def library_versions(named: Iterable[str], folder: str) -> Dict[str, str]:
    """Return the versions of the libraries that are loaded, or that the module's import statements name. Deployed files are no libraries."""
    # These imports are slow, and live workers do not need them.
    import sysconfig
    from importlib import metadata

    standard = sysconfig.get_paths()["stdlib"]
    named = set(named)
    # Python 3.9 lacks this function.
    distributions: Dict[str, List[str]] = getattr(metadata, "packages_distributions", dict)() if named else {}
    found: Dict[str, str] = {}
    for name in sorted(named.union(name for name in list(sys.modules) if "." not in name) - {__package__}):
        attributes = getattr(sys.modules.get(name), "__dict__", {})
        file, version = attributes.get("__file__") or "", attributes.get("__version__")
        if file.startswith(folder) or (file.startswith(standard) and "-packages" not in file):
            continue
        if file and isinstance(version, str):
            found[name] = version
        elif name in named:
            for installed in metadata.distributions(name=min(filter(None, distributions.get(name, [])), default=name)):
                found.setdefault(name, str(installed.version))
    return found
