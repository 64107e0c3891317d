"""The time step at which tracks and sensors are stored."""

from cocon.registry.forms import CLIPS
from cocon.workflow.project import Project

#: The assumed frame rate of videos that are stored with all their frames.
_USUAL_FPS = 30


def time_step(project: Project, dataset: str) -> float:
    """Return the seconds between two time steps. Those of clips take the place of stored frames."""
    recipe = project.config.recipe_of(dataset)
    if project.config.datasets[dataset].form == CLIPS:
        return 1 / (recipe.extraction.fps or _USUAL_FPS)
    return recipe.evaluation.time_step
