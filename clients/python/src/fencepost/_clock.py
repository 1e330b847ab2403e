"""The clocks and the safe deadline (rule 1 in lease.proto).

The cluster runs in real time, so these clocks ignore the fakes of freezegun and time-machine.
"""

import contextlib
import sys
import time

from . import _times

_MONOTONIC = getattr(time, "CLOCK_MONOTONIC", None)
_BOOTTIME = getattr(time, "CLOCK_BOOTTIME", None) if sys.platform == "linux" else _MONOTONIC
_REALTIME = getattr(time, "CLOCK_REALTIME", None)


def _real(name: str) -> float:
    """Reads a clock on a system without `clock_gettime`."""
    return float(getattr(sys.modules.get("freezegun.api"), f"real_{name}", getattr(time, name))())


def now() -> float:
    """Returns seconds on a clock that runs during a suspend, which `time.monotonic` does not on Linux and macOS."""
    return _real("monotonic") if _BOOTTIME is None else time.clock_gettime(_BOOTTIME)


def now_ms() -> float:
    """Returns `now` in the unit of the connection policy."""
    return 1000 * now()


def monotonic() -> float:
    """Returns seconds on the clock for timers."""
    return _real("monotonic") if _MONOTONIC is None else time.clock_gettime(_MONOTONIC)


def unix_time() -> float:
    if escape_hatch := getattr(sys.modules.get("time_machine"), "escape_hatch", None):
        # The call fails while the time is real.
        with contextlib.suppress(ValueError):
            return float(escape_hatch.time.time())
    return _real("time") if _REALTIME is None else time.clock_gettime(_REALTIME)


def skew() -> float:
    """Returns the wall clock's lead over `now`. It changes if either jumps, as after a virtual machine's pause."""
    return unix_time() - now()


def safe_deadline(sent_at: float, ttl: float) -> float:
    """Returns the time until which the holder may act, if the cluster confirmed a call that was sent at `sent_at`.

    One percent covers clock drift. The margin covers the time between the holder's check and its action.
    """
    return sent_at + ttl * 0.99 - max(_times.MIN_MARGIN, ttl * 0.02)


def attempt_timeout(ttl: float) -> float:
    """Returns when an Acquire or Renew is retried. It leaves time to try other nodes before the safe deadline."""
    return min(max(ttl / 6, _times.MIN_LEASE_ATTEMPT), _times.MAX_LEASE_ATTEMPT)
