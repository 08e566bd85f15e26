"""A process that runs the calls of one module for a node.

The node writes messages to its standard input and reads the answers from its standard output; both are moved away before the
module's code is loaded, so that what it prints goes to the node's log. A message is a header (kind, number of the call,
length) and so many bytes. Several calls may stand in the pipe: they begin in order, as many at once as there are threads, and
each is answered before its thread takes the next one. So the node knows which ones ran when a process dies.

The main thread loads the module and runs its calls, as in a script. Another thread reads the messages.

It ends with its standard input: also when the node was killed.
"""

from __future__ import annotations

import collections
import contextlib
import contextvars
import json
import os
import queue
import signal
import struct
import sys
import threading
import time
from typing import Any, Dict, Iterator, List, Optional, Tuple, Union

from . import _traceparent, debugging, losses, process
from .contexts import event_loop, with_current_options
from .errors import describe
from .loading import Call, load_module
from .protocol import CALL, CANCEL, ERROR, FAILED, FORKED, HAS_STATE, LOSS, READY, RECALL, RETURNED, TRACED_CALL, encode_reply, split_state

HEADER = struct.Struct("<BII")

# An answer also tells for how many microseconds its call ran.
ANSWER = struct.Struct("<BIII")

# What stands before the input of a call that is of a trace.
TRACEPARENT_BYTES = 55

MICROSECONDS_MAX = 0xFFFFFFFF
SECONDS_MAX = MICROSECONDS_MAX / 1e6
END_LIMIT_SECONDS = 5.0


class Channel:
    """The two pipes to the node, out of the module's reach."""

    def __init__(self) -> None:
        self._incoming = os.fdopen(os.dup(0), "rb", 1 << 16)
        self._outgoing = os.dup(1)
        self._writing = threading.Lock()
        self._is_parent = True
        nothing = os.open(os.devnull, os.O_RDONLY)
        os.dup2(nothing, 0)
        os.close(nothing)
        os.dup2(2, 1)
        if hasattr(sys.stdout, "reconfigure"):
            sys.stdout.reconfigure(line_buffering=True)
        self._mask = threading.local()
        os.register_at_fork(before=self._hold, after_in_parent=self._tell, after_in_child=self._leave)

    def read(self) -> Optional[Tuple[int, int, bytes]]:
        """The next message; None when the node has closed the pipe, or is gone."""
        header = self._incoming.read(HEADER.size)
        if len(header) < HEADER.size:
            return None
        kind, number, length = HEADER.unpack(header)
        payload = self._incoming.read(length) if length else b""
        return (kind, number, payload) if len(payload) == length else None

    def messages(self) -> Iterator[Tuple[int, int, bytes]]:
        """Yield the messages until the pipe closes. Parsing all buffered messages at once is much faster than one read per message."""
        unpack, header_bytes = HEADER.unpack_from, HEADER.size
        while data := self._incoming.peek():
            start, size = 0, len(data)
            while start + header_bytes <= size:
                kind, number, length = unpack(data, start)
                end = start + header_bytes + length
                if end > size:
                    break
                yield kind, number, data[start + header_bytes:end]
                start = end
            if start:
                self._incoming.read(start)
            elif message := self.read():
                yield message

    def write(self, kind: int, number: int, payload: bytes = b"", seconds: float = 0.0) -> None:
        message = ANSWER.pack(kind, number, int(seconds * 1e6) if seconds < SECONDS_MAX else MICROSECONDS_MAX, len(payload)) + payload
        with self._writing:
            if not self._is_parent:
                # A fork of the module's came back from the call as if it were the worker.
                os._exit(0)
            written = os.write(self._outgoing, message)
            while written < len(message):
                written += os.write(self._outgoing, memoryview(message)[written:])

    # A fork still has the worker's own handling of SIGTERM, which would swallow one that it is sent at once: it waits until that is gone.
    def _hold(self) -> None:
        self._mask.before = signal.pthread_sigmask(signal.SIG_BLOCK, (signal.SIGTERM,))

    def _release(self) -> None:
        signal.pthread_sigmask(signal.SIG_SETMASK, self._mask.before)

    def _tell(self) -> None:
        self._release()
        if self._is_parent:
            self.write(FORKED, 0)

    # What a fork holds open, the node would take for a living worker. Other threads, and locks that they held, are gone there.
    def _leave(self) -> None:
        if self._is_parent:
            self._is_parent = False
            signal.signal(signal.SIGTERM, signal.SIG_DFL)
            self._writing = threading.Lock()
            os.close(self._outgoing)
            os.close(self._incoming.fileno())
        self._release()


