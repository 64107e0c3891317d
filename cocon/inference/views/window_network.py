"""Applies a trained network to windows of stored frames, in one module that can be written as ONNX."""

import numpy as np
import torch
from torch import Tensor, nn

from cocon.config.schema import Clip
from cocon.data import augmentation
from cocon.models.classifier import Classifier
from cocon.models.network import ViewNetwork
from cocon.models.pooling import clip_features
from cocon.registry.views import view_named


class WindowModule(nn.Module):
    """Normalises windows, and applies the network of a subclass to them.

    Args:
        view: the view that the network was trained on.
        clip: the settings of a window.
        is_mirrored: whether the output for frames is averaged with that for their mirror image.
    """

    def __init__(self, view: str, clip: Clip, is_mirrored: bool) -> None:
        super().__init__()
        self.view = view
        self.clip = clip
        self.is_mirrored = is_mirrored and view_named(view).is_picture

    def forward(self, windows: Tensor) -> Tensor:
        """Return the outputs (B, D) for windows from :func:`~cocon.data.reader.read_windows`."""
        if not self.is_mirrored:
            return self._outputs(augmentation.to_network_input(windows, self.view, self.clip))
        x_BTCHW = augmentation.unit_range(windows)
        # As one batch, the network is in the ONNX file only once.
        both = torch.cat([x_BTCHW, augmentation.mirror(x_BTCHW, self.view)])
        plain_BD, mirrored_BD = self._outputs(augmentation.normalise(both, self.view, self.clip)).chunk(2)
        return (plain_BD + mirrored_BD) / 2

    def encode(self, windows: np.ndarray) -> np.ndarray:
        """Run :meth:`forward` on numpy arrays."""
        with torch.inference_mode():
            return self.forward(torch.from_numpy(windows)).numpy()

    def _outputs(self, x_BNCKHW: Tensor) -> Tensor:
        raise NotImplementedError


class WindowNetwork(WindowModule):
    """Computes the same features as :func:`~cocon.features.clips.encode.window_features`.

    Args:
        network: the trained network, on the CPU. It is shared, and put into evaluation mode.
        view: the view that it was trained on.
        clip: the settings of a window.
        mirror: whether a pooling other than ``plain`` averages a window with its mirror image.
    """

    def __init__(self, network: ViewNetwork, view: str, clip: Clip, mirror: bool) -> None:
        super().__init__(view, clip, mirror and clip.is_mirrored)
        self.network = network
        self.eval()

    def _outputs(self, x_BNCKHW: Tensor) -> Tensor:
        return clip_features(self.network.encoder, self.network.aggregator, x_BNCKHW, self.clip.pooling)


class WindowClassifier(WindowModule):
    """Computes the logits behind :func:`~cocon.evaluation.classifier.window_probabilities`.

    The softmax is left out, because a saturated one would hide a faulty conversion to ONNX.
    """

    def __init__(self, classifier: Classifier, view: str, clip: Clip) -> None:
        super().__init__(view, clip, classifier.averages_mirror_image)
        self.classifier = classifier
        self.eval()

    def _outputs(self, x_BNCKHW: Tensor) -> Tensor:
        return self.classifier.forward(x_BNCKHW)
