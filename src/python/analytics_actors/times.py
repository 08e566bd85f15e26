"""Converts times and durations in results to ISO 8601 text. NumPy's own ``tolist()`` returns bare integers for some units, such as nanoseconds."""

from __future__ import annotations

import sys
from typing import Any

UNIT_SECONDS = {"W": 604_800, "D": 86_400, "h": 3_600, "m": 60, "s": 1}
UNIT_DECIMALS = {"ms": 3, "us": 6, "ns": 9, "ps": 12, "fs": 15, "as": 18}


def has_numpy_times(value: Any) -> bool:
    """Return True for a NumPy array or scalar that contains ``datetime64`` or ``timedelta64`` values, without importing NumPy."""
    numpy = sys.modules.get("numpy")
    return numpy is not None and isinstance(value, (numpy.ndarray, numpy.generic)) and _is_time_type(value.dtype)


def numpy_times_to_text(value: Any) -> Any:
    """Return a scalar as text, and an array as lists of text. NaT is None. Records become lists whose fields the JSON encoder converts in turn."""
    if value.dtype.names:
        return list(value) if value.ndim > 0 else [value[name] for name in value.dtype.names]
    numpy = sys.modules["numpy"]
    # NumPy formats only times in the native byte order correctly.
    flat = numpy.asarray(value).ravel().astype(value.dtype.newbyteorder("="), copy=False)
    is_missing = numpy.isnat(flat) | numpy.ravel(getattr(value, "mask", False))
    texts = numpy.full(flat.shape, None)
    unit, step = numpy.datetime_data(flat.dtype)
    if flat.dtype.kind == "M":
        text_unit = "D" if unit in ("Y", "M", "W", "D") else unit if unit in UNIT_DECIMALS else "s"
        texts[~is_missing] = [_trim_fraction(text) for text in numpy.datetime_as_string(flat[~is_missing], unit=text_unit).tolist()]
    else:
        texts[~is_missing] = [_numpy_duration_to_text(count * step, unit) for count in flat[~is_missing].astype("int64").tolist()]
    return texts.reshape(value.shape).tolist()


def duration_to_text(count: int, decimals: int) -> str:
    """Return a duration of ``count`` times 10 ** -``decimals`` seconds as pandas' ``Timedelta.isoformat()`` does, such as ``P0DT1H30M0S``."""
    seconds, fraction = divmod(count, 10 ** decimals)
    minutes, seconds = divmod(seconds, 60)
    hours, minutes = divmod(minutes, 60)
    days, hours = divmod(hours, 24)
    digits = f".{fraction:0{decimals}}".rstrip("0") if fraction else ""
    return f"P{days}DT{hours}H{minutes}M{seconds}{digits}S"


def _is_time_type(dtype: Any) -> bool:
    return dtype.kind in "Mm" or any(_is_time_type(dtype[name].base) for name in dtype.names or ())


# Like Python's datetime and pandas' Timestamp, a time has no fraction, six digits or nine digits, whatever its unit is.
def _trim_fraction(text: str) -> str:
    whole, _, fraction = text.partition(".")
    fraction = fraction.rstrip("0")
    return f"{whole}.{fraction.ljust(6 if len(fraction) <= 6 else 9, '0')}" if fraction else whole


def _numpy_duration_to_text(count: int, unit: str) -> str:
    if unit in ("Y", "M"):
        return f"P{count}{unit}"
    if unit == "generic":
        raise ValueError("the module's result contains a timedelta64 without a unit. Give it a unit, as in timedelta64(5, \"s\")")
    return duration_to_text(count * UNIT_SECONDS.get(unit, 1), UNIT_DECIMALS.get(unit, 0))
