"""Client for Fencepost: leases whose tokens let a database reject the writes of a stale holder."""

from ._async_client import AsyncClient
from ._client import Client
from ._errors import (
    AbortedError,
    ClosedError,
    ClusterError,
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
from ._names import encode_domain
from ._options import AcquireOptions, LeaseOptions
from ._settings import Tls
from ._sql import fence, fence_async
from ._views import DomainInfo, LeaseInfo

__version__ = "0.3.0"

__all__ = [
    "AbortedError",
    "AcquireOptions",
    "AsyncClient",
    "AsyncLease",
    "Client",
    "ClosedError",
    "ClusterError",
    "DomainInfo",
    "FenceRejectedError",
    "FenceSetupError",
    "FencepostError",
    "ForkError",
    "InvalidOptionsError",
    "Lease",
    "LeaseInfo",
    "LeaseLostError",
    "LeaseOptions",
    "NoTransactionError",
    "NotGrantedError",
    "StaleTokenError",
    "Tls",
    "UnexpectedResponseError",
    "UnreachableError",
    "encode_domain",
    "fence",
    "fence_async",
]
