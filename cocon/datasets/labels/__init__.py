"""Says which video has which labels, alike for training, evaluation and adaptation.

Begin with :class:`~cocon.datasets.labels.reader.LabelReader`, through which every command reads them.
"""

from typing import TYPE_CHECKING

from cocon.compat.names import in_module

if not TYPE_CHECKING:
    __getattr__ = in_module(__name__)
