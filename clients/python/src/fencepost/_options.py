"""The options of an acquire, and the checks of other arguments."""

import math
import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from datetime import timedelta
from typing import Any, TypedDict

from . import _times
from ._errors import InvalidOptionsError
from ._views import Run
from .v1 import lease_pb2 as pb

type OnJobError = Callable[[Exception, Run], object]

DAY = 86_400
MAX_SLOTS = 1_000
_MIN_INTERVAL = 0.1
_MAX_INTERVAL = (2**32 - 1) / 1000
_MAX_SHARED_BYTES = 247
_MAX_METADATA_BYTES = 4_096
_DOMAIN = re.compile(r"[A-Za-z0-9._~:@+=-]+(/[A-Za-z0-9._~:@+=-]+)*(?P<slot>#[0-9]+)?")


class LeaseOptions(TypedDict, total=False):
    """The keyword arguments that describe a lease. A time is a number of seconds or a `timedelta`."""

    ttl: float | timedelta
    """How long the lease lasts after its last renewal, from the cluster's minimum (3) to 86 400. Default: 15."""
    cool_down: float | timedelta
    """How long the domain stays unavailable if the lease expires, up to 600. Default: 0."""
    min_hold: float | timedelta
    """How long after the grant the domain stays unavailable even if the lease ends, up to 86 400. Default: 0."""
    crash_grace: float | timedelta
    """Ends the lease this long after the process has died, whatever its TTL, from 1 to 600. Default: 0 (off).

    A live holder can then lose the lease before its safe deadline, so use a guard, and a grace above the restart time
    of a sidecar. The successor needs this option and the same endpoints. See docs/guides/takeover.md.
    """
    progress_timeout: float | timedelta
    """Gives the lease up after this long without `progress()`, up to 30 days. It needs a guard. Default: 0 (off)."""
    slots: int
    """The number of concurrent holders, up to 1 000. Each gets one slot, such as `gpu#2`. Default: 1."""
    metadata: Mapping[str, str]
    """Labels for operators. Keys and values may total 4 096 bytes. Default: none."""


class AcquireOptions(LeaseOptions, total=False):
    """The keyword arguments of an acquire."""

    wait: float | timedelta
    """How long to wait in the queue, in seconds: up to 86 400, or `math.inf`. Default: 0."""
    shared: bool
    """Shares the domain with up to 999 other readers. It excludes `slots`, `cool_down` and `min_hold`. Default: no."""


class AcquireAllOptions(TypedDict, total=False):
    """The `AcquireOptions` for several domains. They apply to each lease, but `wait` covers all of them together."""

    ttl: float | timedelta
    wait: float | timedelta
    cool_down: float | timedelta
    crash_grace: float | timedelta
    progress_timeout: float | timedelta
    shared: bool
    metadata: Mapping[str, str]


class GroupOptions(TypedDict, total=False):
    """The optional arguments of a group's worker. A time is a number of seconds or a `timedelta`."""

    ttl: float | timedelta
    """The TTL of the worker's leases. A dead worker's shards run again after about this time. Default: 15."""
    crash_grace: float | timedelta
    """Applies to all leases of the worker. Read its conditions in `LeaseOptions`. Default: 0 (off)."""
    progress_timeout: float | timedelta
    """Applies to each shard's lease, as in `LeaseOptions`. A timeout is a failure of that shard. Default: 0 (off)."""
    rebalance_delay: float | timedelta
    """How long the shards of a worker that has left wait for a replacement, up to 3 600. Default: 0."""
    stop_timeout: float | timedelta
    """How long the work may take to stop before its shard is released anyway, 0.001 to 3 600. Default: 4."""
    on_error: Callable[[BaseException, int | None], object]
    """Gets each error after which the worker continues, with its shard, or None for a failed call. Default: a warning.

    It runs in the caller of `group`, and must neither block nor be async. If it raises, so does `group`.
    """


class ScheduleOptions(TypedDict, total=False):
    """The arguments of a schedule: either `cron` and `time_zone`, or `every`. A time is seconds or a `timedelta`."""

    cron: str
    """A cron expression with five fields, or with six if the first is the seconds. `@daily` and the like work too."""
    time_zone: str
    """The IANA time zone of `cron`, such as `Europe/Berlin` or `UTC`."""
    every: float | timedelta
    """An interval from 0.1 seconds to 49 days. Runs are due at its multiples, counted from the Unix epoch."""
    latest_only: bool
    """Of several missed runs, does only the latest. Default: no, which does all of them in order."""
    on_error: OnJobError
    """Gets each error of the job, with its run, which the cluster grants again. Default: a warning with the traceback.

    It runs in the caller of `schedule`, and must not be async. If it raises, so does `schedule`.
    """
    ttl: float | timedelta
    """The TTL of each run's lease. After a crash, the run is repeated after about this time. Default: 15."""
    cool_down: float | timedelta
    """Applies to each run's lease, as in `LeaseOptions`. Default: 0."""
    crash_grace: float | timedelta
    """Applies to each run's lease. Read its conditions in `LeaseOptions`. Default: 0 (off)."""
    progress_timeout: float | timedelta
    """Applies to each run's lease, as in `LeaseOptions`. A timeout is a failed attempt. Default: 0 (off)."""
    metadata: Mapping[str, str]
    """Labels for operators, as in `LeaseOptions`. Default: none."""


@dataclass(frozen=True)
class LeaseRequest:
    """A validated acquire. Times are in seconds."""

    domain: str
    ttl: float
    wait: float
    cool_down: float
    min_hold: float
    crash_grace: float
    progress_timeout: float
    slots: int
    shared: bool
    metadata: Mapping[str, str]
    yields_to_quota: bool = False
    """Whether a full quota ends the retries of a call."""
    schedule: pb.ScheduleSpec | None = None


