"""Today's reading of the data set of a stored result, with which the migration compares that result."""

from cocon.config.schema import Config
from cocon.workflow.project import Project

#: The project that was asked for last. A migration asks about many results, and a listing takes time.
_last: list[Project] = []


def project_of(config: Config) -> Project:
    """Return a project that lists the data sets of a configuration once, and without any review."""
    if not _last or _last[0].config is not config:
        _last[:] = [Project(config, look=False)]
    return _last[0]
