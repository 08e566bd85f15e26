"""Tests operation_optimization under a demand charge when rows arrive early or late."""

from __future__ import annotations

import math
import unittest
from collections.abc import Sequence
from datetime import timedelta
from typing import Any

import package_path  # noqa: F401
from battery_controller import Rules, Site, battery_power
from battery_reading import GRID_TOPIC, STORAGE_TOPIC, Reading, timed_reading
from test_battery_sites import DEMAND, FIRST, FLAT, MORNING_PEAK, planned
from test_operation_optimization import NIGHT, station

#: One hour of this battery equals five minutes of a battery of 40 kWh.
FIVE_MINUTES = Site(12 * 40, 10, 1, 0, 100, math.inf)


def ages(grid: float, storage: float = 0) -> dict[str, Any]:
    return {"_data_quality": {"age_seconds": {GRID_TOPIC: grid, STORAGE_TOPIC: storage}}}


def operate(
    prices: Sequence[float], delays: Sequence[int], *, has_ages: bool, first_value: float | None = None, unplanned_kw: float = 0, hours: int = 10,
) -> tuple[float, float]:
    """Return the real and the estimated peak. Rows arrive ``delays`` minutes after the end of their hour, in turn.

    With ``first_value``, a row arrives with that load, and the next row corrects it. The battery supplies ``unplanned_kw`` until the first plan starts.
    """
    arrivals = {60 * hour + delays[hour % len(delays)]: FIRST + timedelta(hours=hour) for hour in range(hours)}
    state: dict[str, Any] = {}
    rules: dict[str, Rules] = {}
    soc, imports = 100.0, [0.0] * hours
    for minute in range(min(0, *arrivals), 60 * hours, 5):
        now = FIRST + timedelta(minutes=minute)
        if start := arrivals.get(minute):
            module_input = station(prices, min(100, max(0, soc)), MORNING_PEAK, start, **(ages((now - start).total_seconds() + 3600) if has_ages else {}))
            if first_value is not None:
                module_input["outputPowerPerStationAvg"][-1] = first_value
            result = planned(module_input, DEMAND, state)
            levels = zip(*(result[f"{name}SocPercent"] for name in ("chargeTo", "dischargeTo", "storeSolarTo", "reserve")), result["gridImportLimitKw"])
            rules.update((time, Rules(low, high, 100, *others)) for time, (low, high, *others) in zip(result["planTime"], levels))
        if minute >= 0:
            load, current = MORNING_PEAK[now.hour], rules.get(str(now.replace(minute=0)))
            power = battery_power(FIVE_MINUTES, current, soc, load) if current else 0.0
            imports[minute // 60] += (load - power) / 12
        else:
            power = unplanned_kw
        soc = FIVE_MINUTES.soc_after(soc, power)
    return max(imports), result["billedPeakKw"]


class TimingTest(unittest.TestCase):
    def assert_peak_is_shaved(self, delays: Sequence[int], first_value: float | None = None) -> None:
        for prices in (FLAT, NIGHT):
            for has_ages in (True, False):
                with self.subTest(delays=delays, is_flat=prices is FLAT, has_ages=has_ages):
                    for peak in operate(prices, delays, has_ages=has_ages, first_value=first_value):
                        self.assertAlmostEqual(18, peak, delta=0.1)

    def test_rows_of_the_running_hour_do_not_raise_the_peak(self) -> None:
        self.assert_peak_is_shaved([-60])

    def test_late_rows_do_not_raise_the_peak(self) -> None:
        self.assert_peak_is_shaved([10])

    def test_a_changing_delay_does_not_raise_the_peak(self) -> None:
        self.assert_peak_is_shaved([5, 40, 0, -30, 20])

    def test_a_provisional_load_of_the_running_hour_does_not_raise_the_peak(self) -> None:
        self.assert_peak_is_shaved([-60], first_value=0)

    def test_an_unplanned_discharge_before_an_early_reading_does_not_raise_the_peak(self) -> None:
        for prices in (FLAT, NIGHT):
            for peak in operate(prices, [-60], has_ages=True, unplanned_kw=10):
                self.assertAlmostEqual(18, peak, delta=0.1)

    def test_the_ages_limit_the_time_of_the_reading(self) -> None:
        row = FIRST - timedelta(hours=1)
        for module_input, early, late in ((ages(3600), 0, 0), (ages(4500, 360), 0.1, 0.25), (ages(900), 0.75, 1), ({}, 1, 1)):
            self.assertEqual(Reading(50, early, late), timed_reading(50, module_input, row, FIRST))

    def test_the_peak_follows_the_measured_state_of_charge_if_the_controller_ignores_the_plan(self) -> None:
        for soc, peak in ((75, 18), (74, 18), (100, 28)):
            start, state = FIRST.replace(hour=5), {}
            planned(station(FLAT, 100, MORNING_PEAK, start, **ages(3600)), DEMAND, state)
            later = planned(station(FLAT, soc, MORNING_PEAK, start + timedelta(hours=1), **ages(3600)), DEMAND, state)
            self.assertAlmostEqual(peak, later["billedPeakKw"], 1, f"soc={soc}")

    def test_an_idle_battery_is_noticed_an_hour_later_if_the_time_of_the_reading_is_unknown(self) -> None:
        state: dict[str, Any] = {}
        peaks = [planned(station(FLAT, 100, MORNING_PEAK, FIRST.replace(hour=hour)), DEMAND, state)["billedPeakKw"] for hour in (4, 5, 6, 7)]
        self.assertEqual([10, 10, 18, 28], peaks)


if __name__ == "__main__":
    unittest.main()