class Threads:
    """Runs a function that returns its result: as many calls at once as there are threads."""

    def __init__(self, channel: Channel, call: Call, folders: List[str], threads: int) -> None:
        self._channel, self._call, self._folders = channel, call, folders
        self._waiting: "queue.SimpleQueue[Optional[Tuple[int, bytes, bytes, Optional[str]]]]" = queue.SimpleQueue()
        self.running = 0
        self._threads = threads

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
        for _ in range(self._threads):
            self._waiting.put(None)

    def begin(self, number: int, payload: bytes, state: bytes, trace: Optional[str] = None) -> None:
        self._waiting.put((number, payload, state, trace))

    def cancel(self, number: int) -> None:
        """A thread cannot be stopped: the node ends the process where the call does not end by itself."""

    def recall(self) -> None:
        while True:
            try:
                number = self._waiting.get_nowait()[0]
            except queue.Empty:
                return
            self._channel.write(RETURNED, number)

    def _work(self) -> None:
        take, call, write, clock = self._waiting.get, self._call, self._channel.write, time.perf_counter
        last_trace = None
        for number, payload, state, trace in iter(take, None):
            if trace is not last_trace:
                _traceparent.set(last_trace := trace)
            self.running += 1
            begun = clock()
            try:
                kind, reply = encode_reply(call(payload, state))
            except BaseException as failure:
                kind, reply = ERROR, describe(failure, self._folders)
            # The node may close the channel as soon as it has the reply. A call that still counted would skip the exit handlers.
            self.running -= 1
            write(kind, number, reply, clock() - begun)


class Coroutines:
    """The same for an async function, on one event loop; its calls can be cancelled."""

    def __init__(self, channel: Channel, call: Call, folders: List[str], threads: int, loop: Any = None) -> None:
        self._channel, self._call, self._folders, self._limit = channel, call, folders, threads
        self._loop = loop or event_loop()
        self._context = contextvars.copy_context()
        self._stopped = threading.Event()
        self._waiting: "collections.deque[Tuple[int, bytes, bytes, Optional[str]]]" = collections.deque()
        self._is_told = False
        self._tasks: Dict[int, Any] = {}

    def run(self) -> None:
        """Run the calls until ``stop``."""
        while True:
            try:
                return self._loop.run_forever()
            except KeyboardInterrupt:
                if not self._tasks:
                    raise
                # For a debugger, the cancellation raises an exception at the place where the module waits.
                for task in self._tasks.values():
                    task.cancel()
            except RuntimeError:
                if not self._loop.is_running():
                    raise
                # A thread of the module has just begun to run the loop, and thus runs the calls.
                self._stopped.wait()
                return

    def stop(self) -> None:
        self._stopped.set()
        self._loop.call_soon_threadsafe(self._loop.stop)

    @property
    def running(self) -> int:
        return len(self._tasks)

    def begin(self, number: int, payload: bytes, state: bytes, trace: Optional[str] = None) -> None:
        self._waiting.append((number, payload, state, trace))
        # Waking the loop costs more than a short call: once for all that come together.
        if not self._is_told:
            self._is_told = True
            self._loop.call_soon_threadsafe(self._next)

    def cancel(self, number: int) -> None:
        self._loop.call_soon_threadsafe(lambda: self._tasks[number].cancel() if number in self._tasks else None)

    def recall(self) -> None:
        self._loop.call_soon_threadsafe(self._return)

    def _next(self) -> None:
        self._is_told = False
        while self._waiting and len(self._tasks) < self._limit:
            number, payload, state, trace = self._waiting.popleft()
            self._tasks[number] = self._context.run(self._loop.create_task, self._run(number, payload, state, trace))

    def _return(self) -> None:
        while self._waiting:
            self._channel.write(RETURNED, self._waiting.popleft()[0])

    async def _run(self, number: int, payload: bytes, state: bytes, trace: Optional[str]) -> None:
        _traceparent.set(trace)
        begun = time.perf_counter()
        try:
            kind, reply = encode_reply(await self._call(payload, state))
        except BaseException as failure:
            kind, reply = ERROR, describe(failure, self._folders)
        # As in Threads, the call must stop counting as running before its reply.
        del self._tasks[number]
        self._channel.write(kind, number, reply, time.perf_counter() - begun)
        self._next()


