"""Adds your own parts to CoCon: encoders, loss terms, views, backends, protocols, data sets and readers.

A plugin is a file that calls these functions. The key ``plugins`` of the settings names it; an installed
package names its module as an entry point of the group ``cocon.plugins``.

The keyword-only parameters of a registered function or class are its settings. Each needs a type and a
default, and becomes a key in a section with the part's name.

A part counts as changed with its code, but not with its comments or the name of its file. Your own files and
packages that it imports count too, but no installed libraries. So does the content of every file, and of
every folder of up to 1,000 files, that a setting names. If an edited reader returns other values, the next
run stores them. A saved model or an exported encoder warns when it is used with a changed part.
"""

import inspect
import os
import re
import sys
from collections.abc import Callable, Collection, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any, Literal, TypeVar

from pydantic import Field

from cocon.config.schema import Evaluation, Extraction, Loss, Network, Section
from cocon.config.schema.datasets import PluginDataset
from cocon.config.schema.extraction import section_of_view
from cocon.config.signature import section_from_signature
from cocon.errors import ConfigError
from cocon.registry import pretrainings
from cocon.registry.backends import BACKENDS, Backend
from cocon.registry.costs import LARGE_NETWORK
from cocon.registry.encoders import ENCODERS, EncoderEntry
from cocon.registry.parts import PARTS, Kind, Origin, Part, parts_of
from cocon.registry.plugins import load_plugins
from cocon.registry.protocols import PROTOCOLS, Protocol
from cocon.registry.published_models import TAKEN_NAMES
from cocon.registry.views import PHOTOGRAPH, REGISTRY, VIEWS, View

__all__ = ["backend", "dataset", "encoder", "load", "pretraining", "protocol", "reader", "term", "view"]

CodeT = TypeVar("CodeT", bound=Callable[..., Any])

_INPUTS = {
    "views": pretrainings.PAIRS,
    "clips": pretrainings.CLIPS,
    "predictions": pretrainings.PREDICTIONS,
    "batch": pretrainings.BATCH,
}
#: A view is also a command of ``view-extractors``, beside these.
_COMMANDS = ("estimate", "backends", "compare", "check", "score")
#: The colours of new views in the report, on a light and on a dark page.
_COLOURS = (("#6a4fb3", "#a993f0"), ("#8a6d00", "#d9b93c"), ("#4c7a1f", "#94c95e"))


def load(*files: str | os.PathLike[str]) -> None:
    """Run the files of plugins, once each. The processes that CoCon starts from now on run them too.

    Raises:
        ConfigError: a file is missing, or raises an error.
    """
    load_plugins(files)


def encoder(name: str, *, title: str = "") -> Callable[[CodeT], CodeT]:
    """Register an ``nn.Module``, or a function that returns one, as a value of ``network.encoder``.

    It is called with the channels C of the view and with D, ``network.features``. The module maps F blocks
    of K normalised frames, (F, C, K, H, W), to vectors (F, D) or to maps (F, D, S, S).

    A third parameter ``saved`` gets a dictionary that is stored with the weights, as JSON. It is empty for a
    new encoder. One that is loaded gets back what it has put there, and so needs no pretrained files again.

    A submodule that is frozen and in evaluation mode stays so. The attribute ``learning_rate_factor`` of
    any submodule multiplies the rate of its weights. Both also hold within a :func:`term`.

    Without ``saved``, loading needs whatever the encoder downloads. ``cocon run`` always needs that download,
    since it tries the encoder first. In fine-tuning, ``backbone_rate`` multiplies the rates as well.

    The frames of rgb are normalised as for ImageNet. The encoder may have dropout and a fixed input size, and
    ``network.views.<view>.<name>`` replaces its settings for one view. A weight that gets no gradient stays
    as it is. The pretraining ``random`` is the encoder as it is constructed, with any pretrained weights.

    For the tracks and sensors of clips, ``network.signal_encoder`` chooses the encoder. Its blocks are (F,
    160, 15, 1, 1): 15 time steps of the handcrafted features, padded with zeros to 160 channels. The tracks
    and sensors of recordings always have our ``tcn``, since their models run without torch.

    Args:
        name: its name in the settings; its own are ``network.<name>``.
        title: its name in reports.
    """

    def register(code: CodeT) -> CodeT:
        part = _add("encoder", name, code, taken=[*ENCODERS, *_keys(Network)])
        adapter = "cocon.models.plugin:PluginEncoder"
        ENCODERS[name] = EncoderEntry(adapter, title or name, part.origin.file.name, reads=(name,), part=part)
        return code

    _check_name(name)
    return register


