"""Calls a vectorized module with the inputs of many stations, and encodes one outcome per station. The format must match GroupMessages.cs."""

from __future__ import annotations

import inspect
import struct
from typing import Any, Callable, Dict, List, Mapping, Optional, Sequence, Tuple

from . import NoResult
from .awaitables import then
from .call import CallContext, attach_effects, split_context
from .errors import describe
from .group_inputs import read_group
from .protocol import ERROR, NOTHING, STATE_LENGTH, GroupReply, encode_reply
from .state import StateError, attach_state, read_state

Function = Callable[..., Any]

ENTRY = struct.Struct("<BI")
OMITTED = NoResult("the vectorized module returned no entry for this station")


def require_group_signature(function: Function, signature: Optional[inspect.Signature], keywords: Mapping[str, Any]) -> None:
    """Raise TypeError if a module that is declared as vectorized cannot be called with the inputs of many stations."""
    if signature is None:
        return
    try:
        signature.bind({}, **keywords)
    except TypeError as wrong:
        raise TypeError(
            f"{getattr(function, '__name__', 'the module')}{signature} cannot be called with (inputs): {wrong}. "
            "A vectorized module takes one dict of inputs by station id, and optionally settings, state and call. "
            "Change the function, or remove \"vectorized\" from the module in the pipeline") from None


def reject_group_signature(function: Function, signature: Optional[inspect.Signature]) -> None:
    """Raise TypeError if a module that is not declared as vectorized has the parameters of a vectorized module."""
    names = list(signature.parameters) if signature else []
    if names[:1] == ["inputs"] and set(names[1:2]) <= {"settings", "state", "call"}:
        raise TypeError(
            f"{getattr(function, '__name__', 'the module')}{signature} cannot be called with (station_id, module_input). "
            "If it takes the inputs of many stations, add \"vectorized\": true to the module in the pipeline")


class GroupFunction:
    """A vectorized function with its settings. An exception from a call fails the whole group, and the node then splits the group."""

    def __init__(self, function: Function, keywords: Mapping[str, Any], takes_state: bool, takes_call: bool, state_bytes_max: int, folder: str) -> None:
        self._function, self._keywords = function, keywords
        self._takes_state, self._takes_call = takes_state, takes_call
        self._state_bytes_max, self._folders = state_bytes_max, [folder]

    def call(self, payload: bytes, packed_states: bytes) -> Any:
        """Return a GroupReply, or an awaitable of it."""
        inputs, stored, keywords = self._arguments(payload, packed_states)
        # The function may change the dicts.
        stations, calls = list(inputs), dict(keywords.get("call", {}))
        return then(self._function(inputs, **keywords), lambda returned: self._reply(stations, returned, keywords.get("state"), stored, calls))

    def _arguments(self, payload: bytes, packed_states: bytes) -> Tuple[Dict[str, Any], Dict[str, bytes], Mapping[str, Any]]:
        inputs = {module_input["stationId"]: module_input for module_input in read_group(payload)}
        if not self._takes_state and not self._takes_call:
            return inputs, {}, self._keywords
        stored = dict(zip(inputs, _split_states(packed_states, len(inputs))))
        keywords = dict(self._keywords)
        if self._takes_call:
            keywords["call"] = {}
            for station in inputs:
                keywords["call"][station], stored[station] = split_context(stored[station])
        if self._takes_state:
            keywords["state"] = {station: read_state(state) for station, state in stored.items()}
        return inputs, stored, keywords

    def _reply(
        self, stations: List[str], returned: Any, states: Optional[Dict[str, Any]], stored: Mapping[str, bytes], calls: Mapping[str, CallContext]
    ) -> GroupReply:
        check_returned(stations, returned, states)
        pieces: List[bytes] = []
        pack, find = ENTRY.pack, returned.get
        for station in stations:
            value = find(station, OMITTED)
            if value is None and states is None and not calls:
                kind, entry = NOTHING, b""
            elif isinstance(value, BaseException):
                kind, entry = ERROR, describe(value, self._folders)
            else:
                try:
                    if states is not None:
                        value = attach_state(value, state_of(states, station), stored[station], self._state_bytes_max)
                    kind, entry = encode_reply(attach_effects(value, calls[station]) if calls else value)
                except Exception as failure:
                    kind, entry = ERROR, describe(failure, self._folders)
            pieces += (pack(kind, len(entry)), entry)
        return GroupReply(b"".join(pieces))


def check_returned(stations: Sequence[str], returned: Any, states: Optional[Mapping[str, Any]]) -> None:
    """Raise TypeError or ValueError unless the return value and the state are dicts whose keys are stations of this call."""
    if not isinstance(returned, Mapping):
        found = "None" if returned is None else f"a value of type {type(returned).__name__}"
        raise TypeError(f"the vectorized module returned {found}. Return a dict that maps each station id to its result")
    known = set(stations)
    for subject, entries in (("returned", returned), ("added to the state", states or {})):
        if not known.issuperset(entries):
            unknown = next(key for key in entries if key not in known)
            raise ValueError(
                f"the vectorized module {subject} the key {repr(unknown)[:100]}, which is not a station of this call. "
                f"Use the keys of the inputs, such as {stations[0]!r}")


def state_of(states: Mapping[str, Any], station: str) -> Dict[str, Any]:
    """Return a station's state after a call. Removing the station's entry clears its state."""
    state = states.get(station, {})
    if not isinstance(state, dict):
        raise StateError(f"cannot save the state: state[{station!r}] has the type {type(state).__name__}. Keep a dict for each station")
    return state


def _split_states(packed: bytes, count: int) -> List[bytes]:
    if not packed:
        return [b""] * count
    states, end = [], 0
    for _ in range(count):
        start = end + STATE_LENGTH.size
        end = start + STATE_LENGTH.unpack_from(packed, end)[0]
        states.append(packed[start:end])
    return states
