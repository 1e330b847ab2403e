"""One address: its current connection, its health, and single attempts."""

import asyncio
import itertools
import math
from collections import Counter
from collections.abc import Callable
from dataclasses import replace

from google.protobuf.message import DecodeError, Message

from . import _clock, _times
from ._errors import ClusterError, FencepostError, UnexpectedResponseError, UnreachableError
from ._grpc.call import DENIED, TIMED_OUT, UNREADABLE, Cause, Failure
from ._grpc.channel import Channel
from ._grpc.link import Target
from ._grpc.resolver import Resolver
from ._grpc.tls import context_for
from ._pipeline_channel import M, PipelineChannel
from ._settings import Settings
from ._token_callback import TokenCallback
from .v1 import lease_pb2 as pb

# Handshakes are costly for a node. A channel with an untrusted node is kept for this many seconds, during which its
# backoff applies.
_UNTRUSTED_PAUSE = 10.0
# One attempt of a watch or a lifeline waits this many seconds for the callback's bearer token.
_STREAM_TOKEN_WAIT = 0.9
_SET_CA = "pass tls=Tls(ca_file=...), or set FENCEPOST_CA_FILE and pass no endpoints."
_MOVED = Failure("UNAVAILABLE", "the node is silent or has no leader, and another node has one")
_CANNOT_SERVE = {
    "NO_LEADER",
    "LEADER_CHANGED",
    "SHUTTING_DOWN",
    "TOO_MANY_HELD_CALLS",
    "NOT_FORMED",
    "NODE_BEHIND",
    "KEYS_UNAVAILABLE",
}


