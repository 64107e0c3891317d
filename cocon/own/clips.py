"""Lists a data set of clips with all that only a user's data has: other modalities, copies, a later test."""

from dataclasses import replace

from cocon.config.schema import Dataset, FolderDataset
from cocon.datasets import registry
from cocon.datasets.listing import Listing


def list_clips(settings: Dataset) -> Listing:
    """List the clips of a data set, as :func:`cocon.datasets.registry.list_clips` does for a public one."""
    if not (settings.observed or isinstance(settings, FolderDataset)):
        return registry.list_clips(settings)
    # These load all readers.
    from cocon.own.known.set_aside import set_aside_of
    from cocon.own.partners.paired import list_with_observed_views
    from cocon.own.split.seen import Relatives, keep_out_of_training

    if settings.observed:
        listing = list_with_observed_views(settings, registry.checked_clips)
    else:
        listing = registry.list_clips(settings)
    if isinstance(settings, FolderDataset):
        keep_out_of_training(Relatives(settings, listing.videos), listing.videos)
    return replace(listing, set_aside=set_aside_of(settings, listing.videos))
