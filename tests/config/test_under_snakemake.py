"""The configuration in a Snakefile: Snakemake reads files by YAML 1.1, we read them as they were typed."""

import sys
import tarfile
from pathlib import Path

import pytest
from snakemake.common.configfile import load_configfile

from cocon.config import merged
from cocon.config.load import load_config, stacked
from cocon.config.migrations.settings import without_retired
from cocon.config.schema import Config
from cocon.config.under_snakemake import as_snakemake_reads, check_command_line, with_joined_options
from tests.config.written import write

TEXT = """\
datasets:
  no: {kind: folder, recipe: my, shards: 2, videos: videos, table: 2024-05-01}
  2024-05-01: {kind: folder, recipe: my, shards: 010, videos: videos, table: table.csv}
recipes: {my: {}}
jobs: {extract: {runtime_minutes: 48:00:00}}
"""


@pytest.fixture
def file() -> Path:
    return write("mine.yaml", TEXT)


def test_both_programs_read_the_same(file: Path) -> None:
    config = load_config(file)
    assert load_config(file, overrides=load_configfile(file)) == config
    assert {name: dataset.shards for name, dataset in config.datasets.items()} == {"no": 2, "2024-05-01": 10}
    assert config.jobs.extract.runtime_minutes == 2880


def test_what_the_command_line_changes_counts(file: Path) -> None:
    changed = load_configfile(file) | {"seed": 3, "jobs": {"extract": {"runtime_minutes": 60}}}
    config = load_config(file, overrides=changed)
    assert (config.seed, config.jobs.extract.runtime_minutes) == (3, 60)
    assert list(config.datasets) == ["no", "2024-05-01"]


def test_a_snakefile_can_take_keys_out(file: Path) -> None:
    document = load_configfile(file)
    del document["datasets"][False]
    assert list(load_config(file, overrides=document).datasets) == ["2024-05-01"]


@pytest.mark.parametrize(
    ("content", "expected"),
    [
        (TEXT.encode("utf-16"), "Snakemake cannot read mine.yaml: it is not in UTF-8"),
        (b"results: 2020-13-45\n", "Snakemake cannot read mine.yaml: month must be in 1..12"),
        (b"results: r\xe9sultats\n", "mine.yaml, line 1: a character is not in UTF-8"),
        (b"results:\n\tseed: 1\n", "mine.yaml is not valid YAML: line 2 has a tab"),
        (b"seed: " + b"1" * 2_000_000, "mine.yaml has 2,000,006 bytes; a configuration has at most 1"),
        (b"", "mine.yaml has no keys"),
    ],
)
def test_a_file_that_snakemake_cannot_read(
    file: Path, monkeypatch: pytest.MonkeyPatch, content: bytes, expected: str
) -> None:
    monkeypatch.setattr(sys, "argv", ["snakemake", "-n", "--configfile", "mine.yaml", "--cores", "1"])
    check_command_line()
    file.write_bytes(content)
    with pytest.raises(SystemExit) as end:
        check_command_line()
    assert f"error: {expected}" in str(end.value.code)


def test_the_profile_for_slurm_says_how_to_install_its_plugin(
    repository: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    from snakemake.cli import parse_args

    monkeypatch.setattr("cocon.installation.is_installed", lambda package: False)
    monkeypatch.setattr(sys, "argv", ["snakemake"])
    with pytest.raises(SystemExit, match=r"(?s)plugin for SLURM.*pip install -e .*\[slurm\]"):
        parse_args(["--workflow-profile", str(repository / "profiles/slurm")])


@pytest.mark.parametrize("option", ["--configfile", "--config"])
def test_a_repeated_option_is_joined_or_refused(option: str, monkeypatch: pytest.MonkeyPatch) -> None:
    from snakemake.cli import get_argument_parser

    words = [option, "a=1", "b=2", "-n", f"{option}=c=3", "--", "eval_demo"]
    parsed = get_argument_parser().parse_args(with_joined_options(words))
    assert list(map(str, getattr(parsed, option.removeprefix("--")))) == ["a=1", "b=2", "c=3"]
    assert parsed.targets == ["eval_demo"]
    monkeypatch.setattr(sys, "argv", ["snakemake", *words])
    with pytest.raises(SystemExit, match=f"give it once, with all its values: {option} a=1 b=2 c=3"):
        check_command_line()


@pytest.mark.parametrize(("release", "name"), [("0.1.0", "config.yaml"), ("0.2.0", "mine.yaml")])
def test_configurations_of_earlier_releases_mean_what_they_meant(
    repository: Path, release: str, name: str
) -> None:
    """Those releases read them by YAML 1.1."""
    with tarfile.open(repository / "tests" / "releases" / f"{release}.tar.gz") as archive:
        member = next(each for each in archive.getmembers() if Path(each.name).name == name)
        Path(name).write_bytes(archive.extractfile(member).read())  # type: ignore[union-attr]
    included = [repository / file for file in as_snakemake_reads(repository / "config.yaml")["include"]]
    program = [*included, repository / "config.yaml"] if name == "mine.yaml" else []
    then = without_retired(merged(*map(as_snakemake_reads, [*program, Path(name)])))
    assert Config.model_validate(stacked([*program[-1:], Path(name)])[0]) == Config.model_validate(then)
