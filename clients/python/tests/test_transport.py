"""The gRPC channel, against an HTTP/2 peer that the test drives frame by frame."""

import _socket
import logging
import queue
import select
import socket
import struct

import pytest
from h2 import events
from h2.config import H2Configuration
from h2.connection import H2Connection
from h2.settings import SettingCodes, Settings
from hyperframe.frame import GoAwayFrame
from support import LIMIT

import fencepost
from fencepost import _engine, _fork, _times
from fencepost._grpc import channel, connection, resolver
from fencepost._grpc.call import MAX_MESSAGE, TIMED_OUT
from fencepost._grpc.link import Target

GRPC = [(":status", "200"), ("content-type", "application/grpc")]


def framed(message):
    return struct.pack(">BI", 0, len(message)) + message


class Peer:
    def __init__(self, sock, settings):
        self.socket, self.events, self.data = sock, [], bytearray()
        sock.settimeout(LIMIT)
        self.http = H2Connection(H2Configuration(client_side=False))
        self.http.local_settings = Settings(False, {SettingCodes[name]: value for name, value in settings.items()})
        self.http.initiate_connection()

    def flush(self):
        self.socket.sendall(self.http.data_to_send())

    def next(self, kind):
        while True:
            while not self.events:
                self.flush()
                data = self.socket.recv(65536)
                assert data
                self.events = self.http.receive_data(data)
            event = self.events.pop(0)
            if isinstance(event, events.DataReceived):
                self.data += event.data
                self.http.acknowledge_received_data(event.flow_controlled_length, event.stream_id)
            if isinstance(event, kind):
                return event

    def request(self):
        return self.next(events.StreamEnded).stream_id

    def respond(self, stream, *messages):
        self.http.send_headers(stream, GRPC)
        data = b"".join(map(framed, messages))
        for part in (data[at : at + 16384] for at in range(0, len(data), 16384)):
            while self.http.local_flow_control_window(stream) < len(part):
                self.next(events.WindowUpdated)
            self.http.send_data(stream, part)
        self.http.send_headers(stream, [("grpc-status", "0")], end_stream=True)
        self.flush()

    def await_close(self):
        while self.socket.recv(65536):
            pass


class Rig:
    def __init__(self, server, engine):
        self.server, self.engine, self.peers = server, engine, []
        self.host, self.channel, self.resolver = "127.0.0.1", None, resolver.Resolver()

    def call(self, request=b"", timeout=LIMIT, method="Get"):
        """Returns a function that waits for the result."""
        results = queue.SimpleQueue()

        def start():
            target = Target(f"{self.host}:{self.server.getsockname()[1]}", None)
            self.channel = self.channel or channel.Channel(target, self.resolver)
            self.channel.start(method, None, results.put, request, timeout)

        self.engine.post(start)
        return lambda: results.get(timeout=LIMIT)

    def accept(self, **settings):
        self.peers.append(Peer(self.server.accept()[0], settings))
        return self.peers[-1]


@pytest.fixture
def rig(client):
    with socket.create_server(("127.0.0.1", 0)) as server:
        server.settimeout(LIMIT)
        yield (rig := Rig(server, client._engine()))
        rig.engine.post(rig.channel.close)
        for peer in rig.peers:
            peer.socket.close()


