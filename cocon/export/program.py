"""Writes encoders with ``torch.export``, as files that PyTorch runs without CoCon."""

from pathlib import Path

import torch

from cocon.errors import CheckpointError
from cocon.export.config import EncoderConfig
from cocon.export.embedder import Embedder
from cocon.export.input_text import describe_input, input_shape
from cocon.registry.views import view_named

SUFFIX = ".pt2"
#: The name of the text inside the file that describes its input.
DESCRIPTION = "input.txt"


def why_not(config: EncoderConfig, view: str) -> str:
    """Return why a view cannot be written in this format, or ""."""
    return "" if view_named(view).is_picture else "only CoCon computes the input of tracks and sensors"


def write(path: Path, embedder: Embedder, config: EncoderConfig, view: str) -> None:
    """Write the network of a view, with its normalisation, for batches of any size.

    Raises:
        CheckpointError: torch cannot capture the network, as may be with that of a plugin.
    """
    example = torch.zeros(2, *input_shape(config, view), dtype=torch.uint8)  # a size of 1 would be fixed
    try:
        with torch.no_grad():
            shapes = [{0: torch.export.Dim.DYNAMIC}]
            program = torch.export.export(embedder.eval(), (example,), dynamic_shapes=shapes, strict=False)
    except Exception as error:  # torch has no common class for what the code of a plugin may cause here
        cause = str(error).strip().partition("\n")[0]
        raise CheckpointError(
            f"torch.export cannot capture the encoder of {view}: {cause}",
            "let its forward depend neither on the values of tensors nor on the size of the batch",
        ) from error
    for node in program.graph.nodes:
        node.meta.pop("stack_trace", None)  # it has paths of this machine
    torch.export.save(program, path, extra_files={DESCRIPTION: describe_input(config, view)})


def usage(config: EncoderConfig, view: str, path: Path) -> str:
    """Return Markdown on how to run the file ``path`` of a view."""
    return f"""\
`{path.name}` needs only PyTorch, and normalises its input itself.
{describe_input(config, view)}

```python
import torch
encoder = torch.export.load({path.as_posix()!r}).module()
clips = torch.zeros(1, {", ".join(map(str, input_shape(config, view)))}, dtype=torch.uint8)
features = encoder(clips)  # (B, {config.width_of(view)})
```

For a GPU, `import torch.export.passes`, and put what `load` returns through
`torch.export.passes.move_to_device_pass(program, "cuda")`.
"""
