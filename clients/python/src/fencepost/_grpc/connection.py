"""One HTTP/2 connection: its streams, flow control, keepalive and graceful end."""

import contextlib
from collections import OrderedDict
from collections.abc import Callable

from h2 import events
from h2.errors import ErrorCodes
from h2.exceptions import H2Error, NoSuchStreamError
from h2.settings import SettingCodes

from .. import _times
from .._threads import Loop
from .call import SOCKET_CLOSED, Call, Cause, Failure
from .http2 import LAST_STREAM_ID, FrameReader, GoAway, start_http2
from .link import Address, Link, Target

# The limit of the TCP, TLS and HTTP/2 handshakes together, in seconds.
_CONNECT_TIMEOUT = 20.0
_NO_CONNECTION = Failure("UNAVAILABLE", f"no connection within {_CONNECT_TIMEOUT:g} s")
_ONLY_HTTP1 = Failure("UNAVAILABLE", "the peer speaks only HTTP/1", causes=Cause.HTTP1)
_RENEWAL_STREAMS = 4
_TLS_ALERT = b"\x15\x03"
_RESETS: dict[int, str] = {
    ErrorCodes.REFUSED_STREAM: "UNAVAILABLE",
    ErrorCodes.CANCEL: "CANCELLED",
    ErrorCodes.ENHANCE_YOUR_CALM: "RESOURCE_EXHAUSTED",
    ErrorCodes.INADEQUATE_SECURITY: "PERMISSION_DENIED",
}


