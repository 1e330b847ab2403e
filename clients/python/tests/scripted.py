"""A gRPC server whose responses a test chooses, for situations that are rare in a real cluster."""

import collections
from concurrent.futures import ThreadPoolExecutor

import grpc

from fencepost.v1 import lease_pb2 as pb


def granted(request, **fields):
    lease = {"domain": request.domain, "token": 7, "ttl_ms": request.ttl_ms, **fields}
    return pb.AcquireResponse(request_id=request.request_id, granted=lease)


def live(request):
    return pb.RenewResponse(results=[{"live": {"ttl_ms": 1}} for _ in request.leases])


def fail(context, reason, outcome, **more):
    trailers = {"fencepost_reason": reason, "fencepost_outcome": outcome, **more}
    context.set_trailing_metadata([(key.replace("_", "-"), value) for key, value in trailers.items()])
    context.abort(grpc.StatusCode.UNAVAILABLE, "scripted")


class ScriptedNode:
    """By default it grants, renews and releases everything. `script` maps a method to another handler."""

    def __init__(self):
        self.header = {"cluster": "test", "incarnation": "a", "revision": 100, "node_id": "n1", "leader_id": "n1"}
        self.received = collections.defaultdict(list)
        self.script = {
            "Acquire": lambda request, _: granted(request),
            "Renew": lambda request, _: live(request),
            "Release": lambda *_: pb.ReleaseResponse(released=True),
            "Withdraw": lambda *_: pb.WithdrawResponse(),
            "Get": lambda *_: pb.GetResponse(),
        }
        handlers = {method: self._handler(method) for method in self.script}
        service = grpc.method_handlers_generic_handler("fencepost.v1.LeaseService", handlers)
        self._server = grpc.server(ThreadPoolExecutor(16), [service])
        self.address = f"127.0.0.1:{self._server.add_insecure_port('127.0.0.1:0')}"

    def ids(self, method):
        """Returns the distinct request ids that a method has received, in order."""
        return list(dict.fromkeys(request.request_id for request in self.received[method]))

    def _handler(self, method):
        def handle(request, context):
            self.received[method].append(request)
            response = self.script[method](request, context)
            response.header.CopyFrom(pb.ResponseHeader(**self.header))
            return response.SerializeToString()

        return grpc.unary_unary_rpc_method_handler(handle, getattr(pb, f"{method}Request").FromString)

    def __enter__(self):
        self._server.start()
        return self

    def __exit__(self, *_):
        self._server.stop(0).wait()
