"""Maps any text to a domain. docs/lock-names.md specifies the mapping, which must never change."""

import hashlib
import re

from ._errors import InvalidOptionsError

# All bytes but the plain ones, and each slash that would leave a segment empty.
_ESCAPED = re.compile(rb"[^A-Za-z0-9._~:@+/-]|\A/|(?<=/)/|/\Z")
_MAX_LENGTH = 247
_KEPT_LENGTH = 180


def encode_domain(text: str) -> str:
    """Returns a domain of at most 247 bytes for any text, such as a path or a URL. Encode a text only once.

    Different texts get different domains, and every Fencepost client gives the same result. Raises
    `InvalidOptionsError` if `text` is not a string or has a lone surrogate.
    """
    try:
        data = str.encode(text)
    except (TypeError, UnicodeEncodeError):
        raise InvalidOptionsError("encode_domain: the text must be a string without lone surrogates.") from None
    escaped = _ESCAPED.sub(lambda found: b"=%02X" % found[0][0], data).decode() or "="
    if len(escaped) <= _MAX_LENGTH:
        return escaped
    return f"{escaped[:_KEPT_LENGTH]}=={hashlib.sha256(data).hexdigest()}"
