"""The warnings of a wait, and the next steps that errors name."""

import math
import socket
import subprocess
import sys

import pytest
from scripted import fail, granted
from support import LIMIT, SERVERS, until

import fencepost
from fencepost import _settings


def error_of(client):
    """Returns the first error that is not a timeout, which a slow machine may cause."""

    def attempt():
        with pytest.raises(fencepost.UnreachableError) as caught:
            client.get("a")
        return "DEADLINE_EXCEEDED" not in str(caught.value) and str(caught.value)

    with client:
        return until(attempt)


def test_warnings_reach_stderr_by_default():
    program = "import fencepost, logging; logging.getLogger('fencepost').warning('seen')"
    assert b"seen" in subprocess.run([sys.executable, "-c", program], capture_output=True, timeout=LIMIT).stderr


def test_a_wait_repeats_a_warning_only_after_a_minute(node, scripted, suspend, caplog):
    def failing(request, _):
        count = len(node.received["Acquire"])
        if count == 4:
            suspend(3600)
        if count < 7:
            fail("NO_LEADER", "not-done", retry_delay_ms=3600000)
        return granted(request)

    node.script["Acquire"] = failing
    scripted.acquire("warned", ttl=86_400, wait=math.inf)
    assert all(request.wait_forever for request in node.received["Acquire"])
    assert len([each for each in caplog.messages if "warned" in each and "NO_LEADER" in each]) == 2


@pytest.mark.parametrize("tls", [None, fencepost.Tls()], ids=["without TLS", "with an unknown CA"])
def test_a_tls_node_names_the_ca_settings(tls):
    message = error_of(fencepost.Client(SERVERS["tls"], tls=tls, call_timeout=0.5))
    assert "FENCEPOST_CA_FILE" in message
    assert "tls=Tls(ca_file=...)" in message


def test_an_unknown_ca_does_not_cause_a_connection_for_each_attempt(monkeypatch):
    opened, real = [], fencepost._endpoints.Channel
    monkeypatch.setattr(fencepost._endpoints, "Channel", lambda *parts: opened.append(parts) or real(*parts))
    monkeypatch.setattr(fencepost._endpoints, "_UNTRUSTED_PAUSE", math.inf, raising=False)
    with fencepost.Client(SERVERS["tls"], tls=fencepost.Tls(), call_timeout=0.5) as client:

        def attempt():
            with pytest.raises(fencepost.UnreachableError) as caught:
                client.get("a")
            return "FENCEPOST_CA_FILE" in str(caught.value)

        until(attempt)
        before = len(opened)
        attempt()
        assert len(opened) == before


def test_an_http_port_is_named(pool):
    def respond(server):
        while True:
            with server.accept()[0] as connection:
                connection.recv(4096)
                connection.sendall(b"HTTP/1.1 400 Bad Request\r\nConnection: close\r\n\r\n")
                while connection.recv(4096):
                    pass

    with socket.create_server(("127.0.0.1", 0)) as server:
        pool.submit(respond, server)
        try:
            message = error_of(fencepost.Client(f"127.0.0.1:{server.getsockname()[1]}", call_timeout=0.2))
        finally:
            server.shutdown(socket.SHUT_RDWR)
    assert "is an HTTP port" in message
    assert "clientAddress (port 7101 by default)" in message


def test_only_refused_default_endpoints_suggest_a_cluster(monkeypatch):
    with socket.socket() as dead:
        dead.bind(("127.0.0.1", 0))
        address = f"127.0.0.1:{dead.getsockname()[1]}"
        monkeypatch.setattr(_settings, "_DEFAULT_ENDPOINTS", address)
        assert "`fencepost dev`, or set FENCEPOST_ENDPOINTS" in error_of(fencepost.Client(call_timeout=0.3))
        assert "fencepost dev" not in error_of(fencepost.Client(address, call_timeout=0.3))


def test_ttl_errors_name_the_unit_and_the_minimum(client, domain):
    with pytest.raises(fencepost.ClusterError, match="ttl argument is in seconds"):
        client.acquire(domain, ttl=0.01)
    with pytest.raises(fencepost.InvalidOptionsError, match=r"from the cluster's minimum \(3 s by default\) to 86400"):
        client.acquire(domain, ttl=0)
