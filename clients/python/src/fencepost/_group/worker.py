"""The settings of a worker, and the link between its two sides.

The engine's thread follows the protocol. The caller of `group` starts and stops the work, because only it can create a
greenlet or a task of its event loop, and because the program's code must never block the renewals.
"""

import abc
import asyncio
import inspect
import logging
import math
import threading
import uuid
from collections import deque
from collections.abc import Callable, Mapping
from dataclasses import replace
from typing import Any

from .. import _times
from .._engine import Engine
from .._errors import InvalidOptionsError
from .._holding import Holding
from .._options import (
    MAX_SLOTS,
    GroupOptions,
    campaign_request,
    integer,
    reject_unknown,
    seconds,
    valid_domain,
)
from .._threads import Latch, log
from .._warnings import WaitWarnings
from .._work import run_callback

type Done = Callable[[BaseException | None], object]

_MAX_NAME_BYTES = 210
_MAX_DELAY = 3_600


class Worker(abc.ABC):
    """One call of `group`."""

    def __init__(self, engine: Engine, name: str, shards: int, options: Mapping[str, Any]) -> None:
        reject_unknown(options, GroupOptions.__optional_keys__)
        if len(valid_domain(name, allow_slot=False)) > _MAX_NAME_BYTES:
            raise InvalidOptionsError(f"The name of a group has at most {_MAX_NAME_BYTES} bytes, not {len(name)}.")
        self.engine = engine
        self.name = name
        self.shards = integer("shards", shards, 1, MAX_SLOTS)
        self.rebalance_delay = seconds("rebalance_delay", options.get("rebalance_delay", 0), 0, _MAX_DELAY)
        self.stop_timeout = seconds("stop_timeout", options.get("stop_timeout", _times.SHARD_STOP), 0.001, _MAX_DELAY)
        self.id = worker_id = str(uuid.uuid4())
        terms = {
            "ttl": options.get("ttl", _times.DEFAULT_TTL),
            "crash_grace": options.get("crash_grace", 0),
            "metadata": {"member": worker_id, "shards": str(shards)},
        }
        self.members_prefix = f"{name}/members/"
        self.member_request = campaign_request(self.members_prefix + worker_id, terms)
        self.shard_request = campaign_request(
            f"{name}/shards", {**terms, "slots": shards, "progress_timeout": options.get("progress_timeout", 0)}
        )
        self.calling_prefix = f"{name}/calling/"
        self.present_prefix = f"{name}/present/"
        self.period = min(seconds("ttl", terms["ttl"], 0, math.inf), _times.MAX_GROUP_PERIOD)
        """The unit of time for roll calls and rests."""
        self._last_warning = ""
        self._on_error = options.get("on_error", self._warn)
        if not callable(self._on_error) or inspect.iscoroutinefunction(self._on_error):
            raise InvalidOptionsError("on_error must be a function of (error, shard) that is not async.")
        self._warnings = WaitWarnings(f"the group {name}")
        self.leaving = False
        self.abort: threading.Event | None = None
        """The caller polls this event, so the work may see it before `leaving` is set."""
        self.failure: BaseException | None = None
        self.step: asyncio.Task[None] | None = None
        """The part of the protocol that a leave cancels."""
        self._orders: deque[Callable[[], object]] = deque()
        self._woken = Latch()

    @abc.abstractmethod
    def start_work(self, shard: int, holding: Holding, done: Done) -> None:
        """Runs in the caller. `done` gets the work's error or None, on any thread."""

    @abc.abstractmethod
    def stop_work(self, holding: Holding) -> None:
        """Runs in the caller, and does not wait for the work."""

    def tell(self, order: Callable[[], object]) -> None:
        """Makes the caller run `order`."""
        self._orders.append(order)
        self._woken.set()

    def report(self, error: BaseException, shard: int | None = None) -> None:
        """Reports an error after which the worker continues."""
        self.tell(lambda: run_callback(self._on_error, error, shard))

    def warn(self, message: str) -> None:
        """Logs a message, unless it repeats the last one. An `on_error` that raises would end the worker."""
        if message != self._last_warning:
            log(logging.WARNING, "Group %s: %s", self.name, message)
        self._last_warning = message

    async def hold_optional(self, domain: str) -> Holding:
        """Runs on the engine. The group can do without this lease, so no retry competes for a full quota."""
        return await self.engine.hold(replace(self.member_request, domain=domain, wait=0, yields_to_quota=True))

    def discard(self, holding: Holding | None) -> None:
        """Runs on the engine, and starts the release of a lease that is still held."""
        if holding is not None and holding.mark_released():
            self.engine.start_release(holding)

    def leave(self, failure: BaseException | None = None) -> None:
        """Runs on the engine. `group` raises the first failure."""
        if failure is not None and self.failure is None:
            self.failure = failure
        self.leaving = True
        if self.step is not None:
            self.step.cancel()

    def _warn(self, error: BaseException, shard: int | None) -> None:
        if shard is None:
            self._warnings.warn(error)
        else:
            logging.getLogger("fencepost").warning("Group %s, shard %d: %s", self.name, shard, error, exc_info=error)
