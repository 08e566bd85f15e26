"""A test kit: recorded records in, inputs of modules and uploads out, on virtual time, without Kafka and database.

The windows are made by the program ``analytics``, as a node makes them. ``analytics_actors.program.command`` finds it.
"""

from __future__ import annotations

import inspect
import json
import os
import subprocess
import warnings
from pathlib import Path
from typing import Any, Callable, Dict, Iterable, List, Mapping, Optional, Tuple, Union

from . import program
from .arrays import restore_arrays
from .groups import check_returned, state_of
from .kit_loop import run_async
from .losses import ConversionWarning, as_warnings
from .results import to_reply
from .saved_input import SavedInput, load_input
from .state import encode_state, read_state

__all__ = ["ConversionWarning", "Run", "SavedInput", "call", "call_vectorized", "load_input", "run", "run_async"]

Records = Union[str, "os.PathLike[str]", Iterable[Mapping[str, Any]]]

# So much time passes after the last record: what waits for time is done then.
SETTLE_MS = 60_000

# The text must match ConversionLoss.cs.
_LOSS_PREFIX = "Lossy conversion in module "


class Run:
    """What became of the records."""

    def __init__(self, effects: List[Dict[str, Any]]) -> None:
        self.effects = effects
        """Everything that happened, in order, as ``analytics trace`` tells it."""

    def inputs(self, module: str) -> List[Tuple[str, Dict[str, Any]]]:
        """The calls of a module: (station_id, module_input), as its function gets them."""
        calls = [effect for effect in self.effects if effect["event"] == "call" and effect["module"] == module]
        return [(call["station"], restore_arrays(call["input"], call.get("arrays", ()))) for call in calls]

    def uploads(self, module: str) -> List[Dict[str, Any]]:
        """What went to the module's output topic. For a module with a batch handler, these are the handler's return values."""
        return [effect["value"] for effect in self.effects if effect["event"] == "upload" and effect.get("handler", effect["value"].get("module")) == module]

    def results(self, module: str) -> List[Dict[str, Any]]:
        """The module's results, a station each, ``station_id`` included. For a module with a batch handler, these are the handler's inputs."""
        found: List[Dict[str, Any]] = []
        handled = set()
        for effect in self.effects:
            if effect["event"] == "handler" and effect["module"] == module and (effect["batch"], effect["revision"]) not in handled:
                handled.add((effect["batch"], effect["revision"]))
                found += effect["results"]
            elif effect["event"] == "upload" and "handler" not in effect and (upload := effect["value"]).get("module") == module:
                found += upload.get("stations", upload.get("results", [upload.get("output")]))
        return found

    def handler_calls(self, module: str) -> List[Tuple[str, List[Dict[str, Any]]]]:
        """The calls of a module's batch handler: (batch_id, results). Each retry repeats its batch."""
        return [(effect["batch"], effect["results"]) for effect in self.effects if effect["event"] == "handler" and effect["module"] == module]

    def no_results(self, module: str) -> List[Tuple[str, str]]:
        """The calls of a module that returned ``NoResult``: (station_id, reason)."""
        return [(effect["station"], effect["reason"]) for effect in self.effects if effect["event"] == "nothing" and effect["module"] == module]

    def failures(self, module: str) -> List[Tuple[str, str]]:
        """The calls of a module that failed after their retries: (station_id, reason). A batch handler has the batch id in place of the station."""
        return [(effect["station"], effect["reason"]) for effect in self.effects if effect["event"] == "failed" and effect["module"] == module]

    @property
    def dead_letters(self) -> List[Dict[str, Any]]:
        """What could not be used, with the reason."""
        return [effect for effect in self.effects if effect["event"] == "dead-letter"]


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
    for line in done.stderr.splitlines():
        if line.startswith(_LOSS_PREFIX):
            warnings.warn(line, ConversionWarning, stacklevel=2)
    effects = [json.loads(line) for line in done.stdout.splitlines()]
    failed = next((effect for effect in effects if effect["event"] == "failed"), None)
    if failed and not expect_failures:
        raise AssertionError(
            f"Module {failed['module']} failed for {failed['station']}: {failed['reason']}\nIf the test expects failures, pass expect_failures=True."
        )
    return Run(effects)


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
    return dict(returned)


def _check_result(returned: Any) -> None:
    """Raise what a node would report as a failed call, and issue the warnings of the conversion."""
    if not isinstance(returned, BaseException):
        to_reply(returned)


def _whole(record: Mapping[str, Any], number: int) -> Mapping[str, Any]:
    if "topic" not in record:
        return record
    return {"partition": 0, "offset": number, "timestamp": 1_762_225_200_000 + number, **record}
