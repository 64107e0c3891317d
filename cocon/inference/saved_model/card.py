"""The card of a model, in Markdown."""

from collections.abc import Mapping, Sequence
from statistics import mean

from cocon.classifiers.costs import COST_IN_WORDS, DELIVERED, FAST, cost_of
from cocon.evaluation.accuracy_table import Accuracy
from cocon.evaluation.by_class import ByClass
from cocon.evaluation.class_tables import THRESHOLD_NOTE, class_table, threshold_table
from cocon.evaluation.headline import Headline
from cocon.evaluation.metrics import TRADEOFFS, Result
from cocon.evaluation.summary import Summary
from cocon.export.card import labels_used
from cocon.features.clips.selection import stored_views
from cocon.grouping import lists_by_key
from cocon.inference.saved_model.config import Finetuned, ModelConfig
from cocon.inference.saved_model.networks import Network, networks_of
from cocon.registry.parts import PARTS
from cocon.registry.pretrainings import RANDOM
from cocon.registry.published_models import published_model
from cocon.registry.views import (
    ENSEMBLE,
    ENSEMBLE_LOCAL,
    ENSEMBLE_PUBLISHED,
    ENSEMBLE_TRAINED,
    MOBILENET,
    MOVEMENT,
    TAUGHT_VIEWS,
    by_origin,
    shards_of,
    view_named,
)
from cocon.text.terminal import escaped_markdown as _text
from cocon.text.words import counted
from cocon.timelines.evaluation.result import Evaluation, Unmeasured
from cocon.timelines.evaluation.summary import (
    caveat,
    class_tables,
    held_out_in_words,
    overview,
)
from cocon.timelines.motifs.result import NO_ACCURACY, Motifs
from cocon.training.network_file import EncoderInfo


