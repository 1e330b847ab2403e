"""Finds a change inside a value such as a JSON dict, of which SQLAlchemy learns only from a later `flag_modified`."""

import contextlib
import copy
import sys
from collections.abc import Hashable, Iterable
from typing import Any
from weakref import WeakKeyDictionary, WeakSet

# For the state of each entity, copies of the mutable values that it has last read from its row or written to it.
_stored: WeakKeyDictionary[Any, dict[str, Any]] = WeakKeyDictionary()
_watched_sessions: WeakSet[Any] = WeakSet()


def watch(session: Any) -> None:
    if session not in _watched_sessions:
        _watched_sessions.add(session)
        listen = sys.modules["sqlalchemy.event"].listen
        listen(session, "loaded_as_persistent", _on_load)
        listen(session, "after_flush", _on_flush)


def note_stored(state: Any, names: Iterable[str]) -> None:
    """Records that these attributes have the values of their row, if the entity's session is watched."""
    for name in names:
        value = state.dict.get(name)
        is_mutable = not isinstance(value, Hashable)
        if is_mutable and state.session in _watched_sessions:
            # A value without a copy counts as changed.
            with contextlib.suppress(Exception):
                _stored.setdefault(state, {})[name] = copy.deepcopy(value)


def may_be_changed(state: Any, name: str) -> bool:
    value = state.dict.get(name)
    return not isinstance(value, Hashable) and not equal(value, _stored.get(state, {}).get(name))


def equal(one: object, other: object) -> bool:
    try:
        return one is other or bool(one == other)
    except Exception:
        # For example, the comparison of two NumPy arrays has no truth value.
        return False


def _on_load(session: Any, entity: Any) -> None:
    state = sys.modules["sqlalchemy"].inspect(entity)
    note_stored(state, state.mapper.column_attrs.keys())


def _on_flush(session: Any, context: Any) -> None:
    for state in map(sys.modules["sqlalchemy"].inspect, [*session.new, *session.dirty]):
        columns = state.mapper.column_attrs.keys()
        note_stored(state, [name for name in columns if state.attrs[name].history.added])