def term(
    name: str, *, between: Literal["views", "clips", "predictions", "batch"] = "views"
) -> Callable[[CodeT], CodeT]:
    """Register a function, or a subclass of ``nn.Module``, as a loss term for a :func:`pretraining`.

    It takes two tensors (M, D) of unit vectors, whose rows correspond, and returns a scalar. They hold the
    whole batch, of all processes. A third parameter ``views`` gets the names of the views of both.

    A term of the ``batch`` takes this process's :class:`cocon.losses.plugin.Batch` and the encoders instead.
    These are an ``nn.ModuleDict`` by view, and map clips (B, N, C, K, H, W) to (B, N, D, S, S). It returns a
    scalar, or a dictionary of named scalars that are added. Their names must be the same in every step,
    and each gets a curve. Such a term runs in mixed precision if the encoders do, and is not compiled. It
    excludes gradient caching, so set ``global_batch_size: null`` in its stage.

    A module is built once, trained and resumed with the encoders, and not saved with them. Its ``__init__``
    may have the parameters ``features``, D, and ``encoders``. A method ``after_step`` is called without
    gradients after each step, and may have the parameters ``encoders`` and ``progress``, from 0 to 1.

    One module serves all views, and ``after_step`` is the place to move a teacher. ``forward`` also computes
    the validation loss, so change a state there only ``if self.training``. Since torch allows no dot in a
    name, the view ``imu.signal`` is called ``imu:signal``.

    Resuming is exact if all state is in parameters and buffers, and random numbers come from the global
    generators of torch, NumPy or Python. Lazy layers, and buffers that change their shape, are refused.
    Several processes average their gradients after the backward pass, and take the buffers of the first
    process after each step. Under gradient caching, whatever an encoder changes in ``forward``, such as
    statistics, changes once for each loss.

    Args:
        name: its name; its settings are ``pretraining.loss.<name>``, with the further key ``weight``.
        between: what it compares: the same blocks in each pair of ``views``; within each view, two ``clips``
            of the same videos, or ``predictions`` and the features that they predict; or whatever it computes
            from the ``batch``.
    """

    def register(code: CodeT) -> CodeT:
        weight = (float, Field(1.0, ge=0, description="weight of the term in the loss"))
        logged = ["loss", "accuracy", "validation", "chance", "alike", "linear", "knn", "neighbours"]
        part = _add("term", name, code, taken=[*pretrainings.TERMS, *_keys(Loss), *logged], weight=weight)
        compared = "of the batch" if between == "batch" else f"between {between}"
        pretrainings.TERMS[name] = pretrainings.Term(
            title=f"L_{name}",
            note=f"{compared}, from {part.origin.file.name}",
            of=_INPUTS[between],
            reads=(name,),
            between_views=between == "views",
            part=part,
        )
        return code

    _check_name(name)
    _check_choice("between", between, _INPUTS)
    return register


def pretraining(name: str, *, terms: Sequence[str], title: str = "", clips: Literal[1, 2] = 1) -> None:
    """Register a pretraining, which ``evaluation.pretrainings`` and ablations can list.

    If a term reads predictions, it continues from stage 1. Otherwise it starts from the initial weights, and
    trains for as long as both stages.

    The keys ``loss.earned`` and ``loss.measures`` need the term ``cmc``. Without it, ``sync`` has the
    constant weight ``loss.cooperation``.

    Args:
        name: its name in the settings and in the paths of results.
        terms: the loss terms whose sum is minimised: yours, or ours such as ``cpc``, ``sync`` and ``cmc``.
        title: its name in reports.
        clips: the clips of each video in a batch. A term between clips makes it 2 in any case.
    """
    _check_name(name)
    if isinstance(terms, str) or not terms:
        raise ConfigError(f"the pretraining '{name}' needs a list of terms, such as ['cpc', 'sync']")
    if clips not in (1, 2):
        raise ConfigError(f"the pretraining '{name}' can have 1 or 2 clips of a video, not {clips!r}")
    for term_name in terms:
        _check_choice("a term", term_name, pretrainings.TERMS)
    part = _add("pretraining", name, lambda: None, taken=pretrainings.PRETRAININGS)
    entries = [pretrainings.TERMS[term_name] for term_name in terms]
    inputs = {entry.of for entry in entries}
    method = pretrainings.PretrainingMethod(
        title=title or name,
        description=" + ".join(entry.title for entry in entries),
        source=part.origin.file.name,
        terms=tuple(terms),
        start=pretrainings.STAGE1 if pretrainings.PREDICTIONS in inputs else pretrainings.RANDOM,
        clips=2 if pretrainings.CLIPS in inputs else clips,
        part=part,
    )
    pretrainings.add_preset(name, method)


