"""Prints the public declarations of Python packages as JSON sections. Arguments: the source root, then the packages' names."""

import ast
import json
import sys
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from typing import NamedTuple


class Declaration(NamedTuple):
    file: Path
    name: str
    code: str


def is_public(name: str) -> bool:
    return not name.startswith("_") or name.endswith("__")


def is_docstring(node: ast.stmt) -> bool:
    return isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant) and isinstance(node.value.value, str)


def declared_name(node: ast.stmt) -> str | None:
    match node:
        case ast.ClassDef(name=name) | ast.FunctionDef(name=name) | ast.AsyncFunctionDef(name=name):
            return name
        case ast.Assign(targets=[ast.Name(id=name)]) | ast.AnnAssign(target=ast.Name(id=name)):
            return name
    return None


def first_line(node: ast.stmt) -> int:
    decorators: list[ast.expr] = getattr(node, "decorator_list", [])
    return decorators[0].lineno if decorators else node.lineno


def public_attributes(function: ast.stmt) -> list[str]:
    stored = (node for node in ast.walk(function) if isinstance(node, ast.Attribute) and isinstance(node.ctx, ast.Store))
    return sorted({node.attr for node in stored if ast.unparse(node.value) == "self" and is_public(node.attr)})


class Module:
    """Copies source lines, because the output of `ast.unparse` depends on the Python version."""

    def __init__(self, file: Path) -> None:
        source = file.read_text(encoding="utf-8")
        self.file = file
        self.lines = source.split("\n")
        self.body = ast.parse(source, file).body

    def exports(self) -> Iterator[Declaration]:
        lists = [node.value for node in self.body if isinstance(node, ast.Assign) and declared_name(node) == "__all__"]
        if len(lists) != 1:
            raise ValueError(f"{self.file}: expected one __all__")
        for name in ast.literal_eval(lists[0]):
            declaration = self.find(name)
            if declaration is None:
                raise ValueError(f"{self.file}: cannot find the declaration of {name}")
            yield declaration

    def find(self, name: str) -> Declaration | None:
        """Follow relative imports. Return None for a built-in or a name from another package."""
        for index, node in enumerate(self.body):
            if declared_name(node) == name:
                docstring = [self.text(each) for each in self.body[index + 1 : index + 2] if is_docstring(each)]
                return Declaration(self.file, name, "\n".join([self.stub(node), *docstring]))
            if isinstance(node, ast.ImportFrom) and node.level and node.module and any(alias.name == name for alias in node.names):
                return load(self.file.parents[node.level - 1] / f"{node.module.replace('.', '/')}.py").find(name)
        return None

    def text(self, node: ast.stmt) -> str:
        return "\n".join(self.lines[node.lineno - 1 : node.end_lineno])

    def stub(self, node: ast.stmt) -> str:
        if is_docstring(node) or (isinstance(node, ast.Assign | ast.AnnAssign) and declared_name(node)):
            return self.text(node)
        if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef) and ast.unparse(node.body[0]) == "...":
            return "\n".join(self.lines[first_line(node) - 1 : node.end_lineno])
        if not isinstance(node, ast.ClassDef | ast.FunctionDef | ast.AsyncFunctionDef) or node.body[0].col_offset != node.col_offset + 4:
            raise ValueError(f"{self.file}:{node.lineno}: cannot read this declaration")
        header = self.lines[first_line(node) - 1 : first_line(node.body[0]) - 1]
        signature = "\n".join(line for line in header if line.strip() and not line.lstrip().startswith("#"))
        if isinstance(node, ast.ClassDef):
            members = [each for each in node.body if is_public(declared_name(each) or "")]
            parts = [("\n" if hasattr(each, "body") else "") + self.stub(each) for each in members]
        else:
            parts = [self.text(each) for each in node.body[:1] if is_docstring(each)]
            if node.name == "__init__":
                parts += [f"{' ' * node.body[0].col_offset}self.{name} = ..." for name in public_attributes(node)]
        return signature + "\n" + "\n".join(parts).lstrip("\n") if parts else f"{signature} ..."


@cache
def load(file: Path) -> Module:
    return Module(file)


def supporting(exported: list[Declaration]) -> list[Declaration]:
    """Return the other declarations that these mention, directly or not."""
    reached = list(exported)
    for file, _, code in reached:
        for node in ast.walk(ast.parse(code)):
            found = load(file).find(node.id) if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Load) else None
            if found and found not in reached:
                reached.append(found)
    return reached[len(exported) :]


def main(root: str, *packages: str) -> None:
    sections = {f"`{name}`": list(load(Path(root, *name.split("."), "__init__.py")).exports()) for name in packages}
    sections["Supporting declarations"] = supporting([each for declarations in sections.values() for each in declarations])
    output = [
        {"title": title, "declarations": [{"name": name, "code": code} for _, name, code in declarations]}
        for title, declarations in sections.items()
    ]
    json.dump(output, sys.stdout)


if __name__ == "__main__":
    main(*sys.argv[1:])
