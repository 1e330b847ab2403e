"""Prints the public declarations of the package in the given folder, one fact on each line."""

import ast
import sys
from collections.abc import Iterator
from pathlib import Path

Function = ast.FunctionDef | ast.AsyncFunctionDef
Definitions = dict[str, ast.stmt]


def is_public(name: str) -> bool:
    return not name.startswith("_") or name.endswith("__")


def alternatives(annotation: ast.expr | None) -> list[str]:
    """Splits a union, so that a parameter may get wider."""
    if isinstance(annotation, ast.BinOp):
        return alternatives(annotation.left) + alternatives(annotation.right)
    return [ast.unparse(annotation)] if annotation else []


def function_facts(name: str, node: Function) -> Iterator[str]:
    yield f"{name} is {'async' if isinstance(node, ast.AsyncFunctionDef) else 'sync'}"
    decorators = map(ast.unparse, node.decorator_list)
    # A private decorator is no promise to programs.
    yield from (f"{name} is a {each}" for each in decorators if not each.startswith("_"))
    if node.returns:
        yield f"{name} returns {ast.unparse(node.returns)}"
    args = node.args
    positional = args.posonlyargs + args.args
    required = positional[: len(positional) - len(args.defaults)]
    required += [arg for arg, default in zip(args.kwonlyargs, args.kw_defaults, strict=True) if default is None]
    yield f"{name} requires ({', '.join(arg.arg for arg in required)})"
    yield from (f"{name} argument {at} is {arg.arg}" for at, arg in enumerate(positional, 1))
    for arg in filter(None, [*positional, *args.kwonlyargs, args.vararg, args.kwarg]):
        yield from (f"{name} takes {arg.arg}: {each}" for each in alternatives(arg.annotation))


def class_facts(name: str, node: ast.ClassDef, definitions: Definitions, seen: set[str]) -> Iterator[str]:
    """Includes inherited members, so that they may move between private base classes."""
    yield from (f"{name} has {ast.unparse(keyword)}" for keyword in node.keywords)
    for member in node.body:
        if isinstance(member, Function) and is_public(member.name) and member.name not in seen:
            # Only the package can call a constructor that takes its engine.
            if not any(arg.arg == "engine" for arg in member.args.args):
                yield from function_facts(f"{name}.{member.name}", member)
        elif isinstance(member, ast.AnnAssign) and is_public(field := ast.unparse(member.target)):
            yield from (f"{name}.{field} may be {each}" for each in alternatives(member.annotation))
            if member.value:
                yield f"{name}.{field} has a default"
    for part in ast.walk(node):
        is_stored = isinstance(part, ast.Attribute) and isinstance(part.ctx, ast.Store)
        if is_stored and ast.unparse(part.value) == "self" and is_public(part.attr):
            yield f"{name}.{part.attr} is an attribute"
    seen = seen | {member.name for member in node.body if isinstance(member, Function)}
    for base in map(ast.unparse, node.bases):
        if base in exported(definitions) or base not in definitions:
            yield f"{name} extends {base}"
        if isinstance(parent := definitions.get(base), ast.ClassDef):
            yield from class_facts(name, parent, definitions, seen)


def exported(definitions: Definitions) -> list[str]:
    return ast.literal_eval(definitions["__all__"].value)


def package_facts(folder: Path) -> Iterator[str]:
    definitions: Definitions = {}
    for file in [*sorted(folder.glob("_*/*.py")), *sorted(folder.glob("*.py"))]:
        for node in ast.parse(file.read_bytes()).body:
            if isinstance(node, Function | ast.ClassDef):
                definitions[node.name] = node
            elif isinstance(node, ast.Assign):
                definitions[ast.unparse(node.targets[0])] = node
    # These modules are imported by their own names, so `__all__` does not list them.
    for file in [*folder.glob("testing.py"), *folder.glob("opentelemetry.py")]:
        for node in ast.parse(file.read_bytes()).body:
            if isinstance(node, ast.ClassDef) and is_public(node.name):
                yield from class_facts(f"{file.stem}.{node.name}", node, definitions, set())
    for name in exported(definitions):
        yield f"{name} is exported"
        node = definitions[name]
        if isinstance(node, ast.ClassDef):
            yield from class_facts(name, node, definitions, set())
        elif isinstance(node, Function):
            yield from function_facts(name, node)


print(*package_facts(Path(sys.argv[1])), sep="\n")
