"""Reloads the entities of a SQLAlchemy session, whose queries never overwrite a value that is already loaded.

Expiring them would not do: an expired attribute raises in an `AsyncSession`, with `lazy="raise"`, and after `close()`.
"""

import sys
from collections import defaultdict
from collections.abc import Iterable
from typing import Any, NamedTuple

_BATCH = 500


class Loaded(NamedTuple):
    """An entity, and its attributes that are loaded and unchanged."""

    entity: Any
    state: Any
    values: dict[str, Any]


def loaded_entities(session: Any, engine: Any, states: Iterable[Any]) -> list[Loaded]:
    found = []
    for state in states:
        entity, mapper = state.object, state.mapper
        # Only the caller's own query can compute a `query_expression`.
        names = [each.key for each in mapper.column_attrs if ("query_expression", True) not in each.strategy_key]
        # A changed foreign key does not mark its relationship as changed.
        if not state.modified:
            names += [each.key for each in mapper.relationships if each.lazy not in ("dynamic", "write_only")]
        values = {name: state.dict[name] for name in state.unmodified_intersection(names) if name in state.dict}
        if values and session.get_bind(mapper).engine is engine:
            found.append(Loaded(entity, state, values))
    return found


def reload(session: Any, entities: list[Loaded]) -> None:
    """The attributes of a deleted row stay expired."""
    sql, orm = sys.modules["sqlalchemy"], sys.modules["sqlalchemy.orm"]
    groups = defaultdict(list)
    for entity, state, values in entities:
        session.expire(entity, list(values))
        groups[state.mapper, frozenset(values)].append(state.identity)
    with session.no_autoflush:
        for (mapper, names), keys in groups.items():
            options = [
                (orm.selectinload if name in mapper.relationships else orm.undefer)(mapper.attrs[name].class_attribute)
                for name in names
            ]
            for at in range(0, len(keys), _BATCH):
                wanted = sql.tuple_(*mapper.primary_key).in_(keys[at : at + _BATCH])
                session.execute(sql.select(mapper).where(wanted).options(*options)).unique().all()
