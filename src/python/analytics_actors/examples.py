"""Training examples: the inputs that a module would have received for past records, as ``analytics export`` writes them.

The program ``analytics`` builds the inputs with the same code as a node. It is found in the same way as for ``analytics_actors.testing``.
"""

from __future__ import annotations

import json
import os
import subprocess
import sys
import threading
from collections import deque
from dataclasses import dataclass
from datetime import datetime
from pathlib import Path
from typing import IO, Any, Deque, Dict, Generator, List, Optional, Union

from . import program
from .arrays import restore_arrays

__all__ = ["Example", "ExportError", "examples"]

FilePath = Union[str, "os.PathLike[str]"]

_MESSAGE_LINES_MAX = 50
_STOP_SECONDS = 5


class ExportError(RuntimeError):
    """``analytics export`` failed. The message contains the command's error."""


@dataclass(frozen=True)
class Example:
    """One call of the module."""

    station: str
    #: The time of the call, in UTC.
    time: datetime
    batch_id: Optional[str]
    #: The dict that the module would have received. It has NumPy arrays if the module declares ``"arrays": "numpy"``.
    input: Dict[str, Any]
    #: For a module with ``forecast``: the measured value of each period after ``origin``, or None for a period without one.
    label: Optional[List[Optional[float]]] = None
    #: For a module with ``forecast``: the start of the input's newest period, in UTC.
    origin: Optional[datetime] = None
    #: For a module with ``forecast``: False while the window reaches back before the station's first measurement.
    window_full: Optional[bool] = None


def examples(
    module: str,
    records: Optional[FilePath] = None,
    *,
    since: Optional[str] = None,
    until: Optional[str] = None,
    every: Optional[str] = None,
    pipeline: Optional[FilePath] = None,
    topic: Optional[str] = None,
    encoding: Optional[str] = None,
    address: Optional[str] = None,
    bootstrap: Optional[str] = None,
    quiet: bool = False,
) -> Generator[Example, None, None]:
    """Yields the examples of a module one at a time, so the history does not have to fit into memory.

    The command starts with the first iteration. It stops when the iterator is closed or garbage-collected.

    :param module: the module's name in the pipeline. Its code does not have to exist yet.
    :param records: a CSV, Parquet or JSON Lines file. Pass either ``records`` or ``since``.
    :param since: read from Kafka, beginning at this time or this long ago, such as ``"30d"``.
    :param every: keep each station's first input per interval, such as ``"6h"``.
    :param quiet: do not copy the command's progress and its count of dead letters to ``sys.stderr``.
    :raises ExportError: during the iteration, if the command fails.

    The other parameters are the options of ``analytics export`` with the same names.
    """
    if (records is None) == (since is None):
        raise ValueError("Pass either records=FILE or since=TIME.")
    options = {
        "module": module, "records": records, "since": since, "until": until, "every": every, "pipeline": pipeline, "topic": topic,
        "encoding": encoding, "address": address, "bootstrap": bootstrap, "out": "-",
    }
    arguments = [f"--{name}={os.fspath(value)}" for name, value in options.items() if value is not None]
    return _read([*program.command(Path(pipeline or "cluster-config/pipeline.json")), "export", *arguments], quiet)


def _read(command: List[str], quiet: bool) -> Generator[Example, None, None]:
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process:
        assert process.stdout is not None
        messages: Deque[str] = deque(maxlen=_MESSAGE_LINES_MAX)
        # The command would block on a full pipe if nothing read its standard error.
        reader = threading.Thread(target=_collect, args=(process.stderr, messages, None if quiet else sys.stderr), daemon=True)
        reader.start()
        try:
            for line in process.stdout:
                # A line without its end was cut off by a failure, which the exit code reports.
                if line.endswith(b"\n"):
                    yield _example(json.loads(line))
            process.wait()
        finally:
            _stop(process)
            reader.join(_STOP_SECONDS)
    if process.returncode != 0:
        raise ExportError(f"analytics export failed with exit code {process.returncode}:\n{''.join(messages).strip()}")


def _collect(errors: IO[bytes], messages: Deque[str], echo: Optional[IO[str]]) -> None:
    for line in errors:
        messages.append(line.decode("utf-8", "replace"))
        if echo is not None and not messages[-1].startswith("The command was interrupted"):
            echo.write(messages[-1])


def _stop(process: "subprocess.Popen[bytes]") -> None:
    if process.poll() is not None:
        return
    # SIGTERM lets the command stop the processes of dependencies. It handles the signal only if it is not blocked on its output.
    process.terminate()
    assert process.stdout is not None
    process.stdout.close()
    try:
        process.wait(_STOP_SECONDS)
    except subprocess.TimeoutExpired:
        process.kill()
        process.wait()


def _example(row: Dict[str, Any]) -> Example:
    origin = _time(row["origin"]) if row.get("origin") else None
    module_input = restore_arrays(row["input"], row.get("arrays", ()))
    return Example(row["station"], _time(row["time"]), row["batch_id"], module_input, row.get("label"), origin, row.get("window_full"))


def _time(text: str) -> datetime:
    # Python accepts the suffix Z only from version 3.11.
    return datetime.fromisoformat(text.replace("Z", "+00:00"))
