"""The driver for Django."""

import contextlib
import functools
import importlib
from collections.abc import Callable, Mapping, Sequence
from contextvars import ContextVar
from typing import Any

from .._errors import LeftTransactionError, OpenTransactionError, StaleInstanceError
from .driver import MYSQL_ROLLBACK, Driver, first_column, is_mysql, killer, notices_commit, start_timer, with_commit
from .grant import Grant
from .support import is_a

# The domains and tokens of the running blocks, by the alias of their database.
_tokens: ContextVar[Mapping[str, frozenset[tuple[str, int]]]] = ContextVar("fencepost_tokens")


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
        blocks = self.db.atomic_blocks
        self.in_test = bool(blocks) and all(map(from_test_case, blocks))
        if not self.in_test and not self.db.get_autocommit():
            raise OpenTransactionError

    async def begin(self) -> None:
        self._block.enter_context(importlib.import_module("django.db.transaction").atomic(self.db.alias))
        self._begun = True

    async def query(self, sql: str, *values: object) -> list[Any]:
        return first_column(self.db.cursor(), sql, values)

    async def before_work(self, grants: Sequence[Grant]) -> None:
        _watch_instances()
        outer = _tokens.get({})
        self._block.callback(_tokens.set, outer)
        _tokens.set({**outer, self.db.alias: frozenset((grant.domain, grant.token) for grant in grants)})

    async def after_work(self) -> None:
        if self.db.needs_rollback:
            raise LeftTransactionError

    async def finish(self, sql: str, *values: object) -> None:
        if not self.in_test and notices_commit(self.db.connection):
            sql, values = with_commit(sql, *values), ()
        await super().finish(sql, *values)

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

    def kill_after(self, delay: float, kill: str) -> Callable[[], object]:
        return start_timer(delay, killer(self.db.connection, self.db.copy, kill))


@functools.cache
def _watch_instances() -> None:
    """Django keeps no list of its instances, so a block cannot refresh them. It rejects the save of an old one."""
    models = importlib.import_module("django.db.models")
    refresh = models.Model.refresh_from_db

    # Django has no signal for a refresh.
    @functools.wraps(refresh)
    def refresh_from_db(self: Any, using: Any = None, fields: Any = None, *more: Any, **named: Any) -> None:
        refresh(self, using, fields, *more, **named)
        if fields is None:
            _mark(self)

    models.Model.refresh_from_db = refresh_from_db
    models.signals.post_init.connect(_mark)
    models.signals.pre_save.connect(_check)


def _mark(instance: Any, **_: object) -> None:
    if tokens := _tokens.get(None):
        instance._state.fencepost_tokens = tokens


def _check(instance: Any, using: str, **_: object) -> None:
    if not (tokens := _tokens.get({}).get(using)):
        return
    state = instance._state
    if state.adding or instance.pk is None:
        _mark(instance)
    elif state.db != using or not tokens.issubset(getattr(state, "fencepost_tokens", {}).get(using, ())):
        raise StaleInstanceError(
            f"{instance._meta.label} {instance.pk} was not loaded from the database {using!r} under this lease, so "
            "saving it could undo a write of the previous holder. Inside fenced, query it again or call "
            "refresh_from_db() without fields, and then change it."
        )
