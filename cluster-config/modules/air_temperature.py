"""Chooses the air temperature that thermal_management plans for."""

from __future__ import annotations

from typing import Any, NamedTuple

COLDEST_C = -60.0
HOTTEST_C = 70.0


class Air(NamedTuple):
    """The air temperature, the name of its source, and the reason if a reported value was ignored."""

    celsius: float
    source: str
    warning: str | None = None


def air_of(module_input: dict[str, Any], default_c: float) -> Air:
    """Return the station's ``stationTemp``, or the setting ``airC`` if the station reports no plausible value."""
    reported = module_input.get("stationTemp")
    if reported is None or reported == "":
        return Air(default_c, "airC")
    try:
        if not isinstance(reported, bool) and COLDEST_C <= float(reported) <= HOTTEST_C:
            return Air(float(reported), "stationTemp")
    except (TypeError, ValueError, OverflowError):
        pass
    return Air(default_c, "airC", f"stationTemp is {reported!a:.40}, which is not a temperature from {COLDEST_C:g} to {HOTTEST_C:g} degrees Celsius")
