"""The first commands of the pages on one's own clips, with a tiny recipe and pretrained model."""

import contextlib
import csv
import os
import pty
import re
import shlex
import subprocess
from pathlib import Path

import pytest
import torch
import yaml

from cocon.features.clips.table import read_features
from tests import warm
from tests.inference.project import write_video
from tests.test_api import RECIPE
from tests.test_documents import python_of
from tests.tiny_published import tiny_model


def column(table: Path, name: str) -> list[str]:
    return [row[name] for row in csv.DictReader(table.read_text(encoding="utf-8-sig").splitlines())]


def opening(page: Path) -> str:
    return page.read_text().partition("\n## ")[0]


def first_commands(page: Path) -> list[list[str]]:
    """The arguments of each command of ``cocon`` above the page's first section."""
    return [shlex.split(line) for line in re.findall(r"^cocon (.+)$", opening(page), re.M)]


def cosines(text: str, folder: Path, features: Path) -> dict[str, float]:
    """Of a text, as transformers embeds it, with the stored features of each video."""
    import transformers

    model = transformers.AutoModel.from_pretrained(folder)
    tokens = transformers.AutoTokenizer.from_pretrained(folder)([text], return_tensors="pt")
    text_1D = model.text_projection(model.text_model(**tokens).pooler_output).detach()
    videos = read_features(features)
    found_N = torch.cosine_similarity(torch.from_numpy(videos.encoder), text_1D)
    return dict(zip(videos.ids, found_N.tolist(), strict=True))


def test_it_leads_from_a_folder_to_a_timeline_and_a_search(repository: Path, tmp_path: Path) -> None:
    for colour, name in enumerate(["jump", "walk"]):
        for take in range(6):
            write_video(tmp_path / f"videos/{name}/{take}.mp4", [colour] * 10, 10 * colour + take)
        write_video(tmp_path / f"new/{'ab'[colour]}.mp4", [colour] * 10, 99)
    write_video(tmp_path / "match.mp4", [0] * 15 + [1] * 40)
    settings = {"views": ["rgb"], "datasets": {}, "recipes": {"small": RECIPE}}
    (tmp_path / "config.yaml").write_text(yaml.safe_dump(settings))
    pages = (repository / "docs" / f"{name}.md" for name in ("own_videos", "predict", "timelines", "search"))
    train, *others = (command for page in pages for command in first_commands(page))
    train += ["--published-models", str(tiny_model(tmp_path / "tiny"))]

    for arguments in (train, *others):
        command = [warm.folder() / "cocon", *arguments]
        done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True)
        assert done.returncode == 0, done.stderr

    assert (tmp_path / "results/videos/report.html").is_file()
    assert column(tmp_path / "predicted.csv", "label") == ["jump", "walk"]
    labels = column(tmp_path / "match.csv", "label")
    assert (labels[0], labels[-1]) == ("jump", "walk")
    assert "match.mp4" in (tmp_path / "match.html").read_text()
    assert re.findall(r"(jump|walk)/\d\.mp4", (tmp_path / "similar.html").read_text())[0] == "walk"
    hits = re.findall(r"videos/(\w+/\d)\.mp4 .* (\S+)$", done.stdout, re.M)
    cosine = cosines(
        others[-1][1], tmp_path / "tiny", next(tmp_path.glob("results/videos/features/*/tiny.h5"))
    )
    assert [float(score) for _, score in hits] == pytest.approx(sorted(cosine.values())[:-4:-1], abs=1e-3)
    assert [float(score) for _, score in hits] == pytest.approx(
        [cosine[video] for video, _ in hits], abs=1e-3
    )


def in_terminal(arguments: list[str]) -> str:
    """What ``cocon`` prints into a terminal."""
    screen, program = pty.openpty()
    printed = b""
    with subprocess.Popen([warm.folder() / "cocon", *arguments], stdout=program, stderr=program) as process:
        os.close(program)
        with open(screen, "rb", buffering=0) as output, contextlib.suppress(OSError):  # Linux's end of file
            while part := output.read(4096):
                printed += part
    assert process.returncode == 0, printed.decode()
    return printed.decode()


def wording(text: str) -> str:
    """A text without its figures, hashes and line breaks, and without the caveat on a figure."""
    text = re.sub(r"\b[0-9a-f]{16}\b|[-+]?\d+(\.\d+)?", "#", " ".join(text.split()))
    return text.replace(", which may be chance", "")


@pytest.mark.thorough
def test_the_pages_show_what_is_printed_and_written(
    repository: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, warm_python: None
) -> None:
    monkeypatch.chdir(tmp_path)
    for colour, name in enumerate(["squat", "walk"]):
        for person in range(1, 5):
            write_video(Path(f"videos/{name}/{name}_s0{person}_t1.mp4"), [colour] * 10, 10 * colour + person)
    write_video(Path("new/a.mp4"), [0] * 10, 1)
    recipe = RECIPE | {
        "extraction": {"rgb": {"short_side": 28}, "flow": {"backend": "farneback", "short_side": 28}},
        "clip": RECIPE["clip"] | {"crop": {"rgb": 24, "flow": 24}},
        "pretraining": {"warmup_steps": 1, "stage1": {"steps": 1}, "stage2": {"steps": 1, "min_epochs": 0}},
        "evaluation": {"pretrainings": ["random", "cmc_sync"], "protocols": ["linear"]},
    }
    settings = {"views": ["rgb", "flow"], "datasets": {}, "recipes": {"small": recipe}}
    Path("config.yaml").write_text(yaml.safe_dump(settings))
    training, prediction = (repository / "docs" / name for name in ("own_videos.md", "predict.md"))
    ending, tree = re.findall(r"```text\n(.*?)```", opening(training), re.S)
    totals, table = re.findall(r"```text\n(.*?)```", opening(prediction), re.S)

    printed = wording(in_terminal([*first_commands(training)[0], "--published-models", "none"]))
    assert [part for part in ending.split("...") if wording(part) not in printed] == []
    files = [line.split()[0] for line in re.sub(r".── ", "results/videos/", tree).splitlines()]
    assert [file for file in files if not Path(file).exists()] == []
    assert wording(totals) in wording(in_terminal(first_commands(prediction)[0]))
    assert wording(table) == wording(Path("predicted.csv").read_text("utf-8-sig"))

    Path("predicted.csv").unlink()
    exec(python_of(prediction), {})
    assert wording(table) == wording(Path("predicted.csv").read_text("utf-8-sig"))
