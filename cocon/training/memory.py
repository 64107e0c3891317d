"""The memory of a GPU that a training needs at least, counted on tensors without values.

Counted are what the encoders keep for the backward pass, the weights and one moment of the optimiser. CUDA
itself, the workspaces of convolutions, the loss and the gradients on their way come on top.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING

from cocon.config.schema import Clip, Finetune, Jobs, Network, Recipe, Training
from cocon.errors import ConfigError
from cocon.machine.gpu.cards import Card
from cocon.machine.gpu.choice import free_memory
from cocon.machine.gpu.errors import gibibytes
from cocon.registry.encoders import KEYPOINT_MLP
from cocon.registry.views import view_named

if TYPE_CHECKING:
    import torch

_FLOAT = 4  # bytes of a weight
_COPIES = 2  # the weights, and one moment of the optimiser
#: share of a GPU's memory that the counted need may take without a warning: the count is a lower bound
_SAFE_SHARE = 0.75
#: On a CPU, so many bytes of activations are kept beside those of one pass. A lack of memory kills it.
KEPT_ON_CPU = 1 << 30


@dataclass(frozen=True)
class Footprint:
    """The memory that the network of one view takes in a training, in bytes.

    Attributes:
        weights: the part that does not depend on the batch.
        per_clip: the activations of one clip in float32.
        per_clip_in_half: the activations of one clip in bf16 or fp16.
    """

    weights: int
    per_clip: int
    per_clip_in_half: int

    def of_clip(self, half: bool) -> int:
        """Return the activations of one clip in half or in full precision."""
        return self.per_clip_in_half if half else self.per_clip

    @property
    def stored(self) -> int:
        """The size of the network's file."""
        return self.weights // _COPIES


