"""The names that earlier releases defined in ``analytics_actors.worker``. That module forwards them to this one."""

from __future__ import annotations

import importlib
import inspect
import sys
import zlib
from typing import Any, Callable, Dict, List, Optional, Tuple

from . import errors, loading, process
from .contexts import event_loop
from .errors import TRACEBACK_MAX
from .loading import Call, LoadedModule
from .protocol import DEFINE, ERROR, NOTHING, RESULT, RETURNED, encode_reply, read_input
from .results import to_json
from .runners import Coroutines, Threads
from .settings import SettingsError, build, declared
from .signatures import signature_of

__all__ = [
    "DEFINE", "NOTHING", "RESULT", "SettingsError", "TRACEBACK_MAX", "bind", "build", "close_inherited", "declared", "end_with_node", "find", "go_behind",
    "go_first", "meant", "read_input", "to_json", "version", "LoadedModule", "MainThread", "Call", "Coroutines", "ERROR", "RETURNED", "Threads",
    "encode_reply",
]

go_behind = process.lower_priority
go_first = process.raise_oom_score
meant = errors._import_remedy


class MainThread:
    """Runs each call in the calling thread."""

    running = 0

    def __init__(self, channel: Any, module: LoadedModule, folders: List[str]) -> None:
        self._channel, self._module, self._folders = channel, module, folders

    def begin(self, number: int, payload: bytes, state: bytes, trace: Optional[str] = None) -> None:
        try:
            returned = self._module.call(payload, state)
            kind, reply = encode_reply(event_loop().run_until_complete(returned) if self._module.is_async else returned)
        except BaseException as failure:
            kind, reply = ERROR, errors.describe(failure, self._folders)
        self._channel.write(kind, number, reply)

    def cancel(self, number: int) -> None:
        """The call has already ended."""

    def recall(self) -> None:
        """No call waits."""


def close_inherited() -> None:
    """Close all file descriptors except the standard streams."""
    process.close_inherited({0, 1, 2})


def end_with_node() -> None:
    """Ask Linux to kill this process when its parent ends."""
    process.request_death_signal()


def find(place: str, name: str) -> loading.Function:
    """Import a module, and return its function."""
    return loading._find(importlib.import_module(place), place, name)


def bind(function: loading.Function, settings: Optional[Dict[str, Any]], tables: Dict[str, Any]) -> Tuple[Callable[[bytes], Any], bool]:
    """Return a function that calls the module with an encoded input, and whether its result must be awaited."""
    signature = signature_of(function)
    takes_settings = loading._takes_settings(signature, settings)
    if settings and not takes_settings:
        raise SettingsError("settings: the module does not accept settings, because it has no parameter \"settings\"")
    keywords = {"settings": build(declared(function), settings or {}, tables)} if takes_settings else {}
    loading._require_callable(function, signature, keywords)
    call = loading._bind(function, keywords)
    is_async = inspect.iscoroutinefunction(function) or inspect.iscoroutinefunction(getattr(function, "__call__", None))
    return lambda payload: call(payload, b""), is_async


def version(place: str) -> str:
    """Return the ``__version__`` of an imported module, or else the CRC-32 of its file."""
    module = sys.modules[place]
    label = getattr(module, "__version__", None)
    if isinstance(label, str):
        return label
    try:
        with open(module.__file__ or "", "rb") as source:
            return f"{zlib.crc32(source.read()):08x}"
    except OSError:
        return ""
