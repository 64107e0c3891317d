"""Tries the encoders and terms of plugins on noise, to find what would spoil a training without any error."""

import logging
from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import partial

import torch
import torch.nn.functional as F
from torch import Tensor, nn
from torch.nn.modules.batchnorm import _BatchNorm

from cocon.config.schema import Clip, Recipe
from cocon.errors import CoConError, ConfigError
from cocon.losses.cocon import CoConLoss, canonical_order
from cocon.losses.plugin import PluginTerm
from cocon.models.network import ViewNetwork, build_network
from cocon.models.plugin import TRIAL_BLOCKS, PluginEncoder, PluginModule, block_shape
from cocon.registry.parts import PARTS, Part
from cocon.registry.plugins import blamed_on
from cocon.registry.pretrainings import BATCH, CLIPS, PAIRS, PRESETS, STAGE1, TERMS
from cocon.training.gradient_cache import ModuleState, check_caching, refusal_of_caching
from cocon.training.parameter_groups import parameter_groups
from cocon.training.seeds import seed_python_and_numpy

log = logging.getLogger(__name__)

#: The videos that a term of the batch is tried on. A real batch would take too long on a login node.
_VIDEOS = 2


def try_pretraining(recipe: Recipe, views: Sequence[str], pretraining: str, processes: int) -> None:
    """Run each plugin's part of a pretraining a few times on the CPU, and warn of likely mistakes.

    Args:
        recipe: the settings of clips, networks and pretraining.
        views: the views that are trained.
        pretraining: ``stage1``, or a preset of stage 2.
        processes: the number of processes that train together.

    Raises:
        ConfigError: a part cannot be built, or would not be trained or resumed exactly.
    """
    stage_name, preset = (STAGE1, "cpc") if pretraining == STAGE1 else ("stage2", pretraining)
    stage = getattr(recipe.pretraining, stage_name)
    loss = CoConLoss(recipe.pretraining.loss, preset)
    check_caching(loss, stage, stage_name, processes)
    # Only the shapes of activations are kept, since no gradient is needed.
    forgetting = torch.autograd.graph.saved_tensors_hooks(
        lambda x: (x.shape, x.dtype), lambda kept: torch.zeros(kept[0], dtype=kept[1])
    )
    with torch.random.fork_rng(devices=[]), forgetting:
        networks = {view: build_network(view, recipe.network) for view in canonical_order(views)}
        for view, network in networks.items():
            if isinstance(encoder := network.encoder, PluginEncoder):
                part = PARTS["encoder", encoder.name]
                x_FCKHW = torch.rand(TRIAL_BLOCKS, *block_shape(view, recipe.clip))
                _try_encoder(part, encoder, x_FCKHW)
                if stage.caches_gradients(processes) and not _repeats_itself(encoder, x_FCKHW):
                    raise refusal_of_caching(part, "gives other features in a second pass", stage_name)
        for term in loss.build_plugin_terms(networks):
            _try_term(term, networks, recipe.clip, stage.contrasted_clips(processes), PRESETS[preset].clips)


def _try_encoder(part: Part, encoder: PluginEncoder, x_FCKHW: Tensor) -> None:
    """Try an encoder; warn if it uses no weight at all, or moves the statistics of a frozen batch norm."""
    norms = {name: layer for name, layer in encoder.module.named_modules() if isinstance(layer, _BatchNorm)}
    for norm in norms.values():
        if norm.num_batches_tracked is not None:
            norm.num_batches_tracked.zero_()
    used = _try_steps(part, encoder, partial(encoder, x_FCKHW), ())
    if not used:
        log.warning("no gradient reaches %s, so it stays as it was built", part)
    for name, norm in norms.items():
        if norm.num_batches_tracked and norm.affine and norm.weight not in used:
            log.warning(
                "the batch norm '%s' of %s is not trained, but its statistics follow the batches; "
                "`.requires_grad_(False).eval()` keeps them",
                name,
                part,
            )
            return


