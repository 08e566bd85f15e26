"""A test kit: recorded records in, inputs of modules and uploads out, on virtual time, without Kafka and database.

The windows are made by the program ``analytics``, as a node makes them. ``analytics_actors.program.command`` finds it.
"""

from __future__ import annotations

import inspect
import json
import os
import subprocess
from pathlib import Path
from typing import Any, Callable, Dict, Iterable, Mapping, Optional, Union

from . import program
from .arrays import restore_arrays as restore_arrays
from .call import CallContext
from .groups import check_returned, state_of
from .kit_loop import run_async
from .kit_run import Run, refuse_failures, warn_of_losses
from .kit_steps import Steps
from .losses import ConversionWarning, as_warnings
from .results import to_reply
from .saved_input import SavedInput, load_call, load_input
from .state import encode_state, read_state

__all__ = ["ConversionWarning", "Run", "SavedInput", "Steps", "call", "call_vectorized", "load_call", "load_input", "run", "run_async", "start"]

Records = Union[str, "os.PathLike[str]", Iterable[Mapping[str, Any]]]

# So much time passes after the last record: what waits for time is done then.
SETTLE_MS = 60_000


def run(
    records: Records, pipeline: Union[str, "os.PathLike[str]"] = "cluster-config/pipeline.json", topic: Optional[str] = None, expect_failures: bool = False
) -> Run:
    """Runs records through a pipeline. Raises ``AssertionError`` if a call fails after its retries.

    :param records: a file as ``analytics records``, ``kcat -J`` and others write it; or dicts: ``{"topic", "value"}``, and where it matters
        ``"timestamp"`` (ms since 1970), ``"partition"`` and ``"offset"``; or the values alone.
    :param pipeline: the pipeline file; its modules run too, from the folder ``modules`` beside it.
    :param topic: that of values; by default the one of the pipeline that fits them.
    :param expect_failures: return the run although calls have failed. ``Run.failures`` lists them.
    """
    command = [*program.command(Path(pipeline)), "trace", "--pipeline", os.fspath(pipeline), "--advance", f"{SETTLE_MS}ms"]
    command += ["--topic", topic] if topic else []
    lines = ""
    if isinstance(records, (str, os.PathLike)):
        command += ["--records", os.fspath(records)]
    else:
        command += ["--records", "-"]
        lines = "\n".join(json.dumps(_whole(record, number)) for number, record in enumerate(records))
    done = subprocess.run(command, input=lines, capture_output=True, encoding="utf-8", check=False)
    if done.returncode != 0:
        raise RuntimeError(f"analytics trace failed: {done.stderr.strip()}")
    warn_of_losses(done.stderr)
    effects = [json.loads(line) for line in done.stdout.splitlines()]
    if not expect_failures:
        refuse_failures(effects)
    return Run(effects)


def start(pipeline: Union[str, "os.PathLike[str]"] = "cluster-config/pipeline.json", expect_failures: bool = False) -> Steps:
    """Starts a run that the test drives step by step. Use it in a ``with`` statement. The parameters are those of ``run``."""
    return Steps(Path(pipeline), expect_failures)


def call(function: Callable[..., Any], station_id: str, module_input: Mapping[str, Any], state: Dict[str, Any], **keywords: Any) -> Any:
    """Call a module that has a ``state`` parameter as a node does, and return what it returns.

    ``state`` is updated in place with the JSON form that the next call would receive. It is unchanged if the module raises an exception.
    """
    attempt = read_state(encode_state(state))
    returned = function(station_id, module_input, state=attempt, **keywords)
    if inspect.isawaitable(returned):
        returned = run_async(returned)
    with as_warnings(function):
        _check_result(returned)
        saved = read_state(encode_state(attempt))
    state.clear()
    if not _is_forgotten(keywords.get("call")):
        state.update(saved)
    return returned


def call_vectorized(
    function: Callable[..., Any], inputs: Mapping[str, Mapping[str, Any]], state: Optional[Dict[str, Dict[str, Any]]] = None, **keywords: Any
) -> Dict[str, Any]:
    """Call a vectorized module as a node does, check its return value, and return the outcomes by station id.

    Pass ``state`` if the module has that parameter. It is updated in place, except for the stations that fail.
    """
    attempt = None if state is None else {station: read_state(encode_state(state.get(station, {}))) for station in inputs}
    returned = function(dict(inputs), **keywords) if attempt is None else function(dict(inputs), state=attempt, **keywords)
    if inspect.isawaitable(returned):
        returned = run_async(returned)
    check_returned(list(inputs), returned, attempt)
    with as_warnings(function):
        for outcome in returned.values():
            _check_result(outcome)
        if state is not None and attempt is not None:
            succeeded = [station for station in inputs if not isinstance(returned.get(station), BaseException)]
            state.update({station: read_state(encode_state(state_of(attempt, station))) for station in succeeded})
            state.update({station: {} for station in succeeded if _is_forgotten(keywords.get("call", {}).get(station))})
    return dict(returned)


def _is_forgotten(context: Any) -> bool:
    return isinstance(context, CallContext) and context.is_forgotten


def _check_result(returned: Any) -> None:
    """Raise what a node would report as a failed call, and issue the warnings of the conversion."""
    if not isinstance(returned, BaseException):
        to_reply(returned)


def _whole(record: Mapping[str, Any], number: int) -> Mapping[str, Any]:
    if "topic" not in record:
        return record
    return {"partition": 0, "offset": number, "timestamp": 1_762_225_200_000 + number, **record}
