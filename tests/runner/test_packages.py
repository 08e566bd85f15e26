"""Tests that test.sh names missing packages, asks in a terminal, and continues without them."""

import os
import pty
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

CHECKOUT = Path(__file__).resolve().parents[2]
TOOLS = "bash cat date dirname env grep head id mkdir mktemp nice nproc readlink rm sed sort tee".split()
STUBS = {
    "apt-get": 'echo "$*" >>apt-calls; [ ! -f apt-fails ]',
    "sudo": '"$@"',
    # The failed build ends the run, and shows that the run got past the installation.
    "dotnet": 'case $1 in --version) echo 11.0.100 ;; *) echo "the build has started"; exit 1 ;; esac',
}


class PackageTests(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.clone = Path(folder.name)
        shutil.copytree(CHECKOUT / "tests/runner", self.clone / "tests/runner")
        for script in ("test.sh", "deploy/scripts/requirements.sh", "tests/packaging/check-website.sh"):
            (self.clone / script).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(CHECKOUT / script, self.clone / script)
        self.path = self.clone / "path"
        self.path.mkdir()
        for tool in TOOLS:
            (self.path / tool).symlink_to(shutil.which(tool))
        (self.path / "python3").symlink_to(sys.executable)
        for name, body in STUBS.items():
            (self.path / name).write_text(f"#!/bin/sh\n{body}\n")
            (self.path / name).chmod(0o755)

    def run_script(self, *command, typed=None):
        """Returns the output and the calls of apt-get. With `typed`, the script's input is a terminal, whose text is then in `self.screen`."""
        keyboard, terminal = pty.openpty()
        self.addCleanup(os.close, keyboard)
        self.addCleanup(os.close, terminal)
        os.write(keyboard, (typed or "").encode())
        run = subprocess.run(
            command, cwd=self.clone, env={"PATH": str(self.path)}, stdin=subprocess.DEVNULL if typed is None else terminal,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=120)
        os.write(terminal, b"$")
        self.screen = ""
        while not self.screen.endswith("$"):
            self.screen += os.read(keyboard, 4096).decode()
        calls = self.clone / "apt-calls"
        return run.stdout, calls.read_text().splitlines() if calls.exists() else []

    def test_without_a_terminal_the_packages_are_named_and_installed_in_one_call(self):
        output, calls = self.run_script("./test.sh")
        self.assertRegex(output, "(?s)not installed: chromium.*the build has started")
        self.assertNotIn("[y/N]", output)
        self.assertEqual(1, len(calls))
        self.assertIn("chromium", calls[0].split())

    def test_the_default_tier_installs_no_shell(self):
        self.assertFalse({"fish", "zsh"} & set(self.run_script("./test.sh")[1][0].split()))

    def test_in_a_terminal_only_consent_installs_anything(self):
        for typed, count in (("n\n", 0), ("\n", 0), ("\x04", 0), ("Y\n", 1)):
            with self.subTest(typed):
                output, calls = self.run_script("./test.sh", typed=typed)
                self.assertRegex(output, "(?s)not installed: chromium.*the build has started")
                self.assertRegex(self.screen, r"Install chromium.*\[y/N\]")
                self.assertEqual(count, len(calls))

    def test_no_install_and_quick_neither_ask_nor_install(self):
        for options in (["--no-install"], ["--quick"], ["--suite", "benchmarks", "--no-install"]):
            with self.subTest(options):
                output, calls = self.run_script("./test.sh", *options, typed="y\n")
                self.assertIn("the build has started", output)
                self.assertNotIn("[y/N]", self.screen)
                self.assertEqual([], calls)

    def test_a_failed_installation_does_not_end_the_run(self):
        (self.clone / "apt-fails").touch()
        self.assertRegex(self.run_script("./test.sh")[0], "(?s)will be skipped.*the build has started")

    def test_a_check_without_its_packages_is_reported_as_skipped(self):
        output, calls = self.run_script("tests/packaging/check-website.sh", typed="n\n")
        self.assertRegex(output, "skipped  website: needs the Debian packages: mkdocs")
        self.assertEqual([], calls)

    @unittest.skipUnless(shutil.which("dpkg-query"), "needs dpkg")
    def test_no_installed_package_counts_as_missing(self):
        script = """
            root=$PWD
            . tests/runner/common.sh
            . tests/runner/install.sh
            find_missing $(for part in gate faults manual packaging; do packages_of $part; done)
            echo "${missing[*]}"
            """
        missing = subprocess.check_output(["bash", "-c", script], cwd=CHECKOUT, text=True).split()
        states = subprocess.check_output(["dpkg-query", "--show", "--showformat=${db:Status-Status} ${Package}\n"], text=True).splitlines()
        self.assertEqual([], [package for package in missing if f"installed {package}" in states])
