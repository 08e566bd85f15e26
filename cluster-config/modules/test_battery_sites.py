"""Tests operation_optimization at sites with a grid limit, solar power or a demand charge."""

from __future__ import annotations

import json
import math
import random
import unittest
from collections.abc import Sequence
from dataclasses import replace
from datetime import datetime, timedelta
from typing import Any

import package_path  # noqa: F401
from battery_history import billing_period
from operation_optimization import Battery, Settings, plan
from test_operation_optimization import EVENING, LOSSLESS, MIDNIGHT, NIGHT, station

FLAT = [0.2] * 24
# The peak is in the cheap hours, in which a plan for the tariff alone charges the battery.
MORNING_PEAK = [10.0] * 5 + [28.0] * 3 + [10.0] * 16
NOON_SUN = [0.0] * 10 + [20.0] * 4 + [0.0] * 10
DEMAND = replace(LOSSLESS, demandChargePerKw=15)
FIRST = datetime(2025, 11, 1)


def planned(module_input: dict[str, Any], settings: Settings = LOSSLESS, state: dict[str, Any] | None = None) -> dict[str, Any]:
    result = plan("S1", module_input, settings, state)
    assert isinstance(result, dict), result
    if state is not None:
        state.update(json.loads(json.dumps(state, allow_nan=False)))
    return result


def sun(solar: Sequence[float], start: datetime = MIDNIGHT) -> dict[str, Any]:
    hours = [start + timedelta(hours=hour) for hour in range(24)]
    return {"pvForecastTime": list(map(str, hours)), "pvForecast": [solar[hour.hour] for hour in hours]}


def operate(
    prices: Sequence[float], load: Sequence[float], settings: Settings, *, is_basic: bool, solar: Sequence[float] = (0.0,) * 24, every: int = 1,
    grid_kw: float = math.inf,
) -> tuple[list[float], dict[str, Any]]:
    """Apply the documented rules to an empty lossless battery of 40 kWh and 10 kW for two days. Return the hourly imports and the last plan."""
    state: dict[str, Any] = {}
    stored, imports = 0.0, []
    for hour in range(48):
        start = FIRST + timedelta(hours=hour)
        if (at := hour % every) == 0:
            result = planned(station(prices, min(100, max(0, stored * 2.5)), load, start, gridCapacity=grid_kw, **sun(solar, start)), settings, state)
        net = load[hour % 24] - solar[hour % 24]
        low, high, reserve, for_solar = (result[f"{name}SocPercent"][at] / 2.5 for name in ("chargeTo", "dischargeTo", "reserve", "storeSolarTo"))
        if is_basic:
            discharge, charge = min(net, stored - high), min(grid_kw - net, low - stored)
        else:
            limit = (result["gridImportLimitKw"] or [math.inf] * 24)[at]
            discharge = max(min(net, stored - max(high, reserve)), min(net - limit, stored))
            charge = max(min(limit - net, (reserve if net < 0 else max(low, reserve)) - stored), min(-net, for_solar - stored))
        power = min(10, discharge) if discharge > 0 else -min(10, max(0, charge))
        stored -= power
        imports.append(max(0, net - power))
    return imports, result


