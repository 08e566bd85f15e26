"""customer_mining: which kinds of charging sessions a station has, how they change, and what that makes of the next 30 days.

A kind is a group of sessions that begin at like hours, last alike and take like energy: a commuter's day, a stop on the way, a night.
The module counts each order that has ended, once, in a table of start hour, length and energy. Counts fade, in one column within
weeks, in the other within months: so the table stays small, and both columns together say how a kind changes. The kinds are
found by k-means over the table once a day, beginning with those of before, so that they stay the same.

The forecast takes each kind's number half from the last weeks, half from months, and its hours, lengths and energies from months:
a single month has too few sessions to tell them. On published sessions it is closer to the next month than the last month repeated
at 16 of 19 stations: ``./analytics evaluate --data DIR --module customer_mining``.

Result, where an order has ended (else none): ``kinds``, each with ``share`` of the sessions, ``startHour``, ``hours`` and ``kwh`` in the mean,
``perMonth`` (30 days) and ``change``, the last weeks over the months before (0.2: a fifth more); ``forecast`` for the next 30 days:
``sessions``, ``byStartHour`` (24 values), ``byHours`` and ``byKwh`` (up to each of HOURS and KWH, and above). There is no result while
too little is known. The table is in the private state.
"""

from __future__ import annotations

import json
import math
import zlib
from dataclasses import dataclass
from datetime import datetime
from functools import lru_cache
from typing import Any, Dict, List, Optional, Sequence, Tuple, Union

from analytics_actors import NoResult, State

#: Sessions up to these lengths, and these energies, are one class; what is above them is another.
HOURS = (0.25, 0.5, 1, 2, 4, 8)
KWH = (2, 5, 10, 20, 40)
#: What lasts longer is no session: chargers write an end in the far future while a car still charges.
HOURS_MOST = 168
#: A count that has faded so far is forgotten.
FORGOTTEN = 0.02
#: With a window trigger, the state identifies the counted orders of this many windows. The second limit bounds the size of the state.
WINDOWS_MAX = 35
CHECKSUMS_MAX = 10_000

#: Counts of one cell of the table: faded within weeks, faded within months; and faded like the latter the sums of hours and of kWh.
Cell = List[float]


@dataclass(frozen=True)
class Settings:
    """Chosen on the first half of the sessions that ``evaluate`` uses; the forecast hardly depends on them."""

    kinds: int = 4
    #: After so many days a session counts about a third (1/e), for what is new and for what is usual.
    newDays: float = 20.0
    usualDays: float = 120.0
    #: With less nothing is said.
    sessionsNeeded: float = 30.0
    daysNeeded: float = 14.0


def mine(station_id: str, module_input: Dict[str, Any], state: State, settings: Settings = Settings()) -> Union[Dict[str, Any], NoResult]:
    """The kinds of one station: see the module's description."""
    memory = state.get("miningMemory") or {"orders": {}, "table": {}, "centres": []}
    previous = {name: state[name] for name in ("kinds", "forecast") if name in state}
    is_ocpp = any("charger" in order for order in module_input.get("car_order") or [])
    update = _update_each if is_ocpp or "_window" in module_input else _update
    result = update(memory, previous, module_input, settings)
    if "to" in memory:
        latest = previous if isinstance(result, NoResult) else result
        state.clear()
        state.update({name: latest[name] for name in ("kinds", "forecast") if name in latest}, miningMemory=memory)
    return result


def _update_each(
    memory: Dict[str, Any], previous: Dict[str, Any], module_input: Dict[str, Any], settings: Settings
) -> Union[Dict[str, Any], NoResult]:
    """Count the orders one by one, so that the result does not depend on how a window or a charger's offline queue groups them."""
    orders = module_input.get("car_order") or []
    result: Union[Dict[str, Any], NoResult] = NoResult(_why_none(orders))
    if "_window" in module_input:
        orders = _take_uncounted(memory, module_input["_window"], orders)
    for order in filter(_session, orders):
        outcome = _update(memory, previous, {"car_order": [order]}, settings)
        if not isinstance(outcome, NoResult):
            previous = outcome
        if isinstance(result, NoResult) or not isinstance(outcome, NoResult):
            result = outcome
    return result


