"""The client compares an endpoint's IP address with the certificate itself."""

import contextlib
import ssl
import subprocess

import pytest

import fencepost
from fencepost._grpc.tls import TlsSession, context_for


def certificate(path, name):
    request = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=127.0.0.1 -addext"
    key = path.with_suffix(".key")
    subprocess.run([*request.split(), f"subjectAltName={name}", "-out", path, "-keyout", key], check=True)
    return path, key


def delivered(host, ca_file, own):
    context, incoming, outgoing = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), ssl.MemoryBIO(), ssl.MemoryBIO()
    context.load_cert_chain(*own)
    server = context.wrap_bio(incoming, outgoing, server_side=True)
    client = TlsSession(context_for(fencepost.Tls(ca_file=ca_file), host), host)
    incoming.write(client.encrypt(b"token"))
    with contextlib.suppress(ssl.SSLWantReadError):
        server.do_handshake()
    client.decrypt(outgoing.read())
    incoming.write(client.encrypt(b""))
    return server.read()


@pytest.mark.parametrize("name", ["IP:127.0.0.1", "DNS:127.0.0.1", "IP:::1"])
def test_an_address_must_be_among_the_names_of_a_trusted_certificate(name, tmp_path):
    own, host = certificate(tmp_path / "own.pem", name), name.partition(":")[2]
    assert delivered(host, own[0], own) == b"token"
    with pytest.raises(OSError, match="not valid for"):
        delivered("127.0.0.2", own[0], own)
    with pytest.raises(OSError, match="CERTIFICATE_VERIFY_FAILED"):
        delivered(host, own[0], certificate(tmp_path / "other.pem", name))
