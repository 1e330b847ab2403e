"""The wrapper of `fencepost dev --control`. test_readme.py runs the manual's example."""

import importlib.metadata
import os
import socket
import subprocess
import sys

import pytest
from support import LIMIT, SERVERS, until

import fencepost
from fencepost.testing import Cluster, ControlError

KILLED_RUNNER = """
import os, pytest, fencepost.testing
cluster = fencepost.testing.Cluster(nodes=1)
with pytest.raises(fencepost.testing.ControlError, match="expire: orders is not held"):
    cluster.expire("orders")
with pytest.raises(fencepost.testing.ControlError, match="Name one of n1"):
    cluster.restart("n7")
print(cluster.endpoints[0], flush=True)
os.kill(os.getpid(), 9)
"""

SHARED_NODE = """
import os, pytest, fencepost
pytest_plugins = ["fencepost.testing"]
seen = []

@pytest.fixture(scope="session", autouse=True)
def restores_the_variables():
    yield
    assert (os.environ["FENCEPOST_ENDPOINTS"], os.environ["FENCEPOST_CA_FILE"]) == ("unused", "other.pem")

def test_leaves_a_successor_and_a_minimum_hold(fencepost_node):
    with fencepost.Client() as client:
        client.acquire("job", min_hold=300).release()
        client.acquire("account")
        seen.append(fencepost_node.supersede("account"))

def test_has_its_own_cluster(fencepost_cluster, fencepost_node):
    with fencepost.Client() as client:
        assert client.acquire("job").incarnation != seen[0].incarnation

def test_is_back_on_the_shared_node(fencepost_node):
    assert fencepost_node.ids == ["n1"]
    with fencepost.Client() as client:
        assert client.try_acquire("job") is None and client.try_acquire("account") is None
        fencepost_node.reset()
        assert client.acquire("job").incarnation == seen[0].incarnation
        assert client.acquire("account").token > seen[0].token
"""


def test_a_session_shares_one_node(tmp_path):
    (tmp_path / "test_shared.py").write_text(SHARED_NODE)
    others = {"FENCEPOST_ENDPOINTS": "unused", "FENCEPOST_CA_FILE": "other.pem"}
    environment = {**os.environ, **others, "FENCEPOST_TEST_COMMAND": SERVERS["cli"][-1]}
    command = [sys.executable, "-m", "pytest", "-q"]
    done = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True, timeout=LIMIT)
    assert done.returncode == 0, done.stdout + done.stderr
    assert "3 passed" in done.stdout


def test_trigger_does_a_run(pool, monkeypatch):
    monkeypatch.setenv("FENCEPOST_TEST_COMMAND", SERVERS["cli"][-1])
    runs = []
    with Cluster(nodes=1) as cluster, fencepost.Client(cluster.endpoints) as client:
        pool.submit(client.schedule, "job", lambda _, run: runs.append(run), cron="0 0 29 2 *", time_zone="UTC")
        due_at = cluster.trigger("job")
        assert runs == [fencepost.Run(due_at, 1)]


def test_other_pytest_runs_load_nothing_of_the_package():
    assert not importlib.metadata.distribution("fencepost").entry_points


def test_a_killed_runner_leaves_no_node():
    environment = {**os.environ, "FENCEPOST_TEST_COMMAND": SERVERS["cli"][-1]}
    done = subprocess.run([sys.executable, "-c", KILLED_RUNNER], env=environment, capture_output=True, timeout=LIMIT)
    assert done.returncode == -9, done.stderr

    def is_closed():
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", int(done.stdout.partition(b":")[2])))

    until(is_closed)


def test_a_missing_or_failing_command(tmp_path, monkeypatch):
    command = tmp_path / "node_modules/.bin/fencepost"
    command.parent.mkdir(parents=True)
    monkeypatch.chdir(command.parent)
    monkeypatch.setenv("PATH", str(tmp_path))
    with pytest.raises(ControlError, match="FENCEPOST_TEST_COMMAND"):
        Cluster()
    command.write_text("#!/bin/sh\necho the disk is full >&2")
    command.chmod(0o755)
    with pytest.raises(ControlError, match="the disk is full"):
        Cluster()
