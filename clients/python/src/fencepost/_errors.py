"""The errors of the client and of the guards."""

import copy
import functools
from collections.abc import Callable
from typing import Any, Literal, cast

from ._views import LeaseInfo

Outcome = Literal["not-done", "unknown"]


def _or_message[Init: Callable[..., None]](**placeholders: object) -> Callable[[Init], Init]:
    """Lets a constructor also take a finished message alone. The attributes then get the values of `placeholders`.

    Celery's JSON backend stores only the class and the `args` of an error. If the class rejects those arguments, the
    task's caller gets a plain `Exception`.
    """

    def decorate(init: Init) -> Init:
        @functools.wraps(init)
        def init_or_restore(self: Exception, *args: object, **kwargs: object) -> None:
            is_message = len(args) == 1 and isinstance(args[0], str) and not kwargs
            if is_message:
                Exception.__init__(self, *args)
                vars(self).update(copy.deepcopy(placeholders))
            else:
                init(self, *args, **kwargs)

        return cast(Init, init_or_restore)

    return decorate


class FencepostError(Exception):
    """The base class of this package's errors.

    Pickle keeps an error whole. Celery's JSON backend keeps only its class and its message. Attributes such as `domain`
    and `token` are then empty or 0, and the `outcome` of a `ClusterError` is `unknown`.
    """

    retryable: bool = False
    """Whether the same call may succeed later."""
    outcome: Outcome = "not-done"
    """`not-done` if the call had no effect, or `unknown` if it may have taken effect.

    It becomes `unknown` when the error leaves the block of a lease under which a guard has admitted a write.
    """

    def __reduce__(self) -> tuple[Any, ...]:
        # Pickle would call the constructor with only the message, which a subclass may reject. A pool then hangs.
        return type(self).__new__, (type(self), *self.args), self.__dict__


class InvalidOptionsError(FencepostError, ValueError):
    """An argument or an environment variable is invalid."""


class ClosedError(FencepostError):
    """The client was closed."""

    outcome: Outcome = "unknown"

    @_or_message()
    def __init__(self) -> None:
        super().__init__("The client was closed.")


class AbortedError(FencepostError):
    """The caller's `abort` event ended an acquire. The client withdraws any grant."""

    outcome: Outcome = "unknown"

    @_or_message()
    def __init__(self) -> None:
        super().__init__("The acquire was aborted, and its request is withdrawn.")


class UnreachableError(FencepostError):
    """No node responded in time."""

    retryable = True
    outcome: Outcome = "unknown"


class UnexpectedResponseError(FencepostError):
    """The endpoint is not a node of the current cluster, or runs a version that cannot serve the request."""

    outcome: Outcome = "unknown"


class ClusterError(FencepostError):
    """A node reported an error. `code` is its stable reason, such as `PERMISSION_DENIED`; see docs/errors.md."""

    @_or_message(code="", outcome="unknown", retry_delay=None, revision=0)
    def __init__(
        self, message: str, code: str, outcome: Outcome, retry_delay: float | None = None, revision: int = 0
    ) -> None:
        super().__init__(message)
        self.code = code
        self.outcome = outcome
        self.retryable = retry_delay is not None
        self.retry_delay = retry_delay
        """The seconds to wait before a retry, or None if a retry cannot help."""
        self.revision = revision
        """For `REQUEST_TOO_OLD`, the revision that the next request must name. Otherwise 0."""


class NotGrantedError(FencepostError):
    """The domain was not available within `wait`."""

    @_or_message(domain="", reason="unspecified", current=None, retryable=True)
    def __init__(self, domain: str, reason: str, current: LeaseInfo | None, detail: str = "") -> None:
        holder = f" {current.holder!r} holds it with token {current.token}." if current else ""
        if current and current.shared:
            holder += " Up to 1000 readers share it, and none overtakes a waiting writer."
        super().__init__(f"{domain} was not granted ({reason}).{holder} {detail}".rstrip())
        self.domain = domain
        self.reason = reason
        """`held`, `wait_over`, `queue_full`, `cool_down`, `slots_differ`, `recovering` or `unspecified`."""
        self.current = current
        """The lease that holds the domain, if any."""
        self.retryable = reason != "slots_differ"


class LeaseLostError(FencepostError):
    """The lease is no longer held. Stop its work; new work needs a new lease.

    The `outcome` is `unknown`, because the work may have committed. It is `not-done` only if `acquire_all` lost one
    lease while it waited for another.
    """

    outcome: Outcome = "unknown"

    @_or_message(domain="", token=0, reason="unspecified", by="")
    def __init__(self, domain: str, token: int, reason: str, detail: str = "", by: str = "") -> None:
        super().__init__(f"The lease on {domain} with token {token} is no longer held ({reason}). {detail}".rstrip())
        self.domain = domain
        self.token = token
        self.reason = reason
        """`deadline`, `no_progress`, `forked`, `released`, or the cluster's, such as `expired` or `force_released`.

        `check` also reports `jeopardy`, which a renewal can end.
        """
        self.by = by
        """`lifeline` if the crash grace ended the lease, or the principal that force-released it. Otherwise empty."""


class CompactedError(FencepostError):
    """No node retains the changes that a watch needs next."""

    @_or_message(oldest_revision=0)
    def __init__(self, revision: int, oldest_revision: int, cause: str) -> None:
        super().__init__(
            f"The changes from revision {revision} are not available, because {cause}. "
            "Observe without from_revision, and then list the domains."
        )
        self.oldest_revision = oldest_revision
        """The oldest revision from which a watch can start."""


