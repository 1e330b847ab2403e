"""The steps of `fenced` on PostgreSQL and MySQL, as docs/internals/fenced.md specifies them."""

import contextlib
import json
from collections.abc import Callable, Iterator, Sequence
from datetime import timedelta
from types import TracebackType
from typing import Any, Literal, get_args, overload

from .. import _clock, _times
from .._errors import (
    FenceBusyError,
    InvalidOptionsError,
    LeftTransactionError,
    OpenTransactionError,
    SharedLeaseError,
    WorkTimeoutError,
)
from .._lease import BaseLease
from .._options import DAY, milliseconds, seconds
from .committed import committed, require_reached
from .django import Django
from .driver import Driver
from .grant import Grant, Leases, grants_of, leases_json, listed, note_write, reporting
from .libraries import driver_of
from .nesting import reject_nested, running_work
from .own_session import OwnSession, SessionFactory, is_factory
from .sql_errors import CONTENTION, READ_ONLY, STANDBY_STATES, diagnosis, left_transaction, rejection, typed_errors
from .support import run_now

Isolation = Literal["read committed", "repeatable read", "serializable"]

START = "select fencing.start(cast(%s as integer), cast(%s as text))"
# A pooler hides a crash after the rollback, so the flush also checks that the raise still exists.
_FLUSH = "select fencing.flush() where fencing.highest(cast(%s as text)) >= cast(%s as bigint)"
_ATTEMPTS = 5
# In a test's transaction, these close the protected tables again, as a commit would.
_DROP_CLAIMS = "set_config('fencing.claims', '', true)"
_MYSQL_DROP_CLAIMS = "set @fencing_claims = '{}'"
# The running call of each connection, by its id. psycopg lets threads and tasks share a connection and its transaction.
_running: dict[int, Call] = {}


@overload
def fenced[S](
    db: SessionFactory[S], lease: Leases, *, limit: float | timedelta | None = None, isolation: Isolation | None = None
) -> Fenced[S]: ...


@overload
def fenced[T](
    db: T, lease: Leases, *, limit: float | timedelta | None = None, isolation: Isolation | None = None
) -> Fenced[T]: ...


def fenced(
    db: Any, lease: Leases, *, limit: float | timedelta | None = None, isolation: Isolation | None = None
) -> Fenced[Any]:
    """Runs a `with` or `async with` block in a transaction that no stale holder can follow. It commits or raises.

    The block sees every commit of earlier holders. Under a shared lease it may only read. The database decides, so a
    lost lease passes until a higher token has arrived.

    Args:
        db: A connection of psycopg 3, psycopg2, asyncpg, PyMySQL, Django or SQLAlchemy, or a SQLAlchemy session. For
            a `sessionmaker` or `async_sessionmaker`, the block gets a new session, which is closed afterwards.
        lease: A lease, a `Grant`, or a sequence of them with different domains.
        limit: How long the block may take, from 0.1 to 86 400 seconds. Default: the shortest TTL, or 15 for a `Grant`.
        isolation: The isolation level. Default: that of `db`.

    Raises:
        StaleTokenError: The database has accepted a higher token.
        FenceRejectedError: The fence belongs to another cluster or incarnation, or is too far below the token.
        FenceMovedBackError: The database has lost a token that this process has committed.
        FenceBusyError: Other transactions blocked the fence during five attempts.
        WorkTimeoutError: The block exceeded `limit`. The connection may be closed.
        SharedLeaseError: The block wrote under a shared lease.
        OpenTransactionError: `db` is in a transaction that may matter, or the call is in another block of `fenced`.
        StaleInstanceError: The session holds a loaded entity, or the block stored an entity from outside.
        LeftTransactionError: The block committed, rolled back, or ignored an error that ended the transaction.
        FenceSetupError: `migrate` has not been run for this database and role.
        LeaseLostError: The lease belongs to the parent of this process.
    """
    duration = checked_limit(lease, limit, isolation)
    kind = _FencedInOwnSession if is_factory(db) else Fenced
    return kind(db, lambda driver: Call(driver, lease, duration, isolation))


def checked_limit(lease: Leases, limit: float | timedelta | None, isolation: Isolation | None) -> float:
    """Validates the options, and returns the limit in seconds."""
    if isolation is not None and isolation not in get_args(Isolation):
        raise InvalidOptionsError(f"isolation must be one of {get_args(Isolation)}, not {isolation!r}.")
    ttl = min((each.ttl for each in listed(lease) if isinstance(each, BaseLease)), default=_times.DEFAULT_TTL)
    return ttl if limit is None else seconds("limit", limit, 0.1, DAY)


