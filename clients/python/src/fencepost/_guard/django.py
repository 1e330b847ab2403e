"""The driver for Django."""

import contextlib
import importlib
from collections.abc import Callable
from typing import Any

from .._errors import LeftTransactionError, NoTransactionError, OpenTransactionError, UnsafeUseError
from .django_caches import bypass_caches_in_block, bypass_caches_in_transaction
from .django_instances import check_instances, probe_of, stop_checking
from .driver import MYSQL_ROLLBACK, Driver, first_column, is_mysql, killer, start_timer
from .open_transaction import in_transaction, reject_locked_tables, reject_mysql_transaction
from .support import is_a


def is_django(db: object) -> bool:
    return is_a(db, "django.utils.connection", "ConnectionProxy") or is_a(
        db, "django.db.backends.base.base", "BaseDatabaseWrapper"
    )


def from_test_case(atomic: object) -> bool:
    return getattr(atomic, "_from_testcase", False)


class Django(Driver):
    has_session_level = True

    def __init__(self, db: Any) -> None:
        # In the timer's thread, a proxy would stand for another connection.
        super().__init__(importlib.import_module("django.db").connections[db.alias])
        self.mysql = is_mysql(db.vendor)
        self._block = contextlib.ExitStack()
        self._begun = False

    @property
    def raw(self) -> Any:
        return self.db.connection

    async def take(self) -> None:
        blocks = getattr(self.db, "atomic_blocks", ())
        self.in_test = bool(blocks) and all(map(from_test_case, blocks))
        if self.in_test:
            return
        # Django does not notice a BEGIN statement.
        if not self.db.get_autocommit() or in_transaction(self.db.connection):
            raise OpenTransactionError
        if self.mysql:
            if in_transaction(self.db.connection) is None:
                await reject_mysql_transaction(self)
            await reject_locked_tables(self)

    async def begin(self) -> None:
        self._block.enter_context(importlib.import_module("django.db.transaction").atomic(self.db.alias))
        self._begun = True

    async def query(self, sql: str, *values: object) -> list[Any]:
        return first_column(self.db.cursor(), sql, values)

    async def before_work(self) -> None:
        if self.uses_entities:
            self._block.enter_context(bypass_caches_in_block(self.db.alias))
            check_instances(self.db, lambda _: True)
            self._block.callback(stop_checking, self.db)

    def prepare_join(self) -> None:
        if not self.db.in_atomic_block:
            if self.db.get_autocommit():
                raise NoTransactionError
            raise UnsafeUseError("fence cannot tell when a manual transaction of Django ends. Use fenced or atomic().")
        self.in_test = any(map(from_test_case, self.db.atomic_blocks))
        bypass_caches_in_transaction(self.db.alias)

    def is_in_savepoint(self) -> bool | None:
        if self.in_test:
            return sum(not from_test_case(block) for block in self.db.atomic_blocks) > 1
        return bool(self.db.savepoint_ids)

    def follow_transaction(self, on_commit: Callable[[], None] | None) -> bool:
        if on_commit is None:
            # A test never commits, so the fenced part ends with the current block.
            savepoints = list(self.db.savepoint_ids)
            check_instances(
                self.db, lambda db: db.in_atomic_block and db.savepoint_ids[: len(savepoints)] == savepoints
            )
            return False
        self.db.on_commit(on_commit)
        # Django has no hook for a rollback, but drops the hooks of a transaction however it ends.
        check_instances(self.db, lambda db: any(hook is on_commit for _, hook, *_ in db.run_on_commit))
        return True

    def transaction_probe(self) -> Callable[[], bool] | None:
        return probe_of(self.db)

    async def after_work(self) -> None:
        if self.db.get_rollback():
            raise LeftTransactionError

    async def commit(self) -> None:
        self._begun = False
        self._block.close()

    async def rollback(self) -> None:
        if not self._begun:
            return
        leave, self.must_leave, self._begun = self.must_leave, False, False
        with self._block:
            self.db.set_rollback(True)
            if leave:
                first_column(self.db.connection.cursor(), MYSQL_ROLLBACK)

    def disconnect(self) -> None:
        self.db.close()

    def retire(self) -> None:
        if not self.mysql:
            # With the option `pool`, Django would only return the connection.
            self.db.connection.close()
        self.disconnect()

    def kill_after(self, delay: float, kill: str) -> Callable[[], object]:
        return start_timer(delay, killer(self.db.connection, self.db.copy, kill))
