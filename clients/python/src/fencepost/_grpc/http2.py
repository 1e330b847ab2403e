"""Sets up h2 for a long-lived gRPC connection."""

import asyncio
import logging
import struct
from collections.abc import Iterator
from typing import NamedTuple

from h2.config import H2Configuration
from h2.connection import H2Connection
from h2.exceptions import FrameTooLargeError
from h2.settings import SettingCodes

from .._threads import Loop

LAST_STREAM_ID = 2**31 - 1

_HEADER_BYTES = 9
_GOAWAY = 7
_WINDOW = 4 * 1024 * 1024
_CONFIGURATION = H2Configuration(
    validate_outbound_headers=False,
    normalize_outbound_headers=False,
    validate_inbound_headers=False,
    normalize_inbound_headers=False,
)


def _mute_on_engine(logger: logging.Logger) -> None:
    """A filter would come too late: `isEnabledFor` runs first, and may wait for the lock of the module `logging`."""
    original = logger.isEnabledFor

    def is_enabled_for(level: int) -> bool:
        return not isinstance(asyncio._get_running_loop(), Loop) and original(level)

    logger.isEnabledFor = is_enabled_for  # type: ignore[method-assign]


# At the level DEBUG, hpack logs every header, including the bearer token. Its other users keep their records.
_mute_on_engine(logging.getLogger("hpack.hpack"))
_mute_on_engine(logging.getLogger("hpack.table"))


def start_http2() -> H2Connection:
    http = H2Connection(_CONFIGURATION)
    http.initiate_connection()
    http.update_settings({SettingCodes.ENABLE_PUSH: 0, SettingCodes.INITIAL_WINDOW_SIZE: _WINDOW})
    http.increment_flow_control_window(_WINDOW)
    return http


class GoAway(NamedTuple):
    last_stream_id: int
    code: int


class FrameReader:
    """Keeps GOAWAY from h2, which would reject all later frames. Accepted streams may still finish (RFC 9113 §6.8)."""

    def __init__(self, http: H2Connection) -> None:
        self._http = http
        self._partial = b""

    def read(self, received: bytes) -> Iterator[object]:
        """Yields `GoAway` and the events of h2, or raises `H2Error`."""
        data, start = self._partial + received, 0
        while (body := start + _HEADER_BYTES) <= len(data):
            size, kind = int.from_bytes(data[start : start + 3], "big"), data[start + 3]
            if size > self._http.max_inbound_frame_size:
                raise FrameTooLargeError(f"a frame has {size} bytes")
            if (end := body + size) > len(data):
                break
            if kind == _GOAWAY and size >= 8:
                last, code = struct.unpack_from(">II", data, body)
                yield GoAway(last & LAST_STREAM_ID, code)
            else:
                yield from self._http.receive_data(data[start:end])
            start = end
        self._partial = data[start:]
