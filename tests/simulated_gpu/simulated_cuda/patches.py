"""Makes a CPU build of torch use the simulated device. This depends on the internals of torch."""

import contextlib
import ctypes
import sys
from collections.abc import Callable
from functools import partial
from typing import Any

import torch
from torch.utils._device import _device_constructors
from torch.utils._pytree import tree_map_only

from simulated_cuda.device import CARD, CPU, GPU, Runtime, Stream
from simulated_cuda.rules import Call
from simulated_cuda.tensor import CudaTensor, launch

#: c10::impl::device_guard_impl_registry, an array that is indexed by c10::DeviceType
_GUARD_REGISTRY = "_ZN3c104impl26device_guard_impl_registryE"
_CUDA = 1
_META = 14
#: places in a guard's table of virtual methods, which is no longer than the last number
_TYPE = 0
_GET_DEVICE = 2
_METHODS = 40
_FACTORIES = ("arange", "as_tensor", "empty", "eye", "linspace", "randperm", "tensor", "triu_indices")
#: C++ points to these objects, so they must live as long as the process.
_kept: list[object] = []


def patch_torch() -> None:
    if torch.version.cuda:
        raise RuntimeError("the simulated GPU needs a CPU build of torch")
    _register_device_guard()
    _patch_factories()
    _patch_backward()
    _patch_runtime()
    for module in ("torch.optim.optimizer", "torch.utils._foreach_utils"):
        sys.modules[module]._foreach_supported_types.append(CudaTensor)


def _register_device_guard() -> None:
    """C++ needs a guard for each type of device. Copy the idle one of ``meta``, and let it answer cuda:0."""
    guards = (ctypes.c_void_p * (_META + 1)).in_dll(ctypes.CDLL("libc10.so"), _GUARD_REGISTRY)
    table_type = ctypes.c_void_p * _METHODS
    table_address = ctypes.c_void_p.from_address(guards[_META]).value
    table = table_type(*table_type.from_address(table_address))
    answer_cuda = ctypes.CFUNCTYPE(ctypes.c_int)(lambda: _CUDA)
    for method in (_TYPE, _GET_DEVICE):
        table[method] = ctypes.cast(answer_cuda, ctypes.c_void_p)
    guard = ctypes.pointer(table)
    guards[_CUDA] = ctypes.addressof(guard)
    _kept.extend([guard, answer_cuda])


def _patch_factories() -> None:
    """Catch the operations that make a tensor on the device without having one among their arguments."""
    aten = torch.ops.aten
    library = torch.library.Library("aten", "IMPL")
    _kept.append(library)
    for operator in (aten.empty.memory_format, aten.empty_strided.default, aten.copy_.default):
        library.impl(operator, partial(launch, operator), "CUDA")
    _device_constructors()  # caches the original functions, which `with torch.device(...)` must recognise
    for name in _FACTORIES:
        factory = _through_host(getattr(torch, name))
        torch.jit._builtins._register_builtin(factory, f"aten::{name}")  # Detectron2 has TorchScript
        setattr(torch, name, factory)
    torch.Tensor.pin_memory = _pinned
    torch.Tensor.record_stream = _returning(None)
    torch.Tensor.is_pinned = lambda tensor, *_: hasattr(tensor.untyped_storage(), "is_page_locked")


def _through_host(factory: Callable[..., torch.Tensor]) -> Callable[..., torch.Tensor]:
    def make(*arguments: Any, pin_memory: bool = False, **options: Any) -> torch.Tensor:
        is_for_gpu = torch.device(options.get("device") or CPU).type == "cuda"
        if not is_for_gpu or (arguments and isinstance(arguments[0], CudaTensor)):
            tensor = factory(*arguments, **options)
            return _pinned(tensor) if pin_memory else tensor
        Call(factory.__name__, (), options).check()
        copies_data = factory.__name__ in ("tensor", "as_tensor")
        return factory(*arguments, **options | {"device": CPU}).to(GPU, non_blocking=not copies_data)

    return make


def _pinned(tensor: torch.Tensor, device: object = None) -> torch.Tensor:
    CARD.initialise()
    if tensor.is_cuda:
        raise RuntimeError("Only dense CPU tensors can be pinned")
    copy = tensor.clone()
    copy.untyped_storage().is_page_locked = True
    return copy


def _patch_backward() -> None:
    """Run autograd's engine in the calling thread, and tell the card when it does."""
    run_engine = torch.autograd._engine_run_backward

    def run_backward(outputs: Any, gradients: Any, *arguments: Any, **options: Any) -> Any:
        was_in_backward = CARD.in_backward
        CARD.in_backward = True
        try:
            gradients = tree_map_only(CudaTensor, lambda tensor: CudaTensor(tensor.contents), gradients)
            with torch.autograd.set_multithreading_enabled(False):
                return run_engine(outputs, gradients, *arguments, **options)
        finally:
            CARD.in_backward = was_in_backward

    torch.autograd._engine_run_backward = run_backward


def _returning(value: object) -> Callable[..., object]:
    return lambda *arguments, **options: value


def _patch_runtime() -> None:
    vars(torch.cuda).update(
        Event=Stream,
        Stream=Stream,
        _exchange_device=_returning(0),
        _lazy_init=CARD.initialise,
        _maybe_exchange_device=_returning(0),
        cudart=Runtime,
        current_device=_returning(0),
        current_stream=Stream,
        device_count=lambda: int(CARD.is_available()),
        get_arch_list=_returning([]),
        get_device_properties=CARD.properties,
        is_available=CARD.is_available,
        is_bf16_supported=_returning(True),
        is_current_stream_capturing=_returning(False),
        max_memory_allocated=_returning(0),
        mem_get_info=_returning((CARD.total_memory, CARD.total_memory)),
        memory_allocated=_returning(0),
        memory_reserved=_returning(0),
        reset_peak_memory_stats=_returning(None),
        set_device=_returning(None),
        set_sync_debug_mode=CARD.set_sync_debug_mode,
        stream=contextlib.nullcontext,
        synchronize=CARD.synchronize,
    )
    # A DataLoader's thread that pins the batches asks here.
    vars(torch.accelerator).update(
        current_accelerator=_returning(torch.device("cuda")),
        current_device_index=_returning(0),
        current_stream=Stream,
        is_available=torch.cuda.is_available,
        set_device_index=_returning(None),
    )
