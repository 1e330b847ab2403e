"""One address: its connections and single attempts. The connection policy says when a connection is replaced."""

import asyncio
import itertools
import math
from collections import Counter
from collections.abc import Callable
from dataclasses import replace

from google.protobuf.message import DecodeError, Message

from . import _clock
from ._connection_policy import NO_RESPONSE, Attempt, ConnectionPolicy, Reconnect
from ._errors import ClusterError, FencepostError, UnexpectedResponseError, UnreachableError
from ._grpc.call import TIMED_OUT, UNREADABLE, Cause, Failure
from ._grpc.channel import Channel
from ._grpc.link import Target
from ._grpc.resolver import Resolver
from ._grpc.tls import context_for
from ._pipeline_channel import PipelineChannel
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


class Endpoint:
    """Only the engine's thread uses an endpoint."""

    def __init__(
        self, address: str, at: int, settings: Settings, bearer_callback: TokenCallback | None, policy: ConnectionPolicy
    ) -> None:
        self.address = address
        self.at = at
        """The endpoint's number in the policy."""
        self.cluster: str | None = None
        """The cluster name in the last response."""
        self._settings = settings
        self._bearer_callback = bearer_callback
        self._policy = policy
        self._resolver = Resolver()
        self._turns, self._lifeline_turns = itertools.count(), itertools.count()
        """Each new channel starts at the name's next address, because the last one's node may be cut off."""
        self._channel: PipelineChannel | None = None
        self._calls: Counter[PipelineChannel] = Counter()
        """The number of calls in flight on each open channel, including replaced ones."""
        self._connected_at = -math.inf
        self._has_responded = False

    async def send[M: Message](self, request: Message, kind: type[M], timeout: float, *, unary: bool) -> M:
        """Makes one attempt."""
        if self._bearer_callback:
            timeout = await self._bearer_callback.ready(timeout)
        attempt = Attempt(_clock.now_ms(), is_renewal=isinstance(request, pb.RenewRequest))
        if attempt.is_renewal:
            self._carry_out(self._policy.renewing(attempt.sent_at_ms, self.at, is_connecting=self._is_connecting()))
        channel, token = self._channel or self._connect(), self._bearer_token()
        self._calls[channel] += 1
        try:
            result = await channel.send(request, kind, timeout, token, unary=unary)
        finally:
            self._calls[channel] -= 1
            if channel is not self._channel:
                self._close_replaced()
        if isinstance(result, Failure):
            raise self._on_failure(result, channel, attempt, token)
        self._report(channel, attempt, None)
        self._policy.succeeded(self.at)
        return result

    async def watch(self, request: pb.WatchRequest, receive: Callable[[pb.WatchResponse], bool]) -> None:
        """Reads one watch until `receive` returns False, or raises the error that ends it."""
        if self._bearer_callback:
            await self._bearer_callback.ready(_STREAM_TOKEN_WAIT)
        channel, token = self._channel or self._connect(), self._bearer_token()
        attempt = Attempt(_clock.now_ms(), is_renewal=False)

        def on_message(message: pb.WatchResponse) -> bool:
            self._report(channel, attempt, None)
            return receive(message)

        self._calls[channel] += 1
        try:
            failure = await channel.watch(request, token, on_message)
        finally:
            self._calls[channel] -= 1
            self._close_replaced()
        if failure is not None:
            raise self._on_failure(failure, channel, attempt, token)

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
        channel, attempt = self._channel or self._connect(), Attempt(_clock.now_ms(), is_renewal=False)
        self._calls[channel] += 1
        try:
            result = await channel.send(request, pb.VerifyResponse, timeout, self._bearer_token(), unary=True)
        finally:
            self._calls[channel] -= 1
            self._close_replaced()
        if isinstance(result, Failure):
            self._report(channel, attempt, result)
            return None
        self._report(channel, attempt, None)
        return result.header

    def note_overdue(self, sent_at_ms: float) -> UnreachableError:
        """Records that a renewal is overdue, but still open."""
        self._policy.overdue(_clock.now_ms(), self.at, sent_at_ms)
        return UnreachableError(f"{self.address}: {TIMED_OUT.details} ({TIMED_OUT.status})")

    def move_calls(self) -> None:
        """Fails all attempts and watches, so that their callers retry at another endpoint."""
        for channel in self._calls:
            channel.fail_all(_MOVED)

    def note_failure(self, reason: str) -> None:
        self._policy.failed(_clock.now_ms(), self.at, reason)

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
            self.note_failure(NO_RESPONSE)
            raise UnreachableError(f"{self.address}: a TLS file cannot be read: {error}") from None
        return Channel(Target(self.address, context, pings, turn), self._resolver, self._policy.is_crowded)

    def _connect(self) -> PipelineChannel:
        self._channel = PipelineChannel(self._new_channel(next(self._turns)))
        self._connected_at = _clock.now()
        return self._channel

    def _is_connecting(self) -> bool:
        return self._channel is not None and self._channel.is_connecting()

    def _on_failure(
        self, failure: Failure, channel: PipelineChannel, attempt: Attempt, token: str | None
    ) -> FencepostError:
        self.note_failure(failure.reason or NO_RESPONSE)
        self._report(channel, attempt, failure)
        # A call keeps the token with which it began, and a node ends it when that token is removed.
        if failure.reason == "UNAUTHENTICATED" and self._replace_bearer_token(token):
            return UnreachableError(
                f"{self.address}: the bearer token was denied, and is being replaced ({failure.details})."
            )
        if failure.reason:
            return self._cluster_error(failure)
        # Settings that have worked are not mistaken. A proxy responds with 404 until it has loaded its routes.
        if failure.status == "UNIMPLEMENTED" and not self._policy.has_met_node():
            return UnexpectedResponseError(f"{self.address} is not the client port of a Fencepost node.")
        return UnreachableError(f"{self.address}: {failure.details} ({failure.status}){self._next_step(failure)}")

    def _report(self, channel: PipelineChannel, attempt: Attempt, failure: Failure | None) -> None:
        """Tells the policy what an attempt shows about the current connection."""
        if channel is not self._channel:
            return
        policy, now_ms = self._policy, _clock.now_ms()
        if failure is None or failure.reason:
            self._has_responded = True
            self._carry_out(policy.responded(now_ms, self.at, attempt, failure.reason if failure else ""))
        elif failure.status == "DEADLINE_EXCEEDED":
            silence = policy.stalled if channel.is_connecting() else policy.timed_out
            self._carry_out(silence(now_ms, self.at, attempt))
        elif not self._pauses_for_trust(failure):
            self._carry_out(policy.broke(now_ms, self.at))

    def _pauses_for_trust(self, failure: Failure) -> bool:
        """A node that has responded may be changing its certificates, so the CA file is then read again at once."""
        is_untrusted = not self._has_responded and Cause.UNTRUSTED in failure.causes
        return is_untrusted and _clock.now() - self._connected_at < _UNTRUSTED_PAUSE

    def _next_step(self, failure: Failure) -> str:
        """Returns a suffix for the message, if the cause points to a wrong setting."""
        if Cause.HTTP1 in failure.causes:
            return ". The endpoint is an HTTP port. This client needs the node's clientAddress (port 7101 by default)."
        if Cause.UNTRUSTED in failure.causes:
            return f". If a private CA signs the node's certificate, {_SET_CA}"
        if self._has_responded:
            return ""
        if self._settings.tls is None and Cause.CLOSED_BY_PEER in failure.causes:
            return f". If the node uses TLS, {_SET_CA}"
        if self._settings.default_endpoints and Cause.REFUSED in failure.causes:
            return ". Start a cluster with `fencepost dev`, or set FENCEPOST_ENDPOINTS."
        return ""

    def _cluster_error(self, failure: Failure) -> ClusterError:
        code = failure.reason
        about_ttl = code == "INVALID_REQUEST" and "ttl_ms" in failure.details
        unit = ". The ttl argument is in seconds, not milliseconds." if about_ttl else ""
        message = f"{self.address}: {failure.details} ({code}){unit}"
        return ClusterError(message, code, failure.outcome, failure.retry_delay, failure.revision)

    def _carry_out(self, action: Reconnect) -> None:
        if action == "replace":
            self._channel = None
            self._close_replaced()

    def _close_replaced(self) -> None:
        for channel, calls in list(self._calls.items()):
            if calls == 0 and channel is not self._channel:
                del self._calls[channel]
                channel.close()
