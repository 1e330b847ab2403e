"""Reloads the entities of a SQLAlchemy session, whose queries never overwrite a value that is already loaded.

Expiring them would not do: an expired attribute raises in an `AsyncSession`, with `lazy="raise"`, and after `close()`.
"""

import operator
import sys
from collections import defaultdict
from collections.abc import Iterable
from typing import Any, NamedTuple

from .driver import is_mysql
from .mutable_values import note_stored
from .sql_errors import CONTENTION, diagnosis
from .support import warn_once

_BATCH = 500
_QUERY_EXPRESSION = ("query_expression", True)


class Loaded(NamedTuple):
    """An entity, and its columns that are loaded and unchanged."""

    entity: Any
    state: Any
    values: dict[str, Any]


def loaded_entities(session: Any, engine: Any, entities: Iterable[Any]) -> list[Loaded]:
    found = []
    for entity in entities:
        state = sys.modules["sqlalchemy"].inspect(entity)
        mapper = state.mapper
        has_loaded_values = not state.dict.keys().isdisjoint(mapper.attrs.keys())
        if has_loaded_values and session.get_bind(mapper).engine is engine:
            names = [each.key for each in mapper.column_attrs if each.key in state.dict and not _needs_query(each)]
            values = {name: state.dict[name] for name in state.unmodified_intersection(names)}
            found.append(Loaded(entity, state, values))
    return found


def _needs_query(attribute: Any) -> bool:
    """Whether only the caller's query can compute it. SQLAlchemy has no public mark for a `query_expression`."""
    if isinstance(attribute.columns[0], sys.modules["sqlalchemy"].Column):
        return False
    return _QUERY_EXPRESSION in getattr(attribute, "strategy_key", [_QUERY_EXPRESSION])


def reload(session: Any, entities: list[Loaded], *, warns: bool = True) -> None:
    """Reloads columns, follows changed foreign keys, and warns of the rest. A deleted row's columns stay expired."""
    orm = sys.modules["sqlalchemy.orm"]
    _load(session, orm.undefer, [(each, list(each.values)) for each in entities])
    moved = []
    for each in entities:
        row_was_found = each.values.keys() <= each.state.dict.keys()
        if row_was_found:
            moved.append((each, _moved_references(each)))
            note_stored(each.state, each.values)
            if warns:
                _warn_of_the_rest(each)
                _warn_of_new_version(each)
        else:
            # The flag makes `get` ask the database.
            each.state.expired = True
    _load(session, orm.selectinload, moved)


def try_reload(session: Any, connection: Any, entities: list[Loaded], *, warns: bool = True) -> bool:
    """Works like `reload`, but keeps the values that it cannot read. Returns False if a query has failed."""
    savepoint = connection.begin_nested()
    try:
        reload(session, entities, warns=warns)
    except Exception as error:
        # On MySQL, a deadlock ends the whole transaction.
        if connection.invalidated or (is_mysql(connection.dialect.name) and diagnosis(error)[0] in CONTENTION):
            raise
        # For example, the caller sets the tenant's schema or role only after the fence.
        savepoint.rollback()
        return False
    finally:
        for entity, state, values in entities:
            # The caller may still read the entity of a deleted row. The flag makes `get` ask the database.
            unread = values.keys() - state.dict.keys()
            for name in unread:
                sys.modules["sqlalchemy.orm.attributes"].set_committed_value(entity, name, values[name])
            if unread:
                state.expired = True
                # Without these names, `get` would refresh everything, even unsaved changes and collections.
                state.expired_attributes.update(unread)
    savepoint.commit()
    return True


def version_name(state: Any) -> str | None:
    """Returns the attribute with which SQLAlchemy detects another writer, if the entity has one."""
    column = state.mapper.version_id_col
    names = (each.key for each in state.mapper.column_attrs if any(column is mapped for mapped in each.columns))
    return next(names, None)


def has_new_version(loaded: Loaded) -> bool:
    """Whether a reload has changed the entity's version."""
    _, state, before = loaded
    name = version_name(state)
    return name in before and before[name] != state.dict.get(name)


def _load(session: Any, option: Any, attributes: list[tuple[Loaded, list[str]]]) -> None:
    sql, groups = sys.modules["sqlalchemy"], defaultdict(list)
    for (entity, state, _), names in attributes:
        if names:
            session.expire(entity, names)
            groups[state.mapper, frozenset(names)].append(state.identity)
    with session.no_autoflush:
        for (mapper, group), keys in groups.items():
            options = [option(mapper.attrs[name].class_attribute) for name in group]
            for at in range(0, len(keys), _BATCH):
                wanted = sql.tuple_(*mapper.primary_key).in_(keys[at : at + _BATCH])
                session.execute(sql.select(mapper).where(wanted).options(*options)).unique().all()


def _foreign_key(loaded: Loaded, relationship: Any) -> list[str]:
    """Returns the attributes that determine a many-to-one reference, if all of them are reloaded."""
    if relationship.direction is not sys.modules["sqlalchemy.orm.interfaces"].MANYTOONE:
        return []
    columns = relationship.local_columns
    names = [each.key for each in loaded.state.mapper.column_attrs if not columns.isdisjoint(each.columns)]
    return names if all(name in loaded.values for name in names) else []


def _follows_key(loaded: Loaded, relationship: Any) -> bool:
    """Whether a reference can change only with its reloaded foreign key, because its join has no further condition."""
    join, column = relationship.primaryjoin, sys.modules["sqlalchemy"].Column
    terms = join.clauses if getattr(join, "operator", None) is operator.and_ else [join]
    return len(terms) == len(_foreign_key(loaded, relationship)) and all(
        getattr(term, "operator", None) is operator.eq and all(isinstance(side, column) for side in term.get_children())
        for term in terms
    )


def _moved_references(loaded: Loaded) -> list[str]:
    _, state, before = loaded
    return [
        each.key
        for each in state.mapper.relationships
        if each.key in state.dict
        and each.key in state.unmodified
        and any(before[name] != state.dict[name] for name in _foreign_key(loaded, each))
    ]


def _warn_of_the_rest(loaded: Loaded) -> None:
    """SQLAlchemy does not record the filter with which a collection was loaded, so no query can repeat it."""
    _, state, values = loaded
    columns, relationships = state.mapper.column_attrs, state.mapper.relationships
    kept = [each for each in columns if each.key not in values and state.dict.get(each.key) is not None]
    kept += [each for each in relationships if each.key in state.dict and not _follows_key(loaded, each)]
    for each in kept:
        warn_once(
            f"{each} was loaded or changed before the fence, and cannot be reloaded exactly, so it may miss a write of "
            "the previous holder. Query it after the fence, with populate_existing, or expire it before."
        )


def _warn_of_new_version(loaded: Loaded) -> None:
    if has_new_version(loaded):
        warn_once(
            f"fenced has reloaded an entity of the class {loaded.state.class_.__name__} with a newer version, so its "
            "version column cannot reject a value that was computed before the fence. Compute new values inside the "
            "block."
        )
