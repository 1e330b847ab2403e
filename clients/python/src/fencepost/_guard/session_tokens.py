"""Finds the entities that a SQLAlchemy session has loaded before a token.

While a fence accepts a token, no other holder has written since that token's first commit. Whatever the session has
loaded since then is therefore current, and only its first call with a token needs to look at its entities.
"""

import sys
from collections.abc import Hashable, Sequence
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
        self._known: dict[Hashable, None] = {}
        self._uncommitted: list[Hashable] = []
        listen = sys.modules["sqlalchemy.event"].listen
        listen(session, "detached_to_persistent", self._on_attach)
        listen(session, "after_commit", self._on_commit)
        listen(session, "after_transaction_end", self._on_end)

    def knows(self, tokens: Sequence[Hashable]) -> bool:
        return all(token in self._known for token in tokens)

    def older(self, session: Any, *, everything: bool) -> list[Any]:
        if everything:
            return list(session.identity_map.values())
        return [state.object for state in self.suspects if state.persistent and state.session is session]

    def remember(self, tokens: Sequence[Hashable], *, committed: bool) -> None:
        self.suspects.clear()
        for token in tokens:
            if not committed and token not in self._known:
                self._uncommitted.append(token)
            self._known[token] = None
        while len(self._known) > max(_MAX_TOKENS, len(tokens)):
            del self._known[next(iter(self._known))]

    def _on_attach(self, session: Any, entity: Any) -> None:
        self.suspects.add(sys.modules["sqlalchemy"].inspect(entity))

    def _on_commit(self, session: Any) -> None:
        if not session.in_nested_transaction():
            self._uncommitted.clear()

    def _on_end(self, session: Any, transaction: Any) -> None:
        # After the rollback of a raise, the previous holder can write again.
        while transaction.parent is None and self._uncommitted:
            self._known.pop(self._uncommitted.pop(), None)


_sessions: WeakKeyDictionary[Any, SessionTokens] = WeakKeyDictionary()


def tokens_of(session: Any) -> SessionTokens:
    if session not in _sessions:
        _sessions[session] = SessionTokens(session)
    return _sessions[session]
