"""Detects the patches of gevent, and finds what they have replaced."""

import importlib
import sys
from typing import Any


def under_gevent() -> bool:
    monkey = sys.modules.get("gevent.monkey")
    return monkey is not None and any(map(monkey.is_module_patched, ("threading", "socket")))


def native(module: str, name: str) -> Any:
    """Returns a member of the standard library as it was before gevent's patches."""
    monkey = sys.modules.get("gevent.monkey")
    return monkey.get_original(module, name) if monkey else getattr(importlib.import_module(module), name)
