"""Tests of thermal_management: ``python3 -m unittest discover cluster-config/modules``"""

from __future__ import annotations

import unittest
from typing import Any, Dict, List

import package_path  # noqa: F401
from analytics_actors import NoResult
from thermal_management import Settings, cool

HOURS = [f"2025-11-05 {hour:02}:00:00" for hour in range(24)]


def station(load: List[float], **others: Any) -> Dict[str, Any]:
    """Two hosts of 400 kW together, and a week with the same load on each day; it is midnight."""
    hosts = [{"hostCode": code, "dcPower": [load[-1] / 10] * 5} for code in ("H1", "H2")]
    return {"device_host_dcdc": hosts, "outputPowerPerStationAvg": load * 7, "loadForecast": load, "forecastTime": HOURS, **others}


def level(result: Dict[str, Any], host: int = 0) -> List[float]:
    return result["hosts"][host]["coolingLevel"]


class ThermalManagementTest(unittest.TestCase):
    def test_fans_follow_the_coming_load(self) -> None:
        result = cool("S1", station([0.0] * 8 + [300.0] * 12 + [0.0] * 4))
        self.assertEqual((HOURS, ["H1", "H2"]), (result["coolingTime"], [host["hostCode"] for host in result["hosts"]]))
        self.assertGreater(min(level(result)[8:20]), max(level(result)[:8]) + 0.2)

    def test_a_load_that_never_changes_gets_just_the_speed_that_it_takes(self) -> None:
        # 200 of 400 kW warm a host by 10 degrees at full speed; 20 are allowed, so half the cooling does.
        self.assertEqual([0.45] * 24, level(cool("S1", station([200.0] * 24))))
        self.assertEqual([0.0] * 24, level(cool("S1", station([0.0] * 24))))
        self.assertEqual([1.0] * 24, level(cool("S1", station([400.0] * 24))))

    def test_what_a_host_gives_now_counts_for_it_alone(self) -> None:
        busy = [{"hostCode": "H1", "dcPower": [30.0] * 5}, {"hostCode": "H2", "dcPower": [0.0] * 5}]
        result = cool("S1", station([100.0] * 24, device_host_dcdc=busy))
        self.assertGreater(level(result, 0)[0], level(result, 1)[0])

    def test_stations_without_totals_are_known_by_their_guns(self) -> None:
        module_input = station([200.0] * 24)
        module_input["outputPowerPerGunAvg"] = [[kw / 2, None, kw / 2] for kw in module_input.pop("outputPowerPerStationAvg")]
        self.assertEqual([0.45] * 24, level(cool("S1", module_input)))

    def test_too_little_data_is_an_error_in_words(self) -> None:
        result = cool("S1", station([1.0] * 24, outputPowerPerStationAvg=[1.0] * 5))
        self.assertEqual(NoResult("5 hours of measured load and 24 of forecast are available; a plan requires 24 of each"), result)
        self.assertEqual(NoResult("no host has reported its power modules"), cool("S1", station([1.0] * 24, device_host_dcdc=[])))

    def test_a_host_that_cannot_keep_its_limit_is_refused(self) -> None:
        with self.assertRaisesRegex(ValueError, "a host reaches 60 degrees at full load and fan speed; limitC must be at least 5 degrees higher"):
            Settings(airC=40)

    def test_invalid_settings_are_rejected(self) -> None:
        invalid = {"stillAir": (1, 1.5, -0.1), "moduleKw": (-40, 0, float("inf")), "fullLoadRiseC": (-1,), "limitC": (), "airC": ()}
        for name, values in invalid.items():
            for value in (*values, float("nan")):
                with self.assertRaisesRegex(ValueError, f"{name} is {value}; it must be"):
                    Settings(**{name: value})


if __name__ == "__main__":
    unittest.main()
