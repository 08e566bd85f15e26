"""Binds the parameters of a batch handler, and divides the settings between a module and its handler."""

from __future__ import annotations

import dataclasses
import inspect
from typing import Any, Callable, List, Mapping, Optional

from .protocol import read_input
from .settings import build

#: The fields of a handler call that the function receives only if it has a parameter of that name.
OPTIONAL_FIELDS = ("failed", "missing", "revision", "expected_count", "module", "version")


class SettingsReader:
    """Builds settings objects. If a module shares its settings with its handler, each dataclass receives only the keys that it declares."""

    def __init__(self, given: Mapping[str, Any], tables: Mapping[str, Any], is_shared: bool) -> None:
        self._given, self._tables, self._is_shared = given, tables, is_shared
        #: The keys that no settings object has received. The node refuses a key that both processes leave unused.
        self.unused = set(given)

    def build(self, declaration: Any) -> Any:
        given = self._given
        if self._is_shared and dataclasses.is_dataclass(declaration):
            given = {field.name: given[field.name] for field in dataclasses.fields(declaration) if field.init and field.name in given}
        self.unused.difference_update(given)
        return build(declaration, given, self._tables)


def optional_fields(signature: Optional[inspect.Signature]) -> List[str]:
    """Return the optional fields that the handler accepts. Its first two positional parameters are the batch id and the results, whatever their names are."""
    parameters = list(signature.parameters.values()) if signature else []
    positional = [parameter.name for parameter in parameters if parameter.kind in (parameter.POSITIONAL_ONLY, parameter.POSITIONAL_OR_KEYWORD)]
    named = {parameter.name for parameter in parameters if parameter.kind in (parameter.POSITIONAL_OR_KEYWORD, parameter.KEYWORD_ONLY)}
    takes_all = any(parameter.kind is parameter.VAR_KEYWORD for parameter in parameters)
    return [name for name in OPTIONAL_FIELDS if (takes_all or name in named) and name not in positional[:2]]


def require_handler(function: Callable[..., Any], signature: Optional[inspect.Signature], keywords: Mapping[str, Any]) -> None:
    """Raise a TypeError if the node cannot call the function as a batch handler."""
    if signature is None:
        return
    try:
        signature.bind("", [], **dict.fromkeys(optional_fields(signature)), **keywords)
    except TypeError as wrong:
        raise TypeError(
            f"{getattr(function, '__name__', 'the handler')}{signature} cannot be called with (batch_id, results): {wrong}. "
            f"A batch handler must accept these two arguments. Its other parameters can be {', '.join(OPTIONAL_FIELDS)} and settings") from None


def bind_handler(function: Callable[..., Any], signature: Optional[inspect.Signature], keywords: Mapping[str, Any]) -> Callable[[bytes, bytes], Any]:
    """Return a function that decodes a handler call and passes it to the handler."""
    fields = optional_fields(signature)

    def call(payload: bytes, stored: bytes) -> Any:
        batch = read_input(payload)
        return function(batch["batch_id"], batch["results"], **{name: batch[name] for name in fields}, **keywords)

    return call
