"""A service that takes deposits, and regularly reports their total. Run any number of replicas."""

import asyncio
import logging
import os
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Annotated

from fastapi import Depends, FastAPI, Header, HTTPException, Path, Request
from models import Account, Receipt, Report, engine, new_session
from pydantic import BaseModel, Field
from sqlalchemy import func, select
from sqlalchemy.dialects.postgresql import insert
from sqlalchemy.ext.asyncio import AsyncSession

import fencepost

REPORT_SECONDS = int(os.environ.get("REPORT_SECONDS", "10"))


async def report(lease: fencepost.AsyncLease, run: fencepost.Run) -> None:
    total = select(func.sum(Account.balance)).scalar_subquery()
    async with fencepost.fenced(new_session, lease) as session:
        await session.execute(insert(Report).values(due_at=run.due_at, total=total).on_conflict_do_nothing())


@asynccontextmanager
async def lifespan(app: FastAPI) -> AsyncIterator[None]:
    # The client closes first. That waits for a running job, and ends the schedule's task.
    async with asyncio.TaskGroup() as tasks, fencepost.AsyncClient(call_timeout=2) as client:
        app.state.fencepost = client
        tasks.create_task(client.schedule("jobs/report", report, every=REPORT_SECONDS, latest_only=True))
        yield
    await engine.dispose()


async def get_session() -> AsyncIterator[AsyncSession]:
    async with new_session() as session:
        yield session


app = FastAPI(lifespan=lifespan)
Session = Annotated[AsyncSession, Depends(get_session)]
AccountId = Annotated[int, Path(ge=1, lt=2**31)]
Key = Annotated[str, Header(alias="Idempotency-Key", pattern=r"^[A-Za-z0-9_-]{1,64}$")]


class Deposit(BaseModel):
    amount: int = Field(ge=1, le=60_000)


class Balance(BaseModel):
    balance: int


async def lock(request: Request, domain: str) -> fencepost.AsyncLease:
    client: fencepost.AsyncClient = request.app.state.fencepost
    try:
        return await client.acquire(domain)
    except fencepost.FencepostError as error:
        if not error.retryable:
            raise
        if isinstance(error, fencepost.NotGrantedError):
            raise HTTPException(409, "The account is busy.") from None
        logging.warning("No lease on %s: %s", domain, error)
        raise HTTPException(503, "Try again later.") from None


@app.post("/accounts/{id}/deposits")
async def deposit(id: AccountId, key: Key, deposit: Deposit, request: Request) -> Balance:
    async with await lock(request, f"account/{id}") as lease:
        async with fencepost.fenced(new_session, lease) as session:
            before = (await find_account(session, id)).balance
            if receipt := await session.get(Receipt, (id, key)):
                return replay(receipt, deposit)
        balance = await review(before, deposit.amount)
        async with fencepost.fenced(new_session, lease) as session:
            account = await find_account(session, id)
            account.balance = balance
            session.add(Receipt(account_id=id, key=key, amount=deposit.amount, balance=balance))
    return Balance(balance=balance)


@app.get("/accounts/{id}")
async def show(id: AccountId, session: Session) -> Balance:
    return Balance(balance=(await find_account(session, id)).balance)


async def find_account(session: AsyncSession, id: int) -> Account:
    account = await session.get(Account, id)
    if account is None:
        raise HTTPException(404, "There is no such account.")
    return account


def replay(receipt: Receipt, deposit: Deposit) -> Balance:
    if receipt.amount != deposit.amount:
        raise HTTPException(422, "The Idempotency-Key was used with another amount.")
    return Balance(balance=receipt.balance)


async def review(balance: int, amount: int) -> int:
    """Stands for a slow call to another service, and returns the new balance. Each unit takes a millisecond."""
    await asyncio.sleep(amount / 1000)
    return balance + amount