def _take_uncounted(memory: Dict[str, Any], window: Dict[str, Any], orders: List[Dict[str, Any]]) -> List[Dict[str, Any]]:
    """Return the orders that no earlier call for this window had. A revision repeats all orders of its window."""
    windows = memory.setdefault("windows", {})
    if window["revision"] > 1 and window["start"] not in windows and window["start"] <= memory.get("forgottenWindow", ""):
        raise ValueError(
            f"Cannot identify the late sessions of the window {window['start']}, because the module remembers only the last {WINDOWS_MAX} "
            f"windows and {CHECKSUMS_MAX} sessions. These sessions are not counted."
        )
    counted = set(windows.get(window["start"], []))
    checksums = [zlib.crc32(json.dumps(order, sort_keys=True).encode()) for order in orders]
    windows[window["start"]] = sorted(counted.union(checksums))
    while len(windows) > WINDOWS_MAX or sum(map(len, windows.values())) > CHECKSUMS_MAX:
        oldest = min(windows)
        memory["forgottenWindow"] = max(oldest, memory.get("forgottenWindow", ""))
        del windows[oldest]
    return [order for order, checksum in zip(orders, checksums) if checksum not in counted]


def _update(memory: Dict[str, Any], previous: Dict[str, Any], module_input: Dict[str, Any], settings: Settings) -> Union[Dict[str, Any], NoResult]:
    """Count the finished sessions in the memory, and return the result."""
    orders, table = memory["orders"], memory["table"]
    ended = []
    for order in module_input.get("car_order") or []:
        session = _session(order)
        gun, serial = str(order.get("gunNo")), order.get("transactionSerialNo")
        # Chargers send the end of a session again.
        if session and (serial is None or orders.get(gun) != serial):
            orders[gun] = serial
            ended.append(session)
    if not ended:
        return NoResult(_why_none(module_input.get("car_order") or []))
    known = int(memory.get("to", 0))
    for day, cell, hours, kwh in sorted(ended):
        memory.setdefault("from", day)
        passed = max(0.0, day - memory.get("to", day))
        if passed:
            table = _fade(table, math.exp(-passed / settings.newDays), math.exp(-passed / settings.usualDays))
        table[cell] = [value + more for value, more in zip(table.get(cell, [0.0] * 4), (1, 1, hours, kwh))]
        memory["to"] = max(day, memory.get("to", day))
    memory["table"] = {key: [round(value, 3) for value in counts] for key, counts in table.items()}
    days, sessions = memory["to"] - memory["from"], sum(counts[1] for counts in table.values())
    if days < settings.daysNeeded or sessions < settings.sessionsNeeded:
        return NoResult(f"the history has {sessions:.0f} sessions in {days:.0f} days; "
                        f"a result requires at least {settings.sessionsNeeded:g} sessions and {settings.daysNeeded:g} days")
    if int(memory["to"]) == known and "kinds" in previous:
        # A day's sessions change little in what is said of months: they are all counted, and the first of the next day tells.
        return previous
    groups, memory["centres"] = _group(table, memory["centres"], settings.kinds)
    return _describe(table, groups, days, settings)


def _fade(table: Dict[str, Cell], new: float, usual: float) -> Dict[str, Cell]:
    """Multiply the recent counts by ``new`` and the other columns by ``usual``."""
    return {
        key: [recent * new, count * usual, hours * usual, kwh * usual]
        for key, (recent, count, hours, kwh) in table.items() if count > FORGOTTEN
    }


def _why_none(orders: List[Dict[str, Any]]) -> str:
    """Explain why none of these orders was counted."""
    if not orders:
        return "the input has no orders in car_order"
    if any(map(_session, orders)):
        return "all finished sessions in car_order have been counted already"
    return ("no order is a finished session with startChargeTime, endChargeTime and an energy; "
            'times must have the form yyyy-MM-dd HH:mm:ss, which the field type "localTime" provides')


