"""Says which video has which labels, alike for training, evaluation and adaptation.

Begin with :class:`~cocon.datasets.labels.reader.LabelReader`, through which every command reads them.
"""
