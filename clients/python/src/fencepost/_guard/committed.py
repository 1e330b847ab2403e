"""Remembers committed tokens, so that a guard notices a store that has lost a raise."""

from collections import OrderedDict
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from .._errors import FenceMovedBackError
from .._fork import this_process
from .grant import Grant

_MAX_DOMAINS = 10_000


class CommittedTokens:
    def __init__(self) -> None:
        self._tokens: OrderedDict[tuple[str, str], dict[str, int]] = OrderedDict()

    def reached(self, grant: Grant) -> dict[str, int]:
        """Returns the token that the fence must have reached, by database.

        Call it before reading the fence, because a concurrent call may commit a higher token after that read.
        """
        with this_process().lock:
            known = self._tokens.get((grant.issuer, grant.domain), {})
            # A lease with a higher token has read nothing yet, so an earlier loss cannot harm it.
            return {database: token for database, token in known.items() if token >= grant.token}

    def remember(self, grants: Iterable[Grant], database: str) -> None:
        with this_process().lock:
            for grant in grants:
                known = self._tokens.setdefault(key := (grant.issuer, grant.domain), {})
                known[database] = max(grant.token, known.get(database, 0))
                self._tokens.move_to_end(key)
                if len(self._tokens) > _MAX_DOMAINS:
                    self._tokens.popitem(last=False)


committed = CommittedTokens()
"""The tokens of all SQL databases."""


def require_reached(grants: Sequence[Grant], reached: Sequence[Mapping[str, int]], report: Mapping[str, Any]) -> None:
    """Compares the fences in the report of an SQL function with what `reached` has returned before its call."""
    for grant, known, found in zip(grants, reached, report["fences"], strict=False):
        if int(found) < (token := known.get(report["database"], 0)):
            raise FenceMovedBackError(grant.domain, token, int(found))
