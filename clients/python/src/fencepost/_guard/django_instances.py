"""Rejects the save of a Django instance from outside the fenced transaction.

Django keeps no list of its instances, so each one records the transaction that has loaded it. For that, the first
guarded block of a process connects to the signals `post_init` and `pre_save`. It also wraps `refresh_from_db`,
`bulk_update`, `bulk_create` and the iteration over a query's models.
"""

import functools
import importlib
import uuid
from collections.abc import Callable, Iterable, Iterator
from contextvars import ContextVar
from typing import Any, NamedTuple
from weakref import WeakKeyDictionary

from .._errors import StaleInstanceError


class _FencedTransaction(NamedTuple):
    mark: str
    """Unique across processes, because a cache pickles it with the instance."""
    is_open: Callable[[Any], bool]


# The latest fenced transaction of each connection.
_latest: WeakKeyDictionary[Any, _FencedTransaction] = WeakKeyDictionary()
# The mark of the transaction that ran the query whose instance is being built.
_building: ContextVar[str | None] = ContextVar("fencepost_building", default=None)


def check_instances(connection: Any, is_open: Callable[[Any], bool]) -> None:
    """Checks the saves on this connection for as long as `is_open(connection)` is true."""
    _install()
    _latest[connection] = _FencedTransaction(uuid.uuid4().hex, is_open)


def probe_of(connection: Any) -> Callable[[], bool]:
    """Returns a test of whether the connection's current fenced transaction is still open."""
    return functools.partial(_latest[connection].is_open, connection)


def stop_checking(connection: Any) -> None:
    _latest.pop(connection, None)


def _current_mark(alias: str) -> str | None:
    connection = importlib.import_module("django.db").connections[alias]
    transaction = _latest.get(connection)
    return transaction.mark if transaction and transaction.is_open(connection) else None


@functools.cache
def _install() -> None:
    """Django has no signal for a refresh, for the start of a query, or for a bulk operation."""
    models = importlib.import_module("django.db.models")
    # A library such as FieldTracker gives a model a method that calls the original, and not `super()`.
    for model in _with_subclasses(models.Model):
        if "refresh_from_db" in vars(model):
            model.refresh_from_db = _marking_refresh(model.refresh_from_db)
    for iterable in models.query.ModelIterable, models.query.RawModelIterable:
        iterable.__iter__ = _marking_query(iterable.__iter__)
    # `bulk_create` overwrites rows with `update_conflicts`.
    for name in "bulk_update", "bulk_create":
        setattr(models.QuerySet, name, _checking_bulk(getattr(models.QuerySet, name)))
    models.signals.post_init.connect(_mark_if_queried)
    models.signals.pre_save.connect(_before_save)


def _with_subclasses(model: Any) -> set[Any]:
    return {model}.union(*map(_with_subclasses, model.__subclasses__()))


def _marking_refresh(refresh: Callable[..., object]) -> Callable[..., object]:
    @functools.wraps(refresh)
    def refresh_from_db(self: Any, *arguments: object, **named: object) -> object:
        result = refresh(self, *arguments, **named)
        fields = arguments[1] if len(arguments) > 1 else named.get("fields")
        if fields is None and self._state.db is not None:
            self._state.fencepost_mark = _current_mark(self._state.db)
        return result

    return refresh_from_db


def _marking_query(iterate: Callable[[Any], Iterator[Any]]) -> Callable[[Any], Iterator[Any]]:
    @functools.wraps(iterate)
    def instances(self: Any) -> Iterator[Any]:
        # This line and the query both run when the first instance is fetched. Later ones may be fetched much later.
        mark, rows = _current_mark(self.queryset.db), iterate(self)
        if mark is None:
            yield from rows
            return
        while (instance := _build_next(rows, mark)) is not None:
            yield instance

    return instances


def _build_next(rows: Iterator[Any], mark: str) -> Any:
    """The signal `post_init` also reaches the instances of `select_related`."""
    previous = _building.set(mark)
    try:
        return next(rows, None)
    finally:
        _building.reset(previous)


def _mark_if_queried(instance: Any, **_: object) -> None:
    if mark := _building.get():
        instance._state.fencepost_mark = mark


def _checking_bulk(store: Callable[..., object]) -> Callable[..., object]:
    @functools.wraps(store)
    def checked(self: Any, objs: Iterable[Any], *arguments: object, **named: object) -> object:
        instances = list(objs)
        # Both methods begin with this assignment, which makes `db` ask the routers for a write.
        self._for_write = True
        _check(instances, self.db)
        return store(self, instances, *arguments, **named)

    return checked


def _before_save(instance: Any, using: str, **_: object) -> None:
    _check([instance], using)


def _check(instances: list[Any], alias: str) -> None:
    if (mark := _current_mark(alias)) is None:
        return
    for instance in instances:
        # A router may send a query to another database than the one that it has named to `_marking_query`.
        is_from_here = instance._state.db in (None, alias)
        if instance._state.adding or instance.pk is None:
            instance._state.fencepost_mark = mark
        elif not is_from_here or getattr(instance._state, "fencepost_mark", None) != mark:
            raise StaleInstanceError(
                f"{instance._meta.label} {instance.pk} was not loaded from the database {alias!r} in this fenced "
                "transaction, so saving it could undo another write. Inside the transaction, query it again or call "
                "refresh_from_db() without fields, and then change it."
            )
