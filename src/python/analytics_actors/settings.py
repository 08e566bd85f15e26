"""A module's settings as the pipeline file gives them, checked against the dataclass that the module declares."""

from __future__ import annotations

import dataclasses
import difflib
import typing
from typing import Any, Callable, Dict, Mapping, Optional, Union

from .signatures import annotation_of, evaluate, unevaluated

NAMES: Dict[Any, str] = {
    int: "an integer", float: "a number", str: "a string", bool: "true or false",
    list: "a list, [ ... ]", dict: "an object, { ... }", type(None): "null",
}


class SettingsError(ValueError):
    """Says which setting is wrong, and what would be right."""


def declared(function: Callable[..., Any]) -> Any:
    """The annotation of the function's parameter ``settings``; None without one."""
    annotation = annotation_of(function, "settings")
    text = unevaluated(annotation)
    if text is None:
        return annotation
    try:
        return evaluate(text, function)
    except Exception as wrong:
        raise SettingsError(f"settings: cannot resolve the type annotation {text} at run time: {wrong}") from None


def build(declaration: Any, given: Mapping[str, Any], tables: Mapping[str, Any]) -> Any:
    """The object that the module gets: of its dataclass, or the dict as it is.

    A field of the name of one of the pipeline's code tables that is not given gets that table.
    """
    if not dataclasses.is_dataclass(declaration):
        return dict(given)
    fields = {field.name for field in dataclasses.fields(declaration)}
    return _of_class(declaration, {**{name: table for name, table in tables.items() if name in fields}, **given}, "settings")


def _of_class(declaration: Any, given: Mapping[str, Any], path: str) -> Any:
    fields = {field.name: field for field in dataclasses.fields(declaration) if field.init}
    for name in given:
        if name in fields:
            continue
        near = difflib.get_close_matches(name, fields, 1)
        hint = f"Did you mean \"{near[0]}\"?" if near else f"Valid settings: {', '.join(fields) or 'none'}"
        raise SettingsError(f"{path}.{name}: unknown setting. {hint}")
    types = typing.get_type_hints(declaration)
    values = {}
    for name, field in fields.items():
        if name in given:
            values[name] = _of_type(types.get(name, Any), given[name], f"{path}.{name}")
        elif field.default is dataclasses.MISSING and field.default_factory is dataclasses.MISSING:
            raise SettingsError(f"{path}.{name}: is required and must be {_describe(types.get(name, Any))}")
    try:
        return declaration(**values)
    except (TypeError, ValueError) as wrong:
        raise SettingsError(f"{path}: {wrong}") from wrong


def _of_type(wanted: Any, value: Any, path: str) -> Any:
    origin, arguments = typing.get_origin(wanted), typing.get_args(wanted)
    if wanted is Any or isinstance(wanted, typing.TypeVar):
        return value
    if origin is Union or type(wanted).__name__ == "UnionType":
        return _of_union(wanted, arguments, value, path)
    if origin is typing.Literal:
        if value in arguments:
            return value
    elif dataclasses.is_dataclass(wanted):
        if isinstance(value, dict):
            return _of_class(wanted, value, path)
    elif wanted is float:
        if isinstance(value, (int, float)) and not isinstance(value, bool):
            return float(value)
    elif wanted is int:
        if isinstance(value, int) and not isinstance(value, bool):
            return value
    elif origin in (list, tuple, set, frozenset) or wanted in (list, tuple, set, frozenset):
        if isinstance(value, list):
            inner = arguments[0] if arguments else Any
            return (origin or wanted)(_of_type(inner, item, f"{path}[{index}]") for index, item in enumerate(value))
    elif origin is dict or wanted is dict:
        if isinstance(value, dict):
            inner = arguments[1] if len(arguments) == 2 else Any
            return {name: _of_type(inner, item, f"{path}.{name}") for name, item in value.items()}
    elif not isinstance(wanted, type) or wanted not in NAMES:
        # A class of the module's own is made of the value: a Path, an enum.
        try:
            return wanted(value) if callable(wanted) else value
        except (TypeError, ValueError):
            # Without the value, which may be a secret.
            raise SettingsError(f"{path}: cannot be converted to {_describe(wanted)}") from None
    elif isinstance(value, wanted):
        return value
    raise SettingsError(f"{path}: must be {_describe(wanted)}")


def _of_union(wanted: Any, arguments: Any, value: Any, path: str) -> Any:
    problem: Optional[SettingsError] = None
    for candidate in arguments:
        if candidate is type(None):
            if value is None:
                return None
            continue
        try:
            return _of_type(candidate, value, path)
        except SettingsError as wrong:
            problem = wrong
    if problem is not None and len([candidate for candidate in arguments if candidate is not type(None)]) == 1:
        raise problem
    raise SettingsError(f"{path}: must be {_describe(wanted)}")


def _describe(wanted: Any) -> str:
    origin, arguments = typing.get_origin(wanted), typing.get_args(wanted)
    if origin is typing.Literal:
        return " or ".join(repr(value) for value in arguments)
    if origin is Union or type(wanted).__name__ == "UnionType":
        return " or ".join(_describe(candidate) for candidate in arguments)
    if dataclasses.is_dataclass(wanted):
        return NAMES[dict]
    return NAMES.get(origin or wanted, getattr(wanted, "__name__", str(wanted)))
