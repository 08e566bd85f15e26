"""Derives the platform tag of a wheel from the program that it contains."""

from __future__ import annotations

import re
import struct
from pathlib import Path
from typing import Iterable, Iterator, Tuple

Version = Tuple[int, int]

ELF = b"\x7fELF"
MACH_O = b"\xcf\xfa\xed\xfe"
MACH_O_HEADER_BYTES = 32
# The offset of the oldest macOS version in the load commands LC_VERSION_MIN_MACOSX and LC_BUILD_VERSION.
MINIMUM_OFFSETS = {0x24: 8, 0x32: 12}


def platform_tag(runtime: str, files: Iterable[Path]) -> str:
    """Return the tag of the oldest system on which all native files load."""
    system, processor = runtime.split("-")
    find = _glibc_versions if system == "linux" else _macos_versions
    major, minor = max(version for path in files for version in find(path.read_bytes()))
    if system == "linux":
        return f"manylinux_{major}_{minor}_{'x86_64' if processor == 'x64' else 'aarch64'}"
    # From macOS 11 on, pip accepts only major versions, so a minor version is rounded up.
    return f"macosx_{major + 1 if minor else major}_0_{'x86_64' if processor == 'x64' else 'arm64'}"


def _glibc_versions(content: bytes) -> Iterator[Version]:
    if content.startswith(ELF):
        yield from ((int(major), int(minor)) for major, minor in re.findall(rb"\0GLIBC_(\d+)\.(\d+)", content))


def _macos_versions(content: bytes) -> Iterator[Version]:
    if not content.startswith(MACH_O):
        return
    offset = MACH_O_HEADER_BYTES
    for _ in range(struct.unpack_from("<I", content, 16)[0]):
        command, size = struct.unpack_from("<II", content, offset)
        if command in MINIMUM_OFFSETS:
            _, minor, major = struct.unpack_from("<BBH", content, offset + MINIMUM_OFFSETS[command])
            yield major, minor
        offset += size