def view(
    name: str, *, backend: str, channels: int = 1, conda: str = "", gpu: bool = False
) -> Callable[[CodeT], CodeT]:
    """Register a view that is inferred from the video, with the function or class that computes it.

    Its encoder sees the stored bytes divided by 255. By default it has the sizes of rgb.

    Args:
        name: its name under ``views``; its settings are ``extraction.<name>``.
        backend: the name of this method, which is the view's default. See :func:`backend` for its code.
        channels: the number of channels of its pictures.
        conda: as in :func:`backend`.
        gpu: as in :func:`backend`.
    """

    def register(code: CodeT) -> CodeT:
        colours = _COLOURS[len(parts_of("view")) % len(_COLOURS)]
        _add("view", name, code, taken=[*REGISTRY, *TAKEN_NAMES, *_keys(Extraction), *_COMMANDS])
        entry = View(name, channels, mean=(0.0,) * channels, std=(1.0,) * channels, colours=colours)
        REGISTRY[name] = VIEWS[name] = entry
        # The section of a view's settings is made from this table, and needs the name of the default.
        BACKENDS[name] = {backend: Backend(name, backend, backend, "", LARGE_NETWORK)}
        return _add_backend(backend, name, conda, gpu, code)

    _check_name(name)
    _check_name(backend)
    return register


def backend(name: str, *, view: str, conda: str = "", gpu: bool = False) -> Callable[[CodeT], CodeT]:
    """Register another way to compute a view, as a value of ``extraction.<view>.backend``.

    A function maps an RGB frame, ``uint8`` (H, W, 3), to a ``uint8`` picture of any size, (h, w) or
    (h, w, channels). A subclass of ``view_extractors.base.Extractor`` gets batches of frames and can keep a
    state; flow and pose need one.

    For an environment of its own, start from a file in ``workflow/envs/``, which lists what CoCon needs
    there. The plugin's file is then run both in that environment and in CoCon's, so give such a backend its
    own file, and import its packages inside its functions.

    Args:
        name: its name in the settings; its own are ``extraction.<view>.<name>``.
        view: flow, mask, pose, or a view of a plugin.
        conda: the file of its conda environment, relative to the plugin, for runs with ``--sdm conda``.
        gpu: whether its jobs get a GPU if there is one.
    """
    _check_name(name)
    _check_choice("view", view, [known for known in VIEWS if known != PHOTOGRAPH])
    return partial(_add_backend, name, view, conda, gpu)


def protocol(name: str, *, title: str = "") -> Callable[[CodeT], CodeT]:
    """Register a classifier of frozen features, which ``evaluation.protocols`` can list.

    The function takes the features of the training videos (N, D), their classes (N,) from 0 to C - 1, and the
    features of the test videos (M, D). It returns probabilities (M, C). All are NumPy arrays.

    Args:
        name: its name in the settings; its own are ``evaluation.<name>``.
        title: its name in reports.
    """

    def register(code: CodeT) -> CodeT:
        part = _add("protocol", name, code, taken=_keys(Evaluation) | PROTOCOLS.keys())
        adapter = "cocon.evaluation.plugin:evaluate"
        PROTOCOLS[name] = Protocol(
            title or name, "top-1", "", adapter, source=part.origin.file.name, part=part
        )
        return code

    _check_name(name)
    return register


