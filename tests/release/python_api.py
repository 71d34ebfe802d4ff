"""Describes the public names of the Python package. Usage: python_api.py DIRECTORY_THAT_CONTAINS_THE_PACKAGE"""

import dis
import importlib
import inspect
import json
import re
import sys
import typing
from collections.abc import Callable
from pathlib import Path
from typing import Any

Api = dict[str, dict[str, Any]]
# The special methods that callers use through syntax.
SPECIAL_METHODS = {"__init__", "__call__", "__enter__", "__exit__", "__aenter__", "__aexit__", "__aiter__", "__anext__"}


def type_name(annotation: object) -> str:
    """Omits the private modules of `hubbub.realtime`, and names `Notice`, so that a class can move and the union can grow."""
    notice = inspect.formatannotation(importlib.import_module("hubbub.realtime").Notice)
    return re.sub(r"hubbub\.realtime\.\w+\.", "", inspect.formatannotation(annotation).replace(notice, "Notice"))


def signature(function: Callable[..., object]) -> dict[str, Any]:
    parsed = inspect.signature(function)
    parameters = {
        name: {"kind": each.kind.name, "type": type_name(each.annotation)}
        | ({} if each.kind is each.KEYWORD_ONLY else {"position": position})
        | ({} if each.default is each.empty else {"default": repr(each.default)})
        for position, (name, each) in enumerate(parsed.parameters.items())
    }
    return {"parameters": parameters, "returns": type_name(parsed.return_annotation), "async": inspect.iscoroutinefunction(function)}


def attributes(cls: type) -> dict[str, bool]:
    """Returns the public attributes that the class defines or its constructor assigns."""
    constructor = inspect.getattr_static(cls, "__init__")
    instructions = dis.get_instructions(constructor) if inspect.isfunction(constructor) else iter(())
    names = {each.argval for each in instructions if each.opname == "STORE_ATTR"} | vars(cls).keys()
    return {name: True for name in sorted(names) if not name.startswith("_")}


def describe_export(name: str, value: Any) -> Api:
    if typing.get_origin(value):
        return {name: {"arguments": {type_name(each): True for each in typing.get_args(value)}}}
    if not callable(value):
        return {name: {"value": repr(value)}}
    if not inspect.isclass(value):
        return {name: signature(value)}
    bases = {base.__name__: True for base in value.__mro__[1:] if base.__module__ == "builtins"}
    api: Api = {name: {"bases": bases, "attributes": attributes(value)}}
    for member, definition in inspect.getmembers(value):
        function = definition.fget if isinstance(definition, property) else definition
        if inspect.isfunction(function) and (member in SPECIAL_METHODS or not member.startswith("_")):
            api[f"{name}.{member}"] = signature(function) | {"property": isinstance(definition, property)}
    return api


def describe(directory: Path) -> Api:
    """Returns the exports of `hubbub` and `hubbub.realtime`, the members of their classes, and the types in `hubbub.models`."""
    sys.path.insert(0, str(directory))
    api: Api = {}
    for module, prefix in [("hubbub", ""), ("hubbub.realtime", "realtime.")]:
        package = importlib.import_module(module)
        for name in package.__all__:
            api |= describe_export(prefix + name, getattr(package, name))
    models = importlib.import_module("hubbub.models")
    for name, value in vars(models).items():
        if typing.is_typeddict(value):
            api[f"models.{name}"] = {"fields": {key: inspect.formatannotation(hint) for key, hint in value.__annotations__.items()}}
        elif typing.get_origin(value):
            api |= describe_export(f"models.{name}", value)
    return api


if __name__ == "__main__":
    lines = (f" {json.dumps(name)}: {json.dumps(entry)}" for name, entry in describe(Path(sys.argv[1])).items())
    print("{\n" + ",\n".join(lines) + "\n}")
