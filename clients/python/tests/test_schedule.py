"""The outcomes that a release reports. The conformance suite runs schedules against real nodes."""

import asyncio
import contextlib
import threading
from datetime import UTC, datetime

import pytest
from scripted import granted
from support import LIMIT, until

import fencepost
from fencepost import _times
from fencepost.v1 import lease_pb2 as pb

RUN = {"due_at_unix_ms": 1_800_000_000_123, "attempt": 2}


@pytest.fixture(autouse=True)
def _grants_runs(node):
    node.script["Acquire"] = lambda request, _: granted(request, run=RUN)


def outcome(node):
    return until(lambda: node.received["Release"])[0].outcome


def fail(*_):
    raise RuntimeError("broken")


@pytest.mark.parametrize(
    ("work", "expected", "errors"),
    [
        (lambda *_: None, pb.WORK_OUTCOME_SUCCEEDED, []),
        (fail, pb.WORK_OUTCOME_FAILED, [RuntimeError]),
        (lambda lease, _: lease.report_failure(RuntimeError()), pb.WORK_OUTCOME_FAILED, []),
        (lambda _, suspend: suspend(60), pb.WORK_OUTCOME_ABANDONED, []),
        (lambda lease, _: lease.release(), pb.WORK_OUTCOME_UNSPECIFIED, [fencepost.InvalidOptionsError]),
    ],
    ids=["returns", "raises", "reports a failure", "loses its lease", "releases its lease"],
)
def test_only_a_real_success_is_reported_even_after_an_abort(node, scripted, suspend, work, expected, errors):
    abort, runs, seen = threading.Event(), [], []

    def job(lease, run):
        runs.append(run)
        abort.set()
        work(lease, suspend)

    scripted.schedule("a", job, every=60, abort=abort, on_error=lambda error, _: seen.append(type(error)))
    assert runs == [fencepost.Run(datetime(2027, 1, 15, 8, 0, 0, 123_000, UTC), 2)]
    assert (outcome(node), seen) == (expected, errors)


def test_a_close_in_the_thread_of_the_job_lets_it_finish(node, scripted):
    def job(lease, _):
        scripted.close()
        lease.check()

    scripted.schedule("a", job, every=60)
    assert outcome(node) == pb.WORK_OUTCOME_SUCCEEDED
    with pytest.raises(fencepost.ClosedError):
        scripted.acquire("a")


def test_a_grant_without_a_run_is_withdrawn_and_the_wait_continues(node, scripted, caplog):
    abort = threading.Event()
    node.script["Acquire"] = lambda request, _: granted(request, run=RUN if len(node.ids("Acquire")) > 1 else None)
    scripted.schedule("a", lambda *_: abort.set(), every=60, abort=abort)
    assert until(lambda: node.ids("Withdraw")) == node.ids("Acquire")[:1]
    assert "ignored the schedule" in caplog.text


def test_an_error_of_the_callback_ends_the_call(node, scripted):
    with pytest.raises(ZeroDivisionError):
        scripted.schedule("a", fail, every=60, on_error=lambda *_: 1 / 0)
    assert outcome(node) == pb.WORK_OUTCOME_FAILED


def test_a_job_that_outlasts_the_close_has_not_succeeded(node, scripted, pool, monkeypatch):
    monkeypatch.setattr(_times, "CLOSE_JOB", 0.01)
    started = threading.Event()

    def job(lease, _):
        started.set()
        lease.wait_ended()

    scheduled = pool.submit(scripted.schedule, "a", job, every=60)
    assert started.wait(LIMIT)
    scripted.close()
    assert scheduled.result(LIMIT) is None
    assert outcome(node) == pb.WORK_OUTCOME_UNSPECIFIED


@pytest.mark.parametrize("options", [{"every": 0.01}, {"cron": 5}, {"latest_only": 1}, {"slots": 2}, {"on_error": 1}])
def test_invalid_options(scripted, options):
    with pytest.raises(fencepost.InvalidOptionsError):
        scripted.schedule("a", fail, **options)


def test_a_cancelled_job_has_not_succeeded_even_if_it_returns(node):
    async def main():
        started = asyncio.Event()

        async def job(*_):
            started.set()
            with contextlib.suppress(asyncio.CancelledError):
                await asyncio.Future()

        async with fencepost.AsyncClient(node.address) as client:
            scheduled = asyncio.create_task(client.schedule("a", job, every=60))
            await started.wait()
            scheduled.cancel()
            with pytest.raises(asyncio.CancelledError):
                await scheduled

    asyncio.run(asyncio.wait_for(main(), LIMIT))
    assert outcome(node) == pb.WORK_OUTCOME_UNSPECIFIED


def test_a_loss_or_a_stray_cancellation_ends_only_the_attempt(node, suspend):
    errors = []

    async def main():
        async def lose(lease):
            suspend(60)
            lease.is_held()
            await asyncio.Future()

        async def raise_cancellation(_):
            raise asyncio.CancelledError

        attempts = iter([lose, raise_cancellation, lambda _: client.close()])
        async with fencepost.AsyncClient(node.address) as client:
            await client.schedule(
                "a", lambda lease, _: next(attempts)(lease), every=60, on_error=lambda error, _: errors.append(error)
            )

    asyncio.run(asyncio.wait_for(main(), LIMIT))
    assert [type(error) for error in errors] == [RuntimeError]
    assert pb.WORK_OUTCOME_SUCCEEDED not in [release.outcome for release in node.received["Release"]]


def test_a_plain_lease_reports_failed_work(node, scripted):
    async def fail_in_block():
        async with fencepost.AsyncClient(node.address) as client, await client.acquire("a"):
            fail()

    lease = scripted.acquire("a")
    lease.report_failure(RuntimeError())
    lease.release()
    with scripted.acquire("a") as lease:
        lease.report_failure(RuntimeError())
    with pytest.raises(RuntimeError), scripted.acquire("a"):
        fail()
    with pytest.raises(RuntimeError):
        asyncio.run(fail_in_block())
    assert [release.outcome for release in node.received["Release"]] == [pb.WORK_OUTCOME_FAILED] * 4
