"""The clocks and the safe deadline (rule 1 in lease.proto).

The cluster runs in real time, so these clocks ignore the fakes of freezegun and time-machine.
"""

import contextlib
import sys
import time

_MONOTONIC = getattr(time, "CLOCK_MONOTONIC", None)
_BOOTTIME = getattr(time, "CLOCK_BOOTTIME", None) if sys.platform == "linux" else _MONOTONIC
_REALTIME = getattr(time, "CLOCK_REALTIME", None)


def _read(clock: int | None, fallback: str) -> float:
    if clock is not None:
        return time.clock_gettime(clock)
    return float(getattr(sys.modules.get("freezegun.api"), f"real_{fallback}", getattr(time, fallback))())


def now() -> float:
    """Returns seconds on a clock that runs during a suspend, which `time.monotonic` does not on Linux and macOS."""
    return _read(_BOOTTIME, "monotonic")


def monotonic() -> float:
    """Returns seconds on the clock for timers."""
    return _read(_MONOTONIC, "monotonic")


def unix_time() -> float:
    if escape_hatch := getattr(sys.modules.get("time_machine"), "escape_hatch", None):
        # The call fails while the time is real.
        with contextlib.suppress(ValueError):
            return float(escape_hatch.time.time())
    return _read(_REALTIME, "time")


def skew() -> float:
    """Returns the wall clock's lead over `now`. It changes if either jumps, as after a virtual machine's pause."""
    return unix_time() - now()


def safe_deadline(sent_at: float, ttl: float) -> float:
    """Returns the time until which the holder may act, if the cluster confirmed a call that was sent at `sent_at`.

    One percent covers clock drift. The margin covers the time between the holder's check and its action.
    """
    return sent_at + ttl * 0.99 - max(0.05, ttl * 0.02)


def attempt_timeout(ttl: float) -> float:
    """Returns when an Acquire or Renew is retried. It leaves time to try other nodes before the safe deadline."""
    return min(max(ttl / 6, 0.4), 2.0)
