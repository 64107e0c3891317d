"""The one description of a computation, under which its results and its chunks are kept."""

from collections.abc import Iterable
from dataclasses import asdict, dataclass
from typing import Any, Self

from cocon.files import fingerprint
from cocon.inference.views.features import FeatureExtractor
from cocon.migrations.answers import corrected_labels
from cocon.training.source_code import extraction_code


@dataclass(frozen=True)
class Computation:
    """All that a result depends on besides its video. How a file is read belongs to the video.

    Attributes:
        task: JSON-like; identifies the weights, and what is computed with them.
        plugins: the hashes of the plugins that read files and extract views.
        corrections: the mended faults that have changed the answers of the model. The release itself does
            not count, so an upgrade computes nothing else again.
    """

    task: Any
    plugins: tuple[str, ...] = ()
    corrections: tuple[str, ...] = ()

    @classmethod
    def of(cls, task: Any, features: FeatureExtractor, classified: Iterable[str] = ()) -> Self:
        """Describe a task whose features come from this extractor. ``classified`` are the views it labels."""
        code = extraction_code(features.extraction, readers=True)
        # Only the hashes count, since the files of plugins may move.
        plugins = sorted(digest for name, digest in code.items() if name != "release")
        return cls(task, tuple(plugins), (*features.corrections, *corrected_labels(classified)))

    @property
    def key(self) -> str:
        """A fingerprint of all fields."""
        return fingerprint(asdict(self))
