"""Analysis modules of Analytics.Actors in Python.

A module is a function of one station::

    from analytics_actors import ModuleInput

    def peak(station_id: str, module_input: ModuleInput):
        rows = module_input.get("outputPowerPerGunMax", [])[-24:]
        return {"peakKw": max((max(row) for row in rows if row), default=None)}

It may be ``async``. It returns a JSON object (a dict, a dataclass; values of numpy and pandas included), or for no
result ``NoResult("reason")`` or None; raising is an error, which is retried. A third parameter named ``settings`` gets the module's settings of the
pipeline file; where it is annotated with a dataclass, they are checked against that. A parameter named ``state`` gets the
station's private state: see ``State``. A parameter named ``call`` sets timers and sends items: see ``CallContext``.
A function ``load(settings)`` in the same file runs once in each process, before the first call. A function ``unload()`` runs after the last call.

A module with ``"vectorized": true`` is a function of many stations. Its ``state`` and its ``call`` are dicts by station id::

    def forecast(inputs: dict[str, ModuleInput]) -> dict[str, Outcome]: ...

A batch handler is a function ``handler(batch_id, results)`` that returns the value of a batch's upload: see ``StationResult``.

None of this package is needed at run time: the node brings its own. It is for editors, type checkers and tests.
"""

from __future__ import annotations

from contextvars import ContextVar
from dataclasses import dataclass
from typing import Annotated, Any, Dict, List, Optional, TypedDict, Union

from .call import CallContext, SentItem
from .rehearsal import is_rehearsal

__all__ = ["CallContext", "DataQuality", "ModuleInput", "NoResult", "Outcome", "SentItem", "State", "StationResult", "is_rehearsal", "traceparent"]
__version__ = "0.11.0"

#: The private state of one station: a dict that the module changes in place. The node saves it when the call returns, and never uploads it.
#: A parameter ``state`` that has a default value receives the state only if it has this annotation.
State = Annotated[Dict[str, Any], "analytics_actors.State"]

#: One element of the ``results`` of a batch handler: the dict that the module returned for a station, with the key ``station_id``.
#: The handler can also declare ``failed: list[str]``, ``missing: list[str]``, ``revision: int``, ``expected_count: int``, ``module: str``,
#: ``version: str | None`` and ``settings``. It may be ``async``. It returns a dict or a dataclass, or None to upload nothing.
StationResult = Dict[str, Any]

_traceparent: "ContextVar[Optional[str]]" = ContextVar("traceparent", default=None)


def traceparent() -> Optional[str]:
    """The trace context of the call that runs, as W3C's header of that name has it; None where it is of no trace.

    Spans of your own join in with OpenTelemetry's ``TraceContextTextMapPropagator().extract({"traceparent": traceparent() or ""})``.
    """
    return _traceparent.get()


@dataclass(frozen=True)
class NoResult:
    """Return this instead of None to say why there is no result: ``return NoResult("the station has no battery")``.

    It is not an error, so the call is not retried. ``analytics station ID why`` shows the reason, as one line of at most 300 characters.
    """

    reason: str

    def __bool__(self) -> bool:
        """False, like None."""
        return False


#: What a vectorized module returns for one station: a result, no result, or an exception that fails only this station.
Outcome = Union[Dict[str, Any], None, NoResult, Exception]


class DataQuality(TypedDict):
    """How complete an input is: its member ``_data_quality``."""

    available_topics: List[str]
    missing_topics: List[str]
    #: Topics whose data could not be shaped, with the reason.
    failed_topics: Dict[str, str]
    total_topics: int
    #: Available / total, 0.0 to 1.0.
    availability_ratio: float
    #: Seconds since the newest entry, by topic.
    age_seconds: Dict[str, float]
    #: The number of periods without a measured value, for each grid and each padded window.
    filled_periods: Dict[str, int]
    #: For each grid with filled periods, the ranges [start, end) of their indexes. The key is absent if no grid has any.
    filled_ranges: Dict[str, List[List[int]]]
    #: In a call on request, the outputs of dependencies whose latest call has no result.
    stale_topics: List[str]
    #: Members whose value another topic changed.
    overwritten: List[str]


class ModuleInput(TypedDict, total=False):
    """What the station's windows held when the call was triggered: a plain dict, the module's own to change.

    The members are those of the shipped pipeline's topics. A topic of your own adds others: then annotate the parameter with
    ``dict`` instead.
    """

    stationId: str
    _data_quality: DataQuality

    # SCHEDULE-STATION-PARAM
    stationLng: Any
    stationLat: Any
    gunNum: Any
    gridCapacity: Any
    stationTemp: Any

    # SCHEDULE-STATION-REALTIME-DATA: a row an hour, oldest first; a column a gun, in the order of gunNo; its "fill"
    # makes holes 0, and without one they are None
    sendTime: List[str]
    gunNo: List[str]
    outputPowerPerGunAvg: List[List[float]]
    outputPowerPerGunMax: List[List[float]]
    outputPowerPerStationAvg: List[float]
    outputPowerPerStationMax: List[float]

    # SCHEDULE-ENVIRONMENT-CALENDAR
    date: List[str]
    isHoliday: List[int]
    isWeekend: List[int]

    # SCHEDULE-CAR-ORDER: the orders of the newest second
    car_order: List[Dict[str, Any]]

    # SCHEDULE-CAR-PRICE
    car_price: Dict[str, Any]

    # The newest message of each device
    device_host_dcdc: List[Dict[str, Any]]
    device_host_acdc: List[Dict[str, Any]]
    device_storage: List[Dict[str, Any]]

    # load_prediction
    loadForecast: List[float]
    loadMean: List[float]
    loadQuantiles: Dict[str, List[float]]
    forecastTime: Optional[List[str]]
    gridCapacityKw: Optional[float]
