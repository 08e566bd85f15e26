"""Ends a module's work when its worker stops, as ``asyncio.run`` does at the end of a script."""

from __future__ import annotations

import sys
import time
from typing import Any, Awaitable, Callable, Collection, List, Optional, Set

from .awaitables import is_awaitable
from .contexts import event_loop
from .errors import describe

BACKGROUND_SECONDS = 1
UNLOAD_SECONDS = 5
CANCEL_SECONDS = 2

#: The limit for code that blocks its thread. It must be below WorkerGroup.EndLimit.
LIMIT_SECONDS = BACKGROUND_SECONDS + UNLOAD_SECONDS + CANCEL_SECONDS + 1

NAMES_MAX = 5


class Cleanup:
    """Lets the background tasks finish, calls ``unload``, and cancels and awaits the remaining tasks.

    The tasks come first, because they may need the clients that ``unload`` closes. The event loop stays open for the module's exit handlers.
    """

    def __init__(self, loop: Any, folders: List[str], report: Callable[[bytes], None]) -> None:
        """``loop`` is None if the worker has awaited nothing. ``report`` receives the description of each failure."""
        is_usable = loop is None or not (loop.is_running() or loop.is_closed())
        self._loop = loop if is_usable else None
        self._folders, self._report = folders, report

    def run(self, unload: Optional[Callable[[], Any]]) -> None:
        self._finish_background()
        if unload is not None:
            self._unload(unload)
        if self._loop is not None and not self._loop.is_closed():
            self._cancel(self._tasks(), is_expected=unload is not None)
            self._await(self._loop.shutdown_asyncgens(), CANCEL_SECONDS, "An asynchronous generator")

    def _finish_background(self) -> None:
        deadline = time.monotonic() + BACKGROUND_SECONDS
        seen: Set[Any] = set()
        # A task may start further tasks.
        while (tasks := self._tasks()) and time.monotonic() < deadline:
            seen.update(tasks)
            self._wait_for(tasks, deadline - time.monotonic())
        self._report_failures(seen)

    def _tasks(self) -> Collection[Any]:
        if self._loop is None:
            return ()
        # Importing asyncio is slow, and most modules do not need it.
        import asyncio

        return asyncio.all_tasks(self._loop)

    def _wait_for(self, tasks: Collection[Any], seconds: float) -> None:
        if tasks:
            import asyncio

            self._loop.run_until_complete(asyncio.wait(tasks, timeout=seconds))

    def _unload(self, unload: Callable[[], Any]) -> None:
        try:
            returned = unload()
        except BaseException as failure:
            self._report(describe(failure, self._folders))
            return
        if is_awaitable(returned):
            self._loop = self._loop or event_loop()
            self._await(returned, UNLOAD_SECONDS, "The function unload")

    def _await(self, awaitable: Awaitable[Any], seconds: float, subject: str) -> None:
        async def run() -> None:
            # SystemExit would stop the loop.
            try:
                await awaitable
            except (Exception, SystemExit) as failure:
                self._report(describe(failure, self._folders))

        coroutine = run()
        # The list of canceled tasks shows this name.
        coroutine.__qualname__ = getattr(awaitable, "__qualname__", subject)
        task = self._loop.create_task(coroutine)
        self._wait_for([task], seconds)
        if task.cancelled():
            self._report(f"{subject} ended with CancelledError. Catch that error where it awaits a canceled task".encode())
        elif not task.done():
            self._report(f"{subject} did not finish within {seconds} s".encode())

    def _cancel(self, tasks: Collection[Any], is_expected: bool) -> None:
        if not tasks:
            return
        if is_expected:
            print(f"The worker stops, and cancels these tasks: {_names(tasks)}", file=sys.stderr)
        else:
            self._report(f"These tasks were canceled: {_names(tasks)}. Define a function unload that finishes their work".encode())
        for task in tasks:
            task.cancel()
        self._wait_for(tasks, CANCEL_SECONDS)
        if running := [task for task in tasks if not task.done()]:
            self._report(f"These tasks did not end within {CANCEL_SECONDS} s of their cancellation: {_names(running)}".encode())
        self._report_failures(tasks)

    def _report_failures(self, tasks: Collection[Any]) -> None:
        for task in tasks:
            # asyncio clears this flag when the module retrieves the exception, and has no public form of it.
            is_unhandled = getattr(task, "_log_traceback", True)
            if task.done() and not task.cancelled() and is_unhandled and task.exception() is not None:
                self._report(describe(task.exception(), self._folders))


def _names(tasks: Collection[Any]) -> str:
    names = sorted({getattr(task.get_coro(), "__qualname__", task.get_name()) for task in tasks})
    return ", ".join(names[:NAMES_MAX]) + (" and others" if len(names) > NAMES_MAX else "")
