"""Joins the networks of all views in the one module that a pretraining optimises and stores."""

from collections import defaultdict
from collections.abc import Callable, Iterable, Sequence
from functools import partial

import torch
from torch import Tensor, nn

from cocon.config.schema import Clip, Pretraining
from cocon.losses.clip_vectors import ClipQueue, module_name
from cocon.losses.cocon import CoConLoss
from cocon.losses.plugin import PluginTerm
from cocon.machine.threads import parallel_networks
from cocon.models.network import ViewNetwork
from cocon.models.plugin import has_plugins
from cocon.training.devices import autocast
from cocon.training.gradient_cache import GradientCache, MakeInputs
from cocon.training.loop import RunContext
from cocon.training.muon import put_taps_before_channels
from cocon.training.seeds import derived_seed
from cocon.training.switches import Switches
from cocon.training.sync_norm import synchronised

#: by view, the features z (B, N, D, S, S) and the predictions p (B, P, D, S, S)
Outputs = dict[str, tuple[Tensor, Tensor]]


class ViewNetworks(nn.Module):
    """The networks of all views in one module, which DDP wraps.

    Args:
        networks: the networks by view.
        predicted_blocks: number of blocks that each predicts; 0 if the loss reads no predictions.
        autocast: returns the context of mixed precision.
        queue: past clips for the loss, held here so that checkpoints include it; None: no queue.
        side_by_side: whether each encoder may run in a thread of its own; not with DDP or torch.compile.
        terms: the terms of plugins, whose weights are trained and resumed with the networks.
    """

    def __init__(
        self,
        networks: dict[str, ViewNetwork],
        predicted_blocks: int,
        autocast: Callable[[], torch.autocast],
        queue: ClipQueue | None,
        side_by_side: bool = False,
        terms: Sequence[PluginTerm] = (),
    ) -> None:
        super().__init__()
        self.by_view = nn.ModuleDict({module_name(view): network for view, network in networks.items()})
        self.networks = networks
        self.predicted_blocks = predicted_blocks
        self.autocast = autocast
        self.queue = queue
        self.terms = nn.ModuleList(terms)
        self.side_by_side = side_by_side

    def forward(self, batches: Sequence[MakeInputs], cache: GradientCache | None = None) -> Outputs:
        """The forward pass of a pretraining: encode the clips of each view, and predict their last blocks.

        Each batch gets the batch norm and the dropout that it would get on a GPU of its own.

        Args:
            batches: those of one loss.
            cache: runs the encoders, if the activations of all passes may not fit into the memory.

        Returns:
            The outputs of all batches, concatenated.
        """
        features: dict[str, list[Tensor]] = defaultdict(list)
        masks: dict[str, list[Tensor]] = defaultdict(list)
        for number, make_inputs in enumerate(batches):
            encoded = cache.encode(number, make_inputs()) if cache else self._encode(make_inputs())
            for view, z_BNDSS in encoded.items():
                features[view].append(z_BNDSS)
                mask = self.networks[view].dropout_masks(z_BNDSS) if self.predicted_blocks else None
                if mask is not None:
                    masks[view].append(mask)

        outputs = {}
        for view in features:
            z_BNDSS = _concatenated(features[view], dim=0)
            mask = _concatenated(masks[view], dim=1) if masks[view] else None
            with self.autocast():
                outputs[view] = (z_BNDSS, self.networks[view].predict(z_BNDSS, self.predicted_blocks, mask))
        return outputs

    def _encode(self, inputs: dict[str, Tensor]) -> dict[str, Tensor]:
        """Return the features z_BNDSS of each view's input x_BNCKHW."""
        with self.autocast():
            if not self.side_by_side:
                return {view: self.networks[view].encode(x) for view, x in inputs.items()}
            encoders = [self.networks[view].encode for view in inputs]
            return dict(zip(inputs, parallel_networks(encoders, [*inputs.values()]), strict=True))


def _concatenated(parts: list[Tensor], dim: int) -> Tensor:
    return torch.cat(parts, dim) if len(parts) > 1 else parts[0]


def prepare_networks(
    context: RunContext,
    networks: dict[str, ViewNetwork],
    loss: CoConLoss,
    settings: Pretraining,
    clip: Clip,
    contrasted_batches: int,
) -> ViewNetworks:
    """Return the networks and the loss's own weights as one module, on the device and ready to be trained.

    Args:
        context: the device, the processes and the seed.
        networks: the networks by view, which are changed in place.
        loss: the loss, whose terms from plugins are built here.
        settings: memory layout, compilation, batch norm and optimiser.
        clip: has the number of predicted blocks.
        contrasted_batches: the batches of all processes that enter one loss.

    Raises:
        ConfigError: a plugin's term cannot be built, or a batch norm cannot be synchronised.
    """
    device = context.world.device
    switches = Switches.of(settings, device)
    with torch.random.fork_rng(devices=[]):
        torch.default_generator.manual_seed(derived_seed(context.seed, "initialise terms"))
        terms = loss.build_plugin_terms(networks)
    is_plain_cpu = device.type == "cpu" and contrasted_batches == 1 and not settings.compile
    # Threads would draw from torch's generator in any order.
    may_draw = loss.plugin_encodes or _encoders_may_be_random(networks.values())
    side_by_side = is_plain_cpu and not may_draw
    predicted_blocks = clip.predicted_blocks if loss.predicts else 0
    precision = partial(autocast, device, switches.amp)
    module = ViewNetworks(networks, predicted_blocks, precision, loss.queue, side_by_side, terms).to(device)

    if settings.sync_batch_norm and context.world.size > 1:
        synchronised(module.by_view, device)
        for term in terms:
            if term.part.name in loss.of_batch:  # the others see the rows of all processes anyway
                synchronised(term, device)
    for network in networks.values():
        switches.apply(network, device)
        switches.compile(network.encoder)
        if contrasted_batches > 1 and not loss.predicts:
            # Aggregator and predictor get no gradient; DDP would wait for it. A single process leaves
            # them out too, so that its checkpoints fit the optimiser of several.
            network.aggregator.requires_grad_(False)
            network.predictor.requires_grad_(False)
    # The code of a plugin may rely on contiguous weights.
    is_layout_free = settings.channels_last_3d is None and not has_plugins(module)
    if settings.optimiser == "muon" and device.type == "cpu" and is_layout_free:
        put_taps_before_channels(module)
    return module


def _encoders_may_be_random(networks: Iterable[ViewNetwork]) -> bool:
    """Return whether any encoder is a plugin's; ours have no dropout."""
    return any(network.settings.entry.part for network in networks)
