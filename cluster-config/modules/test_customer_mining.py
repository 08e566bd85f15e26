"""python3 -m unittest discover cluster-config/modules"""

import json
import random
import unittest
from datetime import datetime, timedelta
from typing import Any, Dict, List, Optional

import package_path  # noqa: F401
from analytics_actors import NoResult
from analytics_actors.testing import call
from customer_mining import Settings, mine

START = datetime(2025, 3, 3)


def order(begin: datetime, hours: float, kwh: Optional[float], serial: str, **others: Any) -> Dict[str, Any]:
    return {"transactionSerialNo": serial, "gunNo": "01", "startChargeTime": str(begin), "endChargeTime": str(begin + timedelta(hours=hours)),
            "chargedEnergy": kwh, **others}


def days(first: int, last: int, nights: int) -> List[List[Dict[str, Any]]]:
    """Each day two stops at noon, and so many cars that stay for the night."""
    chance = random.Random(first)
    noon, evening = START + timedelta(hours=12), START + timedelta(hours=20)
    return [
        [order(noon + timedelta(days=day, minutes=20 * car), chance.uniform(0.3, 0.45), chance.uniform(11, 19), f"{day}-{car}") for car in range(2)]
        + [order(evening + timedelta(days=day, minutes=20 * car), chance.uniform(9, 11), chance.uniform(41, 60), f"{day}+{car}") for car in range(nights)]
        for day in range(first, last)
    ]


def live(*seconds: List[Dict[str, Any]], state: Optional[Dict[str, Any]] = None) -> Dict[str, Any]:
    """Call the module once for each list of orders, and return the last result."""
    state = {} if state is None else state
    result: Dict[str, Any] = {}
    for orders in seconds:
        result = json.loads(json.dumps(call(mine, "S1", {"car_order": orders}, state, settings=Settings(kinds=2)) or result))
    return result


class CustomerMiningTest(unittest.TestCase):
    def test_it_finds_the_kinds_and_what_they_make_of_a_month(self) -> None:
        result = live(*days(0, 60, 1))
        stop, night = sorted(result["kinds"], key=lambda kind: kind["hours"])
        self.assertEqual((0.7, 12, 0.3, 20), (round(stop["share"], 1), stop["startHour"], round(night["share"], 1), night["startHour"]))
        self.assertAlmostEqual(15, stop["kwh"], delta=1)
        self.assertAlmostEqual(10, night["hours"], delta=0.3)
        forecast = result["forecast"]
        self.assertAlmostEqual(90, forecast["sessions"], delta=3)
        self.assertAlmostEqual(60, forecast["byStartHour"][12], delta=2)
        self.assertAlmostEqual(30, forecast["byHours"][-1], delta=2)
        self.assertAlmostEqual(60, forecast["byKwh"][3], delta=2)

    def test_it_sees_a_kind_grow(self) -> None:
        stop, night = sorted(live(*days(0, 90, 1), *days(90, 110, 3))["kinds"], key=lambda kind: kind["hours"])
        self.assertAlmostEqual(0, stop["change"], delta=0.05)
        self.assertGreater(night["change"], 0.3)

    def test_a_history_in_one_second_gives_the_same(self) -> None:
        history = days(0, 60, 1)
        once, daily = live([one for day in history for one in day]), live(*history)
        self.assertAlmostEqual(daily["forecast"]["sessions"], once["forecast"]["sessions"], delta=1)

    def test_only_sessions_that_have_ended_count_and_each_once(self) -> None:
        history = days(0, 60, 1)
        state: Dict[str, Any] = {}
        live(*history, state=state)
        charging = order(START + timedelta(days=60), 1, 10, "new", endChargeTime="2070-01-02 08:00:01")
        for orders in ([], None, [charging], [history[-1][-1]], [{}], [order(START, 1, None, "x")], [order(START, 1, 5, "x", startChargeTime="soon")]):
            self.assertIsInstance(call(mine, "S1", {"car_order": orders}, state), NoResult, orders)

    def test_energy_is_what_the_car_has_gained_where_no_charger_tells_it(self) -> None:
        gained = order(START, 0.5, None, "1", beginSOC=20, soc=80, batteryNominalTotalCapacity=50)
        state: Dict[str, Any] = {}
        live([gained], state=state)
        self.assertEqual([30], [cell[3] for cell in state["miningMemory"]["table"].values()])

    def test_a_station_with_too_little_data_is_told_so(self) -> None:
        state: Dict[str, Any] = {}
        results = [call(mine, "S1", {"car_order": orders}, state) for orders in days(0, 3, 1)]
        self.assertEqual(NoResult("the history has 9 sessions in 3 days; a result requires at least 30 sessions and 14 days"), results[-1])

    def test_what_it_remembers_stays_small(self) -> None:
        chance = random.Random(3)
        crowd = [order(START + timedelta(hours=hour // 10), chance.uniform(0.1, 12), chance.uniform(1, 60), f"{hour}") for hour in range(4000)]
        state: Dict[str, Any] = {}
        live(crowd[:3000], crowd[3000:], state=state)
        self.assertLess(len(json.dumps(state)), 45_000)


if __name__ == "__main__":
    unittest.main()
