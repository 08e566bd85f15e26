"""Copies the output of `dotnet test` to standard output, and replaces the line of each passed test with a periodic count.

Usage: dotnet test ... --logger "console;verbosity=normal" | progress.py TITLE
"""

from __future__ import annotations

import re
import sys
import threading
import time
from collections import Counter

INTERVAL_SECONDS = 15

RESULT = re.compile(r"  (Passed|Failed|Skipped) \S")

# The runner's banner and its own summary. summarize.py prints the totals and the reasons of skipped tests.
NOISE = re.compile(r"\[xUnit\.net |VSTest version|Starting test execution|A total of \d+ test files|Results File:|Test Run Successful|\s*$"
                   r"|\s*(Total tests|Total time|Passed|Failed|Skipped): ")


def main(title: str) -> None:
    counts: Counter[str] = Counter()
    started = time.monotonic()
    finished = threading.Event()

    def report() -> None:
        seconds = time.monotonic() - started
        print(f"   {title} after {seconds:.0f} s: {counts['Passed']} passed; {counts['Failed']} failed; {counts['Skipped']} skipped", flush=True)

    def report_periodically() -> None:
        while not finished.wait(INTERVAL_SECONDS):
            report()

    reporter = threading.Thread(target=report_periodically, daemon=True)
    reporter.start()
    for data in sys.stdin.buffer:
        line = data.decode(errors="replace").rstrip()
        result = RESULT.match(line)
        if result:
            counts[result[1]] += 1
        if result[1] == "Failed" if result else not NOISE.match(line):
            print(line, flush=True)
    finished.set()
    reporter.join()
    report()


if __name__ == "__main__":
    main(sys.argv[1])
