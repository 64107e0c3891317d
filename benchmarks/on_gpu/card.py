"""The card's peaks, as measured: matrix products in TFLOP/s and copies in GB/s."""

from collections.abc import Iterator
from functools import partial

import torch

from benchmarks.on_gpu.rows import Measurement, Row, Task, calls_per_second, synchronise

#: products or copies per wait of the host, so that launches are hidden
_TOGETHER = 8


def measurements(task: Task) -> Iterator[Measurement]:
    for name in ("bf16", "fp16", "tf32", "fp32"):
        yield Measurement(f"card {name}", 5, partial(product, task, name))
    yield Measurement("card copy", 5, partial(copy, task))
    yield Measurement("card upload", 5, partial(upload, task))


def product(task: Task, name: str) -> Row:
    """Measure products of square matrices in the precision ``name``."""
    side = 64 if task.quick else 8192
    dtype = {"bf16": torch.bfloat16, "fp16": torch.float16}.get(name, torch.float32)
    a, b = (torch.randn(side, side, device=task.place).to(dtype) for _ in range(2))
    before = torch.backends.cuda.matmul.allow_tf32
    torch.backends.cuda.matmul.allow_tf32 = name == "tf32"
    try:
        rate = _rate(task, lambda: torch.mm(a, b), 3 if name == "fp32" else _TOGETHER)
    finally:
        torch.backends.cuda.matmul.allow_tf32 = before
    return {"rate": _rounded(rate * 2 * side**3 / 1e12), "unit": "TFLOP/s", "side": side}


def copy(task: Task) -> Row:
    """Measure copies within the card's memory, counting the bytes read and the bytes written."""
    size = 1 << (16 if task.quick else 30)
    source, target = (torch.zeros(size, dtype=torch.uint8, device=task.place) for _ in range(2))
    rate = _rate(task, lambda: target.copy_(source), _TOGETHER)
    return {"rate": _rounded(rate * 2 * size / 1e9), "unit": "GB/s"}


def upload(task: Task) -> Row:
    """Measure copies from the host's pinned memory to the card."""
    size = 1 << (16 if task.quick else 28)
    host = torch.empty(size, dtype=torch.uint8, pin_memory=task.place.type == "cuda")
    target = torch.empty(size, dtype=torch.uint8, device=task.place)
    rate = _rate(task, lambda: target.copy_(host, non_blocking=True), _TOGETHER)
    return {"rate": _rounded(rate * size / 1e9), "unit": "GB/s"}


def _rate(task: Task, call: object, together: int) -> float:
    """Return the calls per second, waiting for the GPU only after every ``together`` calls."""
    assert callable(call)

    def several() -> None:
        for _ in range(together):
            call()

    synchronise(task.place)
    return together * calls_per_second(several, task.place, task.seconds(0.5))


def _rounded(peak: float) -> float:
    """Round to four significant digits, and so never to 0: other rates are divided by the result."""
    return float(f"{peak:.4g}")
