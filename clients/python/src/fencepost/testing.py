"""A real, temporary cluster for your tests. Add `pytest_plugins = ["fencepost.testing"]` to the top `conftest.py`.

The package has no pytest entry point, so other test runs never load it. The mark PYTEST_DONT_REWRITE lets a
`conftest.py` also import this module without a warning.
"""

import contextlib
import importlib.metadata
import itertools
import json
import os
import queue
import shutil
import subprocess
import threading
from collections import deque
from collections.abc import Iterator, Sequence
from datetime import datetime
from pathlib import Path
from typing import IO, Any, cast

import pytest

from ._errors import FencepostError, InvalidOptionsError
from ._guard.libraries import in_test_mode
from ._views import Successor

# The limits of a command or the start, and of the stop, in seconds.
_LIMIT = 120.0
_STOP_LIMIT = 15.0
_CREDENTIALS = (
    "CLIENT_DIR",
    "CA_FILE",
    "CERT_FILE",
    "KEY_FILE",
    "BEARER_TOKEN",
    "BEARER_TOKEN_FILE",
    "BEARER_TOKEN_COMMAND",
)


def savepoints(connection: Any) -> contextlib.AbstractContextManager[None]:
    """Makes `fenced` and `write` use savepoints in a `with` block, so that a test can roll its transaction back.

    Fences and protected tables still reject. The server enforces no time limit, and `isolation` has no effect.

    Args:
        connection: A synchronous or asynchronous connection of a driver or of SQLAlchemy, in the test's transaction.
            The switch also covers the sessions that are bound to it. Django's `TestCase` needs no switch.
    """
    return in_test_mode(connection)


class ControlError(FencepostError):
    """The test cluster did not start, rejected a command, or did not respond within two minutes."""


class Cluster:
    """The nodes of `fencepost dev --control`. They end with a `with` block, or at the latest with this process.

    Every method blocks, and can raise `ControlError`.
    """

    def __init__(self, nodes: int = 3) -> None:
        """Starts 1, 3 or 5 nodes on free ports, and waits until they serve."""
        if nodes not in (1, 3, 5):
            raise InvalidOptionsError(f"nodes must be 1, 3 or 5, not {nodes!r}.")
        self._process = _start(nodes)
        self._input = cast(IO[bytes], self._process.stdin)
        self._ids = itertools.count()
        self._lock = threading.Lock()
        self._responses: queue.SimpleQueue[dict[str, Any] | None] = queue.SimpleQueue()
        self._other_output: deque[str] = deque(maxlen=50)
        try:
            threading.Thread(target=self._read, name="fencepost-control", daemon=True).start()
            ready = self._await("event", "ready")
        except BaseException:
            self._process.terminate()
            self.stop()
            raise
        self.ids: list[str] = ready["ids"]
        """The node ids: `n1`, `n2` and so on."""
        self.endpoints: list[str] = ready["endpoints"]
        """The addresses for a client."""

    def leader(self) -> str:
        """Waits for a leader that a majority follows, and returns its id."""
        return str(self._call("leader")["node"])

    def kill_leader(self) -> str:
        """Kills that leader, and returns its id."""
        return str(self._call("killLeader")["node"])

    def expire(self, domain: str) -> None:
        """Ends the lease of a domain, slot or shard by force, and the next waiter gets it. It must be held."""
        self._call("expire", domain=domain)

    def supersede(self, domain: str) -> Successor:
        """Makes the domain's holder stale, which notices at its next renewal. The new lease lasts until `release`."""
        lease = self._call("supersede", domain=domain)["lease"]
        return Successor(lease["domain"], int(lease["token"]), lease["issuer"], lease["incarnation"])

    def release(self, domain: str) -> None:
        """Releases the lease of `supersede`."""
        self._call("release", domain=domain)

    def trigger(self, domain: str) -> datetime:
        """Starts the oldest unfinished run of a schedule now, waits for that attempt, and returns the run's due time.

        It raises if the attempt does not succeed, if no replica appears within 20 s, or if the job still runs after
        90 s. The job needs another thread, so call this method through `asyncio.to_thread` beside an asynchronous job.
        The job must not call this cluster's methods, which run one at a time.
        """
        return datetime.fromisoformat(self._call("trigger", domain=domain)["dueAt"])

    def reset(self) -> None:
        """Ends every lease, minimum hold and cool-down, so that the next test can use the same domains.

        That includes the leases of `supersede`. A client that still waits gets its domain. Tokens keep rising,
        semaphores keep their counts, and schedules and faults of nodes remain.
        """
        self._call("reset")

    def kill(self, node: str) -> None:
        """Kills a node with SIGKILL."""
        self._call("kill", node=node)

    def restart(self, node: str) -> None:
        """Starts a node again on its data and ports."""
        self._call("restart", node=node)

    def pause(self, node: str) -> None:
        """Sends SIGSTOP to a node."""
        self._call("pause", node=node)

    def resume(self, node: str) -> None:
        """Sends SIGCONT to a node."""
        self._call("resume", node=node)

    def partition(self, nodes: Sequence[str]) -> None:
        """Separates the listed nodes from the others. Clients still reach every node."""
        self._call("partition", nodes=nodes)

    def heal(self) -> None:
        """Ends the partition."""
        self._call("heal")

    def stop(self) -> None:
        """Kills the nodes and deletes their data. A second call has no effect."""
        # Closing the input is not enough, because a forked child may have a copy of it.
        self._write({"op": "stop"})
        with contextlib.suppress(OSError):
            self._input.close()
        try:
            self._process.wait(_STOP_LIMIT)
        except subprocess.TimeoutExpired:
            self._process.kill()
            self._process.wait()

    def __enter__(self) -> Cluster:
        return self

    def __exit__(self, *exception: object) -> None:
        self.stop()

    def _call(self, op: str, **fields: object) -> dict[str, Any]:
        with self._lock:
            number = next(self._ids)
            self._write({"id": number, "op": op, **fields})
            response = self._await("id", number)
        if not response["ok"]:
            raise ControlError(response["error"])
        return response

    def _write(self, command: object) -> None:
        line = f"{json.dumps(command)}\n".encode()
        # The reader reports a process that has ended.
        with contextlib.suppress(OSError, ValueError):
            self._input.write(line)
            self._input.flush()

    def _await(self, field: str, value: object) -> dict[str, Any]:
        """Skips the responses to interrupted commands."""
        try:
            while (response := self._responses.get(timeout=_LIMIT)) is not None:
                if response.get(field) == value:
                    return response
            self._responses.put(None)
            problem = "has ended"
        except queue.Empty:
            problem = f"did not respond within {_LIMIT:g} s"
        raise ControlError(f"`fencepost dev --control` {problem}.\n{''.join(self._other_output)}".rstrip())

    def _read(self) -> None:
        with cast(IO[bytes], self._process.stdout) as output:
            for line in output:
                try:
                    self._responses.put(dict(json.loads(line)))
                except TypeError, ValueError:
                    self._other_output.append(line.decode(errors="replace"))
        self._responses.put(None)


