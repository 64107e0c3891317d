"""Names shortcuts: properties of the files, and cameras, that give a class away without its action.

Axes: N clips, D numbers that describe a property.
"""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence

import numpy as np

from cocon.classifiers.folds import held_out_rows
from cocon.datasets.labelled_split import Split
from cocon.datasets.manifest import Video
from cocon.datasets.splits import sorted_by_hash
from cocon.evaluation.audit import ADVICE_ON_PROPERTIES, ADVICE_ON_SOURCES
from cocon.evaluation.duplicates import spaced_frames
from cocon.evaluation.file_properties import FileProperties
from cocon.evaluation.sources import background_of, cameras_of, sources_of_one_class
from cocon.grouping import grouped
from cocon.registry.views import PHOTOGRAPH, view_named
from cocon.shards import ShardSet
from cocon.text.terminal import printable
from cocon.text.words import listed
from cocon.video.reading import Reading

#: A larger data set is judged by a sample of so many clips, which its classes share equally.
_MOST_CLIPS = 2000
#: A property gives a class away if it recognises the first share of its clips, and takes no more than the
#: second share of the others for it.
_RECALL = 0.75
_FALSE_ALARMS = 0.1
#: The probability that any class and property of a data set get that far by chance.
_CHANCE = 0.01
#: So many sources are named.
_MOST_SOURCES = 3


def find_shortcuts(shards: ShardSet, videos: Sequence[Video], split: Split) -> list[str]:
    """Return a sentence with advice on each shortcut among the labelled clips of a split.

    Args:
        shards: those of one view. Cameras are told apart in rgb only, and tracks and sensors are not judged.
        videos: the rows of the manifest.
        split: both its training and its test clips count.

    Raises:
        ShardError: A frame is damaged.
    """
    if view_named(shards.view).is_observed:
        return []
    labels = _sampled_labels(shards, split)
    if len(set(labels.values())) < 2:
        return []
    sample = [video for video in videos if video.id in labels]
    with Reading.of(shards.shards[0].parameters).applied():
        properties = {video.id: FileProperties.of(video.path, shards.videos[video.id]) for video in sample}
    groups = {video.id: video.group or video.id for video in sample}
    telling = telling_properties(properties, labels, groups)
    sentences = [_about_properties(telling)] if telling else []
    told_by_format = {label for name in telling.keys() - {"length"} for label in telling[name]}
    named = {clip for clip, label in labels.items() if label in told_by_format}
    about_sources = []
    for source, clips in _sources(shards, properties, labels):
        if named.isdisjoint(clips):
            named.update(clips)
            about_sources.append(_about_source(source, clips, labels[clips[0]]))
    return list(map(printable, sentences + about_sources[:_MOST_SOURCES]))


def _sampled_labels(shards: ShardSet, split: Split) -> dict[str, str]:
    """Return the classes of the clips that have frames, or of a sample that keeps those of rare classes."""
    numbers = {**split.train, **split.test}
    stored = sorted_by_hash(list(filter(shards.has, numbers)), "shortcuts")
    clips_by_class = grouped(stored, lambda clip: split.classes[numbers[clip]])
    most = _MOST_CLIPS // len(split.classes) if len(numbers) > _MOST_CLIPS else _MOST_CLIPS
    return {clip: label for label, clips in clips_by_class.items() for clip in clips[:most]}


def telling_properties(
    properties: Mapping[str, FileProperties], labels: Mapping[str, str], groups: Mapping[str, str]
) -> dict[str, list[str]]:
    """Return the classes that each property alone recognises in held-out groups. Arguments are by clip."""
    formats = {clip: file.format for clip, file in properties.items() if file.format}
    codecs = sorted({file.codec for file in formats.values()})
    descriptions: dict[str, dict[str, Sequence[float]]] = {
        "frame size": {clip: [file.width, file.height] for clip, file in formats.items()},
        "frame rate": {clip: [file.rate] for clip, file in formats.items()},
        "length": {clip: [round(file.seconds, 1)] for clip, file in properties.items()},
        "codec": {clip: [file.codec == codec for codec in codecs] for clip, file in formats.items()},
    }
    telling = defaultdict(list)
    for name, by_clip in descriptions.items():
        if len(set(map(tuple, by_clip.values()))) < 2:
            continue
        x_ND = np.array(list(by_clip.values()), float)
        labels_N = np.array([labels[clip] for clip in by_clip])
        folds = held_out_rows(labels_N.tolist(), [groups[clip] for clip in by_clip])
        classes = np.unique(labels_N).tolist()
        chance = _CHANCE / (len(descriptions) * len(classes))
        for label in classes:
            if _is_recognised(x_ND, labels_N == label, folds, chance):
                telling[name].append(label)
    return dict(telling)


def _is_recognised(
    x_ND: np.ndarray, in_class_N: np.ndarray, folds: Sequence[np.ndarray], chance: float
) -> bool:
    """Return whether a small tree finds a class in the rows of each fold, at a p-value below ``chance``."""
    from scipy.stats import hypergeom
    from sklearn.tree import DecisionTreeClassifier  # not at the top: most commands need no extra

    predicted_N = np.zeros_like(in_class_N)
    for held_out in folds:
        training = np.setdiff1d(np.arange(len(x_ND)), held_out)
        if len(training):
            tree = DecisionTreeClassifier(max_depth=3, class_weight="balanced", random_state=0)
            tree.fit(x_ND[training], in_class_N[training])
            predicted_N[held_out] = tree.predict(x_ND[held_out])
    members = in_class_N.sum()
    hits = (predicted_N & in_class_N).sum()
    false_alarms = predicted_N.sum() - hits
    # Among many classes, even a small share of the others would outnumber the hits.
    if hits < _RECALL * members or false_alarms > min(hits, _FALSE_ALARMS * (len(x_ND) - members)):
        return False
    return bool(hypergeom.sf(hits - 1, len(x_ND), members, predicted_N.sum()) < chance)


def _sources(
    shards: ShardSet, properties: Mapping[str, FileProperties], labels: Mapping[str, str]
) -> Iterator[tuple[str, list[str]]]:
    """Yield each source of a single class, in words and with its clips."""
    formats = {clip: file.format for clip, file in properties.items() if file.format}
    for clips in sources_of_one_class(formats, labels):
        yield f"one file format ({formats[clips[0]]})", clips
    if shards.view == PHOTOGRAPH:
        backgrounds = {clip: background_of(spaced_frames(shards, clip)) for clip in properties}
        for clips in sources_of_one_class(cameras_of(backgrounds), labels):
            yield "one camera or scene", clips


def _about_properties(telling: Mapping[str, Sequence[str]]) -> str:
    names_by_classes = grouped(telling, lambda name: listed(telling[name], 3))
    findings = "; ".join(
        f"the {' or the '.join(names)} alone gives away {classes}"
        for classes, names in names_by_classes.items()
    )
    return (
        f"The files have a shortcut: in held-out groups, {findings}. The model may have learned how the "
        f"clips were made, and the accuracy is then too high. {ADVICE_ON_PROPERTIES}"
    )


def _about_source(source: str, clips: Sequence[str], label: str) -> str:
    return (
        f"{len(clips):,} clips of {source}, such as {clips[0]}, all have the class '{label}', so the model "
        f"may give it to whatever that camera shows. {ADVICE_ON_SOURCES}"
    )
