"""Client for Fencepost: leases whose tokens let a database reject the writes of a stale holder."""

from ._async_client import AsyncClient
from ._client import Client
from ._errors import (
    AbortedError,
    ClosedError,
    ClusterError,
    CompactedError,
    FencepostError,
    FenceRejectedError,
    FenceSetupError,
    ForkError,
    InvalidOptionsError,
    LeaseLostError,
    NotGrantedError,
    NoTransactionError,
    StaleTokenError,
    UnexpectedResponseError,
    UnreachableError,
)
from ._lease import AsyncLease, Lease
from ._names import encode_domain, shard_of
from ._options import AcquireAllOptions, AcquireOptions, GroupOptions, LeaseOptions
from ._settings import Tls
from ._sql import fence, fence_async
from ._views import Change, DomainInfo, DomainSummary, Ended, Granted, LeaseInfo, Observation, QueueChanged, Successor

__version__ = "0.4.0"

__all__ = [
    "AbortedError",
    "AcquireAllOptions",
    "AcquireOptions",
    "AsyncClient",
    "AsyncLease",
    "Change",
    "Client",
    "ClosedError",
    "ClusterError",
    "CompactedError",
    "DomainInfo",
    "DomainSummary",
    "Ended",
    "FenceRejectedError",
    "FenceSetupError",
    "FencepostError",
    "ForkError",
    "Granted",
    "GroupOptions",
    "InvalidOptionsError",
    "Lease",
    "LeaseInfo",
    "LeaseLostError",
    "LeaseOptions",
    "NoTransactionError",
    "NotGrantedError",
    "Observation",
    "QueueChanged",
    "StaleTokenError",
    "Successor",
    "Tls",
    "UnexpectedResponseError",
    "UnreachableError",
    "encode_domain",
    "fence",
    "fence_async",
    "shard_of",
]
