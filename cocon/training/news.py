"""The lines of a pretraining's log that say whether it learns. The workflow repeats them on the terminal."""

import re

_NEWS = re.compile(r"^(?P<warning>warning: )?[^:\n]*: (?P<text>after epoch \d+ of \d+, .*)\n", re.M)


def as_news(epoch: int, epochs: int, text: str) -> str:
    """Return a message about the encoders after an epoch, in the form that :func:`news_in` finds."""
    return f"after epoch {epoch} of {epochs}, {text}"


def news_in(log: str) -> list[tuple[str, bool]]:
    """Return each such message in the whole lines of a log, and whether it is a warning."""
    return [(match["text"], bool(match["warning"])) for match in _NEWS.finditer(log)]
