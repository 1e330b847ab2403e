"""The package has no import cycle, not even one that hides in a function or under TYPE_CHECKING."""

import ast
import graphlib
from importlib.util import resolve_name
from pathlib import Path

SOURCES = Path(__file__).parents[1] / "src"


def dotted(path):
    return ".".join(path.relative_to(SOURCES).with_suffix("").parts).removesuffix(".__init__")


MODULES = {dotted(path): path for path in SOURCES.rglob("*.py")}


def imports_of(path):
    for node in ast.walk(ast.parse(path.read_bytes())):
        if isinstance(node, ast.Import):
            yield from (alias.name for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            source = resolve_name("." * node.level + (node.module or ""), dotted(path.parent))
            for alias in node.names:
                submodule = f"{source}.{alias.name}"
                yield submodule if submodule in MODULES else source


def test_the_modules_form_no_cycle():
    graph = {name: set(imports_of(path)) for name, path in MODULES.items()}
    assert "fencepost._client" in graph["fencepost"]
    # This raises a CycleError that lists the modules.
    graphlib.TopologicalSorter(graph).prepare()
