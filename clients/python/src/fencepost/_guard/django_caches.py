"""Turns off the query caches that plug into Django's ORM. A cached result may be older than the fence."""

import contextlib
import importlib
from collections.abc import Iterator

from .._errors import FenceSetupError


@contextlib.contextmanager
def bypass_caches_in_block(alias: str) -> Iterator[None]:
    _bypass_cacheops(alias)
    if not _is_installed("cachalot"):
        yield
        return
    disabled = importlib.import_module("cachalot.api").cachalot_disabled()
    disabled.__enter__()
    try:
        yield
    finally:
        # If it saw an error, this context manager would leave the cache off.
        disabled.__exit__(None, None, None)


def bypass_caches_in_transaction(alias: str) -> None:
    _bypass_cacheops(alias)
    if _is_installed("cachalot"):
        raise FenceSetupError(
            "django-cachalot can serve rows from before the fence, and fence cannot turn it off for one transaction. "
            "Use fenced, which does.",
            "UNSAFE_SETUP",
        )


def _bypass_cacheops(alias: str) -> None:
    """django-cacheops ignores its cache for the rest of a transaction that has written."""
    if _is_installed("cacheops"):
        importlib.import_module("cacheops.transaction").transaction_states[alias].mark_dirty()


def _is_installed(app: str) -> bool:
    return bool(importlib.import_module("django.apps").apps.is_installed(app))
