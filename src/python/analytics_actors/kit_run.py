"""The outcome of a run of the test kit."""

from __future__ import annotations

import warnings
from datetime import datetime
from typing import Any, Dict, List, Tuple

from .arrays import restore_arrays
from .call import SentItem, time_of
from .losses import ConversionWarning

# The text must match ConversionLoss.cs.
_LOSS_PREFIX = "Lossy conversion in module "


class Run:
    """What became of the records."""

    def __init__(self, effects: List[Dict[str, Any]]) -> None:
        self.effects = effects
        """Everything that happened, in order, as ``analytics trace`` tells it."""

    def inputs(self, module: str) -> List[Tuple[str, Dict[str, Any]]]:
        """The calls of a module: (station_id, module_input), as its function gets them."""
        calls = [effect for effect in self.effects if effect["event"] == "call" and effect["module"] == module]
        return [(call["station"], restore_arrays(call["input"], call.get("arrays", ()))) for call in calls]

    def uploads(self, module: str) -> List[Dict[str, Any]]:
        """What went to the module's output topic. For a module with a batch handler, these are the handler's return values."""
        uploads = [effect for effect in self.effects if effect["event"] == "upload"]
        return [effect["value"] for effect in uploads if effect.get("handler", effect.get("single", effect["value"]).get("module")) == module]

    def results(self, module: str) -> List[Dict[str, Any]]:
        """The module's results, a station each, ``station_id`` included. For a module with a batch handler, these are the handler's inputs."""
        found: List[Dict[str, Any]] = []
        handled = set()
        for effect in self.effects:
            if effect["event"] == "handler" and effect["module"] == module and (effect["batch"], effect["revision"]) not in handled:
                handled.add((effect["batch"], effect["revision"]))
                found += effect["results"]
            elif effect["event"] == "upload" and "handler" not in effect and (upload := effect.get("single", effect["value"])).get("module") == module:
                found += upload.get("stations", upload.get("results", [upload.get("output")]))
        return found

    def handler_calls(self, module: str) -> List[Tuple[str, List[Dict[str, Any]]]]:
        """The calls of a module's batch handler: (batch_id, results). Each retry repeats its batch."""
        return [(effect["batch"], effect["results"]) for effect in self.effects if effect["event"] == "handler" and effect["module"] == module]

    def no_results(self, module: str) -> List[Tuple[str, str]]:
        """The calls of a module that returned ``NoResult``: (station_id, reason)."""
        return [(effect["station"], effect["reason"]) for effect in self.effects if effect["event"] == "nothing" and effect["module"] == module]

    def failures(self, module: str) -> List[Tuple[str, str]]:
        """The calls of a module that failed after their retries: (station_id, reason). A batch handler has the batch id in place of the station."""
        return [(effect["station"], effect["reason"]) for effect in self.effects if effect["event"] == "failed" and effect["module"] == module]

    def items(self, module: str) -> List[SentItem]:
        """The items that the module's successful calls have sent, in order: (topic, key, item)."""
        sent = [effect for effect in self.effects if effect["event"] == "item" and effect["module"] == module]
        return [SentItem(effect["topic"], effect["key"], effect["value"]) for effect in sent]

    def timers(self, module: str, station_id: str) -> Dict[str, datetime]:
        """The due times of the module's pending timers for a station, by name."""
        pending: Dict[str, datetime] = {}
        for effect in self.effects:
            if effect.get("module") != module or effect.get("station", effect.get("entity")) != station_id:
                continue
            if effect["event"] == "timer-set":
                pending[effect["name"]] = time_of(effect["due"])
            elif effect["event"] in ("timer", "timer-canceled"):
                del pending[effect["name"]]
        return pending

    @property
    def dead_letters(self) -> List[Dict[str, Any]]:
        """What could not be used, with the reason."""
        return [effect for effect in self.effects if effect["event"] == "dead-letter"]


def warn_of_losses(messages: str) -> None:
    """Turn the program's messages about lossy conversions into warnings of the test."""
    for line in messages.splitlines():
        if line.startswith(_LOSS_PREFIX):
            warnings.warn(line, ConversionWarning, stacklevel=3)


def refuse_failures(effects: List[Dict[str, Any]]) -> None:
    """Raise ``AssertionError`` if a call has failed after its retries."""
    for effect in effects:
        if effect["event"] == "failed":
            raise AssertionError(
                f"Module {effect['module']} failed for {effect['station']}: {effect['reason']}\nIf the test expects failures, pass expect_failures=True."
            )
