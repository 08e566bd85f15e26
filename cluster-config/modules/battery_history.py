"""Keeps the private state of operation_optimization: the recent plans and states of charge, and the grid import of the billing period.

The state has these entries:

- ``steps``: a ``Step`` for each recent hour in which a plan started, oldest first. Without a demand charge, it holds only the latest step.
- ``repeated``: the start that followed the latest hour that was repeated at the end of daylight saving time.
- ``hours``: for the recent hours and the hour of the peak, the load and the power that the battery and the solar plant supplied.
- ``until``: the end of the hours that ``hours`` has recorded.
"""

from __future__ import annotations

import math
from calendar import monthrange
from collections.abc import Sequence
from datetime import datetime, timedelta
from typing import Any, TypedDict

from battery_controller import Rules, Scenarios, Site, follow
from battery_reading import Reading, soc_range

HOUR = timedelta(hours=1)
#: Late records can still correct the load of this many hours.
OPEN_HOURS = 48
#: A state of charge is rounded. Smaller deviations from the plan are ignored, because every error would raise the peak, and with it the next import limit.
SOC_TOLERANCE = 2.5
#: The battery was idle if three consecutive readings differ by no more than this.
IDLE_TOLERANCE = 1.0


class Step(TypedDict):
    """The first ``Reading`` and the latest plan of the calls whose plans have the same start. ``rules`` and ``solar`` are empty without a demand charge."""

    start: str
    reading: list[Any]
    #: The estimated state of charge at ``start``, and its bounds. The bounds are empty if no earlier plan leads to this step.
    soc: float | None
    bounds: list[float]
    rules: list[list[float]]
    solar: list[float]


def billing_period(time: datetime, billing_day: int) -> tuple[datetime, datetime]:
    """Return the start and the end of the billing period that contains the time. In a month that is too short, a period starts on the last day."""
    def start_in(months: int) -> datetime:
        year, month = divmod(months, 12)
        return datetime(year, month + 1, min(billing_day, monthrange(year, month + 1)[1]))

    months = time.year * 12 + time.month - 1
    if time < start_in(months):
        months -= 1
    return start_in(months), start_in(months + 1)


def record_reading(state: dict[str, Any], start: datetime, reading: Reading, times: Sequence[Any]) -> None:
    """Save the first reading for ``start``. Levels that were relative to the current state of charge would move with every call."""
    steps = state["steps"] = [step for step in state.get("steps", []) if step["start"] <= str(start)]
    is_new = not steps or steps[-1]["start"] != str(start)
    # If the hour before the start occurred twice, the saved reading is an hour too early.
    if len(times) > 1 and times[-1] == times[-2] and state.get("repeated") != str(start):
        is_new, state["repeated"] = True, str(start)
    if is_new:
        steps.append(Step(start=str(start), reading=list(reading), soc=reading.soc, bounds=[], rules=[], solar=[]))
    elif steps[-1]["soc"] is None:
        steps[-1].update(reading=list(reading), soc=reading.soc)


def soc_at_start(state: dict[str, Any]) -> float | None:
    """Return the estimated state of charge at the start of the current plan."""
    step: Step = state["steps"][-1]
    return step["soc"]


