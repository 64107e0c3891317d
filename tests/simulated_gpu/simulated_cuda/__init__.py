"""One simulated CUDA device for a CPU build of torch: values are computed on the CPU, by CUDA's rules.

It finds mixed devices, missing synchronisation, wrong precision and CUDA in forked processes. It cannot show
real kernels, speed or memory, several GPUs, ``torch.compile``, or mixed devices inside a backward pass.

The device exists where ``CUDA_VISIBLE_DEVICES`` names one. ``SIMULATED_GPU_BYTES`` limits the size of a
tensor on it, beyond which it is out of memory.

* ``device``: the card, and the copies that are under way.
* ``rules``: what CUDA refuses, and when it makes the host wait.
* ``tensor``: the tensors on the device, and how an operator runs on them.
* ``patches``: makes torch use all this.
"""

import sys
from importlib.machinery import ModuleSpec, PathFinder
from types import ModuleType


class _AfterTorch:
    """An import hook that patches torch once it is loaded, so that other processes need not import it."""

    def find_spec(self, name: str, path: object = None, target: object = None) -> ModuleSpec | None:
        spec = PathFinder.find_spec(name) if name == "torch" else None
        if spec is None:
            return None
        load = spec.loader.exec_module

        def load_and_patch(module: ModuleType) -> None:
            load(module)
            from simulated_cuda.patches import patch_torch

            patch_torch()

        spec.loader.exec_module = load_and_patch
        return spec


def install() -> None:
    """Add the device to torch as soon as this process imports it."""
    sys.meta_path.insert(0, _AfterTorch())
