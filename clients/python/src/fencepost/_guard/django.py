"""The driver for Django."""

import contextlib
import importlib
from collections.abc import Callable, Sequence
from typing import Any

from .._errors import LeftTransactionError, OpenTransactionError
from .django_instances import checking_instances
from .driver import MYSQL_ROLLBACK, Driver, first_column, is_mysql, killer, start_timer
from .grant import Grant
from .open_transaction import in_transaction, reject_locked_tables, reject_mysql_transaction
from .support import is_a


def is_django(db: object) -> bool:
    return is_a(db, "django.utils.connection", "ConnectionProxy") or is_a(
        db, "django.db.backends.base.base", "BaseDatabaseWrapper"
    )


def from_test_case(atomic: object) -> bool:
    return getattr(atomic, "_from_testcase", False)


class Django(Driver):
    def __init__(self, db: Any) -> None:
        # In the timer's thread, a proxy would stand for another connection.
        super().__init__(importlib.import_module("django.db").connections[db.alias])
        self.mysql = is_mysql(db.vendor)
        self._block = contextlib.ExitStack()
        self._begun = False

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

    async def before_work(self, grants: Sequence[Grant]) -> None:
        self._block.enter_context(checking_instances(self.db.alias, grants))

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
