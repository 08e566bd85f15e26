"""Tests which failures test.sh repeats, and what it keeps and prints of them."""

import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

RUNNER = Path(__file__).resolve().parent
TIMEOUT = "System.TimeoutException : not within 180 s: node-1 has started"
HTTP_TIMEOUT = "System.Threading.Tasks.TaskCanceledException : The request was canceled due to the configured HttpClient.Timeout of 180 seconds"
NEVER_REPEATED = [
    "Shouldly.ShouldAssertException : verdict.Wrong should be empty",
    "Analytics.Actors.Tests.ConditionNotMetException : not within 120 s: 40 uploads, 39 came",
    f"Shouldly.ShouldAssertException : the log should not contain\n{TIMEOUT}",
    f"System.AggregateException : One or more errors occurred.\n---- {TIMEOUT}\n---- Shouldly.ShouldAssertException : lost",
]

# A stub of `dotnet test`. Each invocation reads its test results from the file "runs", and writes sample node logs.
DOTNET = """#!/usr/bin/env python3
import ast, os, sys, tempfile
from pathlib import Path
sys.dont_write_bytecode = True
sys.path.insert(0, "tests/runner")
from fake_results import write_tests
calls = Path("calls")
with calls.open("a") as file:
    print(sys.argv[sys.argv.index("--filter") + 1], file=file)
number = len(calls.read_text().splitlines())
tests, remark = ast.literal_eval(Path("runs").read_text())[number - 1]
name = next(word for word in sys.argv if word.startswith("trx;")).partition("=")[2]
with tempfile.TemporaryDirectory() as folder:
    write_tests(Path(folder), "run", tests, remark)
    Path(sys.argv[sys.argv.index("--results-directory") + 1], name).write_text(Path(folder, "run.trx").read_text())
for method in ("Slow", "Other"):
    log = Path(os.environ["ANALYTICS_LOGS"], f"Tests.{method}", "0001-node-1.log")
    log.parent.mkdir(parents=True, exist_ok=True)
    log.write_text(f'{{"timestamp": "12:00", "level": "WARNING", "message": "{method} waits\\\\nin run {number}"}}\\n' + "INFO idle\\n" * 50)
sys.exit(any(test[1] == "Failed" for test in tests))
"""
SCRIPT = """set -uo pipefail
. tests/runner/steps.sh
part=gate
run_tests "gate unit" Tests all
repeat_timeouts
repeat_timeouts
eval "$MORE"
finish nothing
"""
LATER_SUITE = 'part=large; run_tests "large unit" Tests all; repeat_timeouts'


def failed(message, name="Slow"):
    return name, "Failed", message


def passed(name="Slow"):
    return name, "Passed", ""


class EvidenceTests(unittest.TestCase):
    def run_tests(self, *runs, remark="", more=""):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        clone = Path(folder.name, "a clone")
        shutil.copytree(RUNNER, clone / "tests/runner")
        (clone / "dotnet").write_text(DOTNET)
        (clone / "dotnet").chmod(0o755)
        (clone / "runs").write_text(repr([(tests, remark) for tests in runs]))
        environment = {"PATH": f"{clone}:{os.environ['PATH']}", "MORE": more}
        run = subprocess.run(["bash", "-c", SCRIPT], cwd=clone, env=environment, capture_output=True, text=True)
        self.repeats = (clone / "calls").read_text().splitlines()[1:]
        self.kept = list((clone / ".run/test-results").iterdir())
        return run.returncode, run.stdout.partition("== summary\n")[2]

    def test_a_run_that_passes_leaves_nothing(self):
        self.assertEqual(0, self.run_tests([passed()])[0])
        self.assertEqual(([], []), (self.repeats, self.kept))

    def test_a_timeout_is_repeated_alone_and_reported_as_flaky_with_the_logs_of_both_runs(self):
        for message in (TIMEOUT, HTTP_TIMEOUT):
            with self.subTest(message):
                code, summary = self.run_tests([failed(message), passed("Other")], [passed()])
                self.assertEqual((0, ["FullyQualifiedName=Tests.Slow"]), (code, self.repeats))
                self.assertRegex(summary, "Flaky .*:\n  Slow\n")
                self.assertEqual(2, len(list(self.kept[0].glob("logs*/Tests.Slow/0001-node-1.log"))))

    def test_a_second_failure_fails_the_run_and_is_not_repeated_again(self):
        for message in (TIMEOUT, NEVER_REPEATED[0]):
            with self.subTest(message):
                code, summary = self.run_tests([failed(TIMEOUT)], [failed(message)])
                self.assertEqual((1, 1), (code, len(self.repeats)))
                self.assertIn("Slow waits in run 2", summary)

    def test_a_repeat_does_not_excuse_the_same_method_in_a_later_step(self):
        code, _ = self.run_tests([failed(TIMEOUT)], [passed()], [failed(TIMEOUT)], [failed(TIMEOUT)], more=LATER_SUITE)
        self.assertEqual((1, 3), (code, len(self.repeats)))

    def test_a_repeat_that_runs_no_test_does_not_excuse_the_timeout(self):
        self.assertEqual(1, self.run_tests([failed(TIMEOUT), passed("Other")], [])[0])

    def test_a_wrong_or_missing_result_is_never_repeated(self):
        for message in NEVER_REPEATED:
            with self.subTest(message):
                self.assertEqual((1, []), (self.run_tests([failed(message), passed("Other")])[0], self.repeats))

    def test_a_theory_is_not_repeated_if_another_row_was_wrong(self):
        code, _ = self.run_tests([failed(TIMEOUT, "Slow(row: 1)"), failed(NEVER_REPEATED[0], "Slow(row: 2)")])
        self.assertEqual((1, []), (code, self.repeats))

    def test_many_timeouts_are_not_repeated(self):
        self.assertEqual((1, []), (self.run_tests([failed(TIMEOUT, f"Test{number}") for number in range(6)])[0], self.repeats))

    def test_many_timeouts_do_not_prevent_a_repeat_in_a_later_suite(self):
        self.run_tests([failed(TIMEOUT, f"Test{number}") for number in range(6)], [failed(TIMEOUT)], [passed()], more=LATER_SUITE)
        self.assertEqual(["all", "FullyQualifiedName=Tests.Slow"], self.repeats)

    def test_a_crash_of_the_test_host_fails_the_run_although_a_flaky_test_explains_the_exit_code(self):
        code, summary = self.run_tests([failed(TIMEOUT)], [passed()], remark="The active test run was aborted. Reason: Test host process crashed")
        self.assertEqual(1, code)
        self.assertIn("unit tests: exit code 1 after 1 tests", summary)

    def test_a_background_function_that_dies_between_its_steps_fails_the_run(self):
        code, summary = self.run_tests([passed()], more='checks() { step one one true; echo "$unset_variable"; }; side_by_side checks true')
        self.assertEqual(1, code)
        self.assertIn("checks: ended before its last step", summary)

    def test_the_summary_ends_with_the_failed_test_and_the_warnings_of_its_own_nodes(self):
        _, summary = self.run_tests([failed(NEVER_REPEATED[0]), passed("Other")])
        self.assertTrue(summary.endswith(
            f"Failed:\n  Slow\n      {NEVER_REPEATED[0]}\n      logs/Tests.Slow/0001-node-1.log:\n        12:00 WARNING Slow waits in run 1\n"
            f"The results and logs are in {self.kept[0]}\n1 passed, 1 failed, 0 skipped\n"), summary)
