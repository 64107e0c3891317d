"""Every command, setting and Python program that the documents show is understood by what it is for.

Blocks without a language are commands, spans too where they begin with a program of ours. Output is in blocks
of ``text``. Arguments go through the parsers, and what starts the workflow is planned in a reader's folder.
A block of ``yaml`` is a whole file of settings, whose first line is a comment with its name and its command.
The same holds for what the documents of the last release show.
"""

import ast
import contextlib
import io
import re
import shlex
import shutil
import subprocess
import textwrap
import tomllib
from collections import defaultdict
from collections.abc import Iterator
from importlib.util import find_spec
from pathlib import Path
from typing import Any

import pytest
import torch
import yaml
from openpyxl import Workbook
from packaging.requirements import Requirement
from snakemake.cli import get_argument_parser

import cocon.cli
import view_extractors.cli
from cocon.config import flat
from cocon.config.ignored import notices
from cocon.config.load import load_settings
from cocon.config.manual import default_file
from cocon.config.sweeps import add_variants
from cocon.video import duration
from cocon.workflow.project import Project
from cocon.workflow.stages import ablations, encoders, extraction, form_jobs, tables
from cocon.workflow.stages.shared_paths import SharedPaths
from tests import observed_clips, warm
from tests.conftest import REPOSITORY
from tests.inference.project import write_video
from tests.test_documents import documents, targets
from tests.training.foreign_files import of_dpc
from tests.workflow.conftest import (
    official_lists,
    shipped_with_few_shards,
    stand_in_videos,
    write_table,
)

RELEASED = REPOSITORY / "tests/releases/documented.md"
DOCUMENTS = [RELEASED, *documents(REPOSITORY)]
BLOCK = re.compile(r"^ *```(\w*)\n(.*?)^ *```$", re.M | re.S)
SPAN = re.compile(r"`((?:cocon|view-extractors|snakemake|make|python) [^`]+)`")
#: the first line of a block of settings: the name of its file, and the command that reads it
HEADING = re.compile(r"# (\w+\.yaml): (.+)\n")
#: the programs of others, whose arguments are theirs
OTHERS = {"apptainer", "cd", "conda", "docker", "export", "git", "mkdir", "mv", "pre-commit", "rsync"}
#: what stands for something of the reader, with an example
PLACEHOLDERS = {
    "N": "1",
    "M": "1",
    "FOLDER": "videos/",
    "TARGET": "eval_demo",
    "table FILE": "table labels.csv",
}
PLACEHOLDER = re.compile(rf"\b({'|'.join(PLACEHOLDERS)})\b")
#: a dry run of these would need a bucket, Apptainer, conda, a plugin, finished results, or real lists
NOT_PLANNED = re.compile(r"shard_storage|apptainer|conda|--report|resnet|miniature|--table \S+ --table")
#: options that do not change a plan
NO_MATTER = re.compile(r" (-n|-p|--cores \w+)(?= |$)")
TARGET = re.compile(r" ((?:eval|model|get|extract|pretrain|export|score|ablation|reproduce)_\w+)(?= |$)")


def blocks(language: str) -> Iterator[tuple[str, str]]:
    for document in DOCUMENTS:
        for found, text in BLOCK.findall(document.read_text()):
            if found == language:
                yield document.name, text


def typed(text: str) -> Iterator[str]:
    """The commands of a block, as a shell divides them."""
    for line in text.replace("\\\n", " ").splitlines():
        yield from filter(None, shlex.join(shlex.split(line, comments=True)).split(" '&&' "))


def in_sentences() -> Iterator[tuple[str, str]]:
    for document in DOCUMENTS:
        for span in SPAN.findall(BLOCK.sub("", document.read_text())):
            if not re.search(r"\.\.\.|[<|]", span):
                text = PLACEHOLDER.sub(lambda word: PLACEHOLDERS[word[0]], " ".join(span.split()))
                yield from ((document.name, command) for command in typed(text))


def settings_files() -> Iterator[tuple[str, str]]:
    """The blocks of settings, but for the reference of all keys, which is made from the schema."""
    reference = default_file()
    for name, text in blocks("yaml"):
        # tests/plugins/test_loading.py reads the settings of the plugin, and unloads it.
        if text not in reference and "plugins" not in yaml.safe_load(text):
            yield name, textwrap.dedent(text)


