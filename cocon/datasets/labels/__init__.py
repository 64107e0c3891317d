"""Says which video has which labels, alike for training, evaluation and adaptation.

Begin with :mod:`~cocon.datasets.labels.reader`. Its two readers are in
:mod:`~cocon.datasets.labels.for_training` and :mod:`~cocon.datasets.labels.for_model`.
"""
