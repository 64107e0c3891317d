"""The files in the folder ``events`` of results; a model has the classifiers under the same names."""

from pydantic import BaseModel, ConfigDict

EVALUATION, EVENTS, FAST_EVENTS = "events.json", "events.npz", "events_fast.npz"


class Record(BaseModel):
    """Base of what these files hold as JSON: immutable, and without NaN."""

    model_config = ConfigDict(frozen=True, allow_inf_nan=False)
