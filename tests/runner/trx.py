"""Reads the result files of `dotnet test`."""

from __future__ import annotations

import re
from dataclasses import dataclass
from pathlib import Path
from xml.etree import ElementTree

TRX = {"": "http://microsoft.com/schemas/VisualStudio/TeamTest/2010"}

# A wait for a result or a record throws ConditionNotMetException instead, because a lost result looks like a slow one.
TIMEOUT = re.compile(r"System\.TimeoutException :|System\.Threading\.Tasks\.TaskCanceledException : .*HttpClient\.Timeout")


@dataclass(frozen=True)
class TestResult:
    name: str
    method: str
    """The full name of the test method, which the rows of a theory share."""
    assembly: str
    outcome: str
    seconds: float
    message: str
    stack_trace: str

    @property
    def is_skipped(self) -> bool:
        return self.outcome == "NotExecuted"

    @property
    def is_failed(self) -> bool:
        return self.outcome != "Passed" and not self.is_skipped

    @property
    def is_timeout(self) -> bool:
        return self.is_failed and TIMEOUT.match(self.message) is not None


@dataclass(frozen=True)
class TestRun:
    tests: list[TestResult]
    is_complete: bool
    """False if the test host has crashed, so that some tests have no result."""


def read_run(file: Path) -> TestRun:
    try:
        run = ElementTree.parse(file)
    except (OSError, ElementTree.ParseError):
        return TestRun([], False)
    definitions = {test.attrib["id"]: test.findall("TestMethod", TRX)[0].attrib for test in run.findall("TestDefinitions/UnitTest", TRX)}
    tests = [read_test(test, definitions[test.attrib["testId"]]) for test in run.findall("Results/UnitTestResult", TRX)]
    remarks = [remark.text or "" for remark in run.findall("ResultSummary/RunInfos/RunInfo/Text", TRX)]
    return TestRun(tests, not any("test run was aborted" in remark for remark in remarks))


def read_test(test: ElementTree.Element, definition: dict[str, str]) -> TestResult:
    hours, minutes, seconds = map(float, test.get("duration", "0:0:0").split(":"))
    return TestResult(
        name=test.attrib["testName"].removeprefix("Analytics.Actors."),
        method=f"{definition['className']}.{definition['name']}",
        assembly=definition["codeBase"],
        outcome=test.attrib["outcome"],
        seconds=3600 * hours + 60 * minutes + seconds,
        message=test.findtext("Output/ErrorInfo/Message", "", TRX) or test.findtext("Output/StdOut", "", TRX),
        stack_trace=test.findtext("Output/ErrorInfo/StackTrace", "", TRX),
    )
