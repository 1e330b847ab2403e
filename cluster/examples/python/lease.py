"""Holds a Fencepost lease by the five rules in lease.proto. Times are in seconds unless their name ends in _ms."""

import contextlib
import itertools
import os
import socket
import threading
import time
import uuid

import grpc

import lease_pb2 as pb
from lease_pb2_grpc import LeaseServiceStub

# time.monotonic() stops while the machine is suspended, but the cluster's time continues. CLOCK_BOOTTIME on Linux and
# CLOCK_MONOTONIC on macOS keep running.
_CLOCK = getattr(time, "CLOCK_BOOTTIME", time.CLOCK_MONOTONIC)
_PAUSE = 0.1
# How long after the end of its wait an acquire is still retried if no node responds.
_PATIENCE = 10


def _now():
    return time.clock_gettime(_CLOCK)


class NotGranted(Exception):
    """The lease was not granted within the wait, or the request is invalid. The message says which."""


class _Nodes:
    """Calls one node, and switches to the next after an error. Not thread-safe."""

    def __init__(self, endpoints, ttl_ms):
        self._endpoints = itertools.cycle(endpoints)
        # A node can hang while it stays connected. A short timeout leaves time to try the others before the lease
        # expires, or before a waiter loses its queue position after 5 s.
        self._timeout = min(ttl_ms / 6000, 2)
        self._connect()

    def _connect(self):
        # Use a private pool, or the new channel could inherit a dead connection or its backoff.
        self._channel = grpc.insecure_channel(next(self._endpoints), [("grpc.use_local_subchannel_pool", 1)])
        self._stub = LeaseServiceStub(self._channel)

    def call(self, method, request):
        try:
            return getattr(self._stub, method)(request, timeout=self._timeout)
        except grpc.RpcError:
            self.close()
            self._connect()
            raise

    def close(self):
        self._channel.close()


class Lease:
    """A lease, created by acquire().

    Send domain, token, issuer and incarnation to the resource (rule 5). They never change (rule 4).
    """

    def __init__(self, nodes, answer, sent):
        self.domain = answer.granted.domain
        self.token = answer.granted.token
        self.issuer = f"fencepost:{answer.header.cluster}"
        self.incarnation = answer.header.incarnation
        self._nodes = nodes
        self._ref = pb.LeaseRef(domain=self.domain, token=self.token)
        self._lock = threading.RLock()
        self._over = threading.Event()
        self._confirm(sent, answer.granted.ttl_ms)
        self._renewer = threading.Thread(target=self._renew, daemon=True)
        self._renewer.start()

    def is_held(self):
        """Reads the clock and returns whether work may continue. Once false, it stays false."""
        with self._lock:
            return not self._over.is_set() and _now() < self._deadline

    def _confirm(self, sent, ttl_ms):
        self._deadline = sent + (ttl_ms * 0.99 - 50) / 1000  # rule 1
        self._renew_at = sent + ttl_ms / 3000  # rule 2

    def _renew(self):
        # Wait in short steps, because a wait does not count the time of a suspend.
        while not self._over.wait(_PAUSE) and self.is_held():
            sent = _now()
            if sent < self._renew_at:
                continue
            try:
                result = self._nodes.call("Renew", pb.RenewRequest(leases=[self._ref])).results[0]
            except grpc.RpcError:
                continue  # Rule 2: an error does not lose the lease.
            with self._lock:
                if result.HasField("live") and self.is_held():  # Rule 1: a late response does not revive the lease.
                    self._confirm(sent, result.live.ttl_ms)
                else:
                    self._over.set()

    def _release(self):
        self._over.set()
        self._renewer.join()
        while _now() < self._deadline:  # After the safe deadline, let the lease expire.
            try:
                self._nodes.call("Release", pb.ReleaseRequest(lease=self._ref))
                return
            except grpc.RpcError:
                time.sleep(_PAUSE)


@contextlib.contextmanager
def acquire(endpoints, domain, ttl_ms, wait_ms):
    """Yields a Lease that a thread renews until the `with` block ends. Raises NotGranted.

    endpoints: "host:port" of every node. ttl_ms: 3 000 or more. wait_ms: how long to stay in the domain's queue.
    """
    holder = f"{socket.gethostname()}/pid-{os.getpid()}"
    request = pb.AcquireRequest(
        domain=domain, request_id=str(uuid.uuid4()), holder=holder, ttl_ms=ttl_ms, wait_ms=wait_ms
    )
    with contextlib.closing(_Nodes(endpoints, ttl_ms)) as nodes:
        try:
            lease = _await_grant(nodes, request)
        except BaseException:
            # A call without a response may have been granted (rule 3). If the withdrawal fails too, that lease expires.
            for _ in endpoints:
                with contextlib.suppress(grpc.RpcError):
                    nodes.call("Withdraw", pb.WithdrawRequest(domain=domain, request_id=request.request_id))
                    break
            raise
        try:
            yield lease
        finally:
            lease._release()


def _await_grant(nodes, request):
    give_up = _now() + request.wait_ms / 1000 + _PATIENCE
    last_error = "none"
    while (sent := _now()) < give_up:  # Rule 1: read the clock before the call.
        try:
            answer = nodes.call("Acquire", request)
        except grpc.RpcError as error:
            last_error = error.details()
            trailers = dict(error.trailing_metadata() or ())
            if "fencepost-reason" in trailers and "retry-delay-ms" not in trailers:
                raise NotGranted(last_error) from error
            time.sleep(max(_PAUSE, int(trailers.get("retry-delay-ms", 0)) / 1000))
            continue  # Rule 3: retry with the same request_id.
        outcome = answer.WhichOneof("outcome")
        if outcome == "granted":
            # If the grant is already due for renewal, repeat the call, which renews it.
            if _now() < sent + answer.granted.ttl_ms / 3000:
                return Lease(nodes, answer, sent)
        elif outcome == "ended":
            request.request_id = str(uuid.uuid4())  # That request has ended, and no work began under it.
        elif outcome != "queued":
            raise NotGranted(" ".join(str(answer.not_granted).split()))
    raise NotGranted(f"the time is over; last error: {last_error}")