class Connection:
    """Calls `on_change` in a later turn when it is ready, has room again, is draining or has ended."""

    def __init__(self, loop: Loop, target: Target, to: Address, on_change: Callable[[Connection], None]) -> None:
        self.ready = False
        """Whether the peer's settings have arrived."""
        self.closed = False
        self.failure: Failure | None = None
        """Why the connection takes no more calls."""
        self._loop = loop
        self._on_change = on_change
        self._origin = (b"https" if target.tls else b"http", target.address.encode())
        self._calls: dict[int, Call] = {}
        self._max_calls = LAST_STREAM_ID
        self._writers: OrderedDict[int, Call] = OrderedDict()
        self._flush_due = False
        self._heard_at = loop.time()
        self._pings = target.pings
        self._pinged = False
        self._link = Link(loop, target, to, self._receive, self._fail)
        self._timer = loop.call_later(_CONNECT_TIMEOUT, self._fail, _NO_CONNECTION)
        self._http = start_http2()
        self._reader = FrameReader(self._http)
        self._flush()

    def is_accepted(self) -> bool:
        return self._link.accepted

    def has_room(self, may_renew: bool = False) -> bool:
        """Long polls and watches could take all streams that a proxy allows, so a few are kept for renewals."""
        reserved = 0 if may_renew else min(_RENEWAL_STREAMS, self._max_calls // 4)
        return self.failure is None and len(self._calls) < self._max_calls - reserved

    def start(self, call: Call) -> None:
        call.stream_id, call.on_change = self._http.get_next_available_stream_id(), self._on_call_change
        self._http.send_headers(call.stream_id, call.headers(*self._origin))
        self._calls[call.stream_id] = call
        if self._pings and self._timer.cancelled():
            self._timer = self._loop.call_later(_times.KEEPALIVE, self._keep_alive)
        self._on_call_change(call)
        if call.stream_id >= LAST_STREAM_ID:
            self._drain(call.stream_id, "the connection has used all stream ids")

    def close(self, failure: Failure) -> None:
        if not self.closed:
            self.closed, self.failure = True, failure
            self._timer.cancel()
            self._link.close()
            for call in self._calls.values():
                call.end(failure)
            self._report()

    def _fail(self, failure: Failure) -> None:
        self.close(self.failure or failure)

    def _report(self) -> None:
        self._loop.call_next(self._on_change, self)

    def _on_call_change(self, call: Call) -> None:
        if self.closed:
            return
        if call.ended:
            if not self.has_room():
                self._report()
            del self._calls[call.stream_id]
            self._writers.pop(call.stream_id, None)
            # A stream that has ended in both directions needs no reset.
            with contextlib.suppress(NoSuchStreamError):
                self._http.reset_stream(call.stream_id, ErrorCodes.CANCEL)
        elif call.unsent:
            self._writers[call.stream_id] = call
            # A stream's message is a batch already, so a wait for the next turn would gain nothing.
            if not call.has_one_request:
                self._flush()
                return
        if not self._flush_due:
            self._flush_due = True
            self._loop.call_next(self._flush)

    def _flush(self) -> None:
        """The streams take turns frame by frame, so that a renewal does not wait behind a burst."""
        self._flush_due = False
        if self.closed:
            return
        http, stalled = self._http, {}
        while self._writers:
            number, call = self._writers.popitem(last=False)
            size = min(http.local_flow_control_window(number), http.max_outbound_frame_size)
            if size <= 0:
                stalled[number] = call
                continue
            data = bytes(call.unsent[:size])
            del call.unsent[:size]
            http.send_data(number, data, end_stream=call.has_one_request and not call.unsent)
            if call.unsent:
                self._writers[number] = call
        if stalled:
            self._writers.update(stalled)
        if output := http.data_to_send():
            self._link.send(output)
        if self.failure and not self._calls:
            self.close(self.failure)

    def _receive(self, data: bytes) -> None:
        self._heard_at, self._pinged = self._loop.time(), False
        if not self.ready and data.startswith((b"HTTP/1", _TLS_ALERT)):
            self._fail(SOCKET_CLOSED if data.startswith(_TLS_ALERT) else _ONLY_HTTP1)
            return
        try:
            for event in self._reader.read(data):
                self._handle(event)
        except H2Error as error:
            self._fail(Failure("UNAVAILABLE", f"the peer violated HTTP/2: {error!r}"))
        self._flush()

    def _handle(self, event: object) -> None:
        call = self._calls.get(getattr(event, "stream_id", 0))
        match event:
            case events.DataReceived():
                self._http.acknowledge_received_data(event.flow_controlled_length, event.stream_id)
                if call:
                    call.on_data(event.data)
            case events.ResponseReceived() | events.TrailersReceived() if call:
                call.on_headers(dict(event.headers))
            case events.StreamEnded() if call:
                call.on_stream_end()
            case events.StreamReset() if call:
                details = f"the peer reset the stream with HTTP/2 code {event.error_code:d}"
                call.end(Failure(_RESETS.get(event.error_code, "INTERNAL"), details))
            case events.RemoteSettingsChanged():
                if limit := event.changed_settings.get(SettingCodes.MAX_CONCURRENT_STREAMS):
                    self._max_calls = limit.new_value
                self.ready = True
                self._timer.cancel()
                if self._pings:
                    self._keep_alive()
                self._report()
            case GoAway():
                self._drain(event.last_stream_id, f"the peer sent GOAWAY with HTTP/2 code {event.code}")

    def _drain(self, last_accepted: int, details: str) -> None:
        self.failure = Failure("UNAVAILABLE", details)
        for call in [call for number, call in self._calls.items() if number > last_accepted]:
            call.end(self.failure)
        for call in self._calls.values():
            call.on_draining()
        self._report()

    def _keep_alive(self) -> None:
        """Only a silent connection with open calls gets a ping."""
        left = self._heard_at + _times.KEEPALIVE - self._loop.time()
        if self._pinged:
            self._fail(Failure("UNAVAILABLE", f"no response to a ping within {_times.KEEPALIVE_TIMEOUT:g} s"))
        elif not self._calls:
            # The next call starts the timer again.
            self._timer.cancel()
        elif left > 0:
            self._timer = self._loop.call_later(left, self._keep_alive)
        else:
            self._pinged, self._timer = True, self._loop.call_later(_times.KEEPALIVE_TIMEOUT, self._keep_alive)
            self._http.ping(bytes(8))
            self._flush()
