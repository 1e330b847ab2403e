"""Runs each Python block of the README and of the guide to testing. The first one prepares the database."""

import os
import re
import subprocess
import sys
from pathlib import Path

import psycopg
import pytest
from support import ENDPOINTS, LIMIT, SERVERS

README = os.environ.get("RELEASED_README") or (Path(__file__).parents[1] / "README.md").read_text()
PAGES = [README, (Path(__file__).parents[3] / "docs/test-your-application.md").read_text()]
# test_recipes.py runs the blocks whose first line names a test file.
BLOCK = re.compile(r"^```python\n(?!# test_\w+\.py\n)(.*?)^```$", re.M | re.S)
BLOCKS = [code for page in PAGES for code in BLOCK.findall(page)]
OUTPUTS = [r"", r"balance \d+0\n", r"balance \d+0\n", r"\[\d+\]\n\d+\n", r"(?s).*\n1 passed in .*"]


@pytest.mark.parametrize(("code", "output"), list(zip(BLOCKS, OUTPUTS, strict=True)), ids=range(len(BLOCKS)))
def test_block(code, output, tmp_path):
    database = {f"PG{name.upper()}": str(value) for name, value in SERVERS["postgres"].items()}
    environment = {**os.environ, **database, "FENCEPOST_ENDPOINTS": ENDPOINTS}
    environment["REDIS_URL"] = f"redis://127.0.0.1:{SERVERS['redis']}"
    if "migrate" not in code:
        environment["PGUSER"] = "app"
    # One block starts its own cluster, and a fence accepts only one.
    with psycopg.connect("postgresql://{user}@{host}:{port}/{database}".format(**SERVERS["postgres"])) as db:
        db.execute("delete from fencing.fence where domain = 'account'")
    program, runner = tmp_path / "program.py", []
    program.write_text(code)
    if "def test_" in code:
        runner = ["-m", "pytest", "-q", "-Werror"]
        environment |= {"FENCEPOST_TEST_COMMAND": SERVERS["cli"][-1], "FENCEPOST_CA_FILE": "of-another-cluster"}
    done = subprocess.run(
        [sys.executable, *runner, program], cwd=tmp_path, env=environment, capture_output=True, text=True, timeout=LIMIT
    )
    assert (done.returncode, done.stderr) == (0, ""), done.stdout
    assert re.fullmatch(output, done.stdout)
