"""What all guards use. Each guard is written once, as coroutines, which never suspend on a synchronous driver."""

import functools
import importlib.resources
import inspect
import sys
from collections.abc import Coroutine
from typing import Any, cast


def is_a(value: object, module: str, *classes: str) -> bool:
    return any(isinstance(value, getattr(sys.modules.get(module), name, ())) for name in classes)


def run_now[T](steps: Coroutine[Any, Any, T]) -> T:
    """Runs the steps of a synchronous driver without an event loop."""
    try:
        steps.send(None)
    except StopIteration as end:
        return cast(T, end.value)
    raise AssertionError("A synchronous driver has suspended.")


async def settled(result: Any) -> Any:
    """Returns the result of a method that a driver has in a synchronous and an asynchronous form."""
    return await result if inspect.isawaitable(result) else result


@functools.cache
def shipped(name: str) -> str:
    return (importlib.resources.files("fencepost") / "fencing" / name).read_text("utf-8")