class Endpoint:
    """Only the engine's thread uses an endpoint."""

    def __init__(
        self,
        address: str,
        settings: Settings,
        bearer_callback: TokenCallback | None,
        has_met_node: Callable[[], bool],
        is_crowded: Callable[[], bool],
    ) -> None:
        self.address = address
        self.node = ""
        """The node id in the last response."""
        self.cluster: str | None = None
        """The cluster name in the last response."""
        self.avoid_until = -math.inf
        self._settings = settings
        self._bearer_callback = bearer_callback
        self._has_met_node = has_met_node
        self._is_crowded = is_crowded
        self._resolver = Resolver()
        self._turns, self._lifeline_turns = itertools.count(), itertools.count()
        """Each new channel starts at the name's next address, because the last one's node may be cut off."""
        self._channel: PipelineChannel | None = None
        self._calls: Counter[PipelineChannel] = Counter()
        """The number of calls in flight on each open channel, including replaced ones."""
        self._failures = 0
        self._connected_at = -math.inf
        self._responded_at = -math.inf
        self._silent_since: float | None = None
        self._overdue_since: float | None = None
        """The send time of the first overdue renewal since the last response."""
        self._silence_limit = _times.CONNECTION_SILENCE

    async def send(self, request: Message, kind: type[M], timeout: float, unary: bool = False) -> M:
        """Makes one attempt."""
        if self._bearer_callback:
            timeout = await self._bearer_callback.ready(timeout)
        is_renewal = isinstance(request, pb.RenewRequest)
        # An overdue renewal has not timed out, so the next call checks the silence.
        if self._overdue_since is not None and self._silent_too_long(self._overdue_since, is_renewal):
            self._reconnect()
        channel, sent_at, token = self._channel or self._connect(), _clock.now(), self._bearer_token()
        self._calls[channel] += 1
        try:
            result = await channel.send(request, kind, timeout, token, unary)
        finally:
            self._calls[channel] -= 1
            if channel is not self._channel:
                self._close_replaced()
        if isinstance(result, Failure):
            raise self._on_failure(result, channel, sent_at, token, is_renewal)
        self._on_response(channel)
        self._failures = 0
        self.avoid_until = -math.inf
        return result

    async def watch(self, request: pb.WatchRequest, receive: Callable[[pb.WatchResponse], bool]) -> None:
        """Reads one watch until `receive` returns False, or raises the error that ends it."""
        if self._bearer_callback:
            await self._bearer_callback.ready(_STREAM_TOKEN_WAIT)
        channel, sent_at, token = self._channel or self._connect(), _clock.now(), self._bearer_token()

        def on_message(message: pb.WatchResponse) -> bool:
            self._on_response(channel)
            return receive(message)

        self._calls[channel] += 1
        try:
            failure = await channel.watch(request, token, on_message)
        finally:
            self._calls[channel] -= 1
            self._close_replaced()
        if failure is not None:
            raise self._on_failure(failure, channel, sent_at, token)

    async def lifeline(
        self, request: pb.LifelineRequest, confirm: Callable[[pb.ResponseHeader], None], draining: Callable[[], None]
    ) -> Failure:
        """Reads one attempt of a lifeline, on a connection of its own. A ping's timeout would look like a death."""
        try:
            if self._bearer_callback:
                await self._bearer_callback.ready(_STREAM_TOKEN_WAIT)
            token, channel = self._bearer_token(), self._new_channel(next(self._lifeline_turns), pings=False)
        except FencepostError as error:
            return Failure("UNAVAILABLE", str(error))
        inbox: asyncio.Queue[bytes | Failure | None] = asyncio.Queue()
        try:
            call = channel.start("Lifeline", token, inbox.put_nowait, request.SerializeToString())
            call.on_draining = lambda: inbox.put_nowait(None)
            while not isinstance(data := await inbox.get(), Failure):
                if data is None:
                    draining()
                else:
                    confirm(pb.LifelineResponse.FromString(data).header)
            is_rotated = data.reason == "UNAUTHENTICATED" and self._replace_bearer_token(token)
            return replace(data, retry_delay=0) if is_rotated else data
        except DecodeError:
            return UNREADABLE
        finally:
            channel.close()

    async def check(self, request: pb.VerifyRequest, timeout: float) -> pb.ResponseHeader | None:
        """Makes a liveness check. A failure is only a suspicion, so the endpoint is not avoided."""
        if self._bearer_callback:
            timeout = await self._bearer_callback.ready(timeout)
        channel, sent_at = self._channel or self._connect(), _clock.now()
        self._calls[channel] += 1
        try:
            result = await channel.send(request, pb.VerifyResponse, timeout, self._bearer_token(), True)
        finally:
            self._calls[channel] -= 1
            self._close_replaced()
        if not isinstance(result, Failure):
            return result.header
        if not result.reason and channel is self._channel and self._needs_new_connection(result, sent_at):
            self._reconnect()
        return None

    def note_overdue(self, sent_at: float) -> UnreachableError:
        """Records that a renewal is overdue, but still open."""
        self._avoid_unresponsive()
        if self._overdue_since is None:
            self._overdue_since = max(sent_at, self._connected_at)
        return UnreachableError(f"{self.address}: {TIMED_OUT.details} ({TIMED_OUT.status})")

    def move_calls(self) -> None:
        """Fails all attempts and watches, so that their callers retry at another endpoint."""
        for channel in self._calls:
            channel.fail_all(_MOVED)

    def avoid(self, duration: float) -> None:
        self.avoid_until = _clock.now() + duration

    def close(self) -> None:
        for channel in self._calls:
            channel.close()

    def _bearer_token(self, reread: bool = False) -> str | None:
        if self._bearer_callback:
            return self._bearer_callback.token
        return self._settings.bearer.current(reread) if self._settings.bearer else None

    def _replace_bearer_token(self, denied: str | None) -> bool:
        """Returns whether a retry may have another token."""
        if self._bearer_callback:
            return self._bearer_callback.replace(denied)
        return self._bearer_token(reread=True) != denied

    def _new_channel(self, turn: int, pings: bool = True) -> Channel:
        try:
            context = context_for(self._settings.tls, Target(self.address, None).host) if self._settings.tls else None
        except OSError as error:
            self.avoid(_times.AVOID_SILENT)
            raise UnreachableError(f"{self.address}: a TLS file cannot be read: {error}") from None
        return Channel(Target(self.address, context, pings, turn), self._resolver, self._is_crowded)

    def _connect(self) -> PipelineChannel:
        self._channel = PipelineChannel(self._new_channel(next(self._turns)))
        self._connected_at = _clock.now()
        return self._channel

    def _on_failure(
        self, failure: Failure, channel: PipelineChannel, sent_at: float, token: str | None, is_renewal: bool = False
    ) -> FencepostError:
        # A call keeps the token with which it began, and a node ends it when that token is removed.
        if failure.reason == "UNAUTHENTICATED" and self._replace_bearer_token(token):
            self.avoid(_times.AVOID_UNAVAILABLE)
            return UnreachableError(
                f"{self.address}: the bearer token was denied, and is being replaced ({failure.details})."
            )
        if failure.reason:
            return self._on_cluster_error(failure, channel, is_renewal)
        self._avoid_unresponsive()
        if channel is self._channel and self._needs_new_connection(failure, sent_at, is_renewal):
            self._reconnect()
        # Settings that have worked are not mistaken. A proxy responds with 404 until it has loaded its routes.
        if failure.status == "UNIMPLEMENTED" and not self._has_met_node():
            return UnexpectedResponseError(f"{self.address} is not the client port of a Fencepost node.")
        return UnreachableError(f"{self.address}: {failure.details} ({failure.status}){self._next_step(failure)}")

    def _needs_new_connection(self, failure: Failure, sent_at: float, is_renewal: bool = False) -> bool:
        if failure.status == "DEADLINE_EXCEEDED":
            return self._silent_too_long(sent_at, is_renewal)
        # A node that has responded may be changing its certificates, so the CA file is read again without a pause.
        if self._responded_at == -math.inf and Cause.UNTRUSTED in failure.causes:
            return _clock.now() - self._connected_at >= _UNTRUSTED_PAUSE
        return True

    def _next_step(self, failure: Failure) -> str:
        """Returns a suffix for the message, if the cause points to a wrong setting."""
        if Cause.HTTP1 in failure.causes:
            return ". The endpoint is an HTTP port. This client needs the node's clientAddress (port 7101 by default)."
        if Cause.UNTRUSTED in failure.causes:
            return f". If a private CA signs the node's certificate, {_SET_CA}"
        if self._responded_at > -math.inf:
            return ""
        if self._settings.tls is None and Cause.CLOSED_BY_PEER in failure.causes:
            return f". If the node uses TLS, {_SET_CA}"
        if self._settings.default_endpoints and Cause.REFUSED in failure.causes:
            return ". Start a cluster with `fencepost dev`, or set FENCEPOST_ENDPOINTS."
        return ""

    def _on_cluster_error(self, failure: Failure, channel: PipelineChannel, is_renewal: bool) -> ClusterError:
        self._on_response(channel)
        code = failure.reason
        if code == "TIMED_OUT":
            self._avoid_unresponsive()
        elif code in _CANNOT_SERVE or code in DENIED:
            self.avoid(_times.AVOID_UNAVAILABLE)
        # A single address may be a load balancer, where only a new connection can reach a node that has a leader.
        stuck = code in _CANNOT_SERVE or (code == "TIMED_OUT" and not self._is_patient(is_renewal))
        if stuck and len(self._settings.addresses) == 1 and channel is self._channel:
            self._reconnect()
        about_ttl = code == "INVALID_REQUEST" and "ttl_ms" in failure.details
        unit = ". The ttl argument is in seconds, not milliseconds." if about_ttl else ""
        message = f"{self.address}: {failure.details} ({code}){unit}"
        return ClusterError(message, code, failure.outcome, failure.retry_delay, failure.revision)

    def _on_response(self, channel: PipelineChannel) -> None:
        if channel is self._channel:
            self._responded_at = _clock.now()
            self._silent_since = self._overdue_since = None
            self._silence_limit = _times.CONNECTION_SILENCE

    def _avoid_unresponsive(self) -> None:
        self.avoid(min(_times.AVOID_SILENT * 2 ** min(self._failures, 10), _times.MAX_AVOID_SILENT))
        self._failures += 1

    def _is_patient(self, is_renewal: bool) -> bool:
        """Whether a timeout probably means a busy node, which the handshakes of a large fleet would slow further."""
        if not self._is_crowded():
            return False
        if not is_renewal:
            return True
        # A lease cannot outwait a connection that a proxy has swallowed. During a handshake, it can renew elsewhere.
        is_connecting = self._channel is not None and self._channel.is_connecting()
        return is_connecting and len(self._settings.addresses) > 1

    def _silent_too_long(self, sent_at: float, is_renewal: bool) -> bool:
        if self._silent_since is None:
            self._silent_since = max(sent_at, self._responded_at)
        limit = self._silence_limit
        if self._is_patient(is_renewal):
            limit = max(limit, _times.CROWDED_SILENCE)
        if _clock.now() - self._silent_since < limit:
            return False
        self._silence_limit = min(2 * self._silence_limit, _times.MAX_CONNECTION_SILENCE)
        return True

    def _reconnect(self) -> None:
        """Sends later calls over a new connection. TCP does not report a hung node, and keepalive takes too long."""
        self._channel = None
        self._silent_since = self._overdue_since = None
        self._close_replaced()

    def _close_replaced(self) -> None:
        for channel, calls in list(self._calls.items()):
            if calls == 0 and channel is not self._channel:
                del self._calls[channel]
                channel.close()
