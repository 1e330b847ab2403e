"""Read-only copies of the cluster's records."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import datetime, timezone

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


@dataclass(frozen=True)
class DomainInfo:
    """The state of a domain."""

    lease: LeaseInfo | None
    """The current lease, if any."""
    queue_length: int
    """The number of waiters."""
    cool_down_left: float
    """The remaining cool-down in seconds."""


def lease_info(lease: pb.Lease) -> LeaseInfo:
    granted_at = datetime.fromtimestamp(lease.granted_at_unix_ms / 1000, timezone.utc)
    return LeaseInfo(lease.domain, lease.token, lease.holder, dict(lease.metadata), lease.ttl_ms / 1000, granted_at)


def optional_lease_info(lease: pb.Lease) -> LeaseInfo | None:
    """An unset message field reads as a lease with token 0."""
    return lease_info(lease) if lease.token else None


def domain_info(domain: pb.Domain) -> DomainInfo:
    return DomainInfo(optional_lease_info(domain.lease), domain.queue_length, domain.cool_down_left_ms / 1000)


def reason_of(message: pb.Ended | pb.NotGranted) -> str:
    """Returns a reason in lower case and without its prefix. A value from a newer server is `unspecified`."""
    enum = message.DESCRIPTOR.fields_by_name["reason"].enum_type
    value = enum.values_by_number.get(message.reason) if enum else None
    return "unspecified" if value is None else str(value.name).partition("_REASON_")[2].lower()
