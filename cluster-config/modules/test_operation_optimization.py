"""Tests of operation_optimization: ``python3 -m unittest discover cluster-config/modules``"""

from __future__ import annotations

import json
import random
import unittest
from datetime import datetime, timedelta
from typing import Any, Dict, List, Optional, Sequence

import package_path  # noqa: F401
from analytics_actors import NoResult
from operation_optimization import Battery, Settings, plan

MIDNIGHT = datetime(2025, 11, 4)
NOTHING: List[Any] = [None, [], "", {}]
WEEK = 168
# 40 kWh, full and empty within 4 hours; all that is charged comes back where a test wants round numbers.
LOSSLESS = Settings(capacityKwh=40, powerKw=10, efficiency=1)
LOSSY = Settings(capacityKwh=40, powerKw=10, efficiency=0.9)


def tariff(prices: Sequence[float]) -> Dict[str, Any]:
    """A price for each hour of the day, of at most five different ones."""
    kinds = {"00": "sharp", "01": "peak", "02": "flat", "03": "ebb", "04": "other"}
    codes = dict(zip(sorted(set(prices)), kinds))
    fees = {kinds[code] + "ElectricFee": price for price, code in codes.items()}
    return {"feeNo": [codes[price] for price in prices for _ in range(2)], **fees}


def station(
    prices: Sequence[float], soc: Optional[float], load: Sequence[float] = (10.0,) * 24, start: datetime = MIDNIGHT, **others: Any,
) -> Dict[str, Any]:
    """The input of a station with the same load on each day; the plan is to begin at ``start``."""
    hours = [start + timedelta(hours=hour) for hour in range(-WEEK, 24)]
    loads = [load[hour.hour] for hour in hours]
    return {
        "loadForecast": loads[WEEK:], "forecastTime": list(map(str, hours[WEEK:])),
        "outputPowerPerStationAvg": loads[:WEEK], "sendTime": list(map(str, hours[:WEEK])),
        "car_price": tariff(prices), "device_storage": [{"storageCode": "A", "batteryGroupSoc": soc}], **others,
    }


NIGHT = [0.1] * 8 + [0.3] * 16
EVENING = [0.1] * 8 + [0.2] * 9 + [0.4] * 4 + [0.2] * 3


