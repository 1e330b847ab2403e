"""Finds the addresses of an endpoint without blocking the renewals."""

import _socket
import contextlib
import encodings.idna  # noqa: F401 (A fork during a lazy import would leave that module locked in the child.)
import ipaddress
import itertools
from collections.abc import Callable

from .._threads import on_this_loop, start_thread
from .call import Failure
from .link import Address, Target, describe


def look_up(target: Target, done: Callable[[list[Address] | Failure], None]) -> None:
    """Calls `done` in a later turn of the running loop. Nothing is cached, because a name's addresses may change."""
    report = on_this_loop(done)
    if not _is_numeric(target.host):
        # No thread can start while the interpreter exits, but a release may still need a connection.
        with contextlib.suppress(RuntimeError):
            start_thread("fencepost-resolver", lambda: report(_addresses(target)))
            return
    report(_addresses(target))


def _is_numeric(host: str) -> bool:
    try:
        ipaddress.ip_address(host)
    except ValueError:
        return False
    return True


def _addresses(target: Target) -> list[Address] | Failure:
    """Alternates between IPv6 and IPv4, because one of them may have no route (RFC 8305 §4)."""
    families: dict[int, list[Address]] = {}
    try:
        for family, *_, address in _socket.getaddrinfo(target.host, target.port, 0, _socket.SOCK_STREAM):
            families.setdefault(family, []).append((family, address))
    except (OSError, ValueError) as error:
        return Failure("UNAVAILABLE", f"DNS resolution failed for {target.host}: {describe(error)}")
    return [each for row in itertools.zip_longest(*families.values()) for each in row if each]
