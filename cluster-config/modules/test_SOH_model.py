"""python3 -m unittest discover cluster-config/modules"""

import json
import random
import unittest
from datetime import datetime, timedelta
from typing import Any, Callable, Dict, List, Optional

import package_path  # noqa: F401
from analytics_actors import NoResult
from analytics_actors.testing import call
from SOH_model import Settings, health

START = datetime(2025, 3, 1)
GUNS = ["01", "02", "03", "04"]


def cars(seed: int = 1) -> Callable[[int, int], float]:
    """Half of the cars take all that a gun of 60 kW gives, the others less."""
    chance = random.Random(seed)
    return lambda gun, day: chance.choice([60, 60, 60, chance.uniform(15, 58)])


def live(days: int, power: Callable[[int, int], float], errors: Optional[Callable[[int], List[str]]] = None) -> List[Dict[str, Any]]:
    """Call the module once a day with the hours of 7 days."""
    state: Dict[str, Any] = {}
    results: List[Dict[str, Any]] = []
    rows = [[power(gun, hour // 24) if hour % 3 == 0 else 0 for gun in range(len(GUNS))] for hour in range(days * 24)]
    times = [str(START + timedelta(hours=hour)) for hour in range(days * 24)]
    for day in range(days):
        seen = slice(max(0, day * 24 - 144), day * 24 + 24)
        module_input = {"gunNo": GUNS, "sendTime": times[seen], "outputPowerPerGunMax": rows[seen], "hostCode": ["H1"]}
        if errors:
            module_input["dcError"] = errors(day)
        results.append(json.loads(json.dumps(call(health, "S1", module_input, state))))
    return results


class SohModelTest(unittest.TestCase):
    def test_a_gun_that_ends_at_a_lower_power_is_found_and_stays_found(self) -> None:
        usual = cars()
        results = live(60, lambda gun, day: min(usual(gun, day), 48 if gun == 1 and day >= 20 else 60))
        found = [[gun["gunNo"] for gun in result["guns"] if gun["health"] and gun["health"] < 1] for result in results]
        self.assertEqual([[]] * 20, found[:20])
        self.assertEqual([["02"]] * 35, found[25:])
        self.assertAlmostEqual(0.8, results[-1]["guns"][1]["health"], delta=0.02)
        self.assertIn("the peak power has dropped from 60 kW to 48 kW", results[-1]["guns"][1]["reason"])

    def test_the_history_of_a_very_large_station_fits_into_the_state(self) -> None:
        chance = random.Random(1)
        for count in (62, 187, 400):
            guns = [f"{gun:03}" for gun in range(count)]
            state = {"until": "", "errors": {}, "peaks": {gun: [chance.uniform(119, 120) for _ in range(160)] for gun in guns}}
            result = call(health, "S1", {"gunNo": guns}, state)
            self.assertEqual({1}, {gun["health"] for gun in result["guns"]})
            self.assertLess(len(json.dumps(state, separators=(",", ":"))), 256 * 1024)

    def test_a_repaired_gun_is_healthy_at_once(self) -> None:
        usual = cars()
        results = live(40, lambda gun, day: min(usual(gun, day), 48 if gun == 1 and 20 <= day < 35 else 60))
        self.assertEqual([0.8, 1], [round(results[day]["guns"][1]["health"], 1) for day in (34, 37)])

    def test_a_limit_of_the_whole_station_is_no_wear(self) -> None:
        usual = cars()
        results = live(45, lambda gun, day: min(usual(gun, day), 48 if day >= 20 else 60))
        self.assertEqual({1}, {gun["health"] for result in results[10:] for gun in result["guns"]})

    def test_a_station_with_too_little_data_is_told_so(self) -> None:
        result = live(2, cars())[-1]
        self.assertIn("40 periods of 2 hours", result["error"])
        self.assertEqual([None] * 4, [gun["health"] for gun in result["guns"]])
        self.assertEqual(NoResult("the input has no guns and no hosts"), call(health, "S1", {}, {}))

    def test_a_gun_that_is_down_is_not_healthy_and_gets_its_rating_back(self) -> None:
        state: Dict[str, Any] = {"until": "", "errors": {}, "peaks": {"1": [60] * 50, "2": [60] * 50}}

        def rate(*timelines: List[str]) -> Dict[str, Any]:
            guns = [{"gunNo": str(index + 1), "charger": "CP1", "intervals": [{"start": "T", "state": name} for name in names]}
                    for index, names in enumerate(timelines)]
            grid = {"gunNo": ["1", "2"], "sendTime": [str(START)], "outputPowerPerGunMax": [[0, 0]], "errorHost": "CP1", "hostError": []}
            return call(health, "S1", {**grid, "availability": {"guns": guns}}, state)

        for timelines, expected in [
            ((["faulted"], ["occupied"]), [0, 1, 1]),
            ((["faulted", "unknown"], ["faulted"]), [0, 0, 0]),
            ((["offline"], ["unavailable"]), [None, None, None]),
            ((["faulted", "available"], ["available", "unknown"]), [1, 1, 1]),
        ]:
            result = rate(*timelines)
            self.assertEqual(expected, [entry["health"] for entry in result["guns"] + result["hosts"]], timelines)
            self.assertNotIn("error", result)
        self.assertEqual({"gunNo": "1", "health": 0, "reason": "faulted since T", "down": True}, rate(["faulted"], ["available"])["guns"][0])

    def test_the_statuses_of_the_gun_topic_are_in_the_order_of_the_sorted_guns(self) -> None:
        memory = {"until": "", "errors": {}, "peaks": {"2": [60] * 50, "1": [60] * 50}}

        def rate(*statuses: Any) -> List[Optional[float]]:
            module_input = {"gunNo": ["2", "1"], "hostCode": [["H1", "H1"]], "status": [list(statuses)]}
            result = health("S1", module_input, dict(memory), Settings(gunStates={"255": "faulted"}))
            self.assertEqual(["H1"], [host["hostCode"] for host in result["hosts"]])
            return [gun["health"] for gun in result["guns"]]

        self.assertEqual([1, 0], rate("Faulted", "Charging"))
        self.assertEqual([0, 1], rate("idle", 255))
        self.assertEqual([None, None], rate("fault"), "either gun could be the faulted one")
        self.assertEqual([1, 1], rate("idle"))

    def test_errors_that_come_more_often_wear_their_host(self) -> None:
        hosts = [result["hosts"][0] for result in live(40, cars(), lambda day: [f"E{day % 2}"] if day % 20 == 3 or day >= 30 else [])]
        self.assertEqual({1}, {host["health"] for host in hosts[:34]})
        self.assertLess(hosts[35]["health"], 0.2)
        self.assertIn("new errors in the last 7 days: 6,", hosts[35]["reason"])

    def test_one_value_is_as_good_as_a_list(self) -> None:
        row = {"gunNo": ["01"], "sendTime": [str(START)], "outputPowerPerGunMax": [[5]]}
        host = health("S1", {**row, "hostCode": "H1", "hostError": 7, "acError": None}, {})["hosts"][0]
        self.assertEqual(("H1", "new errors in the last 7 days: 1, expected: 0.5"), (host["hostCode"], host["reason"]))

    def test_without_records_of_errors_nothing_is_said_of_hosts(self) -> None:
        self.assertIsNone(live(1, cars())[0]["hosts"][0]["health"])


if __name__ == "__main__":
    unittest.main()
