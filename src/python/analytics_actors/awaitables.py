"""Treats every awaitable return value alike. A decorator can hide that a function is async, so only its return value shows it."""

from __future__ import annotations

from typing import Any, Awaitable, Callable


def is_awaitable(returned: Any) -> bool:
    """A much faster form of ``inspect.isawaitable``, for every call."""
    kind = type(returned)
    return kind is not dict and hasattr(kind, "__await__")


def then(returned: Any, finish: Callable[[Any], Any]) -> Any:
    """Return ``finish(returned)``. For an awaitable, return a coroutine that passes the awaited value to ``finish``."""
    return _finish_later(returned, finish) if is_awaitable(returned) else finish(returned)


async def _finish_later(awaitable: Awaitable[Any], finish: Callable[[Any], Any]) -> Any:
    return finish(await awaitable)
