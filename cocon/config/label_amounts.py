"""How many training labels an evaluation may use; :mod:`cocon.datasets.few_labels` draws them."""

import re
from typing import Annotated, Any, Final

from pydantic import BeforeValidator

ALL: Final = "all"


def parse_labels(value: Any) -> str:
    """Return an amount of labels in its one spelling: "3" per class, "10%" of each class, or "all".

    Raises:
        ValueError: it is none of these.
    """
    text = str(value).strip()
    if text == ALL:
        return ALL
    if text.isdecimal() and int(text) > 0:
        return str(int(text))
    share = re.fullmatch(r"(\d+(?:\.\d+)?)\s*%", text)
    if share and 0 < float(share[1]) <= 100:
        return ALL if float(share[1]) == 100 else f"{float(share[1]):g}%"
    raise ValueError(f"'{text}' is no amount of labels: write a number per class (3), a share (10%), or all")


#: An amount of labels, see :func:`parse_labels`.
Labels = Annotated[str, BeforeValidator(parse_labels)]