def model_card(
    config: ModelConfig,
    encoders: Sequence[EncoderInfo],
    weights: Mapping[str, float],
    summary: Summary | None,
    fast: Sequence[str] = (),
    timelines: Evaluation | Unmeasured | None = None,
    motifs: Motifs | None = None,
    onnx_fault: str = "",
    training_views: Sequence[str] = (),
    teachers: Sequence[str] = (),
    cuts: Sequence[str] = (),
) -> str:
    """Return the text of the model's ``README.md``.

    Args:
        config: the model.
        encoders: the metadata of its trained views.
        weights: the shares of the views that it needs.
        summary: the evaluation of clips, if there was one.
        fast: the views of its fast classifier, if it has one.
        timelines: the evaluation of a model of untrimmed recordings.
        motifs: what a model of recordings without labels has found.
        onnx_fault: why the encoders could not be written as ONNX.
        training_views: the views that only took part in pretraining.
        teachers: the views that helped to give its pseudo-labels.
        cuts: which borders were cut off the videos of its project, in words.
    """
    labels = labels_used([info.network for info in encoders], [info.extra for info in encoders])
    training = f"trained here ({config.pretraining}) {labels}"
    if config.pretraining == RANDOM:
        training = "not trained here" + ("" if labels == "without labels" else f"; made {labels}")
    views = "\n".join(
        f"| {view} | {100 * weights.get(view, 0):.0f} % | {_origin(view, config, training)} |"
        for view in config.views
    )
    for name in sorted({*config.observed, *training_views} - by_origin(config.views).keys()):
        how = (
            f"handcrafted features of its files, and two encoders, {training}"
            if name in config.needed
            else f"only in {'pretraining' if encoders else 'training'}"
        )
        share = sum(weights[view] for view in by_origin(weights).get(name, ()))
        cell = f" {100 * share:.0f} % " if share else " "
        views = f"{views}\n| {_text(name)} |{cell}| {how} |".lstrip()
    purpose = "It embeds and searches videos. Its training videos had no classes, so it does not predict."
    use = 'cocon.load("model").embed("new/")'
    if config.classes:
        fitted = f"Its classifier was fitted on all {config.labelled_videos:,} labelled videos."
        if config.finetuned:
            fitted = (
                f"It was fine-tuned on the {config.labelled_videos:,} training videos of split "
                f"{_text(config.finetuned.split)}. Embeddings and search use the encoders before fine-tuning."
            )
        purpose = (
            f"It labels videos with {len(config.classes)} classes: {', '.join(map(_text, config.classes))}. "
            f"{fitted}"
        )
        if count := config.pseudo_labelled_videos:
            pseudo_labelled = counted(count, "further video")
            purpose += f" Their labels are those of your table; the model itself labelled {pseudo_labelled}."
            if teachers:
                purpose += f" These views helped it to do so: {_text(', '.join(teachers))}."
            purpose += " Its scores are too high for the videos that it has labelled itself."
        use = 'cocon.load("model").predict("new/")  # or: cocon predict new/ --model model'
    marks_events = bool(timelines or motifs)
    if marks_events:
        purpose = f"It marks in recordings when these happen: {', '.join(map(_text, config.classes))}."
        use = 'cocon.load("model").timeline("new.mp4")  # or: cocon predict new/ --model model --timeline'
    if config.classes and (config.needed or config.precomputed):
        folders = {name: f"new_{name}/" for name, view in config.observed.items() if view.role == "view"}
        folders |= {view: f"new_{view}/" for view in config.precomputed}
        views_argument = f", views={folders}" if folders else ""
        timeline_argument = ", timeline=True" if marks_events else ""
        use = f'cocon.load("model").annotate("new/"{timeline_argument}{views_argument})'
    shares = "A view without a weight is not extracted."
    if marks_events:
        shares = "The weights are those of search and of whole clips."
    elif config.clip.follows:
        shares = "A view without a weight is not extracted, unless the crops follow it."
    results = ""
    if timelines:
        results = _timelines(timelines)
    elif motifs:
        results = _motifs(motifs)
    if config.finetuned:
        results += (
            f"## Accuracy on held-out videos\n\n{_finetuned_accuracy(config, config.finetuned, summary)}"
        )
    elif config.labelled_videos or not marks_events:
        results += f"## Accuracy on held-out videos\n\n{_accuracy(config, summary, training)}"
    if summary and summary.by_class and _is_headline(config, summary):
        results += _by_class(summary.by_class)
    predicted_from = config.views if marks_events else list(dict.fromkeys([*weights, *fast]))
    networks = networks_of(config.extraction, stored_views(predicted_from, config.clip))
    labelled = "A video, and each segment of its timeline," if config.finetuned else "A whole video"
    adapting = " See `cocon adapt --help`." if config.classes and not config.finetuned else ""
    decision = f"{labelled} always gets one of the classes, unless you give a `--threshold`."
    if config.multi_label:
        adapting = ""
        decision = "A video gets each label that reaches its own threshold, so it may get several or none."
    versions = ", ".join(f"{program} {version}" for program, version in config.made_with.items())
    return f"""\
---
library_name: cocon
tags: [video, {"video-classification" if config.classes else "feature-extraction"}]
---

# Model of {_text(config.dataset)}

{purpose}

```python
import cocon
{use}
```

{_requirements(config, encoders, networks, onnx_fault)}{results}
{_speed(config, weights, fast)}
## Views

| view | weight | features |
| --- | --- | --- |
{views}

{shares} Nothing in this folder is executed. Made with {versions}.
{_borders(config, cuts)}
## Networks

{_networks(config, predicted_from, networks)}

## Limits

- It may not tell apart what the training videos did not show: other people, places or cameras.{adapting}
- {decision}
- Whether it serves all groups of people equally well has not been examined.
"""


def _table(rows: Sequence[Sequence[str]]) -> str:
    """Return a Markdown table, whose headings are the first row."""
    headings, *body = rows
    lines = [headings, ["---"] * len(headings), *body]
    return "\n".join(f"| {' | '.join(map(_text, cells))} |" for cells in lines)


