import numpy as np
import pytest
import torch

from cocon.data.augmentation import to_network_input
from cocon.data.reader import read_windows
from cocon.inference.views.features import FeatureExtractor
from cocon.shards import ShardSet
from tests.inference.project import CLIP, Project


@pytest.mark.parametrize("mirror", [False, True])
def test_temporal_pooling_adds_the_deviation_and_the_change_over_time(project: Project, mirror: bool) -> None:
    clip = CLIP.model_copy(update={"pooling": "temporal", "blocks": 4, "frames_per_block": 2})
    features = FeatureExtractor(clip, {}, {"rgb": project.folder / "rgb.safetensors"}, mirror)
    (video,) = features.of_shards(project.folder / "shards", ["0_5"], ["rgb"])
    network = features.networks["rgb"]

    def pooled(windows_WTCHW: np.ndarray) -> np.ndarray:
        with torch.no_grad():
            z = network.encode(to_network_input(torch.from_numpy(windows_WTCHW.copy()), "rgb", clip))
            z_WNDSS, context_WD = z.numpy(), network.context(z).numpy().mean((2, 3))
        z_WND = z_WNDSS.mean((3, 4))
        deviation_WD = z_WNDSS.std(1, ddof=1).mean((2, 3))
        change_WD = (z_WND[:, 2] + z_WND[:, 3] - z_WND[:, 0] - z_WND[:, 1]) / 2
        return np.hstack([z_WND.mean(1), z_WNDSS.max((1, 3, 4)), context_WD, deviation_WD, change_WD])

    windows = read_windows(ShardSet.of_folder(project.folder / "shards" / "rgb"), "0_5", clip, "rgb")
    plain, mirrored = pooled(windows), pooled(windows[..., ::-1])
    assert not np.allclose(plain, mirrored, atol=1e-4)
    np.testing.assert_allclose(video.features["rgb"], (plain + mirrored) / 2 if mirror else plain, atol=1e-5)
