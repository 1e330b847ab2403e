"""Libraries that replace the clocks or the threads of the standard library."""

import asyncio
import datetime
import subprocess
import sys

import freezegun
import pytest
import time_machine
from support import ENDPOINTS, LIMIT, SERVERS

import fencepost
from fencepost.v1 import lease_pb2 as pb


@pytest.mark.parametrize("year", [2001, 2101])
@pytest.mark.parametrize("fake", [freezegun.freeze_time, time_machine.travel])
def test_calls_and_renewals_use_real_time(node, fake, year):
    node.script["Renew"] = lambda *_: pb.RenewResponse(results=[{"ended": {"reason": pb.END_REASON_EXPIRED}}])

    async def hold():
        async with fencepost.AsyncClient(node.address) as client, client.lease("b"):
            pass

    with fake(datetime.datetime(year, 1, 1), tick=False), fencepost.Client(node.address) as client:
        asyncio.run(hold())
        lease = client.acquire("a", ttl=3)
        assert lease.wait_ended(LIMIT)
    assert node.received["Renew"]


GEVENT = """
import asyncio, logging, os, sys, threading, gevent.event
endpoints, domain = sys.argv[1:]
heard = []
class Listener(fencepost.LeaseListener):
    def on_event(self, event):
        heard.append(threading.get_native_id())
client, other = fencepost.Client(endpoints, listener=Listener()), fencepost.Client(endpoints)
lease = client.acquire(domain, ttl=6)
waiter = gevent.spawn(other.acquire, domain, wait=600, ttl=600)
while client.get(domain).queue_length == 0:
    pass
# Django rejects queries while an event loop seems to be running.
assert asyncio._get_running_loop() is None
# A renewal must arrive although this greenlet never yields.
before = lease.remaining()
while before >= (before := lease.remaining()):
    lease.check()
lease.release()
# The work of a group runs in greenlets, and a watch does not block them.
watch, ran = client.observe(domain + "/g/shards"), []
next(watch)
def work(shard, lease, stop):
    ran.append(threading.get_native_id())
    ran.append(stop.wait())
worker = gevent.spawn(client.group, domain + "/g", work, shards=1)
next(each for each in watch if each.changes)
while not ran:
    gevent.sleep(0.01)
# Greenlets survive a fork, but the child must stop the parent's work.
if (pid := os.fork()) == 0:
    gevent.get_hub().NOT_ERROR += (fencepost.ClosedError,)
    worker.join()
    gevent.idle()
    os._exit(len(ran) != 2)
assert os.waitpid(pid, 0)[1] == 0 and len(ran) == 1
worker.kill()
assert ran == [threading.get_native_id(), True] and not list(client.list(domain + "/g"))
lost, logged = gevent.event.AsyncResult(), gevent.event.AsyncResult()
logging.getLogger("fencepost").addFilter(lambda _: logged.set(threading.get_native_id()))
waiter.get().on_lost(lambda _: lost.set(threading.get_native_id()))
gevent.idle()
now = fencepost._clock.now
fencepost._clock.now = lambda: now() + 600
assert lost.get(timeout=60) == logged.get(timeout=60) == threading.get_native_id()
client.close()
assert set(heard) == {threading.get_native_id()}
"""


def run(program, *arguments):
    command = [sys.executable, "-Wignore", "-c", program, *arguments]
    return subprocess.run(command, capture_output=True, text=True, timeout=LIMIT)


def test_gevent(domain):
    done = run(f"from gevent import monkey; monkey.patch_all(); import fencepost{GEVENT}", ENDPOINTS, domain)
    assert done.returncode == 0, done.stderr
    assert "Traceback" not in done.stderr


@pytest.mark.parametrize("first", ["pass", "import fencepost"])
def test_gevent_with_tls_and_a_name(first, domain):
    program = f"""{first}
from gevent import monkey; monkey.patch_all()
import fencepost, os
os.chdir({SERVERS["secrets"]!r})
tls = fencepost.Tls(ca_file="certs/app/ca.pem")
fencepost.Client({SERVERS["tls"]!r}, tls=tls, bearer_token_file="holder.token").get({domain!r})
fencepost.Client({ENDPOINTS.replace("127.0.0.1", "localhost")!r}).get({domain!r})"""
    done = run(program)
    assert (done.returncode, done.stderr) == (0, "")


def test_eventlet_is_rejected():
    done = run(f"import eventlet; eventlet.monkey_patch(); import fencepost; fencepost.Client({ENDPOINTS!r}).get('a')")
    assert "InvalidOptionsError: Leases cannot be renewed under eventlet" in done.stderr


def test_the_takeover_options_work_under_gevent_and_let_the_process_exit(domain):
    program = f"""
from gevent import monkey; monkey.patch_all()
import fencepost
lease = fencepost.Client({ENDPOINTS!r}).acquire({domain!r}, ttl=600, crash_grace=1, progress_timeout=0.2)
lease.progress()
lease.wait_ended()
lease.check()
"""
    assert "(no_progress)" in run(program).stderr