def _session(order: Dict[str, Any]) -> Optional[Tuple[float, str, float, float]]:
    """Its end in days, its cell of the table, its hours and kWh; None while the car still charges, or where something is not known."""
    try:
        start, end = (datetime.fromisoformat(str(order[name])[:19]) for name in ("startChargeTime", "endChargeTime"))
        kwh = order.get("chargedEnergy")
        if kwh is None:
            kwh = (float(order["soc"]) - float(order["beginSOC"])) / 100 * float(order["batteryNominalTotalCapacity"])
        hours, kwh = (end - start).total_seconds() / 3600, float(kwh)
    except (KeyError, TypeError, ValueError):
        return None
    if not 0 < hours <= HOURS_MOST or not kwh >= 0:
        return None
    cell = f"{start.hour} {sum(hours > most for most in HOURS)} {sum(kwh > most for most in KWH)}"
    return round((end - datetime(2020, 1, 1)).total_seconds() / 86400, 3), cell, hours, kwh


@lru_cache(maxsize=None)
def _point(cell: str) -> Tuple[float, ...]:
    """Where a cell lies among the others: 23 o'clock is beside 0, and three hours are as far as one class of length or energy."""
    hour, length, energy = map(int, cell.split())
    return 2 * math.cos(hour * math.pi / 12), 2 * math.sin(hour * math.pi / 12), length, energy


def _group(table: Dict[str, Cell], centres: List[Sequence[float]], kinds: int) -> Tuple[List[List[str]], List[Sequence[float]]]:
    """k-means; the first centres are the cell with most sessions, and then always the one that is worst served."""
    points = {cell: _point(cell) for cell in table}
    centres = centres or [points[max(table, key=lambda cell: table[cell][1])]]
    while len(centres) < kinds:
        centres = [*centres, points[max(table, key=lambda cell: table[cell][1] * min(math.dist(points[cell], centre) for centre in centres))]]
    groups: List[List[str]] = []
    for _ in range(5):
        earlier = groups
        groups = [[] for _ in centres]
        for cell, point in points.items():
            distances = [math.dist(point, centre) for centre in centres]
            groups[distances.index(min(distances))].append(cell)
        # The same groups give the same centres again.
        if groups == earlier:
            break
        weights = [sum(table[cell][1] for cell in group) for group in groups]
        centres = [[round(sum(table[cell][1] * points[cell][axis] for cell in group) / weight, 3) for axis in range(4)] if group else centre
                   for group, weight, centre in zip(groups, weights, centres)]
    return groups, centres


def _describe(table: Dict[str, Cell], groups: List[List[str]], days: float, settings: Settings) -> Dict[str, Any]:
    # What a month of steady sessions would have left in each column by now.
    new, usual = (30 / (fading * (1 - math.exp(-days / fading))) for fading in (settings.newDays, settings.usualDays))
    kinds, by = [], [[0.0] * 24, [0.0] * (len(HOURS) + 1), [0.0] * (len(KWH) + 1)]
    for group in filter(None, groups):
        recent, count, hours, kwh = (sum(table[cell][column] for cell in group) for column in range(4))
        expected = (recent * new + count * usual) / 2
        for cell in group:
            for values, place in zip(by, map(int, cell.split())):
                values[place] += table[cell][1] / count * expected
        east, north = (sum(table[cell][1] * _point(cell)[axis] for cell in group) for axis in (0, 1))
        kinds.append({"share": count, "startHour": round(math.atan2(north, east) * 12 / math.pi % 24, 1), "hours": round(hours / count, 2),
                      "kwh": round(kwh / count, 2), "perMonth": round(expected, 1), "change": round(recent * new / (count * usual) - 1, 2)})
    total = sum(kind["share"] for kind in kinds)
    kinds = [{**kind, "share": round(kind["share"] / total, 3)} for kind in kinds]
    by_hour, by_hours, by_kwh = ([round(value, 2) for value in values] for values in by)
    return {"kinds": kinds, "forecast": {"sessions": round(sum(by_hour), 1), "byStartHour": by_hour, "byHours": by_hours, "byKwh": by_kwh}}
