from dataclasses import dataclass, replace
from pathlib import Path

import numpy as np
import pytest

from cocon.config.schema import Clip, FolderDataset
from cocon.datasets.manifest import Video, read_manifest, write_manifest
from cocon.features.clips.table import Features, write_features
from cocon.files import sha256_of
from cocon.inference.saved_model.config import SIMILARITY, ModelConfig, write_config
from cocon.own.folder.listing import list_videos
from cocon.shards.codecs import encode
from tests.shards.written import write_shard

#: the last class is rare
SIZES = (30, 30, 16, 4)
TRUTH = {f"{label}_{take}": str(label) for label, size in enumerate(SIZES) for take in range(size)}
#: the same frames as 0_0, mirrored, with features that differ a little
COPY = "0_1"


@dataclass(frozen=True)
class Results:
    """A finished project of 80 videos without labels, whose features lie around one point per class."""

    folder: Path

    @property
    def videos(self) -> list[Video]:
        return read_manifest(self.folder / "manifest.csv")

    def rewrite(self, videos: list[Video]) -> None:
        write_manifest(self.folder / "manifest.csv", videos)

    def label(self, ids: list[str], role: str = "train") -> None:
        self.rewrite(
            [replace(v, label=TRUTH[v.id], splits={"1": role}) if v.id in ids else v for v in self.videos]
        )


def listed(table: Path) -> list[Video]:
    """The videos of a table, as ``cocon run --table`` reads them."""
    return list_videos(
        FolderDataset(
            kind="folder", recipe="small", shards=1, videos=table.parent, table=table, use_unlabelled=True
        )
    )


@pytest.fixture
def results(tmp_path: Path) -> Results:
    folder, rng = tmp_path / "results" / "videos", np.random.default_rng(0)
    write_manifest(
        folder / "manifest.csv", [Video(n, tmp_path / f"{n}.mp4", "", n, {"1": "train"}) for n in TRUTH]
    )
    for view in ("xclip", "skeleton"):
        x_ND = rng.normal(size=(len(SIZES), 30))[list(map(int, TRUTH.values()))]
        x_ND += 0.7 * rng.normal(size=x_ND.shape)
        x_ND[1] = x_ND[0] + 0.2 * rng.normal(size=30)
        write_features(
            folder / f"features/cocon/{view}.h5", Features.of_vectors(list(TRUTH), x_ND, view, "cocon")
        )
    frames = {
        name: rng.integers(0, 256, (4, 12, 16, 3), np.uint8).repeat(2, 1).repeat(2, 2) for name in TRUTH
    }
    frames[COPY] = frames["0_0"][:, :, ::-1].copy()
    coded = {name: [encode(frame, 90) for frame in clip] for name, clip in frames.items()}
    write_shard(folder / "shards/rgb/00000.h5", "rgb", "jpeg", coded, (24, 32), fps=10)
    (folder / "model").mkdir()
    (folder / "model" / SIMILARITY).touch()
    config = ModelConfig(
        dataset="videos",
        pretraining="cocon",
        classes=(),
        views=("xclip", "skeleton"),
        extraction={},
        clip=Clip(),
        mirror=True,
        typical_frames=4,
        threshold=0,
        labelled_videos=0,
        accuracy=[],
        made_with={},
        files={SIMILARITY: sha256_of(folder / "model" / SIMILARITY)},
    )
    write_config(folder / "model", config)
    return Results(folder)
