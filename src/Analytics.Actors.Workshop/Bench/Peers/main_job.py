"""The modules of the main job in Python."""

import time
from typing import Any

PRICE = 0.3
MODEL_SECONDS = 0.02


def mean(station_id: str, module_input: dict[str, Any]) -> dict[str, float]:
    return {"mean": sum(module_input["kw"]) / len(module_input["kw"])}


def slow_mean(station_id: str, module_input: dict[str, Any]) -> dict[str, float]:
    """Wait like a remote model, which needs no processor of the node."""
    time.sleep(MODEL_SECONDS)
    return mean(station_id, module_input)


def fee(station_id: str, module_input: dict[str, Any]) -> dict[str, float]:
    return {"fee": module_input["mean"] * PRICE}
