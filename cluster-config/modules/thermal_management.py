"""thermal_management: how fast the fans of each host turn in each of the next 24 hours, so that cooling takes little energy.

A fan at half speed moves half the air with an eighth of the power. A thermostat that switches it wholly on and off knows nothing of this;
a fan that turns evenly, just fast enough for the coming load, does. But nobody knows that load: what it may be is what the host gives now,
what the hour held on each of the last seven days, what any hour of the last day held, and the forecast. Where a level is too low for one
of them, the host's own thermostat helps out at full speed; the level is the one that takes the least energy over all of them.

A host's controller follows two rules: the fan turns at ``coolingLevel`` of the hour (0 still, 1 full speed); from ``boostAtC`` on it turns
at full speed until ``boostUntilC`` is reached. In hot air even full speed may not keep the limit: see ``sustainableLoadShare``.

``./analytics evaluate --data DIR --module thermal_management`` simulates the gain. Fans that follow the temperature by themselves, close below the
limit, need no plan.

It reads ``device_host_dcdc``, ``outputPowerPerStationAvg`` or else ``outputPowerPerGunAvg``, ``stationTemp``, and ``loadMean`` (or else
``loadForecast``) and ``forecastTime`` of load_prediction.
"""

from __future__ import annotations

import math
from dataclasses import dataclass
from typing import Any, Dict, List, Optional, Union

from air_temperature import air_of
from analytics_actors import NoResult
from expected_load import expected_load
from measured_load import measured_hours

HOURS = 24
# Of levels that take as much the first is chosen: the highest switches least.
LEVELS = [step / 20 for step in range(20, -1, -1)]
CUBES = [level ** 3 for level in LEVELS]


@dataclass(frozen=True)
class Settings:
    """The hosts, as a first-order thermal model sees them. All are ASSUMED: measure one host, and set its own."""

    #: What a power module gives at most.
    moduleKw: float = 40.0
    #: No host is to be warmer. Chargers begin to give less at 55 degrees (exicom.com/wiki/thermal-management-system).
    limitC: float = 55.0
    #: The air that the fans take in, for a station that reports no stationTemp.
    airC: float = 30.0
    #: By how much a host at full load is warmer than the air, at full speed.
    fullLoadRiseC: float = 20.0
    #: The part of the heat that goes without a fan. Moved air takes 5 to 50 times as much as still air
    #: (electronicsguide.net, Forced Air Cooling).
    stillAir: float = 0.1

    def __post_init__(self) -> None:
        for name in ("moduleKw", "limitC", "airC", "fullLoadRiseC"):
            if not math.isfinite(getattr(self, name)):
                raise ValueError(f"{name} is {getattr(self, name)}; it must be a finite number")
        if self.moduleKw <= 0:
            raise ValueError(f"moduleKw is {self.moduleKw}; it must be above 0")
        if self.fullLoadRiseC < 0:
            raise ValueError(f"fullLoadRiseC is {self.fullLoadRiseC}; it must be at least 0")
        if not 0 <= self.stillAir < 1:
            raise ValueError(f"stillAir is {self.stillAir}; it must be at least 0 and below 1")
        hottest = self.airC + self.fullLoadRiseC
        if hottest > self.limitC:
            raise ValueError(f"a host reaches {hottest:g} degrees at full load and fan speed; limitC must be at least {hottest - self.limitC:g} degrees higher")

    @property
    def boostAtC(self) -> float:
        return self.limitC - 3

    @property
    def boostUntilC(self) -> float:
        return self.limitC - 5


def cool(station_id: str, module_input: Dict[str, Any], settings: Settings = Settings()) -> Union[Dict[str, Any], NoResult]:
    """The levels of one station's hosts: see the module's description."""
    hosts = {host["hostCode"]: host.get("dcPower") or [] for host in module_input.get("device_host_dcdc") or []}
    capacity = settings.moduleKw * sum(map(len, hosts.values()))
    times, forecast = module_input.get("forecastTime") or [], expected_load(module_input)
    past = _past(measured_hours(module_input))
    measured = [kw for kw in past if kw is not None]
    if capacity == 0:
        return NoResult("no host has reported its power modules")
    if len(measured) < HOURS or len(forecast) < HOURS:
        return NoResult(f"{len(measured)} hours of measured load and {len(forecast)} of forecast are available; a plan requires {HOURS} of each")

    air = air_of(module_input, settings.airC)
    # Each host takes its modules' part of the station's load.
    usual = _help(measured[-HOURS:], capacity, 0.15, air.celsius, settings)
    now = {
        code: _help([sum(float(kw or 0) for kw in modules)], settings.moduleKw * max(1, len(modules)), 1.0, air.celsius, settings)
        for code, modules in hosts.items()
    }
    levels: Dict[str, List[float]] = {code: [] for code in hosts}
    for hour in range(HOURS):
        days = [forecast[hour], *(kw for kw in past[len(past) - HOURS + hour::-HOURS][:7] if kw is not None)]
        coming = _help(days, capacity, 1.0, air.celsius, settings)
        weight = 10 / (hour + 1)
        cases = 0.15 * HOURS + len(days) + weight
        for code, levels_of_host in levels.items():
            helped = [one + two + weight * three for one, two, three in zip(usual, coming, now[code])]
            energies = [cube * (cases - full) + full for cube, full in zip(CUBES, helped)]
            least = min(energies) + 1e-6
            levels_of_host.append(next(level for level, energy in zip(LEVELS, energies) if energy <= least))
    return {
        "coolingTime": times[:HOURS],
        "hosts": [{"hostCode": code, "coolingLevel": levels[code]} for code in hosts],
        "boostAtC": settings.boostAtC,
        "boostUntilC": settings.boostUntilC,
        "airC": air.celsius,
        "airSource": air.source,
        "sustainableLoadShare": round(min(1.0, max(0.0, settings.limitC - air.celsius) / max(1e-9, settings.fullLoadRiseC)), 3),
        **({"warning": air.warning} if air.warning else {}),
    }


def _past(module_input: Dict[str, Any]) -> List[Optional[float]]:
    """Return the station's load in each hour, or None where it is missing. Some stations send no totals, only the power of each gun."""
    totals = module_input.get("outputPowerPerStationAvg") or []
    if any(kw is not None for kw in totals):
        return totals
    by_gun = ([kw for kw in row if kw is not None] for row in module_input.get("outputPowerPerGunAvg") or [])
    return [sum(row) if row else None for row in by_gun]


def _help(loads: List[float], capacity: float, weight: float, air_c: float, settings: Settings) -> List[float]:
    """For each level: how much of the time full speed has to help out, over all these loads."""
    # The speed at which a load's heat leaves, with the host as warm as it may be without help.
    warm = max(1e-9, settings.boostUntilC - air_c)
    needs = [min(1.0, (settings.fullLoadRiseC * kw / capacity / warm - settings.stillAir) / (1 - settings.stillAir)) for kw in loads]
    most = max(needs)
    return [weight * sum([(need - level) / (1 - level) for need in needs if need > level]) if level < most else 0.0 for level in LEVELS]
