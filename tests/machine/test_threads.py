import threading
from collections.abc import Iterator

import pytest
import torch
from torch import nn

from cocon.machine.threads import divided_threads, parallel_map, parallel_networks, prefetched
from cocon.training.devices import world

CPU = torch.device("cpu")
SMALL, LARGE = 8 * 24 * 44**2, 16 * 40 * 128**2


@pytest.fixture(autouse=True)
def two_threads() -> Iterator[None]:
    before = torch.get_num_threads()
    torch.set_num_threads(2)
    yield
    torch.set_num_threads(before)


@pytest.mark.parametrize(
    ("total", "pixels", "parts", "each", "at_once"),
    [
        (1, LARGE, 4, 1, 1),
        (2, LARGE, 4, 1, 2),
        (2, LARGE, 1, 2, 1),
        (8, SMALL, 4, 1, 8),
        (16, LARGE, 4, 4, 4),
    ],
)
def test_only_large_operations_get_the_threads_that_the_parts_leave(
    total: int, pixels: int, parts: int, each: int, at_once: int
) -> None:
    torch.set_num_threads(total)
    meeting = threading.Barrier(at_once, timeout=60)

    def meet(_: int) -> tuple[int, int]:
        meeting.wait()
        return threading.get_ident(), torch.get_num_threads()

    with divided_threads(CPU, pixels, parts):
        workers, threads = zip(*parallel_map(meet, range(2 * at_once)), strict=True)
    assert (len(set(workers)), set(threads)) == (at_once, {each})
    assert torch.get_num_threads() == total


def test_with_a_gpu_nothing_changes() -> None:
    with divided_threads(torch.device("cuda"), SMALL, 4):
        found = parallel_map(lambda _: (threading.get_ident(), torch.get_num_threads()), range(2))
    assert found == [(threading.get_ident(), 2)] * 2


@pytest.mark.parametrize("flush", [True, False])
def test_threads_compute_in_the_modes_of_the_caller(flush: bool) -> None:
    def modes(_: int) -> tuple[object, ...]:
        product = torch.ones(1, 1) @ torch.ones(1, 1)
        return torch.is_grad_enabled(), product.dtype, torch.tensor(1e-38).mul(0.1).item()

    torch.set_flush_denormal(flush)
    with divided_threads(CPU, SMALL), torch.no_grad(), torch.autocast("cpu", torch.bfloat16):
        assert parallel_map(modes, range(2)) == [modes(0)] * 2


def test_an_error_reaches_the_caller() -> None:
    with divided_threads(CPU, SMALL):
        with pytest.raises(ZeroDivisionError):
            parallel_map(lambda x: 1 / x, [1, 0, 2])
        items = prefetched(1 / x for x in [1, 0])
        assert next(items) == 1
        with pytest.raises(ZeroDivisionError):
            next(items)


def test_gradients_are_those_of_one_thread_and_computed_in_the_pool() -> None:
    networks, inputs, seen = [nn.Linear(3, 3) for _ in range(2)], list(torch.randn(2, 5, 3)), set()
    weights = [network.weight for network in networks]
    expected = torch.autograd.grad((networks[0](inputs[0]) * networks[1](inputs[1])).sum(), weights)
    weights[0].register_hook(lambda _: seen.add(threading.get_ident()))
    with divided_threads(CPU, SMALL, 2):
        first, second = parallel_networks(networks, inputs)
        (first * second).sum().backward()
    torch.testing.assert_close([weight.grad for weight in weights], list(expected), atol=0, rtol=0)
    assert seen - {threading.get_ident()}


def test_a_training_flushes_denormal_numbers_only_while_it_runs() -> None:
    with world("cpu"):
        assert torch.tensor(1e-38).mul(0.1).item() == 0
    assert torch.tensor(1e-38).mul(0.1).item() > 0
