"""A recipe and a demo so small that the whole workflow runs in a minute or two; HMDB51 from archives."""

from pathlib import Path
from typing import Any

import numpy as np

from tests.video_files import moving, write

DEMO: dict[str, Any] = {
    "kind": "demo",
    "recipe": "tiny",
    "shards": 2,
    "train_subjects": 2,
    "test_subjects": 1,
    "takes": 1,
    "frames": 18,
    "size": 96,
}
RECIPE: dict[str, Any] = {
    "extraction": {
        "rgb": {"short_side": 36},
        "flow": {"short_side": 36, "compute_short_side": 48, "tvl1": {"preset": "fast"}},
        "mask": {"short_side": 36, "selfie": {"movenet": {"frame_long_side": 128}}},
        "pose": {"short_side": 36, "sigma": 1.0, "movenet": {"frame_long_side": 128}},
    },
    "clip": {
        "blocks": 4,
        "frames_per_block": 4,
        "stride": 1,
        "predicted_blocks": 1,
        "crop": dict.fromkeys(("rgb", "flow", "mask", "pose"), 32),
    },
    "network": {"layers": [1, 1, 1, 1], "width": 4, "features": 16},
    "pretraining": {
        "stage1": {"epochs": 1, "batch_size": 8},
        "stage2": {"epochs": 1, "batch_size": 8},
        "validation_fraction": 0,
    },
    "evaluation": {"pretrainings": ["cocon"], "protocols": ["linear"]},
}
HMDB51: dict[str, Any] = {
    "kind": "hmdb51",
    "recipe": "tiny",
    "shards": 1,
    "splits": ["1", "2", "3"],
    "videos": "data/videos",
    "lists": "data/lists",
    "from_archives": ["hmdb51_org.rar", "test_train_splits.rar"],
}


def own_videos(folder: Path) -> dict[str, Any]:
    """A data set for runs that need no rendered persons: ten clips to train on, ten to test."""
    (folder / "videos").mkdir(parents=True)
    rows, texture = ["video,label,split"], np.array(moving(DEMO["frames"], 240, 48))
    for number in range(20):
        label, frames = ("left", "right")[number % 2], texture[:, 10 * number : 10 * number + 48]
        write(folder / "videos" / f"{number}.mp4", list(frames[::-1] if label == "right" else frames))
        rows.append(f"{number}.mp4,{label},{'train' if number < 10 else 'test'}")
    (folder / "table.csv").write_text("\n".join(rows))
    return {"kind": "folder", "recipe": "tiny", "shards": 2, "videos": "videos", "table": "table.csv"}
