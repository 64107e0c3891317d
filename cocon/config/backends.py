"""The backends of mask and pose that were chosen for a data set, stored in its ``backends.yaml``.

:mod:`cocon.workflow.backend_choice` makes the choice once, by what the machine can run. From then on it is
read from here, so that another machine does not extract the views again. A recipe that names a backend
overrides it.
"""

from pathlib import Path

import yaml

from cocon.config.reading import read_file
from cocon.config.schema import Config, Extraction
from cocon.errors import CoConError, ConfigError
from cocon.files import write_text
from cocon.registry.backends import BACKENDS

FILE = "backends.yaml"
_COMMENT = "# The backends of this dataset, unless its recipe names others. A change extracts again.\n"
#: The backends that a public data set gets where they can run, by view.
GPU_BACKENDS = {"mask": "detectron2", "pose": "mmpose"}
#: The schema's defaults, which run anywhere.
LIGHT_BACKENDS: dict[str, str] = {view: getattr(Extraction(), view).backend for view in GPU_BACKENDS}


def unconfigured_views(config: Config, dataset: str) -> list[str]:
    """Return the views whose backend the data set's recipe leaves open.

    A recipe that sets options of the light backend, as ``small`` does, has decided for that backend.
    """
    extraction = config.written_recipe_of(dataset).extraction
    return [
        view
        for view, light in LIGHT_BACKENDS.items()
        if getattr(extraction, view).model_fields_set.isdisjoint({"backend", light})
        and view not in config.datasets[dataset].precomputed
    ]


def stored_backends(config: Config, dataset: str) -> dict[str, str] | None:
    """Return the backends by view that a data set is bound to, or None if they can still be chosen.

    Encoders should be evaluated on views like those that they were trained on, so data sets that are linked
    by ``pretrain_on`` follow whichever began first. One that began without a choice gives an empty mapping.
    Until masks or poses exist, a repaired GPU ends the choice of the light backends, and ``device: cpu`` that
    of the others.

    Raises:
        CoConError: a file that stores the choice is damaged.
    """
    source = config.trained_on(dataset)
    linked = [name for name in config.datasets if config.trained_on(name) == source]
    folders = [config.results / config.owner_of_shards(name) for name in (dataset, source, *linked)]
    for folder in filter(_has_begun, folders):
        return _read(folder / FILE) if (folder / FILE).exists() else {}
    if dataset in config.made.backends:  # a run is repeated
        return config.made.backends[dataset]
    for folder in folders:
        if (folder / FILE).exists():
            backends = _read(folder / FILE)
            if not backends.items() <= LIGHT_BACKENDS.items() and config.device != "cpu":
                return backends
    return None


def apply_stored_backends(config: Config, *, lenient: bool = False) -> None:
    """Give every data set its stored backends; with ``lenient``, a damaged file only sets it aside."""
    for dataset in list(config.datasets):
        if dataset not in config.datasets or not (views := unconfigured_views(config, dataset)):
            continue
        try:
            stored = stored_backends(config, dataset) or {}
        except CoConError as error:
            if not lenient:
                raise
            config.set_aside(f"datasets.{dataset}", error)
            continue
        config.chosen_backends[dataset] = {view: stored[view] for view in views if view in stored}


def store_backends(config: Config, dataset: str) -> None:
    """Store the choice for a data set that is about to extract its first masks or poses."""
    folder = config.results / dataset
    views = [*config.views_of(dataset).of_video, *config.views_of(dataset).extracted_for_others]
    if _has_begun(folder) or GPU_BACKENDS.keys().isdisjoint(views):
        return
    backends = dict(config.chosen_backends.get(dataset, {}))
    if config.datasets[dataset].published:
        # Whoever began with config/detectron2_mmpose.yaml need not name that file in every later run.
        for view, backend in GPU_BACKENDS.items():
            if getattr(config.recipe_of(dataset).extraction, view).backend == backend:
                backends[view] = backend
    if backends:
        write_text(folder / FILE, _COMMENT + yaml.safe_dump(backends))
    else:  # the recipe has overruled a choice that extracted nothing
        (folder / FILE).unlink(missing_ok=True)


def _has_begun(folder: Path) -> bool:
    """Return whether a data set has masks or poses."""
    # Shards on S3 leave only their records here.
    traces = [folder / parent / view for parent in ("shards", "made/shards") for view in GPU_BACKENDS]
    return any(trace.exists() for trace in traces)


def _read(file: Path) -> dict[str, str]:
    document, _ = read_file(file, str(file))
    known = [(view, backend) for view in GPU_BACKENDS for backend in BACKENDS[view]]
    if not isinstance(document, dict) or not all(entry in known for entry in document.items()):
        raise ConfigError(
            f"{file} does not name backends of mask and pose",
            "write lines like `mask: detectron2`; `view-extractors backends` lists the names",
        )
    return document
