"""operation_optimization: when a station's battery charges and when it gives, so that the station's energy costs least.

It returns no result, with the reason, if prices, load, times or a battery are missing.

The plan is for 24 hours, and its limits hold for any load. docs/shipped-modules.md describes the controller's rules and the result's fields.
battery_controller.py models that controller, peak_shaving.py chooses the import limit and the reserve, and battery_history.py tracks the billed peak.

How it plans: nobody knows the load of an hour, but what it may be. Half of the weight has what that hour held on each of the last
seven days, and the forecast; the other half has what any hour of the last day held. From the last hour back to the first, each part
of the battery gets a value: what a kWh there is expected to save, now or later. A kWh is given while this hour's price is
above the value of keeping it, and bought while its price, with the loss, is clearly below. So both limits of an hour are read off the
values at its end, whatever the tariff is.

What it reads, and what it does without:

- ``loadMean`` or else ``loadForecast``, ``forecastTime`` of load_prediction; ``pvForecast``, ``pvForecastTime`` of pv_prediction;
- ``outputPowerPerStationAvg`` or else ``outputPowerPerGunAvg``, and ``sendTime``, of SCHEDULE-STATION-REALTIME-DATA. Without them the load
  may be nothing, the forecast (twice as likely), or twice the forecast: the plan then saves a little less, and tells too little of it;
- ``car_price``: the electricity fees are taken for what the station itself pays. A half hour without one has that of the half hour
  before;
- ``device_storage``: ``batteryGroupSoc``, ``batteryGroupSoh``. Several storages count as one, of equal parts. Without any, only a station whose
  battery stands in the settings gets a plan;
- ``gridCapacityKw`` of load_prediction, or else ``gridCapacity``. Without them charging has no limit but the battery's.
"""

from __future__ import annotations

import math
from bisect import bisect_left, bisect_right
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from typing import Any, Dict, List, NamedTuple, Optional, Sequence, Tuple, Union, cast

import battery_history
from analytics_actors import NoResult, State
from battery_controller import Rules, Site, expected_flows, for_basic_controllers
from battery_reading import timed_reading
from expected_load import expected_load
from measured_load import measured_hours
from peak_shaving import Billing, Shaving, shave

METHOD = "value-of-stored-energy/3"

HOURS = 24
DAYS_BACK = 7
# Half hours of a tariff.
POSITIONS = 48
#: Other numbers of equal parts that a tariff may divide a day into.
DIVISIONS = (24, 96, 144, 288, 1440)
# The battery is looked at in so many equal parts: limits are multiples of 2.5 % of what may be used.
PARTS = 40
# A battery of unknown size holds the station's mean load for so many hours; one of unknown power gives all in that time.
ASSUMED_HOURS = 4.0
# Energy that costs more than in the cheapest hour is bought only where it saves this part of the difference beyond its price: as
# loads are hard to foresee, smaller gains are none, and wear the battery.
CAUTION = 0.2
# What is larger is no power, energy or price of a station.
NUMBER_MAX = 1e9
CAPACITY_MIN = 0.001


@dataclass(frozen=True)
class Battery:
    """The battery of one station. What is null is as in the settings for all stations."""

    capacityKwh: Optional[float] = None
    powerKw: Optional[float] = None
    demandChargePerKw: Optional[float] = None
    billingDay: Optional[int] = None

    def __post_init__(self) -> None:
        _check("demandChargePerKw", self.demandChargePerKw, 0, NUMBER_MAX)
        _check("billingDay", self.billingDay, 1, 31)
        _check("capacityKwh", self.capacityKwh, CAPACITY_MIN, NUMBER_MAX)
        _check("powerKw", self.powerKw, CAPACITY_MIN, NUMBER_MAX)


