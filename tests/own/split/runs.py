"""Lists small data sets as a run does."""

from typing import Any

from cocon.config.schema import FolderDataset
from cocon.datasets.listing import Listing
from cocon.datasets.registry import listing_of
from cocon.own.known.comparison import Comparison
from cocon.own.known.file_table import note_known_files


def dataset(**keys: Any) -> FolderDataset:
    usual = {"kind": "folder", "recipe": "small", "shards": 1, "videos": "videos"}
    return FolderDataset.model_validate(usual | keys)


def run(settings: FolderDataset) -> Listing:
    """List a data set, and note its files as a run does."""
    listing = listing_of(settings)
    if settings.known_files:
        note_known_files(Comparison.of(settings, listing), listing, settings.known_files.parent)
    return listing
