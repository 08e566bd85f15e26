"""Prints the test methods that test.sh may repeat, one per line: the id of the repeat, the assembly and the method, separated by tabs.

Usage: timeouts.py RESULTS PART

PART is the tier or the suite whose steps have just run.
"""

from __future__ import annotations

import sys
import zlib
from pathlib import Path

from trx import read_run

# More timeouts than this have a common cause, and each repeat could take minutes.
METHODS_MAX = 5


def repeat_id(trx: Path, method: str) -> str:
    """Names the step of the failure, because the gate and a suite can run the same method at different sizes."""
    # A file name has at most 255 bytes.
    return f"repeat-{trx.stem}-{zlib.crc32(method.encode()):08x}"


def repeats(results: Path, part: str) -> list[tuple[str, str, str]]:
    """A repeat runs all rows of a theory, so a method qualifies only if each of its failed rows has timed out."""
    failed = [(trx, test) for trx in results.glob(f"tests-{part}-*.trx") for test in read_run(trx).tests if test.is_failed]
    wrong = {test.method for _, test in failed if not test.is_timeout}
    methods = sorted({(repeat_id(trx, test.method), test.assembly, test.method) for trx, test in failed if test.method not in wrong})
    return methods if len(methods) <= METHODS_MAX else []


if __name__ == "__main__":
    for repeat in repeats(Path(sys.argv[1]), sys.argv[2]):
        print(*repeat, sep="\t")
