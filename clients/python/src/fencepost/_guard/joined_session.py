"""What `fence` does for a SQLAlchemy session, whose transaction and entities belong to the caller."""

import sys
from typing import Any
from weakref import WeakKeyDictionary, WeakSet

from .driver import is_mysql
from .entities import loaded_entities, reload
from .sqlalchemy import connections_of
from .support import warn_once

_SNAPSHOT = "select current_setting('transaction_isolation'), current_setting('fencing.old_snapshot', true)"
_OLD_ENTITIES = (
    "The session holds entities that were loaded before fence, and changing one can undo a write of the previous "
    "holder. Use fenced, or call expire_all() after fence."
)

_fenced_transactions: WeakSet[Any] = WeakSet()


def warn_of_other_binds(session: Any) -> None:
    _fenced_transactions.add(session.get_transaction())
    if _check_binds not in session.dispatch.after_begin:
        sys.modules["sqlalchemy.event"].listen(session, "after_begin", _check_binds)
    _check_binds(session)


def _check_binds(session: Any, *_: object) -> None:
    if session.get_transaction() in _fenced_transactions and len(connections_of(session)) > 1:
        warn_once(
            "fence covers only the default bind of a session, but this transaction uses several. "
            "Use a separate session for each engine that the lease guards."
        )


def refresh_entities(session: Any, token: tuple[object, object]) -> None:
    """Reloads what the session has loaded before the fence. `token` includes the domain."""
    connection = session.connection()
    # A loop with one transaction for each entity must not reload all of them each time.
    fresh = session.info.setdefault("fencepost.fresh", WeakKeyDictionary())
    states = [state for state in session.identity_map.all_states() if fresh.get(state) != token]
    # A reloaded version would hide the conflict that the caller expects it to report.
    states = [state for state in states if state.mapper.version_id_col is None]
    entities = loaded_entities(session, connection.engine, states)
    if not entities:
        return
    if is_mysql(connection.dialect.name):
        # A read would fix the snapshot, and a later fence of another domain would then miss its holder's last commit.
        warn_once(_OLD_ENTITIES)
        return
    isolation, old_snapshot = connection.exec_driver_sql(_SNAPSHOT).one()
    # Such a transaction can commit its raise only if it uses no table.
    if old_snapshot == "on":
        return
    try:
        with connection.begin_nested():
            reload(session, entities)
    except Exception:
        if connection.invalidated:
            raise
        # For example, the caller sets the tenant's schema or role only after the fence.
        warn_once(_OLD_ENTITIES)
    for entity, state, values in entities:
        # The caller may still read the entity of a deleted row. The flag makes `get` ask the database.
        for name in values.keys() - state.dict.keys():
            sys.modules["sqlalchemy.orm.attributes"].set_committed_value(entity, name, values[name])
            state.expired = True
        if isolation == "read committed":
            fresh[state] = token
