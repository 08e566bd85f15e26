"""Prints the summary of a run of test.sh and exits with 1 if anything failed. Deletes the results unless a test failed or was flaky.

Usage: summarize.py RESULTS SECONDS NOT_RUN

If ANALYTICS_ALLOWED_SKIPS names a file, a skipped test is a failure unless a line of that file is its reason.

The folder RESULTS holds the file `steps` with one line per step: its id, a tab and its title. Each step has these files:

- ID.log: its output. A line "skipped  WHAT: WHY" reports a skipped check, and so does the verbose output of unittest.
- ID.exit: its exit code and its duration in seconds.
- ID.trx and ID.output: the results and the whole output of `dotnet test`, if the id starts with "tests-" or "repeat-".

The folders `logs` and `logs-of-repeats` have a folder for each test that has started a node or another process.
"""

from __future__ import annotations

import os
import re
import shutil
import sys
from collections import defaultdict
from dataclasses import dataclass, field
from pathlib import Path

from excerpts import check_excerpt, test_excerpt
from timeouts import repeat_id
from trx import TestResult, read_run

UNITTEST_SKIP = re.compile(r"\((?P<name>\S+)\)(?:\n.*)? \.\.\. skipped ['\"](?P<reason>.*)['\"]$", re.MULTILINE)
NO_REASON = "no reason given"

# Further failures are listed without their details.
DETAILED_MAX = 10


@dataclass
class Summary:
    results: Path
    passed: int = 0
    failed: list[tuple[str, list[str]]] = field(default_factory=list)
    flaky: list[tuple[str, list[str]]] = field(default_factory=list)
    skipped_by_reason: dict[str, list[str]] = field(default_factory=lambda: defaultdict(list))
    test_seconds: list[tuple[float, str]] = field(default_factory=list)
    step_seconds: list[tuple[int, str]] = field(default_factory=list)

    def add_step(self, step: str, title: str) -> None:
        exit_file = self.results / f"{step}.exit"
        if not exit_file.exists():
            self.failed.append((f"{title}: did not finish", []))
            return
        exit_code, seconds = map(int, exit_file.read_text().split())
        self.step_seconds.append((seconds, title))
        if step.startswith("tests-"):
            self.add_tests(self.results / f"{step}.trx", title, exit_code)
        elif not step.startswith("repeat-"):
            self.add_check(self.results / f"{step}.log", title, exit_code)

    def add_check(self, log: Path, title: str, exit_code: int) -> None:
        text = log.read_text(encoding="utf-8", errors="replace")
        self.add_unittest_skips(text, title)
        lines = text.splitlines()
        skips = [line.removeprefix("skipped").strip() for line in lines if line.startswith("skipped ")]
        for skip in skips:
            name, _, reason = skip.partition(": ")
            self.skipped_by_reason[reason or NO_REASON].append(name)
        if exit_code != 0:
            self.failed.append((f"{title}: exit code {exit_code}", check_excerpt(log)))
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
            self.failed.append((f"{title}: no test was found", []))

    def add_tests(self, trx: Path, title: str, exit_code: int) -> None:
        run = read_run(trx)
        for test in run.tests:
            if test.is_skipped:
                self.skipped_by_reason[test.message.strip() or NO_REASON].append(test.name)
                continue
            self.test_seconds.append((test.seconds, test.name))
            if test.is_failed:
                self.add_failed_test(test, trx)
            else:
                self.passed += 1
        is_unexplained = exit_code != 0 and not any(test.is_failed for test in run.tests)
        if not run.tests or not run.is_complete or is_unexplained:
            self.failed.append((f"{title}: exit code {exit_code} after {len(run.tests)} tests", check_excerpt(trx.with_suffix(".output"))))

    def add_failed_test(self, test: TestResult, trx: Path) -> None:
        details = test_excerpt(test, self.results / "logs")
        repeat = read_run(self.results / f"{repeat_id(trx, test.method)}.trx")
        if test.is_timeout and repeat.is_complete and {again.outcome for again in repeat.tests} == {"Passed"}:
            self.passed += 1
            self.flaky.append((test.name, details))
            return
        if second_failure := next((again for again in repeat.tests if again.is_failed), None):
            details += ["The repeat failed too:", *test_excerpt(second_failure, self.results / "logs-of-repeats")]
        self.failed.append((test.name, details))

    def reject_skips(self, allowed: Path) -> None:
        reasons = allowed.read_text(encoding="utf-8").splitlines()
        for reason, names in self.skipped_by_reason.items():
            if reason not in reasons:
                remedy = f"Skipped tests: {len(names)}. Provide what they need, or add the reason to {allowed}."
                self.failed.append((f"unexpected skip: {reason}", [remedy]))


def with_details(failures: list[tuple[str, list[str]]]) -> list[str]:
    lines = []
    for number, (name, details) in enumerate(failures):
        lines += [name, *(f"    {detail}" for detail in details if number < DETAILED_MAX)]
    return lines


def duration(seconds: float) -> str:
    return f"{int(seconds) // 60:2}:{int(seconds) % 60:02}"


def print_section(heading: str, lines: list[str]) -> None:
    if lines:
        print(f"{heading}:")
        for line in lines:
            print(f"  {line[:300]}")


def main(results: Path, total_seconds: int, not_run: str) -> int:
    summary = Summary(results)
    for line in (results / "steps").read_text(encoding="utf-8").splitlines():
        summary.add_step(*line.split("\t"))
    if allowed := os.environ.get("ANALYTICS_ALLOWED_SKIPS"):
        summary.reject_skips(Path(allowed))

    print("== summary")
    longest = sorted(summary.test_seconds, reverse=True)
    print_section("Longest tests", [f"{duration(seconds)} {name}" for seconds, name in longest[:15]])
    steps = [*summary.step_seconds, (total_seconds, "total")]
    print_section("Steps (some run side by side)", [f"{duration(seconds)} {title}" for seconds, title in steps])
    for reason, names in summary.skipped_by_reason.items():
        print_section(f"Skipped ({reason})", sorted(names))
    if not_run:
        print(f"Not part of this run: {not_run}")
    if os.environ.get("GITHUB_ACTIONS"):
        for name, _ in summary.flaky:
            print(f"::warning title=Flaky test::{name}")
    print_section("Flaky (timed out, and then passed alone)", with_details(summary.flaky))
    print_section("Failed", with_details(summary.failed))
    if summary.failed or summary.flaky or os.environ.get("ANALYTICS_KEEP_RESULTS") == "1":
        print(f"The results and logs are in {results}")
    else:
        shutil.rmtree(results)

    skipped = sum(map(len, summary.skipped_by_reason.values()))
    print(f"{summary.passed} passed, {len(summary.failed)} failed, {skipped} skipped")
    return 0 if (summary.passed or skipped) and not summary.failed else 1


if __name__ == "__main__":
    sys.exit(main(Path(sys.argv[1]), int(sys.argv[2]), sys.argv[3]))
