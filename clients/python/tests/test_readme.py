"""Runs each Python block of the README as a program."""

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest
from support import ENDPOINTS, LIMIT, SERVERS

BLOCKS = re.findall(r"^```python\n(.*?)^```$", (Path(__file__).parents[1] / "README.md").read_text(), re.M | re.S)
OUTPUTS = [
    r"working under token \d{16}\n",
    r"working under token \d{16}\n",
    r"",
    r"(job \d under token \d{16}\n){3}no leader\n",
]


@pytest.mark.parametrize(("code", "output"), list(zip(BLOCKS, OUTPUTS, strict=True)), ids=range(len(BLOCKS)))
def test_block(code, output):
    database = {f"PG{name.upper()}": str(value) for name, value in SERVERS["postgres"].items()}
    environment = {**os.environ, **database, "FENCEPOST_ENDPOINTS": ENDPOINTS}
    done = subprocess.run([sys.executable, "-c", code], env=environment, capture_output=True, text=True, timeout=LIMIT)
    assert (done.returncode, done.stderr) == (0, "")
    assert re.fullmatch(output, done.stdout)