@dataclass(frozen=True)
class Settings:
    """The module's settings, named as other keys of the pipeline file are."""

    #: What a new battery gives from full to empty. Null: the station's mean load for 4 hours.
    capacityKwh: Optional[float] = None
    #: Its largest power, in both directions. Null: the capacity within 4 hours.
    powerKw: Optional[float] = None
    #: Batteries of single stations, by station id.
    batteries: Dict[str, Battery] = field(default_factory=lambda: {})
    #: The part of what is charged that comes back.
    efficiency: float = 0.9
    socMinPercent: float = 0.0
    socMaxPercent: float = 100.0
    #: What a kWh earns that is fed into the grid. Null: nothing may be fed in.
    feedInPrice: Optional[float] = None
    #: What the battery loses in value with each kWh that it gives: it is not used for less.
    wearPerKwh: float = 0.0
    #: ASSUMED, like the pipeline's code table of this name: the kind of tariff behind each code of ``feeNo``.
    tariffKinds: Dict[str, str] = field(
        default_factory=lambda: {"00": "sharp", "01": "peak", "02": "flat", "03": "ebb", "04": "other"})
    #: The price per kW of the highest import in a billing period.
    demandChargePerKw: float = 0.0
    #: The day of the month on which a billing period starts.
    billingDay: int = 1

    def __post_init__(self) -> None:
        _check("demandChargePerKw", self.demandChargePerKw, 0, NUMBER_MAX)
        _check("billingDay", self.billingDay, 1, 31)
        _check("capacityKwh", self.capacityKwh, CAPACITY_MIN, NUMBER_MAX)
        _check("powerKw", self.powerKw, CAPACITY_MIN, NUMBER_MAX)
        _check("efficiency", self.efficiency, 0.1, 1)
        _check("socMinPercent", self.socMinPercent, 0, 99)
        _check("socMaxPercent", self.socMaxPercent, self.socMinPercent + 1, 100)
        _check("feedInPrice", self.feedInPrice, -NUMBER_MAX, NUMBER_MAX)
        _check("wearPerKwh", self.wearPerKwh, 0, NUMBER_MAX)


def _check(name: str, value: Optional[float], least: float, most: float) -> None:
    if value is not None and not least <= value <= most:
        raise ValueError(f"{name} is {value}; it must be from {least:g} to {most:g}")


class Loads(NamedTuple):
    """What the load may be in the hours from ``start`` on, in kW."""

    start: datetime
    #: Days that may come, each with its weight.
    days: List[Tuple[float, List[float]]]
    #: What any hour may hold; together this weighs as much as the days.
    any_hour: List[float]
    #: The station's usual load.
    mean: float
    #: What the sun is expected to give in each hour: the days are without it already, any hour's load is not.
    solar: List[float] = [0.0] * HOURS
    #: The measured load of the hours before ``start``, oldest first.
    history: Sequence[Optional[float]] = ()


class Storage(NamedTuple):
    """The station's battery as it is now."""

    capacity_kwh: float
    power_kw: float
    #: None where nobody said.
    soc_percent: Optional[float]


def plan(
    station_id: str, module_input: Dict[str, Any], settings: Settings = Settings(), state: Optional[State] = None,
) -> Union[Dict[str, Any], NoResult]:
    """The plan of one station: see the module's description."""
    hours = measured_hours(module_input)
    loads = _loads(hours)
    if loads is None:
        return NoResult("the input has neither a load forecast with its times nor an hour of measured load")
    loads = _without_solar(loads, module_input)
    prices = _prices(_object(module_input.get("car_price")), settings.tariffKinds, loads.start)
    storage = _storage(module_input.get("device_storage"), settings, settings.batteries.get(station_id), loads.mean)
    if prices is None:
        return NoResult("car_price has no electricity fee for any part of the day")
    if storage is None:
        return NoResult("the battery's capacity is unknown; set capacityKwh in the settings, or provide device_storage and a load above 0")
    grid_kw = _positive(module_input.get("gridCapacityKw")) or _positive(module_input.get("gridCapacity")) or math.inf
    site = Site(storage.capacity_kwh, storage.power_kw, settings.efficiency, settings.socMinPercent, settings.socMaxPercent, grid_kw)
    state = {} if state is None else state
    reading = timed_reading(storage.soc_percent, module_input, _time(_list(module_input.get("sendTime"))[-1:]), loads.start)
    battery_history.record_reading(state, loads.start, reading, _list(hours.get("sendTime")))
    billing = _billing(state, site, loads, settings, settings.batteries.get(station_id) or Battery())
    soc = battery_history.soc_at_start(state)
    soc = site.soc_min if soc is None else soc
    # What a stored kWh costs; where the price is below 0, losing energy earns nothing.
    buys = [max(price, price / settings.efficiency) for price in prices]
    shaving = shave(site, loads.days, soc, billing, buys, [price - settings.wearPerKwh for price in prices], PARTS)
    limits = for_basic_controllers(site, _limits(loads, prices, buys, storage, shaving, settings), soc, loads.days)
    battery_history.remember(state, limits if billing else None, loads.solar)
    return _result(loads, prices, min(buys), storage, site, limits, billing, settings)


