"""Networks on a CPU as on a GPU: frames scaled by torch, and half precision."""

from __future__ import annotations

from collections.abc import Callable, Iterator

import pytest
import torch
from torch.utils._python_dispatch import TorchDispatchMode

from view_extractors.networks import devices


class SumsInFloat32(TorchDispatchMode):
    """Products in half precision as a GPU computes them; a CPU without such instructions is far slower."""

    def __torch_dispatch__(self, function, types, arguments=(), options=None):
        if function.__name__.startswith(("conv", "linear", "addmm")):
            kind, *others = {x.dtype for x in arguments if torch.is_tensor(x)}
            if kind in (torch.float16, torch.bfloat16) and not others:
                wide = [x.float() if torch.is_tensor(x) else x for x in arguments]
                return function(*wide, **options or {}).to(kind)
        return function(*arguments, **options or {})


@pytest.fixture
def as_on_a_gpu(monkeypatch) -> Iterator[Callable[[str], None]]:
    """From the call on, the CPU counts as a GPU, with this type as half precision.

    With ``float32`` only the rest of a GPU's path is taken (torch says that it switches its casts off).
    bfloat16 has fewer bits than a GPU's float16, and numpy does not take it: it shows every place where
    something leaves the network in half precision.
    """

    def start(half: str) -> None:
        monkeypatch.setattr(devices, "_GPUS", ("cuda", "cpu"))
        monkeypatch.setattr(devices, "_HALF", half)

    with SumsInFloat32():
        yield start
