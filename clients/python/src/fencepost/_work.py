"""Runs the caller's functions. A function whose body would run only after the release of its lease is rejected."""

import asyncio
import concurrent.futures
import contextlib
import functools
import inspect
from collections.abc import Callable, Coroutine
from typing import Any, cast

from ._errors import InvalidOptionsError

_ASYNC = "Use AsyncClient for asynchronous work."
_GENERATOR = "Return a list, or hold the lease in a `with` block inside the generator or around the loop that reads it."
_FUTURE = "Wait for its result in the function."

# An event loop keeps only weak references to its tasks.
_tasks: set[asyncio.Task[object]] = set()


def check_work(work: object, *, awaited: bool) -> None:
    """Rejects what can be rejected before the acquire. A wrapper hides its function's kind until it is called."""
    if not callable(work):
        raise InvalidOptionsError(f"Expected a function, not {type(work)}.")
    if inspect.isgeneratorfunction(work) or inspect.isasyncgenfunction(work):
        raise _runs_later(work, "a generator", _GENERATOR)
    if inspect.iscoroutinefunction(work) and not awaited:
        raise _runs_later(work, "a coroutine", _ASYNC)


def run_work[T](work: Callable[..., T], /, *args: Any, **kwargs: Any) -> T:
    return _finished(work, work(*args, **kwargs))


async def run_work_async(work: Callable[..., Any], /, *args: Any, **kwargs: Any) -> Any:
    return _finished(work, await _awaited(work(*args, **kwargs)))


def run_callback(callback: Callable[..., object], /, *args: Any) -> None:
    """A callback needs no lease, so it may leave its work to a future."""
    result = callback(*args)
    if not isinstance(result, asyncio.Future | concurrent.futures.Future):
        _finished(callback, result)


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


def _finished[T](work: Callable[..., Any], result: T) -> T:
    """Rejects a result that would do its work after the release, and stops that work where it can."""
    if inspect.iscoroutine(result):
        result.close()
        raise _runs_later(work, "a coroutine", _ASYNC)
    # `contextlib.contextmanager` hides its generator in this attribute.
    manager = isinstance(result, contextlib.ContextDecorator | contextlib.AsyncContextDecorator)
    body = getattr(result, "gen", None) if manager else result
    if isinstance(result, asyncio.Future | concurrent.futures.Future) and not result.done():
        result.cancel()
        error = _runs_later(work, "a pending future", _FUTURE)
    elif inspect.isgenerator(body) or inspect.isasyncgen(body) or isinstance(body, map | filter):
        error = _runs_later(work, "a generator", _GENERATOR)
    else:
        return result
    # The function itself has run.
    error.outcome = "unknown"
    raise error


def _runs_later(work: object, result: str, next_step: str) -> InvalidOptionsError:
    name = getattr(work, "__qualname__", "The function")
    return InvalidOptionsError(f"{name} returns {result}, whose work would run only after the call. {next_step}")
