"""Relates a reported state of charge to the start of a plan.

A plan starts where the newest row of the power grid ends, but the state of charge is as new as the call. A late row makes the reading late, and
a row of the running hour makes it early.
"""

from __future__ import annotations

from collections.abc import Sequence
from datetime import datetime
from typing import Any, NamedTuple

from battery_controller import Site

GRID_TOPIC = "SCHEDULE-STATION-REALTIME-DATA"
STORAGE_TOPIC = "SCHEDULE-DEVICE-STORAGE"


class Reading(NamedTuple):
    """A state of charge, and how long before or after the start of the plan it may have been measured."""

    soc: float | None
    hours_early: float = 1.0
    hours_late: float = 1.0


def timed_reading(soc: float | None, module_input: dict[str, Any], newest_row: datetime | None, start: datetime) -> Reading:
    """Limit the time of the reading with the ages of the topics. The input has no clock, and a storage message has no time."""
    quality = module_input.get("_data_quality")
    ages = quality.get("age_seconds", {}) if isinstance(quality, dict) else {}
    if newest_row is None or GRID_TOPIC not in ages:
        return Reading(soc)
    # This delay is exact only if a row's time is the start of its period. For other rows, and for a grid of samples, the age refers to another time.
    # The range therefore always includes the start, and an apparently early call may also be a late one.
    delay = ((newest_row - start).total_seconds() + ages[GRID_TOPIC]) / 3600
    early = max(0.0, -delay) + ages.get(STORAGE_TOPIC, 0) / 3600
    return Reading(soc, round(early, 3), round(min(24.0, delay), 3) if delay >= 0 else 1.0)


def soc_range(site: Site, reading: Reading, changes_before: Sequence[float], changes_after: Sequence[float]) -> list[float]:
    """Return the lowest and the highest state of charge at the start that agree with the reading, or an empty list without a state of charge.

    The changes are those that the plan may cause between an early reading and the start, and between the start and a late reading.
    """
    if reading.soc is None:
        return []

    def reachable(change: float, hours: float) -> float:
        most = 100 * hours * site.power_kw / site.capacity_kwh
        return max(-most, min(most, change))

    offsets = [0.0, *(reachable(change, reading.hours_early) for change in changes_before)]
    offsets += [-reachable(change, reading.hours_late) for change in changes_after]
    return [round(max(0.0, min(100.0, reading.soc + offset)), 3) for offset in (min(offsets), max(offsets))]