def _billing(state: Dict[str, Any], site: Site, loads: Loads, settings: Settings, own: Battery) -> Optional[Billing]:
    """Return None if the station pays no demand charge."""
    charge = settings.demandChargePerKw if own.demandChargePerKw is None else own.demandChargePerKw
    if charge == 0:
        return None
    since, until = battery_history.billing_period(loads.start, own.billingDay or settings.billingDay)
    peak = battery_history.update_peak(state, site, loads.history, loads.solar, loads.days, since)
    return Billing(charge, peak, math.ceil((until - loads.start) / battery_history.HOUR))


def _limits(
    loads: Loads, prices: List[float], buys: List[float], storage: Storage, shaving: Shaving, settings: Settings,
) -> List[Rules]:
    """
    Goes back from the end, with the value of a kWh in each part of the battery. The values rise: the part that is filled last
    comes first.
    """
    percent = (settings.socMaxPercent - settings.socMinPercent) / PARTS
    parts_per_kwh = 100 / (storage.capacity_kwh * percent)
    most = min(float(PARTS), storage.power_kw * parts_per_kwh)
    weight_of_days = sum([weight for weight, _ in loads.days])
    # By the solar power that is taken off, as most hours have none.
    usual_shares = {
        solar: _shares([(weight_of_days / len(loads.any_hour), max(0.0, load - solar)) for load in loads.any_hour], parts_per_kwh, most)
        for solar in set(loads.solar)
    }
    days = [(weight, [max(0.0, load) for load in day]) for weight, day in loads.days]
    surpluses = [(weight, [min(storage.power_kw, max(0.0, -load)) for load in day]) for weight, day in loads.days]
    expected, surplus = _mean(days), _mean(surpluses)
    # Storing solar power forgoes its feed-in revenue.
    solar_cost = max(0.0, settings.feedInPrice or 0.0) / settings.efficiency
    # Values are sums: two that should be equal differ by less than this.
    same = 1e-9 * max(map(abs, buys))

    limits: List[Rules] = []
    # At the end a kWh is worth what it costs to buy it again.
    cheapest = min(buys)
    values = [cheapest] * PARTS
    for ahead in range(2 * HOURS - 1, -1, -1):
        hour = ahead % HOURS
        buy = max(buys[hour], solar_cost) if surplus[hour] > expected[hour] else buys[hour]
        sell = prices[hour] - settings.wearPerKwh
        feed_in = -math.inf if settings.feedInPrice is None else min(sell, settings.feedInPrice - settings.wearPerKwh)
        if ahead < HOURS:
            # Where it makes no difference, nothing is bought, but what is there is given: a later load may not come.
            cautious = buy + CAUTION * (buy - cheapest)
            worth = [a + b for a, b in zip(values, shaving.values[hour])]
            charge_to, discharge_to, feed_in_to, store_solar_to, for_peaks = [settings.socMinPercent + (PARTS - above) * percent for above in (
                *[bisect_right(worth, price + same) for price in (cautious, sell, feed_in)],
                bisect_left(worth, solar_cost - same), bisect_right(shaving.values[hour], 0.0))]
            reserve = max(shaving.reserves[hour], min(charge_to, for_peaks))
            feed_in_to = 100.0 if settings.feedInPrice is None else feed_in_to
            limits.append(Rules(charge_to, discharge_to, feed_in_to, max(store_solar_to, charge_to, reserve), reserve, shaving.limits_kw[hour]))
            shares = _shares([(weight, day[hour]) for weight, day in days], parts_per_kwh, most)
            shares = [a + b for a, b in zip(shares, usual_shares[loads.solar[hour]])]
        else:
            # The second day only tells what is worth keeping for it: there the expected load will do.
            shares = _shares([(1.0, expected[hour])], parts_per_kwh, most)
        if ahead > 0:
            charge_kw = max(0.0, min(storage.power_kw - surplus[hour], shaving.limits_kw[min(ahead, HOURS - 1)] - expected[hour]))
            values = _bought(values, buy, min(float(PARTS), charge_kw * settings.efficiency * parts_per_kwh))
            if surplus[hour] > 0:
                stored = _shares([(weight, day[hour] * settings.efficiency) for weight, day in surpluses], parts_per_kwh, most)
                values = _mean([(share, _bought(values, solar_cost, parts)) for parts, share in enumerate(stored) if share > 0])
            values = _given(values, sell, feed_in, shares, int(most))
    limits.reverse()
    return limits


