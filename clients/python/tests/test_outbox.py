"""The encoding of payloads. The suite in test/guard/fenced checks `enqueue` on each library."""

from decimal import Decimal, localcontext

import pytest

from fencepost import InvalidOptionsError, OutboxEntry


def test_a_payload_ignores_the_decimal_context_and_never_takes_a_string_for_json():
    with localcontext() as context:
        context.prec = 2
        entry = OutboxEntry("pay", "books", payload=(Decimal("1234.50"), 0.1, "{}"))
    assert '[1234.50,0.1,"{}"]' in entry._query


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ({}, "either payload="),
        ({"payload": 0, "json": "0"}, "either payload="),
        ({"json": b"{}"}, "json must be a str"),
        ({"payload": {"sums": [Decimal("sNaN")]}}, r"payload\['sums'\]\[0\] is NaN"),
        ({"payload": float("nan")}, "finite number"),
        ({"payload": Decimal("-Infinity")}, "finite number"),
        ({"payload": {1: "a", "1": "b"}}, "Every key"),
        ({"payload": b"{}"}, "JSON text as json="),
    ],
)
def test_an_inexact_or_ambiguous_payload_is_rejected(arguments, message):
    with pytest.raises(InvalidOptionsError, match=message):
        OutboxEntry("pay", "books", **arguments)
