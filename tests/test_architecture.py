"""The rules of the house that no linter checks."""

import ast
import functools
import graphlib
import re
import subprocess
import sys
from pathlib import Path

import pytest

from tests.conftest import RULE_FILES

ALLOWED_BY_EXTRACTORS = {
    "cocon.config.load",
    "cocon.config.merged",
    "cocon.config.schema",
    "cocon.datasets.known.original_times",
    "cocon.datasets.manifest",
    "cocon.datasets.registry",
    "cocon.datasets.published",
    "cocon.errors",
    "cocon.files",
    "cocon.installation",
    "cocon.machine.exit_status",
    "cocon.machine.gpu",
    "cocon.machine.host",
    "cocon.machine.host_to_device",
    "cocon.machine.onnx_session",
    "cocon.migrations",
    "cocon.registry.backends",
    "cocon.registry.costs",
    "cocon.registry.parts",
    "cocon.registry.plugins",
    "cocon.registry.published_models",
    "cocon.registry.views",
    "cocon.shards",
    "cocon.system",
    "cocon.text",
    "cocon.versions",
    "cocon.video",
}


#: The layers of the four parts, the lowest first. An import leads to the same package or to a lower layer.
PIPELINE = (
    "errors grouping",
    "registry system",
    "installation versions video",
    "files text",
    "migrations",
    "machine signals",
    "config",
    "models shards",
    "losses",
    "datasets",
    "data plugins renderer",
    "training",
    "student",
    "features",
    "classifiers",
    "evaluation",
    "export report workflow",
    "workflow.records",
    "workflow.disk workflow.project",
    "workflow.stages",
    "workflow.checks",
    "corrections planning",
    "commands",
    "cli wiring",
    "__main__",
)
OWN_DATA = ("own",)
TIMELINES = ("timelines",)
USING_A_MODEL = ("inference", "labelling", "api", "cocon")
LAYERS = (*PIPELINE, *OWN_DATA, *TIMELINES, *USING_A_MODEL)
LAYER = {package: number for number, layer in enumerate(LAYERS) for package in layer.split()}

#: Our releases are numbered 0.N.0. The version of another package follows its name, after a hyphen or `==`.
EARLIER_RELEASE = re.compile(r"legacy|(?<![-=.\d])(?<!models )0\.\d+\.0\b(?!\.\d)", re.IGNORECASE)


@functools.cache
def imports(folder: Path) -> list[tuple[str, str]]:
    """Where a module imports what, also within functions: ``file:line`` and the dotted name."""
    found: list[tuple[str, str]] = []
    for path in sorted(folder.rglob("*.py")):
        file = path.relative_to(folder.parent)
        for node in ast.walk(ast.parse(path.read_text())):
            if isinstance(node, ast.Import):
                found += [(f"{file}:{node.lineno}", alias.name) for alias in node.names]
            elif isinstance(node, ast.ImportFrom):
                assert node.module, f"{file}:{node.lineno}: a relative import"
                found += [(f"{file}:{node.lineno}", f"{node.module}.{alias.name}") for alias in node.names]
    return found


def package_of(name: str, folder: Path) -> str:
    """The part of cocon that a dotted name or a path belongs to; ``cocon`` for what its own file defines."""
    head, *rest = name.split(".")
    if (module := ".".join(rest[:2])) in LAYER:
        return module
    if rest and ((folder / rest[0]).is_dir() or (folder / f"{rest[0]}.py").exists()):
        return rest[0]
    return head


def upward(folder: Path) -> list[str]:
    """A sentence about each import of a package ``cocon`` that leads to a higher layer, or across one."""
    found = []
    for where, name in imports(folder):
        if name.split(".")[0] == "cocon":
            parts = Path(where.partition(":")[0]).with_suffix("").parts
            importer = package_of(".".join(parts).removesuffix(".__init__"), folder)
            imported = package_of(name, folder)
            if importer != imported and LAYER[importer] <= LAYER[imported]:
                lies = "above" if LAYER[importer] < LAYER[imported] else "in the same layer"
                found.append(f"{where} imports {name}, which lies {lies}")
    return found


def test_every_package_is_in_one_layer(repository: Path) -> None:
    parts = {path.stem for path in (repository / "cocon").iterdir() if path.suffix == ".py"}
    parts |= {path.parent.name for path in (repository / "cocon").glob("*/__init__.py")}
    assert sorted(name for layer in LAYERS for name in layer.split() if "." not in name) == sorted(
        parts - {"__init__"} | {"cocon"}
    )


def test_imports_lead_downwards(repository: Path) -> None:
    assert upward(repository / "cocon") == []


