"""Writes the files that the steps of test.sh leave, for the tests of the runner."""

from __future__ import annotations

from pathlib import Path
from xml.sax.saxutils import escape, quoteattr


def write_step(results: Path, step: str, log: str = "", exit_code: int = 0) -> None:
    with (results / "steps").open("a", encoding="utf-8") as steps:
        steps.write(f"{step}\t{step}\n")
    (results / f"{step}.log").write_text(log, encoding="utf-8")
    (results / f"{step}.exit").write_text(f"{exit_code} 1", encoding="utf-8")


def write_tests(results: Path, step: str, tests: list[tuple[str, str, str]], remark: str = "") -> None:
    """Each test has a name such as Method(row: 1), an outcome and a message. Its class is Tests."""
    write_step(results, step, exit_code=int(any(outcome == "Failed" for _, outcome, _ in tests)))
    outcomes = "".join(
        f'<UnitTestResult testId="{number}" testName={quoteattr(name)} outcome="{outcome}" duration="00:00:01">'
        f"<Output><ErrorInfo><Message>{escape(message)}</Message></ErrorInfo></Output></UnitTestResult>"
        for number, (name, outcome, message) in enumerate(tests))
    definitions = "".join(
        f'<UnitTest id="{number}"><TestMethod codeBase="tests.dll" className="Tests" name="{name.partition("(")[0]}"/></UnitTest>'
        for number, (name, _, _) in enumerate(tests))
    (results / f"{step}.trx").write_text(
        '<TestRun xmlns="http://microsoft.com/schemas/VisualStudio/TeamTest/2010">'
        f"<Results>{outcomes}</Results><TestDefinitions>{definitions}</TestDefinitions>"
        f"<ResultSummary><RunInfos><RunInfo><Text>{remark}</Text></RunInfo></RunInfos></ResultSummary></TestRun>", encoding="utf-8")
