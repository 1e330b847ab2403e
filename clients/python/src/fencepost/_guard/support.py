"""What all guards use. Each guard is written once, as coroutines, which never suspend on a synchronous driver."""

import functools
import importlib.resources
import inspect
import logging
import sys
from collections.abc import Coroutine
from pathlib import Path
from typing import Any, TypeVar, cast

from .._threads import log

T = TypeVar("T")


def is_a(value: object, module: str, *classes: str) -> bool:
    return any(isinstance(value, getattr(sys.modules.get(module), name, ())) for name in classes)


def run_now(steps: Coroutine[Any, Any, T]) -> T:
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
    packaged = importlib.resources.files("fencepost") / "fencing" / name
    # An editable install runs in the clone, and has none of the copies that hatch_build.py makes.
    in_clone = Path(__file__).parent.glob(f"../../../../go/*/fencing/{name}")
    return (packaged if packaged.is_file() else next(in_clone, packaged)).read_text("utf-8")


@functools.cache
def warn_once(message: str) -> None:
    log(logging.WARNING, "%s", message)
