"""electricity_price: the service fee for each hour of tomorrow that earns a station the most, around a mean that the operator sets.

Drivers answer to a price: where an hour costs 1 % more than usual, they take ``elasticity`` % less. So an hour earns

    load * (fee - cost) * (1 - elasticity * (fee - mean) / price)

and the fees are those at which one cent more would change this by the same in each hour: busy hours become dearer, idle ones cheaper,
while the mean over the day stays, and none leaves the limits. Besides, an hour has a higher cost where it asks much of the grid
connection, a lower one where solar power would else be fed in, and drivers who answer less where the guns are taken: then others wait.

Melbourne's 37 stations, last fifth of the hours, drivers who answer as assumed: beside a flat fee of the same mean it earns 8 % more, and
the days' largest loads are 4 % lower (``./analytics evaluate --data DIR --module electricity_price``).

It reads ``car_price``; ``outputPowerPerStationAvg`` or else ``outputPowerPerGunAvg``, and ``sendTime``, of the last seven days; and where they
are there ``loadMean`` (or else ``loadForecast``) of load_prediction and ``pvForecast`` of pv_prediction.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from datetime import datetime, timedelta
from typing import Any, Dict, List, Optional, Union

from analytics_actors import NoResult
from expected_load import expected_load
from measured_load import measured_hours


@dataclass(frozen=True)
class Settings:
    """What the operator sets: money for a kWh, in the currency of the tariff."""

    #: Mean service fee of the day. Null: that of the tariff.
    meanFee: Optional[float] = None
    #: The limits of every fee. Null: half the mean, and one and a half times the mean.
    feeMin: Optional[float] = None
    feeMax: Optional[float] = None
    #: What a kWh costs the operator beside the electricity: no fee is below it, whatever ``feeMin`` says.
    costPerKwh: float = 0.0
    #: ASSUMED: 0.76 is the average of Shenzhen's public stations (Sustainable Cities and Society 2024, doi 10.1016/j.scs.2024.105836).
    elasticity: float = 0.76
    #: ASSUMED: what a kWh in the busiest hour costs more than one in an idle hour.
    peakCost: float = 0.2
    #: ASSUMED: what a kWh earns that is fed into the grid.
    feedInPrice: float = 0.0
    #: The pipeline's code table: the kind of tariff behind each code of ``feeNo``.
    tariffKinds: Dict[str, str] = field(
        default_factory=lambda: {"00": "sharp", "01": "peak", "02": "flat", "03": "ebb", "04": "other"})


def fees(station_id: str, module_input: Dict[str, Any], settings: Settings = Settings()) -> Union[Dict[str, Any], NoResult]:
    """Tomorrow's fees of one station: see the module's description."""
    module_input = measured_hours(module_input)
    times = module_input.get("sendTime") or []
    by_gun = [[kw for kw in row if kw is not None] for row in module_input.get("outputPowerPerGunAvg") or []]
    # Some stations send no totals.
    totals = module_input.get("outputPowerPerStationAvg") or []
    known = _by_hour(totals if any(kw is not None for kw in totals) else [sum(row) if row else None for row in by_gun], times)
    if min(map(len, known)) == 0:
        return NoResult(f"only {sum(map(len, known))} hours of measured load are available; pricing requires a value for each hour of the day")
    for hour, forecast in enumerate(_by_hour(expected_load(module_input), module_input.get("forecastTime"))):
        known[hour] += forecast
    # The hours beside it count too, and large loads more, as they make the peaks.
    load = [_mean([kw * kw for beside in (-1, 0, 1) for kw in known[(hour + beside) % 24]]) ** 0.5 for hour in range(24)]
    busiest = max(load) or 1.0
    solar = [_mean(kw) for kw in _by_hour(module_input.get("pvForecast"), module_input.get("pvForecastTime"))]
    taken = [_mean(shares) for shares in _by_hour([_mean([kw > 0 for kw in row]) if row else None for row in by_gun], times)]

    electricity = _tariff(module_input, "ElectricFee", settings)
    usual = _mean(_tariff(module_input, "ServerFee", settings)) if settings.meanFee is None else settings.meanFee
    least = max(settings.costPerKwh, usual / 2 if settings.feeMin is None else settings.feeMin)
    most = max(least, usual * 1.5 if settings.feeMax is None else settings.feeMax)
    mean = min(max(usual, least), most)
    costs = [
        settings.peakCost * kw / busiest - (price - settings.feedInPrice if sun > kw else 0.0) for kw, sun, price in zip(load, solar, electricity)
    ]
    # By how much of an hour's load one unit of money more changes it.
    answers = [max(0.1, settings.elasticity * (1 - share)) / max(0.01, price + mean) for share, price in zip(taken, electricity)]

    def at(gain: float) -> List[float]:
        """The fees at which one unit of money more would earn ``gain`` in any hour."""
        return [
            min(most, max(least, (mean + cost + (1 - gain / (kw + busiest / 1000)) / answer) / 2)) for kw, cost, answer in zip(load, costs, answers)
        ]

    # Fees fall as the gain rises: the one that keeps the mean is found by halving.
    low, high = -100 * busiest, 100 * busiest
    for _ in range(40):
        middle = (low + high) / 2
        low, high = (middle, high) if _mean(at(middle)) > mean else (low, middle)
    # The newest hour is over: tomorrow follows the day of the running one.
    tomorrow = (datetime.fromisoformat(times[-1][:13] + ":00:00") + timedelta(hours=25)).replace(hour=0)
    return {
        "feeTime": [str(tomorrow + timedelta(hours=hour)) for hour in range(24)],
        "serviceFee": [round(fee, 4) for fee in at(high)],
        "electricityFee": [round(price, 4) for price in electricity],
        "serviceFeeMean": round(mean, 4),
    }


def _mean(values: List[Any]) -> float:
    return sum(values) / len(values) if values else 0.0


def _by_hour(values: Any, times: Any) -> List[List[float]]:
    """The known values of each hour of the day."""
    hours: List[List[float]] = [[] for _ in range(24)]
    for value, time in zip(values or [], times or []):
        if value is not None and time:
            hours[int(time[11:13])].append(max(0.0, value))
    return hours


def _tariff(module_input: Dict[str, Any], fee: str, settings: Settings) -> List[float]:
    """Today's fee of each hour; a part of the day without one has that of the part before."""
    price = module_input.get("car_price") or {}
    codes = price.get("feeNo") or []
    known = [price.get(settings.tariffKinds.get(str(code).zfill(2), "no") + fee) for code in codes]
    known = [None if value is None else float(value) for value in known]
    last = next((value for value in reversed(known) if value is not None), None)
    if last is None:
        raise ValueError(f"the tariff has no {fee} for any part of the day")
    filled = [last := last if value is None else value for value in known]
    return [_mean(filled[len(filled) * hour // 24:max(len(filled) * (hour + 1) // 24, len(filled) * hour // 24 + 1)]) for hour in range(24)]
