"""The student: a frozen MobileNetV3 that the other views teach where to look. It needs only RGB frames.

This is our extension of the paper's idea. A small head on the network's maps learns, without any label, to
predict heatmaps of the stored poses or masks. A clip then has three views:

* ``mobilenet``: the maps of the frozen network, which need no teaching;
* ``mobilenet.parts``: these maps, pooled under the head's heatmaps;
* ``mobilenet.movement``: where the heatmaps lie, and the optical flow under them.

The shards of ``mobilenet`` hold pictures, so that the network can be taught and run without the videos.
``network`` puts the head on ``mobilenet``, and ``teaching`` trains it on the ``targets``. ``runtime`` runs
the result without torch, and ``pooling`` and ``features`` turn what it finds into vectors.
"""
