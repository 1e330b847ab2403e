"""TLS, mutual TLS and bearer tokens against real nodes."""

import _socket
import shutil
import ssl
from pathlib import Path

import pytest
from support import SERVERS
from test_messages import error_of

import fencepost
from fencepost._grpc.tls import context_for

HOME = Path(SERVERS["secrets"])
CA = fencepost.Tls(ca_file=HOME / "certs/app/ca.pem")
FILES = {"ca_file": "ca.pem", "cert_file": "client.pem", "key_file": "client-key.pem"}


def test_tls_with_a_bearer_token_and_its_roles(domain):
    token = (HOME / "holder.token").read_text()
    with fencepost.Client(SERVERS["tls"], tls=CA, bearer_token=token) as client:
        with client.lease(domain) as lease:
            assert client.verify(domain, lease.token)
        with pytest.raises(fencepost.ClusterError, match="PERMISSION_DENIED"):
            client.acquire("elsewhere", wait=600)


def test_a_call_without_a_token_is_denied(domain):
    with fencepost.Client(SERVERS["tls"], tls=CA) as client, pytest.raises(fencepost.ClusterError) as caught:
        client.acquire(domain)
    assert caught.value.code == "UNAUTHENTICATED"


def test_a_token_file_can_be_rotated(domain, tmp_path, suspend):
    path = tmp_path / "token"
    path.write_text("fpbt_" + "a" * 43)
    with fencepost.Client(SERVERS["tls"], tls=CA, bearer_token_file=path) as client:
        with pytest.raises(fencepost.ClusterError, match="UNAUTHENTICATED"):
            client.get(domain)
        shutil.copy(HOME / "holder.token", path)
        suspend(1)
        assert client.get(domain).lease is None
        path.write_text("")
        suspend(1)
        assert client.get(domain).lease is None


def test_mutual_tls_from_the_environment(domain, monkeypatch):
    monkeypatch.setenv("FENCEPOST_ENDPOINTS", SERVERS["mutual"])
    for name, file in FILES.items():
        monkeypatch.setenv(f"FENCEPOST_{name.upper()}", str(HOME / "certs/app" / file))
    with fencepost.Client() as client, client.lease(domain) as lease:
        assert client.verify(domain, lease.token)


@pytest.mark.parametrize(
    ("server", "tls"),
    [("mutual", CA), ("tls", None), ("tls", fencepost.Tls())],
    ids=["without a certificate", "without TLS", "with an unknown CA"],
)
def test_a_failed_handshake_is_unreachable(domain, server, tls):
    client = fencepost.Client(SERVERS[server], tls=tls, call_timeout=0.5)
    with client, pytest.raises(fencepost.UnreachableError):
        client.get(domain)


def test_a_certificate_for_another_host_is_rejected(monkeypatch):
    real = _socket.getaddrinfo
    monkeypatch.setattr(_socket, "getaddrinfo", lambda _, *rest: real("127.0.0.1", *rest))
    client = fencepost.Client(SERVERS["tls"].replace("127.0.0.1", "nodes.test"), tls=CA, call_timeout=0.3)
    assert "not valid for 'nodes.test'" in error_of(client)


def test_a_common_name_does_not_count_beside_alternative_names(monkeypatch):
    real = _socket.getaddrinfo
    monkeypatch.setattr(_socket, "getaddrinfo", lambda _, *rest: real("127.0.0.1", *rest))
    client = fencepost.Client(SERVERS["tls"].replace("127.0.0.1", "n1"), tls=CA, call_timeout=0.5)
    assert "needs the DNS name 'n1'" in error_of(client)


def test_a_replaced_context_class_is_not_used(monkeypatch, tmp_path):
    original = ssl.SSLContext
    monkeypatch.setattr(ssl, "SSLContext", type("Injected", (original,), {}))
    assert type(context_for(fencepost.Tls(ca_file=shutil.copy(CA.ca_file, tmp_path)), "n1")) is original


def test_the_variable_of_grpc_replaces_the_public_cas(domain, monkeypatch):
    monkeypatch.setenv("GRPC_DEFAULT_SSL_ROOTS_FILE_PATH", str(CA.ca_file))
    with fencepost.Client(f"grpcs://{SERVERS['tls']}", bearer_token_file=HOME / "holder.token") as client:
        assert client.get(domain).lease is None


@pytest.mark.parametrize("content", ["a CA", "no PEM", "no file"])
def test_ssl_cert_file_only_adds_to_the_public_cas(content, monkeypatch, tmp_path):
    for name in ("SSL_CERT_FILE", "GRPC_DEFAULT_SSL_ROOTS_FILE_PATH"):
        monkeypatch.delenv(name, raising=False)
    public = len(context_for(fencepost.Tls(), "n1").get_ca_certs())
    path = {"a CA": CA.ca_file, "no PEM": __file__, "no file": tmp_path / "missing"}[content]
    monkeypatch.setenv("SSL_CERT_FILE", str(path))
    assert len(context_for(fencepost.Tls(), "n1").get_ca_certs()) == public + (content == "a CA")
