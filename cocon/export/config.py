"""The schema of an exported encoder's ``config.json``, which lists all that its embeddings depend on."""

from __future__ import annotations

from pathlib import Path
from typing import Any, Final, Literal, get_args

from pydantic import Field

from cocon.config.schema import Clip, Network, PositiveInt, Section
from cocon.errors import CheckpointError
from cocon.export.folder import FolderFormat
from cocon.export.observed import ObservedConfig
from cocon.migrations.exports import upgraded_export
from cocon.registry.encoders import TCN_UNITS
from cocon.registry.parts import missing_part
from cocon.registry.views import view_named
from cocon.training.source_code import extraction_code, warn_of_changed_plugins

NAME = "config.json"
CARD = "README.md"
FORMAT: Final = "cocon-encoder"
VERSION = 4
FOLDER = FolderFormat(
    file=NAME,
    format=FORMAT,
    version=VERSION,
    article="an",
    noun="exported encoder",
    origin="run `cocon export` first",
    again="export the encoder again",
)
Pooling = Literal["encoder", "encoder_max", "context", "probe"]
"""Which features of ``cocon features`` an embedding has; ``probe`` is all, as the linear probe reads them."""

POOLINGS: tuple[str, ...] = get_args(Pooling)

Format = Literal["pt2", "torchvision"]
"""A form in which the folder also holds its networks; see :mod:`cocon.export.other_formats`."""

FORMATS: tuple[str, ...] = get_args(Format)


class Normalisation(Section):
    """The network input is ``(stored / 255 - mean) / std`` per channel."""

    mean: tuple[float, ...] = Field(description="a number per channel")
    std: tuple[float, ...] = Field(description="a number per channel")

    @classmethod
    def of(cls, view: str) -> Normalisation:
        """Return the normalisation that this release applies to a view."""
        return cls(mean=view_named(view).mean, std=view_named(view).std)


class ExportedView(Section):
    """One view of the encoder."""

    file: str = Field(description="the name of the safetensors file with its weights")
    sha256: str = Field(description="the hexadecimal checksum of that file")
    network: Network
    normalisation: Normalisation
    extraction: dict[str, Any] = Field(description="attribute `parameters` of the shards it was trained on")
    training: dict[str, Any] = Field(description="epoch, seed, configuration's hash, data fingerprint")


class EncoderConfig(Section):
    """The whole of ``config.json``; ``clip.crop`` has the exported views and no others."""

    format: Literal["cocon-encoder"] = Field(FORMAT, description="what identifies the file")
    version: PositiveInt = Field(VERSION, description="number of the format's version")
    pretraining: str = Field(description="random, stage1 or the preset of the loss")
    dataset: str = Field(description="name of the training data; empty: not told")
    embedding: Pooling = Field(description="which features an embedding is")
    clip: Clip
    views: dict[str, ExportedView] = Field(min_length=1, description="by name, in the order of an embedding")
    keypoints: dict[str, Any] = Field({}, description="`parameters` of the view that crops follow, if any")
    observed: dict[str, ObservedConfig] = Field({}, description="second videos, tracks and sensors, by name")
    untrimmed: bool = Field(False, description="whether these lay beside recordings, and not beside clips")
    accuracy: list[dict[str, Any]] = Field(description="rows of summary.json")
    exported_with: dict[str, str] = Field(description="versions, also of plugins, and git revision if known")

    def width_of(self, view: str) -> int:
        """Return the length of a view's embedding."""
        network = self.views[view].network
        if view_named(view).is_signal_of_recording:
            return TCN_UNITS * network.width
        return network.pooled_features(self.clip.pooling) if self.embedding == "probe" else network.features


def read_config(folder: Path) -> EncoderConfig:
    """Read and check the configuration in the folder of an exported encoder.

    Raises:
        CheckpointError: the file is missing, of a later version, or has another normalisation of a view than
            this version.
    """
    folder = Path(folder)
    path = folder / NAME
    config = FOLDER.validated(folder, upgraded_export(FOLDER.read(folder)), EncoderConfig)
    for view, exported in config.views.items():
        if not (view_named(view).is_picture or view_named(view).is_observed):
            raise missing_part(folder, "view", view)
        if exported.normalisation != Normalisation.of(view):
            raise CheckpointError(
                f"{path} has a view '{view}' that is different in this version",
                "use the version of cocon that exported it",
            )
        if Path(exported.file).name != exported.file:
            raise CheckpointError(f"{path}: the file of '{view}' is not in this folder", FOLDER.again)
    extraction = {view: exported.extraction for view, exported in config.views.items()}
    warn_of_changed_plugins(folder, config.exported_with, extraction_code(extraction))
    cropped = {view_named(view).like for view in config.views}
    crop = {view: size for view, size in config.clip.crop.items() if view in cropped}
    return config.model_copy(update={"clip": config.clip.model_copy(update={"crop": crop})})