class OperationOptimizationTest(unittest.TestCase):
    def planned(self, module_input: Dict[str, Any], settings: Settings = LOSSY) -> Dict[str, Any]:
        result = plan("S1", module_input, settings)
        assert result is not None
        return result

    def test_a_flat_tariff_leaves_the_battery_alone(self) -> None:
        for soc in (0, 35, 100):
            result = self.planned(station([0.2] * 24, soc))
            self.assertEqual([0] * 24, result["batteryPowerKw"])
            self.assertEqual([soc] * 24, result["socPercent"])
            self.assertEqual((48, 48, 0), (result["costWithoutBattery"], result["cost"], result["saving"]))

    def test_a_difference_below_the_loss_leaves_it_alone_too(self) -> None:
        self.assertEqual([0] * 24, self.planned(station([0.28] * 8 + [0.3] * 16, 50))["batteryPowerKw"])

    def test_cheap_energy_serves_the_dear_hours(self) -> None:
        result = self.planned(station(NIGHT, 0), LOSSLESS)
        self.assertEqual([0] * 4 + [-10] * 4 + [10] * 4 + [0] * 12, result["batteryPowerKw"])
        self.assertEqual([0] * 4 + [25, 50, 75, 100, 75, 50, 25] + [0] * 13, result["socPercent"])
        self.assertEqual([10] * 4 + [20] * 4 + [0] * 4 + [10] * 12, result["gridPowerKw"])
        self.assertEqual((56, 48, 0, 8), tuple(result[name] for name in ("costWithoutBattery", "cost", "storedValueChange", "saving")))

    def test_what_is_lost_is_paid_for(self) -> None:
        self.assertAlmostEqual(40 * (0.3 - 0.1 / 0.9), self.planned(station(NIGHT, 0))["saving"], 3)

    def test_a_full_battery_waits_for_the_dearest_hours(self) -> None:
        result = self.planned(station(EVENING, 100, start=MIDNIGHT.replace(hour=8)))
        self.assertEqual([0] * 9 + [10] * 4, result["batteryPowerKw"][:13])
        self.assertEqual([100] * 9, result["dischargeToSocPercent"][:9])

    def test_only_what_the_dearest_hours_will_not_take_is_given_before(self) -> None:
        # 20 kWh of the 40 are enough for the evening.
        result = self.planned(station(EVENING, 100, load=[5.0] * 24, start=MIDNIGHT.replace(hour=8)))
        self.assertEqual([50, 50], result["dischargeToSocPercent"][7:9])
        self.assertEqual([5] * 4 + [0] * 5 + [5] * 4, result["batteryPowerKw"][:13])

    def test_an_empty_battery_buys_by_day_for_the_evening_where_that_pays(self) -> None:
        by_day = self.planned(station(EVENING, 0, start=MIDNIGHT.replace(hour=8)))
        self.assertAlmostEqual(100, by_day["socPercent"][8])
        hardly = self.planned(station([0.1] * 8 + [0.34] * 9 + [0.4] * 4 + [0.34] * 3, 0, start=MIDNIGHT.replace(hour=8)))
        self.assertEqual([0] * 13, hardly["batteryPowerKw"][:13])

    def test_it_takes_the_tariff_as_it_is(self) -> None:
        for shift in range(24):
            later = station(NIGHT[-shift:] + NIGHT[:-shift], 0, start=MIDNIGHT.replace(hour=shift))
            self.assertEqual(8, self.planned(later, LOSSLESS)["saving"], f"shifted by {shift} hours")

    def test_what_the_sun_gives_is_not_bought(self) -> None:
        hours = [str(MIDNIGHT + timedelta(hours=hour)) for hour in range(24)]
        result = self.planned(station(NIGHT, 0, pvForecastTime=hours, pvForecast=[0.0] * 8 + [4.0] * 2 + [30.0] * 2 + [None] * 12), LOSSLESS)
        self.assertEqual([10] * 8 + [6] * 2 + [0] * 2 + [10] * 12, result["loadKw"])
        self.assertEqual([6] * 2 + [-10] * 2 + [10] * 2, result["batteryPowerKw"][8:14])

    def test_the_grid_connection_limits_charging(self) -> None:
        result = self.planned(station(NIGHT, 0, gridCapacityKw="12", gridCapacity=1000), LOSSLESS)
        self.assertEqual([-2] * 8, result["batteryPowerKw"][:8])
        self.assertEqual(12, result["gridCapacityKw"])
        self.assertEqual(1000, self.planned(station(NIGHT, 0, gridCapacity=1000))["gridCapacityKw"])

    def test_the_state_of_charge_keeps_its_limits(self) -> None:
        settings = Settings(capacityKwh=40, powerKw=10, efficiency=1, socMinPercent=10, socMaxPercent=90)
        result = self.planned(station(NIGHT, 10), settings)
        self.assertEqual((10, 90), (min(result["socPercent"]), max(result["socPercent"])))
        self.assertEqual(-4, self.planned(station([0.2] * 24, 0), settings)["batteryPowerKw"][0], "below its limit it charges at any price")

    def test_nothing_is_fed_in_unless_that_is_allowed(self) -> None:
        idle = station([0.1] * 12 + [0.4] * 12, 100, load=[0.0] * 24, start=MIDNIGHT.replace(hour=12))
        self.assertEqual([0] * 24, self.planned(idle)["gridPowerKw"])
        self.assertIsNone(self.planned(idle)["feedInToSocPercent"])
        result = self.planned(idle, Settings(capacityKwh=40, powerKw=10, feedInPrice=0.3))
        self.assertEqual([-10] * 4 + [0] * 8, result["gridPowerKw"][:12])
        self.assertAlmostEqual(40 * (0.3 - 0.1 / 0.9), result["saving"] - result["costWithoutBattery"], 3)

    def test_wear_can_outweigh_the_saving(self) -> None:
        self.assertEqual([0] * 24, self.planned(station(NIGHT, 0), Settings(capacityKwh=40, powerKw=10, wearPerKwh=0.25))["batteryPowerKw"])

    def test_each_station_may_have_a_battery_of_its_own(self) -> None:
        settings = Settings(capacityKwh=40, batteries={"S1": Battery(capacityKwh=80, powerKw=5)})
        result = self.planned(station(NIGHT, 0), settings)
        self.assertEqual((80, 5), (result["batteryCapacityKwh"], result["batteryPowerMaxKw"]))
        other = plan("S2", station(NIGHT, 0), settings)
        assert other is not None
        self.assertEqual((40, 10), (other["batteryCapacityKwh"], other["batteryPowerMaxKw"]))

    def test_a_battery_of_unknown_size_is_assumed_and_an_old_one_is_smaller(self) -> None:
        storages = [{"batteryGroupSoc": 20, "batteryGroupSoh": 90}, {"batteryGroupSoc": "40", "batteryGroupSoh": None}, "no storage"]
        result = self.planned(station(NIGHT, 0, device_storage=storages), Settings())
        self.assertEqual((36, 10, 30), (result["batteryCapacityKwh"], result["batteryPowerMaxKw"], result["socStartPercent"]))

    def test_prices_are_those_of_the_half_hours_that_an_hour_touches(self) -> None:
        module_input = station(NIGHT, 0, start=MIDNIGHT.replace(hour=7, minute=15))
        self.assertEqual([0.15, 0.3], self.planned(module_input)["price"][:2])
        holes = station(NIGHT, 0)
        holes["car_price"]["feeNo"][2:6] = [None, "no code", 7, []]
        self.assertEqual([0.1] * 8, self.planned(holes)["price"][:8])

    def test_codes_may_be_numbers(self) -> None:
        module_input = station(NIGHT, 0)
        module_input["car_price"]["feeNo"] = [int(code) for code in module_input["car_price"]["feeNo"]]
        self.assertEqual(NIGHT, self.planned(module_input)["price"])

    def test_the_plan_begins_after_the_newest_hour_that_is_known(self) -> None:
        module_input = station(NIGHT, 0, load=list(range(24)))
        late = station(NIGHT, 0, load=list(range(24)), start=MIDNIGHT - timedelta(hours=1))
        for name in ("loadForecast", "forecastTime"):
            module_input[name] = late[name]
        result = self.planned(module_input)
        self.assertEqual("2025-11-04 00:00:00", result["planTime"][0])
        self.assertEqual(list(range(23)), result["loadKw"][:23])

    def test_stations_without_totals_are_known_by_their_guns(self) -> None:
        module_input = station(NIGHT, 0)
        with_totals = self.planned(module_input)
        module_input["outputPowerPerGunAvg"] = [[load / 2, None, load / 2] for load in module_input.pop("outputPowerPerStationAvg")]
        self.assertEqual(with_totals, self.planned(module_input))

    def test_what_is_missing_is_done_without(self) -> None:
        whole = station(EVENING, 50)
        for names in (
            ["loadForecast"], ["forecastTime"], ["loadForecast", "forecastTime"], ["outputPowerPerStationAvg", "sendTime"], ["sendTime"],
            ["device_storage"],
        ):
            for nothing in NOTHING:
                result = self.planned({**whole, **{name: nothing for name in names}})
                self.assertGreater(result["saving"], 0, f"{names} {nothing}")
        self.assertIsNone(self.planned({**whole, "device_storage": []})["socStartPercent"])

    def test_no_plan_where_none_is_possible(self) -> None:
        whole = station(EVENING, 50)
        for names in (["car_price"], ["forecastTime", "sendTime"], ["loadForecast", "outputPowerPerStationAvg"], list(whole)):
            for nothing in [*NOTHING, {"feeNo": ["01"]}, 7]:
                self.assertIsInstance(plan("S1", {**whole, **{name: nothing for name in names}}, LOSSY), NoResult, f"{names} {nothing}")
        self.assertIsInstance(plan("S1", {**whole, "device_storage": None}, Settings()), NoResult, "nothing tells of a battery")
        self.assertIsInstance(plan("S1", {}), NoResult)

    def test_settings_that_cannot_be_are_refused(self) -> None:
        refused: List[Dict[str, Any]] = [
            {"efficiency": 0}, {"efficiency": 1.1}, {"capacityKwh": -1}, {"powerKw": 0}, {"socMinPercent": 60, "socMaxPercent": 50},
            {"feedInPrice": float("nan")}, {"wearPerKwh": -1},
        ]
        for wrong in refused:
            with self.assertRaisesRegex(ValueError, f"{list(wrong)[-1]} is .* must be"):
                Settings(**wrong)


