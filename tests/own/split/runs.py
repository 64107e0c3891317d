"""Lists small data sets as a run does."""

from typing import Any

from cocon.config.schema import FolderDataset
from cocon.datasets.known.ledger import Ledger, knows_its_files, write_ledger
from cocon.datasets.listing import Listing
from cocon.datasets.registry import listing_of
from cocon.own.known.comparison import Comparison
from cocon.own.known.file_table import note_file_rows


def dataset(**keys: Any) -> FolderDataset:
    usual = {"kind": "folder", "recipe": "small", "shards": 1, "videos": "videos"}
    return FolderDataset.model_validate(usual | keys)


def run(settings: FolderDataset) -> Listing:
    """List a data set, and note its files as a run does."""
    listing = listing_of(settings)
    note_file_rows(settings, listing)
    if knows_its_files(settings) and settings.known_files:
        write_ledger(settings.known_files, Ledger(files=Comparison.of(settings, listing).today))
    return listing
