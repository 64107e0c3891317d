"""Lists a data set of clips together with the files of their observed views."""

from collections.abc import Callable

from cocon.config.schema import Dataset
from cocon.datasets.frame_folders import reading_of
from cocon.datasets.listing import Listing
from cocon.datasets.manifest import TRAIN, Video
from cocon.errors import DatasetError
from cocon.own.partners.cameras import second_chunks, second_clip, without_second_videos
from cocon.own.partners.observed import observed_files, with_own_files


class PairedListing(Listing):
    """The lists of clips that have files of other modalities."""

    def second_videos_to_extract(self, settings: Dataset, name: str, videos: list[Video]) -> list[Video]:
        """Return what is extracted of a second camera, which takes opening the files of both."""
        files = self.second_videos[name]
        rate = settings.observed[name].rate
        with reading_of(settings).applied():
            return [second_clip(video, files[video.path], rate) for video in self.filmed_by(name, videos)]


def list_with_observed_views(settings: Dataset, list_clips: Callable[[Dataset], list[Video]]) -> Listing:
    """List the clips of a data set with the files of their observed views.

    Args:
        settings: the data set.
        list_clips: returns its clips.

    Raises:
        DatasetError: see :func:`observed_files`; or no training clip has a view.
    """
    with with_own_files(settings):
        videos = list_clips(settings)
        for name, folder in settings.second_cameras.items():
            videos = without_second_videos(videos, name, folder)
        observed, partners = observed_files(settings, videos, {video.label for video in videos})
    ranges = [video for video in videos if video.span]
    unfilmed = {}
    for name, files in partners.second_videos.items():
        filmed = second_chunks(ranges, files, settings.observed[name].rate)
        unfilmed[name] = {video.id for video in ranges} - {video.id for video in filmed}
    listing = PairedListing(
        videos, videos, videos, observed, partners.second_videos, partners.namings, unfilmed
    )
    _check_training_has_views(settings, listing)
    return listing


def _check_training_has_views(settings: Dataset, listing: Listing) -> None:
    observed = listing.observed
    training = [video for video in listing.videos if TRAIN in video.splits.values()] or listing.videos
    for name, view in settings.observed.items():
        if view.is_video:
            is_trained = bool(listing.filmed_by(name, training))
        else:
            is_trained = name in observed and any(video.id in observed[name].files for video in training)
        if not is_trained:
            raise DatasetError(
                f"no file of {view.files or name} belongs to a training clip such as {training[0].path.name}",
                f"give each file of the view '{name}' the name and the folders of its clip; images in a "
                f"clip's own folder need '{name}' in their names",
            )
