"""Finds the information that a result or a private state loses on its way to JSON.

A result loses information if its reader cannot recover a value or a label. A state also loses its types, because the same code reads it again.
A loss that would change a number or detach it from its label fails the call. The others are warnings.
"""

from __future__ import annotations

import collections
import contextlib
import datetime
import enum
import math
import re
import sys
import threading
import warnings
from contextvars import ContextVar
from typing import Any, Callable, Collection, DefaultDict, Dict, Iterator, List, NamedTuple, Optional, Set, Tuple

Path = Tuple[Any, ...]

#: The node rejects deeper values.
DEPTH_MAX = 64

#: Keys can be data, so a kind of loss can have any number of places.
PLACES_MAX = 10

KEY_LENGTH_MAX = 60

#: The kinds of losses that a result must not have. A state must have none.
FATAL = frozenset({"index", "key"})

_DIGIT = re.compile(r"\d")
_EXACT = frozenset({str, int, bool, type(None)})
_SCALARS = _EXACT | {float}


class ConversionWarning(UserWarning):
    """A result loses information when it is converted to JSON."""


class LossError(ValueError):
    """The result or the state cannot be saved as it is."""


class Loss(NamedTuple):
    """One finding. Findings with the same ``kind`` and ``place`` have the same cause in the code."""

    kind: str
    place: str
    text: str


_report: ContextVar[Optional[Callable[[Loss], None]]] = ContextVar("report", default=None)
_first_texts: Dict[Tuple[Any, str, str], str] = {}


@contextlib.contextmanager
def as_warnings(function: Callable[..., Any]) -> Iterator[None]:
    """Issue the findings about a module's function as Python warnings. A cause keeps its first text, so that Python shows it once."""
    found: List[Loss] = []
    token = _report.set(found.append)
    try:
        yield
    finally:
        _report.reset(token)
    code = getattr(function, "__code__", type(function))
    for text in dict.fromkeys(_first_texts.setdefault((code, loss.kind, loss.place), loss.text) for loss in found):
        warnings.warn(f"{text}.", ConversionWarning, stacklevel=4)


def report_once(send: Callable[[Loss], None]) -> None:
    """Pass the first finding of each kind and place to ``send``."""
    places: DefaultDict[str, Set[str]] = collections.defaultdict(set)
    lock = threading.Lock()

    def report(loss: Loss) -> None:
        with lock:
            known = places[loss.kind]
            if loss.place not in known and len(known) < PLACES_MAX:
                known.add(loss.place)
                send(loss)

    _report.set(report)


def has_infinity(array: Any) -> bool:
    """Return True if a float array has an infinite element. For a short array, ``any()`` would take several times as long."""
    return b"\1" in sys.modules["numpy"].isinf(array).tobytes()


def check(value: Any, subject: str, is_finite: bool, convert: Callable[[Any], Any], name_of: Callable[[Any], str]) -> None:
    """Report the losses of a "result" or a "state" that has been encoded, or raise LossError.

    :param is_finite: True if the encoder has met no float that is NaN or infinite.
    :param convert: Returns what the encoder writes for a value of another type.
    :param name_of: Returns the field name for a key.
    """
    if is_finite and type(value) is dict and _is_plain(value, 0):
        return
    search = _Search(subject, _SCALARS if is_finite else _EXACT, convert, name_of)
    search.visit(value, ())
    if report := _report.get():
        for loss in search.found.values():
            report(loss)


# Every call pays for this test, so it builds no paths.
def _is_plain(fields: Dict[Any, Any], depth: int) -> bool:
    for key, value in fields.items():
        if type(key) is not str or not (type(value) in _SCALARS or _is_plain_container(value, depth + 1)):
            return False
    return True


def _is_plain_container(value: Any, depth: int) -> bool:
    if depth > DEPTH_MAX:
        return True
    if type(value) is not list:
        return type(value) is dict and _is_plain(value, depth)
    for item in value:
        if type(item) not in _SCALARS and not _is_plain_container(item, depth + 1):
            return False
    return True


