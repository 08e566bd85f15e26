"""Describes an exception of a module for the node."""

from __future__ import annotations

import os
import sys
import traceback
from typing import List

from . import debugging

TRACEBACK_MAX = 16_000


def describe(failure: BaseException, folders: List[str]) -> bytes:
    """Return one line with the error and its place in the module's code, followed by the traceback. A debugger first stops at the error."""
    own = os.path.dirname(os.path.abspath(__file__))

    def is_ours(filename: str) -> bool:
        return os.path.abspath(filename).startswith(own) or "importlib" in filename

    begin = failure.__traceback__
    while begin is not None and is_ours(begin.tb_frame.f_code.co_filename):
        begin = begin.tb_next
    frames = [frame for frame in traceback.extract_tb(begin) if not is_ours(frame.filename)]
    in_module = [frame for frame in frames if any(os.path.abspath(frame.filename).startswith(folder) for folder in folders)]
    theirs = in_module or frames
    message = str(failure)
    if isinstance(failure, SyntaxError) and failure.filename:
        place = f" ({os.path.basename(failure.filename)}:{failure.lineno})"
        message = failure.msg or message
    else:
        place = f" ({os.path.basename(theirs[-1].filename)}:{theirs[-1].lineno}, in {theirs[-1].name})" if theirs else ""
    if isinstance(failure, ModuleNotFoundError):
        place += f"; {_import_remedy(failure.name or '', folders)}"
    line = " ".join(f"{type(failure).__name__}: {message}".split()) if message else type(failure).__name__
    if debugging.is_quit(failure):
        remedy = "the debugger was quit" if debugging.is_attached() else "pdb has no terminal. Use breakpoint() and analytics modules try --debug"
        return f"{line}{place}: {remedy}".encode("utf-8", "replace")
    if debugging.is_attached() and in_module and not isinstance(failure, SystemExit):
        debugging.post_mortem(failure, begin)
        return f"{line}{place}".encode("utf-8", "replace")
    tail = "".join(traceback.format_exception(type(failure), failure, begin))[-TRACEBACK_MAX:]
    return f"{line}{place}\n{tail}".encode("utf-8", "replace")


def _import_remedy(name: str, folders: List[str]) -> str:
    """Return the remedy for a failed import. The name may be a misspelling of one of the module's own files."""
    import difflib

    own = [entry[:-3] for folder in folders if os.path.isdir(folder) for entry in os.listdir(folder) if entry.endswith(".py")]
    near = difflib.get_close_matches(name, own, n=1, cutoff=0.8)
    if near:
        return f"{name}.py was not found in {' or '.join(folders)}. Did you mean {near[0]}.py?"
    return f"install the package for {sys.executable}, or select another interpreter with the module's \"python\" or the node's code.pythons"
