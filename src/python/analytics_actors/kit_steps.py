"""A run of the test kit that a test drives step by step."""

from __future__ import annotations

import json
import subprocess
import tempfile
import threading
from datetime import datetime, timedelta
from pathlib import Path
from typing import Any, Dict, List, Optional

from . import program
from .call import time_of, unix_ms_of
from .kit_run import Run, refuse_failures, warn_of_losses


class Steps(Run):
    """Send, advance, assert. Virtual time moves only with these steps. A step returns when all the calls that it causes have ended."""

    #: The virtual time. It starts at the timestamp of the first record, or else at 2025-11-04 03:00 UTC.
    now: datetime

    def __init__(self, pipeline: Path, expect_failures: bool) -> None:
        super().__init__([])
        self._expects_failures = expect_failures
        self._turn = threading.Lock()
        command = [*program.command(pipeline), "trace", "--pipeline", str(pipeline), "--records", "-", "--steps"]
        # Nobody reads the messages during a step, so a pipe could fill up. In this mode, reading does not move the place for writing.
        self._messages = tempfile.TemporaryFile("a+b")  # noqa: SIM115
        self._messages_read = 0
        self._process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=self._messages, encoding="utf-8")
        try:
            self._read_step()
        except BaseException:
            self.close()
            raise

    def __enter__(self) -> Steps:
        return self

    def __exit__(self, *failure: object) -> None:
        self.close()

    def send(self, topic: str, value: Any, key: Optional[str] = None, timestamp: Optional[datetime] = None) -> None:
        """Send a record, by default at ``now``. A later timestamp advances the time first. The value None sends a tombstone."""
        record = {"topic": topic, "value": value}
        if key is not None:
            record["key"] = key
        if timestamp is not None:
            record["timestamp"] = unix_ms_of(timestamp)
        self._run(record)

    def advance(self, duration: timedelta) -> None:
        """Advance the virtual time, and fire the timers that are due by then."""
        self._run({"advance": duration // timedelta(milliseconds=1)})

    async def send_async(self, topic: str, value: Any, key: Optional[str] = None, timestamp: Optional[datetime] = None) -> None:
        """Like ``send``, while the test's event loop keeps running, for example to answer a module's HTTP request."""
        import asyncio

        await asyncio.to_thread(self.send, topic, value, key, timestamp)

    async def advance_async(self, duration: timedelta) -> None:
        """Like ``advance``, while the test's event loop keeps running."""
        import asyncio

        await asyncio.to_thread(self.advance, duration)

    def close(self) -> None:
        """Stop the program and its workers. The queries remain usable."""
        if self._messages.closed:
            return
        if self._turn.locked():
            self._process.terminate()
        with self._turn:
            self._process.communicate()
            self._messages.close()

    def _run(self, step: Dict[str, Any]) -> None:
        with self._turn:
            print(json.dumps(step), file=self._process.stdin, flush=True)
            effects = self._read_step()
        if not self._expects_failures:
            refuse_failures(effects)

    def _read_step(self) -> List[Dict[str, Any]]:
        first = len(self.effects)
        for line in self._process.stdout or ():
            effect = json.loads(line)
            if effect["event"] != "step":
                self.effects.append(effect)
                continue
            self.now = time_of(effect["time"])
            warn_of_losses(self._new_messages())
            if "error" in effect:
                raise ValueError(effect["error"])
            return self.effects[first:]
        self._process.wait()
        raise RuntimeError(f"analytics trace failed: {self._new_messages().strip()}")

    def _new_messages(self) -> str:
        self._messages.seek(self._messages_read)
        messages = self._messages.read()
        self._messages_read += len(messages)
        return messages.decode(errors="replace")
