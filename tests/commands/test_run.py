"""What ``cocon run`` writes for a folder, and what it shows of Snakemake's jobs."""

import argparse
import io
import logging
import re
import subprocess
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import pytest
import yaml

from cocon.commands.run_progress import Progress, RunningJob, sentence
from cocon.commands.run_targets import new_defaults
from cocon.config import PROGRAM
from cocon.config.defaults import kept_keys
from cocon.config.load import load_config
from cocon.errors import CoConError, ConfigError
from cocon.machine.gpu.cards import Card
from cocon.machine.gpu.choice import Survey
from cocon.own.commands.run import run
from cocon.own.commands.run_folder import describe_folder
from cocon.own.commands.run_guide import Choices
from cocon.own.folder.following import is_followed
from cocon.text.progress import POSITION, note_position
from tests import warm
from tests.releases.archives import begin_with
from tests.workflow.conftest import jobs_in, official_lists, shipped_with_few_shards, stand_in_videos

CONFIG = PROGRAM / "config.yaml"
WALKING = [f"walking/v{number}.mp4" for number in range(4)]
TARGETS = ["eval_my_clips", "model_my_clips"]
RUNNING = [f"running/v{number}.mp4" for number in range(4)]


@pytest.fixture
def clips(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """An empty folder of videos in an empty working folder."""
    monkeypatch.chdir(tmp_path)
    (tmp_path / "my clips").mkdir()
    return Path("my clips")


def put(folder: Path, names: Sequence[str]) -> None:
    for name in names:
        (folder / name).parent.mkdir(exist_ok=True)
        (folder / name).touch()


def described(folder: Path, *files: Path) -> tuple[list[str], list[Path]]:
    files = files or (CONFIG,)
    return describe_folder(folder, Choices(dry_run=True), load_config(*files), files)


@pytest.mark.thorough
@pytest.mark.parametrize(("videos", "shards"), [(120, 4), (400, 8), (1801, 10)])
def test_shards_keep_several_cores_busy(clips: Path, videos: int, shards: int) -> None:
    put(clips, [f"v{number}.mp4" for number in range(videos)])
    assert load_config(CONFIG, *described(clips)[1]).datasets["my_clips"].shards == shards


def test_a_folder_gets_a_table_and_settings_once(clips: Path, capsys: pytest.CaptureFixture[str]) -> None:
    put(clips, [*WALKING, *RUNNING])
    assert described(clips) == (TARGETS, [Path("my_clips.yaml")])
    said = capsys.readouterr().out
    assert "my_clips.csv: new, 8 videos of 2 classes, 6 to train and 2 to test" in said
    section = load_config(CONFIG, Path("my_clips.yaml")).datasets["my_clips"]
    assert (section.recipe, section.shards, section.published_models) == ("small", 1, ("xclip", "mobilenet"))

    table, settings = Path("my_clips.csv"), Path("my_clips.yaml")
    table.write_text(table.read_text().replace("running/v0.mp4,running,train", "running/v0.mp4,running,test"))
    settings.write_text(settings.read_text().replace("small", "large"))
    put(clips, ["running/late.mp4"])
    written = table.read_text(), settings.read_text()
    assert described(clips) == (TARGETS, [settings])
    assert (table.read_text(), settings.read_text()) == written
    counts = [line.split() for line in capsys.readouterr().out.splitlines()]
    assert counts == [["class", "train", "test"], ["running", "3", "2"], ["walking", "3", "1"]]


def test_videos_without_classes_are_learned_from(clips: Path) -> None:
    put(clips, ["a.mp4", "b.mp4"])
    assert described(clips)[0] == ["export_my_clips", "model_my_clips"]
    Path("random.yaml").write_text("recipes: {small: {evaluation: {pretrainings: [random]}}}")
    assert described(clips, CONFIG, Path("random.yaml"))[0] == ["model_my_clips"], "an export would train"


def test_a_folder_that_is_evaluated_on_validation_videos(clips: Path) -> None:
    put(clips, [*WALKING, *RUNNING])
    described(clips)
    table, settings = Path("my_clips.csv"), Path("my_clips.yaml")
    table.write_text(table.read_text().replace(",test,", ",validation,"))
    settings.write_text(settings.read_text().replace("    kind:", "    evaluate_on: validation\n    kind:"))
    assert described(clips)[0] == TARGETS


@pytest.mark.parametrize("gpus", [0, 1])
@pytest.mark.parametrize("count", [4, 100])
@pytest.mark.thorough
def test_published_models_use_a_gpu(
    clips: Path, count: int, gpus: int, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    found = Survey((Card(0, "A", 1, "8.6"),) * gpus)
    monkeypatch.setattr("cocon.own.setup.chooser.find_gpus", lambda: found)
    put(clips, [f"{label}/v{i}.mp4" for label in ("walking", "running") for i in range(count)])
    described(clips)
    settings = Path("my_clips.yaml")
    recipe = load_config(CONFIG, settings).recipes["small"]
    assert recipe.extraction.published.precision == ["auto", "float16"][gpus]
    assert ("vjepa2" in load_config(CONFIG, settings).datasets["my_clips"].published_models) == bool(gpus)
    assert ("--published-models xclip,mobilenet,vjepa2 adds it" in capsys.readouterr().out) != bool(gpus)


def test_an_unknown_recipe_writes_nothing(clips: Path) -> None:
    put(clips, WALKING)
    with pytest.raises(ConfigError, match="there is no recipe 'smal'"):
        describe_folder(clips, Choices("smal"), load_config(CONFIG), [CONFIG])
    assert list(Path().iterdir()) == [clips]


@pytest.mark.parametrize(
    ("said", "sentence_in_it"),
    [
        (
            'WorkflowError in file "/a b/common.smk", line 41:\nmine.yaml has 1 problem:\n    line 2: no\n'
            '  File "/a b/common.smk", line 55, in <module>',
            "mine.yaml has 1 problem:\n    line 2: no",
        ),
        (
            'InputFunctionException in rule pretrain in file "/a/pretrain.smk", line 79:\nError:\n'
            "  WorkflowError:\n    6 videos do not fill a batch\n      hint: fewer\nWildcards:\n  dataset=a\n"
            "Traceback:\n  File",
            "6 videos do not fill a batch\n  hint: fewer",
        ),
    ],
)
def test_errors_of_snakemake_are_reduced_to_the_sentence(said: str, sentence_in_it: str) -> None:
    assert sentence(said) == sentence_in_it


def test_settings_of_another_folder_are_kept(clips: Path) -> None:
    put(clips, [*WALKING, *RUNNING])
    described(clips)
    other = Path("other", clips.name)
    other.mkdir(parents=True)
    put(other, [*WALKING, *RUNNING])
    with pytest.raises(ConfigError, match=r"my_clips.yaml has no dataset for the folder other/my clips"):
        described(other)


def test_a_data_set_of_the_configuration_needs_no_other(clips: Path) -> None:
    put(clips, [*WALKING, *RUNNING])
    described(clips)
    Path("my_clips.yaml").rename("mine.yaml")
    assert described(clips, CONFIG, Path("mine.yaml")) == (TARGETS, [])
    assert not Path("my_clips.yaml").exists()


def test_a_folder_may_have_the_name_of_a_data_set(clips: Path) -> None:
    put(clips, [*WALKING, *RUNNING])
    clips.rename("demo")
    assert described(Path("demo")) == (["eval_demo_videos", "model_demo_videos"], [Path("demo_videos.yaml")])


def test_a_link_gives_its_own_name_unless_its_folder_has_a_project(clips: Path) -> None:
    put(clips, [*WALKING, *RUNNING])
    for link in ("mice", "rats"):
        Path(link).symlink_to(clips)
    for folder in (Path("mice"), clips, Path("rats")):
        assert described(folder)[1] == [Path("mice.yaml")]


def test_another_table_changes_one_value_of_the_settings(clips: Path) -> None:
    put(clips, [*WALKING, *RUNNING])
    settings, table = described(clips)[1][0], Path("round: 2.csv")
    table.write_text("video,label\nwalking/v0.mp4,a\n")
    before = settings.read_text().replace("table: my_clips.csv", "table: my_clips.csv  # mine")
    settings.write_text(before)
    for dry_run, value in ((True, "my_clips.csv"), (False, '"round: 2.csv"')):
        describe_folder(clips, Choices(dry_run=dry_run, table=table), load_config(CONFIG), [CONFIG])
        assert settings.read_text() == before.replace("my_clips.csv", value)


@pytest.mark.parametrize("release", ["0.5.0", "0.19.0"])
def test_a_value_that_follows_from_the_views_is_no_kept_default(clips: Path, release: str) -> None:
    begin_with(Path("results/demo"), release)
    Path("two.yaml").write_text("views: [rgb, flow]")
    assert "clip.framing" not in kept_keys(load_config(CONFIG, Path("two.yaml")), "demo")


def test_a_dry_run_ends_with_the_sentence_of_its_error(clips: Path) -> None:
    put(clips, [*WALKING, *RUNNING])
    described(clips)
    (clips / WALKING[0]).unlink()
    output = cocon_run(str(clips), "--table", "my_clips.csv", "-n", status=2)
    assert "cocon run: dataset 'my_clips': 1 of 8 videos are missing" in output
    assert not re.search("Traceback|Exception", output)


@pytest.mark.thorough
def test_a_dry_run_gives_single_jobs_and_their_reasons_only_when_verbose(clips: Path) -> None:
    put(clips, [*WALKING, *RUNNING])
    described(clips)
    brief = cocon_run(str(clips), "-n")
    assert not re.search(r"Job stats|Job \d|Reason|Assuming|Config file", brief)
    assert re.search(r"Job \d+: Listing .*\nReason: Missing output", cocon_run(str(clips), "-n", "-v"))


@pytest.mark.parametrize(
    ("words", "hint"),
    [("eval_demo", "before the options"), ("--forcerun pretrain_stage_2", "did you mean pretrain_stage2?")],
)
def test_a_misplaced_target_and_an_unknown_stage_get_a_hint(clips: Path, words: str, hint: str) -> None:
    put(clips, [*WALKING, *RUNNING])
    described(clips)
    assert hint in cocon_run(str(clips), "-n", *words.split(), status=2)


def test_a_file_may_change_single_keys_of_the_data_set_of_a_folder(clips: Path) -> None:
    put(clips, [*WALKING, *RUNNING])
    described(clips)
    Path("mine.yaml").write_text("datasets: {my_clips: {shards: 7}}")
    graph = cocon_run(str(clips), "--configfile", "mine.yaml", "--dag")
    assert "shard: 00006" in graph
    assert graph.startswith("digraph"), "what is said about the folder is no part of the graph"


def test_new_defaults_need_a_data_set() -> None:
    with pytest.raises(ConfigError, match="--new-defaults needs a dataset"):
        new_defaults(load_config(CONFIG), ["reproduce_paper"])


def cocon_run(*arguments: str, status: int = 0) -> str:
    """What the command prints."""
    result = subprocess.run([warm.folder() / "cocon", "run", *arguments], capture_output=True, text=True)
    assert result.returncode == status, result.stdout + result.stderr
    return result.stdout + result.stderr


def test_deleted_settings_are_written_again_with_the_published_models(clips: Path) -> None:
    put(clips, [*WALKING, *RUNNING])
    described(clips)
    begin_with(Path("results/my_clips"))
    Path("my_clips.yaml").unlink()
    section = load_config(CONFIG, *described(clips)[1]).datasets["my_clips"]
    assert section.published_models[:2] == ("xclip", "mobilenet")


@pytest.mark.thorough
def test_without_a_network_one_option_goes_without_published_models(
    clips: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    put(clips, [*WALKING, *RUNNING])
    monkeypatch.setenv("HF_HUB_OFFLINE", "1")
    for name in ("HF_HOME", "COCON_CACHE"):
        monkeypatch.setenv(name, str(Path("cache").absolute()))
    assert "--published-models none" in cocon_run(str(clips), status=2)
    assert not Path("my_clips.yaml").exists()
    cocon_run(str(clips), "--published-models", "none", "--until", "index")
    assert "published_models: []" in Path("my_clips.yaml").read_text()


@pytest.mark.thorough
def test_options_that_differ_from_the_settings_are_named(clips: Path) -> None:
    put(clips, [*WALKING, *RUNNING])
    described(clips)
    begin_with(Path("results/my_clips"))
    refusal = cocon_run(str(clips), "--recipe", "large", "-n", status=2)
    assert "--recipe large differs from the recipe small that my_clips has" in refusal
    refusal = cocon_run("results/demo/manifest.csv", "--model-views", "rgb", "-n", status=2)
    assert "--model-views needs a dataset" in refusal
    refusal = cocon_run("eval_hmdb51", "--subjects", "other", "-n", status=2)
    assert "--subjects other differs from the subjects that the settings of hmdb51 are for" in refusal
    output = cocon_run(str(clips), "--published-models", "none", "--recipe", "small", "-n")
    assert "--published-models applies to this run only; to keep it, set `published_models`" in output
    assert "X-CLIP" not in output
    assert "download" not in jobs_in(cocon_run(str(clips), "--published-models", "none", "-n", "-p"))
    assert "Reason" not in output, "single jobs are shown only with -v"
    assert "this run only" not in cocon_run(str(clips), "--model-views", "mobilenet", "-n")


@pytest.mark.parametrize("options", [["-n"], []])
@pytest.mark.thorough
def test_a_warning_about_the_lists_is_shown_once(clips: Path, options: list[str]) -> None:
    official_lists(Path(), "data/{}/lists")
    Path("config.yaml").write_text(yaml.safe_dump(shipped_with_few_shards()))
    stand_in_videos(Path.cwd(), ["ucf101"])
    output = cocon_run("results/ucf101/manifest.csv", *options)
    assert output.count("the lists have 2 classes, but the published number is 101") == 1


def test_a_relative_working_folder_is_made_and_entered_once(clips: Path) -> None:
    put(clips, [*WALKING, *RUNNING])
    output = cocon_run(f"../{clips}", "-d", "work", "--published-models", "none", "--rulegraph")
    assert output.count("digraph") == 1
    assert "report:" not in output, "nothing was run"
    assert Path("work/my_clips.yaml").exists()
    assert not Path("work/work").exists()


@pytest.mark.parametrize(
    ("options", "fault"),
    [
        (["--config", "foo"], "--config takes KEY=VALUE"),
        (["--report-after-run"], "requires the --report"),
        (["--resources", "mem_mb=8G"], "not an integer"),
    ],
)
def test_wrong_options_of_snakemake_are_no_bugs(clips: Path, options: list[str], fault: str) -> None:
    output = cocon_run("eval_demo", *options, status=2)
    assert fault in output
    assert "Traceback" not in output


def test_a_logger_of_the_user_is_kept(clips: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    from snakemake import cli

    loggers: list[str] = []

    def parsed(arguments: Sequence[str]) -> Any:
        parser, options = cli.parse_args(["--snakefile", str(PROGRAM / "Snakefile"), *arguments])
        options.logger = ["mine"]
        return cli, parser, options

    monkeypatch.setattr("cocon.commands.run._parsed", parsed)
    monkeypatch.setattr(cli, "args_to_api", lambda options, _: not loggers.extend(options.logger))
    run(
        argparse.Namespace(
            others=["extract_demo"],
            table=None,
            recipe=None,
            published_models=None,
            new_defaults=False,
            subjects=None,
            unmarked=None,
        )
    )
    assert loggers == ["mine", "cocon"]


def test_errors_and_long_waits_without_an_event_are_shown() -> None:
    stream = io.StringIO()
    progress = Progress(stream)
    progress.take(record(None, "Building DAG of jobs..."))
    progress.take(record(None, "Creating conda environment envs/a.yml..."))
    progress.take(record(None, "Exiting because a job execution failed. Look above", logging.ERROR))
    progress.take(record(None, "nothing can be written to results", logging.ERROR))
    assert (
        stream.getvalue() == "Creating conda environment envs/a.yml...\nnothing can be written to results\n"
    )


@pytest.mark.parametrize(("stopped", "shown"), [(False, "The failed job is tried again.\n"), (True, "")])
def test_a_retry_is_announced_unless_the_run_is_stopping(stopped: bool, shown: str) -> None:
    stream = io.StringIO()
    progress = Progress(stream)
    progress.stopped = stopped
    progress.take(record(None, "Trying to restart job 3."))
    assert stream.getvalue() == shown


def record(
    event: str | None, message: str = "", level: int = logging.INFO, **fields: Any
) -> logging.LogRecord:
    """An event of Snakemake's logger."""
    return logging.makeLogRecord({"msg": message, "levelno": level, "event": event, **fields})


def started(number: int, rule: str, text: str, log: Path) -> logging.LogRecord:
    return record("job_info", jobid=number, rule_name=rule, rule_msg=text, log=[str(log)], input=[])


class Terminal(io.StringIO):
    def isatty(self) -> bool:
        return True


def run_of_three_jobs(progress: Progress, log: Path) -> None:
    log.write_text("clips: epoch 1/30, loss 2\ncocon pretrain: too few\n  hint: more\n")
    target = {"rule_name": "eval_clips", "rule_msg": None, "log": [], "input": ["results/clips/report.html"]}
    for event in (
        record(
            "run_info", stats={"extract": 1, "extract_persons": 1, "page": 1, "eval_clips": 1, "total": 4}
        ),
        started(1, "extract", "Extracting rgb", log),
        started(2, "extract_persons", "Extracting pose \x1b[2J", log),
        record("job_finished", job_id=1),
        record("job_error", jobid=2, log=[str(log)]),
        record("job_error", jobid=2, log=[str(log)]),
        record("job_info", jobid=0, **target),
    ):
        progress.take(event)


def test_a_file_gets_the_last_words_of_a_failed_job(tmp_path: Path) -> None:
    stream = io.StringIO()
    with Progress(stream) as progress:
        run_of_three_jobs(progress, tmp_path / "a.log")
    assert stream.getvalue() == (
        "FAILED: Extracting pose \\x1b[2J\n"
        "    cocon pretrain: too few\n"
        "      hint: more\n"
        f"  log: {tmp_path / 'a.log'}\n"
    )
    assert progress.failed == ["Extracting pose \\x1b[2J"]
    assert progress.made == ["results/clips/report.html"]


@pytest.mark.parametrize(("first", "name"), [({}, "pretraining"), ({"pretrain_stage1": 1}, "stage 2")])
def test_a_file_gets_a_line_for_each_stage_and_each_long_job(
    first: dict[str, int], name: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    now = 0.0
    monkeypatch.setattr("time.monotonic", lambda: now)
    stream = io.StringIO()
    progress = Progress(stream)
    progress.take(record("run_info", stats={"extract": 2, "pretrain_stage2": 1, **first}))
    for number, (rule, seconds) in enumerate([("extract", 5), ("extract", 5), ("pretrain_stage2", 70)]):
        progress.take(started(number, rule, f"Job {number}", tmp_path / "a.log"))
        now += seconds
        progress.take(record("job_finished", job_id=number))
    total = 3 + len(first)
    assert stream.getvalue().splitlines() == [
        f"[2/{total}] views: done after 0:10",
        f"[3/{total}] Job 2 (1:10)",
        f"[3/{total}] {name}: done after 1:20",
    ]


def test_a_dry_run_ends_with_downloads_disk_and_time(clips: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    put(clips, [*WALKING, *RUNNING])
    described(clips)
    monkeypatch.setenv("COCON_CACHE", str(Path("cache").absolute()))
    done = subprocess.run([warm.folder() / "cocon", "run", clips, "-n"], capture_output=True, text=True)
    *_, jobs, _, download, estimate = done.stdout.splitlines()
    assert re.fullmatch(r"jobs: videos \d, views \d+, pretraining 1, .*, model 1", jobs)
    assert download.startswith("download, once, into the cache: 0.8 GB (X-CLIP B/32 0.8 GB, MobileNetV3")
    assert re.search(r"expect roughly .* of disk", estimate)


def test_a_terminal_shows_the_stages(tmp_path: Path) -> None:
    stream = Terminal()
    with Progress(stream) as progress:
        run_of_three_jobs(progress, tmp_path / "a.log")
    assert stream.getvalue().endswith("views         1/2\nreport        0/1\n1 of 3 jobs, 0:00.\n")


def test_the_device_and_what_jobs_say_of_their_gpu_are_shown_once(tmp_path: Path) -> None:
    log, stream = tmp_path / "a.log", io.StringIO()
    log.write_text("GPU 0\nwarning: no fused kernels\nwarning: a dark video\nwarning: the GPU is too old\n")
    with Progress(stream) as progress:
        progress.take(record(None, "device: GPU RTX", device=True))
        progress.take(record(None, "no fused kernels", logging.WARNING))
        for job in (1, 2):
            progress.take(started(job, "extract", "Extracting flow", log))
            progress.take(record("job_finished", job_id=job))
    said = [line for line in stream.getvalue().splitlines() if "Extracting" not in line]
    assert said == ["device: GPU RTX", "no fused kernels", "the GPU is too old"]


def test_jobs_that_ctrl_c_ends_have_not_failed(tmp_path: Path) -> None:
    stream = io.StringIO()
    with Progress(stream) as progress:
        progress.stopped = True
        run_of_three_jobs(progress, tmp_path / "a.log")
    assert "FAILED" not in stream.getvalue()
    assert progress.failed == []


def test_a_job_says_how_far_it_is(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    now = 0.0
    monkeypatch.setattr("time.monotonic", lambda: now)
    log = tmp_path / "a.log"
    job = RunningJob("Pretraining", "encoders", [log], began=now)
    assert job.line(60) == "Pretraining, 0:00"
    monkeypatch.setenv(POSITION, f"{log}.position")
    now = 60.0
    note_position("epoch", 2, 30, 6.0)
    assert job.line(60) == "Pretraining, 1:00: epoch 2/30"
    now = 120.0
    note_position("epoch", 12, 30, 6.0)
    assert job.line(60) == "Pretraining, 2:00: epoch 12/30, about 2 min left"
    now = 150.0
    assert job.line(60) == "Pretraining, 2:30: epoch 12/30, about 80 s left"
    assert job.line(42) == "Pret.., 2:30: epoch 12/30, about 80 s left"


def test_a_run_says_why_something_runs_again(capsys: pytest.CaptureFixture[str]) -> None:
    progress = Progress()
    for fields in ({"msg": "Provided cores: 2"}, {"msg": "table of mine: 8 videos → 9", "why_again": True}):
        progress.take(logging.makeLogRecord({"levelno": logging.INFO, **fields}))
    assert capsys.readouterr().err == "changed: table of mine: 8 videos → 9\n"


def test_the_settings_of_another_program_are_named(clips: Path) -> None:
    Path("config.yaml").write_text("Task: reaching\nscorer: anna\nbodyparts: [nose]\nseed: 1")
    with pytest.raises(ConfigError, match="seems to be another program's: it has the keys 'Task', 'scorer'"):
        load_config(Path("config.yaml"))


@pytest.mark.parametrize("is_written_first", [False, True])
def test_a_table_that_the_user_gives_does_not_follow_the_folders(clips: Path, is_written_first: bool) -> None:
    put(clips, [*WALKING, *RUNNING])
    table = Path("my_clips.csv")
    if is_written_first:
        described(clips)
    else:
        table.write_text("\n".join(["video,label", *(f"{name},{name[0]}" for name in WALKING + RUNNING)]))
    choices = Choices(table=table, published_models=[], subjects="other")
    describe_folder(clips, choices, load_config(CONFIG), [CONFIG])
    assert not is_followed(load_config(CONFIG, Path("my_clips.yaml")).datasets["my_clips"])


def test_only_an_error_of_ours_is_raised_beside_failed_jobs() -> None:
    progress = Progress(io.StringIO())
    progress.errors = ["CalledProcessError in a rule"]
    progress.raise_own_error()
    progress.errors.append("SLURM cannot start extract\n  hint: lower its time")
    with pytest.raises(CoConError, match="SLURM cannot start extract") as error:
        progress.raise_own_error()
    assert error.value.hint == "lower its time"
