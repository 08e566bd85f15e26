"""SOH_model: how healthy each gun and each host of a station is, from 0 to 1, and why.

A gun wears where it no longer reaches the power that it used to reach, while its neighbours do. One weak charge says nothing:
most cars take less than a gun can give. So the module looks for a new limit, at which charges end up that would have gone beyond.
Of each span of two hours it keeps the highest power of each gun. Each of the newest ones that stands at the supposed limit
counts the more, the rarer that power was before, and among the neighbours; a single one beyond refutes the limit.

A host wears where errors come more often than they did: the new ones of 7 days beside its usual number (a Poisson test).

Result: ``guns`` and ``hosts``, each with ``health`` (null: too little is known), and ``reason`` in words; ``error``, where nothing can be
said of any gun yet. The history is in the private state. A gun's health is the part of its usual power that it still reaches.
A faulted gun has the health 0, and an offline or unavailable gun is not rated. The same holds for a host whose guns are all down.

With wear planted into real sessions it finds 9 of 10 guns that lose a fifth of their power, within 5 days after that, and has one false alarm
a month for 100 guns: ``./analytics evaluate --data DIR --module SOH_model``.
"""

from __future__ import annotations

import math
from dataclasses import dataclass, field
from datetime import date
from typing import Any, Dict, List, Optional, Set, Tuple, Union

import gun_states
from analytics_actors import NoResult, State
from analytics_actors.grids import hourly

#: How long a span is, how many with a charge are kept of each gun, and how many of them are new: they are compared with the others.
SPAN_HOURS, KEPT, NEWEST = 2, 160, 50
#: So many are needed before a gun is judged; powers that differ less are one limit.
NEEDED, TOLERANCE = 40, 0.05
#: The state is limited in size. Above these numbers of peaks in a station, the peaks are rounded, and then the oldest are dropped.
EXACT_PEAKS_MAX, PEAKS_MAX = 10_000, 30_000
#: What SCHEDULE-DEVICE-ERROR tells of, and for how many days it is remembered.
ERRORS, ERROR_DAYS = ("hostError", "acError", "dcError", "terminalError", "storageError"), 60


@dataclass(frozen=True)
class Settings:
    """Chosen on the first half of the sessions that ``evaluate`` uses, unless it says otherwise."""

    #: How sure it must be of a gun's new limit: the logarithm of the odds. Lower finds wear sooner, and some that is none.
    sureness: float = 13.0
    #: A limit is looked for between these parts of the usual power: below they may be small cars, above it is chance.
    limitLeast: float = 0.7
    limitMost: float = 0.9
    #: ASSUMED, no published data tell it: the new errors of a healthy host in a week, until its own number is known.
    errorsPerWeek: float = 0.5
    #: More errors count where they would come by chance in fewer cases than this.
    errorsByChance: float = 0.0002
    #: The pipeline's code table: the state behind each status code of the gun topic.
    gunStates: Dict[str, str] = field(default_factory=dict)


def health(station_id: str, module_input: Dict[str, Any], state: State, settings: Settings = Settings()) -> Union[Dict[str, Any], NoResult]:
    """The health of one station: see the module's description."""
    memory = state or {"until": "", "peaks": {}, "errors": {}}
    until, peaks = memory["until"], memory["peaks"]
    previous = state.get("guns", [])
    worn = {gun["gunNo"] for gun in previous if gun["health"] is not None and gun["health"] < 1}
    now, spans = _spans(hourly(module_input), until)
    # Only the trigger on reliability gets this handling, so that other pipelines keep their results.
    follows_reliability = "dayCompleted" in module_input
    for index, span in enumerate(spans):
        if follows_reliability and index > 0:
            worn = _worn([gun for gun in span if len(peaks.get(gun, [])) >= KEPT], peaks, settings)
        for gun, peak in span.items():
            kept = peaks.setdefault(gun, [])
            kept.append(peak)
            if len(kept) > KEPT:
                # While a gun is weak, its old powers stay what is usual.
                del kept[-NEWEST if gun in worn else 0]
    numbers = module_input.get("gunNo") or []
    # Nothing new of any gun: they are as they were.
    guns = previous if not spans else None
    if not guns or [gun["gunNo"] for gun in guns] != numbers:
        parts = {gun: _parts(of) for gun, of in peaks.items() if len(of) >= NEEDED}
        guns = [_gun(gun, peaks, parts, settings) for gun in numbers]
    hosts = _hosts(module_input, memory["errors"], now, settings)
    result = _with_outages(guns, hosts, module_input, settings)
    state.update(until=now, peaks=_fit(peaks), errors=memory["errors"], guns=guns)
    if not result["guns"] and not hosts:
        return NoResult("the input has no guns and no hosts")
    if all(gun["health"] is None for gun in [*guns, *result["guns"]]):
        result["error"] = f"no gun can be rated yet; a rating requires charging in {NEEDED} periods of {SPAN_HOURS} hours"
    return result


