"""NumPy arrays in the inputs and results of modules. NumPy is imported only when an input needs it. The format must match ArrayInput.cs."""

from __future__ import annotations

import functools
import importlib
import json
import math
import pickle
import struct
import sys
from typing import Any, Dict, Iterable, List, Mapping, Tuple

#: The first byte of an input that contains arrays.
MARKER = b"A"

VECTOR, MATRIX, TIMES, JSON = range(4)
ENTRY = struct.Struct("<BII")
ELEMENT_BYTES = 8
TIME_TYPE = "datetime64[s]"


@functools.lru_cache(maxsize=None)
def require_numpy() -> Any:
    """Import NumPy, or raise an error that says how to install it."""
    try:
        return importlib.import_module("numpy")
    except ModuleNotFoundError as missing:
        if missing.name != "numpy":
            raise
        raise ImportError(
            f"\"arrays\": \"numpy\" needs NumPy, which is not installed for {sys.executable}. Run `{sys.executable} -m pip install numpy`, "
            "or select another interpreter with the module's \"python\" or the node's code.pythons") from None


def read_arrays(payload: bytes) -> Any:
    """Decode an input, or the list of inputs of a vectorized call. The arrays are disjoint views of one writable buffer that belongs to this attempt."""
    _, layout_end, buffer_end = ENTRY.unpack_from(payload)
    buffer = require_numpy().frombuffer(bytearray(memoryview(payload)[layout_end:buffer_end]))
    values = []
    for kind, part, rows, columns in _layout(payload[ENTRY.size:layout_end]):
        if kind == VECTOR:
            values.append(buffer[part])
        elif kind == MATRIX:
            values.append(buffer[part].reshape(rows, columns))
        elif kind == TIMES:
            values.append(buffer[part].view(_time_type()))
        else:
            values.append(json.loads(buffer[part].tobytes()))
    # The unpickler puts each out-of-band buffer into its place unchanged.
    return pickle.loads(payload[buffer_end:], buffers=values)


def restore_arrays(module_input: Dict[str, Any], arrays: Iterable[Mapping[str, Any]]) -> Dict[str, Any]:
    """Return a JSON input with arrays instead of lists. ``arrays`` is the field of that name in the output of ``export`` and ``trace``."""
    restored = dict(module_input)
    for array in arrays:
        *parents, name = array["path"]
        owner = restored
        for parent in parents:
            owner[parent] = dict(owner[parent])
            owner = owner[parent]
        owner[name] = require_numpy().array(owner[name], dtype=array["dtype"]).reshape(array["shape"])
    return restored


def is_array(value: Any) -> bool:
    """Return True for a plain NumPy array, without importing NumPy. Subclasses, such as masked arrays, have their own conversions."""
    return type(value) is getattr(sys.modules.get("numpy"), "ndarray", None)


def to_lists(array: Any) -> Any:
    """Return an array as lists in which NaN and infinity are None, so that the JSON encoder does not have to fall back to its slow path."""
    values = array.tolist()
    # For a short array, Python's sum is faster than any NumPy call.
    if array.dtype.kind != "f" or (array.ndim == 1 and math.isfinite(sum(values))):
        return values
    numpy = require_numpy()
    is_finite = numpy.isfinite(array)
    return values if is_finite.all() else numpy.where(is_finite, array, None).tolist()


@functools.lru_cache(maxsize=None)
def _time_type() -> Any:
    return require_numpy().dtype(TIME_TYPE)


# Most calls have the same layout.
@functools.lru_cache(maxsize=16)
def _layout(entries: bytes) -> List[Tuple[int, slice, int, int]]:
    layout, start = [], 0
    for kind, rows, columns in ENTRY.iter_unpack(entries):
        end = start + (math.ceil(rows / ELEMENT_BYTES) if kind == JSON else rows * columns)
        layout.append((kind, slice(start, end), rows, columns))
        start = end
    return layout
