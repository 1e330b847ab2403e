"""The part of a lease that a guard checks, and its form in HTTP headers."""

import contextlib
import json
import re
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import KW_ONLY, dataclass
from typing import Any, Protocol

from .._errors import FenceRejectedError, InvalidOptionsError
from .._holding import NO_SCOPE
from .._lease import BaseLease
from .._listener import Reporter
from .._options import integer, valid_domain
from .._views import Successor

_MAX_TOKEN = 2**63 - 1
_OWN = "fencepost:"
# A string of a structured field (RFC 9651).
_STRING = re.compile(r' *"((?:[ !#-\[\]-~]|\\["\\])*)" *')
_FIELDS = {
    "Domain": (r".+", "a domain"),
    "Token": (r"[1-9][0-9]{0,18}", "a decimal from 1 to 2^63 - 1, without leading zeros"),
    "Cluster": (r".+", "the name of the cluster"),
    "Incarnation": (r".*", "a string"),
    "Issuer": (r"(?=.+:.)[!-+\--~]{1,255}", "kind:name, in at most 255 characters without spaces or commas"),
    "Shared": (r"true|false", "true or false"),
}


@dataclass(frozen=True)
class Grant:
    """The values of a lease that another process holds. Every guard accepts it. See `Lease` for the fields."""

    domain: str
    token: int
    issuer: str
    incarnation: str
    _: KW_ONLY
    shared: bool = False
    cluster: str = ""
    """The value of the header `Fencing-Cluster`. Default: the name in `issuer`."""

    def __post_init__(self) -> None:
        valid_domain(self.domain)
        integer("token", self.token, 1, _MAX_TOKEN)
        if not isinstance(self.issuer, str) or not re.fullmatch(".+:.+", self.issuer):
            raise InvalidOptionsError(f"issuer must be kind:name, such as fencepost:prod, not {self.issuer!r:.300}.")
        if not isinstance(self.incarnation, str) or not isinstance(self.shared, bool):
            raise InvalidOptionsError("incarnation must be a string, and shared must be True or False.")
        if not self.cluster or self.issuer.startswith(_OWN):
            object.__setattr__(self, "cluster", self.issuer.partition(":")[2])


AnyLease = BaseLease | Grant | Successor
type Leases = AnyLease | Sequence[AnyLease]


class _HeaderMap(Protocol):
    def items(self) -> Iterable[tuple[Any, Any]]: ...


type Headers = _HeaderMap | Iterable[Sequence[Any]] | None


def check_lease(lease: AnyLease) -> None:
    if not isinstance(lease, AnyLease):
        raise InvalidOptionsError(f"The argument lease must be a lease or a Grant, not {type(lease)}.")
    # A fence cannot tell two processes with one token apart.
    if isinstance(lease, BaseLease) and lease._holding.inherited:
        lease.check()


def listed(leases: Leases) -> Sequence[AnyLease]:
    return leases if isinstance(leases, Sequence) else [leases]


def note_write(leases: Leases) -> None:
    """Records that a write may have committed, so that no later error calls the work of these leases `not-done`."""
    for lease in listed(leases):
        if isinstance(lease, BaseLease) and not lease._holding.info.shared:
            lease._holding.has_written = True


def reporting(leases: Leases) -> contextlib.AbstractContextManager[None]:
    """Reports a rejection in the block once, through the first lease that has a listener."""
    for lease in listed(leases):
        if isinstance(lease, BaseLease) and (reporter := lease._holding.reporter):
            return _reporting_to(reporter)
    return NO_SCOPE


@contextlib.contextmanager
def _reporting_to(reporter: Reporter) -> Iterator[None]:
    try:
        yield
    except FenceRejectedError as error:
        reporter.rejected(error.reason)
        raise


