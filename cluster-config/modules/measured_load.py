"""Separates the measured power from the values that the grid's ``fill`` supplied."""

from __future__ import annotations

from typing import Any

from analytics_actors.grids import SERIES, hourly
from battery_reading import GRID_TOPIC


def measured_hours(module_input: dict[str, Any]) -> dict[str, Any]:
    """Return the input with one grid row per hour, and with None for each period without a measured value."""
    quality = module_input.get("_data_quality")
    ranges = quality.get("filled_ranges", {}).get(GRID_TOPIC, []) if isinstance(quality, dict) else []
    filled = {index for start, end in ranges for index in range(start, end)}
    measured = dict(module_input)
    for name in SERIES:
        if filled and isinstance(rows := module_input.get(name), list):
            measured[name] = [_blank(row) if index in filled else row for index, row in enumerate(rows)]
    totals, guns = measured.get("outputPowerPerStationAvg"), measured.get("outputPowerPerGunAvg")
    if isinstance(totals, list) and isinstance(guns, list) and len(totals) == len(guns):
        measured["outputPowerPerStationAvg"] = [_total(total, row) for total, row in zip(totals, guns)]
    return hourly(measured)


def _total(total: Any, guns: Any) -> Any:
    """``fill`` also supplies the total of a row that has only the guns' power."""
    if total == 0 and isinstance(guns, list):
        return sum(kw for kw in guns if isinstance(kw, (int, float)))
    return total


def _blank(row: Any) -> list[None] | None:
    return [None] * len(row) if isinstance(row, list) else None
