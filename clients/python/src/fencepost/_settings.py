"""Validates the arguments of a client, and completes them from the environment. No message quotes a bearer token."""

import contextlib
import inspect
import ipaddress
import os
import re
import ssl
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from datetime import timedelta
from pathlib import Path

from . import _clock, _times
from ._errors import InvalidOptionsError
from ._folder import FOLDER_VARIABLE, ClientFolder
from ._fork import this_process
from ._options import seconds, utf8_length

type FilePath = str | os.PathLike[str]

_DEFAULT_ENDPOINTS = "127.0.0.1:7101,127.0.0.1:7102,127.0.0.1:7103"
_ENDPOINT = re.compile(r"(?:(https?|grpcs?)://)?(\[[0-9a-f:.%]+\]|[^\s:/@?#\[\]]*)(?::([0-9]{1,5}))?/?", re.IGNORECASE)
BEARER_TOKEN = re.compile(r"fpbt_[\w-]{43}|\be[wy][\w-]{16,}\.e[wy][\w-]{16,}\.[\w-]*", re.ASCII)
_A_TOKEN = "a token from `fencepost token create`, which starts with fpbt_, or a JSON Web Token"


@dataclass(frozen=True, kw_only=True)
class Tls:
    """The paths of PEM files, which are read again for each connection. `Tls()` trusts the public CAs."""

    ca_file: FilePath | None = None
    """The CAs that sign the nodes' certificates."""
    cert_file: FilePath | None = None
    """The client's certificate, for mutual TLS. It needs `key_file`."""
    key_file: FilePath | None = None
    """The key of `cert_file`, without a passphrase."""


class BearerToken:
    """A fixed token, or the last valid token of a file that may be replaced at any time."""

    def __init__(self, token: str | None, path: FilePath | None) -> None:
        if token is not None and path is not None:
            raise InvalidOptionsError("Give either a bearer token or a bearer token file, not both.")
        self._path = path
        self._token = valid_bearer_token("The bearer token", token) if path is None else _read_token(path)
        self._read_at = _clock.now()

    def current(self, reread: bool = False) -> str:
        if self._path is not None and (reread or _clock.now() - self._read_at >= _times.BEARER_REREAD):
            self._read_at = _clock.now()
            with contextlib.suppress(InvalidOptionsError):
                self._token = _read_token(self._path)
        return self._token


@dataclass(frozen=True)
class Settings:
    """The validated arguments of a client."""

    addresses: Sequence[str]
    holder: str | None
    tls: Tls | None
    bearer: BearerToken | None
    call_timeout: float
    default_endpoints: bool
    """Whether neither an argument nor the environment names the endpoints."""
    token_callback: Callable[[], str] | None


def resolve_settings(
    endpoints: str | Sequence[str] | None,
    holder: str | None,
    tls: Tls | None,
    token: str | None,
    token_file: FilePath | None,
    token_callback: Callable[[], str] | None,
    call_timeout: float | timedelta,
) -> Settings:
    # The environment counts only without `endpoints`, because its credentials belong to the cluster that it names.
    source, default_endpoints = "endpoints", False
    if endpoints is None:
        source = "FENCEPOST_ENDPOINTS"
        folder = ClientFolder(os.environ[FOLDER_VARIABLE]) if FOLDER_VARIABLE in os.environ else None
        endpoints = _variable(source)
        if endpoints is None and folder:
            source, endpoints = str(folder.endpoints_file), folder.endpoints()
        elif endpoints is None:
            default_endpoints, endpoints = True, _DEFAULT_ENDPOINTS
        if tls is None:
            tls = _tls_from_environment(folder)
        if token is None and token_file is None and token_callback is None:
            token, token_file = _variable("FENCEPOST_BEARER_TOKEN"), _variable("FENCEPOST_BEARER_TOKEN_FILE")
            if folder and token is None and token_file is None:
                token_file = folder.token_file(isinstance(tls, Tls) and tls.cert_file is not None)
    addresses, secure = _parse_endpoints(source, endpoints)
    if tls is not None:
        with this_process().no_fork:
            _validate_tls(tls)
    elif secure:
        tls = Tls()
    bearer = None if token is None and token_file is None else BearerToken(token, token_file)
    if token_callback is not None:
        _validate_callback(token_callback, bearer)
    if (bearer is not None or token_callback is not None) and tls is None:
        addresses = [_loopback_only(address) for address in addresses]
    if holder is not None and not 1 <= utf8_length(holder) <= 255:
        raise InvalidOptionsError(f"holder must be a string of 1 to 255 bytes, not {holder!r:.300}.")
    return Settings(
        addresses,
        holder,
        tls,
        bearer,
        seconds("call_timeout", call_timeout, _times.MIN_CALL_TIMEOUT, _times.MAX_CALL),
        default_endpoints,
        token_callback,
    )


def _variable(name: str) -> str | None:
    """An empty variable counts as unset, because templates and compose files produce them."""
    value = os.environ.get(name, "")
    return value if value.strip() else None