def _is_headline(config: ModelConfig, summary: Summary) -> bool:
    """Return whether a summary's headline is of this model's classifier; the paper's may be fine-tuned."""
    saved = config.finetuned.protocol if config.finetuned else "linear"
    shown = summary.headline().table.protocol if summary.results else "linear"
    return saved == shown and summary.is_main(config.pretraining)


def _by_class(result: ByClass) -> str:
    """Return the sections on each class and on thresholds."""
    paragraphs = ["## By class", _table(class_table(result))]
    if result.thresholds:
        paragraphs += ["## None of the classes", THRESHOLD_NOTE, _table(threshold_table(result))]
    return "".join(f"\n\n{paragraph}" for paragraph in paragraphs if paragraph)


def _motifs(motifs: Motifs) -> str:
    """Return the section of a model whose classes are motifs."""
    paragraphs = ["## Motifs", f"{motifs.headline()}. {NO_ACCURACY}", _table(motifs.table())]
    return "\n\n".join([*paragraphs, *map(_text, motifs.warnings)]) + "\n"


def _timelines(evaluation: Evaluation | Unmeasured) -> str:
    """Return the section of a model of recordings; the rest of the card is about whole clips and search."""
    classifiers = {"Timelines use": evaluation.delivered, "With `--fast` they use": evaluation.fast}
    views = [
        f"{name} {_text(', '.join(classifier.views))}: "
        f"about {classifier.cost:.2f} CPU seconds per second of video."
        for name, classifier in classifiers.items()
        if classifier
    ]
    if isinstance(evaluation, Unmeasured):  # its sentence may name recordings, which a model does not reveal
        about = "There is no accuracy, since no annotated time could be held out from the training."
        return f"## Timelines\n\n{about}\n\n{' '.join(views)}\n\n"
    about = f"{held_out_in_words(evaluation)}. {caveat(evaluation)}".strip()
    return (
        f"## Timelines of held-out time\n\n{about}\n\n"
        + "".join(
            f"{_table(rows)}\n\n"
            for rows in (overview(evaluation), *class_tables(evaluation.delivered.figures))
        )
        + f"{' '.join(views)}\n\n"
    )


def _requirements(
    config: ModelConfig, encoders: Sequence[EncoderInfo], networks: Sequence[Network], onnx_fault: str
) -> str:
    """Return a paragraph on the plugins that the model needs, if any, and one on whether it needs torch."""
    parts = [info.network.entry.part for info in encoders]
    for view, parameters in config.extraction.items():
        parts.append(PARTS.get(("backend", f"{view}/{parameters.get('backend')}")))
    text = ""
    if named := " and ".join(dict.fromkeys(str(part) for part in parts if part)):
        text += f"It needs {_text(named)}: use `--plugin FILE`, or `cocon.plugins.load(FILE)`.\n\n"
    if onnx_fault:
        text += f"It needs torch to predict, since {_text(onnx_fault)}.\n\n"
    elif titles := dict.fromkeys(network.title for network in networks if network.needs_torch):
        text += f"It needs torch to predict, for {_text(' and '.join(titles))}.\n\n"
    elif not named:  # a plugin may import anything
        must_be_converted = any(network.kind == "published" for network in networks)
        subject = "A bundle of it" if must_be_converted else "It"
        text += f"{subject} predicts without torch on a CPU.\n\n"
    return text


def _borders(config: ModelConfig, cuts: Sequence[str]) -> str:
    """Return the section on the borders that a model cuts off videos, or nothing if it reads whole frames."""
    if not any(parameters.get("cut_borders") for parameters in config.extraction.values()):
        return ""
    rule = "It cuts borders, such as black bars, off a new video if they are empty in every frame."
    paragraphs = ["## Borders", rule, *map(_text, cuts or ["No video of its project was cut."])]
    return "".join(f"\n{paragraph}\n" for paragraph in paragraphs)


