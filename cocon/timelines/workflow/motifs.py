"""The job that finds the motifs of recordings whose table has no event."""

from cocon.config.schema import Dataset, FolderDataset
from cocon.datasets.registry import Listing
from cocon.errors import ConfigError
from cocon.files import fingerprint
from cocon.timelines.motifs.result import MOTIFS
from cocon.timelines.workflow.events import views_of_steps
from cocon.versions import STAGES
from cocon.workflow.jobs import Job, changed_keys
from cocon.workflow.project import Project

#: New projects get this number of motifs. The report has a colour for each of them.
USUAL_MOTIFS = 12


def motifs_to_find(section: Dataset, listing: Listing) -> int:
    """Return the number of motifs that a data set gets: 0 for clips, and as soon as there are events."""
    if isinstance(section, FolderDataset) and section.untrimmed and not listing.has_events:
        return section.motifs or 0
    return 0


def motif_files(project: Project, dataset: str) -> list[str]:
    """Return the result of :func:`motifs` as an input of other jobs, or nothing if there are no motifs."""
    if motifs_to_find(project.config.datasets[dataset], project.lists.listing(dataset)):
        return [f"{project.paths.dataset(dataset)}/{MOTIFS}"]
    return []


def motifs(project: Project, dataset: str) -> Job:
    """Return the job that clusters the features of time steps, and fits a classifier of the clusters.

    Raises:
        ConfigError: the data set has no motifs.
    """
    section = project.config.datasets[dataset]
    listing = project.lists.listing(dataset)
    count = motifs_to_find(section, listing)
    if not (count and listing.untrimmed):
        raise ConfigError(f"{dataset} has no motifs", "they need recordings without events, and --motifs K")
    groups = listing.untrimmed.groups
    files = {view: project.paths.instants(dataset, view) for view in views_of_steps(project.config, dataset)}
    return project.job(
        motif_files(project, dataset),
        f"motifs of {dataset}",
        {"instants": list(files.values())},
        {"version": STAGES["motifs"], "views": sorted(files), "motifs": count, "groups": fingerprint(groups)},
        instants=[f"{view}={file}" for view, file in files.items()],
        motifs=count,
        dataset=changed_keys(section) if groups else None,
    )
