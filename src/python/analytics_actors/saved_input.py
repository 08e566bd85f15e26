"""Reads the file that ``analytics modules try --save-input`` writes."""

from __future__ import annotations

import json
import os
from typing import Any, Dict, NamedTuple, Union

from .arrays import restore_arrays
from .call import CallContext, time_of


class SavedInput(NamedTuple):
    """The arguments of one call."""

    station_id: str
    #: The dict that the module received. It has NumPy arrays if the module declares ``"arrays": "numpy"``.
    module_input: Dict[str, Any]
    #: The station's private state before the call. It is empty if the module keeps none.
    state: Dict[str, Any]


def load_call(path: Union[str, "os.PathLike[str]"]) -> CallContext:
    """Return a context with the time and the cause of the saved call."""
    cause = _read(path).get("call", {})
    return CallContext(time_of(cause.get("time", 0)), cause.get("topic"), cause.get("timer"))


def load_input(path: Union[str, "os.PathLike[str]"]) -> SavedInput:
    """Return the arguments that ``analytics modules try --save-input PATH`` passed to the module."""
    saved = _read(path)
    return SavedInput(saved["station"], restore_arrays(saved["input"], saved.get("arrays", ())), saved.get("state", {}))


def _read(path: Union[str, "os.PathLike[str]"]) -> Dict[str, Any]:
    advice = "Write the file with: analytics modules try NAME --save-input FILE"
    try:
        with open(path, encoding="utf-8-sig") as file:
            saved = json.load(file)
    except ValueError as wrong:
        raise ValueError(f"{os.fspath(path)} is not a saved input, because it is not one JSON value ({wrong}). {advice}") from None
    if not isinstance(saved, dict) or not isinstance(saved.get("input"), dict) or "station" not in saved:
        raise ValueError(f"{os.fspath(path)} is not a saved input, because it lacks the field \"station\" or \"input\". {advice}")
    return saved
