"""Gives a module's calls the options that its import and its function ``load`` have set. Python keeps many options per thread or per task."""

from __future__ import annotations

import contextvars
import functools
import sys
import warnings
from typing import Any, Awaitable, Callable

#: The libraries that keep options per thread. Each function reads the options, and returns a function that sets them.
_LIBRARIES: dict[str, Callable[[Any], Callable[[], Any]]] = {
    "decimal": lambda decimal: functools.partial(decimal.setcontext, decimal.getcontext().copy()),
    "numpy": lambda numpy: functools.partial(numpy.seterr, **numpy.geterr()),
    "sklearn": lambda sklearn: functools.partial(sklearn.set_config, **sklearn.get_config()),
}


def with_current_options(work: Callable[[], None]) -> Callable[[], None]:
    """Return the target for one new thread, which runs ``work`` with the options of the current thread."""
    setters = [read(sys.modules[name]) for name, read in _LIBRARIES.items() if sys.modules.get(name)]

    def run() -> None:
        for setter in setters:
            setter()
        work()

    context = contextvars.copy_context()
    return lambda: context.run(run)


def event_loop() -> Any:
    """Return the event loop of the main thread. The module may already have bound its clients to that loop, or may run it in a thread."""
    # Importing asyncio is slow, and most modules do not need it.
    import asyncio

    try:
        with warnings.catch_warnings():
            warnings.simplefilter("ignore", DeprecationWarning)
            loop = asyncio.get_event_loop()
        if not loop.is_closed() and not loop.is_running():
            return loop
    except RuntimeError:
        # The thread has no loop.
        pass
    loop = asyncio.new_event_loop()
    asyncio.set_event_loop(loop)
    return loop


def run_in_current_context(awaitable: Awaitable[Any]) -> Any:
    """Await a value, keep the context variables that its task has set, and return the event loop."""
    async def run() -> contextvars.Context:
        await awaitable
        return contextvars.copy_context()

    loop = event_loop()
    for variable, value in loop.run_until_complete(run()).items():
        variable.set(value)
    return loop