@dataclass(frozen=True)
class Need:
    """A lower bound of the memory that one process of a training takes.

    Attributes:
        key: the dotted key of its batch size, within the recipe.
        batch_size: the number of clips in a batch.
        weights: the bytes that do not depend on the batch.
        per_clip: the bytes that each clip adds.
        global_batch_size: the clips that are contrasted together, if the recipe fixes them.
    """

    key: str
    batch_size: int
    weights: int
    per_clip: int
    global_batch_size: int | None = None

    @property
    def bytes(self) -> int:
        """The memory of the weights and of one batch together."""
        return self.weights + self.batch_size * self.per_clip

    def batch_within(self, memory: float) -> int:
        """Return the largest batch size that fits into ``memory`` bytes, or 0 if none does."""
        return max(0, int((memory - self.weights) // max(1, self.per_clip)))


def need_of(
    recipe: Recipe,
    section: str,
    footprints: Sequence[Footprint],
    *,
    bf16: bool,
    labelled: int,
    jobs: Jobs | None = None,
) -> Need | None:
    """Return the memory that a training needs; None if it is compiled or its encoder is frozen.

    Args:
        recipe: the settings of the training.
        section: ``stage1``, ``stage2``, or a protocol that fine-tunes.
        footprints: the memory of the views that it trains together.
        bf16: whether the card has instructions for bfloat16.
        labelled: training videos with a label; a batch of fine-tuning has no more clips.
        jobs: the numbers of GPUs; None: the need of a step that repeats no pass.
    """
    settings: Training = recipe.pretraining
    global_batch = None
    if section in ("stage1", "stage2"):
        stage = getattr(settings, section)
        key = f"pretraining.{section}"
        batch = stage.batch_size
        if jobs is not None:
            processes = getattr(jobs, f"pretrain_{section}").processes
            global_batch = stage.global_batch_on(processes)
    else:
        protocol = recipe.evaluation.section(section)
        if not isinstance(protocol, Finetune) or not protocol.backbone_rate:
            return None
        settings = protocol
        key = f"evaluation.{section}"
        batch = min(protocol.batch_size, labelled)
    half = settings.amp == "fp16" or (bf16 and settings.amp != "off")
    by_view = [footprint.of_clip(half) for footprint in footprints]
    # Gradient caching holds the activations of one view at a time.
    per_clip = sum(by_view) if jobs is None else max(by_view, default=0)
    weights = sum(footprint.weights for footprint in footprints)
    return None if settings.compile else Need(f"{key}.batch_size", batch, weights, per_clip, global_batch)


def largest_need(
    recipe: Recipe, jobs: Jobs, trainings: Mapping[str, Mapping[str, Footprint]], *, bf16: bool, labelled: int
) -> Need | None:
    """Return the largest :func:`need_of` some trainings, given the views' footprints in each section."""
    needs = []
    for section, by_view in trainings.items():
        for footprint in by_view.values():
            together = list(by_view.values()) if section == "stage2" else [footprint]
            needs.append(need_of(recipe, section, together, bf16=bf16, labelled=labelled, jobs=jobs))
    return max(filter(None, needs), key=lambda need: need.bytes, default=None)


def check_fit(need: Need, card: Card, recipe: str) -> str:
    """Return a warning if a training barely fits on a GPU, and otherwise "".

    Args:
        need: a lower bound of the training's memory.
        card: the GPU.
        recipe: the name of the recipe, for the message.

    Raises:
        ConfigError: it cannot fit.
    """
    if need.bytes <= _SAFE_SHARE * card.memory:
        return ""
    fault = (
        f"with recipes.{recipe}.{need.key}: {need.batch_size}, training needs at least "
        f"{gibibytes(need.bytes)}, and the GPU {card.name} has {gibibytes(card.memory)}"
    )
    batch = need.batch_within(_SAFE_SHARE * card.memory) // 2 * 2  # some losses take clips in pairs
    advice = f"lower it to {batch}, and raise accumulate beside it" if batch else "choose a smaller recipe"
    if batch and need.global_batch_size:
        batch = max(size for size in range(1, batch + 1) if need.batch_size % size == 0)
        advice = f"lower it to {batch}, and write `global_batch_size: {need.global_batch_size}` beside it"
    if need.bytes > card.memory:
        raise ConfigError(fault, f"{advice}; or set `device: cpu`")
    return f"{fault}; if it runs out of memory, {advice}"


def room_for_activations(device: "torch.device", footprints: Iterable[Footprint], largest_pass: int) -> float:
    """Return the bytes of activations that the passes of a step may keep, if one more pass takes so many."""
    if device.type != "cuda":
        return KEPT_ON_CPU
    weights = sum(footprint.weights for footprint in footprints)
    return _SAFE_SHARE * free_memory(device) - _COPIES * weights - largest_pass


def footprint_of(view: str, clip: Clip, network: Network) -> Footprint:
    """Count what a view's network takes; this imports torch, and computes nothing."""
    if network.of(view).encoder == KEYPOINT_MLP or view_named(view).is_observed:  # it keeps no maps
        return Footprint(0, 0, 0)
    if network.of(view).entry.part:  # it may not run on tensors without values
        return Footprint(0, 0, 0)
    import torch

    from cocon.data.augmentation import to_network_input
    from cocon.models.network import build_network

    with torch.device("meta"):
        model = build_network(view, network)
        x_u8_BTCHW = torch.empty(
            2, clip.frames, view_named(view).channels, *[clip.crop_of(view)] * 2, dtype=torch.uint8
        )

    def kept(dtype: torch.dtype) -> int:
        saved: list[torch.Tensor] = []
        with torch.autograd.graph.saved_tensors_hooks(
            saved.append, lambda _: saved[0]
        ):  # no backward follows
            model.to(dtype).encode(to_network_input(x_u8_BTCHW, view, clip).to(dtype))
        storages = {x.untyped_storage() for x in saved} - {p.untyped_storage() for p in model.parameters()}
        return sum(storage.nbytes() for storage in storages) // len(x_u8_BTCHW)

    weights = _FLOAT * _COPIES * sum(weight.numel() for weight in model.parameters())
    return Footprint(weights, kept(torch.float32), kept(torch.bfloat16))
