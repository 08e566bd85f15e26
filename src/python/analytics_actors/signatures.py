"""Reads signatures and annotations. From Python 3.14, a plain annotation may name a type that only type checkers import."""

from __future__ import annotations

import inspect
import sys
from typing import Any, Callable, Dict, Optional

Function = Callable[..., Any]


def signature_of(function: Function) -> Optional[inspect.Signature]:
    """Return None for a function that is written in C and has no signature."""
    try:
        if sys.version_info >= (3, 14):
            import annotationlib

            return inspect.signature(function, annotation_format=annotationlib.Format.FORWARDREF)
        return inspect.signature(function)
    except ValueError:
        return None


def unevaluated(annotation: Any) -> Optional[str]:
    """Return the source text of an annotation that is a string or a forward reference, and None for any other annotation."""
    text = getattr(annotation, "__forward_arg__", annotation)
    return text if isinstance(text, str) else None


def evaluate(text: str, function: Function) -> Any:
    """Evaluate one annotation in the file that defines the function. Its other annotations may be impossible to evaluate."""
    namespace: Dict[str, Any] = getattr(_definition(function), "__globals__", {})
    return eval(text, namespace)


def annotation_of(function: Function, parameter: str) -> Any:
    """Return the annotation of a parameter as it is stored, or None."""
    definition = _definition(function)
    if sys.version_info >= (3, 14) and getattr(definition, "__annotate__", None):
        import annotationlib

        return annotationlib.call_annotate_function(definition.__annotate__, annotationlib.Format.FORWARDREF, owner=definition).get(parameter)
    return getattr(definition, "__annotations__", {}).get(parameter)


def _definition(function: Function) -> Any:
    """Return the function behind decorators, or the method of a callable object."""
    inner = inspect.unwrap(function)
    if inspect.isroutine(inner) or inspect.isclass(inner):
        return inner
    return inspect.unwrap(getattr(inner, "__call__"))
