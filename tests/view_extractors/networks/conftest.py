"""Networks on a CPU as on a GPU: frames scaled by torch, and half precision. Missing packages."""

import sys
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
    """From the call on, the CPU counts as a GPU, with this type as half precision and two items at once.

    With ``float32`` only the rest of a GPU's path is taken (torch says that it switches its casts off).
    bfloat16 has fewer bits than a GPU's float16, and numpy does not take it: it shows every place where
    something leaves the network in half precision.
    """

    def start(half: str = "float16") -> None:
        monkeypatch.setattr(devices, "_GPUS", ("cuda", "cpu"))
        monkeypatch.setattr(devices, "_HALF", half)
        monkeypatch.setattr(devices, "at_once", lambda device, each: 2)

    with SumsInFloat32():
        yield start


@pytest.fixture
def forget(monkeypatch) -> Callable[..., None]:
    """What other tests may have imported of a package is forgotten for a while; it may be missing then."""

    def forget(package: str, missing: bool = False) -> None:
        for name in [name for name in sys.modules if name.partition(".")[0] == package]:
            monkeypatch.delitem(sys.modules, name)
        if missing:
            monkeypatch.setitem(sys.modules, package, None)

    return forget


@pytest.fixture(autouse=True)
def forget_stand_ins(tmp_path):
    """Unload the packages that a test has written itself, which later tests would take for installed."""
    before = set(sys.modules)
    yield
    for name in set(sys.modules) - before:
        if str(tmp_path) in str(getattr(sys.modules[name], "__spec__", "")):
            del sys.modules[name]
