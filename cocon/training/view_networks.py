"""Joins the networks of all views in the one module that a pretraining optimises and stores."""

from collections.abc import Iterable, Sequence
from typing import cast

import torch
from torch import Tensor, nn

from cocon.config.schema import Clip, Pretraining
from cocon.losses.clip_vectors import ClipQueue, module_name
from cocon.losses.cocon import CoConLoss
from cocon.losses.plugin import PluginTerm
from cocon.machine.threads import parallel_networks
from cocon.models.network import ViewNetwork
from cocon.models.plugin import has_plugins
from cocon.training.loop import RunContext
from cocon.training.muon import put_taps_before_channels
from cocon.training.seeds import derived_seed
from cocon.training.switches import Switches
from cocon.training.sync_norm import synchronised


class ViewNetworks(nn.Module):
    """The networks of all views in one module, which DDP wraps.

    Args:
        networks: the networks by view.
        predicted_blocks: number of blocks that each predicts; 0 if the loss reads no predictions.
        queue: past clips for the loss, held here so that checkpoints include it; None: no queue.
        side_by_side: whether each encoder may run in a thread of its own; not with DDP or torch.compile.
        terms: the terms of plugins, whose weights are trained and resumed with the networks.
    """

    def __init__(
        self,
        networks: dict[str, ViewNetwork],
        predicted_blocks: int,
        queue: ClipQueue | None,
        side_by_side: bool = False,
        terms: Sequence[PluginTerm] = (),
    ) -> None:
        super().__init__()
        self.by_view = nn.ModuleDict({module_name(view): network for view, network in networks.items()})
        self.predicted_blocks = predicted_blocks
        self.queue = queue
        self.terms = nn.ModuleList(terms)
        self.side_by_side = side_by_side

    def forward(self, inputs: dict[str, Tensor]) -> dict[str, tuple[Tensor, Tensor]]:
        """Return the features z_BNDSS and the predictions p_BPDSS of each view's input x_BNCKHW."""
        networks = {view: cast(ViewNetwork, self.by_view[module_name(view)]) for view in inputs}
        if not self.side_by_side and not _encoders_may_be_random(networks.values()):
            return {view: networks[view](x, self.predicted_blocks) for view, x in inputs.items()}

        # Otherwise all encoders run before any aggregator.
        if self.side_by_side:
            encoders = [network.encode for network in networks.values()]
            features = parallel_networks(encoders, [*inputs.values()])
        else:  # so they draw their random numbers in the order of gradient caching
            features = [networks[view](x, 0)[0] for view, x in inputs.items()]
        # The aggregators run in this thread, in order: their dropout draws from one generator.
        return {
            view: (z, network.predict(z, self.predicted_blocks))
            for (view, network), z in zip(networks.items(), features, strict=True)
        }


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
    with torch.random.fork_rng(devices=[]):
        torch.default_generator.manual_seed(derived_seed(context.seed, "initialise terms"))
        terms = loss.build_plugin_terms(networks)
    is_plain_cpu = device.type == "cpu" and contrasted_batches == 1 and not settings.compile
    # Threads would draw from torch's generator in any order.
    may_draw = loss.plugin_encodes or _encoders_may_be_random(networks.values())
    side_by_side = is_plain_cpu and not may_draw
    predicted_blocks = clip.predicted_blocks if loss.predicts else 0
    module = ViewNetworks(networks, predicted_blocks, loss.queue, side_by_side, terms).to(device)

    if settings.sync_batch_norm and context.world.size > 1:
        synchronised(module.by_view, device)
        for term in terms:
            if term.part.name in loss.of_batch:  # the others see the rows of all processes anyway
                synchronised(term, device)
    for network in networks.values():
        Switches.of(settings, device).apply(network, device)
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
