"""The clock and the safe deadline (rule 1 in lease.proto)."""

import sys
import time

if sys.platform == "linux":

    def now() -> float:
        """Returns seconds on a clock that runs during a suspend, which `time.monotonic` does not."""
        return time.clock_gettime(time.CLOCK_BOOTTIME)

elif sys.platform == "darwin":

    def now() -> float:
        """Returns seconds on a clock that runs during sleep, which `time.monotonic` does not."""
        return time.clock_gettime(time.CLOCK_MONOTONIC)

else:
    now = time.monotonic


def safe_deadline(sent_at: float, ttl: float) -> float:
    """Returns the time until which the holder may act, if the cluster confirmed a call that was sent at `sent_at`.

    One percent covers clock drift. The margin covers the time between the holder's check and its action.
    """
    return sent_at + ttl * 0.99 - max(0.05, ttl * 0.02)


def attempt_timeout(ttl: float) -> float:
    """Returns the timeout of one Acquire or Renew. It leaves time to try other nodes before the safe deadline."""
    return min(max(ttl / 6, 0.4), 2.0)