class GridLimitTest(unittest.TestCase):
    def test_the_battery_covers_the_load_above_the_limit(self) -> None:
        result = planned(station(NIGHT, 0, MORNING_PEAK, gridCapacity=20))
        self.assertEqual([8] * 3, result["batteryPowerKw"][5:8])
        self.assertEqual(60, result["reserveSocPercent"][4])
        self.assertEqual(([20] * 24, 0, None), (result["gridImportLimitKw"], result["limitExceededKwh"], result["billedPeakKw"]))

    def test_the_reserve_is_kept_although_the_price_is_high(self) -> None:
        result = planned(station([0.4] * 5 + [0.3] * 3 + [0.1] * 16, 100, MORNING_PEAK, gridCapacity=20))
        self.assertEqual([60, 40, 20, 0], result["socPercent"][4:8])

    def test_the_result_reports_what_the_battery_cannot_cover(self) -> None:
        too_weak = station(NIGHT, 100, MORNING_PEAK, gridCapacity=17)
        self.assertEqual(3 * (28 - 17 - 10), planned(too_weak)["limitExceededKwh"])
        too_late = station(NIGHT, 25, MORNING_PEAK, MIDNIGHT.replace(hour=5), gridCapacity=20)
        self.assertEqual(3 * 8 - 10, planned(too_late)["limitExceededKwh"])

    def test_a_distant_limit_does_not_change_the_plan(self) -> None:
        free, limited = (planned(station(EVENING, 50, MORNING_PEAK, gridCapacity=kw)) for kw in (None, 100))
        self.assertEqual((None, [0] * 24), (free["gridImportLimitKw"], free["reserveSocPercent"]))
        self.assertEqual({**free, "gridCapacityKw": 100, "gridImportLimitKw": [100] * 24}, limited)

    def test_every_limit_that_can_be_kept_is_kept(self) -> None:
        for seed in range(6):
            chance = random.Random(seed)
            load = [0.0] * 4 + [chance.uniform(0, 30) for _ in range(20)]
            prices = [chance.choice([-0.05, 0.1, 0.4]) for _ in range(24)]
            limit = next(kw for kw in range(1, 31) if self.can_keep(load * 4, kw))
            for settings, is_basic in ((LOSSLESS, False), (LOSSLESS, True), (DEMAND, False)):
                with self.subTest(seed=seed, is_basic=is_basic, demand_charge=settings.demandChargePerKw):
                    imports, result = operate(prices, load, settings, is_basic=is_basic, every=6, grid_kw=limit)
                    self.assertLessEqual(max(imports), limit + 0.01)
                    self.assertLessEqual(result["limitExceededKwh"], 0.01)

    @staticmethod
    def can_keep(loads: list[float], limit: float) -> bool:
        stored = 0.0
        for load in loads:
            stored = min(40, stored + min(10, limit - load))
            if stored < 0 or load - limit > 10:
                return False
        return True


class SolarTest(unittest.TestCase):
    def test_the_battery_leaves_room_for_the_surplus(self) -> None:
        prices = [0.1] * 8 + [0.2] * 6 + [0.4] * 10
        result = planned(station(prices, 0, **sun(NOON_SUN)))
        self.assertEqual([0] * 10 + [10] * 4 + [0] * 10, result["solarStoredKw"])
        self.assertEqual(([0] * 4, 100), (result["gridPowerKw"][10:14], result["socPercent"][13]))

    def test_both_kinds_of_controller_store_the_surplus(self) -> None:
        for is_basic in (False, True):
            imports, _ = operate(EVENING, [10.0] * 24, LOSSLESS, is_basic=is_basic, solar=NOON_SUN)
            self.assertAlmostEqual(0, sum(imports[34:38] + imports[41:45]), 2, f"is_basic={is_basic}")

    def test_the_surplus_is_sold_if_that_earns_more(self) -> None:
        result = planned(station([0.1] * 8 + [0.2] * 16, 0, **sun(NOON_SUN)), replace(LOSSLESS, feedInPrice=0.3))
        self.assertEqual([0] * 24, result["solarStoredKw"])

    def test_stored_solar_power_costs_its_feed_in_revenue(self) -> None:
        module_input = station([0.2] * 14 + [0.4] * 10, 0, start=MIDNIGHT.replace(hour=10), **sun(NOON_SUN, MIDNIGHT.replace(hour=10)))
        unpaid, paid = (planned(module_input, replace(LOSSLESS, feedInPrice=price)) for price in (0, 0.05))
        self.assertAlmostEqual(40 * 0.05, unpaid["saving"] - paid["saving"], 3)

    def test_the_levels_do_not_follow_the_state_of_charge_within_an_hour(self) -> None:
        start, state = MIDNIGHT.replace(hour=10), {}
        first, later = (planned(station(EVENING, soc, start=start, **sun(NOON_SUN, start)), state=state) for soc in (0, 20))
        self.assertEqual((25, 25), (first["chargeToSocPercent"][0], later["chargeToSocPercent"][0]))


