import subprocess
import sys
from pathlib import Path

import pytest
from support import LIMIT


@pytest.mark.parametrize(
    "scenario",
    [
        "child_leaves_the_block",
        "child_outlives_its_parent",
        "fork_with_a_silent_node",
        "child_keeps_its_lease",
        "child_has_no_socket_of_its_parent",
        "lifeline_belongs_to_the_parent",
        pytest.param("process_pools", marks=pytest.mark.full),
        "fork_without_handlers",
        "foreign_channel",
        "child_resumes_a_watch_and_joins_a_group",
    ],
)
def test_fork(scenario, domain):
    run(scenario, domain)


@pytest.mark.parametrize("scenario", ["fork_with_an_idle_stream", "forks_during_calls"])
def test_a_fork_beside_open_streams_prints_nothing(scenario, domain):
    assert run(scenario, domain) == ""


def run(scenario, domain):
    # Python warns about every fork of a process with threads.
    command = [sys.executable, "-Wignore::DeprecationWarning", Path(__file__).with_name("fork_scenarios.py")]
    done = subprocess.run([*command, scenario, domain], capture_output=True, text=True, timeout=2 * LIMIT)
    assert (done.returncode, done.stdout) == (0, "passed\n"), done.stderr
    assert "Traceback" not in done.stderr
    return done.stderr
