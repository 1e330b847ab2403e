"""Runs the blocks of released READMEs that today's README no longer has. The variable BLOCKS lists them."""

import json
import os
import subprocess
import sys

import psycopg
import pytest
from support import ENDPOINTS, LIMIT, SERVERS

BLOCKS = json.loads(os.environ["BLOCKS"])


@pytest.mark.parametrize("code", BLOCKS, ids=range(len(BLOCKS)))
def test_block(code, tmp_path):
    database = {f"PG{name.upper()}": str(value) for name, value in SERVERS["postgres"].items()}
    environment = {**os.environ, **database, "FENCEPOST_ENDPOINTS": ENDPOINTS}
    environment["FENCEPOST_TEST_COMMAND"] = SERVERS["cli"][-1]
    # One block starts its own cluster, and a fence accepts only one.
    with psycopg.connect("postgresql://{user}@{host}:{port}/{database}".format(**SERVERS["postgres"])) as db:
        db.execute("delete from fencing.fence")
        db.execute("create table if not exists stock (sku text, qty integer)")
    (tmp_path / "program.py").write_text(code)
    runner = ["-m", "pytest", "-q"] if "def test_" in code else []
    subprocess.run([sys.executable, *runner, "program.py"], cwd=tmp_path, env=environment, check=True, timeout=LIMIT)
