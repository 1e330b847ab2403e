"""Removes from a folder of tests each top-level statement that needs a private name of the package."""

import ast
import re
import sys
from pathlib import Path

# The pattern also finds private names in strings, which hold the programs that tests start.
PRIVATE = re.compile(r"(?<!\bself)(?<!\bos)(?<!\bsys)\._[A-Za-z]|from fencepost\S* import .*\b_[A-Za-z]")


def defined_by(statement: ast.stmt) -> set[str]:
    if isinstance(statement, ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef):
        return {statement.name}
    if isinstance(statement, ast.Import | ast.ImportFrom):
        return {alias.asname or alias.name for alias in statement.names}
    return {node.id for node in ast.walk(statement) if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store)}


def used_by(statement: ast.stmt) -> set[str]:
    """Includes parameters, because they name fixtures."""
    nodes = list(ast.walk(statement))
    names = {node.id for node in nodes if isinstance(node, ast.Name)}
    return names | {node.arg for node in nodes if isinstance(node, ast.arg)}


def prune(file: Path, removed: set[str]) -> set[str]:
    """Rewrites a file. Returns `removed` with the names that the file has lost."""
    module = ast.parse(file.read_text())
    while private := [each for each in module.body if PRIVATE.search(ast.unparse(each)) or used_by(each) & removed]:
        removed = removed.union(*map(defined_by, private))
        module.body = [each for each in module.body if each not in private]
    file.write_text(ast.unparse(module))
    return removed


folder = Path(sys.argv[1])
fixtures = prune(folder / "conftest.py", set())
for path in folder.glob("test_*.py"):
    prune(path, fixtures)
