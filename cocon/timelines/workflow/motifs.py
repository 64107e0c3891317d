"""The job that finds the motifs of recordings whose table has no event."""

from cocon.config.schema import FolderDataset
from cocon.errors import ConfigError
from cocon.files import fingerprint
from cocon.timelines.motifs.names import read_motif_names
from cocon.timelines.motifs.result import MOTIFS
from cocon.timelines.workflow.events import instants_file, listed_recordings, views_of_steps
from cocon.versions import STAGES
from cocon.workflow.jobs import Job, changed_keys
from cocon.workflow.project import Project


def motif_files(project: Project, dataset: str) -> list[str]:
    """Return the result of :func:`motifs` as an input of other jobs, or nothing if there are no motifs."""
    if listed_recordings(project, dataset).motifs_to_find(project.config.datasets[dataset]):
        return [f"{project.paths.dataset(dataset)}/{MOTIFS}"]
    return []


def motifs(project: Project, dataset: str) -> Job:
    """Return the job that clusters the features of time steps, and fits a classifier of the clusters.

    Raises:
        ConfigError: the data set has no motifs.
        DatasetError: the table of their names has a fault.
    """
    section = project.config.datasets[dataset]
    listing = listed_recordings(project, dataset)
    count = listing.motifs_to_find(section)
    if not (count and isinstance(section, FolderDataset)):
        raise ConfigError(f"{dataset} has no motifs", "they need recordings without events, and --motifs K")
    files = {
        view: instants_file(project.paths, dataset, view) for view in views_of_steps(project.config, dataset)
    }
    inputs = {"instants": list(files.values())}
    names = read_motif_names(section.motif_names) if section.motif_names else {}
    depends = {
        "version": STAGES["motifs"],
        "views": sorted(files),
        # A key of its own would not be compared with a record that lacks it.
        "motifs": f"{count} with the names {fingerprint(names)[:8]}" if names else count,
        "groups": fingerprint(listing.groups),
    }
    # The command lists the data set only for its groups, to warn of a motif that one individual has alone.
    settings = changed_keys(section) if listing.groups else None
    return project.job(
        motif_files(project, dataset),
        f"motifs of {dataset}",
        inputs,
        depends,
        instants=[f"{view}={file}" for view, file in files.items()],
        motifs=count,
        motif_names=section.motif_names,
        dataset=settings,
    )
