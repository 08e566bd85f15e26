"""Loads a module in a worker process: imports its code, binds its parameters, runs its ``load`` function and computes its version."""

from __future__ import annotations

import importlib
import inspect
import sys
from dataclasses import dataclass
from types import ModuleType
from typing import Any, Callable, Dict, List, Mapping, Optional

from . import process
from .arrays import require_numpy
from .awaitables import then
from .call import attach_effects, split_context
from .contexts import run_in_current_context
from .groups import GroupFunction, reject_group_signature, require_group_signature
from .handlers import SettingsReader, bind_handler, require_handler
from .protocol import read_input
from .rehearsal import is_rehearsal, library_versions
from .settings import SettingsError, declared
from .signatures import signature_of
from .state import attach_state, is_state, read_state
from .versions import DataFiles, Sources, version_of

Function = Callable[..., Any]

#: Takes the encoded input and the stored state. Returns the argument for ``encode_reply``, or an awaitable of it.
Call = Callable[[bytes, bytes], Any]


@dataclass(frozen=True)
class LoadedModule:
    """A module that is ready for calls."""

    call: Call
    #: False also for an async function behind a regular decorator.
    is_async: bool
    #: The event loop on which an async ``load`` ran. Calls use the same loop, because clients and connections are bound to it.
    loop: Any
    #: The content of the message READY.
    report: Dict[str, Any]
    #: The file's function ``unload``.
    unload: Optional[Function] = None


def load_module(definition: Mapping[str, Any], folder: str) -> LoadedModule:
    """Load the module that the message DEFINE describes. Raises whatever the module's code raises."""
    files = DataFiles(definition["files"])
    sources = Sources(folder, definition["place"], definition["sources"])
    sources.install()
    try:
        module = importlib.import_module(definition["place"])
    finally:
        # The module may configure NumPy's threads before it imports NumPy, so its own import comes first.
        if definition["numpy"]:
            require_numpy()
    function = _find(module, definition["place"], definition["name"])
    hints: List[str] = []
    is_handler, shares_settings = definition["isHandler"], definition["sharesSettings"]
    hook = _find_hook(module, bool(files.hashes))
    unload = _find_unload(module, function, hints)
    if definition["sharesFile"] and hook is not None:
        # The pair belongs to the module, whose load may read a large model that the handler does not need.
        hook, unload = None, None
    settings = definition["settings"]
    reader = SettingsReader(settings or {}, definition["tables"], shares_settings)
    signature = signature_of(function)
    is_vectorized = definition["vectorized"]
    takes_state = not is_handler and _takes_state(function, signature, 1 if is_vectorized else 2, hints)
    takes_call = not is_handler and _takes_call(signature, 1 if is_vectorized else 2, hints)
    per_call = {name: None for name, is_taken in (("state", takes_state), ("call", takes_call)) if is_taken}
    keywords: Dict[str, Any] = {}
    if _takes_settings(signature, settings):
        keywords["settings"] = None
    if is_handler:
        require_handler(function, signature, keywords)
    elif is_vectorized:
        require_group_signature(function, signature, {**keywords, **per_call})
    else:
        reject_group_signature(function, signature)
        _require_callable(function, signature, {**keywords, **per_call})
    hook_takes_settings = hook is not None and bool(_parameters(hook))
    if keywords:
        keywords["settings"] = reader.build(declared(function))
    elif settings and not hook_takes_settings and not shares_settings:
        raise SettingsError(f"settings: the module does not accept settings, because {getattr(function, '__name__', 'it')} has no parameter \"settings\"")
    loop = None
    if hook is not None:
        arguments = []
        if hook_takes_settings:
            # Without an annotation of its own, load gets the same object as the calls.
            shares = keywords and declared(hook) is None
            arguments.append(keywords["settings"] if shares else reader.build(declared(hook)))
        loop = _run_hook(hook, *arguments)
    sources.add_deferred_imports()
    files.require_unchanged()
    is_async = inspect.iscoroutinefunction(function) or inspect.iscoroutinefunction(getattr(function, "__call__", None))
    if is_handler:
        call = bind_handler(function, signature, keywords)
    elif is_vectorized:
        call = GroupFunction(function, keywords, takes_state, takes_call, definition["stateBytesMax"], folder).call
    elif takes_call:
        call = _bind_call(function, keywords, takes_state, definition["stateBytesMax"])
    else:
        call = _bind_state(function, keywords, definition["stateBytesMax"]) if takes_state else _bind(function, keywords)
    label = getattr(module, "__version__", None)
    libraries: Dict[str, str] = {}
    if is_rehearsal():
        libraries = library_versions(sources.imported_packages(), folder)
        # Live workers go first. The time limit of the load still applied at their priority.
        process.lower_priority()
        process.raise_oom_score()
    return LoadedModule(call, is_async, loop, {
        "python": sys.version.split()[0],
        "version": version_of(definition["declaration"], sources, files),
        "label": label if isinstance(label, str) else None,
        "sources": sources.pinned(),
        "hints": hints,
        "libraries": libraries,
        "takesState": takes_state,
        "takesCall": takes_call,
        "unusedSettings": sorted(reader.unused),
    }, unload)