def _bought(values: List[float], buy: float, parts: float) -> List[float]:
    """
    The values where ``parts`` can be bought: these take their place among the others, and so many of the most valuable need
    not be there yet.
    """
    whole = int(parts)
    at = bisect_right(values, buy)
    bought = (values[:at] + [buy] * whole + values[at:])[:PARTS]
    rest = parts - whole
    if rest < 1e-6:
        return bought
    more = (values[:at] + [buy] * (whole + 1) + values[at:])[:PARTS]
    return [a + rest * (b - a) for a, b in zip(bought, more)]


def _given(values: List[float], sell: float, feed_in: float, shares: List[float], most: int) -> List[float]:
    """
    The values where the load may take 0, 1, 2, ... parts, with these shares: what it takes saves the price, and so many of
    the least valuable parts are gone. ``most`` parts can be given; the rest of them can be fed in.
    """
    at = bisect_right(values, sell)
    if at == 0:
        return values
    fed = bisect_right(values, feed_in)
    low, middle = values[:fed], values[fed:at]
    total = sum(shares)
    mean = [0.0] * at
    for parts, share in enumerate(shares):
        if share > 0:
            share /= total
            given = middle + [sell] * parts
            if fed > 0:
                given = low + [feed_in] * (most - parts) + given
            mean = [a + share * b for a, b in zip(mean, given[-at:])]
    return mean + values[at:]


def _shares(loads: Sequence[Tuple[float, float]], parts_per_kwh: float, most: float) -> List[float]:
    """The weight of each number of parts that an hour's load may take; what lies between two numbers counts for both."""
    shares = [0.0] * (int(most) + 2)
    for weight, load in loads:
        parts = min(load * parts_per_kwh, most)
        whole = int(parts)
        shares[whole] += weight * (whole + 1 - parts)
        shares[whole + 1] += weight * (parts - whole)
    return shares


def _result(
    loads: Loads, prices: List[float], cheapest: float, storage: Storage, site: Site, limits: List[Rules], billing: Optional[Billing],
    settings: Settings,
) -> Dict[str, Any]:
    start_soc = settings.socMinPercent if storage.soc_percent is None else storage.soc_percent
    flows = expected_flows(site, limits, start_soc, loads.days)
    load, charged, given, fed_in, socs = flows.load_kw, flows.charge_kw, flows.discharge_kw, flows.feed_in_kw, flows.soc
    grid = [a + b - c - d for a, b, c, d in zip(load, charged, given, flows.solar_stored_kw)]
    has_limit = billing is not None or site.grid_kw < math.inf
    without = sum([kw * price for kw, price in zip(load, prices)])
    cost = sum([(kw + fed) * price for kw, fed, price in zip(grid, fed_in, prices)])
    cost += sum(given) * settings.wearPerKwh - sum(fed_in) * (settings.feedInPrice or 0)
    cost += sum(flows.solar_stored_kw) * max(0.0, settings.feedInPrice or 0.0)
    stored = (socs[-1] - start_soc) / 100 * storage.capacity_kwh * cheapest
    return {
        "planTime": [str(loads.start + timedelta(hours=hour)) for hour in range(HOURS)],
        "chargeToSocPercent": [round(hour.charge_to, 2) for hour in limits],
        "dischargeToSocPercent": [round(hour.discharge_to, 2) for hour in limits],
        "feedInToSocPercent": None if settings.feedInPrice is None else [round(hour.feed_in_to, 2) for hour in limits],
        "storeSolarToSocPercent": [round(hour.store_solar_to, 2) for hour in limits],
        "reserveSocPercent": [round(hour.reserve, 2) for hour in limits],
        "gridImportLimitKw": [min(site.grid_kw, round(hour.import_limit_kw, 3)) for hour in limits] if has_limit else None,
        "billedPeakKw": None if billing is None or billing.peak_kw is None else round(billing.peak_kw, 3),
        "limitExceededKwh": round(sum(flows.exceeded_kw), 3),
        "solarStoredKw": [round(kw, 3) for kw in flows.solar_stored_kw],
        "batteryPowerKw": [round(b - a, 3) for a, b in zip(charged, given)],
        "socPercent": [round(soc, 2) for soc in socs],
        "loadKw": [round(kw, 3) for kw in load],
        "gridPowerKw": [round(kw, 3) for kw in grid],
        "price": [round(price, 6) for price in prices],
        "costWithoutBattery": round(without, 4),
        "cost": round(cost, 4),
        "storedValueChange": round(stored, 4),
        "saving": round(without - cost + stored, 4),
        "batteryCapacityKwh": round(storage.capacity_kwh, 3),
        "batteryPowerMaxKw": round(storage.power_kw, 3),
        "gridCapacityKw": None if site.grid_kw == math.inf else site.grid_kw,
        "socStartPercent": storage.soc_percent,
        "method": METHOD,
    }