class _Search:
    def __init__(self, subject: str, unchanged: Collection[type], convert: Callable[[Any], Any], name_of: Callable[[Any], str]) -> None:
        self._subject, self._unchanged, self._convert, self._name_of = subject, unchanged, convert, name_of
        self._is_state = subject == "state"
        self._numpy: Any = sys.modules.get("numpy")
        self.found: Dict[Tuple[str, str], Loss] = {}

    def visit(self, value: Any, path: Path) -> None:
        if len(path) > DEPTH_MAX or type(value) in self._unchanged:
            return
        if self._is_state and self._changes_type(value):
            name = type(value).__name__
            self._add(name, path, f"has the type {name}, but the next call would receive only its JSON form. Store dicts, lists, strings and numbers")
        elif isinstance(value, float):
            self._visit_number(value, path)
        elif isinstance(value, dict):
            self._visit_fields(value.items(), path)
        elif isinstance(value, (list, tuple)):
            if hasattr(value, "_fields"):
                self._add("names", path, "is a named tuple, which becomes a list without the names. Call _asdict()")
            path += (...,)
            for item in value:
                if type(item) not in self._unchanged:
                    self.visit(item, path)
        elif not isinstance(value, (str, int, datetime.date, datetime.timedelta)):
            self._visit_converted(value, path)

    def _changes_type(self, value: Any) -> bool:
        # A NumPy number is equal to the Python number that replaces it.
        is_scalar = self._numpy is not None and isinstance(value, self._numpy.generic) and value.dtype.kind in "biufU"
        return not is_scalar and type(value) not in (dict, list, float)

    def _visit_number(self, value: float, path: Path) -> None:
        # In a result, both NaN and null mean a missing value.
        if math.isinf(value) or (self._is_state and math.isnan(value)):
            name = "infinity" if math.isinf(value) else "NaN"
            self._add(name, path, f"contains {name}, which becomes null (None). Use a finite number or None")

    def _visit_fields(self, fields: Collection[Tuple[Any, Any]], path: Path) -> None:
        if problem := self._find_changed_key([key for key, _ in fields]):
            self._add("key", path, problem)
        for key, value in fields:
            if type(value) not in self._unchanged:
                self.visit(value, (*path, key))

    def _find_changed_key(self, keys: List[Any]) -> Optional[str]:
        named: Dict[str, Any] = {}
        for key in keys:
            name = str(key) if type(key) in (str, int) else self._name_of(key)
            if self._is_state and (not isinstance(key, str) or isinstance(key, enum.Enum)):
                return f"has the key {_show(key)}, but the next call would receive the string {_show(name)}. Use str(key) to write and to read"
            if name in named:
                return f"has the keys {_show(named[name])} and {_show(key)}, which become one field. Use distinct strings as keys"
            if name == "null" and isinstance(key, float) and math.isinf(key):
                return f"has the key {_show(key)}, which becomes 'null'. Use str(key)"
            named[name] = key
        return None

    def _visit_converted(self, value: Any, path: Path) -> None:
        if self._numpy is not None and isinstance(value, (self._numpy.ndarray, self._numpy.void)):
            if value.dtype.names:
                self._add("names", path, "is a structured array, which becomes lists without the field names. Return a dict of its fields")
            elif value.dtype.kind == "O":
                self.visit(value.tolist(), path)
            elif value.dtype.kind == "f" and has_infinity(value.compressed() if hasattr(value, "mask") else value):
                self._visit_number(math.inf, path)
        elif type(value).__name__ == "Decimal":
            if value.is_infinite():
                self._visit_number(math.inf, path)
            elif value.is_finite() and value not in (type(value)(str(self._convert(value))), value.from_float(float(value))):
                self._add("digits", path, "is a Decimal with more digits than a float keeps. Round it with quantize(), or return str(value)")
        elif hasattr(type(value), "reset_index") and hasattr(value, "index"):
            self._visit_table(value, path)
        else:
            self.visit(self._convert(value), path)

    def _visit_table(self, table: Any, path: Path) -> None:
        index = table.index
        if len(index) and not (index.name is None and index.dtype.kind in "iu" and index.tolist() == list(range(len(index)))):
            keep = "reset_index()" if table.ndim > 1 else "to_dict()"
            self._add("index", path, f"is a {type(table).__name__} whose index is dropped. Call {keep} to keep labels, or else reset_index(drop=True)")
        values = table.to_numpy()
        if table.ndim > 1:
            self._visit_fields(list(zip(table.columns, values.T)), path)
        else:
            self.visit(values, path)

    def _add(self, kind: str, path: Path, problem: str) -> None:
        # Apart from the fields of a result, a key with a digit is usually data, such as an id or a time.
        place = ".".join(_show(key) if isinstance(key, str) and (depth == 0 or not _DIGIT.search(key)) else "*" for depth, key in enumerate(path))
        if (kind, place) in self.found:
            return
        where = "".join("[...]" if key is ... else f"[{_show(key)}]" for key in path)
        text = f"{'' if path else 'the '}{self._subject}{where} {problem}"
        if self._is_state or kind in FATAL:
            raise LossError(text)
        self.found[kind, place] = Loss(f"{self._subject} {kind}", place, text)


def _show(key: Any) -> str:
    return " ".join(repr(key)[:KEY_LENGTH_MAX].splitlines())