def _find(module: ModuleType, place: str, name: str) -> Function:
    """Return the module's function, which may be a method of an object, as in ``model.predict``."""
    found: Any = module
    for part in name.split("."):
        if not hasattr(found, part):
            own = [name for name, value in vars(module).items() if callable(value) and getattr(value, "__module__", None) == place]
            raise AttributeError(f"{place} has no attribute {part}. Available functions: {', '.join(own[:20]) or 'none'}")
        found = getattr(found, part)
        # A pipeline may choose among the functions of an allowed file, but not among everything that the file imports.
        if inspect.ismodule(found):
            raise TypeError(f"{place}:{name} is not a function of that file, because {part} is an imported module")
    if not callable(found):
        raise TypeError(f"{place}:{name} is not a function")
    function: Function = found
    return function


def _find_hook(module: ModuleType, has_files: bool) -> Optional[Function]:
    """Return the file's own ``load(settings)``. The name is common, so ``load()`` counts only in a module that declares ``files``."""
    hook = _own_function(module, "load")
    signature = None if hook is None else signature_of(hook)
    if signature is None:
        return None
    parameters = list(signature.parameters.values())
    if not parameters:
        return hook if has_files else None
    first = parameters[0]
    is_named = first.name == "settings" and first.kind not in (first.VAR_POSITIONAL, first.VAR_KEYWORD)
    return hook if len(parameters) == 1 and is_named else None


def _find_unload(module: ModuleType, function: Function, hints: List[str]) -> Optional[Function]:
    """Return the file's own ``unload()``."""
    unload = _own_function(module, "unload")
    if unload is None or unload is function:
        return None
    if not _parameters(unload):
        return unload
    hints.append("the function \"unload\" has parameters, so it does not run when a worker stops. To use it for the cleanup, remove them")
    return None


def _own_function(module: ModuleType, name: str) -> Optional[Function]:
    """Return a function that the file defines, and does not merely import."""
    function: Optional[Function] = vars(module).get(name)
    is_function = callable(function) and not inspect.isclass(function)
    return function if is_function and getattr(function, "__module__", None) == module.__name__ else None


def _run_hook(hook: Function, *settings: Any) -> Any:
    """Run ``load``, and return its event loop if it is async."""
    is_keyword = any(parameter.kind is parameter.KEYWORD_ONLY for parameter in _parameters(hook))
    returned = hook(settings=settings[0]) if is_keyword else hook(*settings)
    return run_in_current_context(returned) if inspect.isawaitable(returned) else None


def _parameters(function: Function) -> List[inspect.Parameter]:
    signature = signature_of(function)
    return [] if signature is None else list(signature.parameters.values())