class Fenced[T]:
    """The context manager of `fenced`. It gives `db` to the block."""

    def __init__(self, db: T, create: Callable[[Driver], Call]) -> None:
        self._db = db
        self._create = create
        self._unused = [True]

    def _use(self) -> None:
        # Behind a scoped session or Django's proxy, a second thread would replace the call of the first.
        try:
            self._unused.pop()
        except IndexError:
            raise InvalidOptionsError("The result of fenced serves one block. Call fenced again.") from None

    def _new_call(self, *, asynchronous: bool) -> Call:
        self._use()
        otherwise = "`with fenced`" if asynchronous else "`async with fenced`"
        driver = driver_of(self._db, asynchronous=asynchronous, otherwise=otherwise)
        driver.uses_entities = True
        self._call = self._create(driver)
        return self._call

    def __enter__(self) -> T:
        run_now(self._new_call(asynchronous=False).enter())
        return self._db

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        run_now(self._call.exit(error))

    async def __aenter__(self) -> T:
        call = self._new_call(asynchronous=True)
        await call.driver.run(call.enter())
        return self._db

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        await self._call.driver.run(self._call.exit(error))


class _FencedInOwnSession(Fenced[Any]):
    """A call that fails to start has ended its transaction, so only a block's session needs closing."""

    def _use(self) -> None:
        super()._use()
        self._own = OwnSession(self._db)
        self._db = self._own.session

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        failure = self._own.end_work(error)
        try:
            self._own.wait_until_idle()
        except BaseException as interruption:
            failure = interruption
        with self._own.finishing(), contextlib.closing(self._db):
            run_now(self._call.exit(failure))
        if failure is not None and failure is not error:
            raise failure

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        failure = self._own.end_work(error)
        try:
            await self._own.wait_until_idle_async()
        except BaseException as interruption:
            failure = interruption
        with self._own.finishing():
            async with self._db:
                await self._call.driver.run(self._call.exit(failure))
        if failure is not None and failure is not error:
            raise failure