class InvariantTest(unittest.TestCase):
    """What holds for any input; the seed of a failure is in its message."""

    def test_two_prices_and_a_known_load_leave_nothing_to_gain(self) -> None:
        for seed in range(6):
            chance = random.Random(seed)
            low, high = sorted(chance.sample([0.1, 0.2, 0.3, 0.5, 0.9], 2))
            prices = [chance.choice([low, high]) for _ in range(24)]
            hours, soc, cost = 72, 0.0, 0.0
            for hour in range(hours):
                result = plan("S1", station(prices, soc, start=MIDNIGHT + timedelta(hours=hour)), LOSSLESS)
                assert result is not None
                power = result["batteryPowerKw"][0]
                soc -= power / 40 * 100
                cost += (10 - power) * prices[hour % 24]
            self.assertAlmostEqual(self.least_cost(prices, hours), cost - soc / 100 * 40 * low, 3, f"seed {seed}")

    @staticmethod
    def least_cost(prices: List[float], hours: int) -> float:
        """By trying all: the battery holds 0 to 4 times what it can take or give in an hour."""
        least = [-level * 10 * min(prices) for level in range(5)]
        for hour in range(hours - 1, -1, -1):
            least = [
                min((10 + 10 * step) * prices[hour % 24] + least[level + step] for step in (-1, 0, 1) if 0 <= level + step <= 4)
                for level in range(5)
            ]
        return least[0]

    def test_energy_and_limits(self) -> None:
        for seed in range(300):
            chance = random.Random(seed)
            prices = [chance.choice([0.1, 0.25, 0.4, 0.8, -0.05]) for _ in range(24)]
            settings = Settings(
                capacityKwh=chance.uniform(1, 500), powerKw=chance.choice([None, chance.uniform(1, 200)]), efficiency=chance.choice([0.5, 0.9, 1]),
                socMinPercent=chance.choice([0, 15]), socMaxPercent=chance.choice([100, 80]), wearPerKwh=chance.choice([0, 0.03]),
                feedInPrice=chance.choice([None, None, 0.2]))
            module_input = station(
                prices, chance.uniform(15, 80), load=[max(0.0, chance.gauss(30, 40)) for _ in range(24)],
                start=MIDNIGHT + timedelta(minutes=chance.randrange(1440)), gridCapacity=chance.choice([None, 60, 200]))
            # Days differ, as they do.
            module_input["outputPowerPerStationAvg"] = [load * chance.choice([0, 1, 1, 2]) for load in module_input["outputPowerPerStationAvg"]]
            result = plan("S1", module_input, settings)
            with self.subTest(seed=seed):
                assert result is not None
                self.check(result, settings)

    def check(self, result: Dict[str, Any], settings: Settings) -> None:
        for name in ("planTime", "chargeToSocPercent", "dischargeToSocPercent", "batteryPowerKw", "socPercent", "loadKw", "gridPowerKw", "price"):
            self.assertEqual(24, len(result[name]), name)
        capacity, limit = result["batteryCapacityKwh"], result["batteryPowerMaxKw"]
        soc = result["socStartPercent"]
        for hour in range(24):
            power, grid, load = (result[name][hour] for name in ("batteryPowerKw", "gridPowerKw", "loadKw"))
            self.assertAlmostEqual(load, grid + power, 2)
            self.assertLessEqual(abs(power), limit + 0.001)
            self.assertLessEqual(result["chargeToSocPercent"][hour], result["dischargeToSocPercent"][hour])
            if settings.feedInPrice is None:
                self.assertGreaterEqual(grid, 0)
            # The battery never holds more than it was given, less the loss.
            gained = (result["socPercent"][hour] - soc) / 100 * capacity
            self.assertLessEqual(gained, max(-power, -power * settings.efficiency) + 0.0002 * capacity + 0.001)
            if settings.efficiency == 1:
                self.assertAlmostEqual(gained, -power, delta=0.0002 * capacity + 0.001)
            soc = result["socPercent"][hour]
            self.assertTrue(settings.socMinPercent - 0.01 <= soc <= settings.socMaxPercent + 0.01)
        self.assertAlmostEqual(result["saving"], result["costWithoutBattery"] - result["cost"] + result["storedValueChange"], 3)
        without = sum(load * price for load, price in zip(result["loadKw"], result["price"]))
        self.assertAlmostEqual(without, result["costWithoutBattery"], 1)

    def test_no_input_makes_it_fail(self) -> None:
        silly: List[Any] = [
            None, True, 0, -1, 1e308, 10**400, float("nan"), float("inf"), "", "abc", "12.5", "-inf", "\ud800", [], [[]], {}, {"a": []}, [None] * 24,
            [1e308] * 168, ["x"] * 48, [{}], "0001-01-01 00:00:00", "9999-12-31 23:00:00", "2025-11-04T00:00+08:00", ["2025-11-04T00:00+08:00"],
            ["9998-12-31 23:00:00"] * 168, ["0002-01-01"], [{"batteryGroupSoc": "x", "batteryGroupSoh": 1e-300}], [1, "2", None, -3] * 6,
        ]
        plans = 0
        for seed in range(1000):
            chance = random.Random(seed)
            module_input = station(EVENING, 50, gridCapacityKw=100)
            module_input["car_price"].update({name: chance.choice(silly) for name in module_input["car_price"] if chance.random() < 0.1})
            for name in module_input:
                if chance.random() < 0.25:
                    module_input[name] = chance.choice(silly)
                elif isinstance(module_input[name], list) and chance.random() < 0.2:
                    module_input[name][chance.randrange(len(module_input[name]))] = chance.choice(silly)
            with self.subTest(seed=seed):
                result = plan("S1", module_input, chance.choice([LOSSY, Settings()]))
                json.dumps(result.reason if isinstance(result, NoResult) else result, allow_nan=False)
                plans += not isinstance(result, NoResult)
        self.assertGreater(plans, 150)


if __name__ == "__main__":
    unittest.main()
