"""Translates state dicts between our networks and the same networks of other code bases, both ways.

Theirs differ in names, and in that every convolution of an encoder is 3D. The names are those of
``torchvision.models.video`` (0.28), and of ``backbone/`` in github.com/TengdaHan/DPC.
"""

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace

from torch import Tensor, nn

from cocon.text.words import listed

_SHOWN = 3
#: It counts batches, and has no effect on batch norm with a momentum. Files of old versions of torch lack it.
_COUNTER = "num_batches_tracked"


@dataclass(frozen=True)
class Naming:
    """How another code base names the tensors of one of our modules.

    Attributes:
        renamings: regular expressions and their replacements, which turn our name into theirs, in this order.
        extra_epsilon: what their batch norm adds to the variance beyond torch's default.
        dimensions: of the weights of their convolutions.
    """

    renamings: Sequence[tuple[str, str]]
    extra_epsilon: float = 0.0
    dimensions: int = 5

    def below(self, prefix: str) -> "Naming":
        """Return the naming of the module as a part of a larger one, whose names begin with ``prefix``."""
        return replace(self, renamings=(*self.renamings, ("^", prefix)))

    def their_name(self, name: str) -> str:
        """Return their name of one of our tensors."""
        for pattern, replacement in self.renamings:
            name = re.sub(pattern, replacement, name)
        return name

    def their_state(self, module: nn.Module) -> dict[str, Tensor]:
        """Return the weights of our module with their names and shapes."""
        state = {}
        for name, tensor in module.state_dict().items():
            value = tensor
            while 1 < value.dim() < self.dimensions:
                value = value.unsqueeze(2)
            if name.endswith("running_var"):
                value = value - self.extra_epsilon
            state[self.their_name(name)] = value.contiguous()
        return state

    def load(self, module: nn.Module, theirs: Mapping[str, Tensor]) -> None:
        """Load their weights into our module; the inverse of :meth:`their_state`.

        Raises:
            ValueError: it names the tensors that are missing, left over, or of another shape.
        """
        expected = self.their_state(module)
        counters = {name: tensor for name, tensor in expected.items() if name.endswith(_COUNTER)}
        theirs = {**counters, **theirs}
        check_tensors(theirs, expected)
        state = {}
        for name, tensor in module.state_dict().items():
            state[name] = theirs[self.their_name(name)].reshape(tensor.shape).to(tensor.dtype)
            if name.endswith("running_var"):
                state[name] = state[name] + self.extra_epsilon
        module.load_state_dict(state)


def check_tensors(found: Mapping[str, Tensor], expected: Mapping[str, Tensor]) -> None:
    """Raise a ``ValueError`` that names the tensors that are missing, left over, or of another shape."""
    misshapen = [
        f"{name} is {tuple(found[name].shape)} instead of {tuple(tensor.shape)}"
        for name, tensor in expected.items()
        if name in found and found[name].shape != tensor.shape
    ]
    faults = {
        "missing": [name for name in expected if name not in found],
        "left over": [name for name in found if name not in expected],
        "of another shape": misshapen,
    }
    texts = [f"{fault}: {listed(names, _SHOWN, quoted=False)}" for fault, names in faults.items() if names]
    if texts:
        raise ValueError("; ".join(texts))


_PER_FRAME = (r"\.layer\.", ".")
_STAGES = ((r"^stage", "layer"), (r"\.shortcut\.", ".downsample."))
_VIDEO_RESNET = (*_STAGES, _PER_FRAME, (r"\.conv(\d)\.", r".conv\1.0."), (r"\.norm(\d)\.", r".conv\1.1."))
#: our names of S3D's parts, by their place in torchvision's sequence, in which the pools count too
_S3D_PARTS = {
    0: "stem1",
    2: "stem2.0",
    3: "stem2.1",
    5: "stage3.0",
    6: "stage3.1",
    **{8 + block: f"stage4.{block}" for block in range(5)},
    14: "stage5.0",
    15: "last",
}
_S3D = (
    *((f"^{re.escape(part)}", f"features.{place}") for place, part in _S3D_PARTS.items()),
    (r"\.branches\.", ".branch"),
    _PER_FRAME,
)

TORCHVISION: dict[str, Naming] = {
    "r2plus1d_18": Naming(((r"^stem\.1\.", "stem.4."), (r"^stem\.0\.", "stem."), *_VIDEO_RESNET)),
    "r3d_18": Naming(_VIDEO_RESNET),
    "mc3_18": Naming(_VIDEO_RESNET),
    "s3d": Naming(_S3D, extra_epsilon=1e-3 - 1e-5),
}
"""The encoders that torchvision has too, under the same name. Its networks end with a ReLU and a head."""

TORCHVISION_HEADS = ("fc.", "classifier.")
"""How the names of the tensors of torchvision's classifiers begin."""

DPC_ENCODER = Naming(((r"^stem\.(conv|norm)\.", r"\g<1>1."), (r"norm(\d)\.", r"bn\1."), *_STAGES))
"""The 2D3D-ResNet of DPC, whose code MemDPC and the authors of CoCon have taken over."""

DPC_AGGREGATOR = Naming(((r"^candidate", "out"), (r"\.", "_gate.")), dimensions=4)
"""The only cell of their ConvGRU."""
