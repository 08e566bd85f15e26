"""What a module returned, as one JSON object."""

from __future__ import annotations

import dataclasses
import datetime
import enum
import json
import math
import threading
from typing import Any, Callable, Dict, Iterable, Optional, Tuple

from . import NoResult, losses
from .arrays import is_array, to_lists
from .losses import DEPTH_MAX
from .times import duration_to_text, has_numpy_times, numpy_times_to_text

# The node shortens a reason further. This limit only keeps a huge text out of the pipe.
REASON_MAX = 1_000


def to_reply(returned: Any) -> Tuple[bool, bytes]:
    """Return True and the result as JSON, or False and the reason for no result, which may be empty."""
    if isinstance(returned, NoResult):
        return False, str(returned.reason)[:REASON_MAX].encode("utf-8", "replace")
    result = to_json(returned)
    return result is not None, result or b""


def to_json(result: Any, subject: str = "result") -> Optional[bytes]:
    """UTF-8, or None for no result. Raises TypeError or ValueError, saying what is wrong, for what is no JSON object."""
    if result is None:
        return None
    fields = result if isinstance(result, dict) else _object(result)
    try:
        encoded, is_finite = "".join(_quick.encode(fields, 0)).encode(), True
    except BaseException as failure:
        _quick.open.clear()
        if not isinstance(failure, (TypeError, ValueError)):
            raise
        # What is rare is looked for only once the quick way has failed: NaN, keys that are no text, half surrogate pairs.
        encoded, is_finite = _encode(_plain(fields, "the result", 0)).encode(), False
    losses.check(result, subject, is_finite, _convert, _key)
    return encoded


def _object(result: Any) -> Any:
    if dataclasses.is_dataclass(result) and not isinstance(result, type):
        return {field.name: getattr(result, field.name) for field in dataclasses.fields(result)}
    try:
        converted = _convert(result)
    except TypeError:
        converted = None
    if isinstance(converted, dict):
        return converted
    raise TypeError(f"the module returned {_name(result)}. Return a dict, a dataclass, or None for no result")


def _convert(value: Any) -> Any:
    """Values that json does not know. Those of numpy and pandas are known by what they can do: neither need be installed."""
    if has_numpy_times(value):
        return numpy_times_to_text(value)
    if is_array(value):
        return to_lists(value)
    if dataclasses.is_dataclass(value) and not isinstance(value, type):
        return {field.name: getattr(value, field.name) for field in dataclasses.fields(value)}
    if isinstance(value, enum.Enum):
        return value.value
    if isinstance(value, (set, frozenset, range)) or type(value).__name__ in ("dict_keys", "dict_values"):
        return list(value)
    # numpy's arrays and numbers, pandas' series and indexes
    if callable(getattr(value, "tolist", None)):
        return value.tolist()
    # pandas' frames: a list a column
    if callable(getattr(value, "to_dict", None)) and hasattr(value, "columns"):
        return value.to_dict("list")
    if type(value).__name__ in ("NaTType", "NAType"):
        return None
    if callable(getattr(value, "isoformat", None)):
        return value.isoformat()
    if isinstance(value, datetime.timedelta):
        return duration_to_text(value // datetime.timedelta(microseconds=1), 6)
    if type(value).__name__ == "Decimal":
        if not value.is_finite():
            return None
        return int(value) if value == value.to_integral_value() else float(value)
    if hasattr(value, "items") and callable(value.items):
        return dict(value.items())
    raise TypeError(f"the module's result contains {_name(value)}, which is not JSON serializable")


_encode = json.JSONEncoder(ensure_ascii=False, allow_nan=False, separators=(",", ":"), default=_convert).encode


class _Quick(threading.local):
    """For each value json makes its encoder in C anew, which costs more than a small result. Where a Python has no such one, or another, that will do."""

    def __init__(self) -> None:
        #: Lists and objects that are being written: so one that holds itself is found. A failure leaves them behind.
        self.open: Dict[int, Any] = {}
        self.encode: Callable[[Any, int], Iterable[str]] = lambda value, _: (_encode(value),)
        try:
            made = json.encoder.c_make_encoder(self.open, _convert, json.encoder.encode_basestring, None, ":", ",", False, False, False)  # type: ignore
            if "".join(made({"a": [1.5, "ä"]}, 0)) == '{"a":[1.5,"ä"]}':
                self.encode = made
        except (AttributeError, TypeError):
            pass


_quick = _Quick()


def _plain(value: Any, where: str, depth: int) -> Any:
    if depth > DEPTH_MAX:
        raise ValueError(f"{where} is nested more than {DEPTH_MAX} levels deep")
    if value is None or isinstance(value, (bool, int)):
        return value
    if isinstance(value, float):
        return value if math.isfinite(value) else None
    if isinstance(value, str):
        try:
            value.encode()
        except UnicodeEncodeError:
            raise ValueError(f"{where} contains a string with an unpaired surrogate") from None
        return value
    if isinstance(value, dict):
        return {_key(key): _plain(inner, _key(key), depth + 1) for key, inner in value.items()}
    if isinstance(value, (list, tuple)):
        return [_plain(inner, where, depth + 1) for inner in value]
    return _plain(_convert(value), where, depth + 1)


def _key(key: Any) -> str:
    if isinstance(key, str):
        return _plain(key, "a field name", 0)
    if isinstance(key, tuple):
        return ".".join(_key(part) for part in key)
    plain = _plain(key, "a field name", 0)
    return plain if isinstance(plain, str) else json.dumps(plain)


def _name(value: Any) -> str:
    name = type(value).__name__
    return f"{'an' if name[:1].lower() in 'aeiou' else 'a'} {name}"
