"""Builds the wheel that contains the package analytics_actors and the self-contained program.

pack.sh runs this file with a runtime, an output folder and optionally the output of build.sh.
For pip, the file is a build backend (PEP 517) without dependencies.
"""

from __future__ import annotations

import base64
import csv
import hashlib
import io
import json
import platform
import stat
import subprocess
import sys
import tempfile
import zipfile
from pathlib import Path
from typing import Any, Dict, Iterator, Mapping, Optional, Tuple

from wheel_tags import platform_tag

ROOT = Path(__file__).resolve().parents[2]
PACKAGE = "analytics_actors"
RUNTIMES = {
    ("Linux", "x86_64"): "linux-x64", ("Linux", "aarch64"): "linux-arm64", ("Darwin", "x86_64"): "osx-x64", ("Darwin", "arm64"): "osx-arm64",
}

# The manual, the service scripts, and native libraries that are never loaded. They need musl, LTTng or a newer system than the other files.
OMITTED: Tuple[str, ...] = ("docs/", "deploy/", "alpine-librdkafka.", "libcoreclrtraceptprovider.", "liblmdb.")
# PyPI accepts at most 100 MB. System.Drawing.Common works only on Windows, and only DOTNET_GCName selects another garbage collector.
# Never omit an assembly of .NET or ASP.NET Core, because C# modules get those from the node.
OMITTED += ("System.Drawing.Common.", "libclrgc.", "libclrgcexp.")

# On Linux x64, the Kafka client has two builds of 4 MB. The default one adds only Kerberos, and loads only with a library that most systems lack.
KAFKA, PORTABLE_KAFKA = "librdkafka.so", "centos8-librdkafka.so"

# The license files of the program. Tools that collect licenses look for them in the wheel's metadata.
LICENSES = {"LICENSE": "LICENSE.txt", "THIRD-PARTY-NOTICES.txt": "THIRD-PARTY-NOTICES.txt"}


class UnsupportedOperation(Exception):
    """Tells a build frontend to build the wheel directly."""


def build_wheel(wheel_directory: str, config_settings: Optional[Mapping[str, Any]] = None, metadata_directory: Optional[str] = None) -> str:
    """Build the wheel for this machine, and return its file name."""
    runtime = RUNTIMES.get((platform.system(), platform.machine()))
    if runtime is None:
        sys.exit(f"Analytics.Actors has no wheel for {platform.system()} on {platform.machine()}. On Windows, install it in WSL 2.")
    return build(runtime, Path(wheel_directory)).name


def build_sdist(sdist_directory: str, config_settings: Optional[Mapping[str, Any]] = None) -> str:
    raise UnsupportedOperation("There is no source distribution. Build the wheel in a clone or in a source archive.")


def build(runtime: str, output: Path) -> Path:
    with tempfile.TemporaryDirectory() as folder:
        # The script has printed the reason for a failure.
        if subprocess.run([str(ROOT / "deploy/scripts/build.sh"), "--runtime", runtime, "--output", folder]).returncode != 0:
            sys.exit(1)
        return write_wheel(Path(folder), runtime, output)


def write_wheel(program: Path, runtime: str, output: Path) -> Path:
    """Write the wheel for a program that build.sh has built, and return its path."""
    version = _product_version(program, runtime)
    files = {path.relative_to(program).as_posix(): path for path in sorted(program.rglob("*")) if path.is_file()}
    files = {name: path for name, path in files.items() if _is_included(name)}
    if PORTABLE_KAFKA in files:
        files[KAFKA] = files.pop(PORTABLE_KAFKA)
    tag = f"py3-none-{platform_tag(runtime, files.values())}"
    info = f"{PACKAGE}-{version}.dist-info"
    wheel = output / f"{PACKAGE}-{version}-{tag}.whl"
    # pip refuses a pattern that matches several versions.
    for earlier in output.glob(f"{PACKAGE}-*-{tag}.whl"):
        earlier.unlink()
    record = io.StringIO()
    rows = csv.writer(record, lineterminator="\n")
    with zipfile.ZipFile(wheel, "w") as archive:
        for name, content, is_executable in _entries(files, info, version, tag):
            _add(archive, name, content, is_executable)
            digest = base64.urlsafe_b64encode(hashlib.sha256(content).digest()).rstrip(b"=").decode()
            rows.writerow([name, f"sha256={digest}", len(content)])
        rows.writerow([f"{info}/RECORD", "", ""])
        _add(archive, f"{info}/RECORD", record.getvalue().encode(), False)
    return wheel


def _is_included(name: str) -> bool:
    is_api_documentation = name.endswith(".xml") and "/" not in name
    return not name.startswith(OMITTED) and not is_api_documentation


def _product_version(program: Path, runtime: str) -> str:
    """Return the version of a built program, which is also the version of the NuGet packages."""
    manifest = program / "analytics.deps.json"
    dependencies = json.loads(manifest.read_text(encoding="utf-8")) if manifest.is_file() else None
    if dependencies is None or not dependencies["runtimeTarget"]["name"].endswith(f"/{runtime}"):
        sys.exit(f"{program} does not contain the program for {runtime}. Run build.sh --runtime {runtime} first.")
    versions: Dict[str, str] = dict(library.split("/") for library in dependencies["libraries"])
    return versions["analytics"]


def _entries(files: Dict[str, Path], info: str, version: str, tag: str) -> Iterator[Tuple[str, bytes, bool]]:
    """Yield the name and the content of each file, and whether it is executable."""
    source = ROOT / "src/python" / PACKAGE
    for path in [*sorted(source.glob("*.py")), source / "py.typed"]:
        yield f"{PACKAGE}/{path.name}", path.read_bytes(), False
    for name, path in files.items():
        yield f"{PACKAGE}/bin/{name}", path.read_bytes(), bool(path.stat().st_mode & stat.S_IXUSR)
    texts = {
        "METADATA": (
            f"Metadata-Version: 2.1\nName: analytics-actors\nVersion: {version}\nSummary: A Kafka stream processor for EV charging data\n"
            "Requires-Python: >=3.9\nClassifier: License :: OSI Approved :: Apache Software License\nClassifier: Typing :: Typed\n"
            + "".join(f"License-File: {name}\n" for name in LICENSES)),
        "WHEEL": f"Wheel-Version: 1.0\nGenerator: wheel_builder\nRoot-Is-Purelib: false\nTag: {tag}\n",
        "entry_points.txt": f"[console_scripts]\nanalytics = {PACKAGE}.program:main\n",
        **{name: files[file].read_text(encoding="utf-8") for name, file in LICENSES.items()},
    }
    for name, text in texts.items():
        yield f"{info}/{name}", text.encode(), False


def _add(archive: zipfile.ZipFile, name: str, content: bytes, is_executable: bool) -> None:
    entry = zipfile.ZipInfo(name)
    entry.external_attr = (stat.S_IFREG | (0o755 if is_executable else 0o644)) << 16
    archive.writestr(entry, content, zipfile.ZIP_DEFLATED, compresslevel=9)


if __name__ == "__main__":
    print(write_wheel(Path(sys.argv[3]), sys.argv[1], Path(sys.argv[2])) if sys.argv[3:] else build(sys.argv[1], Path(sys.argv[2])))