def _networks(config: ModelConfig, views: Sequence[str], networks: Sequence[Network]) -> str:
    """Return the table of all that a prediction from these views runs: own encoders, and ``networks``."""
    rows = [("network", "for", "licence")]
    encoded = [view for view in views if view_named(view).is_encoded]
    kind = "fine-tuned classifier" if config.finetuned else "encoder"
    rows += [(f"the {kind} of {view}", view, "part of this model") for view in encoded]
    rows += [(f"the encoders of {name}", name, "part of this model") for name in config.signals_of_recordings]
    read = stored_views(views, config.clip.model_copy(update={"framing": "centre"}))
    # Masks and poses may share a network.
    by_network = lists_by_key(((network.title, network.licence), network.view) for network in networks)
    for (title, licence), same in by_network.items():
        purposes = [view if view in read else f"{view}, which the crops follow" for view in same]
        rows.append((title, "; ".join(purposes), licence))
    for view in stored_views(views, config.clip):
        if part := PARTS.get(("backend", f"{view}/{config.extraction.get(view, {}).get('backend')}")):
            rows.append((f"whatever {part} runs", view, "see the plugin"))
    text = f"A prediction runs these, and no others.\n\n{_table(rows)}"
    if any(network.kind != "student" for network in networks):
        text += (
            "\n\nIf this folder has `networks/`, it is a bundle and holds them all. Otherwise, those that "
            "are not part of this model\nare downloaded at their first use and compared with their hash, and "
            "`cocon model --bundle model --output FOLDER` writes a bundle."
        )
    return text


def _origin(view: str, config: ModelConfig, training: str) -> str:
    """Return where the features of a view come from; ``training`` says how the encoders were trained."""
    if view_named(view).is_encoded:
        return f"fine-tuned from an encoder {training}" if config.finetuned else f"an encoder, {training}"
    if view_named(view).is_observed:
        return "statistics of the handcrafted features of its files"
    if view in TAUGHT_VIEWS:
        what = "the positions and the optical flow" if view == MOVEMENT else "the appearance"
        return f"{what} of the subject's parts, found by {MOBILENET} after distillation without labels"
    if view not in config.published:
        return "statistics of the keypoints of a pretrained pose estimator"
    model = published_model(config.published[view])
    return _text(f"{model.title} (licence: {model.licence}). {model.trained_on}")


def _accuracy(config: ModelConfig, summary: Summary | None, training: str) -> str:
    """Return the linear probe's top-1 with the trained encoders, with pretrained models, and with both."""
    if summary and summary.multi_label:
        figures = "".join(f"- {line}\n" for line in summary.multi_label.lines())
        if summary.seen_note:
            figures += f"- {_text(summary.seen_note)}\n"
        warnings = "".join(f"\n\nWarning: {_text(warning)}" for warning in summary.warnings)
        return f"{figures}\n{_table(summary.multi_label.metrics.table())}{warnings}"
    rows = _results(config, "linear")
    if summary is None or not rows:
        return "Not measured: no linear probe was tested."
    splits = {result.task.split for result in summary.reported}
    rows = [row for row in rows if row.task.split in splits]
    trained = tuple(view for view in config.views if view_named(view).is_encoded)
    local = tuple(view for view in config.views if shards_of(view) not in config.published)
    parts = {  # equal sets of views have the last name, as in the summary
        tuple(config.published): (ENSEMBLE_PUBLISHED, "pretrained models alone"),
        local: (ENSEMBLE_LOCAL, "those encoders and statistics, without pretrained models"),
        trained: (ENSEMBLE_TRAINED, f"encoders {training}"),
    }
    used_views = parts.get(config.views, ("", "all views joined"))[1]
    if any(row.tradeoffs for row in rows):
        used_views = "the views below that have a weight"
    parts[config.views] = ENSEMBLE, f"**this model**: {used_views}"
    lines = ["| features | top-1 | 95 % interval |", "| --- | --- | --- |"]
    for views in dict.fromkeys([trained, local, tuple(config.published), config.views]):
        if not trained and views != config.views:  # "Accuracy against cost" has what it is compared with
            continue
        name, title = parts[views]
        if len(views) == 1 and all(row.task.view != name for row in rows):
            name = views[0]
        if view_rows := [row for row in rows if row.task.view == name]:
            lines.append(f"| {title} | {' | '.join(_cells(view_rows))} |")
    headline = (
        summary.headline() if summary.own else Headline(summary.reported, checkpoints=summary.checkpoints)
    )
    tested = f"the {rows[0].n:,} test videos" if len(splits) == 1 else "the test videos of their split"
    chance = mean(row.chance for row in rows)
    sentences = [
        f"These figures come from classifiers that were fitted without {tested}; the most frequent "
        f"class has {100 * chance:.1f} % of these. This model has seen their "
        "labels too, so do not test it on them. It knows them by their hashes, and says so if you do.",
        summary.seen_note,
        *summary.facts_on(headline),
        *summary.warnings_on(headline),
    ]
    paragraphs = [_class_mean(config, summary), "\n".join(lines), *map(_text, sentences)]
    return "\n\n".join(filter(None, paragraphs))