@pytest.mark.parametrize("window", [20_000, 2**30], ids=["small window", "full socket"])
def test_large_messages_pass_in_both_directions(rig, window):
    message = bytes(range(256)) * (MAX_MESSAGE // 256)
    result, peer = rig.call(2 * message), rig.accept(INITIAL_WINDOW_SIZE=window)
    peer.http.increment_flow_control_window(window)
    peer.respond(peer.request(), message)
    assert (peer.data, result()) == (framed(2 * message), message)


def test_a_stream_outlasts_its_window(rig):
    messages = [b"", b"a", *[bytes(MAX_MESSAGE)] * 3]
    result, peer = rig.call(timeout=None), rig.accept()
    peer.respond(peer.request(), *messages)
    assert [result() for _ in messages] == messages
    assert result().details == "the node ended the stream"


def test_a_small_call_overtakes_a_large_one(rig):
    rig.call(bytes(MAX_MESSAGE))
    rig.call()
    assert rig.accept().request() == 3


def test_calls_wait_for_the_limit_of_streams(rig):
    results, peer = [rig.call() for _ in range(150)], rig.accept(MAX_CONCURRENT_STREAMS=1)
    assert rig.call(timeout=0.01)() == TIMED_OUT
    for result in results:
        peer.respond(peer.request(), b"a")
        assert result() == b"a"


def test_a_renewal_finds_a_stream_while_other_calls_wait_for_one(rig):
    for _ in range(8):
        rig.call()
    peer = rig.accept(MAX_CONCURRENT_STREAMS=4)
    for _ in range(3):
        peer.request()
    renewal = rig.call(method="Renew")
    peer.respond(peer.request(), b"live")
    assert renewal() == b"live"


def test_goaway_lets_accepted_calls_finish_and_moves_waiting_ones(rig):
    accepted, rejected, waiting, old = rig.call(), rig.call(), rig.call(), rig.accept(MAX_CONCURRENT_STREAMS=2)
    first, _ = old.request(), old.request()
    old.socket.sendall(GoAwayFrame(last_stream_id=first).serialize())
    assert rejected().status == "UNAVAILABLE"
    new = rig.accept()
    new.respond(new.request(), b"new")
    old.respond(first, b"old")
    assert (accepted(), waiting()) == (b"old", b"new")
    old.await_close()


def test_a_connection_is_replaced_after_its_last_stream_id(rig, monkeypatch):
    monkeypatch.setattr(connection, "LAST_STREAM_ID", 1)
    for result in [rig.call(), rig.call()]:
        peer = rig.accept()
        peer.respond(peer.request(), b"a")
        assert result() == b"a"


def test_a_deadline_is_sent_and_resets_its_stream(rig):
    rig.call()
    (peer := rig.accept()).request()
    result = rig.call(timeout=0.001)
    assert (b"grpc-timeout", b"1m") in peer.next(events.RequestReceived).headers
    assert (result(), peer.next(events.StreamReset).stream_id) == (TIMED_OUT, 3)


def test_a_ping_without_a_response_ends_the_connection(rig, monkeypatch):
    monkeypatch.setattr(_times, "KEEPALIVE", 0.01)
    monkeypatch.setattr(_times, "KEEPALIVE_TIMEOUT", 0.01)
    result = rig.call()
    rig.accept().flush()
    assert "no response to a ping" in result().details


@pytest.mark.parametrize(
    ("headers", "body", "status", "details"),
    [
        ([(":status", "404")], b"<html>", "UNIMPLEMENTED", "HTTP status 404"),
        ([(":status", "200")], b"<html>", "UNKNOWN", "no gRPC status"),
        ([*GRPC, ("grpc-status", "7"), ("grpc-message", "%C3%A4")], b"", "PERMISSION_DENIED", "ä"),
        ([*GRPC, ("grpc-status", "0")], framed(b"abc")[:-1], "INTERNAL", "cannot be decoded"),
        (GRPC, struct.pack(">BI", 0, MAX_MESSAGE + 1), "RESOURCE_EXHAUSTED", "over the limit"),
    ],
)
def test_a_response_without_a_message_has_a_status(rig, headers, body, status, details):
    result, peer = rig.call(), rig.accept()
    peer.http.send_headers(stream := peer.request(), headers)
    peer.http.send_data(stream, body, end_stream=True)
    peer.flush()
    assert (failure := result()).status == status
    assert details in failure.details


def test_a_rejected_stream_is_unavailable(rig):
    result, peer = rig.call(), rig.accept()
    peer.http.reset_stream(peer.request(), 7)
    peer.flush()
    assert result().status == "UNAVAILABLE"


def test_a_name_is_resolved_again_only_after_the_backoff(rig, monkeypatch):
    hosts, real = [], _socket.getaddrinfo

    def look_up(_, *rest):
        if not hosts:
            raise socket.gaierror(socket.EAI_NONAME, "unknown name")
        return real(hosts[0], *rest)

    monkeypatch.setattr(_socket, "getaddrinfo", look_up)
    monkeypatch.setattr(channel, "_BACKOFF", 3600)
    rig.host = "nodes.test"
    assert "nodes.test: unknown name" in (failure := rig.call()()).details
    hosts.append("127.0.0.1")
    assert rig.call()() == failure
    rig.channel._fails_until = 0
    rig.call()
    assert rig.accept().request() == 1


def test_a_new_channel_gets_the_result_of_a_slow_lookup(rig, monkeypatch):
    lookups = []
    monkeypatch.setattr(resolver, "start_thread", lambda _, work: lookups.append(work))
    rig.host = "localhost"
    assert rig.call(timeout=0.001)() == TIMED_OUT
    rig.engine.post(rig.channel.close)
    rig.channel = None
    rig.call()
    assert rig.call(timeout=0.001)() == TIMED_OUT
    (lookup,) = lookups
    lookup()
    assert rig.accept().request() == 1


def no_thread(*_):
    raise RuntimeError("can't start new thread")


def test_a_lookup_fails_at_the_limit_of_threads(rig, monkeypatch):
    monkeypatch.setattr(resolver, "start_thread", no_thread)
    rig.host = "localhost"
    assert "can't start new thread" in rig.call()().details


def test_an_engine_without_a_thread_closes_its_sockets(node, monkeypatch):
    monkeypatch.setattr(_engine, "start_thread", no_thread)
    before = set(_fork.this_process()._sockets)
    with pytest.raises(RuntimeError, match="new thread"):
        fencepost.Client(node.address).get("a")
    assert set(_fork.this_process()._sockets) <= before


def test_a_call_needs_neither_a_lookup_nor_the_lock_of_logging(rig, monkeypatch, caplog):
    monkeypatch.delattr(_socket, "getaddrinfo")
    caplog.set_level(logging.INFO)
    with logging._lock:
        rig.call()
        assert rig.accept().request() == 1


def test_debug_logs_have_no_headers(node, caplog):
    caplog.set_level(logging.DEBUG)
    with fencepost.Client(node.address, bearer_token="fpbt_" + "a" * 43) as client:
        client.get("a")
    assert not [each for each in caplog.records if each.name.startswith("hpack")]


def test_a_system_without_poll(node, monkeypatch):
    monkeypatch.delattr(select, "poll")
    with fencepost.Client(node.address) as client, client.lease("a") as lease:
        assert lease.token == 7
