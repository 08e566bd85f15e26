"""Passes a station's private state to a module, and serializes the state after the call."""

from __future__ import annotations

import inspect
import json
import typing
from typing import Any, Callable, Dict, NamedTuple

from . import State
from .losses import LossError
from .results import to_json
from .signatures import evaluate, unevaluated

EMPTY = b"{}"


class WithState(NamedTuple):
    """The return value of a call that has changed the state, and the new state as JSON."""

    returned: Any
    state: bytes


class StateError(ValueError):
    """The state cannot be saved. The call fails, and the stored state is unchanged."""


def is_state(parameter: inspect.Parameter, function: Callable[..., Any]) -> bool:
    """Return True if a parameter named ``state`` receives the private state.

    A parameter with a default value may serve another purpose, so it must be annotated with ``State``.
    """
    if parameter.default is parameter.empty:
        return True
    annotation = parameter.annotation
    if (text := unevaluated(annotation)) is not None:
        try:
            annotation = evaluate(text, function)
        except Exception:
            # The annotation may name a type that only type checkers import.
            return False
    return any(candidate is State for candidate in (annotation, *typing.get_args(annotation)))


def read_state(stored: bytes) -> Dict[str, Any]:
    """Return a new dict for each attempt, so that a failed attempt cannot affect the next one."""
    state: Dict[str, Any] = json.loads(stored) if stored else {}
    return state


def attach_state(returned: Any, state: Dict[str, Any], stored: bytes, bytes_max: int) -> Any:
    """Return the call's return value, together with the state if the call has changed it."""
    encoded = encode_state(state)
    if encoded == (stored or EMPTY):
        return returned
    if len(encoded) > bytes_max:
        largest = max(state, key=lambda key: len(encode_state({key: state[key]})))
        raise StateError(
            f"the state has {len(encoded)} bytes as JSON, and the limit is {bytes_max}. Its largest entry is {str(largest)[:100]!r}. "
            "Keep less data in the state, for example by removing old values")
    return WithState(returned, encoded)


def encode_state(state: Dict[str, Any]) -> bytes:
    """Return the state as JSON, from which the next call reads an equal state."""
    try:
        return to_json(state, "state") or EMPTY
    except LossError as loss:
        raise StateError(f"cannot save the state: {loss}") from None
    except (TypeError, ValueError, RecursionError) as wrong:
        cause = str(wrong).replace("the module's result", "the state").replace("the result", "the state")
        raise StateError(f"cannot save the state: {cause}. Store dicts, lists, strings and numbers") from None
