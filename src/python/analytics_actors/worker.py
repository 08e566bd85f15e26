"""A process that runs the calls of one module for a node.

The node writes messages to its standard input and reads the answers from its standard output; both are moved away before the
module's code is loaded, so that what it prints goes to the node's log. A message is a header (kind, number of the call,
length) and so many bytes. Several calls may stand in the pipe: they begin in order, as many at once as there are threads, and
each is answered before its thread takes the next one. So the node knows which ones ran when a process dies.

The main thread loads the module and runs its calls, as in a script. Another thread reads the messages.

It ends with its standard input: also when the node was killed.
"""

from __future__ import annotations

import contextlib
import json
import os
import signal
import struct
import sys
import threading
from typing import Any, Iterator, List, Optional, Tuple, Union

from . import cleanup, debugging, losses, process
from .errors import describe
from .loading import LoadedModule, load_module
from .protocol import CALL, CANCEL, CLEANUP_FAILED, FAILED, FORKED, HAS_STATE, LOSS, READY, RECALL, TRACED_CALL, split_state
from .runners import Calls, Coroutines, Threads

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

    def bursts(self) -> Iterator[List[Tuple[int, int, bytes]]]:
        """Yield the messages that arrive together, until the pipe closes. Parsing all buffered messages at once is much faster than one read per message."""
        unpack, header_bytes = HEADER.unpack_from, HEADER.size
        while data := self._incoming.peek():
            start, size = 0, len(data)
            burst = []
            while start + header_bytes <= size:
                kind, number, length = unpack(data, start)
                end = start + header_bytes + length
                if end > size:
                    break
                burst.append((kind, number, data[start + header_bytes:end]))
                start = end
            if start:
                self._incoming.read(start)
                yield burst
            elif message := self.read():
                yield [message]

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
    calls = Calls(channel, module, folders, definition["threads"])
    # Code that blocks its thread must not keep the process alive.
    limit = threading.Timer(cleanup.LIMIT_SECONDS, _give_up, (channel,))
    limit.daemon = True
    channel.write(READY, 0, json.dumps(module.report).encode())
    threading.Thread(target=_receive, args=(channel, calls, module, limit), name="messages", daemon=True).start()
    calls.run()
    cleanup.Cleanup(calls.loop, folders, lambda failure: _report_cleanup(channel, failure)).run(module.unload)
    limit.cancel()


def _report_cleanup(channel: Channel, failure: bytes) -> None:
    # The node may be gone.
    with contextlib.suppress(OSError):
        channel.write(CLEANUP_FAILED, 0, failure)


def _give_up(channel: Channel) -> None:
    _report_cleanup(channel, f"A call, a task or the function unload was still running after {cleanup.LIMIT_SECONDS} s".encode())
    os._exit(0)


def _receive(channel: Channel, calls: Calls, module: LoadedModule, limit: threading.Timer) -> None:
    # A signal must interrupt the module's code, and not this thread.
    signal.pthread_sigmask(signal.SIG_BLOCK, signal.valid_signals())
    try:
        for burst in channel.bursts():
            with calls.lock:
                _dispatch(burst, calls.runner)
    except BaseException:
        sys.excepthook(*sys.exc_info())
        os._exit(1)
    has_cleanup = module.unload is not None or calls.loop is not None
    if calls.runner.running and not has_cleanup:
        # Nobody waits for them any more.
        os._exit(0)
    limit.start()
    calls.stop()


def _dispatch(burst: List[Tuple[int, int, bytes]], runner: Union[Threads, Coroutines]) -> None:
    for kind, number, payload in burst:
        state = b""
        if kind & HAS_STATE:
            kind ^= HAS_STATE
            state, payload = split_state(payload)
        if kind == CALL:
            runner.begin(number, payload, state)
        elif kind == TRACED_CALL:
            runner.begin(number, payload[TRACEPARENT_BYTES:], state, payload[:TRACEPARENT_BYTES].decode("ascii"))
        elif kind == CANCEL:
            runner.cancel(number)
        elif kind == RECALL:
            runner.recall()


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
