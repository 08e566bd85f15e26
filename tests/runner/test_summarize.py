"""Tests that the summary of test.sh lists every skipped test, and that CI fails for an unexpected one."""

import os
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from fake_results import write_step, write_tests

SCRIPT = Path(__file__).resolve().parent / "summarize.py"
CHECK = "ok       scripts\nskipped  compose files: docker is missing\n"
UNITTEST = "test_fit (test_model.Tests.test_fit) ... skipped 'needs NumPy'\ntest_sum (test_model.Tests.test_sum) ... ok\n\nOK (skipped=1)\n"
SKIPS = {"needs Kafka": "OnKafka", "docker is missing": "compose files", "needs NumPy": "test_model.Tests.test_fit"}


def summarize(allowed=None, python=UNITTEST):
    with tempfile.TemporaryDirectory() as folder:
        results = Path(folder, "results")
        results.mkdir()
        write_tests(results, "tests-unit", [("Runs", "Passed", ""), ("OnKafka", "NotExecuted", "needs Kafka")])
        write_step(results, "deploy", CHECK)
        write_step(results, "python", python)
        environment = {name: value for name, value in os.environ.items() if name != "ANALYTICS_ALLOWED_SKIPS"}
        if allowed is not None:
            (results / "allowed").write_text("\n".join(["# A comment", "", *allowed]))
            environment["ANALYTICS_ALLOWED_SKIPS"] = str(results / "allowed")
        return subprocess.run([sys.executable, "-B", SCRIPT, results, "3", "nothing"], env=environment, capture_output=True, text=True)


class SummaryTests(unittest.TestCase):
    def test_without_a_list_every_skip_is_reported_and_accepted(self):
        run = summarize()
        self.assertEqual(0, run.returncode, run.stderr)
        for reason, name in SKIPS.items():
            self.assertIn(f"Skipped ({reason}):\n  {name}\n", run.stdout)
        self.assertTrue(run.stdout.endswith("3 passed, 0 failed, 3 skipped\n"), run.stdout)

    def test_a_suite_that_is_skipped_as_a_whole_does_not_fail(self):
        with tempfile.TemporaryDirectory() as folder:
            results = Path(folder, "results")
            results.mkdir()
            write_step(results, "manual", "skipped  manual: needs the Debian packages: python3-venv\n")
            run = subprocess.run([sys.executable, "-B", SCRIPT, results, "3", "nothing"], env={}, capture_output=True, text=True)
        self.assertEqual((0, "0 passed, 0 failed, 1 skipped"), (run.returncode, run.stdout.splitlines()[-1]))

    def test_listed_reasons_are_accepted(self):
        self.assertEqual(0, summarize(SKIPS).returncode)

    def test_each_other_reason_fails_the_run(self):
        for reason in SKIPS:
            with self.subTest(reason):
                run = summarize(SKIPS.keys() - {reason})
                self.assertEqual(1, run.returncode)
                self.assertIn(f"Failed:\n  unexpected skip: {reason}\n", run.stdout)
                self.assertTrue(run.stdout.endswith("3 passed, 1 failed, 3 skipped\n"), run.stdout)

    def test_a_skip_without_a_readable_reason_fails_the_run(self):
        for output in ("test_a (Tests.test_a) ... skipped ''\nOK (skipped=1)\n", "test_a (Tests.test_a) ... text\nskipped 'why'\nOK (skipped=1)\n",
                       "skipped  something\n"):
            with self.subTest(output):
                self.assertIn("unexpected skip: no reason given", summarize(SKIPS, output).stdout)

    def test_a_folder_without_tests_fails_the_run(self):
        self.assertEqual(1, summarize(python="Ran 0 tests in 0.000s\n\nOK\n").returncode)
