"""Chooses the import limit of a battery plan, and the energy that the battery reserves to keep that limit."""

from __future__ import annotations

import math
from collections.abc import Sequence
from itertools import accumulate
from typing import NamedTuple

from battery_controller import Scenarios, Site

#: A day may exceed the scenarios by their standard deviation, up to this share of the grid capacity.
GRID_MARGIN = 0.15
#: If the standard deviation reaches this share of the mean load, a peak is expected at any hour of the day.
IRREGULAR = 0.2
#: A missing kWh raises the peak by 1 kW divided by this duration.
PEAK_HOURS = 4.0
#: The daily probability of a peak that resembles no scenario. The more of the battery such a peak needs, the rarer it is.
SURPRISE = 0.03


class Billing(NamedTuple):
    """The demand charge per kW, the peak of the current billing period, and the hours until that period ends."""

    charge_per_kw: float
    #: None if no load of the period was measured.
    peak_kw: float | None
    hours_left: int


class Shaving(NamedTuple):
    """The hourly import limits and what they require of the battery at the end of each hour."""

    limits_kw: list[float]
    #: The state of charge that protects the grid connection, whatever it costs.
    reserves: list[float]
    #: The expected demand charge that a kWh avoids in each part of the battery, from the top part to the bottom part.
    values: list[list[float]]


def shave(site: Site, scenarios: Scenarios, soc: float, billing: Billing | None, buys: list[float], sells: list[float], parts: int) -> Shaving:
    """Plan the peak shaving. ``buys`` is the hourly cost of storing a kWh, and ``sells`` is the hourly saving of discharging it."""
    hours = len(buys)
    limits = [site.grid_kw] * hours
    reserves = [site.soc_min] * hours
    values = [[0.0] * parts] * hours
    if billing is None and max(max(day) for _, day in scenarios) <= (1 - GRID_MARGIN) * site.grid_kw:
        return Shaving(limits, reserves, values)

    total = sum(weight for weight, _ in scenarios)
    scenarios = [(weight / total, day) for weight, day in scenarios]
    expected: list[float] = [sum(weight * day[hour] for weight, day in scenarios) for hour in range(hours)]
    deviation = math.sqrt(sum(weight * (load - mean) ** 2 for weight, day in scenarios for load, mean in zip(day, expected)) / hours)
    irregularity = min(1.0, deviation / max(1e-9, IRREGULAR * sum(abs(load) for load in expected) / hours))
    margin = min(deviation, GRID_MARGIN * site.grid_kw)
    critical = [[load + margin for load in day] for _, day in scenarios if max(day) + margin > site.grid_kw]

    if billing is not None:
        daily_charge_per_kw = 24 * billing.charge_per_kw

        def limit_from(peak_kw: float, hours_left: int) -> float:
            # A limit that is too low rises with the first peak. A limit that is too high, such as one from last week's peak, is billed for the whole period.
            limit = _lowest_limit(site, expected + expected, site.usable_kwh, peak_kw)
            # A limit that the battery cannot keep would empty it before the peak, when the grid connection may need it.
            for day in [expected, *critical]:
                limit = _lowest_limit(site, day, site.stored_kwh(soc), limit)
            return min(site.grid_kw, _profitable_limit(site, scenarios, buys, sells, limit, daily_charge_per_kw / hours_left))

        limits = [limit_from(billing.peak_kw or 0.0, billing.hours_left)] * min(hours, billing.hours_left)
        if len(limits) < hours:
            limits += [limit_from(0.0, 30 * 24)] * (hours - len(limits))
        values = _reserve_values(site, scenarios, limits, parts, billing, SURPRISE * irregularity)

    if critical:
        needs = [max(of_hour) for of_hour in zip(*(_needs(site, day, limits) for day in critical))]
        at_any_hour = irregularity * max(needs)
        reserves = [min(site.soc_max, site.soc_min + 100 * max(need, at_any_hour) / site.capacity_kwh) for need in needs]
    return Shaving(limits, reserves, values)


