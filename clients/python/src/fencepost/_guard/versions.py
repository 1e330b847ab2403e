"""Rejects a library that lacks what a guard relies on. pip cannot, because the libraries are optional."""

import functools
import re
import sys

from .._errors import InvalidOptionsError

_FIRST_USABLE = {
    # Before it, a batch has no pipeline, and a cancellation breaks the connection.
    "psycopg": (3, 1),
    # Before it, a pool lends a connection only for a named command.
    "redis": (5, 3),
    # Before it, a connection does not record an implicit transaction, whose old snapshot the work would read.
    "sqlalchemy": (2, 0),
}


def require_usable(module: str) -> None:
    """The caller has an object of that module, so it is imported."""
    _require(module, sys.modules[module].__version__)


@functools.cache
def _require(module: str, version: str) -> None:
    major, minor = _FIRST_USABLE[module]
    numbers = tuple(map(int, re.findall(r"\d+", version)))
    if numbers < (major, minor):
        raise InvalidOptionsError(
            f"The guard needs {module} {major}.{minor} or later, not {version}. Run `pip install --upgrade {module}`."
        )
