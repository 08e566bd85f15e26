"""The modules of the main job in Python."""

from typing import Any

PRICE = 0.3


def mean(station_id: str, module_input: dict[str, Any]) -> dict[str, float]:
    return {"mean": sum(module_input["kw"]) / len(module_input["kw"])}


def fee(station_id: str, module_input: dict[str, Any]) -> dict[str, float]:
    return {"fee": module_input["mean"] * PRICE}