def _class_mean(config: ModelConfig, summary: Summary | None) -> str:
    """Return the mean accuracy per class if the report of this model leads with it, and otherwise ""."""
    if not summary or not summary.results or not _is_headline(config, summary):
        return ""
    class_mean = summary.headline().class_mean
    return f"**{_text(class_mean.in_words)}**" if class_mean else ""


def _finetuned_accuracy(config: ModelConfig, finetuned: Finetuned, summary: Summary | None) -> str:
    """Return the top-1 of the very networks that the model has."""
    view = ENSEMBLE if len(finetuned.shares) > 1 else next(iter(finetuned.shares))
    rows = _results(config, finetuned.protocol)
    row = next((row for row in rows if (row.task.split, row.task.view) == (finetuned.split, view)), None)
    if row is None:
        return "Not stated when the model was written."
    table = [("protocol", "top-1", "95 % interval"), (finetuned.protocol, *_cells([row]))]
    sentences = [
        f"This model has not seen the labels of these {row.n:,} test videos; the most frequent class has "
        f"{100 * row.chance:.1f} % of them."
    ]
    if summary:
        headline = Headline([row])
        sentences += [summary.seen_note, *summary.facts_on(headline), *summary.warnings_on(headline)]
    # A mean over several splits is of other networks.
    class_mean = "" if row.all_splits else _class_mean(config, summary)
    return "\n\n".join(filter(None, [class_mean, _table(table), *map(_text, sentences)]))


def _results(config: ModelConfig, protocol: str) -> list[Result]:
    return [Result.from_row(row) for row in config.accuracy if row["protocol"] == protocol]


def _cells(rows: Sequence[Result]) -> tuple[str, str]:
    """Return the mean accuracy of some splits, and its interval with the number of groups behind it."""
    accuracy = Accuracy(rows)
    splits = f"mean of {len(rows)} splits" if len(rows) > 1 else ""
    notes = [f"{100 * accuracy.low:.1f} to {100 * accuracy.high:.1f}", splits, accuracy.basis]
    return f"{100 * accuracy.value:.1f} %", ", ".join(filter(None, notes))


def _speed(config: ModelConfig, weights: Mapping[str, float], fast: Sequence[str]) -> str:
    """Return the section on accuracy against cost; "" without a fast classifier or a choice of views."""
    tested = next((row.tradeoffs for row in _results(config, "linear") if row.tradeoffs), {})
    if config.finetuned or not (tested or fast):
        return ""
    views = {name: tradeoff.views for name, tradeoff in tested.items()} or {
        DELIVERED: tuple(weights),
        FAST: tuple(fast),
    }
    lines = ["| classifier | views | cost | top-1 |", "| --- | --- | --- | --- |"]
    for name, classifier_views in views.items():
        cost = cost_of(classifier_views, config.clip.framing)
        top1 = f"{100 * tested[name].top1:.1f} %" if tested else "not measured"
        lines.append(f"| {TRADEOFFS[name]} | {', '.join(classifier_views)} | {cost:.2f} | {top1} |")
    return "\n".join(["\n## Accuracy against cost\n", *lines, f"\n{COST_IN_WORDS}\n"])