class Call:
    def __init__(self, driver: Driver, leases: Leases, limit: float, isolation: Isolation | None) -> None:
        self.driver = driver
        self._leases = leases
        self._grants = grants_of(leases)
        self._limit = limit
        driver.isolation = isolation
        self._report: dict[str, Any] = {}
        self._raised_early = False
        self._deadline = 0.0
        self._stop_timer: Callable[[], object] | None = None
        self._claim = contextlib.ExitStack()
        self._work = contextlib.ExitStack()

    async def enter(self) -> None:
        driver = self.driver
        with reporting(self._leases), contextlib.ExitStack() as claim:
            # A Django connection belongs to one thread, and its `on_commit` hooks may start the next call.
            if not isinstance(driver, Django):
                claim.enter_context(self._claimed())
            await driver.take()
            await self._lock_fences()
            try:
                if kill := self._report.get("cancel"):
                    self._stop_timer = driver.kill_after(self._deadline - _clock.now(), kill)
                await driver.before_work()
            except BaseException as error:
                await self._fail(error)
                raise
            self._claim = claim.pop_all()
            self._work.enter_context(running_work(self._report["database"]))

    async def exit(self, error: BaseException | None) -> None:
        # A hook of the commit may start the next call.
        self._work.close()
        with self._claim:
            if error is not None:
                await self._fail(error)
                return
            try:
                await self.driver.after_work()
                if self._is_late():
                    raise WorkTimeoutError(self._limit)
            except BaseException as failure:
                await self._fail(failure)
                raise
            note_write(self._leases)
            try:
                await self._finish()
            except BaseException as failure:
                await self.driver.abandon()
                await self._flush(failure)
                if left_transaction(failure):
                    raise LeftTransactionError from failure
                raise

    @contextlib.contextmanager
    def _claimed(self) -> Iterator[None]:
        if _running.setdefault(id(self.driver.db), self) is not self:
            raise OpenTransactionError
        try:
            yield
        finally:
            del _running[id(self.driver.db)]

    def _has_new_token(self) -> bool:
        """Whether the call has one exclusive lease, whose token this process has not committed."""
        first, *others = self._grants
        return not (others or first.shared or committed.reached(first))

    async def _flush(self, error: BaseException) -> None:
        """Makes an early raise durable after a rollback."""
        if not self._raised_early or not isinstance(error, Exception):
            return
        [grant] = self._grants
        try:
            await self.driver.begin()
            flushed = await self.driver.query(_FLUSH, grant.domain, grant.token)
            await self.driver.commit()
            # A failed batch has no report, and has shown the caller no data.
            if flushed and self._report:
                self._remember()
        except BaseException as failure:
            await self.driver.abandon()
            if not isinstance(failure, Exception):
                raise

    async def _lock_fences(self) -> None:
        cause = None
        for _ in range(_ATTEMPTS):
            try:
                # The first transaction may only raise the fences.
                if await self._begin() or await self._begin():
                    return
            except BaseException as error:
                if not isinstance(error, Exception) or diagnosis(error)[0] not in CONTENTION:
                    if diagnosis(error)[0] in STANDBY_STATES:
                        self._retire_connection()
                    await self.driver.abandon()
                    raise
                await self.driver.abandon()
                cause = error
        raise FenceBusyError(
            f"Other transactions blocked the fence of {', '.join(grant.domain for grant in self._grants)} during "
            f"{_ATTEMPTS} attempts of up to {self._limit:g} s. Nothing was written. Try again, or raise limit."
        ) from cause

    async def _begin(self) -> bool:
        """Returns whether the work may start. Otherwise it has committed a raise."""
        reached = [committed.reached(grant) for grant in self._grants]
        await self.driver.begin()
        sent = _clock.now()
        with typed_errors():
            report = self._report = await self._start()
        self._deadline = sent + int(report["waited"]) / 1000 + self._limit
        if report["status"] not in ("ready", "raised"):
            raise rejection(report["message"], report["status"])
        require_reached(self._grants, reached, report)
        await reject_nested(self.driver, report["database"])
        if report.get("durable"):
            self._remember()
        if raised := report["status"] == "raised":
            await self._finish()
        return not raised

    async def _start(self) -> dict[str, Any]:
        driver, ms = self.driver, milliseconds(self._limit)
        leases = leases_json(self._grants)
        if driver.mysql and driver.in_test:
            # `fencing_start` would commit the test's transaction.
            await advance_in_test(driver, self._grants)
            return {"status": "ready", "waited": 0, "fences": [], "database": f"the test of {id(driver.db)}"}
        if driver.mysql:
            driver.must_leave = True
            leases = leases_json(self._grants, raises_early=self._has_new_token())
            try:
                [report] = await driver.query("call fencing_start(%s, %s, %s, false)", ms, leases, driver.isolation)
            except Exception as error:
                # The procedure restores the session after its own errors, and `fencing_leave` may be missing too.
                driver.must_leave = not diagnosis(error)[0]
                raise
            return dict(json.loads(report))
        if driver.in_test:
            # The server's limit would last until the end of the test.
            ms = milliseconds(DAY)
        if driver.can_chain() and self._has_new_token():
            self._raised_early = True
            first = _literal_start(ms, leases_json(self._grants, raises_early=True))
            [report] = await driver.chained_query(first, _literal_start(ms, leases))
        else:
            [report] = await driver.first_query(START, ms, leases)
        return dict(json.loads(report))

    async def _finish(self) -> None:
        driver = self.driver
        if driver.mysql:
            await driver.finish(_MYSQL_DROP_CLAIMS if driver.in_test else "call fencing_leave(true)")
        else:
            more = f", {_DROP_CLAIMS}" if driver.in_test else ""
            await driver.finish(f"select fencing.finish(cast(%s as text)){more}", self._report["transaction"])
        self._remember()

    def _remember(self) -> None:
        """Call it only after a commit. Until then, a crash can undo the early raise of this call or of a peer."""
        if not self.driver.in_test:
            committed.remember(self._grants, self._report["database"])

    def _is_late(self) -> bool:
        """Stops the timer first, so that it cannot fire after a result of False."""
        if self._stop_timer is not None:
            self._stop_timer()
        return _clock.now() >= self._deadline

    def _retire_connection(self) -> None:
        """After a switchover, a connection to the standby stays healthy, so its pool would lend it out for ever."""
        if not self.driver.in_test:
            with contextlib.suppress(Exception):
                self.driver.retire()

    async def _fail(self, error: BaseException) -> None:
        """Rolls the work back. Raises an error that names the rule behind `error`, if there is one."""
        late = self._is_late()
        if late and self._stop_timer is not None:
            # The timer's KILL may be in flight, and must not hit the connection's next user.
            with contextlib.suppress(Exception):
                self.driver.disconnect()
        only_shared = all(grant.shared for grant in self._grants)
        read_only = diagnosis(error)[0] == READ_ONLY
        if read_only and not only_shared:
            self._retire_connection()
        await self.driver.abandon()
        await self._flush(error)
        if not isinstance(error, Exception) or isinstance(error, WorkTimeoutError):
            return
        if late:
            raise WorkTimeoutError(self._limit) from error
        if read_only and only_shared:
            raise SharedLeaseError from error
        if diagnosis(error)[0] == "FT008" and not isinstance(error, LeftTransactionError):
            raise LeftTransactionError from error


async def advance_in_test(driver: Driver, grants: Sequence[Grant]) -> None:
    """Checks and raises the fences, but sets no limit or mode, which would last until the end of the test."""
    if driver.mysql:
        advance, drop_claims = "call fencing_advance(%s, %s, %s, %s)", _MYSQL_DROP_CLAIMS
    else:
        advance = (
            "select 1 from fencing.advance(cast(%s as text), cast(%s as bigint), cast(%s as text), cast(%s as text))"
        )
        drop_claims = f"select {_DROP_CLAIMS}"
    for grant in sorted(grants, key=lambda grant: not grant.shared):
        await driver.query(advance, grant.domain, grant.token, grant.issuer, grant.incarnation)
        if grant.shared:
            await driver.query(drop_claims)


def _literal_start(ms: int, leases: str) -> str:
    """A string of several statements takes no values. Hexadecimal digits are safe under every setting and encoding."""
    text = f"pg_catalog.convert_from(pg_catalog.decode('{leases.encode().hex()}', 'hex'), 'UTF8')"
    return f"select fencing.start({ms}, {text})"
