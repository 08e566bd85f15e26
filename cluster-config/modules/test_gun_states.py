"""Checks gun_states against the timelines that also test the report, the fleet API and the module reliability."""

from __future__ import annotations

import json
import unittest
from pathlib import Path
from typing import Any

import gun_states

TIMELINES = Path(__file__).resolve().parent.parent.parent / "tests" / "inputs" / "outages.json"
STATE_HOURS = 2


def current_outage(states: list[str]) -> gun_states.Outage | None:
    intervals: list[dict[str, Any]] = [
        {"start": str(index * STATE_HOURS), "state": "unknown" if state == "online" else state, "online": state == "online"}
        for index, state in enumerate(states)
    ]
    return gun_states.outages({"availability": {"guns": [{"gunNo": "1", "intervals": intervals}]}}, {}).get("1")


class OutageTest(unittest.TestCase):
    @unittest.skipUnless(TIMELINES.exists(), "needs tests/inputs of the repository")
    def test_each_moment_has_the_expected_outage(self) -> None:
        for timeline in json.loads(TIMELINES.read_text(encoding="utf-8"))["timelines"]:
            states = timeline["states"].split()
            for index in range(len(states)):
                hour = index * STATE_HOURS
                running = [each for each in timeline["outages"] if each["start"] <= hour and (each["end"] is None or hour < each["end"])]
                outage = current_outage(states[: index + 1])
                self.assertEqual([str(each["start"]) for each in running], [outage.since] if outage else [], (states, hour))

    def test_the_reason_names_the_state_and_the_start_of_the_outage(self) -> None:
        expected = gun_states.Outage(is_faulted=True, reason="faulted since 4, in an outage that began at 2", since="2")
        self.assertEqual(expected, current_outage(["available", "offline", "faulted", "unknown"]))


if __name__ == "__main__":
    unittest.main()
