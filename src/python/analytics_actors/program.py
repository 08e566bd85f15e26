"""Finds the program ``analytics``, and starts the copy that a platform wheel contains."""

from __future__ import annotations

import os
import shutil
import signal
import sys
from pathlib import Path
from typing import List

#: Only a platform wheel has this file.
BUNDLED = Path(__file__).with_name("bin") / "analytics"


def command(pipeline: Path) -> List[str]:
    """Return the command that starts the program.

    The candidates are the variable ``ANALYTICS``, the program in this package, the PATH, and a file above the pipeline or the current folder.
    """
    named = os.environ.get("ANALYTICS")
    if not named and BUNDLED.is_file():
        # The environment of a notebook is often not on the PATH.
        return [sys.executable, __file__]
    named = named or shutil.which("analytics")
    if named:
        return [named]
    for folder in [*pipeline.resolve().parents, Path.cwd(), *Path.cwd().parents]:
        if os.access(folder / "analytics", os.X_OK) and (folder / "analytics").is_file():
            return [str(folder / "analytics")]
    raise FileNotFoundError(
        "Cannot find the analytics program on PATH or above the pipeline file. "
        "Install the wheel that contains the program, or set the environment variable ANALYTICS to its path.")


def main() -> None:
    """Replace this process with the bundled program. This function is the entry point of the command ``analytics``."""
    environment = {**os.environ, "ANALYTICS_PYTHON": os.environ.get("ANALYTICS_PYTHON") or sys.executable}
    if sys.argv[0] != __file__:
        environment["ANALYTICS_PROGRAM"] = sys.argv[0]
    # Python ignores these signals, and the program would inherit that.
    for number in signal.SIGPIPE, signal.SIGXFSZ:
        signal.signal(number, signal.SIG_DFL)
    try:
        os.execve(BUNDLED, [str(BUNDLED), *sys.argv[1:]], environment)
    except OSError as failure:
        sys.exit(f"Cannot start {BUNDLED}: {failure.strerror}. Reinstall the wheel for this platform.")


if __name__ == "__main__":
    main()
