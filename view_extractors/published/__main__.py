"""What ``cocon`` asks of a pretrained model, in a process of its own.

``prepare SETTINGS [FOLDER]`` converts the model if the settings need that, and copies the result to a folder.
``text SOURCE OUTPUT.npz`` embeds the texts of a JSON list on the standard input.
"""

import json
import shutil
import sys
from pathlib import Path

import numpy as np

from cocon.files.hub import model_files
from cocon.machine.exit_status import run
from view_extractors.base import Resources
from view_extractors.published.extractor import Published
from view_extractors.published.int8 import converted_path
from view_extractors.registry import published_extractor


def _command() -> None:
    match sys.argv[1:]:
        case ["prepare", settings, *folders]:
            extractor = published_extractor(settings)
            extractor.prepare(Resources(device="cpu"))
            if folders and isinstance(extractor, Published) and extractor.precision == "int8":
                path = converted_path(
                    extractor.files, extractor.inputs, exact_first_layers=extractor.variant.exact_first_layers
                )
                shutil.copyfile(path, Path(folders[0], path.name))
        case ["text", source, output]:
            from view_extractors.published.networks import embed_texts

            vectors_ND, unread = embed_texts(model_files(source), json.load(sys.stdin))
            np.savez(output, vectors=vectors_ND, unread=unread)
        case _:
            sys.exit(__doc__)


if __name__ == "__main__":
    sys.exit(run(_command, "error"))