def _try_term(
    term: PluginTerm, networks: Mapping[str, ViewNetwork], clip: Clip, clips: int, per_video: int
) -> None:
    """Try a term for a loss over so many ``clips``, of which ``per_video`` come from one video."""
    kind = TERMS[term.part.name].of
    views = list(networks)
    if kind == PAIRS and len(views) == 1:
        return

    def of_batch() -> Tensor:
        videos = [str(number // per_video) for number in range(_VIDEOS * per_video)]
        inputs = {view: torch.rand(len(videos), clip.blocks, *block_shape(view, clip)) for view in views}
        return torch.stack([*term.of_batch(inputs, videos, present={}).values()])

    def of_rows() -> Tensor:
        rows = {PAIRS: clips * clip.blocks, CLIPS: clips // 2}.get(kind, clips * clip.predicted_blocks)
        noise_2MD = torch.randn(2, rows, networks[views[0]].settings.features, requires_grad=True)
        a_MD, b_MD = F.normalize(noise_2MD, dim=2)
        return term.of_rows(a_MD, b_MD, (views[0], views[1] if kind == PAIRS else views[0]))

    def step() -> Tensor:
        value = of_batch() if kind == BATCH else of_rows()
        term.after_step(progress=0.5)
        return value

    try:
        _try_steps(term.part, term, step, networks.values())
    except ConfigError as error:
        if isinstance(error.__cause__, CoConError | None):
            raise
        log.warning(
            "%s; the training goes ahead, since the term may need a real batch or a GPU", error.message
        )


def _try_steps(
    part: Part, wrapper: PluginModule, step: Callable[[], Tensor], also_trained: Iterable[nn.Module]
) -> set[Tensor]:
    """Take two steps with a part's module, check its weights and its state, and return the used weights."""
    module = wrapper.module
    parameter_groups(module)  # checks the factors of its learning rates
    trained = {weight for owner in (module, *also_trained) for weight in owner.parameters()}
    shapes = _shapes(module)
    with blamed_on(part.origin.file, f"{part} fails in a test on random inputs"):
        used_before = _leaves(step())
        numbers_before = _plain_numbers(module)
        used = _leaves(step())
    # A plain tensor that only one step uses is a temporary, as for a gradient penalty.
    if strays := [x for x in used - trained if isinstance(x, nn.Parameter) or x in used_before]:
        raise ConfigError(
            f"{part} uses a parameter of the shape {tuple(strays[0].shape)} that would not be trained",
            "register a subclass of nn.Module whose __init__ makes it an attribute (nn.ModuleList for a "
            "list), or freeze it with requires_grad_(False)",
        )
    if reshaped := sorted(name for name, _ in shapes ^ _shapes(module)):
        raise ConfigError(
            f"{part} creates or reshapes '{reshaped[0]}' while it runs, so its checkpoints would not load",
            "give it its final shape in __init__",
        )
    if changed := sorted(name for name, _ in _plain_numbers(module) - numbers_before):
        log.warning(
            "%s changes '%s' in each step, which a resumed training would lose; use register_buffer",
            part,
            changed[0],
        )
    return used


def _leaves(value: Tensor) -> set[Tensor]:
    """Return the tensors that ``value.backward()`` would give a gradient."""
    nodes = set()
    unvisited = [value.grad_fn]
    while unvisited:
        node = unvisited.pop()
        if node is not None and node not in nodes:
            nodes.add(node)
            unvisited += [following for following, _ in node.next_functions]
    return {node.variable for node in nodes if hasattr(node, "variable")}


def _shapes(module: nn.Module) -> set[tuple[str, torch.Size]]:
    return {(name, x.shape) for name, x in module.state_dict().items() if isinstance(x, Tensor)}


def _plain_numbers(module: nn.Module) -> set[tuple[str, str]]:
    """Return the names and the printed values of the numeric attributes that no checkpoint holds."""
    numbers = set()
    for prefix, child in module.named_modules():
        for name, value in vars(child).items():
            if isinstance(value, int | float) or (isinstance(value, Tensor) and not value.requires_grad):
                numbers.add((f"{prefix}.{name}".lstrip("."), repr(value)))
    return numbers


@torch.no_grad()
def _repeats_itself(encoder: PluginEncoder, x_FCKHW: Tensor) -> bool:
    """Return whether passes agree when they begin as those of gradient caching do."""
    state = ModuleState(encoder)
    outputs = []
    for _ in range(2):
        state.restore()
        torch.default_generator.manual_seed(0)
        seed_python_and_numpy(0)
        outputs.append(encoder(x_FCKHW.clone()))
    return torch.allclose(outputs[0], outputs[1], atol=1e-6, equal_nan=True)
