"""Enqueues the payments on standard input, which has one JSON object on each line."""

import json
import sys

from tasks import pay

for line in sys.stdin:
    pay.delay(json.loads(line))
