"""The student: a frozen MobileNetV3 with a keypoint head, distilled from other views. It needs only RGB.

This is our extension of the paper's idea. A small head on the network's feature maps learns, without any
label, to predict heatmaps of the stored poses or masks. A clip then has three views:

* ``mobilenet``: the feature maps of the frozen network, which need no distillation;
* ``mobilenet.parts``: these maps, pooled under the head's heatmaps;
* ``mobilenet.movement``: where the heatmaps lie, and the optical flow under them.

The network sees six whole frames of each 2.4 s, squeezed to 192 x 192 px, and the head divides a frame into
12 x 12 cells, so it cannot tell the parts of a small person apart. The flow is that of DIS at 96 px. Poses
are preferred as targets, since masks and flow are weaker ones. Nothing is distilled for recordings, or for a
cross-validation whose encoders are not pretrained in the project.

The shards of ``mobilenet`` hold frames, so that the network can be trained and run without the videos.
``network`` puts the head on ``mobilenet``, and ``teaching`` trains it on the ``targets``. ``runtime`` runs
the result without torch, and ``pooling`` and ``features`` turn its outputs into vectors.

The distillation takes about a minute of one core, and is kept or repeated as the pretraining is.
"""
