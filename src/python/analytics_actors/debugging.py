"""Connects a worker to the terminal of ``analytics modules try --debug``. In every other worker, ``breakpoint()`` only prints a note."""

from __future__ import annotations

import os
import sys
import traceback
from types import TracebackType
from typing import Any, Optional, Set

_is_attached = False


def attach(terminal_input: int, terminal_output: int) -> None:
    """Make the terminal the standard streams, which every debugger uses."""
    global _is_attached
    _is_attached = True
    for source, target in (terminal_input, 0), (terminal_output, 1), (terminal_output, 2):
        os.dup2(source, target)


def skip_breakpoints(module: str) -> None:
    """Without a terminal, pdb would fail the call."""
    reported: Set[str] = set()

    def skip(*arguments: Any, **keywords: Any) -> None:
        frame = sys._getframe(1)
        place = f"{os.path.basename(frame.f_code.co_filename)}:{frame.f_lineno}"
        if place not in reported:
            reported.add(place)
            print(f"Skipped breakpoint() at {place}. It stops only in the call that \"analytics modules try {module} --debug\" prints.", file=sys.stderr)

    if os.environ.get("PYTHONBREAKPOINT") != "0":
        sys.breakpointhook = skip


def is_quit(failure: BaseException) -> bool:
    """Return True if pdb has raised the exception, because the user has quit or because it has no input."""
    # From Python 3.14, pdb calls sys.exit instead of raising BdbQuit.
    if isinstance(failure, SystemExit):
        return any(frame.f_code.co_name == "do_quit" for frame, _ in traceback.walk_tb(failure.__traceback__))
    return isinstance(failure, getattr(sys.modules.get("bdb"), "BdbQuit", ()))


def is_attached() -> bool:
    return _is_attached


def post_mortem(failure: BaseException, frames: Optional[TracebackType]) -> None:
    """Print the traceback, and run pdb in its innermost frame until the user leaves."""
    import pdb

    traceback.print_exception(type(failure), failure, frames)
    print("Entering the post-mortem debugger. Enter \"p NAME\" to print a variable, and \"q\" to quit.", file=sys.stderr)
    pdb.post_mortem(frames)
