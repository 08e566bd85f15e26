"""Makes the package analytics_actors importable for the tests in this folder. A node provides the package to modules itself."""

import sys
from pathlib import Path

ROOT: Path = Path(__file__).resolve().parents[2]
# The package is in src/python in a clone, and in python in an installation.
sys.path[:0] = [str(folder) for folder in (ROOT / "src" / "python", ROOT / "python") if folder.is_dir()]
