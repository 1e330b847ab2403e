"""The servers that test/suites/clients/python/servers.ts has started, and ways to wait for a condition."""

import contextlib
import http.client
import json
import os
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
        assert lease.state == "held"
        readings.append(lease.remaining())
        return readings[-1] > readings[-2]

    until(moved)


def operate(method, **request):
    """Makes an operator's call over the HTTP API, which spares the start of the command line."""
    with contextlib.closing(http.client.HTTPConnection(SERVERS["api"], timeout=LIMIT)) as node:
        headers = {"Content-Type": "application/json"}
        node.request("POST", f"/fencepost.v1.ClusterService/{method}", json.dumps(request), headers)
        response = node.getresponse()
        body = response.read().decode()
    assert response.status == 200, f"{method} got HTTP status {response.status}: {body}"
    return json.loads(body)


def force_release(lease):
    response = operate("ForceRelease", domain=lease.domain, token=str(lease.token), note="by the test")
    assert response.get("released"), response
