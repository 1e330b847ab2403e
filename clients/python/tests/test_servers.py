"""Leases in the workers of real application servers."""

import os
import re
import signal
import socket
import subprocess
import sys
from pathlib import Path

import pytest
from support import ENDPOINTS, LIMIT, until

GUNICORN = [sys.executable, "-m", "gunicorn", "--bind=fd://{fd}", "--no-control-socket", "served_app"]
CELERY = [sys.executable, "-m", "celery", "--app=served_app:tasks", "worker", "--concurrency=1"]
UWSGI = [sys.executable, "-c", "import pyuwsgi; pyuwsgi.run()"]
UWSGI += ["--http-socket=fd://{fd}", "--master", "--need-app", "--module=served_app"]
COMMANDS = {
    "gunicorn sync": [*GUNICORN, "--preload"],
    "gunicorn gevent": [*GUNICORN, "--worker-class=gevent"],
    "gunicorn gevent, patched after the first call": [*GUNICORN, "--worker-class=gevent", "--preload"],
    "uwsgi": UWSGI,
    "uwsgi threads": [*UWSGI, "--threads=2", "--processes=2"],
    "celery prefork": CELERY,
    "celery gevent": [*CELERY, "--pool=gevent"],
}


@pytest.mark.parametrize("name", COMMANDS)
def test_a_worker_keeps_its_lease_while_it_waits_and_while_it_is_idle(client, domain, name):
    busy = client.acquire(f"{domain}/busy")
    with socket.create_server(("127.0.0.1", 0)) as port, socket.create_connection(port.getsockname()) as request:
        request.sendall(b"GET / HTTP/1.0\r\n\r\n")
        server = subprocess.Popen(
            [word.format(fd=port.fileno()) for word in COMMANDS[name]],
            cwd=Path(__file__).parent,
            env={**os.environ, "DOMAIN": domain},
            pass_fds=[port.fileno()],
            start_new_session=True,
        )
        try:
            until(lambda: client.get(busy.domain).queue_length or server.poll() is not None)
            assert client.try_acquire(f"{domain}/kept", wait=5) is None
            busy.release()
            until(lambda: client.get(f"{domain}/done").lease)
            assert client.try_acquire(f"{domain}/kept", wait=5) is None
            if not name.startswith("celery"):
                request.settimeout(LIMIT)
                assert request.makefile().read().endswith("done")
        finally:
            os.killpg(server.pid, signal.SIGKILL)
            server.wait()


# Celery's broker on the file system would let a worker read a message before it is written.
FAST_SCHEDULE = """
app.conf.beat_schedule["report"]["schedule"] = 1
app.conf.broker_url = {broker!r}
app.conf.broker_transport_options = dict(global_keyprefix={domain!r})
"""


def test_the_celery_beat_recipe_runs_the_task_of_two_schedulers_once(tmp_path, domain):
    page = os.environ.get("RELEASED_PAGE") or (Path(__file__).parents[3] / "docs/guides/coming-from.md").read_text()
    log = run_two_schedulers(page, tmp_path, domain)
    assert log.count("report under token") == 1
    assert log.count("succeeded") == 1


def run_two_schedulers(page, tmp_path, domain):
    """Runs the page's recipe on two hosts until each has ended a task, and returns their logs."""
    recipe = re.search(r"### Celery beat.*?```python\n(.*?)```", page, re.S)[1]
    settings = FAST_SCHEDULE.format(broker=os.environ["BROKER_URL"], domain=domain)
    (tmp_path / "tasks.py").write_text(recipe.replace("jobs/report", domain) + settings)
    command = [sys.executable, "-m", "celery", "--app=tasks", "worker", "--beat", "--concurrency=1", "--loglevel=info"]
    logs, hosts = [tmp_path / "a.log", tmp_path / "b.log"], []
    try:
        for log in logs:
            log.touch()
            own = [f"--logfile={log}", f"--schedule={log.stem}", f"--hostname={log.stem}"]
            environment = {**os.environ, "FENCEPOST_ENDPOINTS": ENDPOINTS}
            hosts.append(subprocess.Popen([*command, *own], cwd=tmp_path, env=environment, start_new_session=True))
        until(lambda: all(re.search("succeeded|raised expected", log.read_text()) for log in logs))
    finally:
        for host in hosts:
            os.killpg(host.pid, signal.SIGKILL)
            host.wait()
    return "".join(log.read_text() for log in logs)