def lease_request(domain: str, options: Mapping[str, Any]) -> LeaseRequest:
    """Validates the arguments of an acquire. The cluster checks its own minimum TTL."""
    reject_unknown(options, AcquireOptions.__optional_keys__)
    wait, shared = options.get("wait", 0), options.get("shared", False)
    if type(shared) is not bool:
        raise InvalidOptionsError(f"shared must be True or False, not {shared!r}.")
    wanted = LeaseRequest(
        domain=valid_domain(domain, allow_slot=False),
        ttl=seconds(
            "ttl",
            options.get("ttl", _times.DEFAULT_TTL),
            0.001,
            _times.MAX_TTL,
            "the cluster's minimum (3 s by default)",
        ),
        wait=math.inf if wait == math.inf else seconds("wait, unless it is math.inf,", wait, 0, _times.MAX_WAIT),
        cool_down=seconds("cool_down", options.get("cool_down", 0), 0, _times.MAX_COOL_DOWN),
        min_hold=seconds("min_hold", options.get("min_hold", 0), 0, _times.MAX_MIN_HOLD),
        crash_grace=_optional_seconds("crash_grace", options, _times.MIN_CRASH_GRACE, _times.MAX_CRASH_GRACE),
        progress_timeout=_optional_seconds("progress_timeout", options, 0.001, 30 * DAY),
        slots=integer("slots", options.get("slots", 1), 1, MAX_SLOTS),
        shared=shared,
        metadata=_valid_metadata(options.get("metadata", {})),
    )
    if shared and (wanted.slots > 1 or wanted.cool_down or wanted.min_hold):
        raise InvalidOptionsError("A shared lease cannot have slots, cool_down or min_hold. Leave them out.")
    if shared and len(domain) > _MAX_SHARED_BYTES:
        raise InvalidOptionsError(f"A shared domain has at most {_MAX_SHARED_BYTES} bytes, not {len(domain)}.")
    return wanted


def campaign_request(domain: str, options: Mapping[str, Any]) -> LeaseRequest:
    """Validates the arguments of an election."""
    if "wait" in options:
        raise InvalidOptionsError("elect takes no wait option, because a candidate waits without a time limit.")
    if options.get("shared"):
        raise InvalidOptionsError("A leader cannot share its lease. Use lease() instead of elect().")
    return lease_request(domain, {**options, "wait": math.inf})


def schedule_request(domain: str, options: Mapping[str, Any]) -> LeaseRequest:
    """Validates the types and ranges of a schedule's arguments. The cluster has the other rules."""
    reject_unknown(options, ScheduleOptions.__optional_keys__)
    cron, time_zone = options.get("cron", ""), options.get("time_zone", "")
    if math.inf in (utf8_length(cron), utf8_length(time_zone)):
        raise InvalidOptionsError(f"cron and time_zone must be strings, not {cron!r:.300} and {time_zone!r:.300}.")
    latest_only = options.get("latest_only", False)
    if type(latest_only) is not bool:
        raise InvalidOptionsError(f"latest_only must be True or False, not {latest_only!r}.")
    every = seconds("every", options["every"], _MIN_INTERVAL, _MAX_INTERVAL) if "every" in options else 0
    spec = pb.ScheduleSpec(cron=cron, time_zone=time_zone, every_ms=milliseconds(every), latest_only=latest_only)
    lease_options = {name: value for name, value in options.items() if name in LeaseOptions.__optional_keys__}
    return replace(campaign_request(domain, lease_options), schedule=spec)


def reject_unknown(options: Mapping[str, Any], known: frozenset[str]) -> None:
    if unknown := sorted(options.keys() - known):
        raise InvalidOptionsError(f"Unknown option {', '.join(unknown)}. The options are {', '.join(sorted(known))}.")


def valid_prefix(prefix: str) -> str:
    if utf8_length(prefix) > 255:
        raise InvalidOptionsError(f"The prefix must be a string of at most 255 bytes, not {prefix!r:.300}.")
    return prefix


def valid_domain(domain: object, *, allow_slot: bool = True) -> str:
    if isinstance(domain, str) and len(domain) <= 255:
        found = _DOMAIN.fullmatch(domain)
        if found and (allow_slot or not found["slot"]):
            return domain
    raise InvalidOptionsError(
        f"The domain must be segments of [A-Za-z0-9._~:@+=-] between single slashes, at most 255 bytes, "
        f"not {domain!r:.300}. encode_domain() makes a domain of any text."
    )


def integer(name: str, value: object, low: int, high: int) -> int:
    if type(value) is not int or not low <= value <= high:
        raise InvalidOptionsError(f"{name} must be an integer from {low} to {high}, not {value!r}.")
    return value


def seconds(name: str, value: object, low: float, high: float, low_text: str = "") -> float:
    number = value.total_seconds() if isinstance(value, timedelta) else value
    if isinstance(number, bool) or not isinstance(number, int | float) or not low <= number <= high:
        raise InvalidOptionsError(
            f"{name} must be a number of seconds from {low_text or low} to {high}, or such a timedelta, not {value!r}."
        )
    return number


def _optional_seconds(name: str, options: Mapping[str, Any], low: float, high: float) -> float:
    value = options.get(name, 0)
    is_off = value is not False and value in (0, timedelta())
    return 0 if is_off else seconds(f"{name}, unless it is 0,", value, low, high)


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