def _tls_from_environment(folder: ClientFolder | None) -> Tls | None:
    # An empty path stays and fails validation, because ignoring it could turn TLS off.
    ca, cert, key = (os.environ.get(f"FENCEPOST_{name}_FILE") for name in ("CA", "CERT", "KEY"))
    if folder and ca is None:
        ca = folder.ca_file
    if folder and cert is None and key is None:
        cert, key = folder.cert_file, folder.key_file
    return None if ca is None and cert is None and key is None else Tls(ca_file=ca, cert_file=cert, key_file=key)


def _parse_endpoints(source: str, endpoints: object) -> tuple[list[str], bool]:
    """Returns the addresses as `host:port`, and whether a scheme asks for TLS."""
    texts = [endpoints] if isinstance(endpoints, str) else endpoints
    if not isinstance(texts, Sequence) or not all(isinstance(text, str) for text in texts):
        raise InvalidOptionsError(f"{source} must be a string or a list of strings.")
    addresses: dict[str, None] = {}
    secure = False
    for item in filter(None, map(str.strip, ",".join(texts).split(","))):
        found = _ENDPOINT.fullmatch(item)
        scheme, host, port = found.groups("") if found else ("", "", "")
        number = int(port or (443 if scheme.lower() == "https" else 7101))
        # A lone number is more likely a port than a host.
        if not 1 <= number <= 65_535 or (not port and (not host or host.isdigit())):
            shown = re.sub(r"[^/]*@", "…@", item)
            raise InvalidOptionsError(
                f"{source}: {shown!r} must be host:port, a host or a URL without a path "
                "(IPv6 in brackets, port 1 to 65535)."
            )
        addresses[f"{host or '127.0.0.1'}:{number}"] = None
        secure = secure or scheme.lower().endswith("s")
    if not 1 <= len(addresses) <= 100:
        raise InvalidOptionsError(f"{source} must list 1 to 100 addresses, not {len(addresses)}.")
    return list(addresses), secure


def _loopback_only(address: str) -> str:
    host, _, port = address.rpartition(":")
    if host == "localhost":
        # A resolver may map this name to any address.
        return f"127.0.0.1:{port}"
    with contextlib.suppress(ValueError):
        if ipaddress.ip_address(host.strip("[]")).is_loopback:
            return address
    raise InvalidOptionsError(f"A bearer token is sent only over TLS or loopback. Enable TLS to reach {address}.")


def _validate_tls(tls: object) -> None:
    """Loads the files once, so that an invalid one fails now instead of at each connection."""
    if not isinstance(tls, Tls):
        raise InvalidOptionsError("tls must be a fencepost.Tls, such as Tls(ca_file='ca.pem').")
    if (tls.cert_file is None) != (tls.key_file is None):
        raise InvalidOptionsError("Mutual TLS needs both a certificate file and a key file.")
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    try:
        if tls.ca_file is not None:
            context.load_verify_locations(tls.ca_file)
    except (FileNotFoundError, PermissionError) as error:
        raise InvalidOptionsError(f"Cannot read the CA file '{tls.ca_file}': {error.strerror}.") from None
    except (OSError, TypeError) as error:
        raise InvalidOptionsError(f"The CA file '{tls.ca_file}' must hold PEM certificates: {error}") from None
    try:
        if tls.cert_file is not None:
            context.load_cert_chain(tls.cert_file, tls.key_file, password="")
    except (FileNotFoundError, PermissionError) as error:
        raise InvalidOptionsError(
            f"Cannot read the certificate file '{tls.cert_file}' or the key file '{tls.key_file}': {error.strerror}."
        ) from None
    except (OSError, TypeError) as error:
        raise InvalidOptionsError(
            f"The files '{tls.cert_file}' and '{tls.key_file}' must hold a PEM certificate and its key, "
            f"without a passphrase: {error}"
        ) from None


def _validate_callback(callback: object, bearer: BearerToken | None) -> None:
    if bearer is not None:
        raise InvalidOptionsError("Give only one of bearer_token, bearer_token_file and bearer_token_callback.")
    if not callable(callback) or inspect.iscoroutinefunction(callback):
        raise InvalidOptionsError(
            "bearer_token_callback must be a function without `async`. It runs on its own thread, so it may block."
        )


def _read_token(path: FilePath) -> str:
    if BEARER_TOKEN.search(str(path)):
        raise InvalidOptionsError("The bearer token file must be the path of a file, not the token itself.")
    try:
        text = Path(path).read_text("utf-8", "replace")
    except (OSError, TypeError) as error:
        raise InvalidOptionsError(f"The bearer token file cannot be read: {error}") from None
    return valid_bearer_token(f"The content of {path}", text)


def valid_bearer_token(name: str, token: object) -> str:
    if isinstance(token, str) and BEARER_TOKEN.fullmatch(token.strip()):
        return token.strip()
    raise InvalidOptionsError(f"{name} must be {_A_TOKEN}.")
