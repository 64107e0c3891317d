"""Says which video has which labels, alike for training, evaluation and adaptation.

Begin with :mod:`~cocon.own.labels.reader`. Its two readers are in
:mod:`~cocon.own.labels.for_training` and :mod:`~cocon.own.labels.for_model`.
"""
