"""Finds the source code that a plugin's part depends on.

An edit of a loss must not put in doubt the shards of a view that happens to stand in the same file.
"""

import ast
import sys
from collections.abc import Iterable, Iterator
from functools import cache
from importlib.machinery import PathFinder
from importlib.util import decode_source
from pathlib import Path

from cocon.registry.parts import PARTS, Origin, Part

_DEFINITIONS = (ast.FunctionDef, ast.ClassDef)
_OUR_PACKAGES = {"cocon", "view_extractors"}


@cache
def sources_of(part: Part, *, all_constants: bool = True) -> list[str]:
    """Return the statements of a plugin that a part needs, and the text of the plugin's other files.

    Without ``all_constants``, a statement such as ``MARGIN = 0.2`` counts only if the part uses its name.
    """
    origin = part.origin
    if not origin.file.is_file():  # it was defined in a notebook
        return []
    text = _read(origin.file)
    lines = text.split("\n")
    statements = _needed(ast.parse(text).body, origin, all_constants)
    sources = ["".join(f"{lines[number - 1]}\n" for number in _lines(statement)) for statement in statements]
    return sources + [_read(file) for file in sorted(_other_files(origin))]


def modules_beside(plugin: Path) -> list[Path]:
    """Return the modules in or below a plugin's folder that it imports, as paths from that folder."""
    file = plugin.resolve()
    modules = _other_files(Origin(file, line=0, package=""))
    return sorted(module.relative_to(file.parent) for module in modules if module.is_relative_to(file.parent))


def _needed(statements: list[ast.stmt], origin: Origin, all_constants: bool) -> list[ast.stmt]:
    """Leave out the registrations of other parts, and the definitions and imports that nothing else uses."""
    registrations = {part.origin.line for part in PARTS.values() if part.origin.file == origin.file}
    defined = {statement: _defined(statement, all_constants) for statement in statements}
    needed = set()
    for statement in statements:
        is_optional = defined[statement] or registrations.intersection(_lines(statement))
        if origin.line in _lines(statement) or not is_optional:
            needed.add(statement)
    while True:
        names = {node.id for node in _walk(needed) if isinstance(node, ast.Name)} | {"*"}
        used = {statement for statement in statements if defined[statement] & names}
        if used <= needed:
            return [statement for statement in statements if statement in needed]
        needed |= used


def _defined(statement: ast.stmt, all_constants: bool) -> set[str]:
    """Return the names that a statement binds, if it matters only to the code that uses them."""
    match statement:
        case ast.Assign(targets=[ast.Name(name)]) | ast.AnnAssign(target=ast.Name(name)) if not all_constants:
            return {name}
    if isinstance(statement, ast.Import | ast.ImportFrom):
        return {alias.asname or alias.name.partition(".")[0] for alias in statement.names}
    return {statement.name} if isinstance(statement, _DEFINITIONS) else set()


def _lines(statement: ast.stmt) -> range:
    """Return the line numbers of a statement, with those of its decorators."""
    decorators = statement.decorator_list if isinstance(statement, _DEFINITIONS) else []
    first = decorators[0].lineno if decorators else statement.lineno
    return range(first, (statement.end_lineno or first) + 1)


def _other_files(origin: Origin) -> set[Path]:
    """Return the rest of a plugin's package, or the user's own files and packages that it imports."""
    if origin.package:
        return _modules_in(origin.file.parents[origin.package.count(".")]) - {origin.file}
    files = {origin.file}
    unread = [origin.file]
    while unread:
        for name in _imported_by(unread.pop()) - _OUR_PACKAGES:
            folder = _own_folder_of(name) or origin.file.parent
            files |= _modules_in(folder / name)
            file = folder / f"{name}.py"
            if file.is_file() and file not in files:
                files.add(file)
                unread.append(file)
    return files - {origin.file}


def _own_folder_of(module: str) -> Path | None:
    """Return the folder of ``sys.path`` that has a top-level module, unless it is an installed library."""
    spec = None if module in sys.stdlib_module_names else PathFinder.find_spec(module)
    if spec is None or spec.origin is None:
        return None
    folder = Path(spec.origin).resolve().parents[1 if spec.submodule_search_locations else 0]
    holds_libraries = folder.name.endswith("-packages") or any(folder.glob("*.dist-info"))
    return None if holds_libraries else folder


def _imported_by(file: Path) -> set[str]:
    """Return the top-level modules that a file imports."""
    names = []
    for node in ast.walk(ast.parse(_read(file))):
        if isinstance(node, ast.Import):
            names += [alias.name for alias in node.names]
        elif isinstance(node, ast.ImportFrom) and node.module:
            names.append(node.module)
    return {name.partition(".")[0] for name in names}


def _modules_in(folder: Path) -> set[Path]:
    return {path for path in folder.rglob("*.py") if path.stem.isidentifier()}


def _walk(statements: Iterable[ast.stmt]) -> Iterator[ast.AST]:
    for statement in statements:
        yield from ast.walk(statement)


def _read(file: Path) -> str:
    return decode_source(file.read_bytes())
