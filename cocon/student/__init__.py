"""The student: a frozen MobileNetV3 with a keypoint head, distilled from other views. It needs only RGB.

This is our extension of the paper's idea. A small head on the network's feature maps learns, without any
label, to predict heatmaps of the stored poses or masks. A clip then has three views:

* ``mobilenet``: the feature maps of the frozen network, which need no distillation;
* ``mobilenet.parts``: these maps, pooled under the head's heatmaps;
* ``mobilenet.movement``: where the heatmaps lie, and the optical flow under them.

The shards of ``mobilenet`` hold frames, so that the network can be trained and run without the videos.
``network`` puts the head on ``mobilenet``, and ``teaching`` trains it on the ``targets``. ``runtime`` runs
the result without torch, and ``pooling`` and ``features`` turn its outputs into vectors.
"""
