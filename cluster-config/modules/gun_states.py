"""Reads the current state of a station's guns from the OCPP view ``availability``, or else from the gun topic's ``status``."""

from __future__ import annotations

from dataclasses import dataclass
from itertools import takewhile
from typing import Any

FAULTED = "faulted"
#: The status words that mean that a gun is down, with their states.
DOWN = {"faulted": FAULTED, "fault": FAULTED, "unavailable": "unavailable", "offline": "offline"}


@dataclass(frozen=True)
class Outage:
    """Why a gun is not working. ``is_faulted`` is false if the gun's condition cannot be determined."""

    is_faulted: bool
    reason: str
    #: The start of the outage, which can span several down states. Only the view ``availability`` has it.
    since: str | None = None


def outages(module_input: dict[str, Any], codes: dict[str, str]) -> dict[Any, Outage]:
    """Return the outage of each gun that is down, by its ``gunNo``. ``codes`` maps a platform's own status codes to states."""
    if _view_guns(module_input):
        found = {gun["gunNo"]: _view_outage(gun) for gun in _view_guns(module_input)}
        return {number: outage for number, outage in found.items() if outage}
    return _status_outages(module_input, codes)


def guns_of(module_input: dict[str, Any], host: Any) -> list[Any]:
    """Return the guns of a host. If the input does not say which host a gun has, return all guns."""
    guns = _view_guns(module_input)
    own = [gun["gunNo"] for gun in guns if gun["charger"] == host]
    return own or [gun["gunNo"] for gun in guns] or module_input.get("gunNo") or []


def _view_guns(module_input: dict[str, Any]) -> list[dict[str, Any]]:
    view = module_input.get("availability")
    return view.get("guns", []) if isinstance(view, dict) else []


def _view_outage(gun: dict[str, Any]) -> Outage | None:
    # A silent source neither begins nor ends an outage.
    known = (interval for interval in reversed(gun["intervals"]) if interval["state"] != "unknown" or interval.get("online"))
    down = list(takewhile(lambda interval: interval["state"] in DOWN, known))
    if not down:
        return None
    latest = down[0]
    since = down[-1]["start"]
    errors = f" ({', '.join(latest['errorCodes'])})" if latest.get("errorCodes") else ""
    began = f", in an outage that began at {since}" if len(down) > 1 else ""
    return Outage(latest["state"] == FAULTED, f"{latest['state']} since {latest['start']}{errors}{began}", since)


def _status_outages(module_input: dict[str, Any], codes: dict[str, str]) -> dict[Any, Outage]:
    rows = module_input.get("status")
    if not (isinstance(rows, list) and rows and isinstance(rows[-1], list)):
        return {}
    states = [DOWN.get(codes.get(str(status), str(status)).lower()) for status in rows[-1]]
    # The grid has overwritten the gun topic's own gunNo, which is sorted as text.
    numbers = sorted(module_input.get("gunNo") or [], key=str)
    if len(numbers) == len(states):
        return {number: Outage(state == FAULTED, f"its status is {state}") for number, state in zip(numbers, states) if state}
    if FAULTED not in states:
        return {}
    reason = f"a gun is faulted, but it cannot be identified: {len(states)} guns have a status, and {len(numbers)} have power values"
    return {number: Outage(False, reason) for number in numbers}
