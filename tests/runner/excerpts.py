"""Selects the lines of messages and logs that explain a failure. CI keeps only the end of the output, so the summary repeats them."""

from __future__ import annotations

import json
import re
from pathlib import Path

from trx import TestResult

MESSAGE_LINES = 8
LINES_PER_LOG = 4
LOGS_PER_TEST = 6

PROBLEM = re.compile(r"\b(WARN|WARNING|ERROR|CRITICAL|FATAL|PANIC)\b|Unhandled exception|Traceback")


def read_lines(file: Path) -> list[str]:
    text = file.read_text(encoding="utf-8", errors="replace") if file.exists() else ""
    return [line.rstrip() for line in text.splitlines() if line.strip()]


def check_excerpt(log: Path) -> list[str]:
    """Returns the lines from the first failed check on, or else the last lines."""
    lines = read_lines(log)
    starts = (number for number, line in enumerate(lines) if re.match(r"FAILED  |FAIL: |ERROR: |seed \d+: ", line))
    first = next(starts, max(0, len(lines) - MESSAGE_LINES))
    return lines[first:first + MESSAGE_LINES]


def test_excerpt(test: TestResult, logs: Path) -> list[str]:
    """Returns the start of the message, the innermost stack frame in a test project, and the last problems in the test's logs."""
    message = [line.rstrip() for line in test.message.splitlines() if line.strip()]
    frames = [frame for frame in test.stack_trace.splitlines() if "/tests/" in frame and "/Support/" not in frame]
    return message[:MESSAGE_LINES] + [f"at {frame.rpartition('/')[2]}" for frame in frames[:1]] + log_excerpt(test.method, logs)


def log_excerpt(method: str, logs: Path) -> list[str]:
    # The folder of the class has the logs of what its constructor has started.
    folders = [logs / method, logs / method.rpartition(".")[0]]
    files = [file for folder in folders for file in sorted(folder.glob("*.log"), key=lambda file: file.stat().st_mtime, reverse=True)]
    excerpt = []
    for file in files[:LOGS_PER_TEST]:
        lines = read_lines(file)
        problems = [line for line in lines if PROBLEM.search(line)]
        excerpt.append(f"{file.relative_to(logs.parent)}:")
        excerpt.extend(f"  {shorten(line)}" for line in (problems or lines)[-LINES_PER_LOG:])
    return excerpt


def shorten(line: str) -> str:
    """Returns a node's JSON log entry as one line of text, and any other line unchanged."""
    try:
        entry = json.loads(line)
        return f"{entry['timestamp']} {entry['level']} {entry['message']}".replace("\n", " ")
    except (ValueError, TypeError, KeyError):
        return line