#: the document of each file of settings, by its text
SETTINGS = {text: name for name, text in settings_files()}
IN_BLOCKS = [(name, command) for name, text in blocks("") for command in typed(text)]
IN_SENTENCES = list(in_sentences())
#: those that name a target or a folder; others only name an option
RUNS = {line for _, line in IN_BLOCKS + IN_SENTENCES if re.match(r"(snakemake|cocon run) .*[_/]", line)}


def fault(parser: Any, arguments: list[str]) -> str:
    """What a parser says against arguments."""
    said = io.StringIO()
    with contextlib.redirect_stderr(said), contextlib.redirect_stdout(said):
        try:
            parser.parse_args(arguments)
        except SystemExit as end:
            return said.getvalue() if end.code else ""
    return ""


def unknown_extras(arguments: list[str]) -> set[str]:
    project = tomllib.loads((REPOSITORY / "pyproject.toml").read_text())["project"]
    asked = [re.sub(r"^\.", "cocon", word) for word in arguments if re.match(r"\.\[|cocon\b", word)]
    extras = {extra for word in asked for extra in Requirement(word).extras}
    return extras - project["optional-dependencies"].keys()


def wrong_with(command: str) -> object:
    """What is wrong with a command; something false if it would start."""
    match shlex.split(command):
        case ["cocon", "run", *arguments]:
            others = cocon.cli.build_parser("run").parse_known_args(["run", *arguments])[1]
            return fault(get_argument_parser(), others)
        case ["cocon", *arguments]:
            name = next((word for word in arguments if not word.startswith("-")), None)
            return fault(cocon.cli.build_parser(name), arguments)
        case ["view-extractors", *arguments]:
            return fault(view_extractors.cli.build_parser(), arguments)
        case ["snakemake", *arguments]:
            return fault(get_argument_parser(), arguments)
        case ["pip", *arguments]:
            return unknown_extras(arguments)
        case ["make", *arguments]:
            return {word for word in arguments if "=" not in word} - targets(REPOSITORY)
        case ["python", "-m", "pytest", path, *chosen]:
            return "".join(chosen[1:]) not in (REPOSITORY / path).read_text()
        case ["python", "-m", module, *_]:
            return not find_spec(module)
        case ["python" | "sh" | ".", path, *_] | [".ci/run" as path]:
            return not (path.startswith(".venv") or (REPOSITORY / path).is_file())
        case program:
            return program[0] not in OTHERS


def test_commands_are_understood() -> None:
    assert IN_BLOCKS
    assert [(name, line, said) for name, line in IN_BLOCKS if (said := wrong_with(line))] == []


def test_commands_in_sentences_are_understood() -> None:
    """They may lack arguments: some only name a command or an option."""
    assert IN_SENTENCES
    faults = [(name, line, said) for name, line in IN_SENTENCES if (said := wrong_with(line))]
    assert [each for each in faults if not re.search(r"required|expected .*one argument", str(each[2]))] == []


