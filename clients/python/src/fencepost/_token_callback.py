"""Gets bearer tokens from a program's callback. Only calls prompt a refresh, so an idle client asks for no token.

docs/operations/access.md has the rules, which all four clients share.
"""

import asyncio
import base64
import contextlib
import json
import logging
import math
import random
from collections.abc import Callable

from . import _clock, _times
from ._errors import UnreachableError
from ._settings import BEARER_TOKEN, valid_bearer_token
from ._threads import log, start_thread


class TokenCallback:
    """The current token of one engine. Only its thread uses the state, and each run has a thread of its own."""

    def __init__(self, callback: Callable[[], str]) -> None:
        self.token = ""
        """The latest token, even if it has expired."""
        self._callback = callback
        self._arrival: asyncio.Future[None] | None = None
        self._running_since: float | None = None
        self._problem: str | None = None
        self._pause = _times.BEARER_PAUSE
        self._denied = False
        self._expires_at = -math.inf
        """A Unix time, unlike the others."""
        self._refresh_at = self._paused_until = self._final_until = -math.inf

    async def ready(self, timeout: float) -> float:
        """Starts the callback if that is due, and returns the rest of an attempt's `timeout`.

        Without a usable token, it waits for half of that time, and then raises `UnreachableError`.
        """
        now, usable = _clock.now(), self._is_usable()
        if self._running_since is not None and now - self._running_since >= _times.BEARER_CALLBACK:
            self._fail(f"it has not returned within {_times.BEARER_CALLBACK} s")
        due = not usable or self._denied or now >= self._refresh_at
        if due and self._running_since is None and now >= self._paused_until:
            self._start(now)
        if usable:
            return timeout
        self._arrival = self._arrival or asyncio.get_running_loop().create_future()
        arrived, _ = await asyncio.wait([self._arrival], timeout=timeout / 2)
        if arrived:
            return max(now + timeout - _clock.now(), 0.001)
        error = UnreachableError(self._problem or "The source of bearer tokens has not returned yet.")
        error.outcome = "not-done"
        raise error

    def replace(self, sent: str | None) -> bool:
        """Records that a node has denied a token. Returns whether a retry may get another one."""
        if sent != self.token or not self._is_usable():
            return True
        self._denied = _clock.now() >= self._final_until
        return self._denied

    def _is_usable(self) -> bool:
        return _clock.unix_time() < self._expires_at

    def _start(self, now: float) -> None:
        self._running_since, loop = now, asyncio.get_running_loop()

        def end(record: Callable[[str], None], text: str) -> None:
            if self._running_since == now:
                record(text)

        def run() -> None:
            outcome: tuple[Callable[[str], None], str]
            try:
                outcome = self._accept, valid_bearer_token("Its result", self._callback())
            except Exception as error:
                outcome = self._fail, BEARER_TOKEN.sub("***", f"{type(error).__name__}: {error}")
            # The client may have closed its loop.
            with contextlib.suppress(RuntimeError):
                loop.call_soon_threadsafe(end, *outcome)

        try:
            start_thread("fencepost-token", run)
        except RuntimeError as error:
            # No thread can start while the interpreter exits, but the last token may still release a lease.
            self._fail(str(error))

    def _accept(self, token: str) -> None:
        now, expiry = _clock.now(), _expiry_of(token)
        left = expiry - _clock.unix_time()
        # This machine's clock may be wrong, so the nodes decide about a token that seems to have expired already.
        self._expires_at, lifetime = (expiry, left) if left > 0 else (math.inf, _times.BEARER_LIFETIME)
        self._refresh_at, self._paused_until = now + lifetime * random.uniform(0.4, 0.6), now + _times.BEARER_PAUSE
        self._final_until = now + _times.FINAL_DENIAL if self._denied else -math.inf
        self.token, self._pause, self._denied = token, _times.BEARER_PAUSE, False
        if self._arrival is not None:
            self._arrival.set_result(None)
        self._running_since = self._problem = self._arrival = None

    def _fail(self, why: str) -> None:
        is_first = self._problem is None
        self._problem = f"The source of bearer tokens failed: {why}"
        self._running_since = None
        self._paused_until = _clock.now() + self._pause * random.uniform(1, 1.5)
        self._pause = min(2 * self._pause, _times.MAX_BEARER_PAUSE)
        if is_first:
            log(logging.WARNING, "%s", self._problem)


def _expiry_of(token: str) -> float:
    """Returns the unverified expiry of a JSON Web Token as a Unix time, or 0 if the token shows none."""
    try:
        encoded_claims = token.split(".")[1]
        claims = json.loads(base64.urlsafe_b64decode(encoded_claims + "=="))
        return float(math.floor(claims["exp"]))
    except LookupError, OverflowError, TypeError, ValueError:
        return 0
