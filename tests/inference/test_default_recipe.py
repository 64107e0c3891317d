"""What we ship: the default recipe, trained briefly on rendered people, predicts from files."""

from pathlib import Path

import numpy as np
import pytest

import cocon
from cocon.datasets.manifest import read_manifest
from cocon.features.clips.table import read_features
from cocon.inference.saved_model.load import Model
from cocon.renderer.clip import ClipKey, make_clip, write_video

ACTIONS, FRAMES = ("jumping_jack", "squat"), 40
BRIEFLY = {
    "pretraining": {"warmup_steps": 1, "stage1": {"steps": 2}, "stage2": {"steps": 3, "min_epochs": 0}},
    "evaluation": {"pretrainings": ["cmc_sync"], "protocols": ["linear"]},
}


def rendered(action: str, person: int) -> Path:
    path = Path(f"{action}_{person}.mp4")
    write_video(path, make_clip(ClipKey(0, action, person, 1, FRAMES, 96), flow_every=FRAMES)[0])
    return path


@pytest.mark.e2e
@pytest.mark.usefixtures("warm_python")
@pytest.mark.thorough
def test_it_labels_the_actions_of_a_new_person(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    videos = [rendered(action, person) for person in (1, 2, 3, 4, 5) for action in ACTIONS]
    settings = {"recipes": {"small": BRIEFLY}}
    with cocon.VideoClassifier(".", published_models=[], settings=settings, n_jobs=1, verbose=False) as model:
        model.fit(videos[:-2], ACTIONS * 4, groups=np.repeat(range(4), 2))
        assert model.predict(videos[-2:]).tolist() == list(ACTIONS)

    # A file gives the features that the classifier was fitted on, in every view.
    with Model(model.folder_) as opened:
        config, first = opened.config, read_manifest(Path("results/videos/manifest.csv"))[0]
        (windows,) = opened.features.of_videos([first], config.views)
    assert (config.pretraining, config.clip.pooling) == ("cmc_sync", "temporal")
    assert set(config.views) == {"rgb", "flow", "mask", "pose", "skeleton"}
    for view, x_1D in windows.mean().items():
        stored = read_features(Path(f"results/videos/features/cmc_sync/{view}.h5"))
        np.testing.assert_allclose(x_1D, stored.vectors([first.id]), rtol=1e-3, atol=1e-4, err_msg=view)
