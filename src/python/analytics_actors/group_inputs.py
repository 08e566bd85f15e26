"""Decodes the inputs of a vectorized call. GroupInputs.cs encodes them."""

from __future__ import annotations

from typing import Any, Dict, List

from .protocol import read_input


def read_group(payload: bytes) -> List[Dict[str, Any]]:
    """Return the inputs in the order in which the node expects their outcomes."""
    inputs: List[Dict[str, Any]] = read_input(payload)
    return inputs
