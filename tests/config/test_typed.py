"""Settings as people type them: what each form means, or the sentence that says why it means nothing."""

import json
from functools import reduce
from pathlib import Path
from typing import Any

import pytest

from cocon.config.load import load_config, parse_settings
from cocon.config.schema import AnyDataset, Config
from cocon.errors import ConfigError

MINE = """\
datasets:
  mine:
    kind: folder
    recipe: my
    shards: 2
    videos: videos
    table: table.csv
recipes:
  my:
    pretraining:
      augmentation: {}
"""


def load(text: str) -> Config:
    Path("mine.yaml").write_text(text, encoding="utf-8")
    return load_config(Path("mine.yaml"))


def problem(text: str) -> str:
    with pytest.raises(ConfigError) as error:
        load(text)
    return str(error.value)


def value(config: Any, path: str) -> Any:
    return reduce(
        lambda found, key: found[key] if isinstance(found, dict) else getattr(found, key),
        path.split("/"),
        config,
    )


@pytest.fixture(autouse=True)
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Own folders for work, home and scratch."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("HOME", "/home/me")
    monkeypatch.setenv("SCRATCH", "/scratch/me")
    monkeypatch.delenv("UNSET", raising=False)


PRETRAINING = "recipes/my/pretraining"


@pytest.mark.parametrize(
    ("typed", "path", "expected"),
    [
        ("results: ~/results", "results", Path("/home/me/results")),
        ("results: $SCRATCH/results", "results", Path("/scratch/me/results")),
        ("results: ${SCRATCH}/results", "results", Path("/scratch/me/results")),
        ("results: 2024-05-01", "results", Path("2024-05-01")),
        ("results: 2024", "results", Path("2024")),
        ("results: no", "results", Path("no")),
        ("container: ~/cocon.sif", "container", "/home/me/cocon.sif"),
        (
            "interpreters: {mmpose: ~/mmpose/bin/python}",
            "interpreters/mmpose",
            Path("/home/me/mmpose/bin/python"),
        ),
        ("views: rgb, flow", "views", ("rgb", "flow")),
        ("views: rgb flow", "views", ("rgb", "flow")),
        ("views: RGB", "views", ("rgb",)),
        ("device: CPU", "device", "cpu"),
        ("seed: 010", "seed", 10),
        ("seed: '7'", "seed", 7),
        ("seed: 1e4", "seed", 10_000),
        ("seed: 1_000", "seed", 1000),
        ("jobs: {features: {amp: off}}", "jobs/features/amp", "off"),
        ("jobs: {features: {amp: No}}", "jobs/features/amp", "off"),
        ("jobs: {extract: {threads: 010}}", "jobs/extract/threads", 10),
        ("jobs: {extract: {runtime_minutes: 48:00:00}}", "jobs/extract/runtime_minutes", 2880),
        ("jobs: {extract: {runtime_minutes: 2-00:00:00}}", "jobs/extract/runtime_minutes", 2880),
        ("jobs: {extract: {runtime_minutes: 2880}}", "jobs/extract/runtime_minutes", 2880),
        ("jobs: {pretrain_stage1: {probe_every: off}}", "jobs/pretrain_stage1/probe_every", 0),
        ("jobs: {extract: {threads: None}}", "jobs/extract/threads", None),
        ("jobs: {pretrain_stage1: {pin_memory: no}}", "jobs/pretrain_stage1/pin_memory", False),
        ("jobs: {pretrain_stage1: {pin_memory: ON}}", "jobs/pretrain_stage1/pin_memory", True),
    ],
)
def test_a_setting_means_what_its_key_needs(typed: str, path: str, expected: Any) -> None:
    found = value(load(f"{MINE}{typed}\n"), path)
    assert found == expected
    assert type(found) is type(expected)


@pytest.mark.parametrize(
    ("old", "new", "path", "expected"),
    [
        ("kind: folder", "kind: Folder", "kind", "folder"),
        ("videos: videos", "videos: ~/videos", "videos", Path("/home/me/videos")),
        ("videos: videos", "videos: $SCRATCH/videos", "videos", Path("/scratch/me/videos")),
        ("table: table.csv", "table: 2024", "table", Path("2024")),
        ("shards: 2", "shards: 2\n    splits: [1, 2]", "splits", ("1", "2")),
        ("shards: 2", "shards: 2\n    splits: 1, 2", "splits", ("1", "2")),
        ("shards: 2", "shards: 2\n    splits: [01, no]", "splits", ("01", "no")),
        ("shards: 2", 'shards: 2\n    folds: "5"', "folds", 5),
        ("shards: 2", "shards: 2\n    folds: off", "folds", None),
        ("shards: 2", "shards: 2\n    folds: Leave_One_Group_Out", "folds", "leave_one_group_out"),
    ],
)
def test_a_key_of_a_data_set_likewise(old: str, new: str, path: str, expected: Any) -> None:
    assert value(load(MINE.replace(old, new)), f"datasets/mine/{path}") == expected


@pytest.mark.parametrize("name", ["no", "on", "2024", "2024-05-01", "1e4", "007", "1.10", "null_", "48:00"])
def test_a_name_is_kept_as_it_was_typed(name: str) -> None:
    text = MINE.replace("  mine:", f"  {name}:")
    if ":" in name:
        assert "a name has at most 40 characters" in problem(text)
    else:
        assert list(load(text).datasets) == [name]


