"""Reads the source files of a module once, imports them from memory, and computes the module's version from the same bytes."""

from __future__ import annotations

import ast
import base64
import contextlib
import glob
import hashlib
import os
import sys
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from importlib.util import spec_from_file_location
from types import CodeType, ModuleType
from typing import Dict, Iterator, List, Mapping, Optional, Sequence, Set, Tuple

VERSION_LENGTH = 12
CHUNK_BYTES = 1 << 20
LIBRARY_FOLDERS = {"site-packages", "dist-packages"}


class Sources:
    """The module's own source files, by their path below the module folder.

    The node passes the sources of a module's first process to its later processes. They run the same code, even if the files have changed since.
    """

    def __init__(self, folder: str, place: str, pinned: Optional[Mapping[str, str]]) -> None:
        self._folder = os.path.join(folder, "")
        # A virtual environment or this package may be inside the module folder.
        foreign = (sys.prefix, sys.base_prefix, os.path.dirname(os.path.abspath(__file__)))
        self._foreign = tuple(os.path.join(path, "") for path in foreign if path.startswith(self._folder))
        # Compiling a library from its sources at every start is slow. The module's own package counts as code, even if pip has installed it.
        own = place.partition(".")[0]
        self._libraries = _installed_names(folder) - {own, f"{own}.py"}
        self._is_pinned = pinned is not None
        self.texts: Dict[str, bytes] = {name: base64.b64decode(text) for name, text in (pinned or {}).items()}

    def install(self) -> None:
        """Make ``import`` read the module's own files through this object."""
        sys.meta_path.insert(sys.meta_path.index(PathFinder), self)

    def find_spec(self, name: str, path: Optional[Sequence[str]] = None, target: Optional[ModuleType] = None) -> Optional[ModuleSpec]:
        spec = PathFinder.find_spec(name, path, target)
        if spec is not None and spec.origin is not None:
            if type(spec.loader) is SourceFileLoader and self._name_of(spec.origin) is not None:
                spec.loader = _MemoryLoader(name, spec.origin, self)
            return spec
        # A pinned file may have been deleted.
        for folder in sys.path if path is None else path:
            for file in _files_of(os.path.join(folder, name.rpartition(".")[2])):
                if self._name_of(file) in self.texts:
                    return spec_from_file_location(name, file, loader=_MemoryLoader(name, file, self))
        return spec

    def read(self, file: str) -> bytes:
        """Return the content that one of the module's own files had when it was first read."""
        name = self._name_of(file) or file
        if name not in self.texts:
            with open(file, "rb") as source:
                self.texts[name] = source.read()
        return self.texts[name]

    def add_deferred_imports(self) -> None:
        """Read the files that import statements name but that have not run yet, such as an import inside a function."""
        if self._is_pinned:
            return
        done: Set[str] = set()
        while pending := self.texts.keys() - done:
            for name in pending:
                done.add(name)
                for parts in _imports(self.texts[name], name.split(os.sep)[:-1]):
                    for file in _files_of(os.path.join(self._folder, *parts)):
                        if os.path.isfile(file) and self._name_of(file) is not None:
                            self.read(file)
                            break

    def imported_packages(self) -> Set[str]:
        """Return the top-level names in all import statements, including those that have not run yet."""
        return {parts[0] for name, text in self.texts.items() for parts in _imports(text, name.split(os.sep)[:-1])}

    def pinned(self) -> Dict[str, str]:
        """Return the sources in the form that the constructor takes."""
        return {name: base64.b64encode(text).decode("ascii") for name, text in self.texts.items()}

    def _name_of(self, file: str) -> Optional[str]:
        file = os.path.abspath(file)
        if not file.startswith(self._folder) or file.startswith(self._foreign):
            return None
        name = file[len(self._folder):]
        parts = name.split(os.sep)
        return name if LIBRARY_FOLDERS.isdisjoint(parts) and parts[0] not in self._libraries else None


class _MemoryLoader(SourceFileLoader):
    """Compiles the bytes that the version describes. Cached bytecode is ignored, because it may be of other content."""

    def __init__(self, name: str, path: str, sources: Sources) -> None:
        super().__init__(name, path)
        self._sources = sources

    def get_code(self, fullname: str) -> CodeType:
        code: CodeType = compile(self._sources.read(self.path), self.path, "exec", dont_inherit=True)
        return code


class DataFiles:
    """The hashes of the module's ``files``, taken before the module's code reads them."""

    def __init__(self, paths: Mapping[str, str]) -> None:
        self._paths = paths
        self._stamps = self._stamp()
        self.hashes = {name: _hash_file(path) for name, path in paths.items()}

    def require_unchanged(self) -> None:
        """Raise an error if a file was replaced in the meantime, because the hash may then not describe what the module has read."""
        for name, stamp in self._stamp().items():
            if stamp != self._stamps[name]:
                raise RuntimeError(f"files: {name} changed while the module was loading. Try again when the file is complete")

    def _stamp(self) -> Dict[str, Tuple[int, int, int]]:
        found = {name: os.stat(path) for name, path in self._paths.items()}
        return {name: (stat.st_ino, stat.st_size, stat.st_mtime_ns) for name, stat in found.items()}


def version_of(declaration: str, sources: Sources, files: DataFiles) -> str:
    """Return the hash of a module's declaration, sources and data files. Absolute paths and file times are not part of it."""
    parts = [declaration]
    parts += [f"code {name} {hashlib.sha256(text).hexdigest()}" for name, text in sorted(sources.texts.items())]
    parts += [f"file {name} {digest}" for name, digest in sorted(files.hashes.items())]
    return hashlib.sha256("\0".join(parts).encode("utf-8", "replace")).hexdigest()[:VERSION_LENGTH]


def _hash_file(path: str) -> str:
    digest = hashlib.sha256()
    with open(path, "rb") as file:
        while chunk := file.read(CHUNK_BYTES):
            digest.update(chunk)
    return digest.hexdigest()


def _installed_names(folder: str) -> Set[str]:
    """Return the files and folders that ``pip install --target`` has put directly into a folder."""
    names: Set[str] = set()
    for record in glob.glob(os.path.join(glob.escape(folder), "*.dist-info", "RECORD")):
        with contextlib.suppress(OSError), open(record, encoding="utf-8", errors="replace") as lines:
            names.update(line.partition(",")[0].partition("/")[0] for line in lines)
    return names


def _files_of(stem: str) -> Tuple[str, str]:
    return os.path.join(stem, "__init__.py"), f"{stem}.py"


def _imports(source: bytes, package: List[str]) -> Iterator[List[str]]:
    """Yield the name parts of every module and package that the import statements of a file may load."""
    try:
        tree = ast.parse(source)
    except (SyntaxError, ValueError, RecursionError):
        # Python reports the error if the file is ever imported.
        return
    for node in ast.walk(tree):
        if isinstance(node, ast.Import):
            names = [alias.name.split(".") for alias in node.names]
        elif isinstance(node, ast.ImportFrom) and node.level <= len(package):
            base = package[:len(package) - node.level + 1] if node.level else []
            names = [[*base, *(node.module.split(".") if node.module else []), alias.name] for alias in node.names]
        else:
            continue
        for parts in names:
            yield from (parts[:length] for length in range(1, len(parts) + 1))
