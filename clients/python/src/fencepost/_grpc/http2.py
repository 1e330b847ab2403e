"""Adapts h2 to a long-lived gRPC connection.

Two kinds of frame bypass it. h2 rejects every frame after a GOAWAY, although the accepted streams may finish (RFC 9113
§6.8). A DATA frame without flags changes only the windows, but is a large part of an operation's CPU time in h2.
"""

import asyncio
import functools
import logging
import struct
from collections.abc import Iterator
from typing import Any, NamedTuple

from h2.config import H2Configuration
from h2.connection import H2Connection
from h2.events import DataReceived
from h2.exceptions import FrameTooLargeError
from h2.settings import SettingCodes
from hpack import Encoder, NeverIndexedHeaderTuple

from .._threads import Loop

LAST_STREAM_ID = 2**31 - 1

# A frame starts with its size and type in one word, its flags and its stream id.
_HEADER = struct.Struct(">IBI")
_DATA, _GOAWAY, _WINDOW_UPDATE = 0, 7, 8
_WINDOW = 4 * 1024 * 1024
_SWEEP_INTERVAL = 64
_CONFIGURATION = H2Configuration(
    validate_outbound_headers=False,
    normalize_outbound_headers=False,
    validate_inbound_headers=False,
    normalize_inbound_headers=False,
)

# At the level DEBUG, hpack logs every header, including the bearer token. Its other users keep their records.
for _name in ("hpack.hpack", "hpack.table"):
    logging.getLogger(_name).addFilter(lambda _: not isinstance(asyncio._get_running_loop(), Loop))


class Data(NamedTuple):
    stream_id: int
    data: bytes


class GoAway(NamedTuple):
    last_stream_id: int
    code: int


class Http2(H2Connection):
    # The default keeps several megabytes for each connection.
    MAX_CLOSED_STREAMS = 4_096

    def __init__(self) -> None:
        super().__init__(_CONFIGURATION)
        self.encoder = _Encoder()
        self.direct: dict[int, int] = {0: 0}
        """The streams whose DATA bypasses h2, with their bytes since the last window update. 0 is the connection."""
        self._partial = b""
        self._frames: list[bytes] = []
        self.initiate_connection()
        self.update_settings({SettingCodes.ENABLE_PUSH: 0, SettingCodes.INITIAL_WINDOW_SIZE: _WINDOW})
        self.increment_flow_control_window(_WINDOW)

    @property
    def open_outbound_streams(self) -> int:
        """h2 visits all streams for each new one. The caller keeps the limit, so a visit only frees closed ones."""
        return 0 if self.highest_outbound_stream_id // 2 % _SWEEP_INTERVAL else super().open_outbound_streams

    def write(self, stream_id: int, unsent: bytearray, ends: bool) -> bool:
        """Moves one frame out of `unsent`, or returns False if flow control allows none."""
        stream = self.streams[stream_id]
        window = min(self.outbound_flow_control_window, stream.outbound_flow_control_window)
        if window <= 0:
            return False
        data = bytes(unsent[: min(window, self.max_outbound_frame_size)])
        del unsent[: len(data)]
        if ends and not unsent:
            self.send_data(stream_id, data, end_stream=True)
        else:
            self.outbound_flow_control_window -= len(data)
            stream.outbound_flow_control_window -= len(data)
            self._add_frame(_DATA, stream_id, data)
        return True

    def take_output(self) -> bytes:
        frames, self._frames = self._frames, []
        return b"".join(frames) + self.data_to_send()

    def read(self, received: bytes) -> Iterator[object]:
        """Yields `Data`, `GoAway` and the other events of h2, or raises `H2Error`."""
        data, start = self._partial + received, 0
        while (body := start + _HEADER.size) <= len(data):
            word, flags, stream_id = _HEADER.unpack_from(data, start)
            size, kind = word >> 8, word & 0xFF
            if size > self.max_inbound_frame_size:
                raise FrameTooLargeError(f"a frame has {size} bytes")
            if (end := body + size) > len(data):
                break
            if kind == _DATA and not flags and stream_id and stream_id in self.direct:
                self._acknowledge(stream_id, size)
                yield Data(stream_id, data[body:end])
            elif kind == _GOAWAY and size >= 8:
                last, code = struct.unpack_from(">II", data, body)
                yield GoAway(last & LAST_STREAM_ID, code)
            else:
                for event in self.receive_data(data[start:end]):
                    if isinstance(event, DataReceived):
                        self.acknowledge_received_data(event.flow_controlled_length, event.stream_id)
                        yield Data(event.stream_id, event.data)
                    else:
                        yield event
            start = end
        self._partial = data[start:]

    def _acknowledge(self, stream_id: int, size: int) -> None:
        """h2 delays the update for its own frames until half of a window is used, so a quarter always stays open."""
        for each in (0, stream_id):
            self.direct[each] += size
            if self.direct[each] >= _WINDOW // 4:
                self._add_frame(_WINDOW_UPDATE, each, self.direct[each].to_bytes(4, "big"))
                self.direct[each] = 0

    def _add_frame(self, kind: int, stream_id: int, body: bytes) -> None:
        self._frames += self.data_to_send(), _HEADER.pack(len(body) << 8 | kind, 0, stream_id), body


class _Encoder(Encoder):
    """Uncompressed headers depend on no state, so each is encoded only once."""

    def encode(self, headers: Any, huffman: bool = True) -> bytes:
        # The base class confirms a new size of the compression table.
        return super().encode([]) + b"".join(map(_literal, headers))


@functools.lru_cache(maxsize=256)
def _literal(header: tuple[bytes, bytes]) -> bytes:
    return Encoder().encode([NeverIndexedHeaderTuple(*header)], huffman=False)
