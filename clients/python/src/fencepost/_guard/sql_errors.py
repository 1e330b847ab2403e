"""Classifies the errors of the SQL drivers."""

import contextlib
from collections.abc import Iterator

from .._errors import (
    REJECTION_CODES,
    FencepostError,
    FenceRejectedError,
    FenceSetupError,
    NoTransactionError,
    OpenTransactionError,
    StaleTokenError,
)

# A serialization failure, a deadlock, and a lock timeout.
CONTENTION = {"40001", "40P01", "55P03"}
READ_ONLY = "25006"
# At the start of a transaction, a standby also rejects the level serializable, as an unsupported feature.
STANDBY_STATES = {READ_ONLY, "0A000"}
_REJECTIONS = {code: reason for reason, code in REJECTION_CODES.items()}
# An unknown schema, an unknown function, and a missing privilege.
SETUP_STATES = {"3F000", "42883", "42501"}
# MySQL's drivers report an error number and a message, but no SQLSTATE.
_MYSQL_SIGNAL = 1644
_MYSQL_SIGNAL_STATES = {
    "stale: token ": "FT001",
    " owns the fence of ": "FT003",
    " was accepted from another incarnation ": "FT004",
    " is too far above the fence ": "FT005",
    " inside a transaction": "FT006",
}
_MYSQL_STATES = {
    1305: "42883",
    1370: "42501",
    1020: "40001",
    1213: "40P01",
    1205: "55P03",
    1792: READ_ONLY,
    1836: READ_ONLY,
}


def rejection(message: str, reason: str) -> FenceRejectedError:
    return (StaleTokenError if reason == "stale" else FenceRejectedError)(message, reason)


def left_transaction(error: BaseException) -> bool:
    """Whether the last statement of `fenced` has found its transaction ended or aborted."""
    state, message = diagnosis(error)
    return state in ("FT008", "25P02") or (state == "42883" and "fencing_guard" in message)


@contextlib.contextmanager
def typed_errors() -> Iterator[None]:
    try:
        yield
    except FencepostError:
        raise
    except Exception as error:
        state, message = diagnosis(error)
        if state in _REJECTIONS:
            raise rejection(message, _REJECTIONS[state]) from error
        if state == "FT006":
            raise NoTransactionError from error
        if state == "FT010":
            raise OpenTransactionError from error
        if state in SETUP_STATES:
            raise FenceSetupError(
                f"{message}. Call fencepost.migrate, or run `fencepost fence migrate --grant ROLE --at URL`.",
                "NOT_GRANTED" if state == "42501" else "NOT_MIGRATED",
            ) from error
        raise


def diagnosis(error: BaseException | None) -> tuple[str, str]:
    """Returns the SQLSTATE and the message of the driver's error, which SQLAlchemy and Django keep as the cause."""
    while error is not None:
        match error.args:
            case (int(number), str(message)) if number == _MYSQL_SIGNAL:
                return next((state for text, state in _MYSQL_SIGNAL_STATES.items() if text in message), ""), message
            # Other options than read_only cause error 1290 too. No translation changes an option's name.
            case (1290, str(message)) if "read-only" in message:
                return READ_ONLY, message
            case (int(number), str(message)):
                return _MYSQL_STATES.get(number, ""), message
        if state := getattr(error, "sqlstate", None) or getattr(error, "pgcode", None):
            return state, str(error).partition("\n")[0]
        error = error.__cause__
    return "", ""