def _needs(site: Site, day: list[float], limits: list[float]) -> list[float]:
    """Return the energy that the battery must hold at the end of each hour to keep the limits, if the day is followed by an equal day."""
    power, efficiency, usable = site.power_kw, site.efficiency, site.usable_kwh
    excesses = [load - limit for load, limit in zip(day, limits)] + [load - limits[-1] for load in day]
    needs = [0.0]
    for excess in excesses[:0:-1]:
        needs.append(min(usable, needs[-1] + min(power, excess)) if excess > 0 else max(0.0, needs[-1] + efficiency * max(-power, excess)))
    return needs[::-1][:len(day)]


def _reserve_values(site: Site, scenarios: Scenarios, limits: list[float], parts: int, billing: Billing, surprise: float) -> list[list[float]]:
    chances = [[0.0] * (parts + 1) for _ in limits]
    parts_per_kwh = parts / site.usable_kwh
    for weight, day in scenarios:
        if max(day) > min(limits):
            for of_hour, need in zip(chances, _needs(site, day, limits)):
                of_hour[min(parts, math.ceil(need * parts_per_kwh - 1e-9))] += weight
    days = max(1.0, billing.hours_left / 24)

    def value(chance: float) -> float:
        # Only the highest peak is billed, so the remaining days share the risk that at least one of them needs the energy.
        return billing.charge_per_kw / PEAK_HOURS * (1 - math.pow(max(0.0, 1 - chance), days)) / days

    return [[value(chance + surprise * (part / parts) ** 2) for part, chance in enumerate(accumulate(of_hour[:0:-1]), 1)] for of_hour in chances]


def _lowest_limit(site: Site, loads: list[float], stored: float, least: float) -> float:
    """Return the lowest limit that the battery can keep with this stored energy, or ``least`` if that is higher."""
    low, high = max(least, max(loads) - site.power_kw), max(loads)
    if low >= high or _keeps(site, loads, stored, low):
        return low
    for _ in range(10):
        middle = (low + high) / 2
        low, high = (low, middle) if _keeps(site, loads, stored, middle) else (middle, high)
    return high


def _keeps(site: Site, loads: list[float], stored: float, limit: float) -> bool:
    power, efficiency, usable = site.power_kw, site.efficiency, site.usable_kwh
    for load in loads:
        if load > limit:
            stored -= load - limit
            if stored < 0:
                return False
        elif stored < usable:
            stored = min(usable, stored + efficiency * min(power, limit - load))
    return True


def _profitable_limit(site: Site, scenarios: Scenarios, buys: list[float], sells: list[float], limit: float, daily_charge_per_kw: float) -> float:
    """Raise the limit as long as the additional charging in cheap hours saves more than the higher peak costs."""
    step = site.power_kw / 20

    def saving(at: float) -> float:
        return sum(weight * _daily_saving(site, day, buys, sells, at) for weight, day in scenarios)

    current = saving(limit)
    # The limit is at most the battery's power below the peak load, and charging adds at most that power to the peak load.
    for _ in range(40):
        raised = saving(limit + step)
        if raised - current <= daily_charge_per_kw * step:
            break
        limit, current = limit + step, raised
    return limit


def _daily_saving(site: Site, day: Sequence[float], buys: list[float], sells: list[float], limit: float) -> float:
    """Estimate the saving of one battery cycle, by matching the cheapest hours with the most expensive hours."""
    supplies = sorted(((buy, site.efficiency * min(site.power_kw, limit - load)) for buy, load in zip(buys, day) if load < limit), reverse=True)
    demands = sorted((sell, min(site.power_kw, load)) for sell, load in zip(sells, day) if load > 0)
    saving, left = 0.0, site.usable_kwh
    while left > 0 and supplies and demands and demands[-1][0] > supplies[-1][0]:
        (buy, supply), (sell, demand) = supplies.pop(), demands.pop()
        moved = min(left, supply, demand)
        saving += moved * (sell - buy)
        left -= moved
        if supply > moved:
            supplies.append((buy, supply - moved))
        if demand > moved:
            demands.append((sell, demand - moved))
    return saving
