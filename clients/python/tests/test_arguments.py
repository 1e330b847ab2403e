"""Names, options and endpoints. These tests call no node."""

import asyncio
import json
import math
from datetime import timedelta
from pathlib import Path

import pytest

import fencepost
from fencepost import InvalidOptionsError

TOKEN = "fpbt_" + "a" * 43


def test_encode_domain_matches_the_vectors():
    vectors = json.loads((Path(__file__).parents[3] / "docs/lock-names.json").read_text())
    assert len(vectors) > 10
    assert [fencepost.encode_domain(each["text"]) for each in vectors] == [each["domain"] for each in vectors]


@pytest.mark.parametrize("text", ["\ud800", b"bytes", None])
def test_encode_domain_rejects_a_value_without_utf8_form(text):
    with pytest.raises(InvalidOptionsError, match="must be a string"):
        fencepost.encode_domain(text)


@pytest.mark.parametrize(
    ("name", "options", "message"),
    [
        ("a//b", {}, "encode_domain"),
        ("a\n", {}, "encode_domain"),
        ("gpu#0", {}, "encode_domain"),
        ("x" * 256, {}, "at most 255 bytes"),
        (None, {}, "not None"),
        ("a", {"ttl": 0}, "ttl must be a number of seconds"),
        ("a", {"ttl": "15"}, "not '15'"),
        ("a", {"ttl": math.nan}, "ttl must be"),
        ("a", {"ttl": 86_401}, "to 86400"),
        ("a", {"wait": True}, "math.inf"),
        ("a", {"cool_down": 601}, "cool_down .* to 600"),
        ("a", {"min_hold": -1}, "min_hold"),
        ("a", {"ttl": timedelta(days=2)}, "to 86400, or such a timedelta, not .*days=2"),
        ("a", {"shared": 1}, "True or False"),
        ("a", {"shared": True, "slots": 2}, "cannot have slots"),
        ("x" * 248, {"shared": True}, "at most 247"),
        ("a", {"slots": 1.5}, "slots must be an integer"),
        ("a", {"metadata": {"a": 1}}, "strings to strings"),
        ("a", {"metadata": {"a": "ü" * 2048}}, "4096 bytes"),
        ("a", {"ttl_ms": 1}, "Unknown option ttl_ms. The options are cool_down"),
    ],
)
def test_an_invalid_acquire_is_not_sent(scripted, node, name, options, message):
    with pytest.raises(InvalidOptionsError, match=message):
        scripted.acquire(name, **options)
    assert not node.received


@pytest.mark.parametrize(
    ("call", "message"),
    [
        (lambda client: client.acquire_all("ab"), "list of strings"),
        (lambda client: client.acquire_all(["a", "b//"]), "encode_domain"),
        (lambda client: client.acquire_all(["a"], min_hold=1), "Unknown option min_hold"),
        (lambda client: client.elect("a", print, shared=True), "cannot share"),
        (lambda client: next(client.list(None)), "prefix must be a string"),
        (lambda client: next(client.observe(from_revision=-1)), "from_revision"),
        (lambda client: client.group("x" * 211, print, shards=1), "at most 210"),
        (lambda client: client.group("a", print, shards=1001), "shards must be"),
        (lambda client: client.group("a", asyncio.sleep, shards=1), "Use AsyncClient"),
        (lambda client: client.group("a", print, shards=1, on_error=asyncio.sleep), "on_error"),
        (lambda _: fencepost.shard_of(42, 2), "must be a string"),
        (lambda _: fencepost.shard_of("a", 0), "shards must be"),
    ],
)
def test_another_invalid_call_is_not_sent(scripted, node, call, message):
    with pytest.raises(InvalidOptionsError, match=message):
        call(scripted)
    assert not node.received


@pytest.mark.parametrize(
    ("endpoints", "addresses", "secure"),
    [
        ("a:1, b ,,a:1", ["a:1", "b:7101"], False),
        ([":7102", "[::1]:3"], ["127.0.0.1:7102", "[::1]:3"], False),
        ("grpc://a/,http://b:2", ["a:7101", "b:2"], False),
        ("HTTPS://a", ["a:443"], True),
        ("grpcs://a,b", ["a:7101", "b:7101"], True),
    ],
)
def test_endpoint_spellings(endpoints, addresses, secure):
    settings = fencepost.Client(endpoints)._settings
    assert (settings.addresses, settings.tls is not None) == (addresses, secure)


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ({"endpoints": "7101"}, "'7101' must be host:port"),
        ({"endpoints": "a:0"}, "port 1 to 65535"),
        ({"endpoints": "a:1/path"}, "without a path"),
        ({"endpoints": "https://me:secret@a"}, "'https://…@a'"),
        ({"endpoints": []}, "1 to 100 addresses"),
        ({"endpoints": [7101]}, "list of strings"),
        ({"holder": ""}, "1 to 255 bytes"),
        ({"call_timeout": 0}, "call_timeout"),
        ({"tls": True}, "must be a fencepost.Tls"),
        ({"tls": fencepost.Tls(ca_file=__file__)}, "must hold PEM certificates"),
        ({"tls": fencepost.Tls(ca_file="missing.pem")}, "Cannot read the CA file 'missing.pem'"),
        ({"tls": fencepost.Tls(cert_file="missing.pem", key_file=__file__)}, "Cannot read the certificate file"),
        ({"tls": fencepost.Tls(cert_file=__file__)}, "both a certificate file and a key file"),
        ({"tls": fencepost.Tls(cert_file=__file__, key_file=__file__)}, "certificate and its key"),
        ({"bearer_token": "secret"}, "starts with fpbt_"),
        ({"bearer_token_file": TOKEN}, "not the token itself"),
        ({"bearer_token_file": __file__ + ".missing"}, "cannot be read"),
        ({"bearer_token": TOKEN, "bearer_token_file": __file__}, "not both"),
        ({"bearer_token": TOKEN, "endpoints": "127.0.0.1,node.invalid"}, "Enable TLS to reach node.invalid:7101"),
    ],
)
def test_an_invalid_client_is_rejected_without_quoting_secrets(arguments, message):
    with pytest.raises(InvalidOptionsError, match=message) as caught:
        fencepost.Client(**arguments)
    assert TOKEN not in str(caught.value)
    assert "secret" not in str(caught.value)


def test_the_environment_counts_only_without_endpoints(monkeypatch):
    monkeypatch.setenv("FENCEPOST_ENDPOINTS", "localhost:9")
    monkeypatch.setenv("FENCEPOST_BEARER_TOKEN", TOKEN + "\n")
    settings = fencepost.Client()._settings
    assert (settings.addresses, settings.bearer.current()) == (["127.0.0.1:9"], TOKEN)
    assert fencepost.Client("localhost:9")._settings.bearer is None


def test_an_empty_ca_variable_does_not_turn_tls_off(monkeypatch):
    monkeypatch.setenv("FENCEPOST_CA_FILE", "")
    with pytest.raises(InvalidOptionsError, match="CA file"):
        fencepost.Client()
