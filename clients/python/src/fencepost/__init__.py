"""Client for Fencepost: leases whose tokens let a database reject the writes of a stale holder."""

from ._async_client import AsyncClient
from ._client import Client
from ._errors import (
    AbortedError,
    ClosedError,
    ClusterError,
    CompactedError,
    FenceBusyError,
    FenceMovedBackError,
    FencepostError,
    FenceRejectedError,
    FenceSetupError,
    GuardError,
    InvalidOptionsError,
    LeaseLostError,
    LeftTransactionError,
    NotGrantedError,
    NoTransactionError,
    OpenTransactionError,
    RedisCommandError,
    SharedLeaseError,
    StaleInstanceError,
    StaleTokenError,
    UnexpectedResponseError,
    UnreachableError,
    UnsafeUseError,
    WorkTimeoutError,
)
from ._guard.fence import fence, fence_async
from ._guard.fenced import fenced
from ._guard.grant import Grant, from_headers, to_headers
from ._guard.migrate import migrate, migrate_async
from ._guard.outbox import OutboxEntry, enqueue, enqueue_async
from ._guard.redis import AsyncRedisFence, RedisFence
from ._guard.write import write, write_async
from ._lease import AsyncLease, Lease
from ._listener import LeaseEvent, LeaseListener
from ._names import encode_domain, shard_of
from ._options import AcquireAllOptions, AcquireOptions, GroupOptions, LeaseOptions, ScheduleOptions
from ._settings import Tls
from ._views import (
    Change,
    DomainInfo,
    DomainSummary,
    Ended,
    Granted,
    LeaseInfo,
    Observation,
    QueueChanged,
    Run,
    Successor,
)

__version__ = "0.9.0"

__all__ = [
    "AbortedError",
    "AcquireAllOptions",
    "AcquireOptions",
    "AsyncClient",
    "AsyncLease",
    "AsyncRedisFence",
    "Change",
    "Client",
    "ClosedError",
    "ClusterError",
    "CompactedError",
    "DomainInfo",
    "DomainSummary",
    "Ended",
    "FenceBusyError",
    "FenceMovedBackError",
    "FenceRejectedError",
    "FenceSetupError",
    "FencepostError",
    "Grant",
    "Granted",
    "GroupOptions",
    "GuardError",
    "InvalidOptionsError",
    "Lease",
    "LeaseEvent",
    "LeaseInfo",
    "LeaseListener",
    "LeaseLostError",
    "LeaseOptions",
    "LeftTransactionError",
    "NoTransactionError",
    "NotGrantedError",
    "Observation",
    "OpenTransactionError",
    "OutboxEntry",
    "QueueChanged",
    "RedisCommandError",
    "RedisFence",
    "Run",
    "ScheduleOptions",
    "SharedLeaseError",
    "StaleInstanceError",
    "StaleTokenError",
    "Successor",
    "Tls",
    "UnexpectedResponseError",
    "UnreachableError",
    "UnsafeUseError",
    "WorkTimeoutError",
    "encode_domain",
    "enqueue",
    "enqueue_async",
    "fence",
    "fence_async",
    "fenced",
    "from_headers",
    "migrate",
    "migrate_async",
    "shard_of",
    "to_headers",
    "write",
    "write_async",
]
