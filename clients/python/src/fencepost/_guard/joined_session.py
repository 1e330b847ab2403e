"""What `fence` does for a SQLAlchemy session, whose transaction and entities belong to the caller."""

import sys
from typing import Any
from weakref import WeakSet

from .driver import is_mysql
from .entities import Loaded, loaded_entities, try_reload
from .repeated_reload import others_than, reload_again
from .session_tokens import tokens_of
from .sqlalchemy import connections_of
from .support import warn_once

_SNAPSHOT = "select current_setting('transaction_isolation'), current_setting('fencing.old_snapshot', true)"
_OLD_ENTITIES = (
    "The session holds entities that were loaded before fence, and changing one can undo a write of the previous "
    "holder. Use fenced, or call expire_all() after fence."
)
_NO_RELOAD = (
    "On MySQL and MariaDB, fence reloads no entity, so changing one can undo another write under this lease. Use "
    "fenced, or pass reload_once=True if their rows change only through these entities."
)

_fenced_transactions: WeakSet[Any] = WeakSet()
_watched_sessions: WeakSet[Any] = WeakSet()


def warn_of_other_binds(session: Any) -> None:
    _fenced_transactions.add(session.get_transaction())
    if session not in _watched_sessions:
        _watched_sessions.add(session)
        sys.modules["sqlalchemy.event"].listen(session, "after_begin", _check_binds)
    _check_binds(session)


def _check_binds(session: Any, *_: object) -> None:
    if session.get_transaction() in _fenced_transactions and len(connections_of(session) or ()) > 1:
        warn_once(
            "fence covers only the default bind of a session, but this transaction uses several. "
            "Use a separate session for each engine that the lease guards."
        )


def refresh_entities(session: Any, domain: object, token: object, *, reload_once: bool) -> None:
    """Reloads the session's entities. With `reload_once`, it skips those that were loaded under the token."""
    connection, seen = session.connection(), tokens_of(session)
    tokens = [(connection.engine, domain, token)]
    first = not seen.knows(tokens)
    older = loaded_entities(session, connection.engine, seen.older(session, everything=first or seen.written))
    newer = [] if reload_once else _unversioned(others_than(older, session, connection.engine))
    seen.written = False
    # A savepoint's raise can be rolled back although the transaction commits.
    seen.remember([] if session.in_nested_transaction() else tokens, committed=False)
    entities = _unversioned(older)
    seen.incomplete |= len(entities) < len(older)
    if not entities and not newer:
        return
    # On MySQL, a read would fix the snapshot, and a later fence of another domain would miss its holder's last commit.
    if not is_mysql(connection.dialect.name):
        isolation, old_snapshot = connection.exec_driver_sql(_SNAPSHOT).one()
        if old_snapshot == "on" or (first and isolation != "read committed"):
            seen.suspects.update(each.state for each in entities)
        # A transaction with an old snapshot can commit its raise only if it uses no table.
        if old_snapshot == "on":
            return
        reload_again(session, connection, newer)
        if not entities or try_reload(session, connection, entities):
            return
    seen.incomplete |= bool(entities)
    warn_once(_OLD_ENTITIES if entities else _NO_RELOAD)


def _unversioned(entities: list[Loaded]) -> list[Loaded]:
    """A reloaded version would hide the conflict that the caller expects it to report."""
    return [each for each in entities if each.state.mapper.version_id_col is None]
