"""Helpers for modules that read the grid of the default topic SCHEDULE-STATION-REALTIME-DATA."""

from __future__ import annotations

from datetime import datetime
from typing import Any, Callable, Dict, List, Optional

from .arrays import TIME_TYPE, is_array, require_numpy

__all__ = ["hourly"]

HOUR_SECONDS = 3600

Aggregate = Callable[[List[float]], float]


def _mean(values: List[float]) -> float:
    return sum(values) / len(values)


SERIES: Dict[str, Aggregate] = {
    "outputPowerPerGunAvg": _mean,
    "outputPowerPerGunMax": max,
    "outputPowerPerStationAvg": _mean,
    "outputPowerPerStationMax": max,
}


def hourly(module_input: Dict[str, Any]) -> Dict[str, Any]:
    """Return the input with one grid row per hour, if the grid's period is shorter than an hour and divides it.

    An hour gets the mean of its known average powers and the maximum of its known maximum powers, or None if no value is known. An incomplete first
    or last hour is dropped. Any other input is returned unchanged. Lists remain lists and NumPy arrays remain arrays, with NaN instead of None.
    """
    times: Any = module_input.get("sendTime")
    has_arrays = is_array(times) and times.dtype.kind == "M" and times.ndim == 1
    if not has_arrays and not isinstance(times, list):
        return module_input
    newest = [time for time in (times[-3:].astype(TIME_TYPE).tolist() if has_arrays else map(_time, times[-3:])) if time is not None]
    # A daylight saving time change distorts at most one of the two intervals.
    intervals = [int((later - earlier).total_seconds()) for earlier, later in zip(newest, newest[1:])]
    period = min((interval for interval in intervals if interval > 0), default=HOUR_SECONDS)
    if len(newest) != len(times[-3:]) or period >= HOUR_SECONDS or HOUR_SECONDS % period:
        return module_input

    per_hour = HOUR_SECONDS // period
    end = max(0, len(times) - ((newest[-1].minute * 60 + newest[-1].second) // period + 1) % per_hour)
    starts = range(end % per_hour, end, per_hour)
    result = dict(module_input)
    if has_arrays:
        result["sendTime"] = times[starts.start:end:per_hour].astype("datetime64[h]").astype(times.dtype)
    else:
        result["sendTime"] = [f"{str(times[start])[:13]}:00:00" for start in starts]
    for name, aggregate in SERIES.items():
        rows = result.pop(name, None)
        if is_array(rows) and rows.shape[:1] == (len(times),):
            result[name] = _combine_array(rows[starts.start:end].reshape(len(starts), per_hour, *rows.shape[1:]), aggregate)
        elif isinstance(rows, list) and len(rows) == len(times):
            result[name] = [_combine(rows[start:start + per_hour], aggregate) for start in starts]
    return result


def _combine_array(hours: Any, aggregate: Aggregate) -> Any:
    # nanmean and nanmax would log a warning for every hour without a value.
    numpy = require_numpy()
    if aggregate is max:
        return numpy.fmax.reduce(hours, axis=1)
    with numpy.errstate(invalid="ignore"):
        return numpy.nansum(hours, axis=1) / (~numpy.isnan(hours)).sum(axis=1)


def _combine(rows: List[Any], aggregate: Aggregate) -> Any:
    if all(isinstance(row, list) for row in rows):
        return [_aggregate(column, aggregate) for column in zip(*rows)]
    return _aggregate(rows, aggregate)


def _aggregate(values: Any, aggregate: Aggregate) -> Optional[float]:
    known = [value for value in values if isinstance(value, (int, float))]
    return aggregate(known) if known else None


def _time(text: Any) -> Optional[datetime]:
    try:
        return datetime.fromisoformat(text[:19]).replace(tzinfo=None) if isinstance(text, str) else None
    except ValueError:
        return None
