"""The warnings of a wait."""

import logging
from collections.abc import Callable

from . import _clock
from ._threads import log

type Warn = Callable[[Exception], object]

_REPEAT_SECONDS = 60.0


class WaitWarnings:
    """Logs the errors after which one wait continues. The same message appears at most once a minute."""

    def __init__(self, domain: str) -> None:
        self._domain = domain
        self._logged_at: dict[str, float] = {}

    def warn(self, error: BaseException) -> None:
        now, message = _clock.now(), str(error)
        self._logged_at = {text: at for text, at in self._logged_at.items() if now - at < _REPEAT_SECONDS}
        if message not in self._logged_at:
            self._logged_at[message] = now
            log(logging.WARNING, "Still waiting for %s: %s", self._domain, message)
