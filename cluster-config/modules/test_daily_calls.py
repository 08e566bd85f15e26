"""Tests SOH_model and customer_mining with the inputs that the daily triggers of the OCPP pipeline give them."""

import copy
import random
import unittest
from datetime import datetime, timedelta

import package_path  # noqa: F401
from analytics_actors import NoResult
from analytics_actors.testing import call
from customer_mining import WINDOWS_MAX, mine
from SOH_model import health

START = datetime(2025, 3, 1)
RELIABILITY = {"dayCompleted": True, "guns": [{"gunNo": "1", "state": "available"}]}


def orders_of(day):
    chance = random.Random(day)
    begins = [START + timedelta(days=day, hours=hour) for hour in range(1, 22, 3)]
    return [
        {"charger": "CP1", "gunNo": "1", "transactionSerialNo": str(begin), "chargedEnergy": chance.uniform(3, 60),
         "startChargeTime": str(begin), "endChargeTime": str(begin + timedelta(minutes=chance.randint(10, 150)))}
        for begin in begins
    ]


def call_window(state, day, orders, revision=1):
    window = {"start": f"{START + timedelta(days=day):%Y-%m-%d}T00:00:00Z", "revision": revision}
    return call(mine, "CP1", {"car_order": orders, "_window": window}, state)


def call_each(state, orders):
    return [call(mine, "CP1", {"car_order": [order]}, state) for order in orders][-1]


def table(state):
    return state["miningMemory"]["table"]


def grid(rows, hours):
    seen = range(max(0, hours - 168), hours)
    times = [str(START + timedelta(hours=hour)) for hour in seen]
    return {"gunNo": ["1", "2", "3"], "sendTime": times, "outputPowerPerGunMax": rows[seen.start:hours]}


class CustomerMiningTest(unittest.TestCase):
    def test_a_change_to_daily_windows_keeps_the_history(self):
        frequent = {}
        call_each(frequent, [order for day in range(20) for order in orders_of(day)] + orders_of(20)[:3])
        daily = copy.deepcopy(frequent)
        for day in range(20, 40):
            orders = orders_of(day)[3:] if day == 20 else orders_of(day)
            self.assertEqual(call_each(frequent, orders), call_window(daily, day, orders))
        self.assertEqual(table(frequent), table(daily))

    def test_a_revision_counts_only_its_late_orders(self):
        first, late, *rest = orders_of(0)
        expected = {}
        call_each(expected, [first, *rest, *orders_of(1), late])
        state = {}
        call_window(state, 0, [first, *rest])
        call_window(state, 1, orders_of(1))
        call_window(state, 0, orders_of(0), revision=2)
        repeated = call_window(state, 0, orders_of(0), revision=3)
        self.assertEqual(NoResult("all finished sessions in car_order have been counted already"), repeated)
        self.assertEqual(table(expected), table(state))

    def test_a_revision_of_a_forgotten_window_fails_and_counts_nothing_twice(self):
        state = {}
        for day in range(WINDOWS_MAX + 1):
            call_window(state, day, orders_of(day))
        expected = copy.deepcopy(state)
        with self.assertRaisesRegex(ValueError, "Cannot identify the late sessions of the window 2025-03-01"):
            call_window(state, 0, orders_of(0), revision=2)
        self.assertEqual(expected, state)

    def test_a_revision_counts_the_whole_window_after_its_first_call_has_failed(self):
        expected = {}
        call_each(expected, [*orders_of(0), *orders_of(1)])
        state = {}
        call_window(state, 0, orders_of(0))
        call_window(state, 1, orders_of(1), revision=2)
        self.assertEqual(table(expected), table(state))


class SohModelTest(unittest.TestCase):
    def test_daily_calls_find_the_same_wear_as_hourly_calls(self):
        chance = random.Random(1)
        rows = [
            [min(chance.choice([60, 60, 0, chance.uniform(15, 58)]), 48 if gun == 0 and hour > 20 * 24 else 60) for gun in range(3)]
            for hour in range(30 * 24)
        ]
        hourly = {}
        daily = {}
        for hours in range(1, len(rows) + 1):
            expected = call(health, "CP1", grid(rows, hours), hourly)
            if hours % 24 == 0:
                self.assertEqual(expected, call(health, "CP1", {**grid(rows, hours), **RELIABILITY}, daily))
                self.assertEqual(hourly, daily)
        self.assertEqual([0.8, 1, 1], [gun["health"] for gun in daily["guns"]])

    def test_an_error_from_before_the_first_hour_counts_once(self):
        rows = [[0, 0, 0]] * 5
        for later in ([], ["GroundFailure"]):
            state = {}
            call(health, "CP1", {"errorHost": "CP1", "terminalError": ["GroundFailure"]}, state)
            result = call(health, "CP1", {**grid(rows, 5), "errorHost": "CP1", "terminalError": later}, state)
            self.assertIn("new errors in the last 7 days: 1,", result["hosts"][0]["reason"])


if __name__ == "__main__":
    unittest.main()
