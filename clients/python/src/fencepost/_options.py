"""The options of an acquire."""

import math
import re
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, TypedDict

from ._errors import InvalidOptionsError

DAY = 86_400
_MAX_METADATA_BYTES = 4_096
_DOMAIN = re.compile(r"[A-Za-z0-9._~:@+=-]+(/[A-Za-z0-9._~:@+=-]+)*(?P<slot>#[0-9]+)?")


class LeaseOptions(TypedDict, total=False):
    """The keyword arguments that describe a lease. Times are in seconds."""

    ttl: float
    """How long the lease lasts after its last renewal, from the cluster's minimum (3) to 86 400. Default: 15."""
    cool_down: float
    """How long the domain stays unavailable if the lease expires, up to 600. Default: 0."""
    min_hold: float
    """How long after the grant the domain stays unavailable even if the lease ends, up to 86 400. Default: 0."""
    slots: int
    """The number of concurrent holders, up to 1 000. Each gets one slot, such as `gpu#2`. Default: 1."""
    metadata: Mapping[str, str]
    """Labels for operators. Keys and values may total 4 096 bytes. Default: none."""


class AcquireOptions(LeaseOptions, total=False):
    """The keyword arguments of an acquire."""

    wait: float
    """How long to wait in the queue, in seconds: up to 86 400, or `math.inf`. Default: 0."""


@dataclass(frozen=True)
class LeaseRequest:
    """A validated acquire. Times are in seconds."""

    domain: str
    ttl: float
    wait: float
    cool_down: float
    min_hold: float
    slots: int
    metadata: Mapping[str, str]


def lease_request(domain: str, options: Mapping[str, Any]) -> LeaseRequest:
    """Validates the arguments of an acquire. The cluster checks its own minimum TTL."""
    known = AcquireOptions.__optional_keys__
    if unknown := sorted(options.keys() - known):
        raise InvalidOptionsError(f"Unknown option {', '.join(unknown)}. The options are {', '.join(sorted(known))}.")
    slots = options.get("slots", 1)
    if type(slots) is not int or not 1 <= slots <= 1_000:
        raise InvalidOptionsError(f"slots must be an integer from 1 to 1000, not {slots!r}.")
    wait = options.get("wait", 0)
    return LeaseRequest(
        domain=valid_domain(domain, allow_slot=False),
        ttl=seconds("ttl", options.get("ttl", 15), 0.001, DAY, "the cluster's minimum (3 s by default)"),
        wait=math.inf if wait == math.inf else seconds("wait, unless it is math.inf,", wait, 0, DAY),
        cool_down=seconds("cool_down", options.get("cool_down", 0), 0, 600),
        min_hold=seconds("min_hold", options.get("min_hold", 0), 0, DAY),
        slots=slots,
        metadata=_valid_metadata(options.get("metadata", {})),
    )


def campaign_request(domain: str, options: Mapping[str, Any]) -> LeaseRequest:
    """Validates the arguments of an election."""
    if "wait" in options:
        raise InvalidOptionsError("elect takes no wait option, because a candidate waits without a time limit.")
    return lease_request(domain, {**options, "wait": math.inf})


def valid_domain(domain: object, *, allow_slot: bool = True) -> str:
    if isinstance(domain, str) and len(domain) <= 255:
        found = _DOMAIN.fullmatch(domain)
        if found and (allow_slot or not found["slot"]):
            return domain
    raise InvalidOptionsError(
        f"The domain must be segments of [A-Za-z0-9._~:@+=-] between single slashes, at most 255 bytes, "
        f"not {domain!r:.300}. encode_domain() makes a domain of any text."
    )


def seconds(name: str, value: object, low: float, high: float, low_text: str = "") -> float:
    if isinstance(value, bool) or not isinstance(value, int | float) or not low <= value <= high:
        raise InvalidOptionsError(
            f"{name} must be a number of seconds from {low_text or low} to {high}, not {value!r}."
        )
    return value


def milliseconds(duration: float) -> int:
    return round(duration * 1000)


def utf8_length(text: object) -> float:
    """Returns the length in bytes, or infinity if `text` is not a string or has no UTF-8 form."""
    try:
        return len(text.encode()) if isinstance(text, str) else math.inf
    except UnicodeEncodeError:
        return math.inf


def _valid_metadata(metadata: object) -> dict[str, str]:
    if isinstance(metadata, Mapping):
        size = sum(utf8_length(key) + utf8_length(value) for key, value in metadata.items())
        if size <= _MAX_METADATA_BYTES:
            return dict(metadata)
    raise InvalidOptionsError(f"metadata must map strings to strings, with at most {_MAX_METADATA_BYTES} bytes in all.")
