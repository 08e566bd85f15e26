"""Keeps the private state of operation_optimization: the first plan of the current hour, and the grid import of the billing period.

The state has these entries:

- ``start``, ``soc``: the first hour of the latest plan, and the state of charge in the first call for that hour.
- ``plan``, ``solar``: the rules and the solar forecast of that call. They exist only under a demand charge.
- ``repeated``: the ``start`` that followed the latest hour that was repeated at the end of daylight saving time.
- ``hours``: for the recent hours and the hour of the peak, the load and the power that the battery and the solar plant supplied.
"""

from __future__ import annotations

from calendar import monthrange
from collections.abc import Sequence
from datetime import datetime, timedelta
from typing import Any

from battery_controller import Rules, Site, follow

HOUR = timedelta(hours=1)
#: Late records can still correct the load of this many hours.
OPEN_HOURS = 48
#: A state of charge is rounded, and it is not measured exactly on the hour. Smaller deviations from the plan are ignored, because every error
#: would raise the peak, and with it the next import limit.
SOC_TOLERANCE = 2.5


def billing_period(time: datetime, billing_day: int) -> tuple[datetime, datetime]:
    """Return the start and the end of the billing period that contains the time. In a month that is too short, a period starts on the last day."""
    def start_in(months: int) -> datetime:
        year, month = divmod(months, 12)
        return datetime(year, month + 1, min(billing_day, monthrange(year, month + 1)[1]))

    months = time.year * 12 + time.month - 1
    if time < start_in(months):
        months -= 1
    return start_in(months), start_in(months + 1)


def restart_after_repeated_hour(state: dict[str, Any], start: datetime, times: Sequence[Any]) -> None:
    """Discard the state of charge that was saved for ``start`` an hour too early, because the hour before ``start`` occurred twice."""
    if len(times) > 1 and times[-1] == times[-2] and state.get("start") == str(start) and state.get("repeated") != str(start):
        state.update(soc=None, repeated=str(start))


def soc_at_start(state: dict[str, Any], start: datetime, soc: float | None) -> float | None:
    """Return the state of charge at the start of the hour. Levels that were relative to the current value would move with every call."""
    first: float | None = state.get("soc") if state.get("start") == str(start) else None
    return soc if first is None else first


def update_peak(
    state: dict[str, Any], site: Site, start: datetime, soc: float | None, loads: Sequence[float | None], solar: Sequence[float], since: datetime,
) -> float:
    """Record the hours before ``start``, and return the highest hourly import from ``since`` on.

    ``loads`` are the measured loads up to ``start``, and ``solar`` is the forecast from ``start`` on. For an hour that no plan covered, the battery
    counts as idle, and the solar power as equal to the forecast for that time of day.
    """
    measured = {str(start - HOUR * age): load for age, load in enumerate(reversed(loads), 1)}
    hours: dict[str, list[Any]] = state.get("hours", {})
    previous = datetime.fromisoformat(state["start"]) if "plan" in state else datetime.min
    for age in range(1, min(len(loads), (start - previous) // HOUR) + 1):
        hours[str(start - HOUR * age)] = [None, solar[-age % len(solar)]]
    if "plan" in state and start > previous:
        times = [str(previous + HOUR * hour) for hour in range(min(len(state["plan"]), (start - previous) // HOUR))]
        is_complete = len(times) == (start - previous) // HOUR
        for time, supplied in zip(times, _supplied(state, site, [measured.get(time) or 0.0 for time in times], soc if is_complete else None)):
            hours[time] = [None, supplied]
    for time, entry in hours.items():
        if measured.get(time) is not None:
            entry[0] = measured[time]

    imports = {time: load - supplied for time, (load, supplied) in hours.items() if load is not None and str(since) <= time < str(start)}
    first_open = str(start - HOUR * OPEN_HOURS)
    closed_peak = max((time for time in imports if time < first_open), key=imports.__getitem__, default=None)
    state["hours"] = {time: entry for time, entry in hours.items() if first_open <= time < str(start) or time == closed_peak}
    return max([0.0, *imports.values()])


def remember(state: dict[str, Any], start: datetime, soc: float | None, plan: Sequence[Rules] | None, solar: Sequence[float]) -> None:
    """Save the first plan of an hour. ``plan`` is None without a demand charge."""
    is_new = state.get("start") != str(start) or state.get("soc") is None
    if is_new:
        state.update(start=str(start), soc=soc)
    if plan is None:
        for name in ("plan", "solar", "hours"):
            state.pop(name, None)
    elif is_new or "plan" not in state:
        state.update(plan=[[round(value, 3) for value in rules] for rules in plan], solar=list(solar))


def _supplied(state: dict[str, Any], site: Site, loads: list[float], soc: float | None) -> list[float]:
    """Return the power of the battery and the solar plant in the first hours of the saved plan. ``soc`` was measured at the end of these hours."""
    solar: list[float] = state["solar"]
    if state["soc"] is None or not loads:
        return solar
    powers, socs = follow(site, [Rules(*rules) for rules in state["plan"]], state["soc"], [load - sun for load, sun in zip(loads, solar)])
    if soc is not None and abs(soc - socs[-1]) > SOC_TOLERANCE:
        correction = (soc - socs[-1]) / len(socs)
        powers = [site.power_between(before, after + correction) for before, after in zip([state["soc"], *socs], socs)]
        # A recalibrated or delayed state of charge can jump further than the battery can charge in an hour.
        powers = [max(-site.power_kw, min(site.power_kw, power)) for power in powers]
    return [power + sun for power, sun in zip(powers, solar)]
