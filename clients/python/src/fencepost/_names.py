"""Maps any text to a domain or a shard. Neither mapping may change.

docs/internals/client-protocol.md and docs/internals/group-protocol.md specify them.
"""

import hashlib
import re

from ._errors import InvalidOptionsError
from ._options import MAX_SLOTS, integer

# All bytes but the plain ones, and each slash that would leave a segment empty.
_ESCAPED = re.compile(rb"[^A-Za-z0-9._~:@+/-]|\A/|(?<=/)/|/\Z")
_MAX_LENGTH = 247
_KEPT_LENGTH = 180


def encode_domain(text: str) -> str:
    """Returns a domain of at most 247 bytes for any text, such as a path or a URL. Encode a text only once.

    Different texts get different domains, and every Fencepost client gives the same result. Raises
    `InvalidOptionsError` if `text` is not a string or has a lone surrogate.
    """
    data = _utf8("encode_domain: the text", text)
    escaped = _ESCAPED.sub(lambda found: b"=%02X" % found[0][0], data).decode() or "="
    if len(escaped) <= _MAX_LENGTH:
        return escaped
    return f"{escaped[:_KEPT_LENGTH]}=={hashlib.sha256(data).hexdigest()}"


def shard_of(key: str, shards: int) -> int:
    """Returns the shard of a key, from 0 to `shards` - 1. Every Fencepost client gives the same result.

    Raises `InvalidOptionsError` unless `key` is a string without lone surrogates, and `shards` is from 1 to 1 000.
    """
    digest = hashlib.sha256(_utf8("shard_of: the key", key)).digest()
    return int.from_bytes(digest[:4], "big") % integer("shards", shards, 1, MAX_SLOTS)


def _utf8(name: str, text: str) -> bytes:
    try:
        return str.encode(text)
    except TypeError, UnicodeEncodeError:
        raise InvalidOptionsError(f"{name} must be a string without lone surrogates.") from None
