"""What the paper's recipes do differently from the authors' code, on purpose.

Their code is github.com/nishantrai18/cocon at the commit f8ffd8a. The report and docs/method.md show this
table, and the notice before a run and the summary point to it.
"""

from pathlib import Path
from typing import NamedTuple


class Difference(NamedTuple):
    """One difference: its topic, what each side does, why, and the authors' file that shows it."""

    topic: str
    ours: str
    theirs: str
    reason: str
    file: str


ON_PURPOSE = (
    Difference(
        topic="masks",
        ours="They show persons.",
        theirs="They show all countable things.",
        reason="The paper speaks of masks of humans.",
        file="process_data/src/extract_features.py",
    ),
    Difference(
        topic="threshold of the masks",
        ours="Detectron2 masks the persons whose score is 0.8 or more, so a frame without one is blank.",
        theirs="The mask is the softmax of the semantic branch, which no score of a detection touches.",
        reason="That branch cannot tell persons from other things. `confidence: things` gives their masks.",
        file="process_data/src/extract_features.py",
    ),
    Difference(
        topic="heatmaps",
        ours="A Gaussian is drawn around each stored keypoint.",
        theirs="The heatmaps of the detector are stored.",
        reason="Keypoints take little space, and every backend gives them.",
        file="process_data/src/extract_features.py",
    ),
    Difference(
        topic="frames of the detectors",
        ours="The detectors run on every frame, and all views show the same moment.",
        theirs="They run on every second frame, and mask and pose lag one frame behind rgb.",
        reason="The lag is a bug, and the mean of two frames shows a moving limb twice.",
        file="test/dataset_3d_lc.py",
    ),
    Difference(
        topic="scaling of frames",
        ours="Frames are scaled smoothly. A fixed crop of rgb or flow has 85 to 88 % of the height.",
        theirs="Crops are scaled by nearest neighbours, and have 88 or 93 % of the height on UCF101.",
        reason="Their scripts and their comments disagree on the size, and small frames load faster.",
        file="process_data/src/extract_frame.py",
    ),
    Difference(
        topic="source of the flow",
        ours="It is computed from the videos.",
        theirs="That of UCF101 and HMDB51 is read from images that their scripts do not make.",
        reason="Their settings are unknown; we assume TV-L1 at 256 px, clipped at the usual 20 px.",
        file="train/dataset_3d.py",
    ),
    Difference(
        topic="values of the flow",
        ours="They run from -1 to 1 in all training runs.",
        theirs="They run from -0.5 to 0.5. In fine-tuning, negative values wrap around to large ones.",
        reason="The wrapping is a bug, and batch norm removes the factor.",
        file="test/dataset_3d_lc.py",
    ),
    Difference(
        topic="random augmentations",
        ours="Colours change in a fixed order, and a resized crop that is too large is cut to the frame.",
        theirs="The order is random, and such a crop is drawn again.",
        reason="The ranges are the same, and one order lets a GPU change a whole batch at once.",
        file="utils/augmentation.py",
    ),
    Difference(
        topic="steps of pretraining",
        ours="The optimiser steps after every global batch.",
        theirs="It steps after three of four batches.",
        reason="Their condition for accumulating gradients is inverted.",
        file="train/model_trainer.py",
    ),
    Difference(
        topic="precision",
        ours="A GPU that has bfloat16 trains in that mixed precision, and with TF32.",
        theirs="All training is in float32.",
        reason="It saves time and memory. To turn it off, set `amp: off` under `pretraining` and "
        "`evaluation.finetune`, and `tf32: false` for each training under `jobs`.",
        file="train/model_trainer.py, test/test.py",
    ),
    Difference(
        topic="validation",
        ours="Pretraining holds out a tenth of the training videos. Fine-tuning tests its last epoch.",
        theirs="Test videos steer the learning rate of pretraining, and choose the best fine-tuned epoch.",
        reason="Test videos must not influence a result.",
        file="train/dataset_3d.py, test/test.py",
    ),
    Difference(
        topic="aggregator in fine-tuning",
        ours="It is trained.",
        theirs="It stays frozen.",
        reason="It is meant to be unfrozen after the first epoch, but by a name that matches nothing.",
        file="test/test.py",
    ),
    Difference(
        topic="dropout in fine-tuning",
        ours="It is 0.7.",
        theirs="Its default is 0.5.",
        reason="The paper says 0.7.",
        file="test/test.py",
    ),
    Difference(
        topic="milestones",
        ours="The learning rate of fine-tuning falls at each milestone.",
        theirs="It falls one epoch later.",
        reason="Their scheduler is given the epoch that has just ended.",
        file="test/test.py",
    ),
    Difference(
        topic="test windows",
        ours="They overlap by half, and the last one ends with the video.",
        theirs="On HMDB51 they overlap by a quarter. What remains after the last whole window is left out.",
        reason="Their comment says half, as on UCF101, and no part of a video should go unseen.",
        file="test/dataset_3d_lc.py",
    ),
)


def in_brief() -> list[str]:
    """Return the lines for a terminal that count the differences, and name a file that explains them."""
    this_file = Path(__file__).resolve()
    manual = this_file.parents[2] / "docs" / "method.md"
    file = manual if manual.is_file() else this_file  # an installed package has no manual
    if file.is_relative_to(Path.cwd()):
        file = file.relative_to(Path.cwd())
    return [f"{len(ON_PURPOSE)} deliberate differences from the authors' code: {file}"]