def update_peak(
    state: dict[str, Any], site: Site, loads: Sequence[float | None], solar: Sequence[float], scenarios: Scenarios, since: datetime,
) -> float | None:
    """Record the hours before the current plan. Return the highest hourly import from ``since`` on, or None if no load was measured.

    ``loads`` are the measured loads up to the plan's start, and ``solar`` is the forecast from that start on. For an hour that no plan covered,
    the battery counts as idle, and the solar power as equal to the forecast for that time of day.
    """
    steps: list[Step] = state["steps"]
    start = datetime.fromisoformat(steps[-1]["start"])
    hours: dict[str, list[Any]] = state.get("hours", {})
    for age, load in enumerate(reversed(loads), 1):
        time = str(start - HOUR * age)
        if time >= state.get("until", ""):
            hours[time] = [load, solar[-age % len(solar)]]
        elif time in hours and load is not None:
            hours[time][0] = load
    # Every call replays the open hours, because the battery's power depends on loads that a later row can correct.
    for at in range(1, len(steps)):
        socs = [step["reading"][0] for step in steps[at - 1:at + 2] if step["reading"][0] is not None]
        was_idle = len(socs) == 3 and max(socs) - min(socs) <= IDLE_TOLERANCE
        _replay(site, steps[at - 1], steps[at], hours, start, scenarios, was_idle)

    imports: dict[str, float] = {time: load - supplied for time, (load, supplied) in hours.items() if load is not None and str(since) <= time < str(start)}
    first_open = str(start - HOUR * OPEN_HOURS)
    closed_peak = max((time for time in imports if time < first_open), key=imports.__getitem__, default=None)
    state.update(
        hours={time: entry for time, entry in hours.items() if first_open <= time < str(start) or time == closed_peak},
        steps=[step for step in steps if step["start"] >= first_open], until=str(start))
    is_first_hour = start - HOUR < since and any(load is not None for load in loads)
    return max([0.0, *imports.values()]) if imports or is_first_hour else None


def remember(state: dict[str, Any], plan: Sequence[Rules] | None, solar: Sequence[float]) -> None:
    """Save the current plan. ``plan`` is None without a demand charge."""
    step = state["steps"][-1]
    if plan is None:
        step.update(rules=[], solar=[])
        state["steps"] = [step]
        for name in ("hours", "until"):
            state.pop(name, None)
    else:
        step.update(rules=[[round(value, 3) for value in rules] for rules in plan], solar=list(solar))


def _replay(site: Site, before: Step, after: Step, hours: dict[str, list[Any]], start: datetime, scenarios: Scenarios, was_idle: bool) -> None:
    """Apply the plan of ``before`` to the measured loads. Set the supplied power of its hours, and the state of charge of ``after``."""
    first, reading = datetime.fromisoformat(before["start"]), Reading(*after["reading"])
    count = (datetime.fromisoformat(after["start"]) - first) // HOUR
    # A plan stays in force until the late reading arrives.
    end = count + math.ceil(reading.hours_late)
    del before["rules"][end:], before["solar"][end:]
    plan, solar = [Rules(*rules) for rules in before["rules"]], before["solar"]
    entries = [hours.get(str(first + HOUR * hour), [None, 0.0]) for hour in range(min(len(plan), (start - first) // HOUR))]
    loads = [(load or 0.0) - sun for (load, _), sun in zip(entries, solar)]
    powers = [0.0] * min(count, len(plan))

    if before["soc"] is not None and powers:
        powers, socs = follow(site, plan[:count], before["soc"], loads)
        if reading.soc is not None and len(socs) == count:
            past = [before["soc"], *socs]
            if was_idle:
                # The time of the reading does not matter.
                after["bounds"] = [reading.soc] * 2
            else:
                last_hour = follow(site, plan[count - 1:count], reading.soc, loads[count - 1:])[1][0] - reading.soc
                coming = {tuple((loads + day)[count:end]) for _, day in scenarios}
                next_hours = [soc - past[-1] for day in coming for soc in follow(site, plan[count:], past[-1], day)[1]]
                after["bounds"] = soc_range(site, reading, [last_hour], next_hours)
            low, high = after["bounds"]
            after["soc"] = max(low, min(high, round(past[-1], 3)))
            # Only a deviation that remains for every possible time of the two readings corrects the battery's power.
            low_before, high_before = before["bounds"] or soc_range(site, Reading(*before["reading"]), [-100, 100], [-100, 100])
            change = past[-1] - past[0]
            deviation = max(low - high_before, min(high - low_before, change)) - change
            if abs(deviation) > SOC_TOLERANCE:
                powers = [site.power_between(soc, next_soc + deviation / count) for soc, next_soc in zip(past, socs)]
                # A recalibrated state of charge can jump further than the battery can charge in an hour.
                powers = [max(-site.power_kw, min(site.power_kw, power)) for power in powers]
    for entry, power, sun in zip(entries, powers, solar):
        entry[1] = round(power + sun, 3)
