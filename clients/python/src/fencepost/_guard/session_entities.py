"""Ensures that a SQLAlchemy session has read each of its entities' values after the fence.

A query never overwrites a loaded value. Reloading or expiring it would hide a conflict from the version check.
"""

import functools
import gc
import sys
from collections.abc import Callable, Iterable
from typing import Any
from weakref import WeakKeyDictionary, WeakSet

from .._errors import StaleInstanceError, UnsafeUseError

_NEW_SESSION = (
    "Use a new session, as in `with fencepost.fenced(session_factory, lease) as session:`, and load the entity again "
    "inside each block, because a block stores no change to an entity from elsewhere."
)


def has_pending_changes(session: Any) -> bool:
    return bool(session.new or session.deleted or any(map(session.is_modified, session.dirty)))


def reject_loaded_values(session: Any) -> None:
    if _loaded_class(session) is None:
        return
    # The session refers to its entities weakly, so it also lists those that only await the collector.
    gc.collect()
    if name := _loaded_class(session):
        raise StaleInstanceError(
            f"The session holds an entity of the class {name} that was loaded before the fence, so it may miss a write "
            f"of the previous holder. {_NEW_SESSION} Or first call session.expunge_all(), and load it again afterwards."
        )


def _loaded_class(session: Any) -> str | None:
    for state in session.identity_map.all_states():
        if not state.dict.keys().isdisjoint(state.mapper.attrs.keys()):
            return str(state.class_.__name__)
    return None


def other_bind_error() -> UnsafeUseError:
    return UnsafeUseError(
        "The fence covers only the session's default bind, but the transaction uses another one. "
        "Use a separate session for each engine."
    )


class _FencedTransaction:
    def __init__(self, session: Any, connection: Any, on_commit: Callable[[], None] | None) -> None:
        self.connection = connection
        self.on_commit = on_commit
        self.has_other_bind = False
        self._expired = WeakSet(session.identity_map.all_states())
        # SQLAlchemy numbers its queries in order, but has no public way to tell which one has built an entity.
        self._first_query = sys.modules["sqlalchemy.orm.loading"]._new_runid()

    def is_from_earlier_query(self, state: Any) -> bool:
        """A result builds its entities when it is read, which can be long after its query."""
        return state.runid is not None and state.runid < self._first_query and state not in self._expired


_fenced: WeakKeyDictionary[Any, _FencedTransaction] = WeakKeyDictionary()
_listened: WeakSet[Any] = WeakSet()


def watch_transaction(session: Any, connection: Any, on_commit: Callable[[], None] | None = None) -> None:
    """Rejects entities from outside and other binds, until the session's transaction ends."""
    if session not in _listened:
        _listened.add(session)
        # These stay, because a listener cannot remove itself at the end of the transaction.
        for name, listener in _LISTENERS.items():
            sys.modules["sqlalchemy.event"].listen(session, name, listener)
    if session in _fenced:
        on_commit = _both(_fenced[session].on_commit, on_commit)
    else:
        # These two have no event. `_merge` serves `merge`, its cascades, and the recipe for a query cache.
        session._merge = functools.partial(_merge, session, session._merge)
        session.bulk_save_objects = functools.partial(_bulk_save_objects, session, session.bulk_save_objects)
    _fenced[session] = _FencedTransaction(session, connection, on_commit)


def _both(*hooks: Callable[[], None] | None) -> Callable[[], None]:
    def call_all() -> None:
        for hook in filter(None, hooks):
            hook()

    return call_all


def _state_of(entity: Any) -> Any:
    return sys.modules["sqlalchemy"].inspect(entity)


def _reject_if_from_outside(session: Any, state: Any) -> None:
    is_new = state.key is None
    if is_new or (state.session is session and not _fenced[session].is_from_earlier_query(state)):
        return
    raise StaleInstanceError(
        f"An entity of the class {state.class_.__name__} was loaded outside this fenced transaction, so storing it "
        "could undo a write of the previous holder. Query it again inside, for example with session.get, and change "
        "that entity."
    )


def _merge(session: Any, merge: Callable[..., Any], state: Any, *arguments: object, **named: object) -> Any:
    _reject_if_from_outside(session, state)
    return merge(state, *arguments, **named)


def _bulk_save_objects(
    session: Any, save: Callable[..., None], objects: Iterable[Any], *arguments: object, **named: object
) -> None:
    entities = list(objects)
    for entity in entities:
        _reject_if_from_outside(session, _state_of(entity))
    save(entities, *arguments, **named)


def _before_attach(session: Any, entity: Any) -> None:
    if session in _fenced:
        _reject_if_from_outside(session, _state_of(entity))


def _before_flush(session: Any, *_: object) -> None:
    if session in _fenced:
        for entity in (*session.dirty, *session.deleted):
            _reject_if_from_outside(session, _state_of(entity))


def _after_begin(session: Any, transaction: Any, connection: Any) -> None:
    if (fenced := _fenced.get(session)) and connection is not fenced.connection:
        fenced.has_other_bind = True
        raise other_bind_error()


def _before_commit(session: Any) -> None:
    # The session keeps the other connection if the caller has caught the error.
    if (fenced := _fenced.get(session)) and fenced.has_other_bind:
        raise other_bind_error()


def _after_commit(session: Any) -> None:
    if (fenced := _fenced.get(session)) and fenced.on_commit and not session.in_nested_transaction():
        fenced.on_commit()


def _forget_transaction(session: Any, transaction: Any) -> None:
    if transaction.parent is None and session in _fenced:
        del _fenced[session], session._merge, session.bulk_save_objects


_LISTENERS = {
    "before_attach": _before_attach,
    "before_flush": _before_flush,
    "after_begin": _after_begin,
    "before_commit": _before_commit,
    "after_commit": _after_commit,
    "after_transaction_end": _forget_transaction,
    # SQLAlchemy reports no end of a transaction if a cancellation interrupts its close.
    "after_transaction_create": _forget_transaction,
}
