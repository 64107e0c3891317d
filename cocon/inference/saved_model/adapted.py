"""Writes the folder of an adapted model: a copy with other classifiers, which also keeps the former ones."""

import shutil
from collections.abc import Mapping, Sequence
from pathlib import Path

import numpy as np

from cocon.datasets.manifest import Video
from cocon.errors import ConfigError
from cocon.files import sha256_of, write_text
from cocon.files.folders import replaced_folder
from cocon.files.ownership import written_names
from cocon.inference.saved_model.config import (
    CARD,
    FOLDER,
    LEARNED,
    NAME,
    UNADAPTED,
    Adaptation,
    ModelConfig,
    write_config,
)
from cocon.inference.saved_model.learned import Learned
from cocon.inference.saved_model.load import Model
from cocon.inference.saved_model.networks import NETWORKS, is_bundle
from cocon.text.terminal import escaped_markdown
from cocon.text.words import counted


def unadapted_name(config: ModelConfig, name: str) -> str:
    """Return the name under which a model has a file as its training wrote it."""
    return UNADAPTED + name if UNADAPTED + name in config.files else name


def check_output(model: Model, output: Path) -> None:
    """Raise ConfigError unless a folder is absent, is empty, or holds another adaptation."""
    source = model.origin.resolve()
    if output.resolve().is_relative_to(source) or source.is_relative_to(output.resolve()):
        raise ConfigError(
            f"writing {output} would change the model that is to be adapted", "give another --output"
        )
    FOLDER.check_replaceable(output)
    is_adaptation = any(name.startswith(UNADAPTED) for name in written_names(output))
    if (output / NAME).is_file() and not is_adaptation:
        raise ConfigError(f"{output} has a model that was not written by adapting", "give another --output")


def write_adapted(
    model: Model,
    output: Path,
    adaptation: Adaptation,
    classifiers: Mapping[str, Mapping[str, np.ndarray]],
    seen: Sequence[Video],
) -> None:
    """Write the folder. That of a bundle is a bundle again.

    Args:
        model: the model that was adapted.
        output: the folder to write or replace.
        adaptation: what it was adapted to.
        classifiers: the arrays of each new classifier, by the name of its file.
        seen: the videos or chunks that they have learned from, with labels or without.
    """
    config = model.config
    with replaced_folder(output) as folder:
        for name in model.file_names:
            if not name.startswith(UNADAPTED):
                shutil.copyfile(model.file(unadapted_name(config, name)), folder / name)
        if is_bundle(model.origin):
            shutil.copytree(model.origin / NETWORKS, folder / NETWORKS, copy_function=shutil.copyfile)

        def set_aside(name: str) -> Path:
            return (folder / name).rename(folder / f"{UNADAPTED}{name}")

        for name, arrays in classifiers.items():
            set_aside(name)
            np.savez(folder / name, allow_pickle=False, **arrays)
        if seen and LEARNED in config.files:
            learned = Learned.model_validate_json(set_aside(LEARNED).read_bytes())
            write_text(folder / LEARNED, learned.with_videos(seen).model_dump_json())
        if not (folder / CARD).exists():  # a model works without it
            write_text(folder / CARD, "")
        card = set_aside(CARD).read_text(encoding="utf-8", errors="replace")
        write_text(folder / CARD, _adapted_card(card, adaptation))

        paths = [
            path for path in folder.iterdir() if path.name in config.files or path.name.startswith(UNADAPTED)
        ]
        changes = {
            "adaptation": adaptation,
            "files": {path.name: sha256_of(path) for path in sorted(paths)},
        }
        write_config(folder, config.model_copy(update=changes))


def amount_in_words(adaptation: Adaptation) -> str:
    """Return how much footage a model was adapted to, as in ``40 clips, 3 of them labelled``."""
    if not adaptation.clips:
        return f"{adaptation.seconds:,.0f} s of recordings"
    labelled = f"{adaptation.labelled_clips:,}" if adaptation.labelled_clips else "none"
    return f"{counted(adaptation.clips, 'clip')}, {labelled} of them labelled"


def _adapted_card(card: str, adaptation: Adaptation) -> str:
    """Return a model's card with a section on its adaptation in front of all others."""
    if not adaptation.is_new_place:
        effect = (
            "It has only learned from the labels." if adaptation.labelled_clips else "It answers as before."
        )
        effect = f"It saw no clear difference from its training. {effect}"
    elif adaptation.clips:
        effect = (
            "Use it only there, and the unadapted model for the first camera. Its scores are not calibrated."
        )
    else:
        effect = (
            "Only its timelines are adapted. Use it only there, and the unadapted model for the first camera."
        )
    section = f"""
## Adapted to {escaped_markdown(adaptation.footage)}

This model was adapted to {amount_in_words(adaptation)}. {effect}

**Its accuracy there has not been measured. All figures below are of another place, that of its training,
and of the unadapted model.** `cocon predict --evaluate` measures it on further labelled videos.
"""
    introduction, heading, sections = card.partition("\n## ")
    return introduction + section + heading + sections