def _mean(days: Sequence[Tuple[float, List[float]]]) -> List[float]:
    """Hour by hour, over the days with their weights."""
    total = sum([weight for weight, _ in days])
    mean = [0.0] * len(days[0][1])
    for weight, day in days:
        share = weight / total
        mean = [a + share * b for a, b in zip(mean, day)]
    return mean


def _loads(module_input: Dict[str, Any]) -> Optional[Loads]:
    """None where no load or no time is known."""
    history, history_start = _history(module_input)
    forecast = [_load(value) for value in expected_load(module_input)[:HOURS]]
    forecast_start = _time(_list(module_input.get("forecastTime"))[:1])
    # A new hour reaches this module before load_prediction has answered it: then the forecast is an hour late.
    starts = [time for time in (forecast_start, history_start) if time is not None]
    if not starts:
        return None
    start = max(starts)
    if forecast_start is not None:
        forecast = forecast[_hours(forecast_start, start):]
    missing = 0 if history_start is None else _hours(history_start, start)
    if missing >= HOURS:
        history = []
    else:
        history += [None] * missing

    known = [load for load in history if load is not None]
    told = [load for load in forecast if load is not None]
    if not known and not told:
        return None
    mean = sum(known or told) / len(known or told)

    def complete(day: Sequence[Optional[float]]) -> List[float]:
        return [mean if load is None else load for load in day] + [mean] * (HOURS - len(day))

    coming = complete(forecast)
    if not known:
        return Loads(start, [(1.0, [0.0] * HOURS), (2.0, coming), (1.0, [2 * load for load in coming])], coming, mean)
    days = [(1.0, coming)] if told else []
    for first in range(len(history) - HOURS, -1, -HOURS)[:DAYS_BACK]:
        day = history[first:first + HOURS]
        if any(load is not None for load in day):
            days.append((1.0, complete(day)))
    last_day = [load for load in history[-HOURS:] if load is not None]
    return Loads(start, days or [(1.0, complete([]))], last_day or known, mean, history=history)


def _without_solar(loads: Loads, module_input: Dict[str, Any]) -> Loads:
    """Subtract the solar forecast from each day. A negative load is a surplus."""
    told = zip(_list(module_input.get("pvForecastTime")), _list(module_input.get("pvForecast")))
    by_hour = {_time([time]): _load(value) or 0.0 for time, value in told}
    solar = [by_hour.get(loads.start + timedelta(hours=hour), 0.0) for hour in range(HOURS)]
    return loads._replace(solar=solar, days=[(weight, [a - b for a, b in zip(day, solar)]) for weight, day in loads.days])


def _history(module_input: Dict[str, Any]) -> Tuple[List[Optional[float]], Optional[datetime]]:
    """The station's load hour by hour, oldest first, and the end of the newest hour; nothing where that cannot be told."""
    loads = [_load(value) for value in _list(module_input.get("outputPowerPerStationAvg"))]
    if all([load is None for load in loads]):
        # Some stations send no totals.
        loads = [_sum(_list(row)) for row in _list(module_input.get("outputPowerPerGunAvg"))]
    times = _list(module_input.get("sendTime"))
    newest, before, third = _time(times[-1:]), _time(times[-2:-1]), _time(times[-3:-2])
    hour = timedelta(hours=1)
    if newest is None or len(times) != len(loads):
        return [], None
    if before is not None and newest - before != hour:
        is_clock_change = abs(newest - before - hour) == hour and third is not None and before - third == hour
        if not is_clock_change:
            return [], None
    oldest = _time(times[:1])
    if oldest is not None and abs(_hours(oldest, newest) + 1 - len(times)) == 1:
        # The window spans a change of daylight saving time. A skipped hour has no load, and a repeated hour keeps its first load.
        by_time = {_time([time]): load for time, load in zip(times[::-1], loads[::-1])}
        loads = [by_time.get(oldest + hour * at) for at in range(_hours(oldest, newest) + 1)]
    return loads, newest + hour


