"""The context of a call: why and when it runs, and the timers and items that it leaves behind."""

from __future__ import annotations

import json
import operator
from datetime import datetime, timedelta, timezone
from typing import Any, Dict, List, NamedTuple, Optional, Tuple, Union

_EPOCH = datetime(1970, 1, 1, tzinfo=timezone.utc)
_MILLISECOND = timedelta(milliseconds=1)


class SentItem(NamedTuple):
    """An item that a call has sent. ``item`` is its JSON form, which the receiver gets."""

    topic: str
    key: str
    item: Dict[str, Any]


class CallContext:
    """The value of a module's parameter ``call``. A unit test can construct one, pass it to the module, and inspect it.

    The timers and items commit with the call's outcome and private state. A failed attempt has none.
    """

    __slots__ = ("_items", "is_forgotten", "lag", "time", "timer", "timers", "topic")

    def __init__(self, time: datetime, topic: Optional[str] = None, timer: Optional[str] = None, lag: timedelta = timedelta()) -> None:
        #: The timestamp of the record that caused the call, or the time for which the timer was set. A node passes it in UTC.
        self.time = time
        #: The topic whose data triggered the call. None for a timer, an interval and an event-time window.
        self.topic = topic
        #: The name of the timer that has fired, or None.
        self.timer = timer
        #: How long ago ``time`` was when the call started. It is large in a backlog, and never negative.
        self.lag = lag
        #: The timers that this call has set, by name. A canceled timer has the value None.
        self.timers: Dict[str, Optional[datetime]] = {}
        self.is_forgotten = False
        self._items: List[Tuple[str, str, bytes]] = []

    @property
    def items(self) -> List[SentItem]:
        """The items that this call has sent, in order."""
        return [SentItem(topic, key, json.loads(item)) for topic, key, item in self._items]

    def set_timer(self, name: str, at: datetime) -> None:
        """Call this module for this key again at a time, usually ``call.time`` plus a duration. This replaces a timer of the same name."""
        if not isinstance(at, datetime) or at.utcoffset() is None:
            raise TypeError(f"the time of a timer must be a datetime with a time zone, such as call.time + timedelta(minutes=30), not {at!r}")
        self.timers[_text(name, "the name of a timer")] = at

    def cancel_timer(self, name: str) -> None:
        """Remove the timer of this name, if the module has one for this key."""
        self.timers[_text(name, "the name of a timer")] = None

    def send(self, topic: str, key: Union[str, int], item: Any) -> None:
        """Send an item to a key, through a declaration that lists this module in ``from``. The item is converted at once, like a result."""
        # The package imports this file before it has defined what the conversion needs.
        from .results import to_json

        try:
            encoded = to_json(item, "item")
        except TypeError as wrong:
            raise TypeError(f"cannot send the item to {topic}: an item is a dict or a dataclass, like a result ({wrong})") from None
        if encoded is None:
            raise TypeError(f"cannot send None to {topic}: an item is a dict or a dataclass")
        is_integer = hasattr(key, "__index__") and not isinstance(key, bool)
        self._items.append((_text(topic, "the topic"), str(operator.index(key)) if is_integer else _text(key, "the key"), encoded))  # type: ignore[arg-type]

    def forget(self) -> None:
        """Delete the module's private state for this key, and all timers that it has set for this key so far."""
        self.timers.clear()
        self.is_forgotten = True


class WithEffects(NamedTuple):
    """The return value of a call that had a context, and its timers and items as JSON."""

    returned: Any
    effects: bytes


def time_of(unix_ms: int) -> datetime:
    """Return a time of the node in UTC."""
    return _EPOCH + unix_ms * _MILLISECOND


def unix_ms_of(time: datetime) -> int:
    """Return a time with a zone as the node counts it."""
    return (time - _EPOCH) // _MILLISECOND


def split_context(stored: bytes) -> Tuple[CallContext, bytes]:
    """Return the context and the private state that WorkerMessages.StateOf has joined."""
    line, _, state = stored.partition(b"\n")
    cause = json.loads(line)
    return CallContext(time_of(cause["time"]), cause["topic"], cause["timer"], cause["lag"] * _MILLISECOND), state


def attach_effects(returned: Any, call: CallContext) -> WithEffects:
    """Add the timers and items to a call's return value. The format must match CallEffects.cs."""
    fields: List[bytes] = []
    if call.timers:
        timers = {name: None if at is None else unix_ms_of(at) for name, at in call.timers.items()}
        fields.append(b'"timers":' + json.dumps(timers).encode())
    if call._items:
        items = (b'{"topic":%b,"key":%b,"item":%b}' % (json.dumps(topic).encode(), json.dumps(key).encode(), item) for topic, key, item in call._items)
        fields.append(b'"items":[' + b",".join(items) + b"]")
    if call.is_forgotten:
        fields.append(b'"forget":true')
    return WithEffects(returned, b"{" + b",".join(fields) + b"}")


def _text(value: Any, subject: str) -> str:
    if not isinstance(value, str):
        raise TypeError(f"{subject} must be a string, not {repr(value)[:100]}")
    try:
        value.encode()
    except UnicodeEncodeError:
        raise ValueError(f"{subject} contains an unpaired surrogate") from None
    return value
