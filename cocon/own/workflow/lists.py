"""Compares the lists of a user's data set with the last run, and tells which test clips were seen."""

import contextlib
import logging
from base64 import b64decode, b64encode
from collections.abc import Collection, Sequence
from functools import cache

import numpy as np

from cocon.config.schema import Config, Dataset, FolderDataset
from cocon.datasets.frame_folders import reading_of, review_numbering
from cocon.datasets.known.ledger import knows_its_files, read_known_files
from cocon.datasets.listing import Listing
from cocon.datasets.manifest import TEST, TRAIN, videos_of
from cocon.datasets.splits import role_in
from cocon.errors import DatasetError
from cocon.own.known.comparison import Comparison
from cocon.own.known.file_table import note_known_files
from cocon.own.known.refusals import refuse_former_names
from cocon.own.split.account import groups_in_words
from cocon.own.split.contents import Contents
from cocon.own.split.seen import Relatives
from cocon.own.workflow.moved_folder import follow_moved_folder
from cocon.registry.forms import CLIPS
from cocon.text.messages import report
from cocon.text.terminal import printable
from cocon.workflow.records.lists import VideoLists
from cocon.workflow.records.times import ResultTimes

log = logging.getLogger(__name__)


class OwnLists(VideoLists):
    """The lists of all data sets, among which a user's may change between runs.

    Attributes:
        comparisons: for each listed data set that has noted its files, how these have changed since then.
        listed: the settings of each folder that the plan has needed a list of.
    """

    def __init__(self, config: Config, look: bool = True) -> None:
        super().__init__(config, look)
        self.comparisons: dict[str, Comparison] = {}
        self.listed: dict[str, FolderDataset] = {}
        self._relatives = cache(self._find_relatives)

    def _review(self, dataset: str, listing: Listing) -> None:
        settings = self.config.datasets[dataset]
        self._compare(dataset, listing)
        super()._review(dataset, listing)
        if isinstance(settings, FolderDataset):
            self.listed[dataset] = settings
        if line := groups_in_words(listing.rows):
            report(log, printable(line))
        for view, files in listing.second_videos.items():
            review_numbering(settings, list(files.values()), view)
        if settings.observed and settings.form == CLIPS:
            _review_observed_views(settings, listing)

    def _compare(self, dataset: str, listing: Listing) -> None:
        settings = self.config.datasets[dataset]
        if knows_its_files(settings) and read_known_files(settings).last:  # a first dry run reads no file
            comparison = Comparison.of(settings, listing)
            refuse_former_names(comparison)
            self.comparisons[dataset] = comparison

    def note_files(self, dataset: str, times: ResultTimes) -> None:
        """Store the notes on the videos, and let the manifests follow their folder if that has moved."""
        comparison = self.comparisons.get(dataset)
        if comparison and comparison.today.folder != comparison.former.folder:
            follow_moved_folder(self.config.results / dataset, self.listing(dataset), times)
        super().note_files(dataset, times)

    def note_uses(self, dataset: str) -> None:
        """Store what each file of a folder that has been :attr:`listed` is used for."""
        settings = self.listed[dataset]
        listing = self.listing(dataset)
        with reading_of(settings).applied():
            comparison = self.comparisons.get(dataset) or Comparison.of(settings, listing)
            note_known_files(comparison, listing, self.config.results / dataset)

    def _find_relatives(self, dataset: str, source: str) -> Relatives:
        """Return the relation among the clips of a data set, and those that its encoders are from."""
        videos = self.videos(dataset)
        if source == dataset:
            return Relatives(self.config.datasets[dataset], videos)
        return Relatives(None, [*videos, *self.pretrained(source)])

    def _held_out(self, dataset: str, split: str) -> set[str]:
        """Return the ids of the test clips, and of whatever is, copies or shares a file with one.

        A pseudo-split has those of all splits.
        """
        videos = self.videos(dataset)
        splits = [split] if split in self.splits(dataset) else self.splits(dataset)
        tested = [video for video in videos if video.label and TEST in map(video.splits.get, splits)]
        untrained = [video for video in videos if any(video.splits.get(name) != TRAIN for name in splits)]
        return {video.id for video in self._relatives(dataset, dataset).among(untrained, tested)}

    def copies_of_training(self, dataset: str, split: str) -> set[str]:
        """Return the ids of the other clips that copy or share a file with those that are pretrained on."""
        videos = self.pretrained(dataset)
        trained = [video for video in videos if role_in(video, split) == TRAIN]
        others = [video for video in videos if role_in(video, split) != TRAIN]
        return {video.id for video in self._relatives(dataset, dataset).among(others, trained)}

    def digests(self, dataset: str) -> dict[str, str]:
        """Return, by id, a text by which the copies of each clip are recognised after its file has gone."""
        digests = self._whole_clips(dataset).digests()
        return {
            name: b64encode(digest_G.astype("<f2").tobytes()).decode() for name, digest_G in digests.items()
        }

    def copies_of_digests(self, dataset: str, digests: Sequence[str], ids: Collection[str]) -> set[str]:
        """Return those of some ids whose clip is a copy of one with any of these :meth:`digests`."""
        digests_ND = [np.frombuffer(b64decode(text), "<f2") for text in digests]
        return self._whole_clips(dataset).copies_of(digests_ND, ids)

    def _whole_clips(self, dataset: str) -> Contents:
        videos = [video for video in self.videos(dataset) if not video.span]
        return Contents(self.config.datasets[dataset], videos)

    def _seen_clips(self, dataset: str, *, pretrained: bool) -> dict[str, set[str]]:
        """Return, by split, the ids of the test clips that the classifiers have seen in any view.

        With ``pretrained``, also of those that the encoders have.
        """
        videos = self.videos(dataset)
        source = self.config.trained_on(dataset)
        seen = {}
        for split in self.splits(dataset):
            tested = videos_of(videos, split, TEST, labelled=True)
            relatives = self._relatives(dataset, dataset).among(tested, videos_of(videos, split, TRAIN))
            with contextlib.suppress(DatasetError):  # encoders can be evaluated without their videos
                if pretrained:
                    learned = self._pretrained_for(dataset, split)
                    relatives += self._relatives(dataset, source).among(tested, learned)
            seen[split] = {video.id for video in relatives}
        return seen


def _review_observed_views(settings: Dataset, listing: Listing) -> None:
    from cocon.own.partners.review import describe_pairing, doubts_about_pairing  # it loads all readers

    for name in settings.observed:
        for line in describe_pairing(name, settings, listing):
            report(log, printable(line))
        for doubt in doubts_about_pairing(name, settings, listing):
            log.warning("%s", printable(doubt))
