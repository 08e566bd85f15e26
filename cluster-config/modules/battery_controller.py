"""Models the controller that applies a plan of operation_optimization. docs/shipped-modules.md lists its five rules.

All loads are net loads in kW: the station's load minus its solar power. A negative net load is a solar surplus.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

#: Possible net loads of the planned hours, each with its weight.
Scenarios = Sequence[tuple[float, list[float]]]


class Site(NamedTuple):
    """The battery and the grid connection. ``grid_kw`` is infinite if the capacity is unknown. All losses count as charging losses."""

    capacity_kwh: float
    power_kw: float
    efficiency: float
    soc_min: float
    soc_max: float
    grid_kw: float

    @property
    def usable_kwh(self) -> float:
        return self.stored_kwh(self.soc_max)

    def stored_kwh(self, soc: float) -> float:
        """Return the energy above the minimum state of charge. It is negative below that minimum."""
        return (soc - self.soc_min) / 100 * self.capacity_kwh

    def soc_after(self, soc: float, battery_kw: float) -> float:
        """Return the state of charge after one hour at this power, which is positive when discharging."""
        return soc - battery_kw * (1 if battery_kw > 0 else self.efficiency) * 100 / self.capacity_kwh

    def power_between(self, soc: float, next_soc: float) -> float:
        """Return the power that changes the state of charge by this amount in one hour."""
        return (soc - next_soc) / 100 * self.capacity_kwh / (1 if soc > next_soc else self.efficiency)


class Rules(NamedTuple):
    """The plan of one hour. All values except the last are states of charge in percent."""

    charge_to: float
    discharge_to: float
    feed_in_to: float
    store_solar_to: float
    reserve: float
    import_limit_kw: float


class Flows(NamedTuple):
    """The expected time series of a plan, with one value per hour. No value is negative."""

    load_kw: list[float]
    charge_kw: list[float]
    discharge_kw: list[float]
    feed_in_kw: list[float]
    solar_stored_kw: list[float]
    #: The import above the grid capacity.
    exceeded_kw: list[float]
    soc: list[float]


def battery_power(site: Site, rules: Rules, soc: float, load: float) -> float:
    """Return the battery's mean power in an hour with a constant load. It is positive when discharging."""
    charge_to, discharge_to, feed_in_to, store_solar_to, reserve, limit = rules
    kwh = site.capacity_kwh / 100
    discharge = max(
        min(load, (soc - max(discharge_to, reserve)) * kwh),
        min(load + site.grid_kw, (soc - max(feed_in_to, reserve)) * kwh),
        min(load - limit, (soc - site.soc_min) * kwh))
    if discharge > 0:
        return min(site.power_kw, discharge)
    kwh /= site.efficiency
    target = reserve if load < 0 else max(charge_to, reserve)
    return -min(site.power_kw, max(0.0, min(limit - load, (target - soc) * kwh), min(-load, (store_solar_to - soc) * kwh)))


def follow(site: Site, plan: Sequence[Rules], soc: float, loads: Sequence[float]) -> tuple[list[float], list[float]]:
    """Return the battery's power in each hour, and its state of charge at the end of each hour."""
    powers: list[float] = []
    socs: list[float] = []
    for rules, load in zip(plan, loads):
        powers.append(battery_power(site, rules, soc, load))
        soc = site.soc_after(soc, powers[-1])
        socs.append(soc)
    return powers, socs


def expected_flows(site: Site, plan: Sequence[Rules], soc: float, scenarios: Scenarios) -> Flows:
    """Apply the plan to each scenario, and return the weighted means."""
    total = sum(weight for weight, _ in scenarios)
    flows = Flows(*([0.0] * len(plan) for _ in Flows._fields))
    for weight, day in scenarios:
        share = weight / total
        for hour, (load, power, level) in enumerate(zip(day, *follow(site, plan, soc, day))):
            flows.soc[hour] += share * level
            if load > 0:
                flows.load_kw[hour] += share * load
            if power > 0:
                flows.discharge_kw[hour] += share * power
                flows.feed_in_kw[hour] += share * max(0.0, power - max(0.0, load))
            elif power < 0:
                flows.charge_kw[hour] -= share * power
                flows.solar_stored_kw[hour] += share * max(0.0, min(-power, -load))
            if load - power > site.grid_kw:
                flows.exceeded_kw[hour] += share * (load - power - site.grid_kw)
    return flows


def for_basic_controllers(site: Site, plan: Sequence[Rules], soc: float, scenarios: Scenarios) -> list[Rules]:
    """Return the plan with ``charge_to`` and ``discharge_to`` adjusted for a controller that knows only the first three rules.

    Such a controller sees neither the import limit nor the solar surplus, so the two levels must lead it along the planned state of charge.
    Wherever that changes ``charge_to``, the reserve takes over the original level, so that a controller with all rules still charges to it.
    """
    total = sum(weight for weight, _ in scenarios)
    adjusted = []
    for hour, rules in enumerate(plan):
        loads = [day[hour] for _, day in scenarios]
        expected = sum(weight * day[hour] for weight, day in scenarios) / total
        target = charge_to = max(rules.charge_to, rules.reserve)
        discharge_to = max(rules.discharge_to, rules.reserve)
        headroom = rules.import_limit_kw - max(loads)
        if rules.import_limit_kw < site.grid_kw and headroom < site.power_kw:
            charge_to = min(charge_to, max(site.soc_min, site.soc_after(soc, -max(0.0, headroom))))
        if expected > rules.import_limit_kw:
            discharge_to = min(discharge_to, max(site.soc_min, site.soc_after(soc, min(site.power_kw, expected - rules.import_limit_kw))))
            charge_to = min(charge_to, discharge_to)
        elif expected < 0 and soc < rules.store_solar_to:
            charge_to = max(charge_to, min(rules.store_solar_to, site.soc_after(soc, max(-site.power_kw, expected))))
            discharge_to = max(discharge_to, charge_to)
        reserve = target if charge_to != target or min(loads) < 0 else rules.reserve
        adjusted.append(Rules(charge_to, discharge_to, max(rules.feed_in_to, discharge_to), rules.store_solar_to, reserve, rules.import_limit_kw))
        soc = site.soc_after(soc, battery_power(site, adjusted[-1], soc, expected))
    return adjusted
