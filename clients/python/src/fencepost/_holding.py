"""The state of one granted lease: held, then lost or released. Both APIs share it, and any thread may use it."""

import logging
import os
import threading
from collections.abc import Callable
from typing import Literal

from . import _clock
from ._errors import FencepostError, LeaseLostError
from ._views import lease_info, reason_of
from .v1 import lease_pb2 as pb

State = Literal["held", "lost", "released"]

_log = logging.getLogger("fencepost")
# The end of a lease is its reason and an explanation.
_RELEASED = ("released", "")
_FORKED = ("forked", "It belongs to the parent process. Acquire a new lease in this one.")


class Holding:
    """Every query reads the clock, so the result does not depend on the renewer having run."""

    def __init__(self, grant: pb.AcquireResponse, sent_at: float) -> None:
        self.info = lease_info(grant.granted)
        self.ref = pb.LeaseRef(domain=self.info.domain, token=self.info.token)
        self.cluster: str = grant.header.cluster
        self.incarnation: str = grant.header.incarnation
        self.request_id: str = grant.request_id
        self.renewal_error: FencepostError | None = None
        """The latest error since the last successful renewal."""
        self._pid = os.getpid()
        self._lock = threading.RLock()
        self._deadline = _clock.safe_deadline(sent_at, self.info.ttl)
        self._end: tuple[str, str] | None = None
        self._listeners: list[Callable[[], object]] = []

    @property
    def inherited(self) -> bool:
        """Whether a fork has copied the lease into this process. The lock may then be held forever."""
        return self._pid != os.getpid()

    def remaining(self) -> float:
        """Returns the seconds until the safe deadline, or 0 if the lease has ended."""
        if self.inherited:
            return 0
        # A held lease needs no lock, so a signal handler that interrupts a check can still close the client.
        left = self._deadline - _clock.now()
        if left > 0 and self._end is None:
            return left
        # The lock keeps a renewal from moving the deadline between this reading and the loss.
        with self._lock:
            if self._end is not None:
                return 0
            left = self._deadline - _clock.now()
            if left > 0:
                return left
            error = self.renewal_error
            self._end = ("deadline", f"The last renewal failed: {error}" if error else "No renewal succeeded in time.")
        self._notify()
        return 0

    def state(self) -> State:
        error = self.error()
        if error is None:
            return "held"
        return "released" if self._end is _RELEASED and not self.inherited else "lost"

    def error(self) -> LeaseLostError | None:
        """Returns why the lease has ended, or None while it is held."""
        self.remaining()
        end = _FORKED if self.inherited else self._end
        return None if end is None else LeaseLostError(self.info.domain, self.info.token, *end)

    def confirm(self, sent_at: float) -> None:
        """Moves the deadline. A response that arrives after the deadline does not revive the lease."""
        with self._lock:
            if _clock.now() < self._deadline:
                self._deadline = max(self._deadline, _clock.safe_deadline(sent_at, self.info.ttl))
                self.renewal_error = None

    def mark_ended(self, ended: pb.Ended) -> None:
        """Records that the cluster has ended the lease."""
        self._finish((reason_of(ended), ended.note))

    def mark_released(self) -> bool:
        """Returns False if the lease had already ended. The caller must then send no Release."""
        return self.remaining() > 0 and self._finish(_RELEASED)

    def listen(self, listener: Callable[[], object]) -> None:
        """Calls `listener` once when the lease ends, on any thread, or now if it has ended. It must not block."""
        if self.remaining() > 0:
            with self._lock:
                if self._end is None:
                    self._listeners.append(listener)
                    return
        listener()

    def unlisten(self, listener: Callable[[], object]) -> None:
        if not self.inherited:
            with self._lock:
                self._listeners = [each for each in self._listeners if each != listener]

    def _finish(self, end: tuple[str, str]) -> bool:
        with self._lock:
            if self._end is not None:
                return False
            self._end = end
        self._notify()
        return True

    def _notify(self) -> None:
        with self._lock:
            listeners, self._listeners = self._listeners, []
        for listener in listeners:
            listener()
        _log.log(logging.DEBUG if self._end is _RELEASED else logging.WARNING, "%s", self.error())
