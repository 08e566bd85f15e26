"""Prints the summary of a run of test.sh and exits with 1 if anything failed.

Usage: summarize.py RESULTS TIER SECONDS

If ANALYTICS_ALLOWED_SKIPS names a file, a skipped test is a failure unless a line of that file is its reason.

The folder RESULTS holds the file `steps` with one line per step: its id, a tab and its title. Each step has these files:

- ID.log: its output. A line "skipped  WHAT: WHY" reports a skipped check, and so does the verbose output of unittest.
- ID.exit: its exit code and its duration in seconds.
- ID.trx: its test results, if the id starts with "tests-".
"""

from __future__ import annotations

import os
import re
import sys
from collections import defaultdict
from dataclasses import dataclass, field
from pathlib import Path
from xml.etree import ElementTree

TRX = {"": "http://microsoft.com/schemas/VisualStudio/TeamTest/2010"}
UNITTEST_SKIP = re.compile(r"\((?P<name>\S+)\)(?:\n.*)? \.\.\. skipped ['\"](?P<reason>.*)['\"]$", re.MULTILINE)
NO_REASON = "no reason given"

# CI keeps only the end of the output, so the summary repeats the start of each failure's message.
MESSAGE_LINES = 8

FULL = "long tests, analyzers, linters, the manual, deployment files, packaging, systemd, network namespaces, real Kafka, upgrades (./test.sh --full)"
EXTENDED = "extended tests, longer fault tests, more simulator seeds, the installation from a Git URL (./test.sh --full)"
PERFORMANCE = "tests that assert a time or a rate (./test.sh --performance)"
NOT_RUN = {
    "quick": ["component tests, integration tests, Python tests, the simulator (./test.sh)", FULL, PERFORMANCE],
    "default": [FULL, PERFORMANCE],
    "ci": [EXTENDED, PERFORMANCE],
    "full": [PERFORMANCE],
    "performance": ["tests that do not assert a time or a rate (./test.sh --full)"],
}


@dataclass
class Summary:
    passed: int = 0
    failed: list[str] = field(default_factory=list)
    messages: dict[str, list[str]] = field(default_factory=dict)
    skipped_by_reason: dict[str, list[str]] = field(default_factory=lambda: defaultdict(list))
    test_seconds: list[tuple[float, str]] = field(default_factory=list)
    step_seconds: list[tuple[int, str]] = field(default_factory=list)

    def add_step(self, results: Path, step: str, title: str) -> None:
        exit_file = results / f"{step}.exit"
        if not exit_file.exists():
            self.failed.append(f"{title}: did not finish")
            return
        exit_code, seconds = map(int, exit_file.read_text().split())
        self.step_seconds.append((seconds, title))
        if step.startswith("tests-"):
            self.add_tests(results / f"{step}.trx", title, exit_code)
        else:
            self.add_check(results / f"{step}.log", title, exit_code)

    def add_check(self, log: Path, title: str, exit_code: int) -> None:
        text = log.read_text(encoding="utf-8", errors="replace")
        self.add_unittest_skips(text, title)
        lines = text.splitlines()
        skips = [line.removeprefix("skipped").strip() for line in lines if line.startswith("skipped ")]
        for skip in skips:
            name, _, reason = skip.partition(": ")
            self.skipped_by_reason[reason or NO_REASON].append(name)
        if exit_code != 0:
            self.failed.append(f"{title}: exit code {exit_code}")
            self.messages[self.failed[-1]] = log_excerpt(lines)
        elif not skips or any(line.startswith("ok ") for line in lines):
            self.passed += 1

    def add_unittest_skips(self, output: str, title: str) -> None:
        skips = list(UNITTEST_SKIP.finditer(output))
        for skip in skips:
            self.skipped_by_reason[skip["reason"] or NO_REASON].append(skip["name"])
        # A test's own output can separate its name from its result, but the last line counts every skip.
        total = re.search(r"^(?:OK|FAILED) \(.*skipped=(\d+)", output, re.MULTILINE)
        for _ in range(len(skips), int(total[1]) if total else 0):
            self.skipped_by_reason[NO_REASON].append(f"one of the {title}")
        if re.search(r"^Ran 0 tests", output, re.MULTILINE):
            self.failed.append(f"{title}: no test was found")

    def add_tests(self, trx: Path, title: str, exit_code: int) -> None:
        tests = ElementTree.parse(trx).findall("Results/UnitTestResult", TRX) if trx.exists() else []
        failed_before = len(self.failed)
        for test in tests:
            name = test.attrib["testName"].removeprefix("Analytics.Actors.")
            if test.attrib["outcome"] == "NotExecuted":
                reason = test.findtext("Output/ErrorInfo/Message", "", TRX) or test.findtext("Output/StdOut", "", TRX)
                self.skipped_by_reason[reason.strip() or NO_REASON].append(name)
                continue
            hours, minutes, seconds = map(float, test.get("duration", "0:0:0").split(":"))
            self.test_seconds.append((3600 * hours + 60 * minutes + seconds, name))
            if test.attrib["outcome"] == "Passed":
                self.passed += 1
            else:
                self.failed.append(name)
                self.messages[name] = error_excerpt(test)
        # A crash of the test host leaves a result file in which no test has failed.
        if not tests or (exit_code != 0 and len(self.failed) == failed_before):
            self.failed.append(f"{title}: exit code {exit_code} after {len(tests)} tests")
            log = trx.with_suffix(".log")
            if log.exists():
                self.messages[self.failed[-1]] = log_excerpt(log.read_text(encoding="utf-8", errors="replace").splitlines())

    def reject_skips(self, allowed: Path) -> None:
        reasons = allowed.read_text(encoding="utf-8").splitlines()
        for reason, names in self.skipped_by_reason.items():
            if reason not in reasons:
                self.failed.append(f"unexpected skip: {reason}")
                self.messages[self.failed[-1]] = [f"Skipped tests: {len(names)}. Provide what they need, or add the reason to {allowed}."]

    def failure_lines(self) -> list[str]:
        return [line for name in self.failed for line in (name, *(f"    {detail}" for detail in self.messages.get(name, [])))]


