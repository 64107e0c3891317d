"""The table of encoders f, shared by schema, networks, report and documents.

A plugin's encoder is any ``nn.Module``, see :func:`cocon.plugins.encoder`. Ours are subclasses of
:class:`cocon.models.encoder.EncoderNetwork`, and promise more:

* **Arguments.** ``channels`` of the view and ``features``, D, both by keyword, and the keys of the section
  ``network`` that its entry lists under ``reads``. The schema refuses the other keys for this encoder.
* **Input.** ``forward`` gets (F, C, K, H, W): F blocks of K frames, normalised as in ``views.py``.
  K is ``clip.frames_per_block``, 5 by default; any K >= 1 has to work. H = W = px is the view's crop; any
  px >= 1 has to work.
* **Output.** (F, D, S, S) with S = ceil(px / stride), where ``stride`` stands in the entry, so S >= 1:
  convolutions pad, and pools round up. D is the same for all views, since L_sim compares them; S may differ.
  The remaining time steps are averaged.
* **Last layer.** No activation (features may be negative, and cosines too), and not normalised:
  :func:`cocon.models.network.encode_blocks` gives z the length 1 at every location.
* **Batch norm** with torch's defaults and running statistics, which evaluation uses. The statistics of a
  batch are over F, time and space, so that with S = 1 a batch of B clips of N blocks has B * N values per
  channel.
* **No random numbers** in ``forward``, so no dropout: the encoders of several views run in threads that share
  torch's generator.
* **Initialisation.** Of convolutions: :func:`cocon.models.layers.initialise` (He et al. 2015, fan out) from
  torch's global generator.
* **Size.** ``fewest_weights`` is a lower bound of the number of weights, from the settings, without building
  anything: a damaged file must not cause an allocation larger than the file.
* **CPU.** No 1x1 convolution of torch's with stride 2, but :class:`cocon.models.layers.StridedPointwise`,
  see there for the reason.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from cocon.registry.parts import Part

#: The keys of the section ``network`` that can set an encoder's shape.
SHAPE = ("layers", "width", "differences")
#: the encoder that reads its channels as heatmaps of joints
KEYPOINT_MLP = "keypoint_mlp"
#: The encoder of tracks and sensors.
TCN = "tcn"
#: The number of time steps in a block of that encoder.
TCN_STEPS = 15
#: The channels of each of its convolutions, in multiples of ``network.width``.
TCN_UNITS = 4


@dataclass(frozen=True)
class EncoderEntry:
    """One encoder.

    Attributes:
        path: its class, as ``module:class``.
        title: its name in reports and model cards, without the depth if that can be chosen.
        source: the paper.
        stride: input pixels per location of the output, before rounding up. By default there is one
            location, whatever the crop. For a plugin's encoder only a trial pass can tell.
        reads: the keys of :data:`SHAPE` that it reads; for a plugin's, the section of its name.
        depths: the depth that the literature appends to the title, by the value of ``layers``.
        least_features: the smallest D.
        published_features: D of the weights in :mod:`cocon.files.weights`; 0: there are none.
        activations: the numbers that it keeps for the backward pass, per input pixel and per channel of
            ``width``, with the default ``layers``. The default is that of a ResNet-18.
        inner_channels: the channels that ``clip.pooling: inner`` reads of its inner stages, per channel of
            ``width``; see :meth:`cocon.models.encoder.EncoderNetwork.stages`.
        part: the code and settings of a plugin's entry; None for ours.
    """

    path: str
    title: str
    source: str
    stride: int = 2**16
    reads: tuple[str, ...] = ()
    depths: Mapping[tuple[int, ...], str] = field(default_factory=dict)
    least_features: int = 1
    published_features: int = 0
    activations: float = 1.6
    inner_channels: int = 0
    part: Part | None = None

    def locations(self, pixels: int) -> int:
        """Return the number of locations along one side of the output, S = ceil(pixels / stride)."""
        return -(-pixels // self.stride)

    def titled(self, layers: Sequence[int]) -> str:
        """Return the title, with the depth if ``layers`` sets it, as in "2D3D-ResNet-18"."""
        if "layers" not in self.reads:
            return self.title
        depth = self.depths.get(tuple(layers))
        return f"{self.title}-{depth}" if depth else f"{self.title} {'-'.join(map(str, layers))}"


ENCODERS: dict[str, EncoderEntry] = {
    "resnet2d3d": EncoderEntry(
        "cocon.models.resnet2d3d:ResNet2d3d",
        "2D3D-ResNet",
        "Han et al. 2019, arXiv 1909.04656",
        stride=32,
        reads=SHAPE,
        depths={(2, 2, 2, 2): "18", (3, 4, 6, 3): "34"},
        inner_channels=12,
    ),
    "r2plus1d_18": EncoderEntry(
        "cocon.models.r2plus1d:R2plus1d18",
        "R(2+1)D-18",
        "Tran et al. 2018, arXiv 1711.11248",
        stride=16,
        reads=("width",),
        published_features=512,
        activations=11.9,
    ),
    "r3d_18": EncoderEntry(
        "cocon.models.video_resnet:R3d18",
        "R3D-18",
        "Tran et al. 2018, arXiv 1711.11248",
        stride=16,
        reads=("width",),
        activations=3.2,
    ),
    "mc3_18": EncoderEntry(
        "cocon.models.video_resnet:Mc318",
        "MC3-18",
        "Tran et al. 2018, arXiv 1711.11248",
        stride=16,
        reads=("width",),
        activations=4.4,
    ),
    "s3d": EncoderEntry(
        "cocon.models.s3d:S3d",
        "S3D",
        "Xie et al. 2018, arXiv 1712.04851",
        stride=32,
        reads=("width",),
        least_features=4,
        published_features=1024,
        activations=3.3,
    ),
    KEYPOINT_MLP: EncoderEntry(
        "cocon.models.keypoint_mlp:KeypointMlp",
        "Keypoint MLP",
        "after Yang et al. 2019, arXiv 1907.09658",
        reads=("width",),
        activations=0,
    ),
    "convnet": EncoderEntry(
        "cocon.models.convnet:ConvNet",
        "2D ConvNet",
        "projection head of Chen et al. 2020, arXiv 2002.05709",
        reads=("width",),
        activations=1.3,
    ),
    "stacked_convnet": EncoderEntry(
        "cocon.models.stacked_convnet:StackedConvNet",
        "2D ConvNet on stacked frames",
        "frame differences of Wang et al. 2016, arXiv 1608.00859",
        reads=("width",),
        activations=0.2,
    ),
    TCN: EncoderEntry(
        "cocon.models.tcn:Tcn",
        "Temporal ConvNet",
        "Pavllo et al. 2019, arXiv 1811.11742",
        reads=("width",),
        activations=0,
    ),
}
