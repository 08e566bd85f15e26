"""The event loop of the test kit. A worker has one loop for ``load`` and all calls, and clients such as HTTP sessions are bound to it."""

from __future__ import annotations

import atexit
import sys
import threading
from typing import Any, Awaitable, TypeVar

Value = TypeVar("Value")

_per_thread = threading.local()


def run_async(awaitable: Awaitable[Value]) -> Value:
    """Await a value, such as ``load(settings)``, on the event loop that ``call`` and ``call_vectorized`` use."""
    if not hasattr(_per_thread, "loop"):
        import asyncio

        _per_thread.loop = asyncio.new_event_loop()
        atexit.register(_close, _per_thread.loop)
    value: Value = _per_thread.loop.run_until_complete(awaitable)
    return value


def _close(loop: Any) -> None:
    from .cleanup import Cleanup

    # A test calls the module's unload itself.
    Cleanup(loop, [], lambda failure: print(failure.decode(), file=sys.stderr)).run(lambda: None)
    loop.close()
