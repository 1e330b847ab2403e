"""Keeps SQLAlchemy's version check for an entity whose other columns the guard has reloaded.

The program may have computed a value from the entity's old columns, and relies on the flush to report the conflict. The
entity therefore keeps its old version, which makes every UPDATE of it fail.

That alone is not enough. Suppose that two writers both read a counter of 4, and assign 5. After the reload, the second
assignment looks like no change, so SQLAlchemy would send no UPDATE. This module makes it send one.
"""

import sys
from typing import Any
from weakref import WeakSet

from .entities import Loaded, version_name
from .mutable_values import equal
from .support import warn_once

# The key in an entity's `info` for its columns and references, as they were at the version that it keeps.
_OLD_VALUES = "fencepost.old_values"
_watched_sessions: WeakSet[Any] = WeakSet()


def keep_old_version(session: Any, loaded: Loaded, old_references: dict[str, Any]) -> None:
    """Undoes the reload of the entity's version."""
    entity, state, values = loaded
    name = version_name(state)
    assert name is not None
    sys.modules["sqlalchemy.orm.attributes"].set_committed_value(entity, name, values[name])
    _remember(session, state, values | old_references)
    warn_once(
        f"Another writer has changed the version of an entity of the class {state.class_.__name__}. The guard has "
        "reloaded only its other columns, so a change raises StaleDataError. To change it, first call session.refresh "
        "in the block."
    )


def _remember(session: Any, state: Any, values: dict[str, Any]) -> None:
    # After an earlier reload, `values` are already newer than the version.
    state.info[_OLD_VALUES] = values | _values_at_version(state)
    if session not in _watched_sessions:
        _watched_sessions.add(session)
        sys.modules["sqlalchemy.event"].listen(session, "before_flush", _force_updates)


def _values_at_version(state: Any) -> dict[str, Any]:
    """Returns nothing if the entity has loaded a newer version since, for example through `refresh`."""
    values, name = state.info.get(_OLD_VALUES, {}), version_name(state)
    return values if name in values and values[name] == state.dict.get(name) else {}


def _force_updates(session: Any, *_: object) -> None:
    # `dirty` also lists an entity that was only assigned the value that it already had.
    for entity in session.dirty:
        state = sys.modules["sqlalchemy"].inspect(entity)
        old_values = _values_at_version(state)
        changed = {name for name, old in old_values.items() if not equal(old, state.dict.get(name, old))}
        was_assigned = not changed <= state.unmodified or not changed.isdisjoint(_keys_of_assigned_references(state))
        if was_assigned:
            for name in changed.intersection(state.mapper.column_attrs.keys()):
                sys.modules["sqlalchemy.orm.attributes"].flag_modified(entity, name)


def _keys_of_assigned_references(state: Any) -> set[str]:
    """An assigned reference sets its foreign key only in the flush, so until then that key counts as unmodified."""
    mapper = state.mapper
    assigned = [each for each in mapper.relationships if not each.uselist and each.key not in state.unmodified]
    columns = {column for each in assigned for column in each.local_columns}
    return {each.key for each in mapper.column_attrs if not columns.isdisjoint(each.columns)}