class DemandChargeTest(unittest.TestCase):
    def test_the_peak_falls_by_the_power_of_the_battery(self) -> None:
        for every in (1, 6):
            imports, result = operate(FLAT, MORNING_PEAK, DEMAND, is_basic=False, every=every)
            self.assertAlmostEqual(18, max(imports), 1)
            self.assertAlmostEqual(max(imports), result["billedPeakKw"], 1)

    def test_a_basic_controller_lowers_the_peak_too(self) -> None:
        imports, result = operate(NIGHT, MORNING_PEAK, DEMAND, is_basic=True)
        self.assertLess(max(imports), 21)
        self.assertAlmostEqual(max(imports), result["billedPeakKw"], delta=1)

    def test_the_limit_allows_charging_only_if_that_saves_more_than_the_peak_costs(self) -> None:
        # Each kW above the load moves 8 kWh per day, which saves 8 x 0.2 x 30 = 48 in the month. 5 kW fill the battery.
        cheap, dear = (planned(station(NIGHT, 0, start=FIRST), replace(DEMAND, demandChargePerKw=charge)) for charge in (40, 60))
        self.assertAlmostEqual(15, cheap["gridImportLimitKw"][0], delta=0.5)
        self.assertAlmostEqual(10, dear["gridImportLimitKw"][0], delta=0.5)

    def test_the_peak_outlives_the_window_and_ends_with_the_billing_period(self) -> None:
        settings, state = replace(DEMAND, billingDay=20), {}
        spike = station(FLAT, None)
        spike["outputPowerPerStationAvg"][-30] = 90
        self.assertEqual(90, planned(spike, settings, state)["billedPeakKw"])
        spike["outputPowerPerStationAvg"][-30] = 80
        self.assertEqual(80, planned(spike, settings, state)["billedPeakKw"], "a corrected load corrects the peak")
        last_noon = planned(station(FLAT, None, start=datetime(2025, 11, 19, 12)), settings, state)
        self.assertEqual((80, [80] * 12), (last_noon["billedPeakKw"], last_noon["gridImportLimitKw"][:12]))
        self.assertLess(max(last_noon["gridImportLimitKw"][12:]), 11)
        self.assertEqual(10, planned(station(FLAT, None, start=datetime(2025, 11, 20, 3)), settings, state)["billedPeakKw"])
        self.assertLessEqual(len(state["hours"]), 49)

    def test_the_peak_is_unknown_without_measured_load(self) -> None:
        for start in (FIRST, MIDNIGHT):
            for history in ({"sendTime": [], "outputPowerPerStationAvg": []}, {"outputPowerPerStationAvg": [None] * 168}):
                result = planned(station(FLAT, 100, MORNING_PEAK, start, **history), DEMAND)
                self.assertIsNone(result["billedPeakKw"])
                self.assertEqual(24, len(result["gridImportLimitKw"]))

    def test_a_jump_of_the_state_of_charge_adds_at_most_the_power_of_the_battery(self) -> None:
        state: dict[str, Any] = {}
        planned(station(FLAT, 0, start=FIRST), DEMAND, state)
        self.assertEqual(20, planned(station(FLAT, 100, start=FIRST + timedelta(hours=1)), DEMAND, state)["billedPeakKw"])

    def test_a_change_of_daylight_saving_time_does_not_raise_the_peak(self) -> None:
        # The battery charges 8 kW from 01:00 to 05:00. The clock skips or repeats 02:00 on the second day.
        for clock in ([0, 1, *range(3, 10)], [0, 1, 2, *range(2, 10)]):
            times = [FIRST + timedelta(hours=hour) for hour in [*range(-168, 24), *(24 + hour for hour in clock)]]
            soc, state = 100.0, {}
            for at in range(168, len(times)):
                past = times[at - 168:at]
                module_input = station(FLAT, soc, MORNING_PEAK, past[-1] + timedelta(hours=1), sendTime=list(map(str, past)))
                module_input["outputPowerPerStationAvg"] = [MORNING_PEAK[time.hour] for time in past]
                result = planned(module_input, DEMAND, state)
                soc += 2.5 * (-10 if 5 <= times[at].hour < 8 else min(8, (100 - soc) / 2.5) if 1 <= times[at].hour < 5 else 0)
            self.assertAlmostEqual(18, result["billedPeakKw"], delta=0.5, msg=f"clock={clock}")

    def test_a_station_can_have_its_own_demand_charge(self) -> None:
        module_input = station(FLAT, 0, MORNING_PEAK)
        self.assertIsNone(planned(module_input, replace(DEMAND, batteries={"S1": Battery(demandChargePerKw=0)}))["billedPeakKw"])
        self.assertEqual(28, planned(module_input, replace(LOSSLESS, batteries={"S1": Battery(demandChargePerKw=5)}))["billedPeakKw"])
        self.assertEqual(0, planned(module_input, replace(DEMAND, batteries={"S1": Battery(billingDay=4)}))["billedPeakKw"])

    def test_billing_periods(self) -> None:
        self.assertEqual((datetime(2024, 2, 29), datetime(2024, 3, 31)), billing_period(datetime(2024, 3, 30, 23), 31))
        self.assertEqual((datetime(2024, 12, 15), datetime(2025, 1, 15)), billing_period(datetime(2025, 1, 14), 15))
        self.assertEqual((datetime(2025, 12, 1), datetime(2026, 1, 1)), billing_period(datetime(2025, 12, 1), 1))

    def test_invalid_settings_are_rejected(self) -> None:
        for name, value in (("billingDay", 0), ("billingDay", 32), ("demandChargePerKw", -1), ("demandChargePerKw", math.nan)):
            for declaration in (Settings, Battery):
                with self.assertRaisesRegex(ValueError, f"{name} is .* must be"):
                    declaration(**{name: value})

    def test_any_sequence_of_calls_gives_consistent_plans(self) -> None:
        chance = random.Random(1)
        start, state = MIDNIGHT, {}
        for call in range(100):
            start += timedelta(hours=chance.choice([0, 0.5, 1, 1, 1, 5, 30, 400, -1, -100]))
            settings = replace(
                DEMAND, demandChargePerKw=chance.choice([0, 0.01, 15, 15, 1e9]), capacityKwh=chance.choice([0.001, 40, 40, 1e9]), efficiency=0.9,
                socMinPercent=10, socMaxPercent=90, feedInPrice=chance.choice([None, -0.1, 0.15]))
            module_input = station(
                EVENING, chance.choice([None, 0, 50, 100]), MORNING_PEAK, start, gridCapacity=chance.choice([None, 0.01, 25]),
                **sun([kw * chance.choice([0, 1, 1e6]) for kw in NOON_SUN], start))
            module_input["outputPowerPerStationAvg"] = [chance.choice([None, 0, kw, 2 * kw]) for kw in module_input["outputPowerPerStationAvg"]]
            with self.subTest(call=call):
                result = planned(module_input, settings, state)
                json.dumps(result, allow_nan=False)
                self.assertLess(len(json.dumps(state)), 6000)
                self.assertLessEqual(max(result["gridImportLimitKw"] or [0]), result["gridCapacityKw"] or math.inf)
                for low, high, reserve in zip(result["chargeToSocPercent"], result["dischargeToSocPercent"], result["reserveSocPercent"]):
                    self.assertTrue(10 <= low <= high <= 90 and 10 <= reserve <= 90, (low, high, reserve))


if __name__ == "__main__":
    unittest.main()