@pytest.fixture(scope="module")
def clone(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """With what the pages ask of the reader: videos, settings, and the public data sets in miniature."""
    folder = tmp_path_factory.mktemp("clone")
    for name in ("Snakefile", "workflow", "config", "profiles", "examples"):
        (folder / name).symlink_to(REPOSITORY / name)
    (folder / "config.yaml").write_text(yaml.safe_dump(shipped_with_few_shards()))
    write_table(folder, [f"{c}/{n},{c},{'train' if n > 3 else 'test'}" for c in "ab" for n in range(16)])
    for text in SETTINGS:
        if heading := HEADING.match(text):
            (folder / heading[1]).write_text(text)
    shutil.copytree(folder / "videos", folder / "recordings")
    for name in ("rec", "recordings"):
        write_video(folder / name / "day1.mp4", [0] * 500)
    seconds = duration(folder / "rec" / "day1.mp4")
    for name, rate in {"tracks": 500 / seconds, "acc": 50, "gyro": 100, "kin": 30}.items():
        (folder / name).mkdir()
        length = 200 if name in ("acc", "gyro") else seconds  # without a video, enough for a whole batch
        rows = (f"{row % 7}.5,{row % 5}.5" for row in range(round(rate * length)))
        (folder / name / "day1.csv").write_text(
            "\n".join(["nose_x,nose_y" if name == "tracks" else "a,b", *rows])
        )
    (folder / "wrist").mkdir()
    samples = (f"{row / 50},{row % 7}.5,{'walk' if row < 500 else 'sit'}" for row in range(1000))
    (folder / "wrist" / "day1.csv").write_text("\n".join(["time,a,label", *samples]))
    (folder / "annotations").mkdir()
    (folder / "annotations" / "day1.vtt").write_text("WEBVTT\n\n00:01.000 --> 00:02.000\ngroom\n")
    (folder / "events.csv").write_text("video,start,end,label\nday1.mp4,1,2,groom\n")
    boris = "Observation id,Media file,Behavior,Start (s),Stop (s)\nfirst,day1.mp4,groom,1,2\n"
    (folder / "boris_events.tsv").write_text(boris.replace(",", "\t"))
    shutil.copy(folder / "table.csv", folder / "labels.csv")
    rows = (row.rpartition(",")[0] for row in (folder / "table.csv").read_text().splitlines())
    (folder / "groups.csv").write_text("\n".join(rows))
    workbook = Workbook()
    for row in (folder / "table.csv").read_text().splitlines():
        workbook.active.append(row.split(",")[:2])
    workbook.save(folder / "actions.xlsx")
    (folder / "weights").mkdir()
    torch.save({"state_dict": of_dpc()}, folder / "weights" / "dpc.pth.tar")
    official_lists(folder, "data/{}/lists", takes=40)
    interactions = folder / "data" / "ut_interaction"
    for number in range(40):
        name = f"{'ab'[number % 2]}/set{1 + number // 20}_seq{number // 2}_a.avi"
        (interactions / "videos" / name).parent.mkdir(parents=True, exist_ok=True)
        (interactions / "videos" / name).write_text(name)
    script = [warm.folder() / "python", REPOSITORY / "examples" / "ut_interaction.py"]
    subprocess.run([*script, interactions / "videos", "--output", interactions], check=True)
    stand_in_videos(folder, ["ucf101", "hmdb51", "kinetics400"])
    (folder / "data" / "jhmdb").symlink_to("hmdb51")
    subprocess.run([warm.folder() / "cocon", "run", "-n", "videos/"], cwd=folder, check=True)
    (folder / ".videos.yaml.json").unlink()  # or each dry run would keep its options for the next
    written = folder / "videos.csv"
    written.write_text(written.read_text().replace(",a,train", ",a,validation", 1))
    written.write_text(written.read_text().replace(",b,train", ",b,validation", 1))
    return folder


def test_snakemake_gets_its_targets_and_cores() -> None:
    for line in (line for line in RUNS if line.startswith("snakemake")):
        options = get_argument_parser().parse_args(shlex.split(line)[1:])
        assert options.targets, f"an option has taken the target for one of its values: {line}"
        needs_none = options.workflow_profile or options.dryrun or options.touch or options.report
        assert options.cores or needs_none, f"Snakemake runs nothing without --cores: {line}"


def dry_runs() -> list[str]:
    """Commands that differ only in their targets are planned together: most of a dry run is its start."""
    together: dict[tuple[str, str], set[str]] = defaultdict(set)
    for line in (NO_MATTER.sub("", line) for line in RUNS if not NOT_PLANNED.search(line)):
        start, dashes, options = line.partition(" --")
        together[TARGET.sub("", start), dashes + options] |= set(TARGET.findall(start))
    lines = (f"{' '.join([start, *sorted(names)])}{options}" for (start, options), names in together.items())
    return sorted(lines)


@pytest.mark.parametrize(
    "line", [pytest.param(line, marks=[pytest.mark.slurm] * ("slurm" in line)) for line in dry_runs()]
)
@pytest.mark.thorough
def test_runs_are_planned(clone: Path, line: str, tmp_path: Path) -> None:
    if re.match(r"cocon run (imu/|videos/ .*-view )", line):
        clone = tmp_path
        observed_clips.record(clone)
    # The pages speak of several projects of one name, and labels.csv is a table of clips or of events.
    program, *arguments = shlex.split(line.replace("rec/ --table labels.csv", "rec/ --table events.csv"))
    for name in ("tracks.yaml", "rec.yaml", "rec.csv"):
        (clone / name).unlink(missing_ok=True)
    arguments.insert(1 if program == "cocon" else 0, "--dry-run")
    done = subprocess.run([warm.folder() / program, *arguments], cwd=clone, capture_output=True)
    assert done.returncode == 0, done.stderr.decode()
    assert re.search(rb"^(Job stats:|jobs: \w)", done.stdout + done.stderr, re.M)


def plan(project: Project, target: str) -> None:
    """Build the jobs of a target as the rules do, without the seconds that Snakemake takes to start."""
    config = project.config
    verb, _, name = target.partition("_")
    dataset = name
    if verb == "ablation":
        assert ablations.target(project, name)
        dataset = config.ablations[name].dataset
        assert ablations.compare(project, dataset, name).inputs
    assert form_jobs.eval_target(project, dataset)
    assert tables.summary(project, dataset).inputs
    for view in config.views_of(dataset).of_video:
        assert extraction.extract(project, dataset, "00000", view).options
    pretraining = config.recipe_of(dataset).evaluation.chosen
    assert encoders.pretrain_stage2(project, config.trained_on(dataset), "", pretraining).options


@pytest.mark.parametrize(
    "text", [pytest.param(text, id=f"{name} {text.split()[1]}") for text, name in SETTINGS.items()]
)
def test_settings_are_planned_as_they_stand(
    clone: Path, text: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    heading = HEADING.match(text)
    assert heading, "the first line must give the name of the file, and the command that reads it"
    file, command = heading.groups()
    assert not wrong_with(command)
    files = command.partition(" --configfile ")[2].split()
    assert file in files
    if "hmdb51" in text:  # the lists lack the classes of the miniature
        files = [name for name in files if name != "config/miniature.yaml"]
    monkeypatch.chdir(clone)
    if SETTINGS[text] == RELEASED.name:  # today's block of this name has changed since
        (tmp_path / file).write_text(text)
        files[files.index(file)] = str(tmp_path / file)
    else:
        assert Path(file).read_text() == text, "another block has the same name"

    if command.startswith("cocon run videos/ "):  # it adds the settings of the folder
        files.insert(0, "videos.yaml")
    config = load_settings(files=list(map(Path, files)))

    unread = tuple(f"{notice.split()[0]}." for notice in notices(config))
    assert [key for key in flat(yaml.safe_load(text)) if f"{key}.".startswith(unread)] == []
    project = Project(config)
    add_variants(config)
    if config.variants:
        project.paths = SharedPaths(project)
    for target in TARGET.findall(command) or ["eval_videos"]:
        plan(project, target)


@pytest.mark.parametrize(
    "text",
    [
        pytest.param(text, id=text.split()[1], marks=[pytest.mark.thorough] * ("datasets:" not in text))
        for text, name in SETTINGS.items()
        if name != RELEASED.name and ": cocon run videos/ " in text
    ],
)
def test_settings_work_in_the_first_command_of_a_folder(text: str, tmp_path: Path) -> None:
    for number, side in enumerate(["train"] * 4 + ["val", "test"]):
        for colour, label in enumerate(("sit", "walk")):
            video = tmp_path / "videos" / side / label / f"{number}{label}.mp4"
            write_video(video, [colour] * 10, seed=2 * number + colour)
    file, command = HEADING.match(text).groups()
    (tmp_path / file).write_text(text)
    program, *arguments = shlex.split(f"{command} --subjects persons --dry-run")
    done = subprocess.run([warm.folder() / program, *arguments], cwd=tmp_path, capture_output=True, text=True)
    assert done.returncode == 0, done.stderr


def test_python_is_python_and_finds_what_it_imports() -> None:
    programs = [ast.parse(text) for _, text in blocks("python")]
    assert programs
    for program in programs:
        imports = [node for node in program.body if isinstance(node, ast.Import | ast.ImportFrom)]
        exec(compile(ast.Module(imports, []), "document", "exec"), {})
