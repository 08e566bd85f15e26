"""Prints the test methods that test.sh may repeat, one per line: the assembly, a tab and the method.

Usage: timeouts.py RESULTS
"""

from __future__ import annotations

import sys
from pathlib import Path

from trx import read_run

# More timeouts than this have a common cause, and each repeat could take minutes.
METHODS_MAX = 5


def repeatable_methods(results: Path) -> list[tuple[str, str]]:
    """A repeat runs all rows of a theory, so a method qualifies only if each of its failed rows has timed out."""
    failed = [test for file in sorted(results.glob("tests-*.trx")) for test in read_run(file).tests if test.is_failed]
    wrong = {test.method for test in failed if not test.is_timeout}
    methods = sorted({(test.assembly, test.method) for test in failed if test.method not in wrong})
    return methods if len(methods) <= METHODS_MAX else []


if __name__ == "__main__":
    for assembly, method in repeatable_methods(Path(sys.argv[1])):
        print(f"{assembly}\t{method}")
