"""`write` and its batch, as docs/internals/fenced.md specifies them."""

import json
import re
from collections.abc import Iterable, Mapping, Sequence
from datetime import timedelta
from typing import Any

from .. import _clock
from .._errors import InvalidOptionsError, WorkTimeoutError
from .._options import milliseconds
from .committed import committed
from .connections import Psycopg
from .driver import Values
from .fenced import START, Call, Isolation, checked_limit
from .grant import Leases, leases_json, note_write
from .libraries import driver_of
from .nesting import is_in_work
from .outbox import OutboxEntry, add_entry
from .sql_errors import CONTENTION, SETUP_STATES, STANDBY_STATES, diagnosis
from .support import run_now

type Statement = str | tuple[str, Values] | OutboxEntry
type _Checked = tuple[str, Values] | OutboxEntry

_START_BATCH = "select fencing.start_batch(cast(%s as integer), cast(%s as text))"
# After these errors the batch has written nothing, and the steps of `fenced` can repeat it or name the reason.
_LEFT_TO_FENCED = {"FT009", *CONTENTION, *SETUP_STATES, *STANDBY_STATES}
# The server's timeouts for a statement, an idle period and a transaction.
_TIMEOUTS = {"57014", "25P03", "25P04"}
# These commands cannot end a transaction block. A nested comment could hide another command, and does not match.
_COMMAND = re.compile(r"(?i)(?:\s|--[^\n\r]*[\n\r]|/\*[^*]*[^*/]\*/)*(?:insert|update|delete|merge|select|with)\b")


def write(
    db: Any,
    lease: Leases,
    statements: Iterable[Statement],
    *,
    limit: float | timedelta | None = None,
    isolation: Isolation | None = None,
) -> list[int]:
    """Commits the statements in one transaction, and returns their row counts. A count of 0 does not roll back.

    The call has the other arguments, the guarantees and the errors of `fenced`. A lost connection or a cancellation
    leaves the result unknown. A connection of psycopg 3 takes one round trip. Other libraries send the statements
    in turn.

    Args:
        statements: Each is SQL, or a pair of SQL and its values. The SQL is one INSERT, UPDATE, DELETE, MERGE, SELECT
            or WITH, with no semicolon inside. It has the driver's placeholders, also under SQLAlchemy.
            An `OutboxEntry` enqueues its message, and counts as one row.
    """
    driver = driver_of(db, asynchronous=False, otherwise="write_async")
    call = _Write(driver, lease, checked_limit(lease, limit, isolation), isolation)
    return run_now(call.run(_checked(statements)))


async def write_async(
    db: Any,
    lease: Leases,
    statements: Iterable[Statement],
    *,
    limit: float | timedelta | None = None,
    isolation: Isolation | None = None,
) -> list[int]:
    """Works like `write`, on an asynchronous connection or session."""
    driver = driver_of(db, asynchronous=True, otherwise="write")
    call = _Write(driver, lease, checked_limit(lease, limit, isolation), isolation)
    return await driver.run(call.run(_checked(statements)))


def _checked(statements: Iterable[Statement]) -> list[_Checked]:
    shape = 'statements must be a list such as [("delete from jobs where id = %s", [7])].'
    if isinstance(statements, str) or not isinstance(statements, Iterable):
        raise InvalidOptionsError(shape)
    pairs: list[_Checked] = []
    for statement in statements:
        pair: Any = (statement, ()) if isinstance(statement, str) else statement
        match pair:
            case OutboxEntry():
                pairs.append(pair)
                continue
            case (str(sql), Mapping() as named):
                pairs.append((sql, dict(named)))
            case (str(sql), [*values]):
                pairs.append((sql, tuple(values)))
            case _:
                raise InvalidOptionsError(shape)
        if not _COMMAND.match(sql) or re.search(r";\s*\S", sql):
            raise InvalidOptionsError(
                f"Statement {len(pairs)} must be one INSERT, UPDATE, DELETE, MERGE, SELECT or WITH, with no semicolon "
                "inside. Pass strings as values, and use fenced for other commands."
            )
    return pairs


class _Write(Call):
    async def run(self, statements: Sequence[_Checked]) -> list[int]:
        driver = self.driver
        # A batch commits before its report could show that the call is nested.
        needs_no_report = not is_in_work() and (self._has_new_token() or self._expects_ready())
        if isinstance(driver, Psycopg) and driver.can_batch() and needs_no_report:
            with self._claimed():
                await driver.take()
                if (counts := await self._batch(driver, statements)) is not None:
                    return counts
        await self.enter()
        try:
            counts = [await self._execute(each) for each in statements]
        except BaseException as error:
            await self.exit(error)
            raise
        await self.exit(None)
        return counts

    async def _execute(self, statement: _Checked) -> int:
        if isinstance(statement, OutboxEntry):
            await add_entry(self.driver, statement)
            return 1
        return await self.driver.execute(*statement)

    def _expects_ready(self) -> bool:
        """Whether a lease may write, and each token is the highest that this process has committed in any database."""
        return not all(grant.shared for grant in self._grants) and all(
            set(committed.reached(grant).values()) == {grant.token} for grant in self._grants
        )

    async def _batch(self, driver: Psycopg, statements: Sequence[_Checked]) -> list[int] | None:
        """Returns None if nothing was written, and the steps of `fenced` must run the statements."""
        ms, sent = milliseconds(self._limit), _clock.now()
        try:
            async with driver.batch():
                if self._has_new_token():
                    self._raised_early = True
                    await driver.queue(START, ms, leases_json(self._grants, raises_early=True))
                    await driver.queue("commit and chain")
                start = await driver.queue(_START_BATCH, ms, leases_json(self._grants))
                cursors = [
                    await (driver.queue(*each._query) if isinstance(each, OutboxEntry) else driver.send(*each))
                    for each in statements
                ]
                await driver.queue("select fencing.finish_batch()")
        except Exception as error:
            state = diagnosis(error)[0]
            if state in _LEFT_TO_FENCED:
                return None
            await self._flush(error)
            if state in _TIMEOUTS and _clock.now() - sent >= ms / 1000:
                raise WorkTimeoutError(self._limit) from error
            raise
        note_write(self._leases)
        [report] = await driver.column(start)
        committed.remember(self._grants, json.loads(report)["database"])
        return [cursor.rowcount for cursor in cursors]
