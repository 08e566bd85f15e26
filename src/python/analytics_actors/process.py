"""Prepares the operating system process of a worker. Every call that only Linux has comes with a fallback, so that workers also run on macOS."""

from __future__ import annotations

import contextlib
import os
import signal
import time
from typing import Collection

PR_SET_PDEATHSIG = 1
WATCH_INTERVAL_SECONDS = 1.0

# The limit on open files may be in the billions, and a node's descriptors are far below this number.
DESCRIPTORS_MAX = 1 << 16


def prepare(terminal: Collection[int]) -> None:
    """Detach the worker from the node's resources and signals. ``terminal`` has the descriptors of a debugger, and is usually empty."""
    close_inherited({0, 1, 2, *terminal})
    lower_priority()
    raise_oom_score()
    # Ctrl-C in the node's terminal is meant for the node, which then stops its workers. A debugger can read the terminal only in the node's group.
    if not terminal:
        os.setpgid(0, 0)
    # A service manager sends SIGTERM to all processes of the node at once.
    signal.signal(signal.SIGTERM, lambda *_: None)
    if not request_death_signal():
        _start_watchdog()
    if not terminal:
        _kill_group_at_exit()


def close_inherited(kept: Collection[int]) -> None:
    """Close the connections that the node's native libraries leave open in child processes. A worker would keep them alive."""
    for descriptor in _open_descriptors():
        if descriptor not in kept:
            with contextlib.suppress(OSError):
                os.close(descriptor)


def _open_descriptors() -> Collection[int]:
    for folder in "/proc/self/fd", "/dev/fd":
        with contextlib.suppress(OSError):
            return [int(name) for name in os.listdir(folder)]
    return range(DESCRIPTORS_MAX)


def lower_priority() -> None:
    """Give the node priority for the processor."""
    with contextlib.suppress(OSError):
        os.nice(5)


def raise_oom_score() -> None:
    """Make the out-of-memory killer of Linux prefer this process to the node."""
    with contextlib.suppress(OSError, ValueError), open("/proc/self/oom_score_adj", "r+") as score:
        current = int(score.read())
        score.seek(0)
        score.write(str(min(1000, current + 500)))


def request_death_signal() -> bool:
    """Ask Linux to kill this process when the node ends. A module that holds the interpreter lock would never see the end of the pipe."""
    try:
        import ctypes

        return bool(ctypes.CDLL(None).prctl(PR_SET_PDEATHSIG, signal.SIGKILL) == 0)
    except (ImportError, OSError, AttributeError):
        return False


def _kill_group_at_exit() -> None:
    """Start a shell that kills the module's child processes when this process ends. A node that was killed cannot do that."""
    reader, writer = os.pipe()
    # The shell waits for the end of a pipe that only this process holds open. It needs far less memory than another interpreter.
    held = [writer]
    os.register_at_fork(after_in_child=lambda: os.close(held.pop()) if held else None)
    # The resource tracker of multiprocessing ignores SIGTERM, and removes shared memory during the pause.
    script = "trap '' TERM; exec 3<&0 >/dev/null 2>&1; (read line <&3; kill -s TERM 0; sleep 1; kill -s KILL 0) &"
    with contextlib.suppress(OSError):
        os.waitpid(os.posix_spawn("/bin/sh", ["sh", "-c", script], os.environ, file_actions=[(os.POSIX_SPAWN_DUP2, reader, 0)]), 0)
    os.close(reader)


def _start_watchdog() -> None:
    """Start a process that kills this one when the node ends. It is a grandchild, so a module that waits for its children does not see it."""
    node, worker = os.getppid(), os.getpid()
    child = os.fork()
    if child:
        os.waitpid(child, 0)
        return
    try:
        if os.fork() == 0:
            signal.signal(signal.SIGINT, signal.SIG_IGN)
            close_inherited(())
            while _exists(node) and _exists(worker):
                time.sleep(WATCH_INTERVAL_SECONDS)
            if not _exists(node):
                os.kill(worker, signal.SIGKILL)
    finally:
        os._exit(0)


def _exists(process: int) -> bool:
    try:
        os.kill(process, 0)
    except ProcessLookupError:
        return False
    return True
