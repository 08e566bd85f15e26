"""Reads the expected load from the result of load_prediction."""

from __future__ import annotations

from typing import Any


def expected_load(module_input: dict[str, Any]) -> list[Any]:
    """Return ``loadMean``, or ``loadForecast`` if the forecast has no mean. ``loadForecast`` is a median, so it underestimates an irregular load."""
    for name in ("loadMean", "loadForecast"):
        values = module_input.get(name)
        if isinstance(values, list) and any(value is not None for value in values):
            return values
    return []
