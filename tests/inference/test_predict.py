"""``cocon predict`` on video files."""

import json
import re
import shutil
import subprocess
import sys
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

import numpy as np
import pytest
from scipy.special import softmax

from cocon.commands.arguments import with_joined_model_names
from cocon.datasets.manifest import Video
from cocon.features.clips.frozen import frozen_features
from cocon.features.text import embed_texts
from cocon.inference.labeller import Labeller
from cocon.inference.saved_model.load import Model
from cocon.inference.views import published
from cocon.inference.views.extraction import Extractor
from cocon.inference.views.features import FeatureExtractor
from cocon.inference.views.windows import Windows
from cocon.renderer.clip import write_video as encode_video
from cocon.shards import ShardSet
from cocon.training.class_similarity import unit_rows
from cocon.video import open_video
from tests.inference.project import CLASSES, CLIP, FPS, Project, cocon, write_video
from tests.tables import read_csv
from tests.tiny_published import tiny_model


@pytest.fixture(autouse=True)
def here(folder: Path, model: Model, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """A working folder with ``model`` and three videos in ``new``; all commands share one worker."""
    monkeypatch.chdir(tmp_path)
    shutil.copytree(folder, "model")
    for colour, name in enumerate(["a.mp4", "b.MOV", "more/c.mp4"]):
        write_video(Path("new", name), [colour] * 12, seed=99)
    monkeypatch.setattr("cocon.inference.views.features.Extractor", lambda *_: model.features._extractor)
    monkeypatch.setattr(Extractor, "close", lambda self: None)


def test_files_folders_and_tables_get_a_row_each(capfd: pytest.CaptureFixture[str]) -> None:
    Path("=broken.mp4").write_text("no video")
    write_video(Path("two.mp4"), [0] * 10 + [2] * 10)
    Path("table.csv").write_text("video,start,end\ntwo.mp4,1,2\n")
    assert (
        cocon(
            "predict", "new", "=broken.mp4", "table.csv", "gone.mp4", "--model", "model", "--output", "x.csv"
        )
        == 3
    )
    rows = read_csv(Path("x.csv"))
    assert list(rows[0]) == ["video", "label", "score", "reason", "cocon_prediction"]
    assert [(row["video"], row["label"], row["reason"][:15]) for row in rows] == [
        ("new/a.mp4", CLASSES[0], ""),
        ("new/b.MOV", "'=green", ""),
        ("new/more/c.mp4", CLASSES[2], ""),
        ("'=broken.mp4", "", "cannot be opene"),
        ("two.mp4@1.000-2.000", CLASSES[2], ""),
        ("gone.mp4", "", "file is missing"),
    ]
    assert "2 of 6 videos cannot be read" in capfd.readouterr().err


def test_top_k_on_the_terminal_and_nothing_else(capfd: pytest.CaptureFixture[str]) -> None:
    assert cocon("predict", "-q", "new/b.MOV", "--model", "model", "--top-k", 9) == 0
    out, err = capfd.readouterr()
    head, *lines = out.splitlines()
    scores = [float(line.split()[-1]) for line in lines]
    assert (head.split(), lines[0].split()[:2], err) == (
        ["video", "label", "score"],
        ["new/b.MOV", "=green"],
        "",
    )
    assert len(scores) == 3
    assert scores == sorted(scores, reverse=True)
    assert sum(scores) == pytest.approx(1, abs=1e-3)


def test_a_stopped_command_resumes(project: Project, monkeypatch: pytest.MonkeyPatch) -> None:
    other = project.model(Path("other/model"), ["rgb"], without=())
    command, predict, asked = ["predict", "new", "--model", "model", "--output"], Labeller.predict, []
    assert cocon(*command, "whole.csv") == 0

    def stopped_before_the_third(self: Labeller, videos: Sequence[Video]) -> Iterator[Any]:
        asked.append([video.path.name for video in videos])
        yield from list(predict(self, videos))[:2]
        if len(videos) > 2:
            raise KeyboardInterrupt

    monkeypatch.setattr(Labeller, "predict", stopped_before_the_third)
    assert cocon(*command, "x.csv") == 130
    assert not Path("x.csv").exists()
    assert cocon(*command, "x.csv", "--model", other) == 130, "another model: nothing is reused"
    write_video(Path("new/a.mp4"), [0] * 13, seed=99)
    assert cocon(*command, "x.csv") == 0
    assert asked[-1] == ["a.mp4", "c.mp4"], "the changed one and the missing one"
    write_video(Path("new/a.mp4"), [0] * 12, seed=99)
    assert cocon(*command, "x.csv") == 0
    assert Path("x.csv").read_bytes() == Path("whole.csv").read_bytes()


@pytest.mark.parametrize("kept", [0.01, 0.6], ids=["unreadable", "half"])
def test_only_a_bad_video_is_computed_again(kept: float, capfd: pytest.CaptureFixture[str]) -> None:
    whole = write_video(Path("late.webm"), [0] * 60).read_bytes()
    Path("late.webm").write_bytes(whole[: int(kept * len(whole))])
    Path("t.csv").write_text("video,Animal\nnew/a.mp4,m1\nlate.webm,m2\n")
    command = "predict", "t.csv", "--model", "model", "--timeline", "--summary", "s.csv"
    assert cocon(*command) == (3 if kept < 0.1 else 0)
    Path("late.webm").write_bytes(whole)
    Path("t.csv").write_text("video,Animal\nnew/a.mp4,007\nlate.webm,m2\n")
    assert cocon(*command, "--bin-duration", 4) == 0
    assert "1 of 2 videos are done" in capfd.readouterr().err
    assert {(r["Animal"], r["observed_duration"], r["warnings"]) for r in read_csv(Path("s.csv"))} == {
        ("007", "1.200", ""),
        ("m2", "4.000", ""),
        ("m2", "2.000", ""),
    }


def test_half_a_file_is_named_in_every_output(capfd: pytest.CaptureFixture[str]) -> None:
    whole = write_video(Path("cut.webm"), [0] * 60).read_bytes()
    Path("cut.webm").write_bytes(whole[: len(whole) // 2])
    assert cocon("predict", "cut.webm", "--model", "model", "--timeline", "--output", "x.npz") == 0
    texts, names = [capfd.readouterr().err], ["x.html", "x.vtt", "x.eaf", "x.json"]
    assert (
        cocon("predict", "x.npz", "--timeline", "--summary", "s.csv", *(f"--output={n}" for n in names)) == 0
    )
    texts += [capfd.readouterr().err, *(Path(name).read_text() for name in [*names, "s.csv"])]
    for text in texts:
        assert re.search(r"(?s)ends after.*cover only \d\.\d of 6.0 s", text)
    assert "warning: cut.webm: " in texts[0]


@pytest.mark.parametrize("options", [[], ["--timeline"]])
def test_a_file_that_grows_is_named(
    options: list[str], monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture[str]
) -> None:
    of_videos = FeatureExtractor.of_videos

    def while_recording(*arguments: Any) -> Iterator[Windows]:
        read = list(of_videos(*arguments))
        write_video(Path("new/a.mp4"), [0] * 24)
        yield from read

    monkeypatch.setattr(FeatureExtractor, "of_videos", while_recording)
    assert cocon("predict", "-q", "new", "--model", "model", "--output", "x.csv", *options) == 0
    (warning,) = capfd.readouterr().err.splitlines()
    assert warning.startswith("warning: new/a.mp4: the file was still being written")


@pytest.mark.parametrize(
    "command",
    [
        "predict --timeline --summary x.csv",
        "predict --timeline --output x.html",
        "predict --output x.csv",
        "embed --output x.csv",
    ],
)
def test_an_edited_output_is_kept(command: str) -> None:
    words, output = [*command.split(), "new/a.mp4", "--model", "model"], Path(command.split()[-1])
    assert cocon(*words) == cocon(*words) == 0
    assert not output.with_stem("x.old").exists()
    output.write_bytes(edited := output.read_bytes() + b"my note")
    assert cocon(*words) == 0
    assert output.with_stem("x.old").read_bytes() == edited != output.read_bytes()


def test_a_timeline_in_all_formats_and_again_from_its_scores(capfd: pytest.CaptureFixture[str]) -> None:
    write_video(Path("match.mp4"), [2] * 30 + [1] * 30)
    outputs = [word for suffix in ("csv", "vtt", "html", "npz") for word in ("--output", f"out/x.{suffix}")]
    assert cocon("predict", "match.mp4", "--model", "model", "--timeline", "--threshold", 0, *outputs) == 0
    first, second = read_csv(Path("out/x.csv"))
    assert list(first) == ["video", "start", "end", "label", "score", "reason", "cocon_prediction"]
    assert (first["start"], first["label"], second["label"], second["end"]) == (
        "0.0000",
        "blue ü",
        "'=green",
        "6.0000",
    )
    assert float(first["end"]) == pytest.approx(3, abs=0.21)
    assert (
        Path("out/x.vtt")
        .read_text()
        .endswith(f"00:00:0{float(second['start']):.3f} --> 00:00:06.000\n=green\n")
    )
    assert 'src="./../match.mp4"' in Path("out/x.html").read_text()
    out, err = capfd.readouterr()
    assert re.findall(r"  (count|\d)  ", out) == ["count", "0", "1", "1"]
    assert all(line.startswith("wrote ") for line in err.splitlines()), "no statistics of the extraction"
    Path("match.mp4").unlink()
    assert cocon("predict", "out/x.npz", "--timeline", "--threshold", 0, "--output", "again.csv") == 0
    assert Path("again.csv").read_bytes() == Path("out/x.csv").read_bytes()
    assert cocon("predict", "out/x.npz", "--timeline", "--threshold", 1, *outputs[:2]) == 0
    assert [row["label"] for row in read_csv(Path("out/x.csv"))] == ["none of the classes"]


def test_a_terminal_says_what_the_summary_is(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    write_video(Path("match.mp4"), [2] * 30 + [1] * 30)
    monkeypatch.setattr(sys.stdout, "isatty", lambda: True)
    assert cocon("predict", "match.mp4", "--model", "model", "--timeline", "--output", "x.csv") == 0
    heading, columns, *rows = capsys.readouterr().out.strip().splitlines()
    assert len(rows) == 2 < len(CLASSES), "only the classes that occur"
    assert heading.startswith("Summary of each class, in seconds; the latency is ")
    assert "latency" in columns.split()


@pytest.mark.thorough
@pytest.mark.parametrize("with_model", [True, False])
def test_labels_are_compared_with_the_features_of_the_published_model(
    project: Project, with_model: bool, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.undo()
    source, ids, output = str(project.folder / "tiny"), ["2_0", "0_0"], tmp_path / "x.csv"
    options: list[object] = ["--labels", "red,a blue thing"]
    if with_model:
        options = [
            "--labels",
            "red",
            "a blue thing",
            "--model",
            project.model(tmp_path / "m", ["rgb", "tiny"]),
        ]
    monkeypatch.setattr("cocon.inference.commands.opening.DEFAULT_TEXT_MODEL", source)
    videos = [project.folder / "videos" / f"{name}.mp4" for name in ids]
    assert cocon("predict", *videos, *options, "-k", 2, "--threads", 1, "--output", output) == 0
    shards, clip = ShardSet.of_folder(project.folder / "shards/tiny"), CLIP if with_model else published.CLIP
    x_ND = unit_rows(frozen_features("tiny", shards, ids, clip, pretraining="").vectors(ids))
    p_NC = softmax(100 * x_ND @ embed_texts(["a video of a person doing red", "a blue thing"], source).T, 1)
    scores = {(Path(row["video"]).stem, row["label"]): float(row["score"]) for row in read_csv(output)}
    assert [scores[name, "red"] for name in ids] == pytest.approx(p_NC[:, 0], abs=2e-3)


def test_the_model_with_a_text_encoder_need_not_be_the_first(project: Project, tmp_path: Path) -> None:
    sources = {"first": str(tiny_model(tmp_path / "first", "resnet")), "tiny": str(project.folder / "tiny")}
    assert published.text_view(sources, "", "") == "tiny"


def test_a_finished_model_is_scored_on_new_videos(capfd: pytest.CaptureFixture[str]) -> None:
    """Of three green videos one is blue; the blue class has one, in a further folder."""
    for name, colour in {"=green/a": 1, "=green/b": 1, "=green/c": 2, "blue ü/more/d": 2}.items():
        write_video(Path(f"labelled/{name}.mp4"), [colour] * 12, seed=ord(name[-1]))
    assert cocon("predict", "labelled", "--in", ".", "--evaluate", "--output", "x.csv") == 0
    _, green, blue, accuracy = capfd.readouterr().out.splitlines()
    assert (green.split()[1:], blue.split()[2:]) == (
        ["3", "100.0", "66.7", "80.0"],
        ["1", "50.0", "100.0", "66.7"],
    )
    assert accuracy == (
        "accuracy 75.0 % of 4 videos (95 % interval: 30.1 to 95.4); balanced 83.3 %; "
        "the model was given none of these labels"
    )
    header, *rows = (line.split(",") for line in Path("x.csv").read_text("utf-8-sig").splitlines())
    assert header == ["video", "label", "score", "reason", "true_label", "cocon_prediction"]
    assert [(row[1], row[4]) for row in rows] == [
        *[("'=green", "'=green")] * 2,
        ("blue ü", "'=green"),
        ("blue ü", "blue ü"),
    ]


def test_copies_of_training_videos_are_counted_and_left_out(
    project: Project, capfd: pytest.CaptureFixture[str]
) -> None:
    """Two videos are copies, of which one is trimmed and encoded again. One other is labelled wrongly."""
    shutil.copy(project.folder / "videos/0_2.mp4", "copy2.mp4")
    with open_video(project.folder / "videos/0_3.mp4") as video:
        frames = [instant.frame for instant in video.instants(FPS)]
    encode_video(Path("copy3.mp4"), np.stack(frames[1:]), FPS)
    rows = [f"{video},{CLASSES[1]}" for video in ("copy2.mp4", "copy3.mp4", "new/a.mp4", "new/b.MOV")]
    Path("t.csv").write_text("\n".join(["video,label", *rows]))
    assert cocon("predict", "t.csv", "--model", "model", "--evaluate", "--output", "x.csv") == 0
    out = capfd.readouterr().out
    assert re.findall(r"accuracy (\S+) % of (\d)", out) == [("50.0", "2")]
    assert "left out: 2 videos that the model was trained on" in out
    _, *written = (line.split(",") for line in Path("x.csv").read_text("utf-8-sig").splitlines())
    assert {row[0] for row in written if row[-2]} == {"new/a.mp4", "new/b.MOV"}
    assert not re.search(r"\d_\d|videos|\.mp4", Path("model/learned.json").read_text())


def test_no_accuracy_is_printed_if_no_video_can_be_read(capfd: pytest.CaptureFixture[str]) -> None:
    Path("broken.mp4").write_text("no video")
    Path("t.csv").write_text(f"video,label\nbroken.mp4,{CLASSES[1]}")
    assert cocon("predict", "t.csv", "--model", "model", "--evaluate", "--output", "x.csv") != 0
    out, err = capfd.readouterr()
    assert "cannot be read" in err
    assert "accuracy" not in out


def test_no_option_is_ignored_silently(capfd: pytest.CaptureFixture[str]) -> None:
    options = "--workers", 2, "--settings", "{a: 1}", "--interpreter", "raft", "python", "--fast"
    assert cocon("predict", "new/a.mp4", "--model", "model", *options) == 0
    assert [line.split(" is ignored")[0] for line in capfd.readouterr().err.splitlines()] == [
        "warning: --workers",
        "warning: --settings",
        "warning: the interpreter of raft",
        "warning: this model has no fast classifier; its ordinary one is used",
    ]


@pytest.mark.parametrize("command", ["predict", "embed"])
@pytest.mark.parametrize(
    "table",
    ["video,start,end\nnew/a.mp4,2,10", "video,onset,begin,stop\nnew/a.mp4,0.2,0,1"],
    ids=["unit", "pair"],
)
def test_the_advised_columns_are_read(command: str, table: str, capfd: pytest.CaptureFixture[str]) -> None:
    Path("t.csv").write_text(table)
    words = command, "t.csv", "--model", "model", "--output", "x.csv"
    assert cocon(*words) == 2
    assert cocon(*words, *re.findall(r"(?:--column \w+=\w+ ?)+", capfd.readouterr().err)[0].split()) == 0
    assert "ignored" not in capfd.readouterr().err
    assert re.search(r"a.mp4@(f2-f10|0.200-1.000)", Path("x.csv").read_text())


@pytest.mark.parametrize("options", ["--min-duration 1", "--bin-duration 1", "--summary s.csv"])
def test_the_advised_timeline_is_written(options: str, capfd: pytest.CaptureFixture[str]) -> None:
    words = "predict", "new/a.mp4", "--model", "model", *options.split()
    assert cocon(*words) == 2
    assert cocon(*words, *capfd.readouterr().err.partition("hint: add ")[2].split()) == 0


def test_names_of_published_models_may_be_separated_by_spaces() -> None:
    line = "embed --published-models xclip dinov2 google/siglip2 new/more --output x.h5"
    assert with_joined_model_names(line.split())[2:4] == ["xclip,dinov2,google/siglip2", "new/more"]
    for word in ("gone/a.mp4", "eval_demo", "results/x", "-n"):
        assert with_joined_model_names(["--published-models", "xclip", word])[1:] == ["xclip", word]


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ("new", "nothing to predict with"),
        ("--model model", "no videos are named"),
        ("empty --model model", "empty has no videos"),
        ("new --model new", "new is not a model"),
        ("https://example.org/a.mp4 --model model", "is a URL, not a file"),
        (
            "admin:secret@camera:554/live --model model",
            "@camera:554 is neither a file nor",
        ),
        ("new --model model --evaluate", "no video has one of the classes"),
        ("new --model model --evaluate --timeline", "one folder and its table of events"),
        ("new --model model --table t.csv", "one folder and its table of events"),
        ("new/a.mp4 --model model --timeline --evaluate --table t.csv", "new/a.mp4 is not a folder"),
        ("x.npz --timeline", "there is no file of scores"),
        ("new --model model --summary x.csv", "add --timeline"),
        ("new --model model --output x.vtt", "unknown format"),
        ("new --model model --timeline --output x.html", "x.html holds one video, not 3"),
        ("new --model model --min-duration 1", "add --timeline"),
        ("new --model model --timeline --threshold 5 --output x.csv", "not between 0 and 1"),
        ("new --model model --bin-duration 60", "add --timeline"),
        ("new --model model --timeline --bin-duration 0", "a time bin cannot last 0 s"),
        ("new --model model --top-k 0", "--top-k must be at least 1"),
        ("x.csv --model model --output x.csv", "is one of the inputs"),
        ("new --labels one", "two or more different names"),
        (
            "new --model model --labels one two",
            "a pretrained model with a text encoder, and the model has none",
        ),
        ("new --classifiers rgb=x --labels a b", "--classifiers takes the place of"),
        ("new --classifiers rgb=x --shards new", "--shards needs --classifiers and --output"),
    ],
)
def test_mistakes_get_a_sentence(arguments: str, message: str, capsys: pytest.CaptureFixture[str]) -> None:
    Path("empty").mkdir()
    assert cocon("predict", *arguments.split()) == 2
    assert message in capsys.readouterr().err
    assert not list(Path().glob("*x.*"))


def test_the_extraction_can_start_before_torch_is_imported() -> None:
    code = "import sys, json, cocon.inference.commands.predict, cocon.inference.saved_model.load as m\n"
    code += "m.Model('model').labeller\n"
    code += "print(json.dumps([name for name in ('torch', 'sklearn') if name in sys.modules]))"
    assert json.loads(subprocess.run([sys.executable, "-c", code], capture_output=True).stdout) == []


@pytest.mark.thorough
def test_a_long_video_is_scored_in_chunks_and_resumes(monkeypatch: pytest.MonkeyPatch) -> None:
    write_video(Path("long.mp4"), [0] * 300 + [2] * 500 + [1] * 300)
    monkeypatch.setattr("cocon.inference.views.chunked_windows._MOST_WHOLE", 2)
    encoded, of_videos = [], FeatureExtractor.of_videos

    def stopping(*arguments: Any) -> Iterator[Windows]:
        for chunk in of_videos(*arguments):
            encoded.append(chunk.id.partition("@")[2])
            if len(encoded) == 2:
                raise KeyboardInterrupt
            yield chunk

    monkeypatch.setattr(FeatureExtractor, "of_videos", stopping)
    command = ["predict", "long.mp4", "--model", "model", "--timeline", "--threshold", 0, "--output", "t.csv"]
    assert [cocon(*command), cocon(*command)] == [130, 0]
    assert encoded == ["0-48", "48-96", "48-96", "96-end"]
    rows = read_csv(Path("t.csv"))
    assert [row["label"].lstrip("'") for row in rows] == [CLASSES[0], CLASSES[2], CLASSES[1]]
    assert [float(row["end"]) for row in rows] == pytest.approx([30, 80, 110], abs=0.5)


def test_timelines_are_scored_on_the_time_that_training_took_for_annotated(
    project: Project, capfd: pytest.CaptureFixture[str]
) -> None:
    model = project.model(
        Path("partly").absolute(), ["rgb"], "--settings", '{"table": {"unmarked": "unknown"}}'
    )
    write_video(Path("rec/a.mp4"), [0] * 30)
    Path("t.csv").write_text(f"video,start,end,label\na.mp4,1,2,{CLASSES[0]}")
    command = "predict", "rec", "--model", model, "--timeline", "--evaluate", "--table", "t.csv"
    for more, seconds in (((), 1), (("--unmarked", "background"), 3)):
        assert cocon(*command, *more) == 0
        assert f"in the annotated {seconds}.0 s" in capfd.readouterr().out