def _takes_settings(signature: Optional[inspect.Signature], settings: Optional[Mapping[str, Any]]) -> bool:
    if signature is None:
        return False
    has_keywords = any(parameter.kind is parameter.VAR_KEYWORD for parameter in signature.parameters.values())
    return "settings" in signature.parameters or (has_keywords and settings is not None)


def _keyword(signature: Optional[inspect.Signature], name: str, positional: int) -> Optional[inspect.Parameter]:
    for index, parameter in enumerate(signature.parameters.values() if signature else ()):
        # The first positional parameters receive the station id and the input, or the inputs, whatever their names are.
        is_keyword = parameter.kind is parameter.KEYWORD_ONLY or (parameter.kind is parameter.POSITIONAL_OR_KEYWORD and index >= positional)
        if parameter.name == name and is_keyword:
            return parameter
    return None


def _takes_state(function: Function, signature: Optional[inspect.Signature], positional: int, hints: List[str]) -> bool:
    parameter = _keyword(signature, "state", positional)
    if parameter is None or is_state(parameter, function):
        return parameter is not None
    if parameter.default is None or isinstance(parameter.default, dict):
        hints.append(
            "the parameter \"state\" has a default value, so it does not receive the private state. "
            "To receive the state, remove the default value or annotate the parameter with analytics_actors.State")
    return False


def _takes_call(signature: Optional[inspect.Signature], positional: int, hints: List[str]) -> bool:
    """A parameter with a default value may serve another purpose, so it must be annotated with ``CallContext``."""
    parameter = _keyword(signature, "call", positional)
    if parameter is None or parameter.default is parameter.empty or "CallContext" in str(parameter.annotation):
        return parameter is not None
    if parameter.default is None:
        hints.append(
            "the parameter \"call\" has a default value, so it does not receive the context of the call. "
            "To receive the context, remove the default value or annotate the parameter with analytics_actors.CallContext")
    return False


def _require_callable(function: Function, signature: Optional[inspect.Signature], keywords: Mapping[str, Any]) -> None:
    if signature is None:
        return
    try:
        signature.bind("", {}, **keywords)
    except TypeError as wrong:
        raise TypeError(
            f"{getattr(function, '__name__', 'the module')}{signature} cannot be called with (station_id, module_input): {wrong}. "
            "A module must accept these two arguments, and the keyword argument settings if it has settings. "
            "If the function takes the inputs of many stations, add \"vectorized\": true to the module in the pipeline") from None


def _bind(function: Function, keywords: Mapping[str, Any]) -> Call:
    settings = keywords.get("settings")

    def call(payload: bytes, stored: bytes) -> Any:
        module_input = read_input(payload)
        return function(module_input["stationId"], module_input)

    def call_with_settings(payload: bytes, stored: bytes) -> Any:
        module_input = read_input(payload)
        return function(module_input["stationId"], module_input, settings=settings)

    return call_with_settings if keywords else call


def _bind_call(function: Function, keywords: Mapping[str, Any], takes_state: bool, bytes_max: int) -> Call:
    def call(payload: bytes, joined: bytes) -> Any:
        module_input = read_input(payload)
        context, stored = split_context(joined)
        if not takes_state:
            return then(function(module_input["stationId"], module_input, call=context, **keywords), lambda result: attach_effects(result, context))
        state = read_state(stored)
        returned = function(module_input["stationId"], module_input, state=state, call=context, **keywords)
        return then(returned, lambda result: attach_effects(attach_state(result, state, stored, bytes_max), context))

    return call


def _bind_state(function: Function, keywords: Mapping[str, Any], bytes_max: int) -> Call:
    def call(payload: bytes, stored: bytes) -> Any:
        module_input, state = read_input(payload), read_state(stored)
        returned = function(module_input["stationId"], module_input, state=state, **keywords)
        return then(returned, lambda result: attach_state(result, state, stored, bytes_max))

    return call