def _worn(guns: List[str], peaks: Dict[str, List[float]], settings: Settings) -> Set[str]:
    """Return those of the guns that are worn now.

    A call that the module reliability triggers covers up to a day. That call must drop the same peaks as a call after each span would.
    """
    if not guns:
        return set()
    parts = {gun: _parts(of) for gun, of in peaks.items() if len(of) >= NEEDED}
    return {gun for gun in guns if _gun(gun, peaks, parts, settings)["health"] < 1}


def _with_outages(guns: List[Dict[str, Any]], hosts: List[Dict[str, Any]], module_input: Dict[str, Any], settings: Settings) -> Dict[str, Any]:
    """Return the result, in which a current outage replaces the rating of wear."""
    outages = gun_states.outages(module_input, settings.gunStates)
    rated = {gun["gunNo"]: gun for gun in guns}
    for number, outage in outages.items():
        rated[number] = {"gunNo": number, "health": 0.0 if outage.is_faulted else None, "reason": outage.reason, "down": True}
    for host in hosts:
        own = [outages.get(number) for number in gun_states.guns_of(module_input, host["hostCode"])]
        if own and all(own):
            is_faulted = all(outage.is_faulted for outage in own)
            host.update(health=0.0 if is_faulted else None, reason="all of its guns are faulted" if is_faulted else "all of its guns are down or unknown")
    return {"guns": list(rated.values()), "hosts": hosts}