def test_only_the_start_of_a_run_corrects_a_project(repository: Path) -> None:
    found = imports(repository / "cocon")
    files = {where.partition(":")[0] for where, name in found if name.startswith("cocon.corrections.")}
    assert {file for file in files if "corrections" not in file} == {
        "cocon/wiring/metadata.py",
        "cocon/wiring/session.py",
    }


def test_the_pipeline_names_the_other_parts_only_as_plugins(repository: Path) -> None:
    """Rules, and tables that name code in strings, are out of the reach of the test of imports."""
    files = [repository / "Snakefile", *(repository / "workflow").rglob("*.smk")]
    for package in " ".join(PIPELINE).split():
        files += repository.glob(f"cocon/{package}/**/*.py")
    other_part = re.compile(r'(?:from |import |")cocon\.(?:own|timelines|inference|labelling|api)\b')
    naming = {str(file.relative_to(repository)) for file in files if other_part.search(file.read_text())}
    assert naming == {
        "cocon/datasets/registry.py",  # config.yaml names the kind `folder`
        "cocon/registry/plugins.py",
        "cocon/registry/protocols.py",  # config.yaml names the protocol `segmentation`
    }


def test_an_import_that_leads_upwards_is_found(tmp_path: Path) -> None:
    folder = tmp_path / "cocon"
    for name in ("data", "training", "report", "export"):
        (folder / name).mkdir(parents=True)
    (folder / "data" / "clips.py").write_text("def f():\n    from cocon.training.loop import Loop\n")
    (folder / "training" / "loop.py").write_text("import cocon.data.clips\n")
    (folder / "report" / "page.py").write_text("from cocon import export\n")
    assert upward(folder) == [
        "cocon/data/clips.py:2 imports cocon.training.loop.Loop, which lies above",
        "cocon/report/page.py:1 imports cocon.export, which lies in the same layer",
    ]


@pytest.mark.parametrize("package", ["cocon", "view_extractors"])
def test_no_modules_import_each_other_in_a_circle(repository: Path, package: str) -> None:
    """Imports in functions count."""
    files = sorted((repository / package).rglob("*.py"))
    names = {path: ".".join(path.relative_to(repository).with_suffix("").parts) for path in files}
    modules = {name.removesuffix(".__init__") for name in names.values()}
    graph: dict[str, set[str]] = {name: set() for name in modules}
    for where, name in imports(repository / package):
        importer = names[repository / where.partition(":")[0]].removesuffix(".__init__")
        while name and name not in modules:
            name = name.rpartition(".")[0]
        if name and name != importer:
            graph[importer].add(name)
    list(graphlib.TopologicalSorter(graph).static_order())  # a CycleError names the circle


def test_only_migrations_and_corrections_know_earlier_releases(repository: Path) -> None:
    files = [*RULE_FILES, repository / "config.yaml", *repository.glob("config/*.yaml")]
    for pattern in ("cocon/**/*.py", "cocon/**/*.js", "cocon/**/*.jinja", "view_extractors/**/*.py"):
        files += repository.glob(pattern)
    knowing = {file.relative_to(repository) for file in files if EARLIER_RELEASE.search(file.read_text())}
    outside = {
        file.as_posix() for file in knowing if not {"migrations", "corrections"} & {*file.parts, file.stem}
    }
    assert outside == {"cocon/versions.py"}
    assert not list(repository.glob("cocon/**/compat/*.py")) + list(repository.glob("cocon/**/compat.py"))


def test_cocon_does_not_import_the_extractors(repository: Path) -> None:
    found = [where for where, name in imports(repository / "cocon") if name.startswith("view_extractors")]
    assert found == []


def test_extractors_import_only_the_shard_format_and_small_helpers(repository: Path) -> None:
    for where, name in imports(repository / "view_extractors"):
        if name.split(".")[0] == "cocon":
            helpers = ALLOWED_BY_EXTRACTORS
            allowed = name == "cocon" or any(name == a or name.startswith(a + ".") for a in helpers)
            assert allowed, f"{where} imports {name}, which extractors do not use"


def test_what_the_workflow_imports_is_light(repository: Path) -> None:
    """The Snakefile is read by every job's parent: neither torch nor OpenCV nor numba."""
    rules = "".join(path.read_text() for path in RULE_FILES)
    code = "".join(re.findall(r"^from cocon.*\n", rules, re.M)) + "import sys, cocon.cli, cocon.video\n"
    assert "cocon.wiring.session" in code
    code += "print([m for m in ('torch', 'cv2', 'numba', 'sklearn') if m in sys.modules])"
    result = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True)
    assert result.stdout.strip() == "[]"
