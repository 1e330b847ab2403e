"""Django keeps no list of its instances, so a block cannot refresh them. It rejects the save of an old one."""

import contextlib
import functools
import importlib
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextvars import ContextVar
from typing import Any

from .._errors import StaleInstanceError
from .grant import Grant
from .support import warn_once

# Domains and tokens, by the alias of their database.
type Tokens = Mapping[str, frozenset[tuple[str, int]]]

_NO_TOKENS: Tokens = {}
_running: ContextVar[Tokens] = ContextVar("fencepost_tokens", default=_NO_TOKENS)
# The tokens at the start of a query, while it builds an instance under other ones.
_at_query: ContextVar[Tokens] = ContextVar("fencepost_query_tokens")


@contextlib.contextmanager
def checking_instances(alias: str, grants: Sequence[Grant]) -> Iterator[None]:
    _install()
    outer = _running.get()
    _running.set({**outer, alias: frozenset((grant.domain, grant.token) for grant in grants)})
    try:
        yield
    finally:
        _running.set(outer)


@functools.cache
def _install() -> None:
    """Django has no signal for a refresh or for the start of a query."""
    models = importlib.import_module("django.db.models")
    # A library such as FieldTracker gives a model a method that calls the original, and not `super()`.
    for model in _with_subclasses(models.Model):
        if "refresh_from_db" in vars(model):
            model.refresh_from_db = _marking(model.refresh_from_db)
    for name in "ModelIterable", "RawModelIterable":
        if iterable := getattr(models.query, name, None):
            iterable.__iter__ = _dating(iterable.__iter__)
        else:
            warn_once("On this Django, fenced cannot check the instances of iterator(). Start it inside the block.")
    models.signals.post_init.connect(_mark)
    models.signals.pre_save.connect(_check)


def _with_subclasses(model: Any) -> set[Any]:
    return {model}.union(*map(_with_subclasses, model.__subclasses__()))


def _marking(refresh: Callable[..., object]) -> Callable[..., object]:
    @functools.wraps(refresh)
    def refresh_from_db(self: Any, *arguments: object, **named: object) -> object:
        result = refresh(self, *arguments, **named)
        fields = arguments[1] if len(arguments) > 1 else named.get("fields")
        if fields is None:
            _mark(self)
        return result

    return refresh_from_db


def _dating(iterate: Callable[[Any], Iterator[Any]]) -> Callable[[Any], Iterator[Any]]:
    @functools.wraps(iterate)
    def instances(self: Any) -> Iterator[Any]:
        tokens, rows = _running.get(), iterate(self)
        while True:
            instance = next(rows, None) if _running.get() is tokens else _next_under(tokens, rows)
            if instance is None:
                return
            yield instance

    return instances


def _next_under(tokens: Tokens, rows: Iterator[Any]) -> Any:
    previous = _at_query.set(tokens)
    try:
        return next(rows, None)
    finally:
        _at_query.reset(previous)


def _mark(instance: Any, **_: object) -> None:
    running = _running.get()
    queried = _at_query.get(running)
    if running or queried:
        instance._state.fencepost_tokens, instance._state.fencepost_built = queried, running


def _check(instance: Any, using: str, **_: object) -> None:
    if not (tokens := _running.get().get(using)):
        return
    state = instance._state

    def covers(mark: str) -> bool:
        return state.db == using and tokens.issubset(getattr(state, mark, {}).get(using, ()))

    if state.adding or instance.pk is None:
        _mark(instance)
    elif covers("fencepost_tokens"):
        # Each block has its own set of tokens.
        if state.fencepost_tokens[using] is not tokens:
            warn_once(
                f"An instance of {instance._meta.label} was loaded in an earlier block of fenced, so saving it undoes "
                "any other write to its row since then. If there can be one, call refresh_from_db() in this block."
            )
    elif covers("fencepost_built"):
        # This save is correct if it depends on no value that was read.
        warn_once(
            f"An instance of {instance._meta.label} comes from an iterator() that started before this lease, so saving "
            "it can undo a write of the previous holder. Inside fenced, start a new query or call refresh_from_db()."
        )
    else:
        raise StaleInstanceError(
            f"{instance._meta.label} {instance.pk} was not loaded from the database {using!r} under this lease, so "
            "saving it could undo a write of the previous holder. Inside fenced, query it again or call "
            "refresh_from_db() without fields, and then change it."
        )
