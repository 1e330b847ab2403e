"""The servers that test/suites/clients/python/package.process.test.ts has started, and ways to wait for a condition."""

import json
import os
import subprocess
import time

SERVERS = json.loads(os.environ["TEST_SERVERS"])
ENDPOINTS = SERVERS["plain"]
LIMIT = 90
"""The limit of every wait, in seconds. Only a broken run reaches it."""


def until(condition):
    """Returns the first true result of `condition`."""
    ends_at = time.monotonic() + LIMIT
    while not (result := condition()):
        assert time.monotonic() < ends_at, "the condition did not become true"
        time.sleep(0.01)
    return result


def await_renewal(lease):
    """Waits until the safe deadline has moved."""
    readings = [lease.remaining()]

    def moved():
        lease.check()
        readings.append(lease.remaining())
        return readings[-1] > readings[-2]

    until(moved)


def cli(*arguments: str) -> None:
    subprocess.run([*SERVERS["cli"], *arguments, "--endpoints", ENDPOINTS], check=True, capture_output=True)


def force_release(lease):
    cli("force-release", lease.domain, str(lease.token), "--note", "by the test")