@pytest.fixture
def fencepost_cluster(monkeypatch: pytest.MonkeyPatch) -> Iterator[Cluster]:
    """Three new nodes for one test. A client that the test creates without endpoints connects to them."""
    with Cluster() as cluster:
        _direct_clients_to(cluster, monkeypatch)
        yield cluster


@pytest.fixture(scope="session")
def fencepost_node() -> Iterator[Cluster]:
    """One node for all tests of the session. A client that is created later without endpoints connects to it.

    Leases and minimum holds outlive the test that took them. `Cluster.reset` ends them. During a test that also uses
    `fencepost_cluster`, new clients connect to that cluster instead. Give such a test its own domains, because its
    tokens are higher than any that this node will grant.
    """
    with Cluster(nodes=1) as cluster, pytest.MonkeyPatch.context() as monkeypatch:
        _direct_clients_to(cluster, monkeypatch)
        yield cluster


def _direct_clients_to(cluster: Cluster, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("FENCEPOST_ENDPOINTS", ",".join(cluster.endpoints))
    for name in _CREDENTIALS:
        monkeypatch.delenv(f"FENCEPOST_{name}", raising=False)


def _find_command() -> str | None:
    # The wheel's command is not on the PATH unless its virtual environment is activated.
    with contextlib.suppress(importlib.metadata.PackageNotFoundError):
        for file in importlib.metadata.files("fencepost-server") or []:
            if file.match("bin/fencepost") and (command := shutil.which(str(file.locate()))):
                return command
    folders = [*os.get_exec_path(), *(str(each / "node_modules/.bin") for each in (Path.cwd(), *Path.cwd().parents))]
    return shutil.which("fencepost", path=os.pathsep.join(folders))


def _start(nodes: int) -> subprocess.Popen[bytes]:
    next_step = (
        "Install a release's wheel fencepost-server (Linux) or its npm package, "
        "or set FENCEPOST_TEST_COMMAND to the path of the executable."
    )
    command = os.environ.get("FENCEPOST_TEST_COMMAND") or _find_command()
    if command is None:
        raise ControlError(f"The command fencepost is neither on the PATH nor in node_modules/.bin. {next_step}")
    try:
        return subprocess.Popen(
            [command, "dev", "--control", "--nodes", str(nodes)],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            # The settings of another cluster must not reach these nodes.
            env={name: value for name, value in os.environ.items() if not name.startswith("FENCEPOST_")},
        )
    except OSError as error:
        raise ControlError(f"{command} did not start: {error}. {next_step}") from None
