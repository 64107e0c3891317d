"""The first commands of docs/own_videos.md and docs/predict.md, with a tiny recipe and pretrained model."""

import csv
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
from tests.tiny_published import tiny_model


def column(table: Path, name: str) -> list[str]:
    return [row[name] for row in csv.DictReader(table.read_text(encoding="utf-8-sig").splitlines())]


def first_commands(page: Path) -> list[list[str]]:
    """The arguments of each command of ``cocon`` above the page's first section."""
    opening = page.read_text().partition("\n## ")[0]
    return [shlex.split(line) for line in re.findall(r"^cocon (.+)$", opening, re.M)]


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
    train, predict = first_commands(repository / "docs" / "own_videos.md")
    others = first_commands(repository / "docs" / "predict.md")
    assert predict in others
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