def grants_of(leases: Leases) -> list[Grant]:
    """Sorts by domain, so that two calls cannot deadlock on their fences."""
    grants = sorted(map(_grant_of, listed(leases)), key=lambda grant: grant.domain)
    domains = [grant.domain for grant in grants]
    if not domains or len(set(domains)) < len(domains):
        raise InvalidOptionsError(f"Pass at least one lease, and only one for each domain, not leases on {domains}.")
    return grants


def leases_json(grants: Sequence[Grant], *, raises_early: bool = False) -> str:
    """Returns the argument `leases` of the SQL functions."""
    more = {"raise": True} if raises_early else {}
    return json.dumps([{**vars(grant), "token": str(grant.token), **more} for grant in grants])


def _grant_of(lease: AnyLease) -> Grant:
    check_lease(lease)
    if isinstance(lease, Grant):
        return lease
    shared = isinstance(lease, BaseLease) and lease._holding.info.shared
    return Grant(lease.domain, lease.token, lease.issuer, lease.incarnation, shared=shared)


def to_headers(lease: AnyLease) -> dict[str, str]:
    """Returns the `Fencing-` headers with which another service can write under this lease."""
    grant = _grant_of(lease)
    fields = {
        "Domain": grant.domain,
        "Token": str(grant.token),
        "Cluster": grant.cluster,
        "Incarnation": grant.incarnation,
    }
    if not grant.issuer.startswith(_OWN):
        fields["Issuer"] = grant.issuer
    if grant.shared:
        fields["Shared"] = "true"
    headers = {f"Fencing-{field}": '"' + re.sub(r'["\\]', r"\\\g<0>", text) + '"' for field, text in fields.items()}
    # A line break in a value would start another header.
    from_headers(headers)
    note_write(lease)
    return headers


def from_headers(headers: Headers) -> Grant:
    """Returns the one lease in the headers of a request or message. Names may have any case.

    `headers` is a mapping, pairs of name and value, or None. A value is text, bytes or a list of those, and None counts
    as absent.

    The sender chooses the domain, so write only to protected tables, or compare it with the addressed resource.

    Raises:
        InvalidOptionsError: Headers are missing, repeated or invalid. The message lists them all.
    """
    given = list(_lines(headers))
    fields, problems = {}, []
    for field in _FIELDS:
        lines = [_text(value) for name, value in given if name == f"fencing-{field.lower()}"]
        try:
            if lines or field not in ("Issuer", "Shared"):
                fields[field] = _parse(field, ", ".join(lines))
        except InvalidOptionsError as error:
            problems.append(f"Fencing-{field}: {error}" if lines else f"Fencing-{field} is missing.")
    if problems:
        raise InvalidOptionsError(f"The headers hold no valid lease. {' '.join(problems)}")
    issuer = fields.get("Issuer", _OWN)
    return Grant(
        fields["Domain"],
        int(fields["Token"]),
        _OWN + fields["Cluster"] if issuer.startswith(_OWN) else issuer,
        fields["Incarnation"],
        shared=fields.get("Shared") == "true",
        cluster=fields["Cluster"],
    )


def _lines(headers: Headers) -> Iterator[tuple[str, object]]:
    if headers is None:
        return
    for name, value in headers.items() if hasattr(headers, "items") else headers:
        for line in value if isinstance(value, list | tuple) else [value]:
            if line is not None:
                yield _text(name).lower(), line


def _parse(field: str, line: str) -> str:
    if not (string := _STRING.fullmatch(line)):
        raise InvalidOptionsError(f"The value must be one printable ASCII string in double quotes, not {line!r:.300}.")
    text = re.sub(r"\\(.)", r"\1", string[1])
    pattern, meaning = _FIELDS[field]
    if not re.fullmatch(pattern, text) or (field == "Token" and int(text) > _MAX_TOKEN):
        raise InvalidOptionsError(f"The value must be {meaning}, not {text!r:.300}.")
    return valid_domain(text) if field == "Domain" else text


def _text(value: object) -> str:
    return str(value, "latin-1") if isinstance(value, bytes | bytearray | memoryview) else str(value)
