"""Finds the entities that a SQLAlchemy session has loaded before a token.

While a fence accepts a token, no other holder has written since that token's first commit. Whatever the session has
queried since then can therefore miss only the writes of its own holder, which repeated_reload.py covers.
"""

import sys
from collections.abc import Hashable, Sequence
from itertools import islice
from typing import Any
from weakref import WeakKeyDictionary, WeakSet

# A long-lived session may take a lease for each order. A forgotten token only costs another reload.
_MAX_TOKENS = 1_000


class SessionTokens:
    def __init__(self, session: Any) -> None:
        self.suspects: WeakSet[Any] = WeakSet()
        """The states of the entities that may be older than the known tokens."""
        self.incomplete = False
        """Whether `fence` has skipped entities that `fenced` can reload."""
        self.written = False
        """Whether `write` has changed rows since the last reload."""
        self._visited: WeakKeyDictionary[Any, Hashable] = WeakKeyDictionary()
        self._last_older_query = 0
        self._known: dict[Hashable, None] = {}
        self._uncommitted: list[Hashable] = []
        listen = sys.modules["sqlalchemy.event"].listen
        listen(session, "detached_to_persistent", self._on_attach)
        listen(session, "deleted_to_persistent", self._on_attach)
        listen(session, "after_commit", self._on_commit)
        listen(session, "after_transaction_end", self._on_end)

    def knows(self, tokens: Sequence[Hashable]) -> bool:
        return all(token in self._known for token in tokens)

    def older(self, session: Any, *, everything: bool) -> list[Any]:
        if everything:
            states = session.identity_map.all_states()
            self._last_older_query = max([self._last_older_query, *(_query_of(state) or 0 for state in states)])
            self._visited.update({state: state.identity_key for state in states})
            return list(session.identity_map.values())
        for state in self._newcomers(session.identity_map):
            self._visited[state] = state.identity_key
            if (query := _query_of(state)) is not None and query <= self._last_older_query:
                self.suspects.add(state)
        return [state.object for state in self.suspects if state.persistent and state.session is session]

    def _newcomers(self, identity_map: Any) -> list[Any]:
        """`yield_per` builds entities long after their query, and tells only the listeners from before that query.

        The map keeps the order of insertion. Its end is copied, because the garbage collector removes entries.
        """
        inspect, count = sys.modules["sqlalchemy"].inspect, 1
        while True:
            keys = list(islice(reversed(identity_map.keys()), count))
            states = [inspect(entity) for entity in map(identity_map.get, keys) if entity is not None]
            new = [state for state in states if self._visited.get(state) != state.identity_key]
            reached_visited = len(new) < len(states)
            reached_start = len(keys) < count
            if reached_visited or reached_start:
                return new
            count *= 2

    def remember(self, tokens: Sequence[Hashable], *, committed: bool) -> None:
        self.suspects.clear()
        for token in tokens:
            if not committed and token not in self._known:
                self._uncommitted.append(token)
            self._known[token] = None
        while len(self._known) > max(_MAX_TOKENS, len(tokens)):
            del self._known[next(iter(self._known))]

    def _on_attach(self, session: Any, entity: Any) -> None:
        state = sys.modules["sqlalchemy"].inspect(entity)
        self.suspects.add(state)
        self._visited.pop(state, None)

    def _on_commit(self, session: Any) -> None:
        if not session.in_nested_transaction():
            self._uncommitted.clear()

    def _on_end(self, session: Any, transaction: Any) -> None:
        # After the rollback of a raise, the previous holder can write again.
        while transaction.parent is None and self._uncommitted:
            self._known.pop(self._uncommitted.pop(), None)


def _query_of(state: Any) -> int | None:
    """SQLAlchemy numbers its queries in order, but does not document it. Without a number, a query counts as older."""
    return getattr(state, "runid", 0)


_sessions: WeakKeyDictionary[Any, SessionTokens] = WeakKeyDictionary()


def tokens_of(session: Any) -> SessionTokens:
    if session not in _sessions:
        _sessions[session] = SessionTokens(session)
    return _sessions[session]