def _sum(guns: List[Any]) -> Optional[float]:
    known = [load for load in map(_load, guns) if load is not None]
    return sum(known) if known else None


def _prices(price: Dict[str, Any], kinds: Dict[str, str], start: datetime) -> Optional[List[float]]:
    """Of a kWh from the grid, for each hour from the start on; None where no part of the day has a price."""
    fees: List[Optional[float]] = []
    codes = _list(price.get("feeNo"))
    count = len(codes) if len(codes) in DIVISIONS else POSITIONS
    for code in codes[:count]:
        kind = kinds.get(str(code).zfill(2)) if isinstance(code, (str, int)) else None
        fees.append(None if kind is None else _number(price.get(kind + "ElectricFee")))
    fees += [None] * (count - len(fees))
    last = next((fee for fee in reversed(fees) if fee is not None), None)
    if last is None:
        return None
    known: List[float] = []
    for fee in fees:
        last = last if fee is None else fee
        known.append(last)
    first = start.hour * 60 + start.minute
    by_minute: List[float] = []
    for fee in known + known:
        by_minute += [fee] * (1440 // count)
    return [sum(by_minute[at:at + 60]) / 60 for at in range(first, first + 1440, 60)]


def _storage(devices: Any, settings: Settings, own: Optional[Battery], mean_load: float) -> Optional[Storage]:
    """None where nothing tells of a battery."""
    found = [device for device in map(_object, _list(devices)) if device]
    own = own or Battery()
    capacity = own.capacityKwh or settings.capacityKwh
    if capacity is None:
        capacity = ASSUMED_HOURS * mean_load
        if not found or capacity < CAPACITY_MIN:
            return None
    power = own.powerKw or settings.powerKw or capacity / ASSUMED_HOURS
    soc = _mean_percent([device.get("batteryGroupSoc") for device in found])
    health = _mean_percent([device.get("batteryGroupSoh") for device in found])
    return Storage(max(CAPACITY_MIN, capacity * (health or 100) / 100), power, soc)


def _mean_percent(values: List[Any]) -> Optional[float]:
    known = [value for value in map(_number, values) if value is not None and 0 <= value <= 100]
    return sum(known) / len(known) if known else None


def _hours(earlier: datetime, later: datetime) -> int:
    return round((later - earlier).total_seconds() / 3600)


def _list(value: Any) -> List[Any]:
    return cast(List[Any], value) if isinstance(value, list) else []


def _object(value: Any) -> Dict[str, Any]:
    return cast(Dict[str, Any], value) if isinstance(value, dict) else {}


def _number(value: Any) -> Optional[float]:
    """A number, also where it was sent as text."""
    if isinstance(value, bool) or not isinstance(value, (int, float, str)):
        return None
    try:
        number = float(value)
    except (ValueError, OverflowError):
        return None
    return number if -NUMBER_MAX <= number <= NUMBER_MAX else None


def _positive(value: Any) -> Optional[float]:
    number = _number(value)
    return number if number is not None and number > 0 else None


def _load(value: Any) -> Optional[float]:
    # Nearly all of a week's values.
    if type(value) in (float, int) and 0 < value <= NUMBER_MAX:
        return float(value)
    number = _number(value)
    return None if number is None else max(0.0, number)


def _time(first: List[Any]) -> Optional[datetime]:
    """A wall clock time as written: a zone in the text is not applied."""
    if not first or not isinstance(first[0], str):
        return None
    try:
        time = datetime.fromisoformat(first[0].strip()[:19]).replace(tzinfo=None)
    except ValueError:
        return None
    # The days before and after must be in the calendar too.
    return time if 1 < time.year < 9999 else None