class GuardError(FencepostError):
    """The base class of the guards' own errors.

    A driver's error stays as it is. At the commit, such an error means that the result is unknown.
    """

    code: str = ""
    """The stable reason, which is the same in all languages; see docs/errors.md."""


class UnsafeUseError(GuardError):
    """This call cannot be made safe. The message names the way that works."""

    code = "UNSAFE_USE"


REJECTION_CODES = {"stale": "FT001", "issuer": "FT003", "incarnation": "FT004", "jump": "FT005"}


class FenceRejectedError(GuardError):
    """The database rejected the lease. Roll the transaction back, and stop the work of this lease."""

    @_or_message(reason="")
    def __init__(self, message: str, reason: str) -> None:
        super().__init__(message)
        self.code = REJECTION_CODES[reason]
        self.reason = reason
        """`stale`, `issuer`, `incarnation` or `jump`."""


class StaleTokenError(FenceRejectedError):
    """The database has accepted a higher token, so another holder has taken over."""

    @_or_message(reason="stale", code="FT001")
    def __init__(self, message: str, reason: str) -> None:
        super().__init__(message, reason)


class NoTransactionError(UnsafeUseError):
    """The connection is in autocommit mode and outside a transaction, where a fence would protect nothing."""

    @_or_message()
    def __init__(self) -> None:
        super().__init__(
            "The connection is in autocommit mode, so the fence would end before the next statement. "
            "Begin a transaction first, for example with connection.transaction() or Django's transaction.atomic()."
        )


class FenceSetupError(GuardError):
    """The store is not set up for the guard.

    `code` is `NOT_MIGRATED` or `NOT_GRANTED` if the fencing functions are missing or forbidden, and `CONTENTION` if
    another session blocks `migrate`. It is `UNSAFE_SETUP` for a table that cannot be protected, a damaged fence, a
    query cache, or a Redis that can lose fences.
    """

    @_or_message()
    def __init__(self, message: str, code: str) -> None:
        super().__init__(message)
        self.code = code


class FenceMovedBackError(GuardError):
    """The store has lost commits, so a stale holder may have written since this lease read."""

    code = "MOVED_BACK"

    @_or_message()
    def __init__(self, domain: str, reached: int, found: int) -> None:
        super().__init__(
            f"The fence of {domain} has moved back from token {reached} to {found or 'none'}, as after a crash, a "
            "failover or a restore. Check the data, and acquire a new lease. "
            "After a reset by an operator, restart this process."
        )


class FenceBusyError(GuardError):
    """Other transactions blocked the fence during all attempts, so the block of `fenced` did not run."""

    code = "CONTENTION"
    retryable = True


class WorkTimeoutError(GuardError):
    """The block of `fenced` exceeded its limit. The connection may be closed."""

    code = "WORK_TIMEOUT"

    @_or_message()
    def __init__(self, limit: float) -> None:
        super().__init__(
            f"The fenced work did not finish within its limit of {limit:g} s, and was rolled back. Shorten the work, "
            "or raise the argument limit, whose default is the lease's TTL."
        )


class SharedLeaseError(GuardError):
    """Fenced work tried to write under a shared lease."""

    code = "SHARED_LEASE"

    @_or_message()
    def __init__(self) -> None:
        super().__init__("The lease is shared, so its work may only read. Acquire an exclusive lease to write.")


class OpenTransactionError(UnsafeUseError):
    """A guard found a transaction that it must not end, or that encloses its call. That transaction is unchanged."""

    def __init__(self, message: str = "") -> None:
        super().__init__(
            message
            or "This call needs its own transaction, but the connection is in a transaction block or may have "
            "uncommitted writes or locks. Commit or roll back first, even after a read, or remove the outer block. "
            "Take locks inside fenced. "
            "To write under several leases, pass them to one call of fenced as a list. "
            "In a transaction that a framework owns, as with Django's ATOMIC_REQUESTS, call fence. "
            "In a test that rolls back, use fencepost.testing.savepoints."
        )


class LeftTransactionError(GuardError):
    """The block of `fenced` ended its transaction, so its writes are not one fenced commit."""

    code = "LEFT_TRANSACTION"
    outcome: Outcome = "unknown"

    @_or_message()
    def __init__(self) -> None:
        super().__init__(
            "The work left its fenced transaction by a commit, a rollback or an error that it ignored. Its later "
            "writes may be committed, and on MySQL and MariaDB also its earlier ones. Check the data, and let fenced "
            "end the transaction."
        )


class StaleInstanceError(UnsafeUseError):
    """An entity of SQLAlchemy or an instance of Django was loaded outside the fenced transaction."""


class RedisCommandError(GuardError):
    """A command of a list failed. Redis does not roll back, so the earlier commands stay applied."""

    code = "REDIS_COMMAND"
    outcome: Outcome = "unknown"

    @_or_message(replies=[])
    def __init__(self, reply: str, replies: list[Any]) -> None:
        super().__init__(
            f"Command {len(replies) + 1} failed: {reply}. The {len(replies)} before it ran and were not rolled back. "
            "The rest did not run."
        )
        self.replies = replies
        """The replies to the commands before the failed one."""
