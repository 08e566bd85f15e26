"""Sends the float arrays of a result in binary form, because the node formats numbers much faster than Python. The format must match ArrayResult.cs."""

from __future__ import annotations

import struct
import sys
from typing import Any, Dict, Optional

from .arrays import MARKER
from .losses import has_infinity
from .results import to_json

# The length of the JSON text before an array, the array's rows, and its columns (0 for one dimension). The last part has no rows.
PART = struct.Struct("<III")

PLACEHOLDER = "\0array"
ENCODED_PLACEHOLDER = rb'"\u0000array"'


def encode_with_arrays(result: Dict[Any, Any]) -> Optional[bytes]:
    """Return the payload for a result that has float64 arrays as fields, or None if the result must be sent as plain JSON."""
    ndarray = getattr(sys.modules.get("numpy"), "ndarray", None)
    if ndarray is None or ndarray not in map(type, result.values()):
        return None
    fields, arrays = dict(result), []
    for name, value in result.items():
        # Other keys may collide when they become strings, which would change the order of the placeholders.
        if type(name) is not str:
            return None
        # An array with infinity stays in the JSON, whose conversion reports the loss.
        if type(value) is ndarray and value.dtype.char == "d" and value.dtype.isnative and 0 < value.ndim < 3 and value.size and not has_infinity(value):
            fields[name] = PLACEHOLDER
            arrays.append(value)
    if not arrays:
        return None
    texts = (to_json(fields) or b"").split(ENCODED_PLACEHOLDER)
    # The result's own strings may contain the placeholder.
    if len(texts) != len(arrays) + 1:
        return None
    parts = [MARKER]
    for text, array in zip(texts, arrays):
        parts += (PART.pack(len(text), len(array), array.shape[1] if array.ndim == 2 else 0), text, array.tobytes())
    parts += (PART.pack(len(texts[-1]), 0, 0), texts[-1])
    return b"".join(parts)
