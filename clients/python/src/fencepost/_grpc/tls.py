"""TLS on buffers. An `SSLSocket` would derive from the socket class that gevent replaces."""

import contextlib
import functools
import hashlib
import ipaddress
import os
import ssl
from pathlib import Path

from .._fork import this_process
from .._settings import Tls

# This is OpenSSL's code for a certificate of another host name.
_WRONG_NAME = 62
_RECORD_BYTES = 16 * 1024


class UntrustedError(OSError):
    """The chain of the peer's certificate cannot be verified."""


def context_for(tls: Tls, host: str) -> ssl.SSLContext:
    """Returns a context with the current content of the files, or raises `OSError`."""
    ca_file, extra_cas = (tls.ca_file, None) if tls.ca_file else _default_roots()
    paths = tuple(os.fspath(each) for each in (ca_file, tls.cert_file, tls.key_file) if each is not None)
    contents = b"".join(Path(path).read_bytes() for path in paths)
    if extra_cas:
        with contextlib.suppress(OSError):
            contents += Path(extra_cas).read_bytes()
    with this_process().no_fork:
        return _load(paths, extra_cas, hashlib.sha256(contents).digest(), _address_of(host) is None)


@functools.cache
def public_roots() -> str:
    """The first call imports modules, so the caller's thread makes it. A fork would leave them locked in the child."""
    with this_process().no_fork:
        import certifi

        return certifi.where()


def _default_roots() -> tuple[str, str | None]:
    """`SSL_CERT_FILE` may be meant for another library, so it only adds CAs, and an invalid file is no error."""
    path = os.environ.get("GRPC_DEFAULT_SSL_ROOTS_FILE_PATH", "")
    return (path, None) if os.path.isfile(path) else (public_roots(), os.environ.get("SSL_CERT_FILE"))


@functools.lru_cache(maxsize=16)
def _load(paths: tuple[str, ...], extra_cas: str | None, _digest: bytes, is_name: bool) -> ssl.SSLContext:
    """The public CAs take too long to parse for each connection."""
    # truststore replaces the class with a subclass that also trusts the system's CAs.
    original = next(each for each in ssl.SSLContext.__mro__ if each.__module__ == "ssl")
    context: ssl.SSLContext = original(ssl.PROTOCOL_TLS_CLIENT)
    # `TlsSession` compares an IP address itself. The chain is verified in either case.
    context.check_hostname = is_name
    context.set_alpn_protocols(["h2"])
    # An issuing CA counts without its root. The class's own setter recurses for ever once a library has replaced it.
    flags = context.verify_flags | ssl.VERIFY_X509_PARTIAL_CHAIN
    vars(original.__base__)["verify_flags"].__set__(context, flags)
    context.load_verify_locations(paths[0])
    if extra_cas:
        with contextlib.suppress(OSError):
            context.load_verify_locations(extra_cas)
    if len(paths) > 1:
        context.load_cert_chain(paths[1], paths[2], password="")
    return context


def _address_of(host: str) -> ipaddress.IPv4Address | ipaddress.IPv6Address | None:
    try:
        return ipaddress.ip_address(host.partition("%")[0].removesuffix("."))
    except ValueError:
        return None


class TlsSession:
    """Its methods raise `OSError` if the session fails."""

    def __init__(self, context: ssl.SSLContext, host: str) -> None:
        self.closed_by_peer = False
        self._has_read = self._shook_hands = False
        self._unsent = b""
        with this_process().no_fork:
            self._incoming, self._outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
            name = host.partition("%")[0].removesuffix(".")
            self._ssl = context.wrap_bio(self._incoming, self._outgoing, server_hostname=name)
        self.decrypt(b"")

    def encrypt(self, data: bytes) -> bytes:
        """Returns all records that are ready, including those of the handshake. `data` waits for the handshake."""
        self._unsent += data
        if self._unsent and self._shook_hands:
            self._ssl.write(self._unsent)
            self._unsent = b""
        return self._outgoing.read()

    def decrypt(self, records: bytes) -> bytes:
        self._incoming.write(records)
        if self._has_read:
            return self._read()
        try:
            with this_process().no_fork:
                self._ssl.do_handshake()
                self._check_names()
                self._shook_hands = True
                data = self._read()
        except ssl.SSLWantReadError:
            return b""
        except ssl.SSLCertVerificationError as error:
            problem = error.verify_message
            if error.verify_code == _WRONG_NAME:
                raise OSError(f"the TLS handshake failed: {problem}") from None
            raise UntrustedError(f"the TLS handshake failed: CERTIFICATE_VERIFY_FAILED: {problem}") from None
        except ssl.SSLError as error:
            raise OSError(f"the TLS handshake failed: {error.reason or error}") from None
        self._has_read = bool(data)
        return data

    def _check_names(self) -> None:
        """Unlike OpenSSL, gRPC finds an IP address among DNS names too, and ignores the common name beside others."""
        host = self._ssl.server_hostname or ""
        names = (self._ssl.getpeercert() or {}).get("subjectAltName", ())
        if address := _address_of(host):
            if address not in [_address_of(str(each[1])) for each in names if each[0] in ("DNS", "IP Address")]:
                raise OSError(f"the TLS handshake failed: IP address mismatch, certificate is not valid for '{host}'.")
        elif names and all(each[0] != "DNS" for each in names):
            raise OSError(f"the TLS handshake failed: the certificate needs the DNS name '{host}'")

    def _read(self) -> bytes:
        parts = []
        with contextlib.suppress(ssl.SSLWantReadError):
            while self._incoming.pending and not self.closed_by_peer:
                parts.append(self._ssl.read(_RECORD_BYTES))
                self.closed_by_peer = not parts[-1]
        return b"".join(parts)
