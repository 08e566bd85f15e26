"""Tests of electricity_price: ``python3 -m unittest discover cluster-config/modules``"""

from __future__ import annotations

import unittest
from datetime import datetime, timedelta
from typing import Any, Dict, List

import package_path  # noqa: F401
from analytics_actors import NoResult
from electricity_price import Settings, fees

NOON = datetime(2025, 11, 4, 12)
EVENING = [10.0] * 17 + [80.0] * 4 + [10.0] * 3


def station(load: List[float], **others: Any) -> Dict[str, Any]:
    """A week with the same load on each day, and a tariff of two prices with a service fee of 0.4; it is noon."""
    hours = [NOON + timedelta(hours=hour) for hour in range(-168, 0)]
    return {
        "sendTime": list(map(str, hours)), "outputPowerPerStationAvg": [load[hour.hour] for hour in hours],
        "car_price": {
            "feeNo": ["03"] * 16 + ["01"] * 32, "ebbElectricFee": 0.3, "peakElectricFee": 0.6, "ebbServerFee": 0.4, "peakServerFee": 0.4},
        **others,
    }


class ElectricityPriceTest(unittest.TestCase):
    def test_busy_hours_are_dearer_and_the_mean_stays(self) -> None:
        result = fees("S1", station(EVENING))
        self.assertEqual(("2025-11-05 00:00:00", "2025-11-05 23:00:00"), (result["feeTime"][0], result["feeTime"][-1]))
        self.assertEqual([0.3] * 8 + [0.6] * 16, result["electricityFee"])
        fee = result["serviceFee"]
        self.assertGreater(min(fee[17:21]), max(fee[8:15]))
        self.assertAlmostEqual(0.4, sum(fee) / 24, 3)

    def test_it_earns_more_than_a_flat_fee_from_drivers_who_answer_as_assumed(self) -> None:
        result = fees("S1", station(EVENING))

        def taken(fee: List[float]) -> List[float]:
            return [kw * ((price + own) / (price + 0.4)) ** -0.76 for kw, price, own in zip(EVENING, result["electricityFee"], fee)]

        changed = result["serviceFee"]
        self.assertGreater(sum(kw * fee for kw, fee in zip(taken(changed), changed)), 1.1 * sum(EVENING) * 0.4)
        self.assertLess(max(taken(changed)), max(EVENING))

    def test_no_fee_leaves_the_limits_or_is_below_cost(self) -> None:
        for settings, least, most in (
            (Settings(), 0.2, 0.6), (Settings(feeMin=0.35, feeMax=0.45), 0.35, 0.45), (Settings(costPerKwh=0.38), 0.38, 0.6),
            (Settings(meanFee=1.0, feeMax=0.5), 0.5, 0.5), (Settings(costPerKwh=2.0), 2.0, 2.0),
        ):
            fee = fees("S1", station(EVENING), settings)["serviceFee"]
            self.assertTrue(least <= min(fee) and max(fee) <= most, f"{settings}: {fee}")

    def test_solar_power_that_would_be_fed_in_makes_its_hours_cheaper(self) -> None:
        sun = {"pvForecast": [50.0] * 3, "pvForecastTime": [f"2025-11-04 {hour}:00:00" for hour in (12, 13, 14)]}
        without, with_sun = (fees("S1", station(EVENING, **others))["serviceFee"] for others in ({}, sun))
        self.assertLess(max(with_sun[12:15]), min(without[12:15]))
        self.assertGreaterEqual(with_sun[10], without[10])

    def test_where_all_guns_are_taken_it_is_dearer(self) -> None:
        guns = [[5.0, 5.0] if 9 <= (NOON + timedelta(hours=hour)).hour < 12 else [10.0, 0.0] for hour in range(-168, 0)]
        fee = fees("S1", station([10.0] * 24, outputPowerPerGunAvg=guns))["serviceFee"]
        self.assertGreater(min(fee[9:12]), max(fee[12:]))

    def test_stations_without_totals_are_known_by_their_guns(self) -> None:
        module_input = station(EVENING)
        with_totals = fees("S1", {**module_input, "outputPowerPerGunAvg": [[kw / 2, None, kw / 2] for kw in module_input["outputPowerPerStationAvg"]]})
        module_input["outputPowerPerGunAvg"] = [[kw / 2, None, kw / 2] for kw in module_input.pop("outputPowerPerStationAvg")]
        self.assertEqual(with_totals, fees("S1", module_input))

    def test_fees_may_be_sent_as_text(self) -> None:
        module_input = station(EVENING)
        usual = fees("S1", module_input)
        module_input["car_price"].update(ebbElectricFee="0.3", peakServerFee="0.40", feeNo=[3] * 16 + [1] * 32)
        self.assertEqual(usual, fees("S1", module_input))

    def test_too_little_data_is_an_error_in_words(self) -> None:
        result = fees("S1", station(EVENING, outputPowerPerStationAvg=[1.0, 2.0]))
        self.assertEqual(NoResult("only 2 hours of measured load are available; pricing requires a value for each hour of the day"), result)
        with self.assertRaisesRegex(ValueError, "the tariff has no ElectricFee"):
            fees("S1", station(EVENING, car_price={"feeNo": [None] * 48}))


if __name__ == "__main__":
    unittest.main()
