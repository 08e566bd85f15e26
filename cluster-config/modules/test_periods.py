"""Tests the shipped modules with periods shorter than an hour, and with the missing values and gun names of the OCPP views."""

from __future__ import annotations

import random
import unittest
from datetime import datetime, timedelta
from typing import Any, Dict, List, Optional

import package_path  # noqa: F401
from analytics_actors import NoResult
from analytics_actors.grids import hourly
from electricity_price import fees
from operation_optimization import plan
from SOH_model import health
from thermal_management import cool

START = datetime(2025, 11, 3)
HOURS = 168
MODULES = (fees, plan, cool, health)

Row = List[Optional[float]]


def loads() -> List[Row]:
    """Return a week of hourly power for two guns. The charger is silent for three hours, and the second gun appears on the second day."""
    generator = random.Random(1)
    rows: List[Row] = [[generator.randrange(2, 60), generator.randrange(2, 60) if hour >= 30 else None] for hour in range(HOURS)]
    rows[100:103] = [[None, None]] * 3
    return rows


def station(rows: List[Row], minutes: int = 60, extra: int = 0) -> Dict[str, Any]:
    """Return an input with the given period, and with this many extra periods of a high load before the first hour and after the last."""
    per_hour = 60 // minutes
    # The deviations cancel out within each hour.
    deviations = [0] * per_hour if per_hour == 1 else [1, *[0] * (per_hour - 2), -1]
    outside: List[Row] = [[900, 900]] * extra
    average = outside + [[kw and kw + deviation for kw in row] for row in rows for deviation in deviations] + outside
    maximum = outside + [[kw and kw + 5 - period for kw in row] for row in rows for period in range(per_hour)] + outside
    return {
        "sendTime": [str(START + timedelta(minutes=minutes * (period - extra))) for period in range(len(average))],
        "gunNo": ["CP1/1", "CP1/2"],
        "outputPowerPerGunAvg": average,
        "outputPowerPerGunMax": maximum,
        "loadForecast": [40.0] * 24,
        "forecastTime": [str(START + timedelta(hours=len(rows) + hour)) for hour in range(24)],
        "car_price": {"feeNo": ["03"] * 24 + ["01"] * 24, "ebbElectricFee": 0.3, "peakElectricFee": 1.0, "ebbServerFee": 0.4, "peakServerFee": 0.4},
        "device_storage": [{"batteryGroupSoc": 50}],
        "device_host_dcdc": [{"hostCode": "CP1", "dcPower": [10, 10, 10]}],
    }


def result_of(module: Any, module_input: Dict[str, Any]) -> Any:
    return module("S1", module_input, {}) if module is health else module("S1", module_input)


class PeriodTest(unittest.TestCase):
    def test_results_equal_those_of_the_hourly_form(self) -> None:
        for module in MODULES:
            expected = result_of(module, station(loads()))
            self.assertIsInstance(expected, dict)
            for minutes, extra in ((30, 0), (30, 1), (20, 2), (15, 3), (5, 7)):
                with self.subTest(module=module.__name__, minutes=minutes, extra=extra):
                    self.assertEqual(expected, result_of(module, station(loads(), minutes, extra)))

    def test_missing_hours_are_not_counted_as_zero_load(self) -> None:
        silent: List[Row] = [[None, None]] * (HOURS - 3)
        for module in (fees, cool):
            result = module("S1", station(silent + loads()[-3:]))
            assert isinstance(result, NoResult)
            self.assertIn("3 hours of measured load", result.reason)

    def test_a_repeated_hour_at_the_end_of_daylight_saving_time_stays_separate(self) -> None:
        times = [f"2025-11-02 {time}:00" for time in ("01:00", "01:30", "01:00", "01:30")]
        self.assertEqual([2, 6], hourly({"sendTime": times, "outputPowerPerStationAvg": [1, 3, 5, 7]})["outputPowerPerStationAvg"])

    def test_less_than_an_hour_gives_an_empty_grid(self) -> None:
        grid = {"sendTime": ["2025-11-02 01:15:00", "2025-11-02 01:30:00"], "outputPowerPerStationAvg": [1, 3]}
        self.assertEqual({"sendTime": [], "outputPowerPerStationAvg": []}, hourly(grid))


if __name__ == "__main__":
    unittest.main()