def dataset(name: str) -> Callable[[CodeT], CodeT]:
    """Register a function that lists videos, as a ``kind`` of data set.

    It takes the data set's folder ``videos``, and yields a dictionary for each video. Its keys are ``video``,
    the path below that folder; ``split``, which is train, validation or test, or a dictionary of these by
    the name of the split; and optionally ``label`` and ``group``.

    Args:
        name: the value of ``kind``; its settings are a section of this name in the data set.
    """

    def register(code: CodeT) -> CodeT:
        from cocon.datasets.plugin import source_of
        from cocon.datasets.registry import SOURCES

        part = _add("dataset", name, code, taken=[*SOURCES, *_keys(PluginDataset)])
        SOURCES[name] = source_of(part)
        return code

    _check_name(name)
    return register


def reader(name: str, *, suffixes: Sequence[str]) -> Callable[[CodeT], CodeT]:
    """Register a function that reads another format of tracks or sensors.

    It takes the path of a file, and returns a dictionary of equally long columns, or a ``DataFrame``. Their
    names mean what they would in a CSV file: ``time``, ``nose_x``, ``acc_x``. It returns None for a file that
    it leaves to the other readers. It has no settings.

    Args:
        name: its name in messages.
        suffixes: those of its files, such as ``[".c3d"]``.
    """

    def register(code: CodeT) -> CodeT:
        part = _add("reader", name, code, taken=())
        PARTS["reader", name] = replace(part, suffixes=tuple(suffix.lower() for suffix in suffixes))
        return code

    _check_name(name)
    if not suffixes or not all(re.fullmatch(r"\.\w+", suffix) for suffix in suffixes):
        raise ConfigError(f"the reader '{name}' needs a list of suffixes with one dot each, such as ['.c3d']")
    return register


def _add_backend(name: str, view: str, conda: str, gpu: bool, code: CodeT) -> CodeT:
    if VIEWS[view].content in ("vectors", "heatmaps") and not inspect.isclass(code):
        raise ConfigError(f"a backend of {view} is a subclass of Extractor, since one frame is not enough")
    taken = [*_keys(section_of_view(view)), *(known.name for known in BACKENDS[view].values() if known.path)]
    part = _add("backend", f"{view}/{name}", code, taken=[f"{view}/{word}" for word in taken])
    entry = Backend(
        view, name, f"from {part.origin.file.name}", "", LARGE_NETWORK, "auto" if gpu else "never", part=part
    )
    if conda:
        environment = part.origin.file.parent / conda
        if not environment.is_file():
            raise ConfigError(f"there is no conda environment {environment}")
        entry = replace(entry, environment=str(environment))
    BACKENDS[view][name] = entry
    return code


def _add(kind: Kind, name: str, code: Callable[..., Any], taken: Collection[str], **fields: Any) -> Part:
    """Note a new part. Only its own file may register it again, as when that is also imported."""
    origin = _origin()
    earlier = PARTS.get((kind, name))
    if earlier and earlier.origin.file != origin.file:
        raise ConfigError(f"{earlier.origin.file} has registered the {kind} '{name}' already", "rename one")
    if not earlier and name in taken:
        raise ConfigError(f"CoCon uses the name '{name}' itself", f"give your {kind} another one")
    PARTS[kind, name] = Part(kind, name, origin, code, section_from_signature(name, code, **fields))
    return PARTS[kind, name]


def _origin() -> Origin:
    """Return the place of the call that has led into this module."""
    frame = sys._getframe()
    while frame.f_globals is globals() and frame.f_back:
        frame = frame.f_back
    package = frame.f_globals.get("__package__") or ""
    return Origin(Path(frame.f_code.co_filename).resolve(), frame.f_lineno, package)


def _keys(section: type[Section]) -> set[str]:
    """Return the keys and attributes of a section, which would hide the settings of a part of that name."""
    return {*section.model_fields, *dir(section)}


def _check_name(name: object) -> None:
    if not isinstance(name, str):
        raise ConfigError("a part needs a name", 'write for instance @plugins.encoder("mine")')
    if not re.fullmatch(r"[a-z][a-z0-9_]{0,39}", name):
        hint = "use up to 40 of a-z, 0-9 and _, and begin with a letter"
        raise ConfigError(f"'{name}' cannot be the name of a part", hint)


def _check_choice(what: str, value: str, choices: Collection[str]) -> None:
    if value not in choices:
        raise ConfigError(f"{what} cannot be '{value}'", f"choose from {', '.join(choices)}")