@pytest.mark.parametrize(
    ("typed", "path", "expected"),
    [
        ("stage1: {steps: 1e4}", "stage1/steps", 10_000),
        ("stage1: {learning_rate: 1e-3}", "stage1/learning_rate", 0.001),
        ("stage1: {learning_rate: .003}", "stage1/learning_rate", 0.003),
        ("amp: off", "amp", "off"),
    ],
)
def test_a_key_of_a_recipe_likewise(typed: str, path: str, expected: Any) -> None:
    assert value(load(MINE.replace("augmentation: {}", typed)), f"{PRETRAINING}/{path}") == expected


@pytest.mark.parametrize(
    ("typed", "expected"),
    [
        (
            "results: $UNSET/results",
            "line 12: 'results': the variable $UNSET is not set (it is '$UNSET/results')",
        ),
        ("results: ~nobody-here/x", "line 12: 'results': there is no user nobody-here"),
        ("results:", "line 12: 'results' is empty; write a value, or leave the key out"),
        ("seed: 1,5", "'seed': a number has no comma; write 1.5"),
        ("seed: 10,000", "'seed': a number has no comma; write 10000 (it is '10,000')"),
        ("seed: 10.000", "'seed': write 10 or 10000: it can mean either (it is '10.000')"),
        ("seed: many", "'seed' must be a whole number (it is 'many')"),
        ("seed: 48:00:00", "'seed' must be a whole number (it is '48:00:00')"),
        (
            "jobs: {extract: {threads: yes}}",
            "'jobs.extract.threads' must be a whole number (it is 'yes')",
        ),
        (
            "jobs: {pretrain_stage1: {pin_memory: 3}}",
            "pin_memory' must be true or false (it is '3')",
        ),
        ("device: gpu", "'device' must be 'auto', 'cpu' or 'cuda' (it is 'gpu')"),
        (
            "jobs: {finetune: {workers: many}}",
            "line 12: 'jobs.finetune.workers' must be a whole number or 'auto' (it is 'many')",
        ),
        ("shard_storage: /data", "line 12: 'shard_storage' cannot be '/data'; it is: s3://bucket/folder for"),
        ("jobs: 3", "line 12: 'jobs' needs keys of its own; indent them below it"),
        (
            "other: {kind: folder, recipe: my, shards: 1, videos: v, table: t.csv}",
            "line 12: unknown key 'other'; indent it below 'datasets:'",
        ),
    ],
)
def test_what_has_no_meaning_or_two_is_an_error(typed: str, expected: str) -> None:
    assert expected in problem(f"{MINE}{typed}\n")


@pytest.mark.parametrize(
    ("old", "new", "expected"),
    [
        (
            "    kind: folder\n",
            "",
            "line 2: 'datasets.mine.kind' is missing; it can be: demo, ucf101, hmdb51, kinetics400, folder",
        ),
        ("kind: folder", "kind:", "line 3: 'datasets.mine.kind' is empty; it can be: demo, "),
        ("kind: folder", "kind: folders", "line 3: 'datasets.mine.kind' is 'folders'; it can be: demo, "),
        ("  mine:\n", "", "indent"),
    ],
)
def test_a_data_set_that_is_not_complete(old: str, new: str, expected: str) -> None:
    assert expected in problem(MINE.replace(old, new))


def test_json_with_tabs_and_escapes_is_read() -> None:
    settings = {"kind": "folder", "recipe": "small", "shards": 1, "videos": "🎥", "table": "t.csv"}
    for text in (json.dumps(settings), json.dumps(settings, indent="\t")):
        assert str(parse_settings(text, AnyDataset).root.videos) == "🎥"
        Path("settings.json").write_text(text)
        assert str(parse_settings("settings.json", AnyDataset).root.videos) == "🎥"


def test_a_file_that_cannot_be_a_configuration_is_refused_at_once() -> None:
    assert "mine.yaml has 100 MB; a configuration has at most 1" in problem("seed: " + "1" * 100_000_000)


@pytest.mark.parametrize(
    ("typed", "expected"),
    [
        ("results:\u00a0results\nseed: 1", "line 12 has a non-breaking space"),
        ("results:results\nseed: 1", "line 12 has no blank after the colon"),
        ("jobs:\n\textract: {}", "line 13 has a tab"),
        ("results: “results”", "line 12: “ is no quotation mark of YAML"),
        ("results: 'results", "line 12 has a quotation mark that is never closed"),
        ('results: "C:\\data"', "line 12 has a backslash between double quotation marks"),
        ("results: a: b", "line 12 has a second ': '"),
        ("views: [rgb, flow", "line 12 has a bracket that is never closed"),
        ("```", "line 12 has a mark of Markdown"),
        ("// mine\nseed: 1", "line 12 has a comment that begins with //"),
        ("---\nseed: 1", "line 12 has a second document"),
        ("   seed: 1", "line 12 has another indentation than the lines above"),
        ("seed: \x07", "line 12 has a character that YAML does not allow, U+0007"),
    ],
)
def test_the_cause_of_what_yaml_refuses(typed: str, expected: str) -> None:
    assert expected in problem(f"{MINE}{typed}\n")


def test_a_configuration_stands_for_its_only_data_set() -> None:
    Path("mine.yaml").write_text(MINE)
    assert parse_settings("mine.yaml", AnyDataset).root == load(MINE).datasets["mine"]
    Path("mine.yaml").write_text(MINE.replace("shards: 2", "shards: 0"))
    with pytest.raises(ConfigError, match="line 5: 'shards' must be 1 or more"):
        parse_settings("mine.yaml", AnyDataset)
    Path("two.yaml").write_text("datasets: {a: {}, b: {}}")
    with pytest.raises(ConfigError, match=r"two\.yaml has 2 data sets"):
        parse_settings("two.yaml", AnyDataset)
