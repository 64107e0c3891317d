"""Creates randomly initialised networks."""

from pathlib import Path

import torch

from cocon.config.schema import Clip, Network, Section
from cocon.models.network import ViewNetwork, build_network
from cocon.models.published import load_published
from cocon.training.network_file import save_encoder
from cocon.training.seeds import derived_seed


class InitSettings(Section):
    """Settings of ``cocon init``."""

    clip: Clip = Clip()
    network: Network = Network()


def initial_network(view: str, settings: Network, seed: int) -> ViewNetwork:
    """Return a view's network before pretraining, which is the same for the same settings and seed.

    Stage 1 starts from the same weights, so the row "random" of a table is the state before training.
    """
    with torch.random.fork_rng(devices=[]):
        torch.manual_seed(derived_seed(seed, "initialise", view))
        network = build_network(view, settings)
    if network.settings.weights != "random":
        load_published(network.encoder, network.settings.encoder)
    return network


def write_initial_encoders(views: list[str], folder: Path, settings: InitSettings, seed: int) -> None:
    """Write ``<folder>/<view>.safetensors`` with the pretraining "random" for every view."""
    for view in views:
        model = initial_network(view, settings.network, seed)
        save_encoder(folder / f"{view}.safetensors", model, view, settings.clip, "random", epoch=0, seed=seed)
