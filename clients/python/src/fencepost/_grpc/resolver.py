"""Finds the addresses of an endpoint without blocking the renewals."""

import _socket
import encodings.idna  # noqa: F401 (A fork during a lazy import would leave that module locked in the child.)
import ipaddress
import itertools
from collections import deque
from collections.abc import Callable, Iterable

from .._threads import on_this_loop, start_thread
from .call import Failure
from .link import Address, Target, failure_of

type Found = list[Address] | Failure


class Resolver:
    """The channels of one endpoint share the lookup in flight, because a slow one outlasts several of them."""

    def __init__(self) -> None:
        self._waiting: list[Callable[[Found], None]] = []

    def look_up(self, target: Target, done: Callable[[Found], None]) -> None:
        """Calls `done` in a later turn of the running loop. Nothing is cached, because addresses may change."""
        self._waiting.append(done)
        if len(self._waiting) > 1:
            return
        report = on_this_loop(self._report)
        if literal := _literal(target):
            report([literal])
            return
        try:
            start_thread("fencepost-resolver", lambda: report(_addresses(target)))
        except RuntimeError as error:
            # No thread can start while the interpreter exits, but a release may still need a connection.
            report(_addresses(target) if "interpreter shutdown" in str(error) else _failure(target, error))

    def _report(self, found: Found) -> None:
        waiting, self._waiting = self._waiting, []
        for done in waiting:
            done(found)


def in_turn(addresses: list[Address], turn: int) -> list[Address]:
    """Skips one address for each turn. It sorts first, because a name server may change the order at any time."""
    if turn == 0:
        return list(addresses)
    rotated = deque(sorted(addresses))
    rotated.rotate(-turn)
    return _alternating(rotated)


def _literal(target: Target) -> Address | None:
    try:
        family = _socket.AF_INET if ipaddress.ip_address(target.host).version == 4 else _socket.AF_INET6
    except ValueError:
        return None
    # The zone of an IPv6 address needs a lookup.
    return None if "%" in target.host else (family, (target.host, target.port))


def _failure(target: Target, error: Exception) -> Failure:
    return Failure("UNAVAILABLE", f"DNS resolution failed for {target.host}: {failure_of(error).details}")


def _addresses(target: Target) -> Found:
    try:
        found = _socket.getaddrinfo(target.host, target.port, 0, _socket.SOCK_STREAM)
    except (OSError, ValueError) as error:
        return _failure(target, error)
    return _alternating((family, address) for family, *_, address in found)


def _alternating(addresses: Iterable[Address]) -> list[Address]:
    """Alternates between IPv6 and IPv4, because one of them may have no route (RFC 8305 §4)."""
    families: dict[int, list[Address]] = {}
    for family, address in addresses:
        families.setdefault(family, []).append((family, address))
    return [each for row in itertools.zip_longest(*families.values()) for each in row if each]
