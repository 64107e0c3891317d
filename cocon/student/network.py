"""The student's network in torch, and its conversion to ONNX.

Axes: N frames, C channels, K heatmaps, H x W positions.
"""

import io
import warnings
from pathlib import Path

import torch
from torch import nn
from torch.nn import functional

from cocon.files.hub import model_files
from cocon.registry.published_models import STUDENT_SIDE
from cocon.registry.views import MOBILENET, PHOTOGRAPH, VIEWS
from cocon.student.maps import HEATMAP_SIDE, INPUT, Maps
from cocon.student.mobilenet import LAST_CHANNELS, MIDDLE_CHANNELS, load_mobilenet

_WIDTH = 48
#: Most of a heatmap is empty, so the head starts from a probability of 3 %.
_EMPTY_LOGIT = -3.5
#: The middle map has no activation, and values several times as large as the last one.
_MIDDLE_SCALE = 4.0
_OPSET = 17


class Head(nn.Module):
    """Maps the middle and the last map of MobileNet to the logits of ``heatmaps``, at the size of the first.

    It has about 75,000 weights.
    """

    def __init__(self, heatmaps: int) -> None:
        super().__init__()
        self.of_middle = nn.Sequential(nn.Dropout2d(0.1), nn.Conv2d(MIDDLE_CHANNELS, _WIDTH, 1))
        self.of_last = nn.Sequential(
            nn.Dropout2d(0.3), nn.Conv2d(LAST_CHANNELS, _WIDTH, 1), nn.Upsample(scale_factor=2)
        )
        output = nn.Conv2d(_WIDTH, heatmaps, 1)
        assert output.bias is not None
        nn.init.constant_(output.bias, _EMPTY_LOGIT)
        self.of_both = nn.Sequential(
            nn.BatchNorm2d(_WIDTH),
            nn.ReLU(),
            nn.Conv2d(_WIDTH, _WIDTH, 3, padding=1, bias=False),
            nn.BatchNorm2d(_WIDTH),
            nn.ReLU(),
            output,
        )

    def forward(self, middle_NCHW: torch.Tensor, last_NCHW: torch.Tensor) -> torch.Tensor:
        """Return the logits, (N, K, H, W)."""
        both_NCHW = self.of_middle(middle_NCHW / _MIDDLE_SCALE) + self.of_last(last_NCHW)
        logits_NKHW: torch.Tensor = self.of_both(both_NCHW)
        return logits_NKHW


class Student(nn.Module):
    """Maps ``uint8`` RGB frames (N, H, W, 3) to the fields of :class:`~cocon.student.maps.Maps`.

    Without a ``head`` it gives no heatmaps.

    Raises:
        AssetError: the pinned weights are neither cached nor reachable.
    """

    def __init__(self, head: Head | None = None) -> None:
        super().__init__()
        self.mobilenet = load_mobilenet(Path(model_files(MOBILENET).folder, "model.safetensors"))
        self.head = head
        self._mean_C11 = 255 * torch.tensor(VIEWS[PHOTOGRAPH].mean).view(-1, 1, 1)
        self._std_C11 = 255 * torch.tensor(VIEWS[PHOTOGRAPH].std).view(-1, 1, 1)

    def forward(self, frames_NHWC: torch.Tensor) -> tuple[torch.Tensor, ...]:
        """Return the middle map, the last map and, with a head, the heatmaps."""
        x_NCHW = (frames_NHWC.permute(0, 3, 1, 2).float() - self._mean_C11) / self._std_C11
        middle_NCHW, last_NCHW = self.mobilenet(x_NCHW)
        if self.head is None:
            return middle_NCHW, last_NCHW
        logits_NKHW = functional.interpolate(self.head(middle_NCHW, last_NCHW), HEATMAP_SIDE, mode="bilinear")
        return middle_NCHW, last_NCHW, logits_NKHW.sigmoid()

    def as_onnx(self) -> bytes:
        """Return the network in ONNX format, for one frame at a time."""
        file = io.BytesIO()
        frame = torch.zeros(1, STUDENT_SIDE, STUDENT_SIDE, 3, dtype=torch.uint8)
        outputs = Maps._fields[:2] if self.head is None else Maps._fields
        with warnings.catch_warnings(action="ignore"), torch.no_grad():  # the tracer is deprecated
            torch.onnx.export(
                self.eval(),
                (frame,),
                file,  # type: ignore[arg-type]
                input_names=[INPUT],
                output_names=outputs,
                opset_version=_OPSET,
                dynamo=False,
            )
        return file.getvalue()
