"""Inputs of rules that depend on the command line, and not only on the configuration."""

from cocon.timelines.workflow import events
from cocon.wiring.session import Session


def model_first(session: Session, dataset: str, pretraining: str) -> list[str]:
    """Return the inputs that let the model go before the probes of other encoders, after a changed table.

    At other times there are none, since they would repeat the probes that happened to finish first.
    """
    project = session.project
    if pretraining == session.config.recipe_of(dataset).evaluation.delivered:
        return []
    if f"model_{dataset}" not in session.request.targets:
        return []
    if not session.reruns.marker_if_changed(events.index_events(project, dataset)):
        return []
    return events.evaluated(project, dataset) + events.own_probes(project, dataset)
