"""Tests how the shipped modules use the optional inputs loadMean and stationTemp."""

from __future__ import annotations

import unittest
from typing import Any

import package_path  # noqa: F401
import test_periods
from electricity_price import fees
from operation_optimization import plan
from test_thermal_management import level, station
from thermal_management import Settings, cool


class ExpectedLoadTest(unittest.TestCase):
    def test_the_mean_replaces_the_median_if_the_forecast_has_one(self) -> None:
        with_median = test_periods.station(test_periods.loads())
        mean = [110.0] * 12 + [5.0] * 12
        for module in (fees, plan, cool):
            with self.subTest(module=module.__name__):
                by_median, by_mean = module("S1", with_median), module("S1", {**with_median, "loadMean": mean})
                self.assertNotEqual(by_median, by_mean)
                self.assertEqual(module("S1", {**with_median, "loadForecast": mean}), by_mean)
                for nothing in (None, [], [None] * 24):
                    self.assertEqual(by_median, module("S1", {**with_median, "loadMean": nothing}))


class AirTemperatureTest(unittest.TestCase):
    @staticmethod
    def cooled(temperature: Any, settings: Settings = Settings()) -> dict[str, Any]:
        return cool("S1", station([200.0] * 24, stationTemp=temperature), settings)

    def test_warmer_air_needs_faster_fans(self) -> None:
        # The load adds 10 degrees at full speed. At 35 degrees, 15 are allowed, so the speed is near (10 / 15 - 0.1) / 0.9 = 0.63.
        self.assertEqual([0.2, 0.45, 0.6, 1, 1, 1], [level(self.cooled(air))[0] for air in (14, 30, 35, 45, 50, 60)])

    def test_the_setting_applies_without_a_reported_temperature(self) -> None:
        by_setting, reported = self.cooled(None, Settings(airC=35)), self.cooled("35")
        self.assertEqual((35, "stationTemp"), (reported["airC"], reported["airSource"]))
        self.assertEqual({**reported, "airSource": "airC"}, by_setting)
        self.assertEqual(0, self.cooled(0)["airC"])

    def test_the_result_reports_air_that_is_too_hot_for_the_full_load(self) -> None:
        self.assertEqual([1, 1, 0.75, 0], [self.cooled(air)["sustainableLoadShare"] for air in (20, 35, 40, 60)])

    def test_an_implausible_temperature_is_ignored_with_a_warning(self) -> None:
        for wrong in (255, -273, "warm", True, [35], float("nan"), 10**400, "\ud800"):
            result = self.cooled(wrong)
            self.assertRegex(result.pop("warning"), "^stationTemp is .+, which is not a temperature from -60 to 70")
            self.assertEqual(self.cooled(None), result)


if __name__ == "__main__":
    unittest.main()
