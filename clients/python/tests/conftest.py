import os
import uuid
from concurrent.futures import ThreadPoolExecutor

import pytest
from scripted import ScriptedNode
from support import ENDPOINTS

import fencepost
from fencepost import _clock, _pipeline_channel


@pytest.fixture(autouse=True)
def _no_variables(monkeypatch):
    for name in [name for name in os.environ if name.startswith("FENCEPOST_")]:
        monkeypatch.delenv(name)


@pytest.fixture(autouse=True)
def _no_lone_calls(monkeypatch):
    """Most tests make too few calls to open a stream. Those that start a program cover the default."""
    monkeypatch.setattr(_pipeline_channel, "_LONE_CALLS", 0)


@pytest.fixture
def domain():
    return f"py/{uuid.uuid4()}"


@pytest.fixture
def pool():
    with ThreadPoolExecutor() as pool:
        yield pool


@pytest.fixture
def client(pool):
    """Closes before the pool does, which ends the calls that the pool's threads wait for."""
    with fencepost.Client(ENDPOINTS, holder="client") as client:
        yield client


@pytest.fixture
def other(pool):
    with fencepost.Client(ENDPOINTS, holder="other") as client:
        yield client


@pytest.fixture
def node():
    with ScriptedNode() as node:
        yield node


@pytest.fixture
def scripted(node, pool):
    """A client of the scripted node."""
    with fencepost.Client(node.address) as client:
        yield client


@pytest.fixture
def suspend(monkeypatch):
    """Returns a function that moves the client's clock ahead without running its timers, as a suspend does."""
    real, skipped = _clock.now, []
    monkeypatch.setattr(_clock, "now", lambda: real() + sum(skipped))
    return skipped.append


@pytest.fixture
def lease(domain, monkeypatch):
    monkeypatch.setenv("DJANGO_ALLOW_ASYNC_UNSAFE", "1")
    return fencepost.Grant(domain, 5, "fencepost:prod", "a")


@pytest.fixture(scope="session")
def tables():
    # Some environments have no database library.
    from guard_support import create_tables

    create_tables()
