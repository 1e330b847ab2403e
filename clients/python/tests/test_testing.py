"""The wrapper of `fencepost dev --control`. test_readme.py covers the fixture."""

import importlib.metadata
import os
import socket
import subprocess
import sys

import pytest
from support import LIMIT, SERVERS, until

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
