"""Reads the output of `dotnet test`, and prints the failed tests and a periodic count of all results.

Usage: dotnet test ... --logger "console;verbosity=normal" | progress.py
"""

from __future__ import annotations

import re
import sys
import threading
import time
from collections import Counter, deque

INTERVAL_SECONDS = 15

RESULT = re.compile(r"  (Passed|Failed|Skipped) \S")

# The tests' own output is printed only if the run fails without a failed test, as after a crash of the test host.
LAST_LINES = 40


def main() -> None:
    counts: Counter[str] = Counter()
    started = time.monotonic()
    finished = threading.Event()

    def report() -> None:
        seconds = time.monotonic() - started
        print(f"   after {seconds:.0f} s: {counts['Passed']} passed; {counts['Failed']} failed; {counts['Skipped']} skipped", flush=True)

    def report_periodically() -> None:
        while not finished.wait(INTERVAL_SECONDS):
            report()

    reporter = threading.Thread(target=report_periodically, daemon=True)
    reporter.start()
    last_lines: deque[str] = deque(maxlen=LAST_LINES)
    outcome = ""
    is_successful = False
    for data in sys.stdin.buffer:
        line = data.decode(errors="replace").rstrip()
        if result := RESULT.match(line):
            outcome = result[1]
            counts[outcome] += 1
        elif line:
            last_lines.append(line)
        is_successful |= line == "Test Run Successful."
        if outcome == "Failed":
            print(line, flush=True)
    finished.set()
    reporter.join()
    report()
    if not is_successful and not counts["Failed"]:
        print("\n".join(last_lines))


if __name__ == "__main__":
    main()