def serve(channel: Channel) -> None:
    message = channel.read()
    if message is None:
        return
    definition = json.loads(message[2])
    folders: List[str] = [os.path.abspath(folder) for folder in definition["folders"]]
    sys.path[:0] = folders
    try:
        module = load_module(definition, folders[0])
    except BaseException as failure:
        channel.write(FAILED, 0, describe(failure, folders))
        return
    losses.report_once(lambda loss: channel.write(LOSS, 0, "\n".join(loss).encode("utf-8", "replace")))
    threads = definition["threads"]
    calls = Coroutines(channel, module.call, folders, threads, module.loop) if module.is_async else Threads(channel, module.call, folders, threads)
    channel.write(READY, 0, json.dumps(module.report).encode())
    threading.Thread(target=_receive, args=(channel, calls), name="messages", daemon=True).start()
    calls.run()


def _receive(channel: Channel, calls: Union[Threads, Coroutines]) -> None:
    # A signal must interrupt the module's code, and not this thread.
    signal.pthread_sigmask(signal.SIG_BLOCK, signal.valid_signals())
    try:
        _dispatch(channel, calls)
    except BaseException:
        sys.excepthook(*sys.exc_info())
        os._exit(1)
    if calls.running:
        # Nobody waits for them any more.
        os._exit(0)
    calls.stop()


def _dispatch(channel: Channel, calls: Union[Threads, Coroutines]) -> None:
    for kind, number, payload in channel.messages():
        state = b""
        if kind & HAS_STATE:
            kind ^= HAS_STATE
            state, payload = split_state(payload)
        if kind == CALL:
            calls.begin(number, payload, state)
        elif kind == TRACED_CALL:
            calls.begin(number, payload[TRACEPARENT_BYTES:], state, payload[:TRACEPARENT_BYTES].decode("ascii"))
        elif kind == CANCEL:
            calls.cancel(number)
        elif kind == RECALL:
            calls.recall()


def __getattr__(name: str) -> Any:
    """Provide the names of earlier releases."""
    from . import worker_compat

    if name not in worker_compat.__all__:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    return getattr(worker_compat, name)


def main() -> None:
    # The arguments are the module's name and, for a debugger, the descriptors of its input and its output.
    terminal = [int(descriptor) for descriptor in sys.argv[2:]]
    process.prepare(terminal)
    sys.dont_write_bytecode = True
    channel = Channel()
    if terminal:
        debugging.attach(*terminal)
    else:
        debugging.skip_breakpoints(sys.argv[1])
    # Ctrl-C reaches only a debugged worker. Outside the module's code, it stops the whole command.
    with contextlib.suppress(KeyboardInterrupt):
        serve(channel)
    # What the module has registered to run at the end may take its time, but not for ever.
    last = threading.Timer(END_LIMIT_SECONDS, os._exit, (0,))
    last.daemon = True
    last.start()
