"""The names of the files in the results folder ``events``.

A saved model stores its classifiers under the same names.
"""

from pydantic import BaseModel, ConfigDict

#: The measured accuracy of the timelines.
EVALUATION = "events.json"
#: The classifier of time steps.
EVENTS = "events.npz"
#: The smaller classifier for fast predictions.
FAST_EVENTS = "events_fast.npz"


class Record(BaseModel):
    """Base class of the records that these files hold as JSON. They are immutable and refuse NaN."""

    model_config = ConfigDict(frozen=True, allow_inf_nan=False)
