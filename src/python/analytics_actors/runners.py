"""Runs the calls of a worker process, on threads or on an event loop."""

from __future__ import annotations

import collections
import contextvars
import functools
import queue
import threading
import time
from typing import TYPE_CHECKING, Any, Awaitable, Callable, Deque, Dict, List, Optional, Tuple, Union

from . import _traceparent
from .awaitables import is_awaitable
from .contexts import event_loop, with_current_options
from .errors import describe
from .loading import Call, LoadedModule
from .protocol import ERROR, RETURNED, encode_reply

if TYPE_CHECKING:
    from .worker import Channel

#: The number of a call, its input, its state and its trace context.
Request = Tuple[int, bytes, bytes, Optional[str]]

#: The number of a call, the awaitable that a regular function has returned for it, and its trace context.
Started = Tuple[int, Awaitable[Any], Optional[str]]


class Threads:
    """Runs a regular function, with one call per thread. It stops by itself when the function returns an awaitable."""

    def __init__(self, channel: Channel, call: Call, folders: List[str], threads: int) -> None:
        self._channel, self._call, self._folders = channel, call, folders
        self._waiting: queue.SimpleQueue[Optional[Request]] = queue.SimpleQueue()
        self._threads = threads
        self.running = 0
        self.started: List[Started] = []

    def run(self) -> None:
        """Run the calls until ``stop``. The main thread is never one of several, because its calls alone would see all that ``load`` has set."""
        if self._threads == 1:
            return self._work()
        threads = [threading.Thread(target=with_current_options(self._work), name=f"call-{number}", daemon=True) for number in range(self._threads)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()

    def stop(self) -> None:
        """Let the running calls finish, and start no other."""
        self.take_waiting()
        self._end_threads(self._threads)

    def begin(self, number: int, payload: bytes, state: bytes, trace: Optional[str] = None) -> None:
        self._waiting.put((number, payload, state, trace))

    def cancel(self, number: int) -> None:
        """A thread cannot be stopped. The node kills the process if the call does not end."""

    def recall(self) -> None:
        for number, *_ in self.take_waiting():
            self._channel.write(RETURNED, number)

    def take_waiting(self) -> List[Request]:
        taken: List[Optional[Request]] = []
        try:
            while True:
                taken.append(self._waiting.get_nowait())
        except queue.Empty:
            self._end_threads(taken.count(None))
        return [request for request in taken if request is not None]

    def _end_threads(self, count: int) -> None:
        for _ in range(count):
            self._waiting.put(None)

    def _work(self) -> None:
        take, call, write, clock = self._waiting.get, self._call, self._channel.write, time.perf_counter
        last_trace = None
        # Python 3.11 specializes a running for loop, but not a while loop with a condition.
        for number, payload, state, trace in iter(take, None):
            if trace is not last_trace:
                _traceparent.set(last_trace := trace)
            self.running += 1
            begun = clock()
            try:
                returned = call(payload, state)
                if is_awaitable(returned):
                    self.started.append((number, returned, trace))
                    return self._end_threads(self._threads - 1)
                kind, reply = encode_reply(returned)
            except BaseException as failure:
                kind, reply = ERROR, describe(failure, self._folders)
            # The node may close the channel as soon as it has the reply. A call that still counted would skip the exit handlers.
            self.running -= 1
            write(kind, number, reply, clock() - begun)


class Coroutines:
    """Runs an async function on one event loop. Its calls can be canceled."""

    def __init__(self, channel: Channel, call: Call, folders: List[str], threads: int, loop: Any = None) -> None:
        self._channel, self._call, self._folders, self._limit = channel, call, folders, threads
        self.loop = loop or event_loop()
        self._context = contextvars.copy_context()
        self._stopped = threading.Event()
        self._waiting: Deque[Request] = collections.deque()
        self._is_woken = False
        self._tasks: Dict[int, Any] = {}

    def run(self) -> None:
        """Run the calls until ``stop``."""
        while True:
            try:
                self.loop.run_forever()
                return
            except KeyboardInterrupt:
                if not self._tasks:
                    raise
                # For a debugger, the cancellation raises an exception at the place where the module waits.
                for task in self._tasks.values():
                    task.cancel()
            except RuntimeError:
                if not self.loop.is_running():
                    raise
                # A thread of the module has just begun to run the loop, and thus runs the calls.
                self._stopped.wait()
                return

    def stop(self) -> None:
        """Cancel the running calls without a reply, and start no other."""
        self._stopped.set()
        self.loop.call_soon_threadsafe(self._abandon)

    @property
    def running(self) -> int:
        return len(self._tasks)

    def begin(self, number: int, payload: bytes, state: bytes, trace: Optional[str] = None) -> None:
        self._waiting.append((number, payload, state, trace))
        # Waking the loop costs more than a short call, so calls that arrive together wake it once.
        if not self._is_woken:
            self._is_woken = True
            self.loop.call_soon_threadsafe(self._next)

    def resume(self, number: int, awaitable: Awaitable[Any], trace: Optional[str]) -> None:
        """Continue a call that has begun on a thread."""
        self.loop.call_soon_threadsafe(self._start, number, lambda: awaitable, trace)

    def cancel(self, number: int) -> None:
        self.loop.call_soon_threadsafe(lambda: self._tasks[number].cancel() if number in self._tasks else None)

    def recall(self) -> None:
        self.loop.call_soon_threadsafe(self._return)

    def _abandon(self) -> None:
        self._waiting.clear()
        while self._tasks:
            self._tasks.popitem()[1].cancel()
        self.loop.stop()

    def _next(self) -> None:
        self._is_woken = False
        while self._waiting and len(self._tasks) < self._limit:
            number, payload, state, trace = self._waiting.popleft()
            self._start(number, functools.partial(self._call, payload, state), trace)

    def _return(self) -> None:
        while self._waiting:
            self._channel.write(RETURNED, self._waiting.popleft()[0])

    def _start(self, number: int, call: Callable[[], Any], trace: Optional[str]) -> None:
        # Importing asyncio is slow, and most modules do not need it.
        import asyncio

        # The constructor bypasses the module's task factory. An eager one would finish the call before the task is registered.
        task = self._context.run(lambda: asyncio.Task(self._run(number, call, trace), loop=self.loop))
        self._tasks[number] = task
        # A task that is canceled before its first step never runs its coroutine.
        task.add_done_callback(lambda _: self._reply(number, ERROR, b"CancelledError", 0.0))

    async def _run(self, number: int, call: Callable[[], Any], trace: Optional[str]) -> None:
        _traceparent.set(trace)
        begun = time.perf_counter()
        try:
            returned = call()
            kind, reply = encode_reply(await returned if is_awaitable(returned) else returned)
        except BaseException as failure:
            kind, reply = ERROR, describe(failure, self._folders)
        # The done callback would wait for the other ready tasks, which may compute for long.
        self._reply(number, kind, reply, time.perf_counter() - begun)

    def _reply(self, number: int, kind: int, reply: bytes, seconds: float) -> None:
        """Send the first outcome of a call. As in Threads, the call stops counting as running before that."""
        if self._tasks.pop(number, None) is None:
            return
        self._channel.write(kind, number, reply, seconds)
        self._next()


class Calls:
    """Runs a module's calls with the runner that fits its function. The first awaitable from a regular function moves all calls to the event loop.

    A regular wrapper of an async function cannot start there, because it may call ``asyncio.run`` itself.
    """

    def __init__(self, channel: Channel, module: LoadedModule, folders: List[str], threads: int) -> None:
        self._module = module
        self._create_coroutines = functools.partial(Coroutines, channel, module.call, folders, threads, module.loop)
        self.runner: Union[Threads, Coroutines] = self._create_coroutines() if module.is_async else Threads(channel, module.call, folders, threads)
        #: Held while ``runner`` receives messages or is replaced.
        self.lock = threading.Lock()
        self._is_stopped = False

    @property
    def loop(self) -> Any:
        """The event loop that ``load`` or the calls have used, or None."""
        return self.runner.loop if isinstance(self.runner, Coroutines) else self._module.loop

    def run(self) -> None:
        """Run the calls until ``stop``."""
        self.runner.run()
        with self.lock:
            threads = self.runner
            if self._is_stopped or not isinstance(threads, Threads):
                return
            self.runner = self._create_coroutines()
            for started in threads.started:
                self.runner.resume(*started)
            for request in threads.take_waiting():
                self.runner.begin(*request)
        self.runner.run()

    def stop(self) -> None:
        with self.lock:
            self._is_stopped = True
            self.runner.stop()
