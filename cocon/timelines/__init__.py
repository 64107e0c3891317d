"""Timelines: what happens when in long recordings. It extends the pipeline, which never imports it.

Begin at ``plugin``, which adds ``workflow``, ``commands`` and ``report`` to the pipeline's tables.
The other packages follow the data:

* ``annotations`` reads the files of annotation tools, and ``recordings`` makes a data set of them.
* ``features`` describes each time step, with the encoders that the pipeline has pretrained.
* ``classifier`` learns the events from these, and ``evaluation`` measures it on held-out time.
* ``motifs`` finds classes where there are no labels, and ``marking`` chooses the excerpts to annotate.
* ``prediction`` scores and checks new recordings for :mod:`cocon.inference`.
"""
