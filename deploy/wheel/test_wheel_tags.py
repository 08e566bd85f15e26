import struct
import tempfile
import unittest
from pathlib import Path

from wheel_tags import ELF, MACH_O, platform_tag


def tag_of(runtime, *contents):
    with tempfile.TemporaryDirectory() as folder:
        paths = [Path(folder, str(number)) for number in range(len(contents))]
        for path, content in zip(paths, contents):
            path.write_bytes(content)
        return platform_tag(runtime, paths)


def mach_o(major, minor=0):
    other, build_version = struct.pack("<II8x", 0x19, 16), struct.pack("<IIII8x", 0x32, 24, 1, major << 16 | minor << 8)
    return MACH_O + struct.pack("<12xI12x", 2) + other + build_version


class WheelTagsTest(unittest.TestCase):
    def test_takes_the_newest_glibc_of_the_native_files(self):
        files = ELF + b"\0GLIBC_2.4\0GLIBCXX_3.4.22", ELF + b"\0GLIBC_2.2.5\0GLIBC_2.27", b"text\0GLIBC_2.99"
        self.assertEqual("manylinux_2_27_x86_64", tag_of("linux-x64", *files))
        self.assertEqual("manylinux_2_27_aarch64", tag_of("linux-arm64", *files))

    def test_takes_the_newest_macos_of_the_native_files(self):
        self.assertEqual("macosx_14_0_arm64", tag_of("osx-arm64", mach_o(12), mach_o(14), b"text"))
        self.assertEqual("macosx_14_0_x86_64", tag_of("osx-x64", mach_o(12), mach_o(13, 3)))
