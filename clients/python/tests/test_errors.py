"""Every error class can reach another process. These tests call no node."""

import pickle
from datetime import UTC, datetime

import pytest

import fencepost
from fencepost.testing import ControlError

HOLDER = fencepost.LeaseInfo("a", 7, "worker", {"job": "1"}, 3.0, datetime.now(UTC), False)
ERRORS = [
    ControlError("message"),
    fencepost.AbortedError(),
    fencepost.ClosedError(),
    fencepost.ClusterError("message", "NO_LEADER", "unknown", 0.1),
    fencepost.CompactedError(1, 5, "they are too old"),
    fencepost.FenceBusyError("message"),
    fencepost.FenceMovedBackError("a", 7, 5),
    fencepost.FenceRejectedError("message", reason="issuer"),
    fencepost.FenceSetupError("message", "NOT_MIGRATED"),
    fencepost.FencepostError("message"),
    fencepost.GuardError("message"),
    fencepost.InvalidOptionsError("message"),
    fencepost.LeaseLostError("a", 7, "deadline"),
    fencepost.LeftTransactionError(),
    fencepost.NoTransactionError(),
    fencepost.NotGrantedError("a", "held", HOLDER),
    fencepost.OpenTransactionError(),
    fencepost.RedisCommandError("WRONGTYPE", [b"OK"]),
    fencepost.SharedLeaseError(),
    fencepost.StaleInstanceError("message"),
    fencepost.StaleTokenError("message", "stale"),
    fencepost.UnexpectedResponseError("message"),
    fencepost.UnreachableError("message"),
    fencepost.UnsafeUseError("message"),
    fencepost.WorkTimeoutError(1.5),
]
each_error = pytest.mark.parametrize("error", ERRORS, ids=lambda error: type(error).__name__)


def family_of(kind: type) -> set[type]:
    return {kind}.union(*map(family_of, kind.__subclasses__()))


def test_every_class_has_an_example() -> None:
    ours = {kind for kind in family_of(fencepost.FencepostError) if kind.__module__.startswith("fencepost.")}
    assert {type(error) for error in ERRORS} == ours


def test_every_error_of_a_guard_has_its_code() -> None:
    assert {type(error).__name__: error.code for error in ERRORS if isinstance(error, fencepost.GuardError)} == {
        "FenceBusyError": "CONTENTION",
        "FenceMovedBackError": "MOVED_BACK",
        "FenceRejectedError": "FT003",
        "FenceSetupError": "NOT_MIGRATED",
        "GuardError": "",
        "LeftTransactionError": "LEFT_TRANSACTION",
        "NoTransactionError": "UNSAFE_USE",
        "OpenTransactionError": "UNSAFE_USE",
        "RedisCommandError": "REDIS_COMMAND",
        "SharedLeaseError": "SHARED_LEASE",
        "StaleInstanceError": "UNSAFE_USE",
        "StaleTokenError": "FT001",
        "UnsafeUseError": "UNSAFE_USE",
        "WorkTimeoutError": "WORK_TIMEOUT",
    }


@each_error
def test_pickle_keeps_an_error_whole(error: fencepost.FencepostError) -> None:
    copy = pickle.loads(pickle.dumps(error))
    assert (type(copy), str(copy), vars(copy)) == (type(error), str(error), vars(error))


@each_error
def test_an_error_can_be_rebuilt_from_its_args_as_celery_does(error: fencepost.FencepostError) -> None:
    copy = type(error)(*error.args)
    assert (copy.args, copy.outcome) == ((str(error),), error.outcome)
    assert [name for name in vars(error) if not hasattr(copy, name)] == []