def error_excerpt(test: ElementTree.Element) -> list[str]:
    """Returns the first lines of a failed test's message, and the innermost stack frame in a test project without its folders."""
    message = [line.rstrip() for line in test.findtext("Output/ErrorInfo/Message", "", TRX).splitlines() if line.strip()]
    frames = [frame for frame in test.findtext("Output/ErrorInfo/StackTrace", "", TRX).splitlines() if "/tests/" in frame]
    return message[:MESSAGE_LINES] + [f"at {frame.rpartition('/')[2]}" for frame in frames[:1]]


def log_excerpt(lines: list[str]) -> list[str]:
    """Returns the lines from the first failed check on, or else the last lines."""
    lines = [line.rstrip() for line in lines if line.strip()]
    first = next((number for number, line in enumerate(lines) if line.startswith("FAILED")), max(0, len(lines) - MESSAGE_LINES))
    return lines[first:first + MESSAGE_LINES]


def duration(seconds: float) -> str:
    return f"{int(seconds) // 60:2}:{int(seconds) % 60:02}"


def print_section(heading: str, lines: list[str]) -> None:
    if lines:
        print(f"{heading}:")
        for line in lines:
            print(f"  {line[:200]}")


def main(results: Path, tier: str, total_seconds: int) -> int:
    summary = Summary()
    for line in (results / "steps").read_text(encoding="utf-8").splitlines():
        step, title = line.split("\t")
        summary.add_step(results, step, title)
    if allowed := os.environ.get("ANALYTICS_ALLOWED_SKIPS"):
        summary.reject_skips(Path(allowed))

    print("== summary")
    longest = sorted(summary.test_seconds, reverse=True)
    print_section("Longest tests", [f"{duration(seconds)} {name}" for seconds, name in longest[:15]])
    steps = [*summary.step_seconds, (total_seconds, "total")]
    print_section("Steps (some run side by side)", [f"{duration(seconds)} {title}" for seconds, title in steps])
    print_section("Failed", summary.failure_lines())
    for reason, names in summary.skipped_by_reason.items():
        print_section(f"Skipped ({reason})", sorted(names))
    print_section("Not part of this run", NOT_RUN[tier])

    skipped = sum(map(len, summary.skipped_by_reason.values()))
    print(f"{summary.passed} passed, {len(summary.failed)} failed, {skipped} skipped")
    return 0 if summary.passed and not summary.failed else 1


if __name__ == "__main__":
    sys.exit(main(Path(sys.argv[1]), sys.argv[2], int(sys.argv[3])))