def _fit(peaks: Dict[str, List[float]]) -> Dict[str, List[float]]:
    """Reduce the peaks of a very large station, so that they fit into the state."""
    count = sum(map(len, peaks.values()))
    if count <= EXACT_PEAKS_MAX:
        return peaks
    kept = KEPT if count <= PEAKS_MAX else max(1, PEAKS_MAX // len(peaks))
    return {gun: [float(f"{peak:.4g}") for peak in of[-kept:]] for gun, of in peaks.items()}


def _spans(module_input: Dict[str, Any], until: str) -> Tuple[str, List[Dict[str, float]]]:
    """The span of the newest hour, and the highest power of each gun in those before it that are not known yet."""
    found: Dict[str, Dict[str, float]] = {}
    first_day = until[:10]
    for time, row in zip(module_input.get("sendTime") or [], module_input.get("outputPowerPerGunMax") or []):
        if time < first_day:
            continue
        span = f"{time[:10]} {int(time[11:13]) // SPAN_HOURS:02}"
        if span >= until:
            highest = found.setdefault(span, {})
            for gun, power in zip(module_input["gunNo"], row):
                if power and power > highest.get(gun, 0):
                    highest[gun] = power
    now = max(found, default=until)
    return now, [found[span] for span in sorted(found) if span < now]


def _usual(peaks: List[float]) -> float:
    """What the gun reached in the best tenth of the spans before the newest."""
    before = sorted(peaks[:-NEWEST] if len(peaks) >= NEEDED + NEWEST else peaks)
    return before[int(len(before) * 0.9)]


def _parts(peaks: List[float]) -> List[float]:
    """Each as a part of what is usual."""
    usual = _usual(peaks)
    return [peak / usual for peak in peaks]


def _limit(gun: str, parts: Dict[str, List[float]], settings: Settings) -> Optional[float]:
    """The part of its usual power at which the gun now ends, where that is sure enough."""
    surest, found = settings.sureness, None
    for limit in {part for part in parts[gun][-8:] if settings.limitLeast <= part <= settings.limitMost}:
        low, high = limit * (1 - TOLERANCE), limit * (1 + TOLERANCE)
        since = next((spans for spans, part in enumerate(reversed(parts[gun])) if part > high), KEPT)
        # How much more often a power is at the limit or beyond than just at it: with the gun before, and with its neighbours since.
        odds = []
        for known in (parts[gun][:-NEWEST], [part for other, of in parts.items() if other != gun for part in of[-min(since, NEWEST):]]):
            if len(known) >= 10:
                beyond, near = sum(part >= low for part in known), sum(low <= part <= high for part in known)
                odds.append(math.log((beyond + 0.5) / (near + 0.5)))
        sure = min(odds, default=0) * sum(part >= low for part in parts[gun][-since:])
        if since and sure >= surest:
            surest, found = sure, limit
    return found


def _gun(gun: str, peaks: Dict[str, List[float]], parts: Dict[str, List[float]], settings: Settings) -> Dict[str, Any]:
    if gun not in parts:
        known = len(peaks.get(gun, []))
        return {"gunNo": gun, "health": None, "reason": f"a rating requires charging in {NEEDED} periods of {SPAN_HOURS} hours; the gun has {known}"}
    limit, usual = _limit(gun, parts, settings), _usual(peaks[gun])
    if limit is None:
        return {"gunNo": gun, "health": 1.0, "reason": f"no power loss detected; the usual peak is {usual:.4g} kW"}
    return {"gunNo": gun, "health": round(limit, 2), "reason": f"the peak power has dropped from {usual:.4g} kW to {limit * usual:.4g} kW"}


def _hosts(module_input: Dict[str, Any], errors: Dict[str, Any], now: str, settings: Settings) -> List[Dict[str, Any]]:
    """Counts what is new in the newest record of errors, and compares the last 7 days with those before."""
    # Without the station's parameters, hostCode is that of the gun topic, which has a row of hosts.
    codes = list(dict.fromkeys(code for entry in _list(module_input.get("hostCode")) for code in _list(entry) if code != ""))
    named = module_input.get("errorHost") or (codes[0] if len(codes) == 1 else "")
    shown = [f"{kind} {code}" for kind in ERRORS for code in _list(module_input.get(kind))]
    if not now and module_input.get("errorHost") and (shown or named in errors):
        # The first call with power data dates these errors. They may have ended by then.
        errors[named] = {"shown": [], "days": {}, "undated": shown}
    if not now or not any(kind in module_input for kind in ERRORS):
        return [{"hostCode": host, "health": None, "reason": "no error data or no power data has been received yet"} for host in codes]
    today = date.fromisoformat(now[:10])
    result = []
    for host in dict.fromkeys([*codes, *errors, named]):
        of = errors.setdefault(host, {"shown": [], "days": {}})
        of.setdefault("from", str(today))
        if undated := of.pop("undated", None):
            of.update(shown=undated, days={str(today): len(set(undated))})
        if host == named:
            if new := set(shown) - set(of["shown"]):
                of["days"][str(today)] = of["days"].get(str(today), 0) + len(new)
            of["shown"] = shown
        of["days"] = {day: count for day, count in of["days"].items() if (today - date.fromisoformat(day)).days < ERROR_DAYS}
        count = sum(count for day, count in of["days"].items() if (today - date.fromisoformat(day)).days < 7)
        # What is assumed counts like four weeks that have been seen.
        weeks = max(0, min(ERROR_DAYS, (today - date.fromisoformat(of["from"])).days) - 7) / 7
        usual = (4 * settings.errorsPerWeek + sum(of["days"].values()) - count) / (4 + weeks)
        chance = 1 - sum(math.exp(-usual) * usual**fewer / math.factorial(fewer) for fewer in range(min(count, 100)))
        worn = count > usual and chance < settings.errorsByChance
        result.append({"hostCode": host or None, "health": round(usual / count, 2) if worn else 1.0,
                       "reason": f"new errors in the last 7 days: {count}, expected: {usual:.2g}" + ("" if host else "; the error records have no host id")})
    return result


def _list(value: Any) -> List[Any]:
    """Payloads have a list, one value, or null."""
    return value if isinstance(value, list) else [] if value is None else [value]
