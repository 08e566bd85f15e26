"""The messages between a node and a worker process. The values must match WorkerMessages.cs."""

from __future__ import annotations

import json
import pickle
import struct
import sys
from typing import Any, NamedTuple, Tuple

from .array_results import encode_with_arrays
from .arrays import MARKER, read_arrays
from .call import WithEffects
from .results import to_json, to_reply
from .state import WithState

# From the node.
DEFINE, CALL, CANCEL, RECALL, TRACED_CALL = range(5)

# To the node.
READY, FAILED, RESULT, NOTHING, ERROR, RETURNED, FORKED, LOSS, CLEANUP_FAILED = range(9)

# A flag in the message type, in both directions: the payload begins with the length and the bytes of the private state.
HAS_STATE = 0x80
# A flag in the message type of a reply: the length and the JSON of the call's timers and items precede the rest.
HAS_EFFECTS = 0x40
STATE_LENGTH = struct.Struct("<I")


class GroupReply(NamedTuple):
    """The encoded outcomes of a vectorized call."""

    payload: bytes


def split_state(payload: bytes) -> Tuple[bytes, bytes]:
    """Return the state and the rest of a payload whose message has the flag HAS_STATE."""
    end = STATE_LENGTH.size + STATE_LENGTH.unpack_from(payload)[0]
    return payload[STATE_LENGTH.size:end], payload[end:]


def read_input(payload: bytes) -> Any:
    """Decode a module input. The node sends a pickle of plain values where it can, because Python reads that much faster than JSON."""
    first = payload[:1]
    if first == pickle.PROTO:
        return pickle.loads(payload)
    return read_arrays(payload) if first == MARKER else json.loads(payload)


def encode_reply(returned: Any) -> Tuple[int, bytes]:
    """Return the message type and the payload for the return value of a call."""
    if type(returned) is dict:
        return RESULT, ("numpy" in sys.modules and encode_with_arrays(returned)) or to_json(returned) or b""
    if type(returned) is WithState:
        kind, payload = encode_reply(returned.returned)
        return kind | HAS_STATE, STATE_LENGTH.pack(len(returned.state)) + returned.state + payload
    if type(returned) is WithEffects:
        kind, payload = encode_reply(returned.returned)
        return kind | HAS_EFFECTS, STATE_LENGTH.pack(len(returned.effects)) + returned.effects + payload
    if type(returned) is GroupReply:
        return RESULT, returned.payload
    has_result, payload = to_reply(returned)
    return RESULT if has_result else NOTHING, payload
