"""Runs the caller's functions. A function whose body would run only after the release of its lease is rejected."""

import asyncio
import concurrent.futures
import contextlib
import functools
import inspect
import logging
from collections.abc import Callable, Coroutine
from typing import Any, cast

from ._errors import InvalidOptionsError

_ASYNC = "Use AsyncClient for asynchronous work."
_GENERATOR = "Hold the lease in a `with` block inside the generator, or around the loop that reads it."

# An event loop keeps only weak references to its tasks.
_tasks: set[asyncio.Task[object]] = set()
_warnings: set[str] = set()


def check_work(work: object, *, awaited: bool) -> None:
    """Rejects what can be rejected before the acquire. A wrapper hides its function's kind until it is called."""
    if not callable(work):
        raise InvalidOptionsError(f"Expected a function, not {type(work)}.")
    if inspect.isgeneratorfunction(work) or inspect.isasyncgenfunction(work):
        raise _runs_later(work, "a generator", _GENERATOR)
    if inspect.iscoroutinefunction(work) and not awaited:
        raise _runs_later(work, "a coroutine", _ASYNC)


def run_work[T](work: Callable[..., T], /, *args: Any, **kwargs: Any) -> T:
    return _finished(work, work(*args, **kwargs), is_read=True)


async def run_work_async(work: Callable[..., Any], /, *args: Any, **kwargs: Any) -> Any:
    return _finished(work, await _awaited(work(*args, **kwargs)), is_read=True)


def run_for_effect(work: Callable[..., object], /, *args: Any) -> None:
    """Runs work whose result nothing reads. A returned generator would never run, so it is rejected."""
    _finished(work, work(*args), is_read=False)


async def run_for_effect_async(work: Callable[..., object], /, *args: Any) -> None:
    _finished(work, await _awaited(work(*args)), is_read=False)


async def _awaited(result: Any) -> Any:
    if inspect.isawaitable(result):
        result = await result
    # An async wrapper may return its function's coroutine without awaiting it.
    while inspect.iscoroutine(result):
        result = await result
    return result


def start_task(work: Coroutine[Any, Any, object]) -> asyncio.Task[object]:
    task = asyncio.create_task(work)
    _tasks.add(task)
    task.add_done_callback(_tasks.discard)
    return task


def checked_decorator[F: Callable[..., Any]](method: F) -> F:
    """Makes the context managers of `method` check a function that they decorate. Those of contextlib accept any."""

    @functools.wraps(method)
    def create(*args: Any, **kwargs: Any) -> object:
        manager = method(*args, **kwargs)
        return _Block(manager) if isinstance(manager, contextlib.ContextDecorator) else _AsyncBlock(manager)

    return cast(F, create)


class _Block:
    def __init__(self, manager: Any) -> None:
        self._manager = manager

    def __enter__(self) -> Any:
        return self._manager.__enter__()

    def __exit__(self, *exception: object) -> Any:
        return self._manager.__exit__(*exception)

    def __call__(self, work: Callable[..., Any]) -> Any:
        check_work(work, awaited=False)
        return functools.wraps(work)(self._manager(functools.partial(run_work, work)))


class _AsyncBlock:
    def __init__(self, manager: Any) -> None:
        self._manager = manager

    async def __aenter__(self) -> Any:
        return await self._manager.__aenter__()

    async def __aexit__(self, *exception: object) -> Any:
        return await self._manager.__aexit__(*exception)

    def __call__(self, work: Callable[..., Any]) -> Any:
        check_work(work, awaited=True)
        return functools.wraps(work)(self._manager(functools.partial(run_work_async, work)))


def _finished[T](work: Callable[..., Any], result: T, *, is_read: bool) -> T:
    """Rejects work that has not run. Finished work may return a generator or a future that needs no lease."""
    if inspect.iscoroutine(result):
        result.close()
        raise _runs_later(work, "a coroutine", _ASYNC)
    if isinstance(result, asyncio.Future | concurrent.futures.Future) and not result.done():
        _warn_once(work, "a pending future", "wait for its result in the function")
    # `contextlib.contextmanager` hides its generator in this attribute.
    manager = isinstance(result, contextlib.ContextDecorator | contextlib.AsyncContextDecorator)
    body = getattr(result, "gen", None) if manager else result
    if inspect.isgenerator(body):
        code = body.gi_code
    elif inspect.isasyncgen(body):
        code = body.ag_code
    else:
        return result
    # A wrapper may have consumed its function's generator under the lease, so the function's kind is not enough.
    if not is_read or code is getattr(_innermost(work), "__code__", None):
        raise _runs_later(work, "a generator", _GENERATOR)
    _warn_once(work, "a generator", "read it in the function")
    return result


def _innermost(work: Callable[..., Any]) -> object:
    """Returns the function behind decorators, partial applications and a callable object."""
    inner = inspect.unwrap(work)
    if isinstance(inner, functools.partial):
        return _innermost(inner.func)
    return inner if inspect.isroutine(inner) else inspect.unwrap(type(inner).__call__)


def _warn_once(work: Callable[..., Any], result: str, next_step: str) -> None:
    name = getattr(_innermost(work), "__qualname__", "The function")
    line = f"{name} returned {result}, which may run after the release. If it needs the lease, {next_step}."
    if line not in _warnings:
        _warnings.add(line)
        # A filter of the `warnings` module could turn this into an error, after the work has taken effect.
        logging.getLogger("fencepost").warning(line)


def _runs_later(work: object, result: str, next_step: str) -> InvalidOptionsError:
    name = getattr(work, "__qualname__", "The function")
    return InvalidOptionsError(f"{name} returns {result}, whose work would run only after the call. {next_step}")
