"""Finds the precision of a training of release 0.20.0 or before, whose ``log.jsonl`` does not have it."""

import re
from pathlib import Path


def says_bf16(network: Path) -> bool:
    """Return whether the job that wrote an encoder or a classifier has computed in bfloat16.

    An encoder names its hardware. Of a classifier, only the job's log tells.

    Raises:
        OSError: the file that would tell is missing.
    """
    from safetensors import SafetensorError, safe_open

    if network.parents[2].name == "evaluation":
        pretraining, view = network.parts[-3:-1]
        name = re.sub(r"(?=_split[^_]+$)", f"_{pretraining}_{view}", network.stem)
        return b"computing with bf16" in (network.parents[3] / "logs/evaluation" / f"{name}.log").read_bytes()
    try:
        with safe_open(network, "numpy") as file:  # type: ignore[no-untyped-call, unused-ignore]
            return "(bf16" in (file.metadata() or {}).get("cocon", "")
    except SafetensorError:  # the repairs of a run deal with a damaged file
        return False
