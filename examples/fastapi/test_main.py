import uuid

import pytest
from fastapi.testclient import TestClient
from main import app
from models import Report, new_session

import fencepost

pytest_plugins = ["fencepost.testing"]


@pytest.fixture(scope="session")
def web(fencepost_node):
    with TestClient(app, raise_server_exceptions=False) as web:
        yield web


def balance(web):
    return web.get("/accounts/1").json()["balance"]


def deposit(web, amount, account=1):
    headers = {"Idempotency-Key": str(uuid.uuid4())}
    return web.post(f"/accounts/{account}/deposits", headers=headers, json={"amount": amount})


def test_a_deposit_is_stored(web):
    before = balance(web)
    assert deposit(web, 10).json() == {"balance": before + 10}
    assert balance(web) == before + 10


def test_a_busy_account_gets_409(web):
    before = balance(web)
    with fencepost.Client() as other, other.lease("account/1"):
        assert deposit(web, 10).status_code == 409
    assert balance(web) == before


def test_an_unknown_account_gets_404(web):
    assert deposit(web, 10, account=99).status_code == 404


def test_a_run_writes_its_report(web, fencepost_node):
    async def find_report(due_at):
        async with new_session() as session:
            return await session.get(Report, due_at)

    due_at = fencepost_node.trigger("jobs/report")
    # The database's connections belong to the application's event loop.
    assert web.portal.call(find_report, due_at) is not None


def test_a_stopped_cluster_gets_503(web, fencepost_node):
    fencepost_node.kill("n1")
    try:
        assert deposit(web, 10, account=2).status_code == 503
    finally:
        fencepost_node.restart("n1")
