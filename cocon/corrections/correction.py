"""What a correction is: a mended fault, and a test of whether it has touched a stored result."""

from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from cocon.config.schema import Config, Dataset
from cocon.datasets.manifest import Video, read_manifest
from cocon.errors import CoConError
from cocon.files.checked import read_object
from cocon.migrations.releases import number


@dataclass(frozen=True)
class StoredResult:
    """A finished result of a project that is being upgraded.

    Attributes:
        config: the project's settings.
        dataset: the name of the result's data set.
        name: its path below the data set's results, such as ``shards/rgb/00000.h5``.
        made_with: the settings in its record by dotted key, as its release has written them. Among them is
            the ``version`` of its stage.
        release: the release with which the data set was begun. The result may be of a later one.
    """

    config: Config
    dataset: str
    name: str
    made_with: Mapping[str, Any]
    release: str

    @property
    def path(self) -> Path:
        """The result's file or folder. A shard in a bucket is not there."""
        return self.config.results / self.dataset / self.name

    def document(self, name: str = "") -> dict[str, Any]:
        """Return its JSON content, or that of a file in its folder; nothing if that is missing or damaged."""
        with suppress(OSError, ValueError):
            return read_object(self.path / name)
        return {}

    def listed_videos(self) -> dict[str, Video]:
        """Return the videos of the last run by id; none if their table is lost."""
        with suppress(CoConError):
            videos = read_manifest(self.config.results / self.dataset / "manifest.csv")
            return {video.id: video for video in videos}
        return {}

    @property
    def section(self) -> Dataset:
        """The settings of its data set."""
        return self.config.datasets[self.dataset]

    def began_before(self, release: str) -> bool:
        """Return whether its data set was begun before a release, and so has had the earlier behaviour."""
        return number(self.release) < number(release)


@dataclass(frozen=True)
class Correction:
    """A fault that has been mended.

    Attributes:
        name: what a project stores once it has been examined, which happens only once. It never changes.
        reason: what was wrong, which the plan prints after the name of the result.
        touches: whether the fault has touched a result. The jobs that read the result follow by themselves.
    """

    name: str
    reason: str
    touches: Callable[[StoredResult], bool]
