"""Maintains the list of every export that a release of the TypeScript SDKs had."""

import json
import re
from pathlib import Path

# Inside the package, where tsc checks the types and the entry points resolve.
LIST = Path(__file__).resolve().parents[3] / "web/sdk/test/release/exports.ts"
HEADER = "// The exports of all releases. tests/release/record.py adds those of each new release. Do not edit.\n"
SDK = "@hubbub/sdk"
# The server package is not an npm workspace, so its name does not resolve.
SERVER = "../../../server/src"

# Whether each export is only a type, by name.
Exports = dict[str, bool]


def record(source: Path) -> None:
    """Adds the release's exports to the list, and removes none."""
    listed = parse(LIST.read_text())
    for package, specifier in [("web/sdk", SDK), ("web/server", SERVER)]:
        for entry, file in json.loads((source / package / "package.json").read_text())["exports"].items():
            if not file.endswith(".css"):
                add(listed.setdefault(specifier + entry[1:], {}), exports_of(source / package / file))
    LIST.write_text(render(listed))


def add(listed: Exports, released: Exports) -> None:
    """A name that any release exported as a value stays a value."""
    for name, is_type in released.items():
        listed[name] = is_type and listed.get(name, True)


def parse(text: str) -> dict[str, Exports]:
    """Returns the exports by entry point."""
    statements = re.findall(r"^export \{([^}]*)\} from '(.+)';", text, re.MULTILINE)
    return {
        specifier: {name: bool(keyword) for keyword, name in re.findall(r"(type )?(\w+)(?: as \w+)?", names)}
        for names, specifier in statements
    }


def render(listed: dict[str, Exports]) -> str:
    """Returns a module that re-exports everything. Prefixes keep the names of different entry points apart."""
    lines = [HEADER]
    for specifier, exports in sorted(listed.items()):
        prefix = specifier.replace(SERVER, "/server").removeprefix(SDK)[1:].replace("/", "_")
        lines.append("\nexport {\n")
        for name, is_type in sorted(exports.items()):
            lines.append(f"  {'type ' if is_type else ''}{name}{f' as {prefix}_{name}' if prefix else ''},\n")
        lines.append(f"}} from '{specifier}';\n")
    return "".join(lines)


def exports_of(module: Path) -> Exports:
    text = module.read_text()
    exports: Exports = {}
    for all_types, target in re.findall(r"^export (type )?\* from '(.+)'", text, re.MULTILINE):
        exports |= {name: is_type or bool(all_types) for name, is_type in exports_of(module.parent / f"{target}.ts").items()}
    for all_types, names in re.findall(r"^export (type )?\{([^}]*)\}", text, re.MULTILINE):
        exports |= {words[-1]: bool(all_types) or words[0] == "type" for words in map(str.split, names.split(",")) if words}
    for keyword, name in re.findall(
        r"^export (?:async |abstract )?(type|interface|const|class|function|enum)\*? (\w+)", text, re.MULTILINE
    ):
        exports[name] = keyword in ("type", "interface")
    return exports
