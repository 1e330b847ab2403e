"""Read-only copies of the cluster's records."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta

from .v1 import lease_pb2 as pb


@dataclass(frozen=True)
class LeaseInfo:
    """The cluster's record of a lease."""

    domain: str
    """The leased domain. For a semaphore it is the slot, such as `gpu#2`."""
    token: int
    """The fencing token. It is higher than the token of every earlier lease on the domain."""
    holder: str
    """The name that the holder chose for itself."""
    metadata: Mapping[str, str] = field(hash=False)
    """The holder's labels."""
    ttl: float
    """The TTL in seconds."""
    granted_at: datetime
    """The leader's wall clock time at the grant, for display only."""
    shared: bool = False
    """Whether readers share the lease and its token. Lists and watches also show each reader, as `name#k`."""


@dataclass(frozen=True)
class DomainInfo:
    """The state of a domain."""

    lease: LeaseInfo | None
    """The current lease, if any."""
    queue_length: int
    """The number of waiters."""
    cool_down_left: float
    """The remaining cool-down in seconds."""


@dataclass(frozen=True)
class DomainSummary(DomainInfo):
    """A domain in a list."""

    domain: str
    """The name of the domain, semaphore or slot."""


@dataclass(frozen=True)
class Change:
    """One change in a watch: a `Granted`, an `Ended` or a `QueueChanged`."""

    revision: int
    """The revision of the log entry that made the change."""
    domain: str
    """The name of the domain, semaphore or slot."""


@dataclass(frozen=True)
class Granted(Change):
    """A lease was granted."""

    lease: LeaseInfo
    """The new lease."""


@dataclass(frozen=True)
class Ended(Change):
    """A lease ended."""

    token: int
    """The token of that lease."""
    reason: str
    """The cluster's reason, such as `released`, `expired` or `force_released`."""


@dataclass(frozen=True)
class QueueChanged(Change):
    """The number of waiters changed."""

    queue_length: int
    """The new number."""


@dataclass(frozen=True)
class Observation:
    """One item of a watch."""

    revision: int
    """All changes up to this revision have been reported. To resume later, observe from `revision + 1`."""
    changes: tuple[Change, ...]
    """The changes since the previous item, oldest first. An idle watch reports none, at its start and every 10 s."""


@dataclass(frozen=True)
class Run:
    """One attempt at a run of a schedule."""

    due_at: datetime
    """When the run was due, in UTC. It is the same in every attempt, so use it as a unique key, and as the clock."""
    attempt: int
    """The number of this attempt, from 1."""


@dataclass(frozen=True)
class Successor:
    """The lease with which a test cluster has superseded a holder. Guards accept it. See `Lease` for the fields."""

    domain: str
    token: int
    issuer: str
    incarnation: str


def ref_of(lease: pb.Lease) -> pb.LeaseRef:
    """Returns what Renew and Release name. A reader names its own share."""
    own = lease.share if lease.HasField("share") else lease
    return pb.LeaseRef(domain=own.domain, token=own.token)


def lease_info(lease: pb.Lease) -> LeaseInfo:
    granted_at = datetime.fromtimestamp(lease.granted_at_unix_ms / 1000, UTC)
    return LeaseInfo(
        lease.domain, lease.token, lease.holder, dict(lease.metadata), lease.ttl_ms / 1000, granted_at, lease.shared
    )


def run_of(run: pb.Run) -> Run:
    # A key must be exact, so the time is never a float.
    due_at = datetime.fromtimestamp(0, UTC) + timedelta(milliseconds=run.due_at_unix_ms)
    return Run(due_at, run.attempt)


def optional_lease_info(lease: pb.Lease) -> LeaseInfo | None:
    """An unset message field reads as a lease with token 0."""
    return lease_info(lease) if lease.token else None


def domain_info(domain: pb.Domain) -> DomainInfo:
    return DomainInfo(optional_lease_info(domain.lease), domain.queue_length, domain.cool_down_left_ms / 1000)


def domain_summary(domain: pb.Domain) -> DomainSummary:
    return DomainSummary(**vars(domain_info(domain)), domain=domain.name)


def change_of(event: pb.Event) -> Change | None:
    """Returns None for a kind of change that only a newer server knows."""
    match event.WhichOneof("change"):
        case "granted":
            return Granted(event.revision, event.granted.domain, lease_info(event.granted))
        case "ended":
            return Ended(event.revision, event.ended.lease.domain, event.ended.lease.token, reason_of(event.ended))
        case "queue_changed":
            return QueueChanged(event.revision, event.queue_changed.domain, event.queue_changed.queue_length)
    return None


def reason_of(message: pb.Ended | pb.NotGranted) -> str:
    """Returns a reason in lower case and without its prefix. A value from a newer server is `unspecified`."""
    enum = message.DESCRIPTOR.fields_by_name["reason"].enum_type
    value = enum.values_by_number.get(message.reason) if enum else None
    return "unspecified" if value is None else str(value.name).partition("_REASON_")[2].lower()
