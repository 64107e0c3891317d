"""Views that are encoded side by side give what they give in turn."""

from __future__ import annotations

import threading
from collections.abc import Iterator

import pytest
import torch

from cocon.config.schema import Loss, Network
from cocon.losses.cocon import CoConLoss
from cocon.training.initialise import initial_network
from cocon.training.lanes import Lanes
from cocon.training.trainer import ViewNetworks
from cocon.views import VIEWS


@pytest.fixture(autouse=True)
def two_threads() -> Iterator[None]:
    before = torch.get_num_threads()
    torch.set_num_threads(2)
    yield
    torch.set_num_threads(before)


def two_batches(lanes: Lanes | None) -> tuple[list[torch.Tensor], set[tuple[str, int]]]:
    """Gradients and statistics of batch norm; the threads that encoded, and how many of torch's each had."""
    settings = Network(layers=[1, 1, 1, 1], width=4, features=8, dropout=0.2)
    networks = {view: initial_network(view, settings, 0).double() for view in VIEWS}
    threads = set()
    for network in networks.values():
        network.encoder.register_forward_hook(
            lambda *_: threads.add((threading.current_thread().name[:4], torch.get_num_threads()))
        )
    module = ViewNetworks(networks, 1, lanes=lanes)
    torch.manual_seed(0)
    for _ in range(2):
        inputs = {view: torch.randn(2, 3, VIEWS[view].channels, 2, 16, 16).double() for view in VIEWS}
        CoConLoss(Loss(), "cocon")(module(inputs)).total.backward()
    return [*(parameter.grad for parameter in module.parameters()), *module.buffers()], threads


def test_gradients_are_those_of_one_graph() -> None:
    found, threads = two_batches(Lanes())
    assert threads == {("lane", 1)}
    assert torch.get_num_threads() == 2
    torch.testing.assert_close(found, two_batches(None)[0])
    torch.testing.assert_close(found, two_batches(Lanes())[0], rtol=0, atol=0)


def test_an_error_of_a_lane_is_the_caller_s() -> None:
    networks = {"rgb": initial_network("rgb", Network(width=4, features=8), 0)}
    with pytest.raises(ValueError, match="expected"):
        Lanes().encode(networks, {"rgb": torch.zeros(3)})
