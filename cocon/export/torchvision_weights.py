"""Writes encoders as state dicts of the same networks in ``torchvision.models.video`` (0.28).

Those end with a ReLU and a classifier of Kinetics-400, which ours lack.
"""

from pathlib import Path
from typing import NamedTuple

import torch

from cocon.export.config import EncoderConfig
from cocon.export.embedder import Embedder
from cocon.export.input_text import describe_input, input_shape
from cocon.models.tensor_names import TORCHVISION
from cocon.registry.views import view_named

SUFFIX = ".pth"
_CHANNELS = 3
_WIDTH = 64
_CLASSES = 400


class _Model(NamedTuple):
    """A model of torchvision.

    Attributes:
        features: the channels of its last stage.
        head: the name of its classifier.
        head_kernel: the further axes of that one's weight.
        as_trunk: code that turns ``model`` into a ``trunk`` which computes what our encoder does.
    """

    features: int
    head: str
    head_kernel: tuple[int, ...]
    as_trunk: str


_RESNET = _Model(
    512,
    "fc",
    (),
    """\
model.layer4[-1].relu = torch.nn.Identity()
trunk = torch.nn.Sequential(model.stem, model.layer1, model.layer2, model.layer3, model.layer4)""",
)
_S3D = _Model(
    1024,
    "classifier.1",
    (1, 1, 1),
    """\
trunk = model.features
for unit in (trunk[-1].branch0, trunk[-1].branch1[1][1], trunk[-1].branch2[1][1], trunk[-1].branch3[1]):
    unit[2] = torch.nn.Identity()
trunk[13].ceil_mode = True  # this pool rounds up in CoCon""",
)
_MODELS = {name: _S3D if name == "s3d" else _RESNET for name in TORCHVISION}
_ADVISED = "r2plus1d_18"
_POOLED = {"encoder": "mean", "encoder_max": "amax"}


def why_not(config: EncoderConfig, view: str) -> str:
    """Return why a view cannot be written in this format, or ""."""
    network = config.views[view].network
    model = _MODELS.get(network.encoder)
    if not view_named(view).is_picture or view_named(view).channels != _CHANNELS:
        return "torchvision's networks read only pictures of three channels"
    if config.embedding not in _POOLED:
        return f"torchvision has no aggregator, which --embedding {config.embedding} needs"
    if model and (network.width, network.features) == (_WIDTH, model.features):
        return ""
    others = [f"{name} with {other.features}" for name, other in _MODELS.items() if name != _ADVISED]
    return (
        f"torchvision has no {network.title} with {network.size} and {network.features} features, but the "
        f"encoder of `network: {{encoder: {_ADVISED}, width: {_WIDTH}, features: {_RESNET.features}}}`, and "
        f"at that width also {', '.join(others)} features"
    )


def write(path: Path, embedder: Embedder, config: EncoderConfig, view: str) -> None:
    """Write the encoder of a view, with a classifier of zeros so that it loads strictly."""
    name = config.views[view].network.encoder
    model = _MODELS[name]
    state = TORCHVISION[name].their_state(embedder.encoder)
    state[f"{model.head}.weight"] = torch.zeros(_CLASSES, model.features, *model.head_kernel)
    state[f"{model.head}.bias"] = torch.zeros(_CLASSES)
    torch.save(state, path)


def usage(config: EncoderConfig, view: str, path: Path) -> str:
    """Return Markdown on how to load the file ``path`` of a view, and how to get CoCon's features from it."""
    exported = config.views[view]
    name = exported.network.encoder
    model = _MODELS[name]
    return f"""\
`{path.name}` is a state dict of torchvision's `{name}`. Its classifier `{model.head}` is all zeros.
{describe_input(config, view)}
Normalise it as below, and not with torchvision's transforms.

```python
import torch, torchvision
model = torchvision.models.video.{name}().eval()
model.load_state_dict(torch.load({path.as_posix()!r}))

clips = torch.zeros(1, {", ".join(map(str, input_shape(config, view)))}, dtype=torch.uint8)
mean = torch.tensor({list(exported.normalisation.mean)}).view(3, 1, 1, 1)
std = torch.tensor({list(exported.normalisation.std)}).view(3, 1, 1, 1)
blocks = (clips.flatten(0, 1) / 255 - mean) / std  # what the model reads

# The features of CoCon are without the last ReLU, and have the length 1 at each location.
{model.as_trunk}
maps = torch.nn.functional.normalize(trunk(blocks).mean(2), dim=1)
features = maps.unflatten(0, clips.shape[:2]).{_POOLED[config.embedding]}((1, 3, 4))  # (B, {model.features})
```
"""
